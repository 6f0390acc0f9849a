"""MariaDB in two zones, with a voter in a third."""

import subprocess

from support import faults
from support.replicated import DEADLINE_S
from support.world import expect, wait_until
from support.zones import SETTINGS, Zoned

from .replicated_mariadb import ACCOUNT, ENGINE, _prepare, _sql

CLUSTER = "small-zones"
ROWS = 20


def _insert(world, node, rows):
    """From a client outside the zones. Returns whether the commits were acknowledged."""
    statements = "".join(f"INSERT INTO hf.t VALUES ({row});" for row in rows)
    try:
        return world.lab.client_run(["mariadb", "--no-defaults", "-h", world.lab[node].address(), "-u", "app", "-e",
                                     statements], capture_output=True, timeout=DEADLINE_S / 4).returncode == 0
    except subprocess.TimeoutExpired:
        return False


def test_zones_mariadb(world):
    _prepare(world)
    orders = Zoned(world, voter="c")
    world.cluster.apply(orders.yaml().replace(f"postgresql, {SETTINGS}", ENGINE), "db1", "--no-wait")
    _sql(world, orders.wait_healthy(), f"{ACCOUNT}; CREATE TABLE hf.t (n int PRIMARY KEY)")
    for turn, fault in enumerate((faults.site_lost, faults.site_isolated)):
        old, rows = orders.wait_healthy(), range(2 * turn * ROWS, 2 * (turn + 1) * ROWS)
        expect(_insert(world, old, rows[:ROWS]), "the primary commits")
        with fault(world.lab, world.lab.site_of(old)):
            if fault is faults.site_isolated:
                expect(not _insert(world, old, [-1]), "the isolated primary acknowledges nothing")
            new = orders.wait_healthy(0, but=old)
            expect(_insert(world, new, rows[ROWS:]), "the only remaining data site commits")
        world.cluster.wait_members(3, DEADLINE_S)
        expect(orders.wait_healthy() == new, "the former primary rejoins as a replica")
    expected = list(map(str, range(4 * ROWS)))
    wait_until(lambda: all(_sql(world, node, "SELECT n FROM hf.t ORDER BY n").out.split() == expected
                           for node in orders.nodes), DEADLINE_S, "both members have exactly the acknowledged rows")
