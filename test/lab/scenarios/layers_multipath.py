"""The storage layouts over multipath, with udev."""

from . import layers

CLUSTER = "layers-paths"


def test_layouts_over_multipath(world):
    layers.test_layouts_survive_a_move_and_a_power_cut(world)
    layers.test_layouts_survive_a_frozen_owner(world)
    layers.test_layouts_survive_a_cold_start(world)
