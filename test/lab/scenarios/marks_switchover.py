"""The archived binary log across a planned switchover."""

from support.marks import FOLDER, Shipped
from support.mysqld import Mysqld
from support.replicated import DEADLINE_S
from support.world import expect, wait_until

CLUSTER = "replicated"


def test_switchover_to_a_new_mysql_replica_leaves_no_gap(world):
    """The archiver rotates the log once a minute, so nothing has been archived since the replica was built."""
    shipped = Shipped(world)
    shipped.mount()
    orders = Mysqld(world, "mysql-8.4", f"    ship: folder\nshipping: {{folder: {FOLDER}}}\n").begin()
    shipped.wait_based()
    expect(orders.insert(orders.wait_healthy(), "before"), "the first primary commits")
    orders.run("move", "orders", orders.replicas()[0])
    expect(orders.insert(orders.wait_healthy(), "after"), "the second primary commits")
    moved_ms = world.cluster.status()["time_ms"]
    world.cluster.run("db3", "backup", timeout=DEADLINE_S)

    def is_spanned():
        ranges = shipped.shipping()["instances"][0]["ranges"]
        return len(ranges) == 1 and ranges[0]["from_ms"] < moved_ms <= ranges[0]["to_ms"]
    wait_until(is_spanned, DEADLINE_S / 4, "one recoverable range spans the switchover")
    expect(not shipped.warnings("backup-damaged"), "no gap is reported")
