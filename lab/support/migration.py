"""Two nodes with a database on LVM and an encrypted partition, in a cluster that has no instance yet."""

from .evidence import keep
from .layers import LayersWorld


class MigrationWorld(LayersWorld):
    names = ("lvm",)

    def bring_up(self, bare: bool = False) -> None:
        self._lab_up()
        try:
            self._create_storage()
            self.shell("db1", "encrypt $LUN4-part2 new; cryptsetup close new")
            self.cluster.init()
        except BaseException:
            keep(self.lab, "bring-up")
            self.lab.down()
            raise
