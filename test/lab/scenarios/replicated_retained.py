"""The only copy of acknowledged commits is set aside or retained, and the manual's steps recover it."""

import re

from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from scenarios import replicated_mariadb
from scenarios.copies_family import accept_loss
from support import database, set_aside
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
    section = PAGE.read_text(encoding="utf-8").split(f"## {title}\n")[1].split("\n##")[0]
    return [line.replace("/usr/lib/postgresql/15/bin", database.BIN).replace("/var/lib/mysql/orders", DATA)
            .replace("@db2", f"@{node}") for line in re.findall(r"db2# (.*)", section)]


def _follow_manual(world, title, node, *before):
    return world.in_node(node, "\n".join(["set -e", *before, *_documented(title, node)]), timeout=DEADLINE_S).out


def _extract(world, engine, node, aside=None):
    """Follows the manual for data that is set aside, or else retained. Returns the exported statements."""
    source = f"{aside['path']}/data" if aside else DATA
    _follow_manual(world, f"Extract rows from {engine}", node, f"SOURCE={source}")
    return world.in_node(node, "cat /root/invoices.sql").out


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
    detail = _wait_warning(orders.world, "copy-kept")["detail"]
    expect("MiB more" in detail, f"status says why the data is not set aside: {detail}")


def _expect_set_aside(orders, node):
    aside = set_aside.wait_set_aside(orders.cluster, f"orders@{node}")
    expect(_wait_warning(orders.world, "data-set-aside")["detail"], "status says where the data diverged")
    return aside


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
    """Two nodes are lost, and the third is promoted by hand. Its disk has no space for a second copy.
    Later it replaces the elected primary."""
    orders = Replicated(world).begin()
    orders.sql(TABLE)
    wait_until(lambda: orders.sql("SELECT to_regclass('invoices')", "db3"), DEADLINE_S, "db3 has the table")
    with set_aside.no_space_for_a_copy(world, "db3"):
        world.lab.power_off("db1")
        world.lab.power_off("db2")
        world.in_node("db3", "systemctl stop holdfastd", timeout=DEADLINE_S)
        world.in_node("db3", f"cd /; {PG_CTL} stop", check=False, timeout=DEADLINE_S)
        _commit_by_hand(world, "db3", promote=True)
        world.lab.power_off("db3")
        _boot(world, "db1", "db2", "db3")
        primary = orders.wait_healthy(1, but="db3")
        _expect_retained(orders, "db3")
    unwrapped = " ".join(_follow_manual(world, "Find where the data diverged", "db3").split())
    expect("on timeline 2" in unwrapped, "status has the position")
    expect(_extract(world, "PostgreSQL", "db3").count("INSERT") == 100, "the rows are intact")
    orders.sql(LATER_ROW)

    other, = {"db1", "db2"} - {primary}
    with set_aside.no_space_for_a_copy(world, other):
        _promote_retained(world, "db3", primary)
        _expect_retained(orders, other)
        _follow_manual(world, "Discard the retained data", other)
        expect(orders.wait_healthy(1) == "db3" and orders.sql(COUNT, other) == "100", "the rows are replicated")
    orders.run("online", f"orders@{primary}", "--no-wait")
    expect(set_aside.query_postgresql(world, _expect_set_aside(orders, primary), "TABLE invoices") == "0",
           "the commit on the other timeline 2 is preserved")


def test_replicated_sets_aside_newer_than_snapshot(world):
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
    history = orders.members()["db1"]["copy"]["history"]
    expect(history["unproved"] and history["term"] and history["position"], f"the election is recorded: {history}")
    _boot(world, "db1")
    _extract(world, "PostgreSQL", "db1", _expect_set_aside(orders, "db1"))
    world.in_node("db1", f"psql -h {orders.address} -U postgres -v ON_ERROR_STOP=1 -qf /root/invoices.sql")
    orders.wait_healthy()
    expect(orders.sql(COUNT) == "100", "the rows are recovered")


def test_replicated_sets_aside_after_damaged_wal(world):
    """The election is proved, but the administrator then gives up WAL that only the former primary can read."""
    orders = Replicated(world, more="    owners: {possible: [db1, db2]}\n").begin("db1")
    orders.sql("SELECT pg_wal_replay_pause()", "db2")
    wait_until(lambda: orders.sql("SELECT pg_get_wal_replay_pause_state()", "db2") == "paused", DEADLINE_S, "the pause")
    file, offset = orders.sql("SELECT * FROM pg_walfile_name_offset("
                              "pg_logical_emit_message(true, 'x', repeat('x', 2000000)) - 100)").split("|")
    orders.sql("CREATE TABLE late AS SELECT 1")
    world.in_node("db2", f"printf damage | dd of={DATA}/pg_wal/{file} bs=1 seek={offset} conv=notrunc,fsync")
    world.lab.power_off("db1")
    wait_until(lambda: world.in_node("db2", f"rm {DATA}/holdfast.wal-damaged", check=False).rc == 0, DEADLINE_S,
               "the promotion fails")
    world.cluster.attempt("db2", "online", "orders@db2")
    expect(orders.wait_healthy(0, but="db1") == "db2", "the replica is promoted after the consent")
    world.lab.power_on("db1")
    orders.wait_healthy()
    aside = set_aside.wait_set_aside(world.cluster, "orders@db1")
    expect(set_aside.query_postgresql(world, aside, "TABLE late") == "1", "the former primary preserves its commit")
    set_aside.remove(world, aside)
    with orders.rows():
        world.lab.power_off("db2")
        world.lab.power_on("db2")
        orders.wait_healthy()
    expect(not set_aside.listed(world.cluster, "orders@db2"), "the next failover needs only a rewind")


