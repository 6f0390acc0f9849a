"""Three ways to run a PostgreSQL primary with two replicas on local directories."""

from abc import ABC, abstractmethod
from pathlib import Path
from subprocess import CalledProcessError
from typing import Any

from . import tls
from support import database
from support.patroni import DYNAMIC, Patroni
from support.replicated import DATA, DEADLINE_S, Replicated, ReplicatedWorld
from holdfast_lab import wait_until

PATRONI = Path("/var/cache/holdfast-engines/patroni-4/bin/patroni")
STREAMING = ("SELECT client_addr FROM pg_stat_replication JOIN pg_stat_ssl USING (pid) "
             "WHERE state = 'streaming' AND sync_state IN ('sync', 'quorum') AND ssl ORDER BY 1")
# Commands inherit the lab node's raised priority, but Holdfast starts PostgreSQL at nice 0.
POSTGRES = ("nice -n $((0 - $(nice))) setpriv --reuid=postgres --regid=postgres --init-groups --reset-env "
            f"{database.BIN}")
START = f"#!/bin/sh\ncd /\nrm -f {DATA}/postmaster.pid\nexec {POSTGRES}/postgres -D {DATA}\n"
# By default, PostgreSQL notices a silent peer after 60 s, reconnects after 5 s, and syncs file by file after a crash.
TUNING = {"wal_sender_timeout": "3s", "wal_receiver_timeout": "3s", "wal_retrieve_retry_interval": "100ms",
          "recovery_init_sync_method": "syncfs"}


class Servers(ABC):
    manager = ""            # the name of both the service and its process
    layer = ""              # likewise, for the service that provides the quorum
    layer_traffic: tuple[str, ...] = ()     # nftables matches

    def __init__(self, world: ReplicatedWorld) -> None:
        self.world, self.lab = world, world.lab

    @abstractmethod
    def start(self) -> None:
        """Creates the database on bare nodes."""

    @abstractmethod
    def primary(self, deadline_s: float) -> str:
        """Waits until the cluster manager considers all members healthy."""

    def replicas(self, primary: str) -> list[str]:
        """Their nodes. Empty unless both are synchronous and stream over TLS."""
        try:
            streams = database.sql(self.lab, self.lab[primary].address(), STREAMING, connect_s=2).split()
        except RuntimeError:
            return []
        if len(streams) < 2:
            return []
        return [node.name for address in streams for node in self.lab.nodes if node.address() == address]

    def wait_ready(self, deadline_s: float = DEADLINE_S) -> str:
        """Returns the primary's node once PostgreSQL itself reports both replicas."""
        for one in self.lab.nodes:
            if one.state()["power"] != "on":
                self.lab.power_on(one.name)
        return str(wait_until(lambda: self.replicas(node := self.primary(deadline_s)) and node, deadline_s,
                              "two streaming replicas"))


class Managed(Servers):
    @abstractmethod
    def switch_over(self, old: str, new: str) -> None:
        """Requests a switchover."""


class WithHoldfast(Managed):
    """The default configuration, without a virtual IP address."""

    manager, layer, layer_traffic = "holdfastd", "corosync", ("meta l4proto udp",)
    more = ""

    def start(self) -> None:
        self.world.form_cluster()
        self.orders = Replicated(self.world, address=None, more=self.more).begin()

    def primary(self, deadline_s: float) -> str:
        self.world.cluster.wait_members(self.world.size, deadline_s)
        return self.orders.wait_healthy(deadline_s=deadline_s)

    def switch_over(self, old: str, new: str) -> None:
        self.world.cluster.run(old, "move", "orders", new)


class UnlimitedHoldfast(WithHoldfast):
    """Without the limits on failures per hour, which a series of faults would reach."""

    more = "    failure: {failovers: unlimited}\n"

    def __init__(self, world: ReplicatedWorld) -> None:
        super().__init__(world)
        world.yaml += "quarantine: {failures: 0}\n"


def with_parameters(dynamic: dict[str, Any], more: dict[str, str]) -> dict[str, Any]:
    return dynamic | {"postgresql": dynamic["postgresql"] | {"parameters": dynamic["postgresql"]["parameters"] | more}}


class WithPatroni(Managed):
    """Commits wait for either replica, as with Holdfast's default."""

    manager, layer, layer_traffic = "patroni", "etcd", ("tcp dport 2380", "tcp sport 2380")
    dynamic = with_parameters(DYNAMIC, tls.POSTGRESQL) | {"synchronous_mode": "quorum", "synchronous_node_count": 1}

    def start(self) -> None:
        tls.install(self.lab, "postgres")
        self.patroni = Patroni(self.lab, dynamic=self.dynamic, program=str(PATRONI), replication=tls.LIBPQ)
        self.patroni.start()

    def primary(self, deadline_s: float) -> str:
        """Keeps etcd's leader off the primary's node: an etcd election would extend Patroni's lease."""
        node = self.patroni.wait_healthy(deadline_s)
        if replicas := self.replicas(node):
            wait_until(lambda: self._move_etcd_leader(replicas[-1]), deadline_s, "a new leader of etcd")
        return node

    def _move_etcd_leader(self, node: str) -> bool:
        try:
            self.patroni.move_etcd_leader(node)
        except CalledProcessError:      # A member is still starting.
            return False
        return True

    def switch_over(self, old: str, new: str) -> None:
        self.patroni.switch_over(old, new)


class TunedPatroni(WithPatroni):
    dynamic = with_parameters(WithPatroni.dynamic, TUNING) | {
        "failsafe_mode": True, "primary_start_timeout": 0, "primary_stop_timeout": 3}


class Plain(Servers):
    """No cluster manager, but a service that restarts after a crash. Commits wait for either replica."""

    more = ""

    def start(self) -> None:
        first, *others = self.lab.nodes
        tls.install(self.lab, "postgres")
        verified = " ".join(f"{name}={value}" for name, value in tls.LIBPQ.items())
        database.unpack(first, DATA, settings=database.SETTINGS + tls.POSTGRESQL_LINES + self.more + (
            "listen_addresses = '*'\nunix_socket_directories = ''\nwal_log_hints = on\n"
            f"synchronous_standby_names = 'ANY 1 ({', '.join(node.name for node in others)})'\n"))
        first.run(f"echo 'host replication postgres 10.77.0.0/24 trust' >> {DATA}/pg_hba.conf; sync -f {DATA}")
        for node in self.lab.nodes:
            if node.name != first.name:
                wait_until(lambda: first.run(f"{database.BIN}/pg_isready -h {first.address()}", check=False).rc == 0,
                           DEADLINE_S, "the primary accepts connections")
                node.run(f"{POSTGRES}/pg_basebackup -D {DATA} -R -c fast -C -S {node.name} "
                         f"-d 'host={first.address()} user=postgres application_name={node.name} {verified}'", cwd="/")
            node.put(START, "/root/start-plain", 0o755)
            node.put("exec /root/start-plain\n", "/etc/lab/services/plain")
            node.run(["systemctl", "enable", "--now", "plain"])

    def primary(self, deadline_s: float) -> str:
        return str(self.lab.nodes[0].name)


class TunedPlain(Plain):
    more = "".join(f"{name} = {value}\n" for name, value in TUNING.items())
