"""A running cluster goes from one version to the next, node by node, and not back."""

from support import rolling
from support.answers import has_line
from support.paths import program
from support.world import expect, wait_until

CLUSTER = "quick"
INSTALLED = "/usr/local/sbin/holdfastd"
NEXT = "/root/holdfastd.next"
NOT_NOW = 14
FORMAT_S = 60


def _install_next(world, node):
    world.node(node).put_file(program("holdfastd_next"), NEXT)
    world.in_node(node, ["mount", "--bind", NEXT, INSTALLED])


def _upgrade(world, node):
    """One node's turn, by what upgrade-check says."""
    newer = _speaks(world, node) + 1
    rolling.turn(world, node, lambda n: _install_next(world, n))
    wait_until(lambda: _speaks(world, node) == newer, FORMAT_S, f"{node} says that it speaks format {newer}")


def _speaks(world, node):
    return next(n["speaks"] for n in world.cluster.status("db1")["nodes"] if n["name"] == node)


def _format(world):
    return world.cluster.status("db1")["cluster"]["format"]


def test_rolling_upgrade(world):
    begun, older = rolling.newest(world), _speaks(world, "db1")
    try:
        with world.rows() as clients:
            for node in ("db3", "db2"):
                _upgrade(world, node)
                expect(_format(world) == older, "the older format while somebody speaks no other")
            world.cluster.run("db1", "drain", "db3", "--yes")
            rolling.check(world, "db1", NOT_NOW, "db3")
            world.cluster.run("db1", "resume", "db3")
            _upgrade(world, "db1")
            wait_until(lambda: _format(world) == older + 1, FORMAT_S, "the newer format is in use")
            for client in clients.values():
                client.wait_rows(50)
            _not_back(world)
        rolling.only_planned(world, begun)
    finally:
        _as_before(world)


def _not_back(world):
    """The older version on a node of its own: it ends at once, and the others go on."""
    world.in_node("db3", ["systemctl", "stop", "holdfastd"], timeout=60)
    world.in_node("db3", ["umount", INSTALLED])
    world.in_node("db3", ["systemctl", "start", "holdfastd"], timeout=60)
    wait_until(lambda: world.in_node("db3", ["systemctl", "is-active", "holdfastd"], check=False).rc,
               FORMAT_S, "the older holdfastd does not stay")
    log = world.in_node("db3", "tail -5 /var/log/holdfastd.log").out
    expect(has_line(log, "/var/lib/holdfast", f"format {_format(world)}"), f"it says why: {log}")
    world.in_node("db3", ["mount", "--bind", NEXT, INSTALLED])
    world.in_node("db3", ["systemctl", "start", "holdfastd"], timeout=60)
    world.cluster.wait_members(3)


def _as_before(world):
    """A format is not lowered: the other scenarios get a new cluster on the same disks. The nodes still
    know the old one, whose state this version cannot read: --force puts that aside."""
    for name in ("msgbox", "main"):
        world.cluster.attempt("db1", "offline", name)
        world.cluster.wait_phase(name, "offline")
    for node in world.lab.nodes:
        node.run(["systemctl", "stop", "holdfastd", "corosync"], timeout=60)
        node.run(f"umount {INSTALLED}; rm -f {NEXT}", check=False)
    world.cluster.init("--force")
    for node in world.lab.nodes:
        expect(node.run(["test", "-s", "/var/lib/holdfast/journal.db.former"], check=False).rc == 0,
               f"{node.name}: what it knew is put aside, not deleted")
    world.cluster.apply(world.yaml)
    world.wait_home()
