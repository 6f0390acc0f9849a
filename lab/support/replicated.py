"""A world for `storage: replicated`: native nodes with local directories and no fence device.

Each node keeps its databases and its cluster state on its own loop device, so a power cut loses unsynced writes.
A scenario that changes files there must run `sync -f` if the change has to survive a power cut.

    orders = Replicated(world).begin()
    with orders.rows() as client:
        world.lab.power_off(orders.primary())
        client.wait_rows(30)
"""

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from . import REPOSITORY, database
from .client import RowClient
from .evidence import keep
from .witness_host import WitnessHost
from .world import RESTORE_S, World, expect
from holdfast_lab import DeadlineMissed, wait_until

YAML = REPOSITORY / "test/lab/replicated.yaml"
PAIR = REPOSITORY / "test/lab/replicated-pair.yaml"
HOME = "/var/lib/postgresql"
DATA = f"{HOME}/orders"
ADDRESS = "10.77.0.100"
DEADLINE_S = 120
TRUST = "host all postgres 10.77.0.0/24 trust"
DISK = "/srv/disk"
MOUNT = """#!/bin/sh -e
mount --mkdir -o noinit_itable {device} {disk}
for name in postgresql mysql holdfast corosync; do
    [ -d {disk}/$name ] || cp -a /var/lib/$name {disk}
    mount --bind {disk}/$name /var/lib/$name
done
"""


class ReplicatedWorld(World):
    """Between scenarios all nodes are in service, and there is no instance and no data."""

    disk_size = "4G"
    own_disks = True        # False uses the host's file system, where unsynced writes survive a power cut.
    sites: dict[str, list[str]] = {}        # the nodes of each routed subnet; empty for one shared subnet
    rtt_ms = 0                              # between two sites

    def bring_up(self, bare: bool = False) -> None:
        """Node N has LUN N. One more LUN is free for a shared disk."""
        self._lab_up()
        try:
            if self.own_disks:
                self._create_disks()
            if not bare:
                self.form_cluster()
        except BaseException:
            keep(self.lab, "bring-up")
            self.lab.down()
            raise

    def _lab_up(self) -> None:
        self.lab.up(self.size, luns=self.size + 1, lun_size=self.disk_size, install=self.install, on_host=True,
                    sites=self.sites, rtt_ms=self.rtt_ms)

    def _create_disks(self) -> None:
        for lun, node in enumerate(self.lab.nodes, 1):
            node.put(MOUNT.format(disk=DISK, device=self.lab.device(lun)), "/etc/lab/boot", 0o755)
            node.run(f"mkfs.ext4 -q -E lazy_journal_init=1 {self.lab.device(lun)} && /etc/lab/boot && sync -f {DISK}")

    def nodes_yaml(self, names: list[str] | None = None) -> str:
        """The key `nodes` of cluster.yaml, with site labels if the lab has sites."""
        def line(name: str) -> str:
            site = f", site: {self.lab.site_of(name)}" if self.sites else ""
            return f"  {name}: {{public: {self.lab[name].address()}{site}}}\n"
        return "nodes:\n" + "".join(map(line, names or [node.name for node in self.lab.nodes]))

    def form_cluster(self) -> None:
        if self.sites:
            self.yaml = self.yaml.partition("nodes:\n")[0] + self.nodes_yaml()
        for count, node in enumerate(self.lab.nodes, 1):
            identity = ["--node", node.name, "--public", node.address("public")]
            if count == 1:
                self.cluster.run(node.name, "init", "--cluster", self.cluster.name, *identity)
            else:
                self.cluster.run(node.name, "join", *identity, stdin=self.cluster.run("db1", "node", "add", node.name))
            self.cluster.wait_members(count)

    def _resume_nodes(self) -> None:
        for node in wait_until(self.cluster.status, RESTORE_S, "a node that answers")["nodes"]:
            if node["drained"] or node["quarantined"]:
                self.cluster.run("db1", "resume", node["name"])

    def restore(self) -> None:
        self._power_and_networks()
        self.cluster.wait_members(self.size, RESTORE_S)
        status = wait_until(self.cluster.status, RESTORE_S, "a node that answers")
        for instance in status["instances"]:
            self.cluster.run("db1", "offline", instance["name"], "--yes")
        self._resume_nodes()
        self.cluster.apply(self.yaml, "db1", "--yes")
        self._resume_nodes()        # If the scenario had quarantine off, its failures count from now on.
        for node in self.lab.nodes:
            node.run(f"rm -rf {DATA} {DATA}.* /etc/postgresql/*/orders && sync -f {HOME}")
            if self.own_disks and self.lab.in_memory:
                node.run(["fstrim", DISK])      # Deleted files would otherwise keep their memory.


