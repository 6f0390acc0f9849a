"""Two clusters of three native nodes, 60 ms apart, with the replicated instance `orders` in both.

The instances are set up as in docs/how-to/disaster-recovery.md: TLS is verified, and there is no virtual IP address.
"""

import json
import tempfile
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from holdfast_lab import DeadlineMissed, Lab, wait_until

from . import database
from .client import RowClient
from .cluster import TOLERANT, Cluster
from .marks import FOLDER, attach
from .replicated import DATA, DEADLINE_S, ReplicatedWorld
from .world import expect

REGIONS = {"east": ("db1", "db2", "db3"), "west": ("db4", "db5", "db6")}
CLIENTS = "10.0.0.0/8"
LOGIN_FILE = "/etc/holdfast/replication.login"
PASSWORD = "b0th-regions"
OTHER_CA = "/etc/holdfast/other-site.crt"


class Region(Cluster):
    """One of the clusters."""

    def __init__(self, lab: Lab, name: str, tolerant: bool, nodes: tuple[str, ...] = ()) -> None:
        super().__init__(lab, name)
        self.nodes = nodes or REGIONS[name]
        self.timings = TOLERANT if tolerant else ""

    def members(self) -> list[str]:
        return [name for name in super().members() if name in self.nodes]

    def address(self, node: str) -> str:
        return str(self.lab[node].address("public"))

    def addresses(self) -> list[str]:
        return [self.address(node) for node in self.nodes]

    def form(self) -> None:
        for count, node in enumerate(self.nodes, 1):
            identity = ["--node", node, "--public", self.address(node)]
            if count == 1:
                self.run(node, "init", "--cluster", self.name, *identity)
            else:
                self.run(node, "join", *identity, stdin=self.run(self.nodes[0], "node", "add", node))
            self.wait_members(count)

    def _without_instances(self, top: str = "") -> str:
        nodes = "".join(f"  {node}: {{public: {self.address(node)}}}\n" for node in self.nodes)
        return f"cluster: {self.name}\n{self.timings}{top}nodes:\n{nodes}"

    def remove(self) -> None:
        self.apply(self._without_instances(), self.any_member(), "--yes")

    def configure(self, replicas: str, more: str = "", engine: str = "", top: str = "") -> None:
        self.apply(f"{self._without_instances(top)}instances:\n  orders:\n"
                   f"    engine: {{type: postgresql, data: {DATA}{engine}}}\n    storage: replicated\n"
                   f"    replicas: {{credentials: {LOGIN_FILE}{replicas}}}\n{more}", self.any_member(), "--yes")

    def holdfast(self, *argv: str) -> str:
        return str(self.run(self.any_member(), *argv, timeout=3 * DEADLINE_S))

    def loss(self) -> str:
        """What `holdfast promote orders` says would be lost."""
        done = self.attempt(self.any_member(), "promote", "orders", "--dry-run", "--json")
        answer = json.loads(done.out)
        return str(answer.get("data", answer).get("lose") or "") if done.rc == 0 else ""

    def states(self) -> dict[str, dict[str, Any]]:
        """The status of the members, by node."""
        found = self.instance("orders") or {}
        return {member["name"].partition("@")[2]: member for member in found.get("members", [])}

    def warnings(self) -> dict[str, str]:
        return {one["code"]: json.dumps(one) for one in (self.status() or {}).get("warnings", [])}

    def wait(self, condition: Any, what: str) -> Any:
        try:
            return wait_until(condition, DEADLINE_S / 2, f"{self.name}: {what}")
        except DeadlineMissed as missed:
            raise DeadlineMissed(f"{missed}\n{self.attempt(self.members()[0], 'status').out}") from None

    def wait_primary(self, replicas: int = 2) -> str:
        def look() -> str | None:
            online = {node: one["copy"] for node, one in self.states().items()
                      if one["phase"] == "online" and node in self.members()}
            ready = sum(bool(copy["safe"] and copy["streams"]) for copy in online.values()) >= replicas
            return next((node for node, copy in online.items() if copy["role"] == "primary" and ready), None)
        return str(self.wait(look, "a primary with synchronized replicas"))

    def wait_standby(self) -> str:
        """Waits until every running node replicates, and returns the leader's node."""
        def look() -> str | None:
            states = [one for node, one in self.states().items() if node in self.members()]
            leader = states[0]["copy"]["leader"].partition("@")[2] if states else ""
            streams = all(one["phase"] == "online" and one["copy"]["role"] == "copy" and one["copy"]["streams"]
                          for one in states)
            return leader if streams and leader in self.members() else None
        return str(self.wait(look, "a standby whose members replicate"))

    def wait_retained(self) -> None:
        self.wait(lambda: [one["copy"]["role"] for one in self.states().values() if one["phase"] == "offline"] ==
                  ["kept"] * len(self.nodes), "all members are stopped with their data retained")

    def sql(self, node: str, statement: str) -> str:
        return str(database.sql(self.lab, self.address(node), statement, timeout=DEADLINE_S, connect_s=5))

    def wait_value(self, query: str, value: str) -> None:
        """Waits until the query has this result on every running node."""
        def has(node: str) -> bool:
            try:
                return self.sql(node, query) == value
            except RuntimeError:
                return False
        self.wait(lambda: all(map(has, self.members())), f"{query} returns {value}")


