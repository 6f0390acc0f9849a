"""Compares what Holdfast reported in status, in its history and in alerts with what the clients saw."""

import re
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from typing import NamedTuple

from .commits import Change, Gap, between, changes, clock, failovers, gaps, longest_gap
from .expectation import Harm, harmed, has_majority
from .history import History, Json, Sample
from .timings import QUORUM_LOSS_STOP_S, RECOVERY_S, REPORT_S, Cause
from support.writers import Commit

WRONG_SAMPLES = 3       # in a row
STEADY_S = 20           # after so long with commits, nothing may report an outage
RECONNECT_S = 2.5       # for the clients to find a server that has just become available
ALERT_S = 60
UNREPORTED_S = 5        # a shorter warning causes no alert
ABSENCE_S = 25          # a node that is out of the cluster for so long causes an alert
PROMOTION = re.compile(r"was promoted|[Hh]oldfast promoted|failed over")
UNAVAILABLE = ("not-served", "commits-wait", "commits-blocked", "no-primary")
OUTAGE = (*UNAVAILABLE, "no-quorum", "failover", "cold-start", "restarted", "not-responding", "connections-fail",
          "connections-full")


# -- Status

def _reachable(history: History) -> Sequence[Commit]:
    """On shared disks, the direct clients use Unix sockets, which no application on another host could reach."""
    return history.served if history.layout.shared else history.commits


def _falsely_available(history: History, gap: Gap) -> Sample | None:
    wrong, admitted, notice_s = 0, False, history.notice_s
    for sample in (sample for sample in history.samples if gap.start < sample.at < gap.end):
        admitted |= not sample.available
        # Once status has admitted the outage, it can see its end before the clients do.
        excused = admitted and gap.end - sample.at < RECONNECT_S
        wrong = wrong + 1 if sample.available and sample.at - gap.start > notice_s and not excused else 0
        if wrong == WRONG_SAMPLES:
            return sample
    return None


def _falsely_unavailable(history: History, commits: Sequence[Commit], sample: Sample) -> bool:
    if sample.available or sample.code == "connections-full":       # Connected clients still commit then.
        return False
    commits = between(commits, sample.at - STEADY_S, sample.at + 2)
    before = between(commits, 0, sample.at)
    # So do they on a server that admits no new one.
    if before and any(step.name == "unreadable-files" and before[-1].node in step.victims
                      and step.began < sample.at < history.repaired for step in history.steps):
        return False
    # On shared disks, no other node sees whether an isolated owner still serves. It must stop soon.
    isolated = [step.began for step in history.steps if history.layout.shared and step.kind.harm & Harm.CLUSTER
                and before and before[-1].node in step.victims and step.began < sample.at]
    if isolated and sample.available is None:
        if sample.at - isolated[0] < history.timings.membership_s + QUORUM_LOSS_STOP_S + REPORT_S:
            return False
    # A node without a member has no evidence while no member's node takes part in the cluster.
    # A member's node has none either if its daemon has just started, and has not yet asked its server.
    members = set(history.layout.members)
    restarted = 0 <= sample.at - history.repaired < REPORT_S and any(
        step.kind.cause == Cause.DAEMON and sample.node in step.victims for step in history.steps)
    if (sample.available is None and (sample.node not in members or restarted)
            and members <= harmed(history.harms, Harm.CLUSTER)):
        return False
    # Nor has a node that has just resumed, if the others had the time to drop it. Its clock ticks once a second.
    membership_s = history.timings.membership_s
    if sample.available is None and abs(sample.at - history.repaired) < membership_s and any(
            step.name == "freeze" and sample.node in step.victims and sample.at - step.began > membership_s - 1
            for step in history.steps):
        return False
    steady_s, ahead_s = (1, 1) if isolated and sample.awaited else (STEADY_S, 2)
    # A failover can take less than a second.
    servers = {commit.timeline for commit in commits if -2 < commit.acknowledged - sample.at < ahead_s}
    return (len(servers) == 1 and longest_gap(commits, sample.at - steady_s, sample.at + ahead_s) < 1
            and any(sample.at + ahead_s / 2 < commit.sent < sample.at + ahead_s for commit in commits))