class ReplicatedPairWorld(ReplicatedWorld):
    def form_cluster(self) -> None:
        self.host = WitnessHost(self.lab, self.folder)
        self.host.start()
        self.host.certify(self.cluster.name)
        super().form_cluster()


class AppArmorWorld(ReplicatedWorld):
    """The nodes have their own kernels, in which AppArmor is enabled."""

    own_disks = False

    def _lab_up(self) -> None:
        self.lab.up(self.size, luns=1, install=self.install, apparmor=True)


class Replicated:
    """A PostgreSQL instance. `more` has further lines of its configuration."""

    def __init__(self, world: World, address: str | None = ADDRESS, more: str = "", name: str = "orders") -> None:
        self.world, self.cluster, self.lab = world, world.cluster, world.lab
        self.address, self.more, self.name = address, more, name

    def yaml(self) -> str:
        address = f"    address: {self.address}\n" if self.address else ""
        return (f"{self.world.yaml}instances:\n  {self.name}:\n    engine: {{type: postgresql, data: {DATA}}}\n"
                f"    storage: replicated\n{address}{self.more}")

    def begin(self, node: str = "db1") -> "Replicated":
        """Put a database on one node, and wait until Holdfast has replicated it."""
        database.unpack(self.lab[node], DATA)
        self.cluster.apply(self.yaml())
        self.wait_healthy()
        return self

    def members(self, asked: str | None = None) -> dict[str, dict[str, Any]]:
        """Their status by node, as the node `asked` or any other has it."""
        status = self.cluster.status(asked) or {"instances": []}
        return {member["name"].partition("@")[2]: member for instance in status["instances"]
                for member in instance.get("members") or [instance] if member["name"].startswith(f"{self.name}@")}

    def wait_healthy(self, replicas: int | None = None, but: str | None = None, deadline_s: float = DEADLINE_S) -> str:
        """Wait for a primary with so many synchronized replicas (default: all), none on `but`. Returns its node."""
        asked = next(node for node in self.cluster.members() if node != but) if but else None

        def healthy() -> str | None:
            members = self.members(asked)
            online = {node: m["copy"] for node, m in members.items() if m["phase"] == "online" and node != but}
            synchronized = sum(bool(copy["safe"] and copy["streams"]) for copy in online.values()
                               if copy["role"] != "primary")
            enough = synchronized >= (len(members) - 1 if replicas is None else replicas)
            return next((node for node, copy in online.items() if copy["role"] == "primary" and enough), None)
        try:
            return str(wait_until(healthy, deadline_s, "a primary with synchronized replicas"))
        except DeadlineMissed as missed:
            states = {node: (m["phase"], m["reason"]) for node, m in self.members(asked).items()}
            raise DeadlineMissed(f"{missed}: {states}") from None

    def primary(self) -> str:
        return self.wait_healthy(0)

    def sql(self, statement: str, node: str | None = None) -> str:
        """Through the virtual IP address, or on one member."""
        address = self.lab[node].address("public") if node else self.address
        return str(database.sql(self.lab, address, statement, timeout=DEADLINE_S))

    def run(self, *argv: str) -> str:
        return str(self.cluster.run(self.cluster.any_member(), *argv))

    def kill(self, node: str) -> None:
        self.lab[node].run(f"kill -KILL $(head -1 {DATA}/postmaster.pid)")

    @contextmanager
    def rows(self, kind: type[RowClient] = RowClient) -> Iterator[RowClient]:
        """A client that commits through the virtual IP address. No acknowledged row may be lost."""
        rest_ms = self.world.rest_ms if kind is RowClient else 0
        client = kind(self.lab, self.address, self.world.folder, 10, rest_ms=rest_ms)
        try:
            client.wait_rows(30, DEADLINE_S)
            yield client
            client.wait_rows(30, DEADLINE_S)
        except BaseException:
            client.process.kill()
            raise
        found = self.world.checked[self.name] = client.finish()
        expect(found["lost"] == 0 and found["doubled"] == 0, f"no row is lost or doubled: {found}")