class RegionsWorld(ReplicatedWorld):
    sites = {name: list(nodes) for name, nodes in REGIONS.items()}  # noqa: RUF012
    rtt_ms = 60
    single_use = True
    cluster_keys = ""       # further lines of both clusters' configuration
    instance_keys = ""      # the same for `orders`

    def form_cluster(self) -> None:
        self.clusters = [Region(self.lab, name, TOLERANT in self.yaml, (*nodes,)) for name, nodes in self.sites.items()]
        self.east, self.west = self.clusters[:2]
        self.repository = Path(tempfile.mkdtemp(dir=self.folder))
        self.repository.chmod(0o755)
        for node in self.lab.nodes:
            node.put(f"replicator\n{PASSWORD}\n", LOGIN_FILE, 0o600)
        with ThreadPoolExecutor() as pool:
            list(pool.map(Region.form, self.clusters))

    def mount_repository(self, *nodes: str) -> None:
        for node in nodes:
            self.in_node(node, ["mkdir", "-p", FOLDER])
            attach(self, node, self.repository, FOLDER)

    def configure(self, region: Region, backups: bool = False, engine: str = "") -> None:
        other = self.west if region is self.east else self.east
        region.configure(f", site: [{', '.join(other.addresses())}]" + (", follows_site: true" * (other is self.east)),
                         f"    certificate: {{ca: {OTHER_CA}}}\n" + "    backup: folder\n" * backups
                         + self.instance_keys, engine,
                         f"backup: {{folder: {FOLDER}}}\n" * backups + self.cluster_keys)

    def begin(self, backups: bool = False, settings: str = database.SETTINGS) -> None:
        """East has the primary, and west is its standby."""
        for region, other in ((self.east, self.west), (self.west, self.east)):
            certificate = Path(other.fetch_ca(self.folder)).read_text(encoding="ascii")
            for node in region.nodes:
                self.lab[node].put(certificate, OTHER_CA)
            if backups:
                self.mount_repository(*region.nodes)
        database.unpack(self.lab["db1"], DATA, CLIENTS, settings)
        self.configure(self.east, backups)
        self.east.wait_primary()
        self.configure(self.west, backups)
        self.west.wait_standby()

    @contextmanager
    def cut_link(self) -> Iterator[None]:
        """The regions cannot reach each other. Clients still reach both."""
        self.lab.isolate_site("west")
        yield
        self.lab.heal_site("west")

    @contextmanager
    def rows(self, *hosts: str) -> Iterator[RowClient]:
        """A client that finds the primary among all nodes, or these hosts. No acknowledged row may be lost."""
        client = AnyPrimaryClient(self.lab, list(hosts) or self.east.addresses() + self.west.addresses(), self.folder)
        try:
            client.wait_rows(30, DEADLINE_S)
            yield client
            client.wait_rows(30, DEADLINE_S)
        except BaseException:
            client.process.kill()
            raise
        found = self.checked["orders"] = client.finish()
        expect(found["lost"] == 0 and found["doubled"] == 0, f"no row is lost or doubled: {found}")


class ThreeClustersWorld(RegionsWorld):
    sites = {"east": ["db1"], "west": ["db2"], "third": ["db3"]}  # noqa: RUF012


class AnyPrimaryClient(RowClient):
    def __init__(self, lab: Lab, hosts: list[str], folder: str) -> None:
        self.dsn = (f"hostaddr={','.join(host.partition(':')[0] for host in hosts)} "
                    f"port={','.join(host.partition(':')[2] or '5432' for host in hosts)} "
                    "target_session_attrs=read-write user=postgres dbname=postgres")
        super().__init__(lab, "regions", folder, 20)

    def _command(self, pause_ms: int, gap_ms: int) -> list[str]:
        command: list[str] = super()._command(pause_ms, gap_ms)
        command[command.index("--dsn") + 1] = self.dsn
        return command
