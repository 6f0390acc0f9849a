"""LVM and LUKS on nodes with systemd and udev."""

from . import layers

CLUSTER = "layers-systemd"
# See layers.py for the first. In the second, an owner whose daemon is starved while a node joins stops its instances.
ALONE = ("systemd_volume_group_changes_online", "systemd_layouts_survive_faults")


def test_systemd_does_not_activate_volumes_at_boot(world):
    """holdfastd is disabled for this boot, because it would deactivate them."""
    world.move("db1", *world.names)
    world.shell("db2", "systemctl disable holdfastd; sync")
    world.lab.power_off("db2")
    world.lab.power_on("db2")
    world.shell("db2", """until [ -e /run/lvm/vgs_online/vg-lvm ]; do sleep 0.2; done; udevadm settle
                          while systemctl -q is-active 'lvm-activate-*'; do sleep 0.2; done
                          test ! -e /dev/mapper/vg--lvm-data; test ! -e /dev/mapper/below-wal
                          systemctl enable --now holdfastd""")
    world.restore()


def test_systemd_layouts_survive_faults(world):
    layers.test_layouts_survive_a_move_and_a_power_cut(world)
    layers.test_layouts_survive_a_frozen_owner(world)
    layers.test_layouts_survive_a_cold_start(world)


def test_systemd_volume_group_changes_online(world):
    layers.test_volume_group_changes_online(world)
