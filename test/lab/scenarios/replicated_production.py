"""`holdfast validate` leads from a new replicated instance to one with everything that production needs."""

import json
import sys
import tempfile
from contextlib import contextmanager
from pathlib import Path

from support import REPOSITORY, faults, rolling
from support.marks import FOLDER, Shipped
from support.mysqld import Mysqld
from support.production import HOST
from support.readiness import KEY, distribute_key, validate, wait_ready
from support.replicated import ADDRESS, DATA, DEADLINE_S, Replicated
from support.tls import Authority, Secured
from support.world import expect, wait_until

CLUSTER = "replicated"
CA = "/etc/holdfast/ca.crt"
READER = "10.77.0.101"


def _wait_missing(world, *codes):
    """Check IDs are ignored, because native nodes share the host's services and settings."""
    def reached():
        missing = validate(world)["readiness"]["missing"]
        return [item["code"] for item in missing if "." not in item["code"]] == list(codes)
    wait_until(reached, DEADLINE_S, f"validate lists {codes} as missing")


def test_replicated_production(world):
    Shipped(world).mount()
    orders = Replicated(world, more="    tls: on\n").begin()
    _wait_missing(world, "tls", "backups", "alerts")
    checks = {check["id"]: check for check in validate(world)["checks"]}
    expect(not checks["storage.size"]["applies"], "a check of shared disks does not apply")
    for name in ("engine.settings", "engine.data-version"):
        expect(checks[name]["result"] == "pass", f"the check runs on every member: {checks[name]}")

    orders.more = ("    tls: required\n    backup: folder\nalerts: {command: /bin/true}\n"
                   f"backup:\n  folder: {FOLDER}\n")
    world.cluster.apply(orders.yaml(), "db1", "--yes")
    world.cluster.run("db1", "restart", "orders", timeout=2 * DEADLINE_S)
    _wait_missing(world, "backup-encryption", "alerts")
    world.cluster.run("db3", "alerts", "test")
    _wait_missing(world, "backup-encryption")

    distribute_key(world)
    world.cluster.apply(f"{orders.yaml()}  encryption_key: {KEY}\n", "db1", "--yes")
    _wait_missing(world)
    primary = orders.wait_healthy()
    world.in_node(primary, f"sed -i '/^host all all 10/s/trust/scram-sha-256/' {DATA}/pg_hba.conf")
    Secured(world, "postgresql").admin(primary, "SELECT pg_reload_conf()")
    wait_ready(world)
    left = world.in_node("db1", f"find {FOLDER} -name '.validate.*'").out
    expect(not left, f"the test files are deleted: {left}")


def test_replicated_production_mariadb(world):
    """The server has skip_name_resolve, and the only account for clients is for another subnet."""
    Shipped(world).mount()
    distribute_key(world)
    orders = Mysqld(world, "mariadb", "    tls: required\n    backup: folder\nalerts: {command: /bin/true}\n"
                                      f"backup:\n  folder: {FOLDER}\n  encryption_key: {KEY}\n").begin()
    orders.admin(orders.primary(), "DROP USER app")
    orders.wait_equal()
    seen = _wait_check(world, "engine.access", "warning")
    expect(all("admits no client" in one["text"] for one in seen), f"Holdfast's accounts do not count: {seen}")
    orders.admin(orders.primary(), "CREATE USER app@'10.0.0.%' IDENTIFIED BY 'secret'")
    world.cluster.run("db1", "alerts", "test")
    wait_ready(world)


def _wait_check(world, name, result):
    """Returns the findings with that result. A warning must block the verdict."""
    last = {}

    def reached():
        last.update(validate(world))
        check, = (check for check in last["checks"] if check["id"] == name)
        print(f"  {name}: {[one['text'] for one in check['seen'] if one['result'] != 'pass']}", flush=True)
        return check["result"] == result and [one for one in check["seen"] if one["result"] == result]
    seen = wait_until(reached, DEADLINE_S, f"{name} is {result}")
    codes = [item["code"] for item in last["readiness"]["missing"]]
    expect((name in codes) == (result == "warning"), f"the verdict agrees with {name}: {codes}")
    return seen


