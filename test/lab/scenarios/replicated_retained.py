"""The only copy of acknowledged commits is retained, and the manual's steps recover it."""

import re

from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from scenarios import replicated_mariadb
from scenarios.copies_family import accept_loss
from support import database
from support.replicated import DATA, DEADLINE_S, Replicated
from support.world import expect, wait_until

CLUSTER = "replicated"
PAGE = Path(__file__).resolve().parents[3] / "docs/how-to/retained-data.md"
TABLE = "CREATE TABLE invoices (n INT PRIMARY KEY)"
ROWS = "INSERT INTO invoices VALUES " + ", ".join(f"({n})" for n in range(1, 101))
LATER_ROW = "INSERT INTO invoices VALUES (0)"
COUNT = "SELECT count(*) FROM invoices"
PG_CTL = f"runuser -u postgres -- {database.BIN}/pg_ctl -D {DATA}"


def _documented(title, node):
    section = PAGE.read_text(encoding="utf-8").split(f"## {title}\n")[1].split("\n## ")[0]
    return [line.replace("/usr/lib/postgresql/15/bin", database.BIN).replace("/var/lib/mysql/orders", DATA)
            .replace("@db2", f"@{node}") for line in re.findall(r"db2# (.*)", section)]


def _follow_manual(world, title, node):
    return world.in_node(node, "\n".join(["set -e", *_documented(title, node)]), timeout=DEADLINE_S).out


def _wait_warning(world, code):
    return wait_until(lambda: next((one for one in (world.cluster.status() or {"warnings": []})["warnings"]
                                    if one["code"] == code), None), DEADLINE_S, f"the warning {code}")


def _expect_retained(orders, node):
    def decided():
        member = orders.members().get(node)
        retained = member and member["role"] == "kept" and not member["owner"]
        return member if retained or (member and member["state"] == "streaming") else None
    member = wait_until(decided, DEADLINE_S, f"{node} is retained or rejoins")
    expect(member["role"] == "kept", f"{node} retains its data: {member['state']}")
    expect(member["reason"]["code"] == "copy-forked", f"{node} has diverged: {member['reason']}")
    expect(_wait_warning(orders.world, "copy-kept")["detail"], "status says where the data diverged")
    return member


def _boot(world, *nodes):
    for node in nodes:
        world.lab.power_on(node)


def _cut_all_power(world):
    with ThreadPoolExecutor() as pool:
        list(pool.map(world.lab.power_off, ("db1", "db2", "db3")))


def _restore_snapshot(world, node):
    """The snapshot keeps the current data stamp, like one from the last seconds before the outage."""
    _boot(world, node)
    world.in_node(node, f"cp -p {DATA}/holdfast-stamp {DATA}.snapshot; "
                        f"rm -r {DATA} && mv {DATA}.snapshot {DATA} && sync -f {DATA}")


def _wait_stopped(orders, node):
    wait_until(lambda: not orders.members()[node]["owner"], DEADLINE_S, f"{node} is stopped")


def _fail_over_and_hold(orders, node):
    """After a proved election, the former primary's node is up and its rewind is pending."""
    orders.lab.power_off(node)
    primary = orders.wait_healthy(0, but=node)
    orders.cluster.run(primary, "offline", f"orders@{node}", "--yes")
    orders.lab.power_on(node)
    orders.cluster.wait_members(3)
    _wait_stopped(orders, node)
    return primary


def _commit_by_hand(world, node, promote):
    world.in_node(node, f"""set -e; cd /; rm -f {DATA}/postmaster.pid
        {PG_CTL} -l {DATA}.log -o '-c max_wal_senders=24 -c listen_addresses= -k /tmp' start
        {f'{PG_CTL} promote' if promote else ''}
        runuser -u postgres -- psql -h /tmp -c '{ROWS}'""", timeout=DEADLINE_S)


def _promote_retained(world, node, primary):
    offline, promote = _documented("Make the member the primary", "db2")
    world.in_node(node, offline.replace("db1", primary), timeout=DEADLINE_S)
    accept_loss(world.cluster, node, promote.replace("db2", node).removeprefix("holdfast promote "))


