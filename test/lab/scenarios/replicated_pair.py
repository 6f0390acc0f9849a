"""A replicated PostgreSQL instance on two data nodes with a witness host."""

from support import pair
from support.replicated import DEADLINE_S, Replicated
from support.world import expect, wait_until, wall_ms

CLUSTER = "replicated-pair"


def _lose(world, orders, client, node, fault, repair):
    """The other node must accept commits alone, and be the primary afterwards."""
    pair.wait_votes(world)
    since = wall_ms()
    fault(node)
    orders.wait_healthy(0, but=node)
    client.wait_rows(30, DEADLINE_S)
    print(f"  longest wait for a commit: {max((gap['ms'] for gap in client.outages(since)), default=0)} ms", flush=True)
    repair(node)
    world.cluster.wait_members(2)
    expect(orders.wait_healthy() == pair.other(node), f"{node} rejoins as a replica")


def test_replicated_pair_survives_either_node(world):
    orders, lab = Replicated(world).begin("db1"), world.lab
    with orders.rows() as client:
        _lose(world, orders, client, "db1", lab.power_off, lab.power_on)        # the primary
        _lose(world, orders, client, "db1", lab.power_off, lab.power_on)        # the replica
        _lose(world, orders, client, "db2", lab.freeze, lab.thaw)
        orders.run("move", "orders", "db2")
        expect(orders.wait_healthy() == "db2", "the switchover reaches its target")


def test_replicated_pair_does_not_promote_an_outdated_replica(world):
    """db1 commits alone and fails. db2 then gets the witness's vote, but lacks those commits."""
    orders, lab = Replicated(world).begin("db1"), world.lab
    pair.wait_votes(world)
    with orders.rows() as client:
        lab.power_off("db2")
        client.wait_rows(30, DEADLINE_S)
        lab.power_off("db1")
        lab.power_on("db2")
        wait_until(lambda: world.cluster.status("db2") and "no-primary" in pair.codes(world, "db2"), DEADLINE_S,
                   "db2 reports that it cannot choose a primary")
        lab.power_on("db1")
        expect(orders.wait_healthy() == "db1", "the member with all commits is the primary")
