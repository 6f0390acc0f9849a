"""The rolling upgrade of three members: MySQL 8.0 to 8.4, and MariaDB 10.11 to 11.8."""

import json
from pathlib import Path

from support.marks import FOLDER, Shipped, refused
from support.mysqld import Mysqld, bindir
from support.replicated import DATA, DEADLINE_S, DISK
from support.world import expect, wait_until

CLUSTER = "replicated"
NODES = ("db1", "db2", "db3")
RUN_S = 400
PACKAGES = f"{DISK}/server"         # a link that stands for packages which are replaced in place
BACKED_UP = f"    ship: folder\nshipping: {{folder: {FOLDER}}}\n"


def _series(orders, node):
    return orders.attempt(node, "SELECT SUBSTRING_INDEX(@@version, '.', 2)").out.strip()


def _promotions(orders):
    return orders.members("db3")["db3"]["copy"]["promotions"]


def _operation(orders):
    return next(iter(orders.cluster.ask("db3", "operation", "list")["operations"]), {"id": 0, "state": None})


def _launch_and_kill(orders, *argv):
    before = _operation(orders)["id"]
    script = 'setsid holdfast "$@" --yes </dev/null >/tmp/launched 2>&1 & echo $!'
    pid = orders.world.in_node("db3", ["sh", "-c", script, "sh", *argv]).out.strip()
    wait_until(lambda: _operation(orders)["id"] > before
               or orders.world.in_node("db3", f"kill -0 {pid}", check=False).rc,
               DEADLINE_S, "the command starts an operation or ends")
    expect(_operation(orders)["id"] > before, f"it starts: {orders.world.in_node('db3', 'cat /tmp/launched').out}")
    orders.world.in_node("db3", f"kill -KILL {pid}")


def _await_done(orders):
    ended = wait_until(lambda: (one := _operation(orders))["state"] != "running" and one, RUN_S, "the operation ends")
    expect(ended["kind"] == "upgrade" and {step["state"] for step in ended["steps"]} == {"done"},
           f"every step succeeds: {ended}")


def _expect_upgraded(orders, series):
    orders.wait_healthy()
    found = {node: _series(orders, node) for node in NODES}
    expect(set(found.values()) == {series}, f"every member runs {series}: {found}")
    orders.wait_equal("hf.t, hf.hf_rows")
    for node in NODES if orders.kind == "mariadb" else ():
        record = orders.world.in_node(node, f"cat {DATA}/mariadb_upgrade_info").out
        expect(record.startswith(series), f"mariadb-upgrade has run on {node}: {record}")
    report = orders.cluster.attempt("db3", "validate", "--only", "engine", timeout=DEADLINE_S)
    expect(report.rc == 0 and "and the server has version" not in report.out, f"validate passes: {report.out}")


def _settle(orders):
    """Returns the warning codes of the healthy instance."""
    orders.wait_healthy()
    return {one["code"] for one in orders.cluster.status("db3")["warnings"]}


def _upgrade_without_terminal(orders, series, server):
    """Begins with a restore point, as docs/how-to/upgrade-database.md does."""
    orders.run("restore-point", "before-upgrade")
    command = ("upgrade", "orders", "--to", series, "--bindir", bindir(server))
    plan = json.loads(orders.cluster.run("db3", *command, "--dry-run", "--json"))
    expect(plan["would_change"] and len(plan["instances"][0]["outdated"]) == 3, f"the plan has all members: {plan}")
    expect(bindir(server) not in orders.run("export"), "the checks change nothing")
    known, first, promotions = _settle(orders), orders.primary(), _promotions(orders)
    for node in NODES:
        orders.mark_data(node)
    with orders.writing():
        _launch_and_kill(orders, *command)
        _await_done(orders)
    expect(_promotions(orders) == promotions + 1 and orders.primary() != first, "there is exactly one switchover")
    expect(all(orders.has_marked_data(node) for node in NODES), "no member needs a full copy")
    _expect_upgraded(orders, series)
    wait_until(lambda: _settle(orders) <= known, DEADLINE_S / 2, "the upgrade leaves no warning")
    report = json.loads(orders.cluster.run("db3", *command, "--yes", "--json"))
    expect(report["instances"][0]["resumed"], f"the same command reports the finished operation: {report}")
    expect(not json.loads(orders.cluster.run("db3", *command, "--json"))["changed"], "then nothing is left to do")
    recorded = [json.loads(path.read_text()).get("bindir") for path in orders.backups.glob("orders/base/*/*.json")]
    expect(bindir(server) in recorded, f"a base backup names the new server: {recorded}")


def _begin_with_backups(orders):
    shipped = Shipped(orders.world)
    shipped.mount()
    orders.backups = shipped.home
    orders.begin()
    shipped.wait_based()


def _set(orders, setting):
    orders.engine = orders.engine.replace("settings: {", f"settings: {{{setting}, ")
    orders.cluster.apply(orders.yaml(), "db1", "--yes")


