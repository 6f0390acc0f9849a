"""A replicated instance of MySQL or MariaDB with a member on every node.

    orders = Mysqld(world, "mysql-8.4").begin()
    with orders.writing() as client:
        orders.power_cycle(orders.primary())
"""

import unittest
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from .adoption import add_mariadb_user
from .client import MariadbClient
from .replicated import ADDRESS, DATA, DEADLINE_S, Replicated
from .world import World, expect
from holdfast_lab import wait_until

CACHE = Path("/var/cache/holdfast-engines")
SETTINGS = {"mariadb": "innodb_buffer_pool_size: 16M, innodb_log_file_size: 8M, skip_name_resolve: on",
            "mysql": "innodb_buffer_pool_size: 16M, innodb_redo_log_capacity: 8M, skip_name_resolve: on"}
SCHEMA = "CREATE DATABASE hf; CREATE USER app; GRANT ALL ON hf.* TO app; CREATE TABLE hf.t (n SERIAL, v TEXT)"
UNLIMITED = "    failure: {failovers: unlimited, restarts: unlimited}\n"


def bindir(server: str) -> str:
    """The directory of a server from tools/install-engine. Skips the test if it is not installed."""
    if not (CACHE / server / "installed").exists():
        raise unittest.SkipTest(f"run tools/install-engine {server} first")
    return f"{CACHE / server}/bin"


def engine_keys(server: str) -> str:
    """The type, directory and settings of `mariadb` (the host's package) or of a server such as `mysql-8.4`."""
    kind = server.partition("-")[0]
    directory = f"bindir: {bindir(server)}, " if server != kind else ""
    return f"type: {kind}, {directory}settings: {{{SETTINGS[kind]}}}"


class Mysqld(Replicated):
    """It has the login `app` without a password, and the table hf.t."""

    def __init__(self, world: World, server: str, more: str = "", address: str | None = ADDRESS) -> None:
        super().__init__(world, address, UNLIMITED + more)
        self.kind, self.engine = server.partition("-")[0], engine_keys(server)
        add_mariadb_user(world)

    def yaml(self) -> str:
        return "quarantine: {failures: 0}\n" + super().yaml().replace("type: postgresql", self.engine)

    def make_directories(self) -> None:
        for node in self.lab.nodes:
            node.run(f"install -d -o mysql -g mysql {DATA}", check=True)

    def begin(self, node: str = "db1") -> "Mysqld":
        self.make_directories()
        self.cluster.apply(self.yaml(), node, "--no-wait", "--yes")
        self.admin(self.wait_healthy(deadline_s=2 * DEADLINE_S), SCHEMA)
        return self

    def attempt(self, node: str, statement: str) -> Any:
        """Runs statements as root over a member's socket."""
        return self.world.in_node(node, ["mariadb", "--no-defaults", "-N", "-e", statement,
                                         f"--socket=/run/holdfast/{self.name}@{node}/{self.kind}.sock"],
                                  check=False, timeout=DEADLINE_S)

    def admin(self, node: str, statement: str) -> str:
        done = self.attempt(node, statement)
        expect(done.rc == 0, f"{statement} succeeds on {node}: {done.err}")
        return str(done.out.strip())

    def insert(self, node: str, value: str) -> bool:
        """Returns whether the commit was acknowledged."""
        return bool(self.attempt(node, f"INSERT INTO hf.t (v) VALUES ('{value}')").rc == 0)

    def values(self, node: str) -> list[str]:
        return self.admin(node, "SELECT v FROM hf.t ORDER BY n").split()

    def replicas(self) -> list[str]:
        return sorted(self.members().keys() - {self.primary()})

    def wait_blocked(self, node: str) -> None:
        question = "SHOW STATUS LIKE 'Rpl_semi_sync_%_wait_sessions'"
        wait_until(lambda: self.admin(node, question).split()[1] != "0", DEADLINE_S, "a commit waits")

    def wait_equal(self, tables: str = "hf.t") -> None:
        nodes = list(self.members())
        wait_until(lambda: len({self.attempt(node, f"CHECKSUM TABLE {tables}").out for node in nodes}) == 1,
                   DEADLINE_S, "the members have equal data")

    def mark_data(self, node: str) -> None:
        self.world.in_node(node, f"ln -f {DATA}/ibdata1 {DATA}.link && sync -f {DATA}")

    def has_marked_data(self, node: str) -> bool:
        """False after a full copy."""
        return bool(self.world.in_node(node, f"test {DATA}.link -ef {DATA}/ibdata1", check=False).rc == 0)

    def power_cycle(self, node: str) -> str:
        """Returns the primary afterwards."""
        self.lab.power_off(node)
        self.wait_healthy(0, but=node)
        self.lab.power_on(node)
        self.cluster.wait_members(len(self.lab.nodes))
        return self.wait_healthy()

    @contextmanager
    def writing(self) -> Iterator[MariadbClient]:
        """A client that commits through the virtual IP address. No acknowledged row may be lost."""
        client = MariadbClient(self.lab, self.address, self.world.folder)
        try:
            client.wait_rows(30, DEADLINE_S)
            yield client
            client.wait_rows(30, DEADLINE_S)
        except BaseException:
            client.process.kill()
            raise
        found = self.world.checked[self.name] = client.finish()
        expect(found["lost"] == 0 and found["doubled"] == 0, f"no row is lost or doubled: {found}")
