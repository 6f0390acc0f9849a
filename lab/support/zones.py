"""One cluster in several zones. Each zone is a routed subnet, so the instance has no virtual IP address.

    orders = Zoned(world).begin()
    orders.move_to("b")
    with orders.load(), faults.site_lost(world.lab, "b"):
        writers.wait_commits()
    orders.wait_healthy()
"""

import subprocess
from collections.abc import Iterator
from contextlib import contextmanager

from .cluster import CA_FILE
from .database import pgbench
from .replicated import DEADLINE_S, Replicated, ReplicatedWorld
from .world import World, expect
from holdfast_lab import DeadlineMissed, places, wait_until

RTT_MS = 2
LOAD_TPS = 200
SETTINGS = "settings: {max_connections: 100}"


class ZonesWorld(ReplicatedWorld):
    sites, rtt_ms = places.split_sites("2+2+1"), RTT_MS


class SmallZonesWorld(ReplicatedWorld):
    sites, rtt_ms = places.split_sites("1+1+1"), RTT_MS


class Zoned(Replicated):
    """`voter` names a site whose nodes have no member. The commit rule is the default."""

    def __init__(self, world: World, voter: str | None = None) -> None:
        self.nodes = [node.name for node in world.lab.nodes if not voter or world.lab.site_of(node.name) != voter]
        super().__init__(world, None, f"    owners: {{possible: [{', '.join(self.nodes)}]}}\n"
                                      "    failure: {failovers: unlimited}\n")

    def yaml(self) -> str:
        """Quarantine is off, because the same nodes fail every few seconds."""
        engine = "type: postgresql"
        return "quarantine: {failures: 0}\n" + super().yaml().replace(engine, f"{engine}, {SETTINGS}")

    def synchronized_sites(self) -> list[str]:
        """The sites with a synchronized replica, except the primary's."""
        members = self.members()
        own = {self.lab.site_of(node) for node, member in members.items() if member["role"] == "primary"}
        return sorted({self.lab.site_of(node) for node, member in members.items() if member["synchronized"]} - own)

    def wait_healthy(self, replicas: int | None = None, but: str | None = None, deadline_s: float = DEADLINE_S) -> str:
        """By default: all replicas stream, and another site has a synchronized one. Not all need be synchronized."""
        def healthy() -> bool:
            copies = [member["copy"] for member in self.members().values() if member["phase"] == "online"]
            return (len(copies) == len(self.nodes) and bool(self.synchronized_sites())
                    and all(copy["streams"] for copy in copies if copy["role"] != "primary"))
        if replicas is None:
            try:
                wait_until(healthy, deadline_s, "all replicas stream, and one at another site is synchronized")
            except DeadlineMissed as missed:
                states = {node: (member["role"], member["state"]) for node, member in self.members().items()}
                raise DeadlineMissed(f"{missed}: {states}") from None
        return super().wait_healthy(replicas or 0, but, deadline_s)

    def move_to(self, site: str) -> None:
        if self.lab.site_of(self.wait_healthy()) != site:
            self.run("move", self.name, self.lab.site_nodes(site)[0])
            expect(self.lab.site_of(self.wait_healthy()) == site, f"the primary is at the site {site}")

    def printed(self, option: str) -> str:
        """A connection string from `holdfast databases`, with the CA certificate copied to the client."""
        text = self.run("databases", "--instance", self.name, option).strip()
        return text.replace(CA_FILE, self.cluster.fetch_ca(self.world.folder))

    @contextmanager
    def load(self) -> Iterator[None]:
        """pgbench writes on the current primary until the block ends or that server is lost."""
        def count() -> int:
            return int(self.sql("SELECT count(*) FROM pgbench_history", node))
        node = self.primary()
        if not self.sql("SELECT to_regclass('pgbench_history')", node):
            done = self.lab.client_run(pgbench(self.lab, node, "-iq"), capture_output=True, timeout=DEADLINE_S)
            expect(done.returncode == 0, f"pgbench creates its tables: {done.stderr}")
        before, argv = count(), pgbench(self.lab, node, "-n", "-c4", f"-R{LOAD_TPS}", "-T3600")
        with self.lab.client_popen(argv, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
            try:
                wait_until(lambda: count() > before + LOAD_TPS, DEADLINE_S, "pgbench commits")
                yield
            finally:
                process.kill()
