"""Judges the history of a round: the service, the advice and the address. Each function yields its findings.

Nothing here or in the other judge_*.py touches the lab or reads the clock.
"""

from collections.abc import Iterator

from . import judge_data, judge_limits, judge_reports, judge_tls
from .commits import between, changes, clock, longest_gap
from .expectation import Harm, harmed, must_advise, must_keep_primary
from .history import History
from .timings import QUORUM_LOSS_STOP_S, REPORT_S

ADDRESS_S = 1.5         # for the former primary's node to drop the virtual IP address


def undisturbed(history: History) -> Iterator[str]:
    """For the servers that would have survived the round without a cluster manager."""
    if must_keep_primary(history.layout, history.primary, history.harms):
        if changes(history.own):
            yield "own-outage: the healthy primary was stopped or replaced"
        elif (gap := longest_gap(history.served, history.start, history.end)) > history.pause_s:
            yield f"own-outage: the healthy primary committed nothing for {gap:.1f} s (limit: {history.pause_s:.1f} s)"
    if [step.name for step in history.steps] == ["drop-one-link"]:
        third = history.layout.others(history.steps[0].victims[0])[1]
        if len({servers.get(third) for servers in history.servers}) > 1:
            yield f"own-outage: the server on {third} was restarted, although that node reached both others"


def service(history: History) -> Iterator[str]:
    rebuild = bool(changes(history.own))
    for stage, start, end in history.stages():
        last, when = len(stage.steps) == len(history.steps), f"after {stage.steps[-1].name}"
        end, limit_s = history.end if last else end, stage.outage_s
        if not stage.safe and not stage.lasting:
            limit_s = stage.return_s(rebuild and stage.layout.required >= len(stage.layout.members) - 1)
        elif not stage.safe:
            start, limit_s, when = history.repaired, stage.return_s(rebuild), "after all faults had ended"
        if start < end and (gap := longest_gap(history.served, start, end)) > limit_s:
            yield f"no-service: no commits for {gap:.1f} s {when} (limit: {limit_s:.1f} s)"


def advice(history: History) -> Iterator[str]:
    """While service is unsafe, status must name a command, and the commands must restore service (I17)."""
    for remedy in history.remedies:
        if remedy.error:
            yield f"bad-advice: `{remedy.command}` {remedy.error}"
        own = [step.name for step in history.steps
               if any(f"offline orders@{node} " in remedy.command for node in step.victims)]
        if own and all(name.endswith("rebuild") for name in own):
            yield f"bad-advice: `{remedy.command}` stops a rebuild that would have restored service"
    for stage, start, end in history.stages():
        if stage.safe or not stage.lasting:
            continue
        if ran := [remedy for remedy in history.remedies if start < remedy.at < end]:
            if not ran[-1].error and not any(ran[-1].at < commit.sent < end for commit in history.served):
                yield f"bad-advice: no commits and no further advice after `{ran[-1].command}`"
        elif (must_advise(stage.layout, stage.harms) and longest_gap(history.served, start, end) > stage.advice_s
              and not any(sample.commands for sample in history.samples if start < sample.at < end)):
            yield f"no-advice: status named no command for {end - start:.0f} s, although an intact member exists"


def address(history: History) -> Iterator[str]:
    """At all times, the node that commits has the virtual IP address, and no other that clients can reach."""
    since: dict[str, float] = {}
    # A node that has lost its peers or its daemon cannot learn of the failover, and must notice that itself.
    isolated = harmed(history.harms, Harm.MANAGER)
    patient_s = history.timings.membership_s + QUORUM_LOSS_STOP_S + REPORT_S
    for at, holders in history.holders if not history.layout.sites else ():
        dark = {node for step in history.steps if step.kind.dark and step.began <= at < history.repaired
                for node in step.victims}
        recent = between(history.commits, at - 1, at)
        wrong = set(holders) - dark
        if recent:
            wrong ^= {max(recent, key=lambda commit: commit.timeline).node} - dark
        elif len(wrong) == 1:
            wrong = set()
        since = {node: since.get(node, at) for node in wrong}
        for node, first in sorted(since.items()):
            if at - first > (patient_s if isolated & (wrong if not recent else {node}) else ADDRESS_S):
                state = "still had it" if node in holders else "committed without it"
                yield (f"wrong-address: the virtual IP address was misplaced for {at - first:.1f} s at {clock(at)}: "
                       f"{node} {state}")
                return


def findings(history: History) -> list[str]:
    checks = (judge_data.rows, judge_data.archive, judge_data.set_aside, judge_data.repairs,
              undisturbed, service, advice, address, judge_reports.status, judge_reports.outages,
              judge_reports.missing_alerts, judge_reports.false_alerts, judge_limits.quarantine, judge_limits.failures,
              judge_tls.replication, judge_tls.clients, judge_tls.files)
    return [finding for check in checks for finding in check(history)]