def test_replicated_retains_manual_promotion(world):
    """Two nodes are lost, and the third is promoted by hand. Later it replaces the elected primary."""
    orders = Replicated(world).begin()
    orders.sql(TABLE)
    wait_until(lambda: orders.sql("SELECT to_regclass('invoices')", "db3"), DEADLINE_S, "db3 has the table")
    world.lab.power_off("db1")
    world.lab.power_off("db2")
    world.in_node("db3", "systemctl stop holdfastd", timeout=DEADLINE_S)
    world.in_node("db3", f"cd /; {PG_CTL} stop", check=False, timeout=DEADLINE_S)
    _commit_by_hand(world, "db3", promote=True)
    world.lab.power_off("db3")
    _boot(world, "db1", "db2", "db3")
    primary = orders.wait_healthy(1, but="db3")
    _expect_retained(orders, "db3")
    expect("on timeline 2" in _follow_manual(world, "Find where the data diverged", "db3"), "status has the position")
    orders.sql(LATER_ROW)

    other, = {"db1", "db2"} - {primary}
    _promote_retained(world, "db3", primary)
    wait_until(lambda: all(orders.members()[node]["role"] == "kept" for node in (primary, other)), DEADLINE_S,
               "the members on the other timeline 2 are retained")
    _follow_manual(world, "Discard the retained data", other)
    expect(orders.wait_healthy(1) == "db3" and orders.sql(COUNT, other) == "100", "the rows are replicated")


def test_replicated_retains_newer_than_snapshot(world):
    """A member that was restored from a snapshot wins the election. Then the member with the rows returns."""
    orders = Replicated(world, more="    copies: {commit: all}\n").begin()
    orders.sql(TABLE)
    wait_until(lambda: orders.sql("SELECT to_regclass('invoices')", "db2"), DEADLINE_S, "db2 has the table")
    world.in_node("db2", f"cp -a {DATA} {DATA}.snapshot; sync -f {DATA}")
    orders.sql(ROWS)
    _cut_all_power(world)
    _restore_snapshot(world, "db2")
    world.lab.power_off("db2")
    _boot(world, "db3")
    world.in_node("db3", f"rm -r {DATA}")
    _boot(world, "db2")
    world.cluster.wait_members(2)
    expect(orders.wait_healthy(1, but="db1") == "db2", "the restored member is elected")
    _boot(world, "db1")
    history = _expect_retained(orders, "db1")["copy"]["history"]
    expect(history["unproved"] and history["term"] and history["position"], f"the election is recorded: {history}")
    _follow_manual(world, "Extract rows from PostgreSQL", "db1")
    world.in_node("db1", f"psql -h {orders.address} -U postgres -v ON_ERROR_STOP=1 -qf /root/invoices.sql")
    _follow_manual(world, "Discard the retained data", "db1")
    orders.wait_healthy()
    expect(orders.sql(COUNT) == "100", "the rows are recovered")


def test_replicated_retains_manual_start(world):
    """A former primary commits after a proved election. It loses power before Holdfast sees it."""
    orders = Replicated(world).begin()
    orders.sql(TABLE)
    _fail_over_and_hold(orders, "db1")
    _commit_by_hand(world, "db1", promote=False)
    world.lab.power_off("db1")
    _boot(world, "db1")
    world.cluster.wait_members(3)
    orders.run("online", "orders@db1", "--no-wait")
    _expect_retained(orders, "db1")
    _follow_manual(world, "Extract rows from PostgreSQL", "db1")
    expect(world.in_node("db1", "grep -c ^INSERT /root/invoices.sql").out.strip() == "100", "the rows are intact")


def _mariadb(world, node, statement):
    return replicated_mariadb._sql(world, node, f"USE shop; {statement}").out.strip()


def _begin_mariadb(world, more=""):
    orders, yaml = replicated_mariadb._prepare(world)
    world.cluster.apply(yaml + more, "db1", "--yes", "--no-wait")
    primary = orders.wait_healthy()
    replica, = orders.members().keys() - {primary}
    replicated_mariadb._sql(world, primary, f"CREATE DATABASE shop; USE shop; {TABLE}")
    wait_until(lambda: not replicated_mariadb._sql(world, replica, f"USE shop; {COUNT}", check=False).rc, DEADLINE_S,
               "the replica has the table")
    return orders, yaml, primary, replica


