"""The record of one round: what the test did and saw, and the time limits that follow from its faults.

The judge reads nothing else, so a test can give it any history. Times are Unix seconds.
"""

import math
from collections.abc import Iterator, Mapping, Sequence, Set
from dataclasses import dataclass, field, replace
from typing import Any, NamedTuple

from . import timings
from .commits import between
from .expectation import HUNG_DISK, Harm, Layout, commits_wait, harm_to, harmed, must_serve
from .faults import FAULTS, Kind
from .timings import Cause, Timings, doubling_s
from support.writers import Commit

Json = Mapping[str, Any]
VERIFIED = "verify-full"


def reason_of(record: Json) -> str | None:
    """The reason code of a record in `holdfast history`."""
    return str(record["reason"]["code"]) if record["reason"] else None


class Step(NamedTuple):
    """One fault of a round."""
    name: str
    victims: tuple[str, ...]
    began: float
    lasting: bool = True        # it stays in effect until History.repaired
    alone_s: float = 0          # how long it was the only fault in effect
    took_s: float = 0           # how long the lab needed to inject it

    @property
    def kind(self) -> Kind:
        return FAULTS[self.name]


class Reached(NamedTuple):
    """A limit that status reports as reached."""
    limit: str                  # "quarantine" or "failed state"
    subject: str                # a node, or the instance
    command: str | None


class Sample(NamedTuple):
    """What status said on a member of the cluster."""
    at: float
    node: str
    available: bool | None      # None: status says that it does not know
    code: str | None = None
    commands: tuple[str, ...] = ()
    reached: tuple[Reached, ...] = ()
    awaited: bool = False       # the warning node-awaited
    tls: tuple[str, ...] = ()   # the texts of tls-incomplete


class Link(NamedTuple):
    """A replica's connection, or its settings for the next one."""
    at: float
    replica: str
    upstream: str
    mode: str                   # as PostgreSQL's sslmode


class Rejection(NamedTuple):
    """A client that verifies did not accept a server."""
    at: float
    server: str                 # a node, or the virtual IP address
    why: str


@dataclass
class Spoiled:
    """Bad certificate files. They are not a step, because they may cost nothing and so must not relax any limit."""
    nodes: tuple[str, ...]
    paths: tuple[str, ...]
    began: float
    lapsed: float = math.inf    # when the nodes' last good certificate expired
    fixed: float = math.inf
    warning_due: list[float] = field(default_factory=list)      # when the test began to wait for the warning


class Holders(NamedTuple):
    """The nodes that have the virtual IP address."""
    at: float
    nodes: tuple[str, ...]


class Remedy(NamedTuple):
    """A command that the test ran as the administrator."""
    at: float
    command: str
    error: str = ""
    had: Set[int] = frozenset()         # before --lose: the rows of the promoted member, if its server answered
    region: str = ""                    # with two regions: where it ran
    returned: float = math.inf          # the same


class SetAside(NamedTuple):
    """A directory with a member's previous data."""
    node: str
    path: str
    seen: float
    command: str | None         # the one that status prints to remove it
    warned: bool                # its member has the warning data-set-aside
    remains: bool = False       # on the disk or in status, after that command

    @property
    def rebuilt(self) -> bool:
        """False for the data that a restore has replaced, which causes no warning."""
        return ".before-rebuild-" in self.path