def status(history: History) -> Iterator[str]:
    commits, notice_s = _reachable(history), history.notice_s
    for gap in gaps(commits, history.start, history.end):
        if gap.seconds > notice_s and (sample := _falsely_available(history, gap)):
            yield (f"wrong-status: available although nothing was committed for {sample.at - gap.start:.1f} s "
                   f"(limit: {notice_s:.1f} s), on {sample.node} at {clock(sample.at)}")
    if sample := next((one for one in history.samples if _falsely_unavailable(history, commits, one)), None):
        yield (f"wrong-status: {'unknown' if sample.available is None else 'unavailable'} while clients committed, "
               f"with the code {sample.code} on {sample.node} at {clock(sample.at)}")


# -- Recorded outages

def _length(history: History, failover: Change, record: Json) -> Iterator[str]:
    last, said = failover.last.acknowledged, record["outage_ms"] / 1000
    seen, steps = failover.first.acknowledged - last, [step for step in history.steps if step.began < last + 1]
    # Nobody saw the server stop if its node rebooted, or if its daemon or the whole cluster could not record that.
    unobserved = not has_majority(history.layout, history.harms) or any(
        step.kind.cause in (Cause.REBOOT, Cause.DAEMON) or (history.layout.shared and step.kind.harm == Harm.VOTE)
        for step in history.steps)
    if not said and unobserved and "the length of the outage is unknown" in record["text"]:
        return
    # The clients can need more time to reconnect, which Holdfast does not count.
    least = max(min(seen, (record["time_ms"] + record["blocked_ms"]) / 1000 - last), seen - RECONNECT_S)
    if steps:       # Nor can it count a slow commit before the fault.
        # The lab's power cut disconnects the clients first, and the disk heartbeat last.
        partly_s = steps[0].took_s if history.layout.shared and steps[0].name == "power-cut" else 0
        least -= max(0, steps[0].began + partly_s - last)
    most = seen + min(max(1, seen / 4), 2)
    if any(step.kind.gradual for step in steps):
        most += max(0, last - steps[0].began)
    elif history.layout.shared and any(step.kind.harm & Harm.CLUSTER for step in steps):
        most += min(max(0, last - steps[0].began), history.timings.membership_s + QUORUM_LOSS_STOP_S)
    if not said or not least - min(max(0.7, least / 4), 2) <= said <= most:
        yield f"wrong-outage: Holdfast reports {said:.1f} s, but the clients waited {seen:.1f} s"


def outages(history: History) -> Iterator[str]:
    """Each failover or switchover has a record in the history, and status shows the latest."""
    for failover in failovers(history.own) if history.present is not None else ():
        records = [record for record in history.records if "outage_ms" in record
                   and str(record.get("instance")).partition("@")[2] in ("", failover.first.node)
                   and failover.last.sent < record["time_ms"] / 1000 < failover.first.acknowledged + RECOVERY_S]
        record = min(records, key=lambda one: abs(one["time_ms"] / 1000 - failover.first.acknowledged), default=None)
        if not record or (record["planned"] and not history.planned):
            yield f"wrong-outage: the history does not show the failover to {failover.first.node}: {record}"
            continue
        yield from _length(history, failover, record)
        last = history.last
        if failover == changes(history.own)[-1] and not (
                last and 1000 * failover.last.sent < last["time_ms"] < record["time_ms"] + 1000
                and last["planned"] == record["planned"]
                and abs(last["outage_ms"] - record["outage_ms"]) < 500 and failover.first.node in last["text"]):
            yield f"wrong-outage: status does not show the failover to {failover.first.node} as recorded: {last}"


# -- Alerts

class Incident(NamedTuple):
    """Something that needs an alert."""
    what: str
    start: float
    end: float
    reported_by: Callable[[Json], object]
    still_open: Callable[[Json], object] = lambda _: False      # an earlier, open incident that covers this one


def _text(alert: Json) -> str:
    return "\n".join([alert["title"], *alert["what"], *alert["done"]])


def _is_critical(alert: Json) -> bool:
    return bool(alert["severity"] == "critical")


def _tells_outage(primary: str, alert: Json) -> bool:
    """Neither the end of an earlier incident nor the restart of a replica does."""
    if alert["kind"] in ("over", "eased") or (alert["code"] == "restarted" and primary not in _text(alert)):
        return False
    return _is_critical(alert) or alert["code"] in OUTAGE or bool(PROMOTION.search(_text(alert)))


def _tells_set_aside(node: str, alert: Json) -> bool:
    return bool(alert["kind"] != "over" and alert["code"] == "data-set-aside"
                and f"orders@{node} has set" in _text(alert))