def _refuse_unfit_mysql(orders):
    world, primary, replica = orders.world, orders.primary(), orders.replicas()[0]
    command = ("upgrade", "orders", "--to", "8.4", "--yes", "--bindir", bindir("mysql-8.4"))
    refused(world, "has version 8.0", *command[:5])
    refused(world, "only 8.0 to 8.4", "upgrade", "orders", "--to", "9.7", "--yes")
    world.in_node(replica, f"cp -p {DATA}/my.cnf {DATA}.cnf; "
                           f"printf '[mysqld]\\nexpire_logs_days = 0\\n' >> {DATA}/my.cnf")
    refused(world, "expire_logs_days", *command)
    world.in_node(replica, f"mv {DATA}.cnf {DATA}/my.cnf || rm {DATA}/my.cnf")
    orders.admin(primary, "CREATE TABLE hf.f (n FLOAT AUTO_INCREMENT PRIMARY KEY)")
    refused(world, "hf.f", *command)
    orders.admin(primary, "DROP TABLE hf.f; CREATE USER legacy IDENTIFIED WITH mysql_native_password BY 'secret'")
    refused(world, "legacy@%", *command)
    _set(orders, "loose_mysql_native_password: on")


def test_upgrade_mysql_rolling(world):
    orders = Mysqld(world, "mysql-8.0", BACKED_UP)
    _begin_with_backups(orders)
    _refuse_unfit_mysql(orders)
    _upgrade_without_terminal(orders, "8.4", "mysql-8.4")
    plugin = "SELECT plugin_status FROM information_schema.plugins WHERE plugin_name = 'mysql_native_password'"
    expect(orders.admin(orders.primary(), plugin) == "ACTIVE", "the old accounts can still log in")
    refused(world, "downgraded", "upgrade", "orders", "--to", "8.0", "--bindir", bindir("mysql-8.0"), "--yes")


def test_upgrade_mariadb_11_8_rolling(world):
    orders = Mysqld(world, "mariadb", BACKED_UP)
    orders.engine += ", version: 10"
    _begin_with_backups(orders)
    refused(world, "character_set_server", "upgrade", "orders", "--to", "11.8", "--bindir", bindir("mariadb-11.8"))
    _set(orders, "character_set_server: latin1")
    expect(orders.insert(orders.primary(), "before"), "a commit succeeds")
    _upgrade_without_terminal(orders, "11.8", "mariadb-11.8")
    expect("version: 11" in orders.run("export"), "engine.version follows")

    # "Undo a MySQL or MariaDB upgrade" in docs/how-to/upgrade-database.md
    orders.run("offline", "orders", "--yes")
    world.cluster.apply(orders.yaml(), "db1", "--yes", "--no-wait", "--force")
    for node in NODES:
        world.in_node(node, f"chmod a+w {DATA}/..")     # It belongs to postgres.
    world.cluster.run("db3", "restore", "orders", "--to", "before-upgrade", "--in-place", "--yes", timeout=RUN_S)
    expect(orders.values(orders.wait_healthy()) == ["before"], "the restore brings back the data")
    expect({_series(orders, node) for node in NODES} == {"10.11"}, "the old version runs it")


def _install(world, directory):
    for node in NODES:
        world.in_node(node, f"ln -sfn {Path(directory).parent} {PACKAGES} && sync -f {DISK}")


def _replace_packages(world, kind, old, new, more=""):
    _install(world, old)
    orders = Mysqld(world, kind, more)
    orders.engine += f", bindir: {PACKAGES}/bin"
    orders.engine = orders.engine.replace("settings: {", "settings: {character_set_server: utf8mb4, ")
    orders.begin()
    _install(world, new)
    return orders


def test_upgrade_mariadb_11_8_in_place_with_failback(world):
    orders = _replace_packages(world, "mariadb", "/usr/bin", bindir("mariadb-11.8"),
                               "    owners: {preferred: [db1, db2, db3]}\n    failback: immediate\n")
    wait_until(lambda: orders.wait_healthy() == "db1", DEADLINE_S, "the preferred owner has the primary")
    promotions = _promotions(orders)
    with orders.writing():
        _launch_and_kill(orders, "upgrade", "orders", "--to", "11.8")
        _await_done(orders)
        wait_until(lambda: orders.wait_healthy() == "db1", DEADLINE_S, "the instance fails back afterwards")
    expect(_promotions(orders) == promotions + 2, "the upgrade and the failback have one switchover each")
    events = orders.cluster.ask("db3", "history")["records"]
    failback = min(one["index"] for one in events if (one["reason"] or {}).get("code") == "failback"
                   and one["time_ms"] > _operation(orders)["begun_ms"])
    expect(failback > max(one["index"] for one in events if one["kind"] == "operation"),
           "the failback waits for the end of the upgrade")
    _expect_upgraded(orders, "11.8")


def test_upgrade_mysql_in_place_with_failover(world):
    """The primary's node fails while only one replica has the new version."""
    orders = _replace_packages(world, "mysql", bindir("mysql-8.0"), bindir("mysql-8.4"))
    first, replica = orders.primary(), orders.replicas()[0]
    expect(first != "db3", "the node that the test asks stays up")
    with orders.writing():
        _launch_and_kill(orders, "upgrade", "orders", "--to", "8.4")
        wait_until(lambda: _series(orders, replica) == "8.4", RUN_S, "the first replica is upgraded")
        orders.power_cycle(first)
        _await_done(orders)
    _expect_upgraded(orders, "8.4")
