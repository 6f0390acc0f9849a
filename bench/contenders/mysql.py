"""The contenders of bench/mysql: Holdfast, Group Replication and Galera, each with a server on three nodes."""

import time
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path

from . import tls
from holdfast_lab import native, wait_until
from mysql_clients import create_tables, query
from support.adoption import add_mariadb_user
from support.mysqld import SCHEMA, Mysqld, bindir
from support.replicated import DATA, DEADLINE_S, ReplicatedWorld
from support.world import SERVICES, expect

MYSQL = "mysql-8.4"
SETTINGS = {"innodb_buffer_pool_size": "128M", "skip_name_resolve": "on"}
DURABILITY = {"sync_binlog": "1", "innodb_flush_log_at_trx_commit": "1"}
GROUP = "8a94f357-aab4-11df-86ab-c80aa9429562"
SOCKET = "/tmp/server.sock"
# Commands inherit the lab node's raised priority, but Holdfast starts its servers at nice 0.
START = "#!/bin/sh\nexec nice -n $((0 - $(nice))) {program} --defaults-file=/etc/server.cnf --user=mysql\n"


class Servers(ABC):
    def __init__(self, world: ReplicatedWorld) -> None:
        self.world, self.lab = world, world.lab
        self.nodes: list[str] = [node.name for node in self.lab.nodes]

    @abstractmethod
    def start(self) -> None:
        """Creates the servers, the login and the tables on bare nodes."""

    @abstractmethod
    def primary(self) -> str:
        """Waits until all three members are healthy. Returns the node that takes the writes."""

    @abstractmethod
    def recover(self, node: str) -> None:
        """Brings back a node that has no power."""

    def wait_applied(self, primary: str | None = None) -> str:
        """Returns the primary's node once no member has a backlog."""
        primary, row = primary or self.primary(), time.time_ns()
        query(self.lab, primary, f"INSERT INTO hf.t (v) VALUES ('{row}')")
        wait_until(lambda: all(query(self.lab, node, f"SELECT 1 FROM hf.t WHERE v = '{row}'") for node in self.nodes),
                   DEADLINE_S, "all members have applied the last commit")
        return primary

    def check_durability(self) -> None:
        for node in self.nodes:
            found = query(self.lab, node, "SELECT @@log_bin, " + ", ".join(f"@@{name}" for name in DURABILITY))
            expect(found == [(1, 1, 1)], f"{node} does not sync both logs at each commit: {found}")


class Holdfast(Servers):
    """Default timings and commit rule, and no virtual IP address."""

    def __init__(self, world: ReplicatedWorld, server: str) -> None:
        super().__init__(world)
        self.orders = Mysqld(world, server, address=None)
        directory = f"bindir: {bindir(server)}, " if server == MYSQL else ""
        settings = ", ".join(f"{name}: {value}" for name, value in SETTINGS.items())
        self.orders.engine = f"type: {self.orders.kind}, {directory}settings: {{{settings}}}"

    def start(self) -> None:
        self.world.form_cluster()
        create_tables(self.lab, self.orders.begin().primary())

    def primary(self) -> str:
        self.world.cluster.wait_members(len(self.nodes), DEADLINE_S)
        return self.orders.wait_healthy()

    def recover(self, node: str) -> None:
        self.lab.power_on(node)

    def semi_sync(self, primary: str) -> dict[str, str]:
        """The primary's status variables, such as `clients` and `no_tx`."""
        prefix = f"Rpl_semi_sync_{'source' if self.orders.kind == 'mysql' else 'master'}_"
        return {name.removeprefix(prefix): value
                for name, value in query(self.lab, primary, f"SHOW GLOBAL STATUS LIKE '{prefix}%'")}

    def is_lossless(self, primary: str) -> bool:
        """Whether commits wait, and both replicas acknowledge from a synced relay log."""
        status = self.semi_sync(primary)
        return (status["status"], status["clients"]) == ("ON", "2") and all(
            query(self.lab, node, "SELECT @@sync_relay_log") == [(1,)] for node in self.nodes if node != primary)

    @contextmanager
    def suspended(self) -> Iterator[None]:
        """Freezes Corosync, holdfastd and its child processes on all nodes. The servers keep running."""
        nodes = [Path(native.group_root(), f"holdfast-lab-{self.lab.name}.{node}") for node in self.nodes]
        groups = [node / f"system.slice/{service}.service" for service in SERVICES for node in nodes]
        try:
            for group in groups:
                (group / "cgroup.freeze").write_text("1")
            wait_until(lambda: all("frozen 1" in (group / "cgroup.events").read_text() for group in groups),
                       DEADLINE_S, "the services are frozen")
            for node in self.lab.nodes:
                running = [line for line in node.run("ps axo comm:20,cgroup:200").out.splitlines()
                           if line.startswith(("holdfast", "hf:", "corosync"))
                           and not any(f"/{service}.service" in line for service in SERVICES)]
                expect(not running, f"processes of Holdfast still run on {node.name}: {running}")
            yield
        finally:
            for group in groups:
                (group / "cgroup.freeze").write_text("0")