def _of_change(change: Change) -> Incident:
    last, first = change
    if last.node == first.node:     # Within ten minutes, only the first and the third restart cause a message.
        return Incident(f"the restart on {first.node}", last.sent, first.acknowledged,
                        partial(_tells_outage, first.node),
                        lambda alert: alert["code"] in ("restarted", "failover")
                        or (alert["code"] == "no-quorum" and first.node in alert["nodes"]))
    return Incident(f"the failover from {last.node} to {first.node}", last.sent, first.acknowledged,
                    lambda alert: (alert["code"] in ("failover", "cold-start") or PROMOTION.search(_text(alert)))
                    and first.node in _text(alert))


def _of_absence(node: str, quorum: bool, start: float, end: float) -> Incident:
    """Nodes with quorum must report the absent one, whose own alert might not get through."""
    def names(alert: Json) -> bool:
        about = node in alert["nodes"] and alert["code"] != "no-quorum" if quorum else alert["code"] == "no-quorum"
        return bool(alert["kind"] != "over" and about)
    return Incident(f"the absence of {node} from the cluster", start, end, names, names)


def _is_requested(history: History, since: float) -> bool:
    """A restore sends no alert. Nor does a switchover that succeeds."""
    moved = any(last.acknowledged <= since < first.acknowledged for last, first in failovers(history.served))
    return any(start < since < end and (stage.steps[-1].kind.restores
                                        or (stage.steps[-1].name == "switchover" and moved))
               for stage, start, end in history.stages())


def incidents(history: History) -> Iterator[Incident]:
    if not history.planned:
        yield from map(_of_change, changes(history.own))
    reported_s = history.notice_s + UNREPORTED_S
    for gap in gaps(history.served, history.start, history.end):
        if gap.seconds > reported_s and not _is_requested(history, gap.start):
            primary = between(history.served, 0, gap.start)[-1].node
            yield Incident(f"the outage of {gap.seconds:.0f} s", *gap, partial(_tells_outage, primary), _is_critical)
    for stage, start, end in history.stages():
        step, quorum = stage.steps[-1], has_majority(history.layout, stage.harms)
        if step.lasting and Harm.VOTE in step.kind.harm and not step.kind.gradual and end - start > ABSENCE_S:
            yield from (_of_absence(node, quorum, start, end) for node in step.victims)
    for one in history.set_aside:
        if one.rebuilt:
            tells = partial(_tells_set_aside, one.node)
            yield Incident(f"the data that {one.node} has set aside", history.start, one.seen, tells, tells)


def unalerted(history: History) -> Iterator[Incident]:
    for incident in incidents(history):
        latest = {alert["trouble"]: alert for alert in history.alerts if alert["time_ms"] / 1000 <= incident.end}
        if not (any(alert["kind"] not in ("over", "past") and incident.still_open(alert) for alert in latest.values())
                or any(incident.start < alert["time_ms"] / 1000 < incident.end + ALERT_S
                       and incident.reported_by(alert) for alert in history.alerts)):
            yield incident


def missing_alerts(history: History) -> Iterator[str]:
    """An abandoned round has not waited for its alerts."""
    for incident in unalerted(history) if history.present is not None else ():
        yield f"no-alert: no alert reports {incident.what} at {clock(incident.start)}"


def _false_alert(message: Json, commits: Sequence[Commit]) -> Iterator[str]:
    since, sent = message["since_ms"] / 1000, message["time_ms"] / 1000
    about = f"false-alert: \"{message['title']}\" at {clock(sent)}"
    # The commits during the incident, with the last one before it and the first one after the message.
    around = [*[commit for commit in commits if commit.acknowledged <= since - STEADY_S][-1:],
              *(commit for commit in commits if since - STEADY_S < commit.acknowledged <= sent),
              *[commit for commit in commits if commit.sent > sent][:1]]
    one_server = len({commit.timeline for commit in around}) == 1
    if one_server and PROMOTION.search(_text(message)):
        yield f"{about}, but the primary did not change"
    if one_server and message["code"] in UNAVAILABLE and longest_gap(around, since - STEADY_S, sent) < 1:
        yield f"{about}, but commits never paused"
    if message["code"] == "node-down" and "took no action" in _text(message) and any(
            last.node in message["nodes"] and last.sent < since < first.acknowledged < sent
            for last, first in failovers(around)):
        yield f"{about} says that Holdfast took no action, but there was a failover"


def false_alerts(history: History) -> Iterator[str]:
    for message in history.alerts[history.earlier_alerts:] if history.present is not None else ():
        yield from _false_alert(message, history.commits)
