"""Plays one round with two regions and records its history. A wait that reaches its limit is left to the judge."""

import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from dataclasses import replace

from .. import search
from ..cluster import Finding
from ..commits import clock
from ..conditions import bulk
from ..connections import Connections
from ..faults import REACTION_S
from ..history import History, Json
from ..judge_reports import ALERT_S
from ..plan import AT_ONCE, LONG, Draw
from . import judge
from .administrator import Administrator
from .cluster import OTHER, REGION_OF, Regions
from .faults import FAULTS, LOCAL, SEPARATING
from .history import Due, Period, RegionsHistory
from .plan import AT_OFFER, BULK, FAILBACK, PROMOTE, RECONNECT, SWITCHOVER
from support.replicated import DEADLINE_S

BEYOND_S = 3        # a wait outlasts the judge's limit by so much
STOPPED_S = 0.3     # without a commit, after which a switchover counts as having stopped the primary


def _watch(done: Callable[[], object], seconds: float, pause_s: float = 0.2) -> bool:
    end = time.time() + seconds
    while not done():
        if time.time() > end:
            return False
        time.sleep(pause_s)
    return True


class RegionsRound:
    def __init__(self, cluster: Regions, draw: Draw, previous: History | None) -> None:
        self.cluster, self.words = cluster, draw.words
        self.history = history = RegionsHistory(cluster.layout, cluster.timings, cluster.primary(), time.time())
        history.commits, history.compared_row = cluster.clients.commits, cluster.compared_row
        if previous:
            history.lost_earlier = {commit.row for commit in previous.commits} - set(previous.present or ())
        self.active = REGION_OF[history.primary]
        self.administrator = Administrator(cluster, history, self._note)
        self.log: list[str] = []
        self._roles: dict[str, tuple[str, ...]] = {}
        self._undo: dict[int, ExitStack] = {}       # by the fault's index in the history

    def _note(self, text: str) -> None:
        self.log.append(f"{clock(time.time())}.{int(time.time() % 1 * 10)} {text}")

    # -- Waiting

    def _await_service(self) -> None:
        """Follows the advice of status only where the manual lets the primary wait."""
        history, since = self.history, time.time()

        def settled() -> bool:
            regions, due = history.entitled(time.time()), history.due(since, time.time())
            for region in regions if due == Due.ADVICE else ():
                if command := self.administrator.advice(region, "promote"):
                    self.administrator.promote(region, command)
                    self._await_service()
            return due == Due.NOTHING or len(history.commits_of(regions, since, time.time())) > 3
        if not _watch(settled, history.service_s(since) + BEYOND_S):
            raise Finding("no-service: commits did not resume")

    def _await_yielding(self, promoted: str) -> None:
        """Until the replaced region is stopped, or the promoted one has reported that it is not."""
        history, since, replaced = self.history, time.time(), OTHER[promoted]
        _watch(lambda: any("superseded" in view.warnings for view in history.views_of(replaced, since, time.time()))
               and self.cluster.is_silent(replaced, 1), judge.YIELD_S + 2 * BEYOND_S)
        commits = history.commits_of({promoted}, since, time.time())
        if commits and history.can_ask(commits[-1].node, since, since):
            _watch(lambda: self.cluster.is_silent(replaced, BEYOND_S) or not judge.unreported_rivalry(
                replace(history, alerts=self.cluster.alerts()), promoted, history.start),
                since + ALERT_S + BEYOND_S - time.time())

    def _await_reaction(self) -> None:
        since = time.time()
        _watch(lambda: time.time() > since + REACTION_S and not judge.unwarned(self.history, since, time.time())
               and not judge.is_lagging(self.history, since, time.time()), judge.WARNING_S + BEYOND_S)

    def _await_redundancy(self) -> None:
        since = time.time()

        def whole() -> bool:
            for region in OTHER:
                if command := self.administrator.advice(region, "recopy"):
                    self.administrator.recopy(region, command)
            return not self.cluster.defect(since)
        if not _watch(whole, DEADLINE_S, 1) and (defect := self.cluster.defect(since)):
            raise Finding(f"{defect} (limit: {DEADLINE_S} s)")
        self._note("redundancy has returned")

    # -- The steps

    def _inject(self, name: str, role: str) -> None:
        victims, faults, lasting = self._roles[role], self.history.faults, False
        self._note(f"{name} on {', '.join(victims)}")
        undo = self._undo[len(faults)] = ExitStack()
        faults.append(Period(name, victims, time.time()))
        for node in victims if name in LOCAL else victims[:1]:
            try:
                if fault := FAULTS[name].inject(self.cluster, node):
                    undo.enter_context(fault)
                    lasting = True
            except ProcessLookupError as error:
                if not self.history.moves:
                    raise
                self._note(f"a command has stopped the target: {error}")
        if not lasting:
            self._end(len(faults) - 1)
        time.sleep(FAULTS[name].hold_s)

    def _end(self, index: int) -> None:
        self._undo.pop(index).close()
        self.history.faults[index] = self.history.faults[index]._replace(ended=time.time())
        self._note(f"{self.history.faults[index].name} has ended")

    def _is_demoted(self) -> bool:
        instance = self.cluster.world.cluster.instance("orders", self.history.primary)
        return bool(instance and instance["copy"]["other_site"]["switchover"])

    def _switch_over(self, pool: ThreadPoolExecutor) -> None:
        running = pool.submit(self.administrator.switch_over, self.active)
        _watch(lambda: running.done() or (AT_OFFER in self.words and self._is_demoted())
               or (AT_ONCE in self.words and self.cluster.is_silent(self.active, STOPPED_S)), DEADLINE_S, 0.05)
        if running.done():
            running.result()
            self._await_service()

    def _step(self, word: str) -> None:
        if "/" in word:
            self._inject(*word.split("/"))
        elif word == PROMOTE and self.history.entitled(time.time()) != {OTHER[self.active]}:
            self.administrator.promote(OTHER[self.active])
        elif word == LONG:
            self._await_reaction()
        elif word == RECONNECT:
            for index in [index for index in self._undo if self.history.faults[index].name in SEPARATING]:
                self._end(index)
            for takeover in self.history.takeovers[-1:]:
                self._await_service()
                self._await_yielding(takeover.region)
        self._await_service()

    def _break_and_repair(self) -> None:
        with ThreadPoolExecutor(1) as pool, ExitStack() as load:
            try:
                for word in self.words:
                    if word == BULK:
                        load.enter_context(bulk(self.cluster))
                    elif word == SWITCHOVER:
                        self._switch_over(pool)
                    elif word not in (AT_ONCE, AT_OFFER):
                        self._step(word)
                self._await_service()
            finally:
                for index in reversed([*self._undo]):
                    self._end(index)
        self.history.repaired = time.time()
        self._await_service()

    def _read_rows(self) -> None:
        history, cluster = self.history, self.cluster
        history.set_aside, history.present = search.set_aside(cluster), cluster.rows()
        history.found = self.administrator.retained.union(*(
            search.rows_in(cluster, one.node, f"{one.path}/data", self._note) for one in history.set_aside))
        if history.set_aside:
            history.set_aside = search.remove(cluster, history.set_aside)

    def findings(self) -> list[str]:
        return judge.findings(self.history)

    def warnings(self) -> list[Json]:
        """The latest that status has shown."""
        return [warning for some in self.administrator.warnings.values() for warning in some]

    def play(self) -> None:
        """Raises a finding after which the round cannot go on. The history is then incomplete, but can be judged."""
        history, self._roles = self.history, self.cluster.roles()
        try:
            with self.administrator.observing(), Connections(self.cluster, history, self._note).running():
                self._break_and_repair()
                self._await_redundancy()
                if FAILBACK in self.words and REGION_OF[self.cluster.primary()] != self.active:
                    self.administrator.switch_over(OTHER[self.active])
                    self._await_service()
                    self._await_redundancy()
        finally:
            history.end, history.alerts = time.time(), self.cluster.alerts()
            history.served = history.commits = history.commits[:]
        self._read_rows()
