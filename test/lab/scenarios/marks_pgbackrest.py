"""The manual's pgBackRest recipe on replicated storage."""

from scenarios.marks import BY_PGBACKREST
from support.life_cycle import LifeCycle
from support.marks import FOLDER, SERVED_S, TABLE, Instance, Shipped, expect_consistent, mark
from support.replicated import DATA, Replicated
from support.world import expect, wait_until

CLUSTER = "replicated"
ORDERS = Instance("orders", "postgresql", 1, "db1, db2")
NO_PRIMARY = 56     # pgBackRest's exit code
CONFIGURATION = f"""[global]
repo1-path={FOLDER}/repo
log-level-file=off
compress-type=zst
start-fast=y
[orders]
pg1-path={DATA}
pg1-socket-path=/run/holdfast/orders@NODE
"""


def _pgbackrest(world, node, verb, check=True):
    return world.in_node(node, f"cd /; runuser -u postgres -- pgbackrest --stanza=orders {verb}", check, SERVED_S)


def _back_up(orders):
    """As a timer on every member would. pgBackRest refuses a new primary until its first checkpoint."""
    primary = orders.wait_healthy()
    for node in orders.members():
        orders.world.in_node(node, f"cd /; runuser -u postgres -- psql -h /run/holdfast/orders@{node} -c CHECKPOINT")
        done = _pgbackrest(orders.world, node, "backup", check=False)
        expect(done.rc == (0 if node == primary else NO_PRIMARY), f"only the primary takes a backup: {node}, {done}")


def test_pgbackrest_with_replicated_storage(world):
    shipped = Shipped(world)
    shipped.instances = (ORDERS,)
    shipped.mount()
    for node in world.lab.nodes:
        node.put(CONFIGURATION.replace("NODE", node.name), "/etc/pgbackrest.conf", 0o644)
    world.in_node("db1", f"install -d -o postgres -g postgres {FOLDER}/repo")
    more = f"    owners: {{possible: [{ORDERS.owners}]}}\n    ship: commands\n{BY_PGBACKREST}\n"
    orders = Replicated(world, ORDERS.address, more).begin()
    life = LifeCycle(world, shipped, ORDERS)
    life.sql(TABLE)
    for verb in ("stanza-create", "check"):
        _pgbackrest(world, orders.primary(), verb)
    _back_up(orders)
    with life.writing() as writers:
        before = mark(shipped, writers, "before")
        orders.run("promote", life.replicas()[0]["name"])
        writers.wait_more()
        after = mark(shipped, writers, "after")
        _back_up(orders)
        writers.wait_more()
    last = mark(shipped, writers, "last")
    for point in (before, after, last):
        expect_consistent(shipped, point)

    rows = life.rows()
    life.sql("DROP TABLE steps")
    life.holdfast("restore", "orders", "--to", "last", "--in-place", "--yes")
    expect(life.rows() == rows, "the dropped table is back")
    _back_up(orders)
    with life.writing() as writers:
        orders.run("promote", life.replicas()[0]["name"])
        writers.wait_more()
        restored = mark(shipped, writers, "restored")
    expect_consistent(shipped, restored)
    wait_until(lambda: not any(map(shipped.warnings, ("shipping-fails", "archive-backlog", "backup-damaged"))),
               SERVED_S, "archiving works")