def test_replicated_sets_aside_manual_start(world):
    """A former primary commits after a proved election. It loses power before Holdfast sees it."""
    orders = Replicated(world, more="quarantine: {failures: 0}\n").begin()     # earlier scenarios have failed db1 too
    orders.sql(TABLE)
    primary = _fail_over_and_hold(orders, "db1")
    _commit_by_hand(world, "db1", promote=False)
    world.lab.power_off("db1")
    _boot(world, "db1")
    world.cluster.wait_members(3)
    orders.run("online", "orders@db1", "--no-wait")
    aside = _expect_set_aside(orders, "db1")
    expect(_extract(world, "PostgreSQL", "db1", aside).count("INSERT") == 100, "the rows are intact")
    orders.run("offline", "orders@db1", "--yes")
    world.in_node("db1", f"mv {DATA} {DATA}.new && mv {aside['path']}/data {DATA}")
    _promote_retained(world, "db1", primary)
    expect(orders.wait_healthy(1) == "db1" and orders.sql(COUNT) == "100", "the data is put back and promoted")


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


def test_replicated_mariadb_sets_aside_manual_promotion(world):
    """Only the replica's node returns from an outage, and its server is started by hand."""
    orders, _, primary, replica = _begin_mariadb(world)
    _cut_all_power(world)
    _boot(world, replica)
    world.in_node(replica, "systemctl stop holdfastd", timeout=DEADLINE_S)
    _commit_without_binary_log(world, replica)
    world.lab.power_off(replica)
    _boot(world, primary, replica, "db3")
    expect(set_aside.query_mysqld(world, _expect_set_aside(orders, replica), f"USE shop; {COUNT}") == "100",
           "the rows are intact")


def test_replicated_mariadb_retains_manual_start(world):
    """The former primary runs without a binary log and loses power. Its disk has no space for a second copy.
    Later it replaces the elected primary."""
    orders, _, former, primary = _begin_mariadb(world)
    _fail_over_and_hold(orders, former)
    _commit_without_binary_log(world, former)
    world.lab.power_off(former)
    _boot(world, former)
    world.cluster.wait_members(3)
    with set_aside.no_space_for_a_copy(world, former):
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
    """The replica has no space for a second copy. It is required, so commits block until `required` is lowered."""
    orders, yaml, primary, replica = _begin_mariadb(world, "    copies: {required: 1}\n")
    with set_aside.no_space_for_a_copy(world, replica):
        _mariadb(world, replica, ROWS)
        _mariadb(world, primary, LATER_ROW)
        wait_until(lambda: orders.members()[replica]["role"] == "kept", DEADLINE_S, "the replica is retained")
        _expect_retained(orders, replica)
    expect("replicas.required" in _wait_warning(world, "commits-wait")["hint"], "status names the key to lower")
    world.cluster.apply(yaml + "    copies: {required: 0}\n", "db1", "--yes", "--no-wait")
    _mariadb(world, primary, _extract(world, "MariaDB", replica))
    _follow_manual(world, "Discard the retained data", replica)
    orders.wait_healthy()
    expect(_mariadb(world, replica, COUNT) == "101", "the rows are recovered")


def test_replicated_rejoins_when_space_is_freed(world):
    orders = Replicated(world).begin()
    orders.sql(TABLE)
    former = orders.primary()
    _fail_over_and_hold(orders, former)
    _commit_by_hand(world, former, promote=False)
    world.in_node(former, f"cd /; {PG_CTL} stop", timeout=DEADLINE_S)
    with set_aside.no_space_for_a_copy(world, former):
        orders.run("online", f"orders@{former}", "--no-wait")
        _expect_retained(orders, former)
        done = orders.cluster.attempt(former, "online", f"orders@{former}", timeout=DEADLINE_S)
        expect(done.rc == 1, f"without the space, the command fails: {done}")
        _expect_retained(orders, former)
    expect(f"holdfast online orders@{former}" in _wait_warning(world, "copy-kept")["hint"], "status names the command")
    _follow_manual(world, "Set the retained data aside", former)
    orders.wait_healthy()
    expect(set_aside.query_postgresql(world, _expect_set_aside(orders, former), COUNT) == "100", "the rows are kept")


def test_replicated_mariadb_sets_aside_replica_writes(world):
    """The replica is required, and commits resume without a command."""
    orders, _, primary, replica = _begin_mariadb(world, "    copies: {required: 1}\n")
    _mariadb(world, replica, ROWS)
    _mariadb(world, primary, LATER_ROW)
    aside = _expect_set_aside(orders, replica)
    _mariadb(world, primary, _extract(world, "MariaDB", replica, aside))
    orders.wait_healthy()
    wait_until(lambda: _mariadb(world, replica, COUNT) == "101", DEADLINE_S, "the rows are recovered")


def test_replicated_mariadb_sets_aside_newer_than_snapshot(world):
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
    expect("(100)" in _extract(world, "MariaDB", former, _expect_set_aside(orders, former)), "the rows are intact")
