"""Compares what the clients saw with the data and with Holdfast's reports. Each function yields its findings.

Nothing here touches the lab. Commits are in the order of their acknowledgement, and times are Unix seconds.
"""

import itertools
import math
import re
import time
from collections.abc import Iterator, Mapping, Sequence, Set
from datetime import datetime
from typing import Any, NamedTuple

from support.writers import Commit, find_second_writer

NOTICE_S = 20           # for status to follow a change
WRONG_SAMPLES = 3       # in a row
ALERT_S = 60
PAUSE_S = 15            # a longer gap is a lasting outage
OUTAGE_ERROR_S = 2.5
PROMOTION = re.compile(r"was promoted|[Hh]oldfast promoted|failed over")
UNAVAILABLE = ("not-served", "commits-wait", "commits-blocked", "no-primary")

Alert = Mapping[str, Any]


class Sample(NamedTuple):
    """What status said on a member of the cluster."""
    at: float
    node: str
    available: bool
    code: str | None
    observed: bool = True       # Holdfast had the means to notice an outage


class Remedy(NamedTuple):
    at: float
    command: str


class Failover(NamedTuple):
    last: Commit
    first: Commit


def clock(at: float) -> str:
    return time.strftime("%T", time.localtime(at))


def longest_gap(commits: Sequence[Commit], start: float, end: float) -> float:
    times = [start, *(commit.acknowledged for commit in commits if start < commit.acknowledged < end), end]
    return max(later - earlier for earlier, later in itertools.pairwise(times))


def failovers(commits: Sequence[Commit]) -> list[Failover]:
    """A late acknowledgement by a former primary is not a change of primary."""
    newest = itertools.accumulate((commit.timeline for commit in commits), max)
    ordered = [commit for commit, timeline in zip(commits, newest) if commit.timeline == timeline]
    return [Failover(last, first) for last, first in itertools.pairwise(ordered) if last.node != first.node]


def _announced_from(remedy: Remedy, commits: Sequence[Commit]) -> float:
    """The time from which the command said that commits may be lost."""
    if seconds := re.search(r"--lose 'up to (\d+) s", remedy.command):
        return max(commit.sent for commit in commits if commit.acknowledged < remedy.at) - int(seconds[1])
    if after := re.search(r"--lose 'all after (.*) UTC", remedy.command):
        return datetime.fromisoformat(f"{after[1]}+00:00").timestamp()
    return 0 if "--lose" in remedy.command else math.inf


def rows(commits: Sequence[Commit], present: Set[int], remedies: Sequence[Remedy]) -> Iterator[str]:
    accepted = [(_announced_from(remedy, commits), remedy.at) for remedy in remedies]
    lost = [commit for commit in commits if commit.row not in present
            and not any(start <= commit.acknowledged and commit.sent <= end for start, end in accepted)]
    if lost:
        yield (f"lost-commits: {len(lost)} acknowledged rows are missing without an announcement; the first is "
               f"{lost[0].row}, from {lost[0].node} at {clock(lost[0].acknowledged)}")
    if both := find_second_writer(commits):
        yield f"two-primaries: {both[0].node} acknowledged row {both[0].row} after {both[1].node} had taken over"


def checksums(by_node: Mapping[str, object]) -> Iterator[str]:
    if len(set(map(str, by_node.values()))) > 1:
        yield f"checksums-differ: {by_node}"


def undisturbed(commits: Sequence[Commit], start: float, end: float) -> Iterator[str]:
    """For a round that an unmanaged primary would have survived."""
    if len({commit.timeline for commit in commits}) > 1:
        yield "own-outage: the healthy primary was stopped or replaced"
    elif (gap := longest_gap(commits, start, end)) > PAUSE_S:
        yield f"own-outage: the healthy primary committed nothing for {gap:.0f} s"


def status(commits: Sequence[Commit], samples: Sequence[Sample]) -> Iterator[str]:
    """A node that has just resumed, or a primary that has just started, may briefly be called available."""
    wrong = 0
    for sample in samples:
        gap = longest_gap(commits, sample.at - NOTICE_S, sample.at + (5 if sample.available else 2))
        wrong = wrong + 1 if sample.available and sample.observed and gap > NOTICE_S + 4 else 0
        if wrong == WRONG_SAMPLES:
            yield f"wrong-status: available on {sample.node} at {clock(sample.at)}, after {NOTICE_S} s without a commit"
            return
        # A failover can take less than a second, and connected clients still commit when no connection is free.
        replaced = len({commit.timeline for commit in commits if abs(commit.acknowledged - sample.at) < 2}) > 1
        if not sample.available and gap < 1 and not replaced and sample.code != "connections-full":
            yield f"wrong-status: {sample.code} on {sample.node} at {clock(sample.at)}, after {NOTICE_S} s of commits"
            return


def outage(failover: Failover, reported: Mapping[str, Any] | None, unobserved_s: float = 0) -> Iterator[str]:
    """`reported` is the field `last` of status. It may include the time for which the server committed unobserved."""
    seen = failover.first.acknowledged - failover.last.acknowledged
    error = max(OUTAGE_ERROR_S, seen / 2)
    if not reported or reported["time_ms"] / 1000 < failover.last.sent or reported["planned"]:
        yield f"wrong-outage: status does not show the failover to {failover.first.node}: {reported}"
    elif not -error <= (said := (reported["outage_ms"] or 0) / 1000) - seen <= error + unobserved_s:
        yield f"wrong-outage: status reports {said:.1f} s, but the clients waited {seen:.1f} s"


def _text(alert: Alert) -> str:
    return "\n".join([alert["title"], *alert["what"], *alert["done"]])


def is_alerted(failover: Failover, alerts: Sequence[Alert]) -> bool:
    return any(failover.last.sent < alert["time_ms"] / 1000 < failover.first.acknowledged + ALERT_S
               and (alert["code"] in ("failover", "cold-start") or PROMOTION.search(_text(alert)))
               and failover.first.node in _text(alert) for alert in alerts)


def alert(message: Alert, commits: Sequence[Commit]) -> Iterator[str]:
    since, sent = message["since_ms"] / 1000, message["time_ms"] / 1000
    about = f"false-alert: \"{message['title']}\" at {clock(sent)}"
    # The commits during the incident, with the last one before it and the first one after the message.
    around = [*[commit for commit in commits if commit.acknowledged <= since - NOTICE_S][-1:],
              *(commit for commit in commits if since - NOTICE_S < commit.acknowledged <= sent),
              *[commit for commit in commits if commit.sent > sent][:1]]
    one_server = len({commit.timeline for commit in around}) == 1
    if one_server and PROMOTION.search(_text(message)):
        yield f"{about}, but the primary did not change"
    if one_server and message["code"] in UNAVAILABLE and longest_gap(around, since - NOTICE_S, sent) < 1:
        yield f"{about}, but commits never paused"
    if message["code"] == "node-down" and "took no action" in _text(message) and any(
            last.node in message["nodes"] and last.sent < since < first.acknowledged < sent
            for last, first in failovers(around)):
        yield f"{about} says that Holdfast took no action, but there was a failover"
