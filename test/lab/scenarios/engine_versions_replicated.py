"""Failover, rejoin, rebuild and switchover with replicated storage, on each database version: `make check-versions`."""

import itertools
import threading
import unittest

from support.replicated import DATA, DEADLINE_S
from support.tls import Secured
from support.world import expect, wait_until

from .engine_versions import CACHE

CLUSTER = "replicated"
REST_S = 0.1


class Versioned(Secured):
    def __init__(self, world, engine, version):
        super().__init__(world, engine)
        self.prefix = CACHE / f"{engine}-{version}"
        self.acknowledged = []

    def yaml(self):
        """MariaDB 10.11 is the host's package."""
        bindir = "" if self.prefix.name == "mariadb-10.11" else f"bindir: {self.prefix}/bin, "
        return super().yaml().replace("engine: {", "engine: {" + bindir)

    def write(self, ended):
        for row in itertools.count():
            if not self.ask(f"INSERT INTO t VALUES ('{row}')").returncode:
                self.acknowledged.append(str(row))
            if ended.wait(REST_S):
                return

    def wait_more(self):
        wanted = len(self.acknowledged) + 5
        wait_until(lambda: len(self.acknowledged) >= wanted, DEADLINE_S, "the client commits rows")


def _fail_over_and_rebuild(world, orders):
    """A hard link to a data file shows whether the member's data was replaced."""
    first = orders.wait_healthy()
    file = f"{DATA}/global/1262" if orders.is_postgresql else f"{DATA}/ibdata1"
    world.in_node(first, f"ln -f {file} {DATA}.link && sync -f {DATA}")

    def is_same_data():
        return world.in_node(first, f"test {DATA}.link -ef {file}", check=False).rc == 0
    orders.wait_more()
    world.lab.power_off(first)
    orders.wait_healthy(0, but=first)
    orders.wait_more()
    world.lab.power_on(first)
    world.cluster.wait_members(3)
    expect(orders.wait_healthy() != first, "the former primary rejoins as a replica")
    expect(is_same_data(), "the rejoin needs no full copy")
    orders.run("recopy", f"orders@{first}", "--yes", "--force")
    wait_until(lambda: not is_same_data(), DEADLINE_S, "the rebuild replaces the data")
    orders.wait_healthy()
    orders.run("move", "orders", first)
    expect(orders.wait_healthy() == first, "the rebuilt replica becomes the primary")
    orders.wait_more()


def _run(world, engine, version):
    orders = Versioned(world, engine, version)
    if not (orders.prefix / "installed").exists():
        raise unittest.SkipTest(f"run tools/install-engine {orders.prefix.name} first")
    orders.create("tls: required")
    ended = threading.Event()
    writer = threading.Thread(target=orders.write, args=(ended,), daemon=True)
    writer.start()
    try:
        _fail_over_and_rebuild(world, orders)
    finally:
        ended.set()
        writer.join(DEADLINE_S)
    running = orders.ask("SHOW server_version" if orders.is_postgresql else "SELECT @@version").stdout.strip()
    expect(running.startswith(f"{version}."), f"the primary runs version {version}: {running}")
    expect(orders.verification() == {"full"}, "the replicas verify the primary")
    rows = orders.ask("SELECT v FROM t").stdout.split()
    expect(set(orders.acknowledged) <= set(rows) and len(rows) == len(set(rows)), "no row is lost or doubled")
    print(f"  {engine} {running}: {len(orders.acknowledged)} rows acknowledged, none lost", flush=True)


def test_replicated_version_postgresql_14(world):
    _run(world, "postgresql", "14")


def test_replicated_version_postgresql_15(world):
    _run(world, "postgresql", "15")


def test_replicated_version_postgresql_16(world):
    _run(world, "postgresql", "16")


def test_replicated_version_postgresql_17(world):
    _run(world, "postgresql", "17")


def test_replicated_version_postgresql_18(world):
    _run(world, "postgresql", "18")


def test_replicated_version_mariadb_10_11(world):
    _run(world, "mariadb", "10.11")


def test_replicated_version_mariadb_11_8(world):
    _run(world, "mariadb", "11.8")


def test_replicated_version_mysql_8_0(world):
    _run(world, "mysql", "8.0")


def test_replicated_version_mysql_8_4(world):
    _run(world, "mysql", "8.4")
