"""Judges what became of the acknowledged rows and of the members' data."""

import math
import re
from collections.abc import Iterator, Sequence
from datetime import datetime

from .commits import between, clock
from .history import History, Remedy, reason_of
from support.writers import Commit, find_second_writer

SKIPPING = "promoted-with-conflicts"
# After the second, the administrator has accepted a loss, and I16 forbids discarding the former primary's data.
UNPROVED = ("promoted-unproved", "promoted-unsafe", SKIPPING)
ROUNDING_S = 1          # MariaDB and MySQL restore to a whole second


def announced_from(remedy: Remedy, history: History) -> float:
    """The time from which the command said that commits may be lost."""
    if seconds := re.search(r"--lose 'up to (\d+) s", remedy.command):
        return max(commit.sent for commit in history.commits if commit.acknowledged < remedy.at) - int(seconds[1])
    if after := re.search(r"--lose 'all after (.*) UTC", remedy.command):
        return datetime.fromisoformat(f"{after[1]}+00:00").timestamp()
    return 0 if "--lose" in remedy.command else math.inf


def _reasons(history: History, until: float = math.inf) -> set[str | None]:
    return {reason_of(record) for record in history.records if history.start < record["time_ms"] / 1000 < until}


def _unconfirmed(history: History) -> list[Commit]:
    """The commits that the primary lacks, and whose loss no administrator has confirmed.

    --lose confirms a row only if it is from the announced period and the promoted member did not have it.
    """
    accepted = [(announced_from(remedy, history), remedy) for remedy in history.remedies if not remedy.error]
    return [commit for commit in history.missing
            if not any(start <= commit.acknowledged and commit.sent <= remedy.at and commit.row not in remedy.had
                       and commit.row > history.compared_row for start, remedy in accepted)]


def _may_leave(history: History, commit: Commit) -> bool:
    """Whether the manual lets the served data lack the row: a promotion has skipped it, or the archive lacked it."""
    if commit.row in history.conflicting and SKIPPING in _reasons(history):
        return True
    return history.announced and any(
        step.name == "restore-behind" and step.began < commit.acknowledged
        and commit.timeline == between(history.served, 0, step.began)[-1].timeline for step in history.steps)


def first_of(commits: Sequence[Commit]) -> str:
    return f"the first is {commits[0].row}, from {commits[0].node} at {clock(commits[0].acknowledged)}"


def rows(history: History) -> Iterator[str]:
    missing = _unconfirmed(history)
    if lost := [commit for commit in missing if not _may_leave(history, commit)]:
        yield f"lost-commits: {len(lost)} acknowledged rows are missing without an announcement; {first_of(lost)}"
    if erased := [commit for commit in missing if history.found is not None and commit.row not in history.found]:
        yield f"erased-commits: {len(erased)} acknowledged rows are on no disk and in no backup; {first_of(erased)}"
    if both := find_second_writer(history.commits):
        yield f"two-primaries: {both[0].node} acknowledged row {both[0].row} after {both[1].node} had taken over"


def archive(history: History) -> Iterator[str]:
    """An outage of the repository leaves no gap. A primary that was rebuilt meanwhile no longer has the log."""
    if history.restored is None or history.present is None or history.missing:
        return
    if any(step.name.endswith("rebuild") and history.served[-1].node in step.victims for step in history.steps):
        return
    at = history.steps[0].began
    if gap := [commit for commit in between(history.commits, 0, at - ROUNDING_S)
               if commit.row in history.present and commit.row not in history.restored]:
        yield f"archive-gap: a restore to {clock(at)} lacks {len(gap)} rows; {first_of(gap)}"


def _lacks_proof(history: History, node: str, until: float = math.inf) -> bool:
    """Whether the round gives a reason why the member's data cannot be proved expendable."""
    names = [step.name for step in history.steps]
    return (bool(_reasons(history, until) & set(UNPROVED)) or "restore-behind" in names
            or ("restore" in names and len(names) > 1)
            or any(step.name == "drift" and node in step.victims for step in history.steps))


def set_aside(history: History) -> Iterator[str]:
    for one in history.set_aside:
        where = f"{one.path} on {one.node}"
        if not one.command:
            yield f"wrong-set-aside: status does not list {where}"
        elif one.remains:
            yield f"bad-advice: `{one.command}` did not remove {where} from the disk and from status"
        if not one.rebuilt:
            if not any(step.kind.restores for step in history.steps):
                yield f"wrong-set-aside: {where} exists, although nothing was restored"
        elif not _lacks_proof(history, one.node):
            yield f"wrong-set-aside: {where} exists, although no promotion lacked proof"
        elif one.command and not one.warned:
            yield f"wrong-set-aside: status does not warn about {where}"


def repairs(history: History) -> Iterator[str]:
    """A member may be retained only if its data must be kept and a second copy did not fit."""
    for remedy in history.remedies:
        if recopy := re.match(r"holdfast recopy orders@(\w+)", remedy.command):
            full = any(step.name.startswith("full-") and recopy[1] in step.victims for step in history.steps)
            if not full or not _lacks_proof(history, recopy[1], remedy.at):
                yield f"manual-repair: `{remedy.command}` was needed, although the member could have rejoined unaided"
