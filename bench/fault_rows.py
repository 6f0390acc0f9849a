"""The faults of `bench/compare --storage replicated --kind faults`, in the order in which they run."""

import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, nullcontext, suppress
from typing import NamedTuple

from contenders.replicated import Servers
from support import database, faults
from support.replicated import DATA, HOME
from holdfast_lab import Lab

LEASE_S = 24        # longer than Patroni's ttl
NEXT_SEGMENT = "SET synchronous_commit = local; SELECT pg_logical_emit_message(true, '', ''), pg_switch_wal()"
SETTLE_S = 8        # for a manager to drop a lost replica
SEGMENTS = 64       # as many as the disk can hold


class Target(NamedTuple):
    servers: Servers
    lab: Lab
    primary: str
    replicas: list[str]


class Row(NamedTuple):
    """The fault ends when all contenders commit, within these bounds. Without most_s, it has a fixed length."""

    title: str
    begin: Callable[[Target], faults.Fault]
    least_s: float = 8
    most_s: float | None = 30


# The unmanaged servers have "" as their manager and cluster layer, so those faults do not affect them.

@contextmanager
def killed(t: Target, program: str) -> Iterator[None]:
    if program:
        faults.kill(t.lab, t.primary, program)
    yield


def manager_hung(t: Target) -> faults.Fault:
    return faults.hung(t.lab, t.primary, t.servers.manager) if t.servers.manager else nullcontext()


def stopped_on_replicas(t: Target, service: str) -> faults.Fault:
    return faults.together(*(faults.service_stopped(t.lab, node, service) for node in t.replicas if service))


def layer_blocked(t: Target) -> faults.Fault:
    return faults.together(*(faults.filtered(t.lab, t.primary, f"{match} drop") for match in t.servers.layer_traffic))


def isolated(t: Target) -> faults.Fault:
    """Confirmations stop first, so that the order of the filters does not put one replica ahead of the other."""
    return faults.together(faults.one_way(t.lab, t.replicas, [t.primary]),
                           faults.one_way(t.lab, [t.primary], t.replicas))


def disks_hung(t: Target, *nodes: str) -> faults.Fault:
    return faults.together(*(faults.disk_hung(t.lab, node, HOME) for node in nodes))


@contextmanager
def disk_full(t: Target) -> Iterator[None]:
    """Also uses up the preallocated WAL segments, which would last the light client for hours."""
    with faults.disk_full(t.lab, t.primary, directory=HOME):
        with suppress(RuntimeError):
            for _ in range(SEGMENTS):
                database.sql(t.lab, t.lab[t.primary].address(), NEXT_SEGMENT)
        yield


def network_down(t: Target) -> faults.Fault:
    return faults.together(*(faults.unplugged(t.lab, node) for node in (t.primary, *t.replicas)))


@contextmanager
def last_replica_paused(t: Target) -> Iterator[None]:
    with faults.powered_off(t.lab, t.replicas[0]):
        time.sleep(SETTLE_S)
        with faults.node_frozen(t.lab, t.replicas[1]):
            time.sleep(3)
        yield


@contextmanager
def paused_repeatedly(t: Target) -> Iterator[None]:
    """Each pause hits the node that is writable by then. A former primary is slow to rejoin."""
    nodes = (t.primary, *t.replicas)

    def is_writable(node: str) -> bool:
        with suppress(RuntimeError):
            return "f" in database.sql(t.lab, t.lab[node].address(), "SELECT pg_is_in_recovery()", connect_s=2)
        return False
    with faults.together(*(faults.throttled(t.lab, node, 5432) for node in nodes)):
        for _ in range(4):
            with faults.node_frozen(t.lab, next(filter(is_writable, nodes), t.primary)):
                time.sleep(2)
            time.sleep(4)
        yield


# Holdfast delays a failover that closely follows another, and keeps a flapping node out for a while. Other faults
# therefore separate those that stall the primary, and repeated pauses and packet loss come last.
ROWS = {
    "control": Row("No fault", lambda _: nullcontext(), 5),
    "primary-port": Row("Primary: port 5432 blocked", lambda t: faults.port_blocked(t.lab, t.primary, 5432)),
    "manager-killed": Row("Manager: killed on the primary", lambda t: killed(t, t.servers.manager)),
    "primary-pause": Row("Primary: node paused for 0.5 s", lambda t: faults.node_frozen(t.lab, t.primary), 0.5, None),
    "primary-killed": Row("Primary: postmaster killed", lambda t: killed(t, "postgres"), 3),
    "primary-power": Row("Primary: power cut", lambda t: faults.powered_off(t.lab, t.primary)),
    "primary-disk": Row("Primary: disk hung", lambda t: disks_hung(t, t.primary)),
    "layer-stopped": Row("Cluster layer: stopped on both replicas",
                         lambda t: stopped_on_replicas(t, t.servers.layer), LEASE_S),
    "replica-disk": Row("Replica: disk hung", lambda t: disks_hung(t, t.replicas[0])),
    "replica-power": Row("Replica: power cut", lambda t: faults.powered_off(t.lab, t.replicas[0])),
    "primary-hung": Row("Primary: server hung", lambda t: faults.hung(t.lab, t.primary, "postgres")),
    "all-network": Row("All nodes: network down for 4 s", network_down, 4, None),
    "layer-killed": Row("Cluster layer: killed on the primary", lambda t: killed(t, t.servers.layer)),
    "primary-isolated": Row("Primary: isolated from the other nodes", isolated),
    "all-disks": Row("All nodes: disks hung for 10 s", lambda t: disks_hung(t, t.primary, *t.replicas), 10, None),
    "manager-hung-kill": Row("Manager: hung on the primary, and postmaster killed",
                             lambda t: faults.together(manager_hung(t), killed(t, "postgres"))),
    "layer-blocked": Row("Cluster layer: blocked on the primary", layer_blocked, LEASE_S),
    "manager-stopped": Row("Manager: stopped on both replicas",
                           lambda t: stopped_on_replicas(t, t.servers.manager), 8, 10),
    "primary-full": Row("Primary: disk full", disk_full),
    "manager-hung": Row("Manager: hung on the primary", manager_hung, 28, 45),
    "primary-files": Row("Primary: files unreadable", lambda t: faults.files_unreadable(t.lab, t.primary, DATA)),
    "replica-last": Row("Replica: one powered off, then the other paused for 3 s", last_replica_paused, 3, None),
    "primary-pauses": Row("Primary: paused four times for 2 s, with slow rejoins", paused_repeatedly, 3, None),
    "replica-loss": Row("Replica: 30 % packet loss for 15 s",
                        lambda t: faults.packet_loss(t.lab, t.replicas[0], 30), 15, None),
}
