"""What a list of commits shows. Commits are in the order of their acknowledgement, and times are Unix seconds."""

import bisect
import itertools
import time
from collections.abc import Iterator, Mapping, Sequence
from operator import attrgetter
from typing import NamedTuple

from support.writers import Commit


class Gap(NamedTuple):
    start: float
    end: float

    @property
    def seconds(self) -> float:
        return self.end - self.start


class Change(NamedTuple):
    """The last commit of one server process, and the first commit of the next."""
    last: Commit
    first: Commit


def clock(at: float) -> str:
    return time.strftime("%T", time.localtime(at))


def between(commits: Sequence[Commit], start: float, end: float) -> Sequence[Commit]:
    key = attrgetter("acknowledged")
    return commits[bisect.bisect_left(commits, start, key=key):bisect.bisect_right(commits, end, key=key)]


def gaps(commits: Sequence[Commit], start: float, end: float) -> list[Gap]:
    times = [start, *(commit.acknowledged for commit in between(commits, start, end)), end]
    return [Gap(*pair) for pair in itertools.pairwise(times)]


def longest_gap(commits: Sequence[Commit], start: float, end: float) -> float:
    return max(gap.seconds for gap in gaps(commits, start, end))


def changes(commits: Sequence[Commit]) -> list[Change]:
    """Restarts and failovers. A late acknowledgement by a former primary is neither."""
    newest = itertools.accumulate((commit.timeline for commit in commits), max)
    ordered = [commit for commit, timeline in zip(commits, newest) if commit.timeline == timeline]
    return [Change(last, first) for last, first in itertools.pairwise(ordered) if last.timeline != first.timeline]


def failovers(commits: Sequence[Commit]) -> list[Change]:
    return [change for change in changes(commits) if change.last.node != change.first.node]


def checksums(by_node: Mapping[str, object]) -> Iterator[str]:
    if len(set(map(str, by_node.values()))) > 1:
        yield f"checksums-differ: {by_node}"
