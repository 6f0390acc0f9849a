"""Three ways to run a PostgreSQL primary with two synchronous replicas on local directories."""

from abc import ABC, abstractmethod

from support import database
from support.patroni import Patroni
from support.replicated import DATA, DEADLINE_S, Replicated, ReplicatedWorld
from holdfast_lab import wait_until

SYNCHRONOUS = "SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming' AND sync_state IN ('sync', 'quorum')"
# Commands inherit the lab node's raised priority, but Holdfast starts PostgreSQL at nice 0.
POSTGRES = f"nice -n $((0 - $(nice))) setpriv --reuid=postgres --regid=postgres --init-groups {database.BIN}"
START = f"{POSTGRES}/pg_ctl start -D {DATA} -l {DATA}.log"


class Servers(ABC):
    def __init__(self, world: ReplicatedWorld) -> None:
        self.world, self.lab = world, world.lab

    @abstractmethod
    def start(self) -> None:
        """Creates the database on bare nodes."""

    @abstractmethod
    def primary(self) -> str:
        """Waits until the cluster manager considers all members healthy."""

    def power_on(self, node: str) -> None:
        self.lab.power_on(node)

    def wait_ready(self) -> str:
        """Returns the primary's node once PostgreSQL itself reports two synchronous replicas."""
        for one in self.lab.nodes:
            if one.state()["power"] != "on":
                self.power_on(one.name)
        node = self.primary()
        wait_until(lambda: database.sql(self.lab, self.lab[node].address(), SYNCHRONOUS) == "2", DEADLINE_S,
                   "two synchronous replicas")
        return node


class Managed(Servers):
    @abstractmethod
    def switch_over(self, old: str, new: str) -> None:
        """Requests a switchover."""


class WithHoldfast(Managed):
    """The default configuration, without a virtual IP address."""

    def start(self) -> None:
        self.world.form_cluster()
        self.orders = Replicated(self.world, address=None).begin()

    def primary(self) -> str:
        self.world.cluster.wait_members(self.world.size)
        return self.orders.wait_healthy()

    def switch_over(self, old: str, new: str) -> None:
        self.world.cluster.run(old, "move", "orders", new)


class WithPatroni(Managed):
    def start(self) -> None:
        self.patroni = Patroni(self.lab)
        self.patroni.start()

    def primary(self) -> str:
        """Keeps etcd's leader off the primary's node: an etcd election would extend Patroni's lease."""
        node = self.patroni.wait_healthy()
        self.patroni.move_etcd_leader("db2" if node == "db1" else "db1")
        return node

    def switch_over(self, old: str, new: str) -> None:
        self.patroni.switch_over(old, new)


class Plain(Servers):
    """No cluster manager. Commits wait for either replica, as with Holdfast's default."""

    def start(self) -> None:
        first = self.lab["db1"]
        database.unpack(first, DATA, settings=database.SETTINGS + (
            "listen_addresses = '*'\nunix_socket_directories = ''\nwal_log_hints = on\n"
            "synchronous_standby_names = 'ANY 1 (db2, db3)'\n"))
        first.run(f"echo 'host replication postgres 10.77.0.0/24 trust' >> {DATA}/pg_hba.conf")
        for node in self.lab.nodes:
            if node.name != first.name:
                node.run(f"{POSTGRES}/pg_basebackup -D {DATA} -R -c fast -C -S {node.name} "
                         f"-d 'host={first.address()} user=postgres application_name={node.name}'", cwd="/")
            node.run(START, cwd="/")

    def power_on(self, node: str) -> None:
        super().power_on(node)
        self.lab[node].run(f"rm -f {DATA}/postmaster.pid; {START} --no-wait", cwd="/")

    def primary(self) -> str:
        return "db1"
