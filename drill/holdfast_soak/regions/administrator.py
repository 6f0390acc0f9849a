"""Reads status in both regions, and runs the commands that it or docs/how-to/disaster-recovery.md names."""

import json
import re
import shlex
import subprocess
import time
from collections.abc import Callable, Set
from contextlib import suppress
from functools import partial

from .. import search
from ..cluster import Finding
from ..expectation import Harm
from ..history import Json, Remedy
from ..sessions import SqlError
from .cluster import REGION_OF, Regions
from .faults import FAULTS
from .history import RegionsHistory, View
from support import faults
from support.regions import REGIONS
from holdfast_lab import NodeGone

SAMPLE_S = 1
COMMAND_S = 150         # longer than a command's own timeout
STEADY_VIEWS = 4        # advice is followed when so many answers in a row have given it
# The warnings whose hints name a command, and that command.
ADVISING = {"site-unheard": "promote", "no-primary": "promote", "superseded": "recopy", "copy-kept": "recopy",
            "copy-ahead": "recopy"}


def command_of(warning: Json) -> str | None:
    if warning["code"] not in ADVISING:
        return None
    hint = (warning.get("hint") or "").replace("holdfast rebuild", "holdfast recopy")     # the name in `command`
    hinted = re.search(rf"holdfast {ADVISING[warning['code']]} [\w@]+", hint)
    return warning.get("command") or (hinted[0] if hinted else None)


class Administrator:
    def __init__(self, cluster: Regions, history: RegionsHistory, note: Callable[[str], None]) -> None:
        self.cluster, self.history, self.note = cluster, history, note
        self.warnings: dict[str, list[Json]] = {}       # the latest of each region
        self.retained: set[int] = set()                 # the rows that were read before `recopy`

    def _nodes(self, region: str, harm: Harm = Harm.CLUSTER) -> list[str]:
        """Those that do not suffer this harm."""
        harmful = [fault for fault in self.history.during(time.time(), time.time()) if FAULTS[fault.name].harm & harm]
        return [node for node in REGIONS[region] if not any(node in fault.victims for fault in harmful)]

    def observing(self) -> faults.Fault:
        return faults.together(*(faults.repeated(partial(self._ask, region)) for region in REGIONS))

    def _last_row(self, node: str) -> int:
        with suppress(SqlError), self.cluster.session(node) as session:
            return int(session.sql("SELECT max(id) FROM written", SAMPLE_S)[0][0] or 0)
        return 0

    def _ask(self, region: str) -> None:
        nodes = self._nodes(region)
        if nodes and (status := self.cluster.status(node := nodes[int(time.time()) % len(nodes)])):
            self.warnings[region] = warnings = status["warnings"]
            view = View(status["time_ms"] / 1000, region, {one["code"]: one["severity"] for one in warnings},
                        tuple(filter(None, map(command_of, warnings))), self._last_row(node))
            self.history.views.append(view)
            members = ", ".join(f"{one['role']} {one['state']}" for one in status["instances"][0]["members"])
            self.note(f"status on {node}: {members}, {list(view.warnings)}")
        time.sleep(SAMPLE_S)

    def advice(self, region: str, verb: str) -> str | None:
        """The command with this verb that status names, unless it has run since the last fault began."""
        history = self.history
        since = max([history.start, *(fault.began for fault in history.faults)])
        if any(one.at > since and one.region == region and verb in one.command for one in history.remedies):
            return None
        views = history.views_of(region, since, time.time())[-STEADY_VIEWS:]
        named = [next((command for command in view.commands if verb in command), None) for view in views]
        return named[-1] if len(named) == STEADY_VIEWS and all(named) else None

    def _attempt(self, region: str, command: str) -> tuple[str, Json]:
        """Returns the error, or an empty string and the answer."""
        node = next(filter(self.cluster.status, self._nodes(region)), REGIONS[region][0])
        try:
            done = self.cluster.lab[node].run([*shlex.split(command), "--json"], check=False, timeout=COMMAND_S)
        except (NodeGone, OSError, subprocess.TimeoutExpired) as error:
            return f"did not return on {node}: {error}", {}
        answer = {}
        with suppress(ValueError):
            answer = json.loads(done.out)
        code, text = answer.get("error", {}).get("code"), " ".join((done.out + done.err).split())
        return f"exits with {done.rc} [{code}]: {text}" if done.rc else "", answer.get("data", answer)

    def run(self, region: str, command: str, had: Set[int] = frozenset()) -> None:
        self.note(f"in {region}: {command}")
        remedies, remedy = self.history.remedies, Remedy(time.time(), command, had=had, region=region)
        remedies.append(remedy)
        error = self._attempt(region, command)[0]
        remedies[remedies.index(remedy)] = remedy._replace(error=error, returned=time.time())
        self.note(f"`{command}` {error or 'succeeded'}")

    def switch_over(self, region: str) -> None:
        self.run(region, "holdfast demote orders --switchover")

    def promote(self, region: str, command: str = "holdfast promote orders") -> None:
        """Waits until a dry run states the loss, which it refuses while the other region is known to serve."""
        had: set[int] = set()
        for node in self._nodes(region, Harm.ALL):
            with suppress(SqlError):
                had |= self.cluster.rows(node)
        end = time.time() + self.history.service_s(time.time())
        while (outcome := self._attempt(region, f"{command} --dry-run"))[0]:
            self.note(f"the dry run {outcome[0]}")
            if time.time() > end:
                raise Finding(f"bad-advice: `{command} --dry-run` in {region} {outcome[0]}")
            time.sleep(SAMPLE_S)
        loss = None if "--lose" in command else outcome[1].get("lose")
        self.run(region, f"{command} --lose {shlex.quote(loss)}" if loss else command, had)

    def recopy(self, region: str, command: str) -> None:
        """First reads the retained data, beginning with the former primary's, until all the region's rows are found."""
        own = [commit for commit in self.history.own if REGION_OF[commit.node] == region]
        for node in dict.fromkeys([*(commit.node for commit in reversed(own)), *REGIONS[region]]):
            self.retained |= search.rows_in(self.cluster, node, self.cluster.data, self.note)
            if all(commit.row in self.retained for commit in own):
                break
        self.run(region, f"{command} --yes")
