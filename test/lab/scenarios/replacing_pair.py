"""One of two nodes beside a witness disk is gone for good: it is removed, and another computer takes its place."""

from scenarios.witness import wait_alone
from support import pair
from support.replacing import type_in
from support.world import expect, wait_until

CLUSTER = "pair"
COUNTED_S = 60


def _listed(world, node):
    status = world.cluster.status(node)
    return status and [n["name"] for n in status["nodes"]]


def test_pair_dead_node_is_replaced(world):
    """And the new one carries everything with the witness when the other is lost in its turn."""
    pair.wait_votes(world)
    with world.rows() as clients:
        world.lab.power_off("db2")
        pair.all_on(world, "db1")
        wait_alone(world, "db1")
        type_in(world, "db2", "db1")
        world.cluster.wait_members(2)
        pair.wait_votes(world)
        for client in clients.values():
            client.wait_rows(50)
    world.lab.power_off("db1")
    pair.all_on(world, "db2")
    world.lab.power_on("db1")
    world.cluster.wait_members(2)


def test_pair_removed_node_comes_back(world):
    """It was only off. While the other one is away the witness's vote is its own, and tells it that it was removed."""
    pair.wait_votes(world)
    world.lab.power_off("db2")
    pair.all_on(world, "db1")
    wait_alone(world, "db1")
    world.cluster.run("db1", "node", "remove", "db2")
    wait_until(lambda: world.cluster.status("db1")["cluster"]["expected"] == 1, COUNTED_S, "db1 counts its vote alone")
    world.lab.power_off("db1")
    world.lab.power_on("db2")
    wait_until(lambda: _listed(world, "db2") == ["db1"], COUNTED_S, "db2 has read that it was removed")
    expect(not pair.serving(world, "db2"), "and serves nothing")
    world.lab.power_on("db1")
    pair.all_on(world, "db1", 90)
    token = world.cluster.run("db1", "node", "add", "db2")
    world.cluster.run("db2", "join", "--force", "--node", "db2", "--public", world.node("db2").address("public"),
                      "--private", world.node("db2").address("private"), stdin=token)
    world.cluster.wait_members(2)
    pair.wait_votes(world)