def _alerts_missing(world):
    return [item["text"] for item in validate(world)["readiness"]["missing"] if item["code"] == "alerts"]


@contextmanager
def _webhook(world):
    """Yields its URL and its directory."""
    with tempfile.TemporaryDirectory(dir=world.folder) as name:
        folder = Path(name)
        receiver = world.lab.client_popen([sys.executable, "-IS", REPOSITORY / "test/alerts/receiver.py", HOST, "0",
                                           name])
        try:
            wait_until((folder / "port").exists, DEADLINE_S, "the webhook listens")
            yield f"http://{HOST}:{(folder / 'port').read_text()}", folder
        finally:
            receiver.kill()
            receiver.wait()


def _wrong_authority(world, node):
    """The node's CA file is another one for `validate`, as it would be for a client that copies it."""
    with tempfile.TemporaryDirectory(dir=world.folder) as folder:
        world.lab[node].put(Authority(folder).file.read_text(), "/run/other.crt", 0o644)
    world.in_node(node, f"mount --bind /run/other.crt {CA}")
    try:
        seen = _wait_check(world, "engine.connection", "warning")
    finally:
        world.in_node(node, f"umount {CA}")
    expect({one["node"] for one in seen} == {node} and "certificate" in seen[0]["text"], f"it is rejected: {seen}")


def test_replicated_open_database(world):
    orders = Secured(world, "postgresql")
    world.lab["db1"].put(orders.configure(f"tls: required\nreplicas: {{reader_address: {READER}}}"), "/root/new.yaml")
    world.cluster.run("db1", "create", "orders", "/root/new.yaml", "--database", "shop", "--user", "app",
                      timeout=DEADLINE_S)
    primary = orders.wait_healthy()
    replica = next(node for node in orders.members() if node != primary)
    seen = _wait_check(world, "engine.connection", "pass")
    expect(len(seen) == 6 and all("verified" in one["text"] for one in seen), f"each node tries both addresses: {seen}")
    expect(len(_wait_check(world, "engine.access", "pass")) == 3, "Holdfast's own rules pass on each member")

    def set_method(node, old, new):
        world.in_node(node, f"sed -i 's,{old},{new},' {DATA}/pg_hba.conf")
    set_method(primary, "samenet scram-sha-256", "0.0.0.0/0 trust")
    orders.admin(primary, "SELECT pg_reload_conf()")
    seen = _wait_check(world, "engine.access", "warning")
    expect(any("0.0.0.0 trust" in one["text"] for one in seen), f"the rule is named: {seen}")
    set_method(primary, "0.0.0.0/0 trust", "samenet scram-sha-256")
    seen = _wait_check(world, "engine.access", "warning")
    expect(any(f"logged in at {ADDRESS}" in one["text"] for one in seen), f"the rule is still in force: {seen}")
    orders.admin(primary, "SELECT pg_reload_conf()")
    _wait_check(world, "engine.access", "pass")

    world.in_node(primary, f"sed -i '/^host all all /s/^/#off /' {DATA}/pg_hba.conf")
    orders.admin(primary, "SELECT pg_reload_conf()")
    wait_until(lambda: any("admits no client" in one["text"] for one in _wait_check(world, "engine.access", "warning")),
               DEADLINE_S, "Holdfast's own rules do not count as rules for clients")
    world.in_node(primary, f"sed -i 's/^#off //' {DATA}/pg_hba.conf")
    orders.admin(primary, "SELECT pg_reload_conf()")
    _wait_check(world, "engine.access", "pass")

    with faults.filtered(world.lab, primary, f"ip daddr {ADDRESS} tcp dport 5432 reject with tcp reset"):
        seen = _wait_check(world, "engine.connection", "warning")
    expect(all("refused" in one["text"] for one in seen), f"the connection is refused: {seen}")
    _wrong_authority(world, replica)

    world.cluster.run("db1", "move", "orders", replica, timeout=DEADLINE_S)
    replica = primary
    orders.wait_healthy()
    world.cluster.run("db1", "recopy", f"orders@{replica}", "--yes", timeout=DEADLINE_S)
    orders.wait_healthy()
    for name in ("engine.access", "engine.connection"):
        _wait_check(world, name, "pass")
    world.cluster.run("db1", "offline", f"orders@{replica}", "--yes")
    seen = _wait_check(world, "engine.access", "not-run")
    expect([one["node"] for one in seen] == [replica], f"a stopped member does not pass: {seen}")


