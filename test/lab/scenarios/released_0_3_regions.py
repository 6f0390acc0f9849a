"""Release 0.3.0 creates a primary and a standby cluster. The regions are upgraded in turn while a client commits."""

from support import rolling
from support.replicated import DEADLINE_S
from support.world import expect, wait_until

from .regions import _file_numbers, _mark
from .regions_split import _promote

CLUSTER = "released-regions"
RELEASE = "b1d1cc3e"


def _expect_replication(client, source, standby, table):
    primary, leader = source.wait_primary(), standby.wait_standby()
    client.wait_rows(30)
    _mark(source, primary, standby, table)
    shown = wait_until(lambda: standby.sql(leader, "SHOW primary_conninfo"), DEADLINE_S, "the leader has a source")
    expect("sslmode=verify-full" in shown, f"the leader verifies the primary: {shown}")


def _upgrade(world, upgrade, client, region):
    """East is the primary region."""
    for node in region.nodes:
        rolling.turn(world, node, upgrade.install, region)
        _expect_replication(client, world.east, world.west, f"upgraded_{node}")
        upgrade.verify(node)


def _switch_over(upgrade, client, old, new, table):
    restarted = old.wait_primary(), new.wait_standby()
    old.holdfast("demote", "orders", "--switchover")
    _expect_replication(client, new, old, table)
    upgrade.verify(*restarted)


def test_release_0_3_with_a_standby_cluster_is_upgraded(world):
    upgrade = rolling.Upgrade(world, RELEASE)
    world.form_cluster()
    world.begin()
    east, west = world.east, world.west
    upgrade.verify()
    files = _file_numbers(world, east) + _file_numbers(world, west)
    with world.rows() as client:
        _upgrade(world, upgrade, client, west)
        _switch_over(upgrade, client, east, west, "old_standby")
        _switch_over(upgrade, client, west, east, "new_standby")
        _upgrade(world, upgrade, client, east)
        _switch_over(upgrade, client, east, west, "upgraded")
    expect(files == _file_numbers(world, east) + _file_numbers(world, west), "no member was copied again")


def test_release_0_3_region_is_replaced_and_replaces(world):
    """East stays on the release. Each region is promoted behind a cut link, and the other one must then stop."""
    upgrade = rolling.Upgrade(world, RELEASE)
    world.form_cluster()
    world.begin()
    for node in world.west.nodes:
        rolling.turn(world, node, upgrade.install, world.west)
        world.west.wait_standby()
    for old, new in ((world.east, world.west), (world.west, world.east)):
        _mark(old, old.wait_primary(), new, f"from_{old.name}")
        with world.cut_link():
            _promote(new)
            new.wait_primary()
        old.wait_retained()
        old.holdfast("recopy", "orders", "--yes")
        old.wait_standby()
