"""Worlds of native nodes. These have no reservations: the lab's power switch fences."""

from concurrent.futures import ThreadPoolExecutor

from . import REPOSITORY
from .evidence import keep
from .world import RESTORE_S, World, wait_until

YAML = REPOSITORY / "test/lab/native.yaml"
SWITCH = "/etc/holdfast/switch.conf"
FENCING = f"fencing: [{{agent: fence_lab, options_file: {SWITCH}}}]\n"
DISKS = 6


def connect_switch(world: World) -> None:
    switch = "".join(f"[{node.name}]\nplug={node.name}\n" for node in world.lab.nodes)
    for node in world.lab.nodes:
        node.put(switch, SWITCH, 0o600)


class QuickWorld(World):
    """The usual one, with its two instances, for a fraction of the processors' time."""

    def _lab_up(self) -> None:
        self.yaml = FENCING + self.yaml
        self.lab.up(self.size, install=self.install, on_host=True)
        connect_switch(self)


class NativeWorld(World):
    """Each scenario states its own instances. Good: all nodes are members and in service, and there is none."""

    disk_size = "512M"

    def equip(self) -> None:
        """What the nodes need beyond Holdfast; it is done while the cluster forms."""

    def bring_up(self, bare: bool = False) -> None:
        self.lab.up(self.size, luns=DISKS, lun_size=self.disk_size, install=self.install, on_host=True)
        try:
            connect_switch(self)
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
