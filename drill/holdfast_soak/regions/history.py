"""The record of a round with two regions, and what follows from its faults and commands. Times are Unix seconds."""

import enum
import itertools
import math
from collections.abc import Container, Mapping
from dataclasses import dataclass, field
from typing import NamedTuple

from ..commits import between
from ..history import History, Remedy
from ..timings import Cause
from .cluster import OTHER, REGION_OF
from .faults import FAULTS, LOCAL, NO_DAEMON, POWER, SEPARATING
from support.writers import Commit

REFUSALS = ("site-behind", "site-not-ready", "site-unreachable")       # of a switchover, before the primary stops


class Period(NamedTuple):
    """A fault, from before its injection until it has been undone. One that needs no undoing ends immediately."""
    name: str
    victims: tuple[str, ...]
    began: float
    ended: float = math.inf

    @property
    def region(self) -> str:
        return REGION_OF[self.victims[0]]

    @property
    def wide(self) -> bool:
        """Whether it affects the link or a whole region."""
        return len(self.victims) > 1


class View(NamedTuple):
    """What status said on a node of one region."""
    at: float
    region: str
    warnings: Mapping[str, str]         # the severity of each code
    commands: tuple[str, ...] = ()
    last_row: int = 0                   # of the member on that node, if it answered


class Due(enum.Enum):
    SERVICE = enum.auto()
    ADVICE = enum.auto()        # service, or a command that restores it
    NOTHING = enum.auto()


def verb(remedy: Remedy) -> str:
    return remedy.command.split()[1]


def is_refused(remedy: Remedy) -> bool:
    return any(f"[{code}]" in remedy.error for code in REFUSALS)


@dataclass
class RegionsHistory(History):
    """`faults` and `views` replace `steps` and `samples`. `remedies` also has the commands that the draw asked for."""
    faults: list[Period] = field(default_factory=list)
    views: list[View] = field(default_factory=list)

    def commits_of(self, regions: Container[str], start: float, end: float) -> list[Commit]:
        return [commit for commit in between(self.commits, start, end) if REGION_OF[commit.node] in regions]

    def views_of(self, region: str, start: float, end: float) -> list[View]:
        return [view for view in self.views if view.region == region and start < view.at <= end]

    def during(self, start: float, end: float, names: Container[str] = FAULTS) -> list[Period]:
        return [fault for fault in self.faults if fault.name in names and fault.began <= end and start < fault.ended]

    def intervals(self) -> list[tuple[float, float]]:
        """The periods in which no fault begins or ends, and no command moves the primary role."""
        times = {self.start, self.end, *(move.at for move in self.moves),
                 *(min(at, self.end) for fault in self.faults for at in (fault.began, fault.ended))}
        return list(itertools.pairwise(sorted(times)))

    @property
    def moves(self) -> list[Remedy]:
        """The promotions and switchovers. One that has failed can still have taken effect."""
        return [one for one in self.remedies if verb(one) in ("promote", "demote") and not is_refused(one)]

    @property
    def takeovers(self) -> list[Remedy]:
        """The manual promotions that may have replaced the other region."""
        return [one for one in self.moves if verb(one) == "promote" and self.entitled(one.at) != {one.region}]

    def entitled(self, at: float) -> set[str]:
        """The region that has the primary role. During a switchover, or after a failed one, it can be either."""
        move = next((move for move in reversed(self.moves) if move.at < at), None)
        if not move or verb(move) == "promote":
            return {move.region if move else REGION_OF[self.primary]}
        target = {OTHER[move.region]}
        done = (move.returned < at and not move.error) or self.commits_of(target, move.at, at)
        return target if done else set(OTHER)

    def can_ask(self, node: str, start: float, end: float) -> bool:
        """Whether the node's daemon could connect to the other region all the time."""
        return not self.during(start, end, SEPARATING) and not any(
            node in fault.victims for fault in self.during(start, end, ("cannot-connect", *NO_DAEMON)))

    def due(self, start: float, end: float) -> Due:
        """What the manual promises in one of the intervals."""
        regions, faults = self.entitled(end), self.during(start, start)
        wide = [fault for fault in faults if fault.wide]
        if len(regions) > 1 and wide:
            source = [move.region for move in self.moves if move.at < end][-1]
            target_is_off = [(fault.name, fault.region) for fault in wide] == [("region-loss", OTHER[source])]
            return Due.ADVICE if target_is_off else Due.NOTHING
        if not any(fault.region in regions for fault in self.during(0, start, POWER)):
            return Due.SERVICE
        if any(fault.region in regions and fault.name in LOCAL | POWER for fault in faults):
            return Due.NOTHING
        # After a cold start, the primary needs an answer. A region that was replaced runs no server that could give it.
        return Due.ADVICE if wide or any(one.at <= start for one in self.takeovers) else Due.SERVICE

    def service_s(self, at: float) -> float:
        """The limit for what is due. A local failover gets no more time than in a single cluster."""
        local = not any(move.at <= at for move in self.moves) and not any(
            self.primary in fault.victims for fault in self.during(0, at, POWER))
        return self.timings.outage_s(Cause.REBOOT if local else Cause.REBUILD, False)