def test_replicated_dead_alerts(world):
    with _webhook(world) as (url, folder):
        world.cluster.apply(f"{world.yaml}alerts: {{webhook: '{url}/first'}}\n")
        wait_until(lambda: any("not tested" in text for text in _alerts_missing(world)), DEADLINE_S, "no test yet")
        world.cluster.run("db1", "alerts", "test")
        wait_until(lambda: not _alerts_missing(world), DEADLINE_S, "a test is enough")

        (folder / "answer").write_text("404")
        expect(world.cluster.attempt("db3", "alerts", "test").rc == 1, "the test fails")
        (folder / "answer").unlink()
        expect(any("db3" in text and "404" in text for text in _alerts_missing(world)), "db2 knows of the failure")
        for node in ("db3", "db2"):
            rolling.restart(world, node)
        wait_until(lambda: any("404" in text for text in _alerts_missing(world)), DEADLINE_S, "it outlives restarts")
        world.cluster.run("db3", "alerts", "test")
        wait_until(lambda: not _alerts_missing(world), DEADLINE_S, "a later success clears it")

        world.cluster.apply(f"{world.yaml}alerts: {{webhook: '{url}/second'}}\n")
        wait_until(lambda: any("not tested" in text for text in _alerts_missing(world)), DEADLINE_S,
                   "a changed destination is untested")

        world.cluster.run("db1", "alerts", "test")
        (folder / "answer").write_text("500")
        world.lab.power_off("db3")
        wait_until(lambda: any("500" in text for text in _alerts_missing(world)), DEADLINE_S, "a delivery fails")
        (folder / "answer").unlink()
        wait_until(lambda: not _alerts_missing(world), DEADLINE_S, "the alert is delivered")
        unchecked = [item for item in validate(world)["readiness"]["missing"] if item["code"] == "not-checked"]
        expect(len(unchecked) == 1 and "db3" in unchecked[0]["text"], f"db3 is named once: {unchecked}")
        codes = [json.loads(line)["body"]["code"] for line in (folder / "taken").read_text().splitlines()]
        expect(codes.count("test") == 3, f"validate sends no test alert: {codes}")


def _open_account(world, server, address):
    """Mysqld has the account `app` without a password."""
    orders = Mysqld(world, server, "    tls: required\n    owners: {possible: [db1, db2]}\n", address).begin()
    primary = orders.wait_healthy()
    seen = _wait_check(world, "engine.connection", "pass")
    expect(len(seen) == (1 if address else 2), f"each address is tried once: {seen}")
    seen = _wait_check(world, "engine.access", "warning")
    expect([(one["node"], "'app'@'%'" in one["text"]) for one in seen] == [("db1", True), ("db2", True)],
           f"only that account is reported, on each member: {seen}")
    orders.admin(primary, "ALTER USER app IDENTIFIED BY 'secret'; CREATE USER ''@'10.9.%' IDENTIFIED BY 'secret'")
    orders.wait_equal()
    seen = _wait_check(world, "engine.access", "warning")
    expect(all("DROP USER ''@'10.9.%'" in one["text"] for one in seen), f"an anonymous account is reported: {seen}")
    orders.admin(primary, "DROP USER ''@'10.9.%'")
    _wait_check(world, "engine.access", "pass")
    orders.admin(primary, "ALTER USER app ACCOUNT LOCK")
    seen = _wait_check(world, "engine.access", "warning")
    expect(all("admits no client" in one["text"] for one in seen), f"no account for clients is left: {seen}")
    _wrong_authority(world, primary)


def test_replicated_open_account_mariadb(world):
    _open_account(world, "mariadb", None)


def test_replicated_open_account_mysql(world):
    _open_account(world, "mysql-8.4", ADDRESS)
