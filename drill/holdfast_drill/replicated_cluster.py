"""The cluster of the replicated soak test, and the checks that follow each fault.

Each node keeps its database and its cluster state on its own loop device. A power cut therefore loses unsynced
writes, the file system can fill up, and a copy of the device is a snapshot of the node.
"""

import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from support.cluster import TOLERANT
from support.replicated import ADDRESS, DEADLINE_S, DISK, YAML, Replicated, ReplicatedWorld
from support.writers import TABLE, Writers
from holdfast_lab import places, wait_until

NODES = ("db1", "db2", "db3")
# The default limits stop a node or server that fails several times an hour. Here one fails every few seconds.
NO_QUARANTINE = "quarantine: {failures: 0}\n"
NO_LIMITS = "    failure: {restarts: unlimited, failovers: unlimited, retry: 2s}\n"
SETTINGS = ("min_wal_size = '32MB'", "max_wal_size = '64MB'")
PAUSE_S = 0.02


class SoakCluster:
    writers: Writers

    def __init__(self, name: str, folder: str, install: str | None, tolerant: bool) -> None:
        self.world = ReplicatedWorld(name, folder, install, len(NODES), YAML)
        self.world.yaml += NO_QUARANTINE + (TOLERANT if tolerant else "")
        self.world.disk_size = "1G"
        self.lab = self.world.lab
        self.orders = Replicated(self.world, more=NO_LIMITS)

    @contextmanager
    def nodes(self) -> Iterator[None]:
        self.world.bring_up(bare=True)
        with self.lab:
            self.writers = Writers(self.lab, PAUSE_S)
            yield

    def create(self) -> None:
        self.world.form_cluster()
        self.orders.begin()
        for name in NODES:
            for statement in (*(f"ALTER SYSTEM SET {setting}" for setting in SETTINGS), "SELECT pg_reload_conf()"):
                self.orders.sql(statement, name)
            self.lab[name].run(["sync", "-f", DISK])
        self.orders.sql(TABLE)

    def _image(self, node: str) -> Path:
        return Path(places.disk_folder(self.lab.name), f"lun{NODES.index(node) + 1}.img")

    def take_snapshot(self, node: str) -> None:
        image = self._image(node)
        self.lab[node].run(f"mountpoint -q {DISK} && fsfreeze --freeze {DISK}")
        try:
            subprocess.run(["cp", "--sparse=always", image, image.with_name("snapshot")], check=True)
        finally:
            self.lab[node].run(["fsfreeze", "--unfreeze", DISK])

    def restore_snapshot(self, node: str) -> None:
        """The node must be off."""
        image = self._image(node)
        subprocess.run(["cp", image.with_name("snapshot"), image], check=True)

    @contextmanager
    def dropping(self, links: list[tuple[str, str]]) -> Iterator[None]:
        """Silently drops the packets of each (sender, receiver). Clients still reach all nodes."""
        for sender, receiver in links:
            self.lab[receiver].run(["nft", "add table ip soak; "
                                    "add chain ip soak input { type filter hook input priority 0; }; "
                                    f"add rule ip soak input ip saddr {self.lab[sender].address()} drop"])
        yield
        for receiver in dict.fromkeys(receiver for _, receiver in links):
            self.lab[receiver].run(["nft", "delete table ip soak"])

    def _converged(self) -> str | None:
        primary = self.orders.wait_healthy()
        self.writers.wait_connected()
        if self.writers.wait_commits(3) != primary:
            return None
        digest = f"SELECT count(*), sum(id) FROM written WHERE id <= {self.writers.commits[-1].row}"
        try:
            same = len({self.orders.sql(digest, node) for node in (*NODES, None)}) == 1
        except RuntimeError:
            return None
        holders = [node for node in NODES if self.lab[node].run(["ip", "-o", "address", "show", "to", ADDRESS]).out]
        return primary if same and holders == [primary] and self.orders.wait_healthy() == primary else None

    def wait_recovered(self) -> str:
        """Waits until the cluster tolerates the next fault, and returns the primary's node."""
        self.world.cluster.wait_members(len(NODES))
        return str(wait_until(self._converged, DEADLINE_S,
                              "all members have the same rows, and only the primary has the address", rest=0))
