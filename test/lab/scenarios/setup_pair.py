"""`holdfast setup` for two nodes: it proposes the small disk as the witness, and either node may be lost."""

from scenarios.setup import from_nothing
from scenarios.witness import wait_alone
from support.world import wait_until

CLUSTER = "pair"
COUNTED_S = 60


def _votes(world):
    cluster = world.cluster.status("db1")["cluster"]
    return cluster["votes"], cluster["expected"]


def test_setup_of_two(world):
    from_nothing(world)
    wait_until(lambda: _votes(world) == (3, 3), COUNTED_S, "the witness has its vote")
    world.lab.power_off("db2")
    for name in ("msgbox", "main"):
        world.cluster.wait_online(name, "db1", COUNTED_S)
    wait_alone(world, "db1")
    world.lab.power_on("db2")
    world.cluster.wait_members(2)
