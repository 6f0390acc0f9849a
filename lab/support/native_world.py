"""A world of three native nodes, in which each scenario states its own instances.

Good: all nodes are members and in service, and there is no instance.
"""

from concurrent.futures import ThreadPoolExecutor

from . import REPOSITORY
from .evidence import keep
from .world import RESTORE_S, World, wait_until

YAML = REPOSITORY / "test/lab/native.yaml"
DISKS = 6


class NativeWorld(World):
    disk_size = "512M"

    def equip(self) -> None:
        """What the nodes need beyond Holdfast; it is done while the cluster forms."""

    def bring_up(self, bare: bool = False) -> None:
        self.lab.up(self.size, luns=DISKS, lun_size=self.disk_size, install=self.install, on_host=True)
        try:
            switch = "".join(f"[{node.name}]\nplug={node.name}\n" for node in self.lab.nodes)
            for node in self.lab.nodes:
                node.put(switch, "/etc/holdfast/switch.conf", 0o600)
            with ThreadPoolExecutor() as side_by_side:
                formed = side_by_side.submit(self.cluster.init)
                self.equip()
                formed.result()
        except BaseException:
            keep(self.lab, "bring-up")
            self.lab.down()
            raise

    def restore(self) -> None:
        for lun in range(1, DISKS + 1):
            self.lab.renew(lun)
        if not self._looks_whole():
            self._power_and_networks()
            self.cluster.wait_members(self.size, RESTORE_S)
        status = wait_until(self.cluster.status, RESTORE_S, "a member that answers")
        for node in status["nodes"]:
            if node["drained"]:
                self.cluster.run("db1", "resume", node["name"])
        for instance in status["instances"]:
            self.cluster.attempt("db1", "offline", instance["name"], "--yes")
        for instance in status["instances"]:
            self.cluster.wait_phase(instance["name"], "offline", deadline_s=RESTORE_S)
        self.cluster.apply(self.yaml)
