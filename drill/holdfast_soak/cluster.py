"""The cluster of the soak test: one instance on native nodes, its clients and a receiver for its alerts.

Each node keeps its cluster state, and a replicated database, on its own loop device. A power cut therefore loses
unsynced writes, the file system can fill up or hang, and a copy of the device is a snapshot of the node.
"""

import json
import re
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager, nullcontext, suppress
from dataclasses import replace
from pathlib import Path
from typing import Any

from . import certificates, repository
from .clients import Clients
from .commits import checksums
from .expectation import NODES, usual_layout
from .sessions import POSTGRESQL, Engine, Session, SqlError
from .timings import Cause, Timings
from support import REPOSITORY, database
from support.evidence import kept
from support.marks import ID
from support.mysqld import CACHE
from support.native_world import SWITCH, connect_switch
from support.replicated import ADDRESS, DATA, DEADLINE_S, DISK, YAML, ReplicatedWorld
from support.zones import RTT_MS
from holdfast_lab import NodeGone, places, wait_until

RECEIVER = "10.77.9.1"
SHARED = "/srv/orders"
CONFIGURATION = """alerts: {{webhook: "http://{receiver}/"}}
instances:
  orders:
    engine: {{type: {engine}, data: {data}{settings}}}
    address: {address}
    owners: {{possible: [{members}]}}
"""
# The default limits stop a node or server that fails several times an hour. Here one fails every few seconds.
NO_QUARANTINE = "quarantine: {failures: 0}\n"
NO_LIMITS = "    failure: {restarts: unlimited, failovers: unlimited, retry: 2s}\n"
POSTGRESQL_SETTINGS = "shared_buffers = 16MB\nmax_connections = 40\nmin_wal_size = 32MB\nmax_wal_size = 64MB\n"
MYSQL_PREFIX = CACHE / "mysql-8.4"
MYSQLD_SETTINGS = "innodb_buffer_pool_size: 32M, skip_name_resolve: on, max_connections: 40"
ENGINE_KEYS = {"postgresql": "", "mariadb": f", settings: {{{MYSQLD_SETTINGS}, innodb_log_file_size: 16M}}",
               "mysql": f", bindir: {MYSQL_PREFIX}/bin, settings: {{{MYSQLD_SETTINGS}, innodb_redo_log_capacity: 16M}}"}
INSTALL = {"mariadb": "mariadb-install-db --no-defaults --innodb-log-file-size=16M --skip-test-db",
           "mysql": f"{MYSQL_PREFIX}/bin/mysqld --no-defaults --initialize-insecure --innodb-redo-log-capacity=16M"}
MONITOR = "monitor"     # It has a limit, so that its sessions on a stalled server do not use up the clients' slots.
MYSQLD_ACCOUNTS = ("CREATE DATABASE hf; CREATE USER app, dba; GRANT ALL ON hf.* TO app; "
                   "GRANT ALL ON *.* TO dba WITH GRANT OPTION; "
                   f"CREATE USER {MONITOR} WITH MAX_USER_CONNECTIONS 3; GRANT SELECT ON hf.* TO {MONITOR}")
MONITOR_RIGHT = {"mariadb": "REPLICA MONITOR", "mysql": "REPLICATION CLIENT"}
POSTGRESQL_ACCOUNTS = ("CREATE USER app; CREATE USER dba SUPERUSER; ALTER USER app SET log_min_messages = fatal; "
                       f"CREATE USER {MONITOR} CONNECTION LIMIT 3 IN ROLE pg_monitor")

Status = dict[str, Any]


