"""recovery.within: the limit comes with the load, is given back, and does not travel with the disk."""

from support.machines import be_itself, pretend
from support.world import PATIENT, expect, wait_until

CLUSTER = "quick"
SOON_S = 60
ADDRESS = "    address: 10.77.0.101\n"
SEGMENT = "SELECT pg_logical_emit_message(true, 'x', 'x'); SELECT pg_switch_wal();"
SLOW = """  slow:
    engine: {type: ocf, agent: heartbeat/Delay, settings: {startdelay: 4, stopdelay: 0, mondelay: 0}}
    owners: {preferred: [db1]}
"""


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
        wait_until(lambda: "within: 1s" in world.cluster.run("db3", "export"), SOON_S, "export has it")
        _write_until_limited(world)
        wait_until(lambda: _target(world)["by"] == "settings", SOON_S, "another node shows the means")
        expect("max_wal_size" in world.cluster.run("db2", "status"), "so does its text")
        expect(world.sql("main", "SHOW max_wal_size") == "1GB", "an idle instance is left alone")

        _state(world, "unlimited")
        wait_until(lambda: _limit(world) == "1GB", SOON_S, "its own setting is given back")
        wait_until(lambda: _target(world) is None, SOON_S, "there is no target")

        _state(world, "1s")
        _write_until_limited(world)
        world.lab.power_off("db1")
        world.cluster.wait_online("msgbox", "db3")
        found = world.in_node("db3", "grep -l '^ *max_wal_size *=.*MB' /srv/msgbox/data/*.conf", check=False)
        expect(found.rc == 1, f"nothing of the limit is on the disk: {found}")
        expect(_limit(world) == "1GB", "the next owner begins without one")


def test_recovery_time_is_calculated_before_a_failure(world):
    def calculation():
        return (world.cluster.instance("msgbox", "db1")["recovery"] or {}).get("calculation") or {}

    _state(world, "unlimited")
    world.sql("msgbox", "CREATE TABLE pages WITH (fillfactor = 10) AS SELECT generate_series(1, 132000)")
    world.sql("msgbox", "CHECKPOINT")
    wait_until(lambda: (world.cluster.instance("msgbox", "db1")["recovery"] or {}).get("log_bytes", 1e9) < 1e6, SOON_S,
               "the probe has seen the checkpoint")
    world.sql("msgbox", "DELETE FROM pages")
    wait_until(lambda: calculation().get("write_bytes", 0) > 10e6, SOON_S, "the changed pages are counted")
    expect(calculation()["scattered_write_bytes_per_s"] > 0, "the storage is measured")
    _state(world, "1s")
    wait_until(lambda: _target(world) and _target(world)["kept"] is not None, SOON_S, "the target is evaluated")
    expect(not world.cluster.instance("msgbox", "db2")["recovery_assumed"], "the estimate is not marked as assumed")
    world.sql("msgbox", "DROP TABLE pages")


def test_recovery_time_beside_a_patient_neighbour(world):
    """One without a disk takes long to start; without heartbeats, as under a power switch, all wait for all."""
    def waits_for_slow():
        expected = world.cluster.instance("msgbox", "db1")["recovery"]
        return expected and expected["detect_ms"] > (world.cluster.instance("slow", "db1")["patience_ms"] or 0) > 3000

    def bounded():
        slow = world.cluster.instance("slow", "db1")
        return slow["patience"] and slow["patience"]["ground"] == "bounded" and slow["patience_ms"] <= 1000

    text = PATIENT.replace("{", "{heartbeat: 0s, ") + world.yaml
    world.cluster.apply(text)
    try:
        pretend(world.node("db1"), virtual=True)
        world.cluster.wait_members(3)
        world.in_node("db1", "mkdir -p /run/resource-agents")      # as systemd-tmpfiles would
        world.cluster.apply(text + SLOW)
        world.cluster.wait_online("slow", "db1", SOON_S)
        wait_until(waits_for_slow, SOON_S, "what msgbox expects has the patience of its neighbour")
        world.cluster.apply(text.replace(ADDRESS, ADDRESS + "    recovery: 2s\n", 1) + SLOW)
        wait_until(bounded, SOON_S, "a stated time bounds that patience")
        world.cluster.run("db2", "offline", "slow", "--yes")
    finally:
        be_itself(world.node("db1"))
        world.cluster.wait_members(3)
