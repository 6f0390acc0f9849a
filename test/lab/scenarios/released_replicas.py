"""Release 759ceb88 is upgraded node by node while PostgreSQL and MariaDB serve, each with a replica and an archive.

No acknowledged row may be lost. Restore points from before, during and after the upgrade must be restorable.
"""

from scenarios import marks_copies as replicas
from support import rolling
from support.marks import Shipped, Writers, attach, expect_consistent, mark
from support.world import expect

CLUSTER = "native"
RELEASE = "759ceb88"
PREFIX = "/usr/local"
ALL_ROWS = "SELECT w, s FROM steps ORDER BY w, s"
QUERIES = ("--query", f"left:{ALL_ROWS}", "--query", f"orders/hf:{ALL_ROWS}")


def _create_cluster(world, released):
    for node in world.lab.nodes:
        node.run(["systemctl", "stop", "holdfastd", "corosync"], timeout=60)
        attach(world, node.name, released, PREFIX)
    world.cluster.init("--force")
    for node in world.lab.nodes:
        rolling.expect_runs(world, node.name, released)


def _restored_rows(shipped, point):
    report = expect_consistent(shipped, point, *QUERIES)
    return {one["name"]: one["answers"][1]["rows"] for one in report["instances"]}


def _upgrade(world, node, current, writers):
    rolling.turn(world, node, lambda name: attach(world, name, current, PREFIX))
    rolling.expect_runs(world, node, current)
    replicas.wait_safe(world, "-copy")
    writers.wait_more()


def test_release_with_replicas_is_upgraded(world):
    released, current = rolling.release(RELEASE), world.lab.config()["install"]
    with world.other_version():
        _create_cluster(world, released)
        shipped = Shipped(world, *replicas.COPIES)
        shipped.mount()
        replicas.prepare(world, shipped)
        replicas.start(world, shipped)
        with Writers(world.lab, shipped.instances, 2, replicas.REST_S) as writers:
            writers.wait_more()
            before = mark(shipped, writers, "before")
            rows = _restored_rows(shipped, before)
            _upgrade(world, "db1", current, writers)
            _upgrade(world, "db2", current, writers)
            during = mark(shipped, writers, "during")
            _upgrade(world, "db3", current, writers)
            replicas.promote(world, shipped, replicas.swap)     # to the replicas that the release created
            writers.wait_more()
    writers.expect_none_lost()
    expect(not shipped.warnings("backup-damaged"), "the backups of the release pass verification")
    after = mark(shipped, writers, "after")
    expect(all(rows.values()) and _restored_rows(shipped, before) == rows, "both versions restore the same rows")
    for point in (during, after):
        expect_consistent(shipped, point)