class SoakCluster:
    def __init__(self, name: str, folder: str, install: str | None, engine: Engine, shared: bool, zones: bool,
                 pair: bool, backups: bool, timings: Timings, own_certificates: bool = False) -> None:
        self.timings = timings
        self.layout = usual_layout(shared, pair)
        sites = places.split_sites("2+2+1" if engine is POSTGRESQL and not pair else "1+1+1") if zones else {}
        self.layout = replace(self.layout, sites=tuple(map(tuple, sites.values())))
        if not pair:
            self.layout = replace(self.layout, members=self.layout.nodes)
        self.world = ReplicatedWorld(name, folder, install, len(self.layout.nodes), YAML)
        self.world.disk_size, self.world.sites, self.world.rtt_ms = "2G", sites, RTT_MS * zones
        self.lab, self.engine, self.folder = self.world.lab, engine, Path(folder)
        self.clients = Clients(name, engine, self._locate)
        self.repository = repository.Repository(self.world) if backups else None
        self.own_certificates = own_certificates
        self.company: certificates.Company | None = None
        self.ca: str | None = None                  # the file that verifies the servers
        self.mount, self.data = (SHARED, f"{SHARED}/data") if shared else (DISK, DATA)
        self.tables = {"bulk": "id, n, pad"}        # with the columns of their checksums
        self.last_fault = dict.fromkeys(self.layout.nodes, 0.0)
        self.compared_row = 0       # all members had the same rows up to this one
        self.announced = False                      # the last restore said that it omits unarchived commits
        self.drifted: dict[str, int] = {}           # in this round: by replica, the row that it cannot apply

    @contextmanager
    def running(self, pause_s: float) -> Iterator[None]:
        """`pause_s` is the time between two commits through the virtual IP address."""
        self.world.bring_up()
        with self.lab, kept(self.lab, "soak"), self.repository.mounted() if self.repository else nullcontext():
            self._create_database()
            self._provide_certificates()
            self.world.yaml += self.timings.yaml + self._configuration(self._start_receiver())
            self.apply()
            self._create_schema()
            self.clients.hosts = list(map(self._locate, self.layout.members)) if self.layout.sites else [ADDRESS]
            with self.clients.writing([ADDRESS], pause_s), self.clients.writing(list(self.layout.members), 0.2):
                self.wait_whole()
                wait_until(lambda: not self.unverified(), DEADLINE_S, "the new replicas are verified")
                wait_until(lambda: set(self.clients.commits) - set(self.clients.served), DEADLINE_S,
                           "a commit of a direct client, without which no second writer would be seen")
                yield

    def _process(self, node: str) -> Path:
        """A process of the node. Its directory in /proc is readable even while the node is frozen."""
        if not (kernel := self.lab[node].state().get("kernel")):
            raise NodeGone(f"{node} is powered off")
        return Path(f"/proc/{kernel['pid']}")

    def _locate(self, node: str) -> str:
        """On shared disks, a server listens only on the virtual IP address and on a Unix socket."""
        if not self.layout.shared:
            return str(self.lab[node].address())
        with suppress(NodeGone, OSError):
            process, name = self._process(node), rf"\.s\.PGSQL\.{self.engine.port}|{self.engine.name}\.sock"
            if path := re.search(rf" (/run/\S+/(?:{name}))$", (process / "net/unix").read_text(), re.M):
                return f"{process}/root{path[1]}"
        raise SqlError(f"no server listens on {node}")

    def has_address(self, node: str) -> bool:
        with suppress(NodeGone, OSError):
            routes = (self._process(node) / "net/fib_trie").read_text()
            return bool(re.search(rf"-- {ADDRESS}\n +/32 host LOCAL", routes))
        return False

    def _provide_certificates(self) -> None:
        if not self.own_certificates:
            self.ca = self.world.cluster.fetch_ca(str(self.folder))
            return
        self.company = certificates.Company(self.world, self.folder)
        self.company.put(self.layout.nodes, self.company.good)
        self.ca = self.clients.ca = str(self.company.authority.file)

    def _start_receiver(self) -> str:
        (self.folder / "taken").touch()
        self.lab.client_popen([sys.executable, "-IS", REPOSITORY / "test/alerts/receiver.py", RECEIVER, "0",
                               self.folder])
        wait_until((self.folder / "port").exists, DEADLINE_S, "the webhook's receiver listens")
        return f"{RECEIVER}:{(self.folder / 'port').read_text()}"

    def _configuration(self, receiver: str) -> str:
        text = CONFIGURATION.format(receiver=receiver, engine=self.engine.name, data=self.data,
                                    address="none" if self.layout.sites else ADDRESS,
                                    settings=ENGINE_KEYS[self.engine.name],
                                    members=", ".join(self.layout.members))
        if not self.timings.default_limits:
            text = NO_QUARANTINE + text + NO_LIMITS
        if self.company:
            text += certificates.YAML
        if self.repository:
            text = f"{repository.YAML}{text}    backup: folder\n"
        if not self.layout.shared:
            return f"{text}    storage: replicated\n"
        return (f"fencing: [{{agent: fence_lab, options_file: {SWITCH}}}]\n{text}"
                f"    health: {{timeout: {self.timings.health_timeout_s}s}}\n"
                f"    stop_timeout: {self.timings.stop_timeout_s}s\n"
                f"    disks: [{{device: {self.lab.device(len(NODES) + 1)}, mount: {SHARED}, type: ext4}}]\n")

    def _create_database(self) -> None:
        first, device = self.lab[NODES[0]], self.lab.device(len(NODES) + 1)
        if self.layout.shared:
            connect_switch(self.world)
            first.run(f"mkfs.ext4 -q {device} && mount --mkdir {device} {SHARED}")
        if self.engine is POSTGRESQL:
            database.unpack(first, self.data, settings=POSTGRESQL_SETTINGS)
        else:
            for node in self.lab.nodes:
                node.run(f"getent passwd mysql || {{ groupadd -g {ID} mysql && useradd -u {ID} -g mysql -M mysql; }}; "
                         f"install -d -o mysql -g mysql {DATA} && sync -f {DATA}")
            first.run(f"install -d -o mysql -g mysql {self.data} && {INSTALL[self.engine.name]} --user=mysql "
                      f"--datadir={self.data} && sync -f {self.data}", timeout=DEADLINE_S)
        if self.layout.shared:
            first.run(["umount", SHARED])

    def _create_schema(self) -> None:
        owner = self.world.cluster.wait_online("orders", deadline_s=DEADLINE_S)["owner"]
        if self.engine is POSTGRESQL:
            database.sql(self.lab, self._address(owner), POSTGRESQL_ACCOUNTS, DEADLINE_S)
        else:
            self.lab[owner].run(f"mariadb --no-defaults -S /run/holdfast/orders*/{self.engine.name}.sock "
                                f"-e '{MYSQLD_ACCOUNTS}; GRANT {MONITOR_RIGHT[self.engine.name]} ON *.* TO {MONITOR}'")
        self.sql(*self.engine.schema, node=owner)

    def apply(self, more: str = "") -> None:
        """`more` has further keys of the instance."""
        self.world.cluster.apply(self.world.yaml + more, NODES[0], "--yes", "--no-wait")

    def _address(self, node: str | None) -> str:
        node = node or (self.primary() if self.layout.sites else None)
        return self.lab[node].address() if node and not self.layout.shared else ADDRESS

    def session(self, node: str | None = None, user: str = "dba") -> Session:
        return Session(self.lab.name, self.engine, self._address(node), user)

    def sql(self, *statements: str, node: str | None = None) -> list[tuple[Any, ...]]:
        """Returns the rows of the last statement."""
        with self.session(node) as session:
            return [session.sql(statement) for statement in statements][-1]

    def primary(self) -> str:
        return self.clients.served[-1].node

    def one_per_cluster(self) -> list[str]:
        """The nodes to ask for the status of all members."""
        return [self.primary()]

    def servers(self) -> tuple[str, ...]:
        return (self.primary(),) if self.layout.shared else self.layout.members

    def rows(self, node: str | None = None) -> frozenset[int]:
        return frozenset(map(int, (self.sql(self.engine.ids, node=node)[0][0] or "0").split(",")))

    def alerts(self) -> list[dict[str, Any]]:
        return [json.loads(line)["body"] for line in (self.folder / "taken").read_text().split("\n")[:-1]]

    def status(self, node: str) -> Status | None:
        """None unless the node answers and is a member."""
        with suppress(NodeGone, OSError, ValueError, KeyError, subprocess.TimeoutExpired):
            answer = json.loads(self.world.cluster.attempt(node, "status", "--json", timeout=5).out)
            status: Status = answer.get("data", answer)
            return status if status["cluster"]["current"] else None
        return None

    def unverified(self) -> bool:
        """Whether a replica has restarted so recently that an election would wait for a further member."""
        instance = self.world.cluster.ask(self.primary(), "status")["instances"][0]
        return any(member["unverified"] for member in instance.get("members") or ())

    def latest_history(self) -> list[str]:
        """For the output of a failed round, which may be all that a CI service keeps."""
        for node in self.layout.nodes:
            with suppress(NodeGone, OSError, subprocess.TimeoutExpired):
                if text := self.world.cluster.attempt(node, "history", "-n", "14", timeout=5).out:
                    return [line[11:150] for line in text.splitlines()]
        return []

    def _checksum(self, node: str, last_row: int) -> object:
        tables = {f"written WHERE id <= {last_row}": "id, pad", **self.tables}
        return sorted(self.sql(" UNION ALL ".join(f"SELECT count(*), {self.engine.checksum.format(columns)} "
                                                  f"FROM {table}" for table, columns in tables.items()), node=node))

    def _status_defect(self, node: str) -> str | None:
        status = self.status(node)
        if not status or any(one["state"] != "up" for one in status["nodes"]):
            return f"no-redundancy: {node} does not see all nodes as members"
        instance = status["instances"][0]
        for member in instance.get("members") or ():
            if member["role"] != "primary" and not (member["phase"] == "online" and member["copy"]["streams"]
                                                    and (member["synchronized"] or self.layout.sites)):
                return f"no-redundancy: {member['name']} is not synchronized ({member['state']})"
        if self.layout.sites and not any(one["synchronized"] and one["owner"] not in self.layout.site_of(self.primary())
                                         for one in instance["members"]):
            return "no-redundancy: no replica at another site is synchronized"
        if not instance["next"] or any(warning["code"] == "copies-few" for warning in status["warnings"]):
            return "no-redundancy: there is no failover target, or too few replicas are synchronized"
        if instance["owner"] != self.primary() or not instance["health"]["available"]:
            return f"wrong-status: {self.primary()} commits, but {node} shows {instance['owner']}, {instance['health']}"
        return None

    def defect(self, since: float) -> str | None:
        """Why the cluster is not ready for the next fault."""
        if not self.clients.serving(max(since, time.time() - 3)):
            return "no-service: clients cannot commit, although no fault remains"
        last = self.clients.served[-3]
        if found := next(filter(None, map(self._status_defect, self.layout.nodes)), None):
            return found
        try:
            holders = list(filter(self.has_address, self.layout.nodes))
            if holders != ([] if self.layout.sites else [last.node]):
                return f"wrong-address: {last.node} is the primary, but the virtual IP address is on {holders}"
            if found := next(checksums({node: self._checksum(node, last.row) for node in self.servers()}), None):
                return found
        except (SqlError, NodeGone) as error:
            return f"no-redundancy: a member cannot be read: {error}"
        self.compared_row = last.row
        return None

    def wait_whole(self) -> None:
        """For the preparation of a fault, which has no time limit of its own."""
        since = time.time()
        while defect := self.defect(since):
            if time.time() > since + DEADLINE_S:
                raise Finding(defect)
            time.sleep(0.4)

    def wait_served(self, but: str = "") -> str:
        """For a step within a fault. The judge applies the fault's own limit afterwards."""
        since, limit_s = time.time(), self.timings.outage_s(Cause.REBUILD, self.layout.shared)
        while self.clients.serving(since) in (None, but):
            if time.time() > since + limit_s:
                raise Finding(f"no-service: no commits{f' without {but}' if but else ''} for {limit_s:.0f} s")
            time.sleep(0.1)
        return self.primary()


class Finding(Exception):
    """A fault of the product after which the round cannot go on."""
