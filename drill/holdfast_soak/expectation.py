"""Decides from the faults alone whether clients must be served while those faults last."""

import enum
from collections.abc import Mapping
from dataclasses import dataclass

NODES = ("db1", "db2", "db3")


class Harm(enum.Flag):
    """What a fault takes from a node."""
    NONE = 0
    SERVER = enum.auto()
    REPLICATION = enum.auto()
    VOTE = enum.auto()          # Corosync
    MANAGER = enum.auto()       # holdfastd
    STANDBY = enum.auto()       # its server may stop too, but only while no commit needs it
    PROOF = enum.auto()         # it lost quorum after its replicas had stopped; see `harm_to`
    DATA = SERVER | REPLICATION
    CLUSTER = VOTE | MANAGER
    ALL = DATA | CLUSTER


HUNG_DISK = Harm.SERVER | Harm.MANAGER


@dataclass(frozen=True)
class Layout:
    members: tuple[str, ...] = NODES        # the nodes that can run the server
    shared: bool = False
    required: int = 0
    quorum_commit: bool = False
    sites: tuple[tuple[str, ...], ...] = ()

    @property
    def nodes(self) -> tuple[str, ...]:
        return sum(self.sites, ()) or NODES

    def site_of(self, node: str) -> tuple[str, ...]:
        """The nodes of its site. Without sites, each node fails alone."""
        return next((site for site in self.sites if node in site), (node,))

    def others(self, node: str) -> list[str]:
        return [other for other in self.nodes if other != node]


def usual_layout(shared: bool, pair: bool) -> Layout:
    """Three nodes at one site, with the default commit rule."""
    return Layout(shared=True) if shared else Layout(NODES[:2]) if pair else Layout(required=1, quorum_commit=True)


def harmed(harms: Mapping[str, Harm], kind: Harm) -> set[str]:
    return {node for node, harm in harms.items() if harm & kind}


def harm_to(layout: Layout, node: str, harm: Harm, earlier: Mapping[str, Harm]) -> Harm:
    """The harm of a lasting fault. Replicas that no commit needs stop with their daemons. If the primary then loses
    quorum, it must stop (I7): it commits alone, and an administrator can promote a replica in the majority."""
    alone = not layout.required and set(layout.members) - {node} <= harmed(earlier, Harm.STANDBY)
    return harm | Harm.PROOF if harm == Harm.VOTE and alone else harm


def has_majority(layout: Layout, harms: Mapping[str, Harm]) -> bool:
    return 2 * len(harmed(harms, Harm.CLUSTER)) < len(layout.nodes)


def _zones_must_serve(layout: Layout, primary: str, harms: Mapping[str, Harm]) -> bool:
    """Any one site may fail. After faults at several, a healthy primary needs a majority and a remote replica."""
    victims = harmed(harms, Harm.ALL)
    if len(set(map(layout.site_of, victims))) < 2:
        return True
    remote = set(layout.members) - set(layout.site_of(primary)) - victims
    return primary not in victims and bool(remote) and has_majority(layout, harms)


def must_serve(layout: Layout, primary: str, harms: Mapping[str, Harm]) -> bool:
    if any(len(site) > 1 for site in layout.sites):
        return _zones_must_serve(layout, primary, harms)
    broken, absent = harmed(harms, Harm.DATA) & set(layout.members), harmed(harms, Harm.CLUSTER)
    spare = set(layout.members) - broken - harmed(harms, Harm.STANDBY) - {primary}
    majority = has_majority(layout, harms)
    if layout.shared:
        return majority and bool(set(layout.members) - broken - absent)
    if primary in broken:
        return majority and broken == {primary} and not spare & absent and len(spare) > layout.required
    if primary in harmed(harms, Harm.STANDBY) and len(spare - absent) <= layout.required:
        return False            # A node that shuts down stops a primary that it cannot hand over.
    if primary in harmed(harms, Harm.PROOF):
        return False
    if not broken or (layout.quorum_commit and spare):
        return True
    return majority and primary not in absent and len(spare) >= layout.required


def must_keep_primary(layout: Layout, primary: str, harms: Mapping[str, Harm]) -> bool:
    """Whether the same server process must go on committing."""
    replicas = set(layout.members) - {primary}
    if len(replicas) > 1 and replicas <= {node for node, harm in harms.items() if harm == Harm.REPLICATION}:
        return False            # To the replicas, this looks like a blocked port on the primary.
    tolerated = Harm.MANAGER if layout.shared else Harm.CLUSTER
    return harms.get(primary, Harm.NONE) in tolerated and must_serve(layout, primary, harms)


def can_record(layout: Layout, harms: Mapping[str, Harm]) -> bool:
    """False if the disk under the cluster state hangs on a node that the majority needs. No command returns then."""
    return HUNG_DISK not in harms.values() or has_majority(layout, harms)


def intact(layout: Layout, harms: Mapping[str, Harm]) -> set[str]:
    """The members that a command could make the primary."""
    return set(layout.members) - harmed(harms, Harm.SERVER | Harm.CLUSTER)


def must_advise(layout: Layout, harms: Mapping[str, Harm]) -> bool:
    """Whether status must name a command that restores service (I17). It never recommends forcing quorum."""
    return bool(intact(layout, harms)) and has_majority(layout, harms)


def commits_wait(layout: Layout, primary: str, harms: Mapping[str, Harm]) -> bool:
    """Whether a healthy primary must wait until the cluster has dropped a replica from the commit rule."""
    replicas = set() if layout.shared else set(layout.members) - {primary}
    lost = replicas & harmed(harms, Harm.DATA | Harm.STANDBY)
    return bool(lost) and (lost == replicas or not layout.quorum_commit or bool(layout.sites))
