"""Plays one round and records its history: database histories, workloads, faults, the advice of status, and repair."""

import shlex
import time
from collections.abc import Callable
from contextlib import ExitStack, suppress
from dataclasses import replace

from . import data_faults, judge, judge_reports, judge_tls, search
from .certificates import DIRECTORY, FILE, LIFETIME_S, MISTAKES
from .cluster import Finding, SoakCluster
from .commits import clock
from .conditions import ARCHIVE_OUTAGE, HISTORIES, STRAY, WORKLOADS, remove_stray_files, waits_for_stray_file
from .connections import Connections
from .expectation import Harm, can_record, intact, must_advise
from .faults import FAULTS, REACTION_S
from .history import History, Json, Remedy, Sample, Spoiled, Step
from .observer import Observer
from .plan import AT_ONCE, HURRIED, LONG, UNATTENDED, VERY_LONG, Draw
from .sessions import SqlError
from .timings import FILES_S, RECOVERY_S
from holdfast_lab import NodeGone

ADVICE_S = 3        # status has so long to add a command after it has admitted an outage


class Round:
    def __init__(self, cluster: SoakCluster, draw: Draw, previous: History | None) -> None:
        self.cluster, self.clients, self.draw = cluster, cluster.clients, draw
        self.history = history = History(cluster.layout, cluster.timings, cluster.primary(), time.time())
        history.slow_link = "slow-link" in draw.words
        if previous:
            history.earlier_steps = [*previous.earlier_steps, *previous.steps]
            history.earlier_remedies = [*previous.earlier_remedies, *previous.remedies]
            history.earlier_alerts, history.records = len(previous.alerts), previous.records
            history.lost_earlier = {commit.row for commit in previous.commits} - set(previous.present or ())
        # The replicas take turns, because Holdfast keeps one that fails repeatedly out for longer and longer.
        layout, self.nodes = cluster.layout, cluster.layout.nodes
        in_turn = sorted((node for node in self.nodes if node not in layout.site_of(history.primary)),
                         key=lambda node: (node not in layout.members, cluster.last_fault[node]))
        self.others = [min(site, key=in_turn.index) for site in dict.fromkeys(map(layout.site_of, in_turn))]
        self.observer = Observer(cluster, history, self._note)
        self.log: list[str] = []
        self._retained: dict[str, float] = {}       # since when
        self._retained_rows: set[int] = set()       # read before `recopy` discarded them
        self._commanded = 0.0                       # when the latest command returned

    def _note(self, text: str) -> None:
        self.log.append(f"{clock(time.time())}.{int(time.time() % 1 * 10)} {text}")

    # -- Watching

    def _is_broken(self) -> bool:
        return self.history.lasting and time.time() < self.history.repaired

    def _sample(self) -> Sample:
        """The latest sample that is newer than the latest fault and the latest command."""
        since = max([self._commanded, *(step.began for step in self.history.steps)])
        samples = self.history.samples
        return samples[-1] if samples and samples[-1].at > since and self.observer.status else Sample(0, "", False)

    def _watch(self, done: Callable[[], object], seconds: float, pause_s: float = 0.1) -> bool:
        end = time.time() + seconds
        while not done():
            if time.time() > end:
                return False
            time.sleep(pause_s)
            self._lift_limits()
            self._hurry()
            if not self._is_broken():
                self._power_on_fenced()
                self._remove_named_file()
                self._repair_drift()
        return True

    def _is_served(self, within_s: float) -> bool:
        since = time.time()
        return self._watch(lambda: self.clients.serving(since), within_s)

    def _require_service(self, limit_s: float, when: str) -> None:
        if not self._is_served(limit_s):
            raise Finding(f"no-service: commits did not resume {when}")

    # -- The administrator

    def _power_on_fenced(self) -> None:
        if self.cluster.layout.shared:
            for node in set(self.nodes) - set(self.cluster.world.cluster.members()):
                self.cluster.lab.power_on(node)

    def _remove_named_file(self) -> None:
        if waits_for_stray_file(self.observer.status):
            self._note(f"removing {STRAY}")
            remove_stray_files(self.cluster)

    def _repair_drift(self) -> None:
        """For a drifted replica that Holdfast does not rebuild, because commits need it or a copy does not fit."""
        warnings = (self.observer.status or {}).get("warnings", ())
        errors = str([one for one in warnings if one.get("rebuild") in ("needed", "no-space")])
        for node in self.cluster.drifted if self.history.repaired < time.time() else ():
            if f"rebuild orders@{node}" in errors and self.clients.serving(time.time() - 3) not in (None, node):
                data_faults.repair_drift(self.cluster, node)

    def _is_new(self, command: str) -> bool:
        return all(remedy.command != command for remedy in self.history.remedies)

    def _run(self, command: str) -> None:
        self._note(command)
        words, had = shlex.split(command), frozenset[int]()
        if "--lose" in words:
            with suppress(SqlError):
                had = self.cluster.rows(words[2].partition("@")[2])
        if words[1] == "recopy":
            self._retained_rows |= search.rows_in(self.cluster, words[2].partition("@")[2], self.cluster.data,
                                                  self._note)
        at = time.time()
        done = self.cluster.lab[self.history.samples[-1].node].run(words, check=False, timeout=150)
        error = f"exits with {done.rc}: {' '.join((done.err or done.out).split())}" if done.rc else ""
        self.history.remedies.append(Remedy(at, command, error, had))
        self._commanded = time.time()

    def _lift_limits(self) -> None:
        """Runs the command that status names for a quarantined node or a failed instance."""
        for reached in self._sample().reached:
            urgent = reached.limit == "failed state" and not self._sample().available and self.history.safe
            if reached.command and self._is_new(reached.command) and (urgent or not self._is_broken()):
                self._run(reached.command)

    def _advice(self) -> str | None:
        """The recommended command. The manual says to retry a start only after its cause has been fixed."""
        hopeless = not intact(self.history.layout, self.history.harms)
        return next((command for command in self._sample().commands if self._is_new(command)
                     and not (hopeless and command.split()[1:3] == ["online", "orders"])), None)

    def _hurry(self) -> None:
        if HURRIED in self.draw.words and can_record(self.history.layout, self.history.harms):
            if command := self._advice():
                self._run(command)

    def _follow_advice(self) -> None:
        """Each command must lead to service or to a further command."""
        while (command := self._advice()) and can_record(self.history.layout, self.history.harms):
            self._run(command)
            since = time.time()
            if self.history.remedies[-1].error:
                return
            self._watch(lambda: self.clients.serving(since) or self._advice(), self.history.return_s(True))
            if self._is_served(ADVICE_S):
                return

    def _restore_members(self) -> None:
        """Undoes a recommended `offline`, and rebuilds a retained member. The judge decides whether that was due."""
        status = self.observer.status
        # The node that answered may be rejoining after a partition that has just ended.
        if not status or not self._sample().at or any(one["state"] != "up" for one in status["nodes"]):
            return
        members = status["instances"][0].get("members") or ()
        self._retained = {one["name"]: self._retained.get(one["name"], time.time())
                          for one in members if one["role"] == "kept"}
        due = [f"recopy {name} --yes" for name, since in self._retained.items() if time.time() > since + RECOVERY_S]
        due += [f"online {one['name']}" for one in members
                if one["role"] != "kept" and not one["wanted"] and self.history.remedies]
        for command in filter(self._is_new, [f"holdfast {words} --no-wait" for words in due]):
            self._run(command)

    # -- The steps

    def _victims(self, role: str) -> list[str]:
        return {"primary": [self.history.primary], "replica": self.others[:1], "third": self.others[1:],
                "others": self.others, "all": list(self.nodes)}[role]

    def _await_warning(self, spoiled: Spoiled) -> None:
        """On a shared disk, only the node that runs the server has to report its files."""
        if set(spoiled.nodes) & set(self.cluster.servers()):
            spoiled.warning_due.append(since := time.time())
            self._watch(lambda: self._sample().at > since and judge_tls.names_files(self._sample(), spoiled), FILES_S)

    def _spoil_files(self, name: str, role: str) -> None:
        assert self.cluster.company
        victims, began, files = self._victims(role), time.time(), MISTAKES[name].files(self.cluster.company)
        self._note(f"{name} on {', '.join(victims)}")
        self.history.spoiled = spoiled = Spoiled(tuple(victims), tuple(f"{DIRECTORY}/{one}" for one in {*files, FILE}),
                                                 began)
        self.cluster.company.put(victims, files)
        if MISTAKES[name].lapses:
            spoiled.lapsed = began + LIFETIME_S - 1     # A certificate's times are whole seconds.
            self._watch(lambda: False, LIFETIME_S)
        if AT_ONCE not in self.draw.words:
            self._await_warning(spoiled)

    def _fix_files(self, spoiled: Spoiled) -> None:
        """The files were bad until redundancy returned, so the warning must have outlasted the faults."""
        assert self.cluster.company
        self._await_warning(spoiled)
        self._note("fixing the certificate files")
        self.cluster.company.put(spoiled.nodes, self.cluster.company.good)
        spoiled.fixed = time.time()

        def settled() -> bool:
            recent = [one for one in self.history.samples if one.at > spoiled.fixed][-len(self.nodes):]
            return len(recent) == len(self.nodes) and not any(one.tls for one in recent) and not any(
                one.at > time.time() - 2 * len(self.nodes) for one in self.history.rejections[-1:])
        self._watch(settled, FILES_S + 2 * ADVICE_S)
        self._wait_redundant()

    def _require_links(self, since: float) -> None:
        """Without these samples, the judge would accept any replication connection."""
        def unseen() -> set[str]:
            return (set(self.cluster.servers()) - {self.cluster.primary()}
                    - {link.replica for link in self.history.links if link.at > since})
        if not self._watch(lambda: not unseen(), RECOVERY_S):
            raise Finding(f"error: the replication connections of {sorted(unseen())} cannot be sampled")

    def _inject(self, stack: ExitStack, name: str, role: str) -> None:
        kind, victims, steps = FAULTS[name], self._victims(role), self.history.steps
        hit = self.history.layout.site_of(victims[0]) if "zones" in kind.needs else victims
        steps.append(Step(name, self.nodes if kind.everywhere else tuple(hit), time.time(), kind.dark))
        lasting = False
        for node in victims:
            self._note(f"{name} on {node}")
            self.cluster.last_fault[node] = time.time()
            try:
                if fault := kind.inject(self.cluster, node):
                    stack.enter_context(fault)
                    lasting = True
            except (NodeGone, OSError, SqlError) as error:
                if len(steps) == 1 and node == victims[0]:
                    raise
                self._note(f"an earlier fault has removed the target: {error}")
        steps[-1] = steps[-1]._replace(lasting=lasting, took_s=time.time() - steps[-1].began)

    def _await_reaction(self, server: int, attended: bool) -> None:
        history = self.history
        primary_is_lost = Harm.ALL in history.harms.get(self.cluster.primary(), Harm.NONE)
        long = history.lasting and (primary_is_lost or LONG in self.draw.words)
        self._watch(lambda: self.clients.served[-1].timeline > server,
                    REACTION_S + history.timings.membership_s * (LONG in self.draw.words) if long
                    else history.steps[-1].kind.hold_s)
        if history.safe or not history.lasting:
            self._require_service(history.outage_s if history.safe else history.return_s(True),
                                  "while the fault lasted" if history.lasting else "after the fault")
            return
        since, due = time.time(), must_advise(history.layout, history.harms)
        self._watch(lambda: self.clients.serving(since) or (self._advice() if due else not self._sample().available),
                    history.advice_s + ADVICE_S)
        if not self._is_served(ADVICE_S) and attended:
            self._follow_advice()

    def _break_and_repair(self) -> None:
        history, words = self.history, self.draw.words
        with ExitStack() as stack:
            for count, (name, role) in enumerate(self.draw.faults, 1):
                server = self.clients.served[-1].timeline
                self._inject(stack, name, role)
                if (last := count == len(self.draw.faults)) or AT_ONCE not in words:
                    self._await_reaction(server, last and UNATTENDED not in words)
            if VERY_LONG in words:
                self._watch(lambda: False, history.steps[-1].began + judge_reports.ABSENCE_S + 5 - time.time())
            if len(history.steps) == 1:
                history.steps[0] = history.steps[0]._replace(alone_s=time.time() - history.steps[0].began)
            self._note("ending the faults")
        history.repaired = time.time()
        self._require_service(history.outage_s if history.safe else history.return_s(True), "after the faults ended")

    def _wait_redundant(self) -> None:
        since = time.time()

        def whole() -> bool:
            self._restore_members()
            # A node is quarantined when it is lost, so a newer sample shows whether a limit is still in effect.
            return self._sample().at > since and not self._sample().reached and not self.cluster.defect(since - 1)
        if not self._watch(whole, self.history.redundancy_s, 0.5) and (defect := self.cluster.defect(since)):
            raise Finding(f"{defect} (limit: {self.history.redundancy_s:.0f} s)")
        self._note("redundancy has returned")

    def _note_servers(self) -> None:
        self.history.servers.append({node: self.cluster.sql(self.cluster.engine.identity, node=node)[0]
                                     for node in self.cluster.servers() if not self.cluster.layout.shared})

    def _close(self) -> None:
        history = self.history
        history.end, history.served = time.time(), self.clients.served[:]
        history.commits, history.alerts = self.clients.commits[:], self.cluster.alerts()

    def _read_results(self) -> None:
        """Waits for the alerts that are due, and reads the rows and Holdfast's records."""
        history, ask = self.history, self.cluster.world.cluster.ask
        self._note_servers()
        history.set_aside, history.conflicting = search.set_aside(self.cluster), set(self.cluster.drifted.values())
        history.announced = self.cluster.announced
        self._close()
        while any(time.time() < incident.end + judge_reports.ALERT_S
                  for incident in judge_reports.unalerted(replace(history, alerts=self.cluster.alerts()))):
            time.sleep(0.5)
        self._close()
        records = ask(self.cluster.primary(), "history", "-n", "512")["records"]
        history.records = [*(one for one in history.records if one["time_ms"] < records[0]["time_ms"]), *records]
        history.last, history.present = ask(self.cluster.primary(), "status")["last"], self.cluster.rows()

    def _search(self) -> None:
        """Looks for the rows that the primary lacks, and then cleans up as the manual says."""
        history, cluster = self.history, self.cluster
        found, wanted = set(self._retained_rows), history.missing
        rows = {commit.row for commit in wanted}
        for place, there in search.places(cluster, history.set_aside, wanted[0].sent, self._note) if wanted else ():
            self._note(f"{place} has {len(rows & there)} of the {len(rows)} rows that the primary lacks")
            found |= there
            if rows <= found:
                break
        history.found = found
        if ARCHIVE_OUTAGE in self.draw.words:
            history.restored = search.rows_after_outage(cluster, history.steps[0].began, self._note)
        if cluster.drifted:
            cluster.lab[cluster.primary()].run(f"rm -f {cluster.data}/holdfast.conflicts && sync {cluster.data}")
            cluster.drifted.clear()
        if history.set_aside:
            history.set_aside = search.remove(cluster, history.set_aside)

    def findings(self) -> list[str]:
        return judge.findings(self.history)

    def warnings(self) -> list[Json]:
        """The latest that status has shown."""
        return list((self.observer.status or {}).get("warnings", ()))

    def play(self) -> None:
        """Raises a finding after which the round cannot go on. The history is then incomplete, but can be judged."""
        history, conditions = self.history, [HISTORIES[word] for word in self.draw.words if word in HISTORIES]
        with ExitStack() as past:
            for condition in conditions:
                past.enter_context(condition.begin(self.cluster))
                self.cluster.wait_whole()
            self._note_servers()
            history.layout, history.compared_row = self.cluster.layout, self.cluster.compared_row
            history.unverified = self.cluster.unverified()
            history.start = self.clients.commits[-1].acknowledged
            try:
                with self.observer.running(), Connections(self.cluster, history, self._note).running():
                    for mistake in self.draw.mistakes:
                        self._spoil_files(*mistake)
                    with ExitStack() as load:
                        for word in filter(WORKLOADS.__contains__, self.draw.words):
                            load.enter_context(WORKLOADS[word].begin(self.cluster))
                        self._break_and_repair()
                    self._wait_redundant()
                    if history.spoiled:
                        self._fix_files(history.spoiled)
                    self._require_links(time.time())
                    self._read_results()
            except Exception:
                self._close()
                raise
            self._search()
        if conditions or history.set_aside or history.restored is not None:
            self.cluster.wait_whole()
