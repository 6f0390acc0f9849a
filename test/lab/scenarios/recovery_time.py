"""recovery.within: the limit comes with the load, is given back, and does not travel with the disk."""

from support.world import expect, wait_until

CLUSTER = "quick"
SOON_S = 60
ADDRESS = "    address: 10.77.0.101\n"
SEGMENT = "SELECT pg_logical_emit_message(true, 'x', 'x'); SELECT pg_switch_wal();"


def _state(world, within):
    more = f"    recovery: {{within: {within}}}\n    health: {{timeout: 9s}}\n"
    world.cluster.apply(world.yaml.replace(ADDRESS, ADDRESS + more, 1))


def _target(world):
    return world.cluster.instance("msgbox", "db2")["recovery_target"]


def _limit(world):
    return world.sql("msgbox", "SHOW max_wal_size")


def _write_until_limited(world):
    def limited():
        if _limit(world) != "1GB":
            return True
        if int(world.sql("msgbox", "SELECT pg_current_wal_lsn() - redo_lsn FROM pg_control_checkpoint()")) < 40e6:
            world.sql("msgbox", SEGMENT)
        return False
    wait_until(limited, SOON_S, "max_wal_size is lowered")


def test_recovery_time(world):
    """Told on a node that is not the owner."""
    with world.rows("msgbox"):
        _state(world, "1s")
        expect("within: 1s" in world.cluster.run("db3", "export"), "export has it")
        _write_until_limited(world)
        wait_until(lambda: _target(world)["by"] == "settings", SOON_S, "another node shows the means")
        expect("max_wal_size" in world.cluster.run("db2", "status"), "so does its text")
        expect(world.sql("main", "SHOW max_wal_size") == "1GB", "an idle instance is left alone")

        _state(world, "unlimited")
        wait_until(lambda: _limit(world) == "1GB", SOON_S, "its own setting is given back")
        expect(_target(world) is None, "there is no target")

        _state(world, "1s")
        _write_until_limited(world)
        world.lab.power_off("db1")
        world.cluster.wait_online("msgbox", "db3")
        found = world.in_node("db3", "grep -l '^ *max_wal_size *=.*MB' /srv/msgbox/data/*.conf", check=False)
        expect(found.rc == 1, f"nothing of the limit is on the disk: {found}")
        expect(_limit(world) == "1GB", "the next owner begins without one")