class Rival(Servers):
    """Servers that run as the lab service `server`, and manage their own membership."""

    def each(self, step: Callable[[str], object]) -> None:
        with ThreadPoolExecutor() as pool:
            list(pool.map(step, self.nodes))

    def configure(self, node: str, program: str, options: dict[str, str]) -> None:
        options = SETTINGS | DURABILITY | {
            "datadir": DATA, "socket": SOCKET, "server_id": str(self.nodes.index(node) + 1), "log_bin": "binlog",
            "relay_log": "relay", "binlog_format": "ROW", "log_error": "/var/log/holdfast/server.log",
            "ssl_ca": tls.CA, "ssl_cert": tls.CERTIFICATE, "ssl_key": tls.KEY} | options
        lines = "".join(f"{name} = {value}\n" for name, value in options.items())
        self.lab[node].put(f"[mysqld]\n{lines}", "/etc/server.cnf")
        self.lab[node].put(START.format(program=program), "/root/start-server", 0o755)
        self.lab[node].put("exec /root/start-server\n", "/etc/lab/services/server")
        self.lab[node].run(f"rm -rf {DATA} && install -d -o mysql -g mysql {DATA} /var/log/holdfast")

    def admin(self, node: str, statement: str, check: bool = True) -> str:
        command = ["mariadb", "--no-defaults", "-N", f"--socket={SOCKET}", "-e", statement]
        return str(self.lab[node].run(command, check=check, timeout=DEADLINE_S).out.strip())

    def start_server(self, node: str) -> None:
        self.lab[node].run("systemctl start server")
        wait_until(lambda: self.admin(node, "SELECT 1", check=False), DEADLINE_S, f"the server on {node} answers")

    def create_database(self) -> None:
        primary = self.primary()
        self.admin(primary, SCHEMA)
        create_tables(self.lab, primary)
        wait_until(lambda: all(self.admin(node, "SELECT 1 FROM hf.sbtest1 LIMIT 1", check=False)
                               for node in self.nodes), DEADLINE_S, "all members have the database")


class GroupReplication(Rival):
    """Single-primary mode. A member is expelled as soon as it is suspected."""

    JOIN = "START GROUP_REPLICATION USER = 'recovery'"

    def _create(self, node: str) -> None:
        program = f"{bindir(MYSQL)}/mysqld"
        self.configure(node, program, {
            "gtid_mode": "ON", "enforce_gtid_consistency": "ON", "mysqlx": "OFF",
            "report_host": self.lab[node].address(), "plugin_load_add": "group_replication.so",
            "group_replication_group_name": GROUP,
            "group_replication_local_address": f"{self.lab[node].address()}:33061",
            "group_replication_group_seeds": ",".join(f"{one.address()}:33061" for one in self.lab.nodes),
            "group_replication_ssl_mode": "VERIFY_CA", "group_replication_recovery_use_ssl": "ON",
            "group_replication_start_on_boot": "OFF", "group_replication_member_expel_timeout": "0"})
        self.lab[node].run([program, "--no-defaults", "--initialize-insecure", "--user=mysql", f"--datadir={DATA}"],
                           timeout=DEADLINE_S)
        self.start_server(node)
        self.admin(node, "SET sql_log_bin = 0; CREATE USER recovery; GRANT REPLICATION SLAVE ON *.* TO recovery")

    def start(self) -> None:
        add_mariadb_user(self.world)
        tls.install(self.lab, "mysql")
        self.each(self._create)
        first, *others = self.nodes
        self.admin(first, f"SET GLOBAL group_replication_bootstrap_group = ON; {self.JOIN}; "
                          "SET GLOBAL group_replication_bootstrap_group = OFF")
        for node in others:
            self.admin(node, self.JOIN)
        self.create_database()

    def primary(self) -> str:
        def find() -> str | None:
            online = self.admin(self.nodes[0], "SELECT member_host FROM performance_schema.replication_group_members "
                                               "WHERE member_state = 'ONLINE' ORDER BY member_role").split()
            return online[0] if len(online) == len(self.nodes) else None
        address = wait_until(find, DEADLINE_S, "three members are online")
        return next(node for node in self.nodes if self.lab[node].address() == address)

    def recover(self, node: str) -> None:
        self.lab.power_on(node)
        self.start_server(node)
        # A power cut can tear the group's relay log, which is not synced.
        self.admin(node, f"RESET REPLICA ALL FOR CHANNEL 'group_replication_applier'; {self.JOIN}")


