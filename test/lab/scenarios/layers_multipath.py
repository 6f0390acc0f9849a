"""The storage layouts over multipath, with udev."""

from . import layers

CLUSTER = "layers-paths"
ALONE = ("layouts_over_multipath",)     # Beside a second lab, udev can need over 90 s to assemble the devices.


def test_layouts_over_multipath(world):
    world.allow_slow_restarts()     # With several loaded instances, a lab node's daemon can lag by many seconds.
    layers.test_layouts_survive_a_move_and_a_power_cut(world)
    layers.test_layouts_survive_a_frozen_owner(world)
    layers.test_layouts_survive_a_cold_start(world)
