"""The cluster's timeouts, and the time limits that follow from them. All times are seconds.

These limits are liveness bounds: the time that the manual states, plus an allowance for a loaded host with two cores.
The performance targets are in benchmark.py.
"""

import enum
from dataclasses import dataclass

from support.cluster import TOLERANT

POWER_OFF_S = 3         # the length of the power outage before a cold start

# Allowances for a loaded host
RECOVERY_S = 10         # a promotion or crash recovery, and the clients' reconnection
STOP_S = 6              # a clean stop of the server
REBUILD_S = 30          # a rewind or a full copy of the small database
SLOW_LINK_S = 25        # for a backlog at 1 MB/s; PostgreSQL also sends the current 16 MB segment again
RESTORE_S = 60          # unpacking and replaying a backup of it
PAUSE_S = 6             # a delay of commits on a server that keeps running
REPORT_S = 2            # for status to show what a node has detected
FILES_S = 20            # for a node to notice changed certificate files, and for status to show that

# From the manual
QUORUM_LOSS_STOP_S = 5
DAEMON_GRACE_S = 5
FAILOVER_DELAY_S = 2    # the value of --tolerant; `auto` is shorter, to meet the default recovery target of 3 s
STALL_S = 8             # until the replicas have found their primary stalled
REPLICA_STALL_S = 5     # until the primary stops waiting for a replica that makes no progress
RECONNECT_S = 3         # between a replica's attempts to connect
ELECTION_WAIT_S = 10    # for a further member, after a restart
RELAPSE_S = 20          # a failure so soon after a delay doubles the next delay
REJOIN_PAUSE_S = 40     # Corosync's longest pause after a partial partition


class Cause(enum.Enum):
    """How the cluster detects a fault."""
    NONE = enum.auto()          # there is nothing to detect
    REQUEST = enum.auto()       # an administrator asks for a clean stop
    EXIT = enum.auto()          # the server's process ends
    RECONNECT = enum.auto()     # a replication connection ends
    NODE = enum.auto()          # Corosync drops the node
    LINK = enum.auto()          # Corosync needs several attempts to form a membership
    DAEMON = enum.auto()        # timings.daemon_grace expires
    STALL = enum.auto()         # the replicas or the health checks find that the server makes no progress
    REBOOT = enum.auto()        # as NODE, but the election can wait for a member that has restarted
    COLD_START = enum.auto()    # nothing is detected, but the nodes wait for the absent one's daemon and member
    REBUILD = enum.auto()       # as REBOOT, and commits wait until a replica has been rebuilt
    RESTORE = enum.auto()       # as REBUILD, after the servers have stopped and the backup has been replayed


@dataclass(frozen=True)
class Timings:
    tolerant: bool = False
    default_limits: bool = False        # quarantine, and the limits on restarts and failovers
    health_timeout_s: int = 10          # on shared disks
    stop_timeout_s: int = 15            # the same
    certificate_lifetime: str = ""      # empty for the default

    @property
    def yaml(self) -> str:
        text = TOLERANT if self.tolerant else ""
        if self.certificate_lifetime:
            text = f"timings: {{certificate_lifetime: {self.certificate_lifetime}, {text.partition('{')[2] or '}'}\n"
        return text

    @property
    def membership_s(self) -> float:
        """timings.token plus timings.consensus."""
        return 2.2 * (2 if self.tolerant else 0.5)

    def detection_s(self, cause: Cause, shared: bool) -> float:
        return {Cause.NONE: 0, Cause.REQUEST: 0, Cause.EXIT: 0, Cause.COLD_START: 0, Cause.RECONNECT: RECONNECT_S,
                Cause.LINK: 2 * self.membership_s, Cause.DAEMON: DAEMON_GRACE_S, Cause.RESTORE: STALL_S,
                Cause.STALL: self.health_timeout_s * 4 / 3 if shared else STALL_S}.get(cause, self.membership_s)

    def outage_s(self, cause: Cause, shared: bool) -> float:
        """The longest time without commits after one fault of the primary."""
        election_s = 0 if shared else ELECTION_WAIT_S
        waits = {Cause.REBOOT: election_s, Cause.COLD_START: POWER_OFF_S + DAEMON_GRACE_S + election_s,
                 Cause.REBUILD: election_s + REBUILD_S, Cause.REQUEST: STOP_S,
                 Cause.RESTORE: STOP_S + RESTORE_S + REBUILD_S}.get(cause, 0)
        delay = 0 if cause in (Cause.NONE, Cause.REQUEST, Cause.EXIT, Cause.RECONNECT) else FAILOVER_DELAY_S
        return self.detection_s(cause, shared) + delay + waits + RECOVERY_S

    def pause_s(self, cause: Cause) -> float:
        """The longest pause of a healthy primary whose commits wait for the failed replica."""
        return min(self.detection_s(cause, False), REPLICA_STALL_S) + FAILOVER_DELAY_S + PAUSE_S


PRODUCT_DEFAULTS = Timings(health_timeout_s=30, stop_timeout_s=60)


def doubling_s(first_s: float, longest_s: float, count: int) -> float:
    """The delay that Holdfast imposes after `count` failures in a row."""
    return float(min(longest_s, first_s * 2 ** (count - 1))) if count else 0
