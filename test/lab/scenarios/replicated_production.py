"""`holdfast validate` leads from a new replicated instance to one with everything that production needs."""

import json

from support.marks import FOLDER, Shipped
from support.replicated import DEADLINE_S, Replicated
from support.world import expect, wait_until

CLUSTER = "replicated"
KEY = "/etc/holdfast/backup.key"


def _validate(world):
    return json.loads(world.cluster.attempt("db2", "validate", "--json", timeout=DEADLINE_S).out)


def _wait_missing(world, *codes):
    """Check IDs are ignored, because native nodes share the host's services and settings."""
    def reached():
        missing = _validate(world)["readiness"]["missing"]
        return [item["code"] for item in missing if "." not in item["code"]] == list(codes)
    wait_until(reached, DEADLINE_S, f"validate lists {codes} as missing")


def test_replicated_production(world):
    Shipped(world).mount()
    orders = Replicated(world, more="    tls: on\n").begin()
    _wait_missing(world, "tls", "backups", "alerts")
    checks = {check["id"]: check for check in _validate(world)["checks"]}
    expect(not checks["storage.size"]["applies"], "a check of shared disks does not apply")
    for name in ("engine.settings", "engine.data-version"):
        expect(checks[name]["result"] == "pass", f"the check runs on every member: {checks[name]}")

    orders.more = ("    tls: required\n    backup: folder\nalerts: {command: /bin/true}\n"
                   f"backup:\n  folder: {FOLDER}\n")
    world.cluster.apply(orders.yaml(), "db1", "--yes")
    world.cluster.run("db1", "restart", "orders", timeout=2 * DEADLINE_S)
    _wait_missing(world, "backup-encryption")

    key = world.in_node("db1", "age-keygen").out
    for node in world.lab.nodes:
        node.put(key, KEY, 0o600)
    world.cluster.apply(f"{orders.yaml()}  encryption_key: {KEY}\n", "db1", "--yes")
    _wait_missing(world)
