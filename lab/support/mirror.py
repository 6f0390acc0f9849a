"""A cluster whose instance is on LVM RAID1 volumes with one leg on each of two arrays."""

from . import database
from .layers import LVM_CONF, SETTINGS, LayersWorld

SECOND_LEG, EMPTY_LUN = 3, 4        # both on array2
# A frozen owner resumes instead of being reset.
TIMINGS = "timings: {token: 3s, patience: 2s, disk_silence: 5s, watchdog: 5min}\n"


class MirrorWorld(LayersWorld):
    names = ("lvm",)

    def expand(self, text: str) -> str:
        for lun in range(1, 5):
            text = text.replace(f"$LUN{lun}", self.lab.device(lun))
        return text

    def _lab_up(self) -> None:
        self.lab.up(self.size, luns=2, lun_size="320M", install=self.install, paths=self.paths, arrays=2)

    def _create_storage(self) -> None:
        self.yaml = TIMINGS + "".join(line for line in self.yaml.splitlines(True)
                                      if not line.startswith(("fencing:", "timings:")))
        for node in self.lab.nodes:
            node.put(LVM_CONF, "/etc/lvm/lvm.conf")
        self.shell("db1", """vgcreate vg-lvm $LUN3 $LUN1 $LUN4
                             lvcreate --type raid1 --nosync -n data -L 64m vg-lvm $LUN1 $LUN3
                             lvcreate --type raid1 --nosync -n wal -L 96m vg-lvm $LUN1 $LUN3
                             fill /dev/vg-lvm/data /dev/vg-lvm/wal; vgchange -an vg-lvm""",
                   database.archive(SETTINGS, self.lab.has_systemd))

    def hide(self, node: str, array: str, hidden: bool = True) -> None:
        """Disconnects one node from one array."""
        for path in range(self.paths):
            portal = f"10.77.{2 + path}.{3 if array == 'array2' else 2}"
            self.shell(node, f"ip route {'add' if hidden else 'del'} blackhole {portal}")

    def legs(self, node: str) -> list[str]:
        """A letter for each leg of each volume: A is synchronized, a is resynchronizing, D has failed."""
        return [line.split()[6] for line in self.shell(node, "dmsetup status").splitlines() if " raid1 " in line]
