"""Two nodes, whose witness disk has two paths as well."""

from support import pair
from support.world import wait_until

CLUSTER = "paths-pair"      # of these scenarios; see test/lab/run


def _witness_paths(world):
    return world.in_node("db2", ["dmsetup", "status", world.lab.device(0)]).out


def test_paths_to_the_witness(world):
    """The rings change while one path is dead; in the end only that one is left."""
    pair.wait_votes(world)
    world.lab.cut("db2", "second")
    wait_until(lambda: " F " in _witness_paths(world), 60, "the path is given up")
    pair.power_cut(world, "db1")
    world.lab.heal("db2", "second")
    wait_until(lambda: " F " not in _witness_paths(world), 60, "it is back")
    world.cluster.run("db2", "move", "msgbox", "db1", "--yes")
    world.lab.cut("db2", "storage")
    wait_until(lambda: " F " in _witness_paths(world), 60, "the other one is given up")
    pair.power_cut(world, "db1")