def _commit_without_binary_log(world, node):
    world.in_node(node, f"""set -e
        setsid -f mariadbd --no-defaults --user=mysql --datadir={DATA} --socket=/tmp/manual.sock --skip-networking \
            --innodb-log-file-size=8M </dev/null >/dev/null 2>&1
        mariadb-admin --no-defaults --socket=/tmp/manual.sock --wait=20 ping
        mariadb --no-defaults --socket=/tmp/manual.sock shop -e '{ROWS}'""", timeout=DEADLINE_S)


def test_replicated_mariadb_retains_manual_promotion(world):
    """Only the replica's node returns from an outage, and its server is started by hand."""
    orders, _, primary, replica = _begin_mariadb(world)
    _cut_all_power(world)
    _boot(world, replica)
    world.in_node(replica, "systemctl stop holdfastd", timeout=DEADLINE_S)
    _commit_without_binary_log(world, replica)
    world.lab.power_off(replica)
    _boot(world, primary, replica, "db3")
    _expect_retained(orders, replica)


def test_replicated_mariadb_retains_manual_start(world):
    """The former primary runs without a binary log and loses power. Later it replaces the elected primary."""
    orders, _, former, primary = _begin_mariadb(world)
    _fail_over_and_hold(orders, former)
    _commit_without_binary_log(world, former)
    world.lab.power_off(former)
    _boot(world, former)
    world.cluster.wait_members(3)
    orders.run("online", f"orders@{former}", "--no-wait")
    _expect_retained(orders, former)
    _promote_retained(world, former, primary)
    _follow_manual(world, "Discard the retained data", primary)
    expect(orders.wait_healthy() == former and _mariadb(world, primary, COUNT) == "100", "the rows are replicated")
    _wait_warning(world, "copy-amiss")
    world.in_node(former, f"rm {DATA}/holdfast.copy.unmanaged")
    wait_until(lambda: all(one["code"] != "copy-amiss" for one in world.cluster.status()["warnings"]), DEADLINE_S,
               "the warning about unlogged changes ends")


def test_replicated_mariadb_retains_replica_writes(world):
    """The retained replica is required, so commits block until `required` is lowered."""
    orders, yaml, primary, replica = _begin_mariadb(world, "    copies: {required: 1}\n")
    _mariadb(world, replica, ROWS)
    _mariadb(world, primary, LATER_ROW)
    wait_until(lambda: orders.members()[replica]["role"] == "kept", DEADLINE_S, "the replica is retained")
    _expect_retained(orders, replica)
    expect("replicas.required" in _wait_warning(world, "commits-wait")["hint"], "status names the key to lower")
    world.cluster.apply(yaml + "    copies: {required: 0}\n", "db1", "--yes", "--no-wait")
    _follow_manual(world, "Extract rows from MariaDB", replica)
    _mariadb(world, primary, world.in_node(replica, "cat /root/invoices.sql").out)
    _follow_manual(world, "Discard the retained data", replica)
    orders.wait_healthy()
    expect(_mariadb(world, replica, COUNT) == "101", "the rows are recovered")


def test_replicated_mariadb_retains_newer_than_snapshot(world):
    orders, _, former, replica = _begin_mariadb(world)
    orders.run("offline", f"orders@{replica}", "--yes")
    world.in_node(replica, f"cp -a {DATA} {DATA}.snapshot; sync -f {DATA}")
    orders.run("online", f"orders@{replica}")
    orders.wait_healthy()
    _mariadb(world, former, ROWS)
    _cut_all_power(world)
    _restore_snapshot(world, replica)
    _boot(world, "db3")
    world.cluster.wait_members(2)
    orders.wait_healthy(0, but=former)
    _boot(world, former)
    _expect_retained(orders, former)
    _follow_manual(world, "Extract rows from MariaDB", former)
    expect("(100)" in world.in_node(former, "cat /root/invoices.sql").out, "the rows are intact")
