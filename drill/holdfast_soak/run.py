"""Plays rounds on one cluster, and prints their verdicts in the format of tools/checking/output.py."""

import json
import math
import time
import traceback
from collections.abc import Callable
from dataclasses import dataclass, field

from . import benchmark
from .cluster import Finding, SoakCluster
from .commits import longest_gap
from .history import History
from .plan import Draw
from .regions.cluster import Regions
from .regions.round import RegionsRound
from .round import Round
from support import evidence

# The next round would find these again.
DAMAGE = ("lost-commits", "erased-commits", "two-primaries", "rejected-certificate")


@dataclass
class Result:
    number: int
    name: str
    draw: str
    began: float
    seconds: float = 0
    outage_s: float = 0
    target_s: float | None = None       # only in a benchmark
    commits: int = 0
    commands: list[str] = field(default_factory=list)
    data: list[str] = field(default_factory=list)       # what was set aside, and what the primary lacks
    findings: list[str] = field(default_factory=list)
    logs: str | None = None
    timeline: list[str] = field(default_factory=list)


def summary(findings: list[str]) -> str:
    """One line that begins with all the codes, so that an expected failure does not excuse a further finding."""
    codes = sorted({finding.partition(":")[0] for finding in findings})
    return " ".join(f"[{', '.join(codes)}] {'; '.join(findings)}".split())


class Run:
    def __init__(self, cluster: SoakCluster, timed: bool, replay: Callable[[list[str]], list[str]]) -> None:
        """`replay` returns the lines that say how to repeat the last of these draws."""
        self.cluster, self.timed, self.replay = cluster, timed, replay
        self.usable = True
        self._results: list[Result] = []
        self._previous: History | None = None

    def _round(self, draw: Draw) -> Round | RegionsRound:
        if isinstance(self.cluster, Regions):
            return RegionsRound(self.cluster, draw, self._previous)
        return Round(self.cluster, draw, self._previous)

    def play(self, number: int, name: str, draw: Draw) -> Result:
        result, played = Result(number, name, draw.text, time.time()), self._round(draw)
        self._results.append(result)
        print(f"{name} ...", flush=True)
        details: list[str] = []
        try:
            played.play()
            self.cluster.world.check_logs()
        except Exception as error:
            result.findings = [str(error) if isinstance(error, Finding) else f"error: {type(error).__name__}: {error}"]
            played.log += [traceback.format_exc(), f"the clients' last error: {self.cluster.clients.error}",
                           *map(json.dumps, played.warnings())]
            self.usable, details = False, self.cluster.latest_history()
        self._previous = history = played.history
        if history.end < math.inf:
            result.findings[:0] = played.findings()
            result.outage_s = round(longest_gap(history.served, history.start, history.end), 2)
            result.commits, result.commands = len(history.own), [remedy.command for remedy in history.remedies]
            result.data = [f"set aside on {one.node}: {one.path}" for one in history.set_aside]
            if missing := {commit.row for commit in history.missing}:
                result.data.append(f"the primary lacks {len(missing)} acknowledged rows; "
                                   f"{len(missing.intersection(history.found or ()))} were found elsewhere")
            if self.timed:
                result.target_s = benchmark.target_s(history.layout, draw)
                result.findings += benchmark.compare(history, draw)
        # A benchmark uses a new cluster for each round, because Holdfast delays its reaction to repeated faults.
        self.usable &= not self.timed and not any(finding.startswith(DAMAGE) for finding in result.findings)
        result.seconds, result.timeline = round(time.time() - result.began, 1), [f"round {number}: {name}", *played.log]
        self._report(result, details)
        return result

    def _report(self, result: Result, details: list[str]) -> None:
        figures = f"round {result.number}, outage {result.outage_s:.1f} s, {result.seconds:.0f} s in all"
        lines = [f"  passed ({figures})", *(f"ran: {command}" for command in result.commands), *result.data]
        if result.findings:
            result.logs = evidence.folder_for(f"soak-{self.cluster.engine.name}-{result.number}")
            lines[0] = f"  FAILED: {summary(result.findings)}"
            lines += [figures, *details, f"logs: {result.logs}", *self.replay([one.draw for one in self._results])]
        print(*lines, sep="\n      ", flush=True)
        if result.logs:
            evidence.collect(self.cluster.lab, result.logs)
            timeline = [line for one in self._results for line in one.timeline]
            for name, text in (("rounds", [*timeline, *lines]), ("alerts", map(json.dumps, self.cluster.alerts())),
                               ("commits", map(str, self.cluster.clients.commits[:]))):
                evidence.write(result.logs, name, "".join(f"{line}\n" for line in text))