@dataclass
class History:
    layout: Layout
    timings: Timings
    primary: str                        # at the start
    start: float
    steps: list[Step] = field(default_factory=list)
    repaired: float = math.inf          # when the lasting faults had ended
    end: float = math.inf

    commits: Sequence[Commit] = ()      # of all clients, also in earlier rounds
    served: Sequence[Commit] = ()       # those through the virtual IP address
    present: Set[int] | None = None     # the rows at the end, unless the round was abandoned
    compared_row: int = 0               # at the start, all members had the rows up to this one
    lost_earlier: Set[int] = frozenset()
    servers: list[Mapping[str, object]] = field(default_factory=list)   # each member's process, before and after
    slow_link: bool = False             # one replica receives its log slowly
    unverified: bool = False            # at the start, a replica had not been verified since its restart

    conflicting: Set[int] = frozenset()     # the rows that a drifted replica cannot apply
    announced: bool = False             # a restore said beforehand that it omits unarchived commits
    set_aside: Sequence[SetAside] = ()
    found: Set[int] | None = None       # the rows in other places than the primary, once they have been searched
    restored: Set[int] | None = None    # after an archive outage: the rows of a restore to the first fault's time

    samples: list[Sample] = field(default_factory=list)
    holders: list[Holders] = field(default_factory=list)
    links: list[Link] = field(default_factory=list)
    rejections: list[Rejection] = field(default_factory=list)
    spoiled: Spoiled | None = None
    remedies: list[Remedy] = field(default_factory=list)
    records: Sequence[Json] = ()        # of `holdfast history`, also from earlier rounds
    last: Json | None = None            # the field `last` of status, at the end
    alerts: Sequence[Json] = ()         # also from earlier rounds

    earlier_alerts: int = 0             # how many of the alerts an earlier round has judged
    earlier_steps: Sequence[Step] = ()
    earlier_remedies: Sequence[Remedy] = ()

    def stages(self) -> Iterator[tuple["History", float, float]]:
        """The round after each of its faults, with the period until the next fault or the repair."""
        ends = [*(step.began for step in self.steps[1:]), min(self.repaired, self.end)]
        for count, (step, end) in enumerate(zip(self.steps, ends), 1):
            yield replace(self, steps=self.steps[:count]), step.began, end

    @property
    def own(self) -> Sequence[Commit]:
        return between(self.commits, self.start, self.end)

    @property
    def missing(self) -> list[Commit]:
        """The commits that have left the primary in this round."""
        return [commit for commit in self.commits if self.present is not None and commit.row not in self.present
                and commit.row not in self.lost_earlier]

    @property
    def harms(self) -> dict[str, Harm]:
        harms: dict[str, Harm] = {}
        for step in self.steps:
            for node in step.victims:
                harm = harm_to(self.layout, node, step.kind.harm, harms) if step.lasting else step.kind.harm
                harms[node] = harms.get(node, Harm.NONE) | harm
        return harms

    @property
    def lasting(self) -> bool:
        return any(step.lasting for step in self.steps)

    @property
    def planned(self) -> bool:
        """Whether somebody asked for a change of primary."""
        return (any(step.kind.planned for step in self.steps)
                or any(remedy.command.startswith("holdfast promote") for remedy in self.remedies))

    @property
    def safe(self) -> bool:
        """Whether the cluster can serve safely while all the faults are in effect."""
        moved = any(self.primary in step.victims for step in self.steps[:-1])
        return all(must_serve(self.layout, primary, self.harms)
                   for primary in (self.layout.members if moved else [self.primary]))

    # -- Time limits

    @property
    def _causes(self) -> set[Cause]:
        return {Cause.NONE, *(step.kind.cause for step in self.steps)}

    @property
    def notice_s(self) -> float:
        """For status to report an outage."""
        causes = self._causes | {step.kind.prelude for step in self.steps}
        if self.slow_link and not self.layout.quorum_commit:    # Every commit then waits for that replica.
            causes.add(Cause.STALL)
        return max(self.timings.detection_s(cause, self.layout.shared) for cause in causes) + timings.REPORT_S

    @property
    def pause_s(self) -> float:
        """For a healthy primary."""
        waits = commits_wait(self.layout, self.primary, self.harms)
        return max(map(self.timings.pause_s, self._causes)) if waits else timings.PAUSE_S

    @property
    def _stall_delay_s(self) -> float:
        """What remains of the delay between failovers from stalled primaries."""
        if self.layout.shared or Cause.STALL not in self._causes:
            return 0
        count, until = 0, 0.0
        for record in self.records:
            at = record["time_ms"] / 1000
            if at < self.start and record["kind"] == "copy" and reason_of(record) == "primary-stalled":
                count = count + 1 if at < until + timings.RELAPSE_S else 1
                until = at + doubling_s(10, 320, count)
        return max(0, until - self.start)

    @property
    def outage_s(self) -> float:
        """For service to return while it is safe."""
        causes = self._causes
        if sum(bool(step.kind.harm & (Harm.SERVER | Harm.VOTE)) * len(step.victims) for step in self.steps
               if step.kind.cause != Cause.STALL) > len(self.layout.site_of(self.primary)):
            causes.add(Cause.REBOOT)        # A replica can have restarted too.
        if self.unverified:
            causes.add(Cause.REBOOT)
        # Without reservations, a node that cannot release a shared disk is fenced only after stop_timeout.
        stop_s = self.timings.stop_timeout_s if self.layout.shared and HUNG_DISK in self.harms.values() else 0
        # After any failure, the slow replica can be the one that commits need.
        link_s = timings.SLOW_LINK_S if self.slow_link and any(self.harms.values()) else 0
        return (max(self.timings.outage_s(cause, self.layout.shared) for cause in causes) + stop_s + link_s
                + self._stall_delay_s)

    @property
    def advice_s(self) -> float:
        """For status to name a command. An election first waits for a hung voter's restart, which loses nothing."""
        hung = {node for step in self.steps if step.name == "hung-server" for node in step.victims} - {self.primary}
        restarts = bool(hung) and self.primary in self.harms and not self.layout.shared
        return self.outage_s + (timings.PRODUCT_DEFAULTS.health_timeout_s if restarts else 0)

    def return_s(self, rebuild: bool) -> float:
        """For service to return after it was unsafe. After a promotion, commits can wait for a rebuilt replica."""
        rejoin_s = self.timings.membership_s if harmed(self.harms, Harm.VOTE) else 0
        return self.outage_s + rejoin_s + (timings.REBUILD_S if rebuild and not self.layout.shared else 0)

    @property
    def redundancy_s(self) -> float:
        """For all members to return. Holdfast keeps a replica that fails repeatedly out for longer and longer."""
        recent = [step for step in (*self.earlier_steps, *self.steps) if step.began > self.start - 120]
        failures = max(sum(node in step.victims for step in recent) for node in self.layout.nodes)
        drifted = sum(len(step.victims) for step in self.steps if step.name == "drift")     # rebuilt one at a time
        return (self.return_s(True) + doubling_s(6, 96, failures) + drifted * timings.REBUILD_S
                + (timings.REJOIN_PAUSE_S if Cause.LINK in self._causes else 0))
