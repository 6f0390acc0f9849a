"""Plays rounds on one cluster. Alerts arrive seconds after their cause, so they are judged during later rounds."""

import json
import time
import traceback
from collections.abc import Iterable
from dataclasses import dataclass, field

from . import judge
from .cluster import Finding, SoakCluster
from .plan import Draw
from .round import Round
from support import evidence

REPORTING = ("wrong-status", "wrong-outage", "false-alert", "no-alert", "own-outage")      # the cluster stays usable


@dataclass
class Result:
    number: int
    draw: str
    began: float
    seconds: float = 0
    outage_s: float = 0
    commits: int = 0
    commands: list[str] = field(default_factory=list)
    findings: list[str] = field(default_factory=list)
    logs: str | None = None
    timeline: list[str] = field(default_factory=list)


class Run:
    def __init__(self, cluster: SoakCluster, seed: int, deadline_s: float, command: str) -> None:
        self.cluster, self.seed, self.deadline_s, self.command = cluster, seed, deadline_s, command
        self.usable = True
        self._results: list[Result] = []
        self._unalerted: list[tuple[Result, judge.Failover]] = []
        self._alerts_judged = 0

    def play(self, number: int, draw: Draw) -> Result:
        clients, findings = self.cluster.clients, []
        result, known = Result(number, draw.text, time.time()), len(clients.commits)
        played = Round(self.cluster, draw, self.deadline_s)
        self._results.append(result)
        print(f"{number:>4}  {judge.clock(result.began)}  {draw.text:<60} ", end="", flush=True)
        try:
            for finding in played.play():
                findings.append(finding)
            self.cluster.world.check_logs()
            self.usable = all(finding.startswith(REPORTING) for finding in findings)
        except Exception as error:
            findings.append(str(error) if isinstance(error, Finding) else f"error: {type(error).__name__}: {error}")
            played.log += [traceback.format_exc(), f"the clients' last error: {clients.error}",
                           *map(json.dumps, played.status["warnings"] if played.status else ())]
            self.usable = False
            findings[-1] += "".join(f"\n        {line}" for line in self.cluster.latest_history())
        findings += judge.status(clients.commits[max(0, known - 2000):], played.samples)
        result.seconds, result.commands = round(time.time() - result.began, 1), played.commands
        result.outage_s = round(judge.longest_gap(clients.commits[known:], result.began, time.time()), 1)
        result.commits = len(clients.commits) - known
        print(f"outage {result.outage_s:>4} s, round {result.seconds:>4} s, primary {self.cluster.primary()}",
              *played.commands, sep="\n      ran: ", flush=True)
        result.timeline = [f"round {number}: {draw.text}", *played.log]
        self._unalerted += [(result, failover) for failover in played.unplanned]
        self._fail(result, findings)
        if self.usable:
            self._judge_alerts()
        return result

    def finish(self) -> None:
        """Waits for the alerts that are still due."""
        while self.usable and self._unalerted:
            time.sleep(0.5)
            self._judge_alerts()

    def _judge_alerts(self) -> None:
        now, alerts = time.time(), self.cluster.alerts()
        for alert in alerts[self._alerts_judged:]:
            earlier = [result for result in self._results if result.began < alert["time_ms"] / 1000]
            self._fail((earlier or self._results)[-1], judge.alert(alert, self.cluster.clients.commits[:]))
        self._alerts_judged = len(alerts)
        waiting, self._unalerted = self._unalerted, []
        for result, failover in waiting:
            if judge.is_alerted(failover, alerts):
                continue
            if now < failover.first.acknowledged + judge.ALERT_S:
                self._unalerted.append((result, failover))
            else:
                self._fail(result, [f"no-alert: no alert reports the failover from {failover.last.node} to "
                                    f"{failover.first.node} at {judge.clock(failover.first.acknowledged)}"])

    def _fail(self, result: Result, found: Iterable[str]) -> None:
        if not (findings := list(found)):
            return
        result.findings += findings
        result.logs = evidence.folder_for(f"soak-{self.cluster.engine.name}-{self.seed}-{result.number}")
        report = "\n      ".join([f"FAILED seed {self.seed}, round {result.number}: {result.draw}", *findings,
                                  f"logs: {result.logs}", f"replay: {self.command} --draw {result.draw}"])
        print(report, flush=True)
        evidence.collect(self.cluster.lab, result.logs)
        timeline = [line for one in self._results for line in one.timeline]
        for name, lines in (("rounds", [*timeline, report]), ("alerts", map(json.dumps, self.cluster.alerts())),
                            ("commits", map(str, self.cluster.clients.commits[:]))):
            evidence.write(result.logs, name, "".join(f"{line}\n" for line in lines))
