"""A switchover to a replica that cannot continue the archived binary log.

The archiver rotates the log once a minute, so the former primary has archived nothing since each scenario began.
"""

import json
import re
import shutil
import subprocess

from support.life_cycle import next_second
from support.marks import FOLDER, Shipped
from support.mysqld import Mysqld
from support.replicated import DATA, DEADLINE_S
from support.world import expect, wait_until

CLUSTER = "replicated"
BACKED_UP = f"    ship: folder\nshipping: {{folder: {FOLDER}}}\n"


def _begin(world, server):
    shipped = Shipped(world)
    shipped.mount()
    orders = Mysqld(world, server, BACKED_UP).begin()
    shipped.wait_based()
    return orders, shipped


def _insert(orders, value):
    expect(orders.insert(orders.wait_healthy(), value), f"the primary commits the row {value}")


def _remount(world, mode):
    for node in world.lab.nodes:
        node.run(f"mount -o remount,bind,{mode} {FOLDER}", check=True)


def _switch_over_without_a_gap(orders, shipped, target, rows):
    world = orders.world
    _insert(orders, "before")
    moment = next_second()
    _insert(orders, "later")
    orders.run("move", "orders", target)
    _insert(orders, "after")
    _remount(world, "rw")
    moved_ms = world.cluster.status()["time_ms"]
    world.cluster.run("db3", "backup", timeout=DEADLINE_S)

    def is_spanned():
        ranges = shipped.shipping()["instances"][0]["ranges"]
        return len(ranges) == 1 and ranges[0]["from_ms"] < moved_ms <= ranges[0]["to_ms"]
    wait_until(is_spanned, 2 * DEADLINE_S, "one recoverable range spans the switchover")
    expect(not shipped.warnings("backup-damaged"), "no gap is reported")
    for node in world.lab.nodes:
        node.run(f"chmod a+w {DATA}/..", check=True)        # It belongs to postgres.
    world.cluster.run("db3", "restore", "orders", "--to", moment, "--in-place", "--yes", timeout=2 * DEADLINE_S)
    found = orders.values(orders.wait_healthy())
    expect(found == [*rows, "before"], f"a restore has the rows up to a time before the switchover: {found}")


def test_switchover_to_a_new_mysql_replica_leaves_no_gap(world):
    orders, shipped = _begin(world, "mysql-8.4")
    _switch_over_without_a_gap(orders, shipped, orders.replicas()[0], [])


def test_switchover_to_a_rebuilt_mariadb_replica_leaves_no_gap(world):
    """The repository is read-only, so many files wait at the switchover."""
    orders, shipped = _begin(world, "mariadb")
    target, rows = orders.replicas()[0], [f"early{number}" for number in range(10)]
    _remount(world, "ro")
    for row in rows:
        _insert(orders, row)
        orders.admin(orders.primary(), "FLUSH LOCAL BINARY LOGS")
    orders.run("rebuild", f"orders@{target}", "--yes")
    _switch_over_without_a_gap(orders, shipped, target, rows)


def test_switchover_of_an_idle_mysql_database_leaves_no_gap(world):
    """The archive has no transaction, as when retention has removed the last one of an idle database."""
    orders, shipped = _begin(world, "mysql-8.4")
    orders.admin(orders.wait_healthy(), "FLUSH LOCAL BINARY LOGS")
    world.cluster.run("db3", "backup", timeout=DEADLINE_S)
    *expired, newest = sorted(shipped.home.glob("orders/base/2*"))
    first = json.loads((newest / "holdfast.json").read_text())["first"]
    for base in expired:
        shutil.rmtree(base)
    for log in shipped.home.glob("orders/log/[0-9]*"):
        if log.name < first:
            log.unlink()
    _switch_over_without_a_gap(orders, shipped, orders.replicas()[0], [])


def test_switchover_reports_a_hole_in_the_archive(world):
    """A later file is archived already, as after an interruption of the former primary's upload."""
    orders, shipped = _begin(world, "mariadb")
    _insert(orders, "archived")
    orders.run("restore-point", "rotated")
    _remount(world, "ro")
    orders.run("move", "orders", orders.replicas()[0])
    _insert(orders, "after")
    last = max(shipped.home.glob("orders/log/[0-9]*-c.zst"))
    subprocess.run(["cp", "-p", last, last.with_name(re.sub(r"\.\d{6}", ".000099", last.name, count=1))], check=True)
    _remount(world, "rw")
    world.cluster.run("db3", "backup", timeout=DEADLINE_S)
    wait_until(lambda: any("is missing" in text for text in shipped.warnings("backup-damaged")), DEADLINE_S / 4,
               "the hole is reported")