class Galera(Rival):
    """The scripts for state transfers are in the package mariadb-server, which the lab does not install.

    All nodes therefore start empty, with the saved state of the same primary component, which Galera then restores
    (pc.recovery). recover() creates a new cluster.
    """

    provider_options = ""

    def _create(self, node: str) -> None:
        peers = ",".join(one.address() for one in self.lab.nodes)
        self.configure(node, "/usr/sbin/mariadbd", {
            "log_slave_updates": "ON", "innodb_autoinc_lock_mode": "2", "wsrep_on": "ON",
            "wsrep_provider": "/usr/lib/galera/libgalera_smm.so", "wsrep_cluster_address": f"gcomm://{peers}",
            "wsrep_node_address": self.lab[node].address(), "wsrep_start_position": f"{GROUP}:0",
            "wsrep_provider_options": f'"socket.ssl_ca={tls.CA}; socket.ssl_cert={tls.CERTIFICATE}; '
                                      f'socket.ssl_key={tls.KEY}; {self.provider_options}"'})
        self.lab[node].run(f"mariadb-install-db --no-defaults --user=mysql --datadir={DATA} --skip-test-db",
                           timeout=DEADLINE_S)
        ids = {one: f"{number:08}{GROUP[8:]}" for number, one in enumerate(self.nodes, 1)}
        members = "".join(f"member: {one} 0\n" for one in ids.values())
        self.lab[node].put(f"my_uuid: {ids[node]}\n#vwbeg\nview_id: 3 {ids[self.nodes[0]]} 1\nbootstrap: 0\n"
                           f"{members}#vwend\n", f"{DATA}/gvwstate.dat")
        self.lab[node].put(f"version: 2.1\nuuid: {GROUP}\nseqno: 0\nsafe_to_bootstrap: 0\n", f"{DATA}/grastate.dat")
        self.lab[node].run(f"chown mysql: {DATA}/*.dat")

    def start(self) -> None:
        add_mariadb_user(self.world)
        tls.install(self.lab, "mysql")
        self.each(self._create)
        self.each(self.start_server)
        self.create_database()

    def primary(self) -> str:
        def is_synced(node: str) -> bool:
            return self.admin(node, "SHOW STATUS WHERE variable_name IN ('wsrep_cluster_size', "
                                    "'wsrep_local_state_comment')", check=False).split()[1::2] == ["Synced", "3"]
        wait_until(lambda: all(map(is_synced, self.nodes)), DEADLINE_S, "three members are synced")
        return self.nodes[0]

    def recover(self, node: str) -> None:
        for one in self.nodes:
            self.lab.power_off(one)
            self.lab.power_on(one)
        self.start()


class TunedGalera(Galera):
    provider_options = ("evs.suspect_timeout=PT1S; evs.inactive_timeout=PT3S; evs.install_timeout=PT1.5S; "
                        "evs.keepalive_period=PT0.25S; evs.inactive_check_period=PT0.25S; "
                        "evs.join_retrans_period=PT0.25S; gmcast.peer_timeout=PT1S")
