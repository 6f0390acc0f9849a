"""Services that run where an instance runs: kept up, and with `failover` a reason to go elsewhere."""

from support.answers import history_end, records
from support.world import expect, wait_until

CLUSTER = "quick"
SOON_S = 60
MOVED_S = 120              # three ends in a row, with their pauses
OWNERS = "    owners: {preferred: [db1, db3]}\n"
COMPANIONS = """    companions:
      - {unit: jobs.service, failover: true}
      - {unit: exporter.service}
"""
DEFINITION = "exec /usr/bin/sleep {seconds}\nrestart no\n"
UNITS = {"jobs": 100001, "exporter": 100002}


def _install(world):
    for node in world.lab.nodes:
        for unit, seconds in UNITS.items():
            node.put(DEFINITION.format(seconds=seconds), f"/etc/lab/services/{unit}")
            node.put(f"[Service]\nExecStart=/usr/bin/sleep {seconds}\n", f"/etc/systemd/system/{unit}.service")


def _wait_runs(world, node, unit, but=0):
    return wait_until(lambda: world.pid(node, unit) not in (0, but) and world.pid(node, unit), SOON_S,
                      f"{unit} runs on {node}")


def _codes(world, since):
    return [r["reason"]["code"] for r in records(world, "db1", since, instance="msgbox") if r["reason"]]


def _up(world, unit):
    instance = world.cluster.instance("msgbox")
    return {c["unit"]: c["up"] for c in instance["companions"]}[f"{unit}.service"]


def test_companions(world):
    """One that is killed comes back; one that matters and keeps failing moves the instance."""
    _install(world)
    since = history_end(world)
    with world.rows("msgbox"):
        world.cluster.apply(world.yaml.replace(OWNERS, OWNERS + COMPANIONS, 1))
        engine = world.cluster.postmaster("msgbox")
        first = _wait_runs(world, "db1", "exporter")
        _wait_runs(world, "db1", "jobs")
        wait_until(lambda: _up(world, "exporter"), SOON_S, "status says that it runs")

        world.in_node("db1", ["kill", "-9", str(first)])
        _wait_runs(world, "db1", "exporter", first)
        wait_until(lambda: {"companion-ended", "companion-back"} <= set(_codes(world, since)), SOON_S,
                   "history has its end and its return")
        expect(world.cluster.postmaster("msgbox") == engine, "the engine is the same")

        world.node("db1").put("exec /usr/bin/false\nrestart no\n", "/etc/lab/services/exporter")
        world.in_node("db1", ["kill", "-9", str(world.pid("db1", "exporter"))])
        wait_until(lambda: _up(world, "exporter") is False, SOON_S, "status says that it does not run")
        wait_until(lambda: any(w["code"] == "companion-down" for w in world.cluster.status("db1")["warnings"]),
                   SOON_S, "status warns of it")

        world.node("db1").put("exec /usr/bin/false\nrestart no\n", "/etc/lab/services/jobs")
        world.in_node("db1", ["kill", "-9", str(world.pid("db1", "jobs"))])
        world.cluster.wait_online("msgbox", "db3", MOVED_S)
        expect("companion-fails" in _codes(world, since), "history says why")
        for unit in UNITS:
            _wait_runs(world, "db3", unit)
            expect(world.pid("db1", unit) == 0, f"{unit} does not run on db1 any more")

        world.cluster.apply(world.yaml)          # taken out of the file
        for unit in UNITS:
            wait_until(lambda u=unit: world.pid("db3", u) == 0, SOON_S, f"{unit} is stopped")
