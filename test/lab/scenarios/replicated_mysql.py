"""What is specific to MySQL on replicated storage: errant transactions, SET PERSIST, and adopted replicas."""

import re
import time
from concurrent.futures import ThreadPoolExecutor

from support import faults, manual, set_aside
from support.cluster import YAML
from support.mysqld import SCHEMA, Mysqld, bindir
from support.replicated import DATA, DEADLINE_S
from support.world import expect, wait_until

from .replicated_members import MYSQL, _cut_replication

CLUSTER = "replicated"
NODES = ("db1", "db2", "db3")
OUTAGE_S = 70       # longer than the server's net_write_timeout


def _expect_set_aside(orders, node, value):
    """The member rejoins, and its previous data has the row. That data is then removed."""
    aside = set_aside.wait_set_aside(orders.cluster, f"orders@{node}")
    values = set_aside.query_mysqld(orders.world, aside, "SELECT v FROM hf.t", MYSQL).split()
    expect(value in values, f"{node} preserves the row {value}: {values}")
    set_aside.remove(orders.world, aside)


def _flush_is_harmless(orders):
    """Three statements on one replica must not outweigh one commit on the other."""
    primary, (errant, ahead) = orders.wait_healthy(), orders.replicas()
    orders.mark_data(errant)
    orders.admin(errant, "FLUSH STATUS")
    uuid = orders.admin(errant, "SELECT @@server_uuid")
    wait_until(lambda: uuid not in orders.admin(errant, "SELECT @@gtid_executed"), DEADLINE_S, "the GTID is removed")
    orders.wait_healthy()
    with _cut_replication(orders, errant):
        orders.admin(errant, "FLUSH STATUS; FLUSH TABLES; FLUSH PRIVILEGES")
        expect(orders.insert(primary, "counted"), "the other replica acknowledges")
        orders.lab.power_off(primary)
        expect(orders.wait_healthy(0, but=primary) == ahead, "errant transactions count in no election")
    orders.lab.power_on(primary)
    orders.cluster.wait_members(3)
    orders.wait_healthy()
    orders.wait_equal()
    expect(orders.has_marked_data(errant), "the replica follows with its data")


def _write_is_set_aside(orders):
    replica = orders.replicas()[0]
    orders.admin(replica, "SET GLOBAL super_read_only = 0; INSERT INTO hf.t VALUES (1000000, 'errant')")
    expect(orders.insert(orders.primary(), "still"), "commits continue")
    _expect_set_aside(orders, replica, "errant")
    orders.wait_healthy()
    orders.wait_equal()


def _shutdown_is_set_aside(orders):
    """SHUTDOWN reports a waiting commit as successful, so the data of that server must not be discarded."""
    primary, replicas = orders.wait_healthy(), orders.replicas()
    orders.admin(primary, "SET GLOBAL log_error_verbosity = 1")     # hides the server's warning about that commit
    with ThreadPoolExecutor(1) as pool, faults.together(*(_cut_replication(orders, node) for node in replicas)):
        commit = pool.submit(orders.insert, primary, "released")
        orders.wait_blocked(primary)
        orders.attempt(primary, "SHUTDOWN")
        acknowledged = commit.result()
        wait_until(lambda: orders.wait_healthy(0) != primary or orders.attempt(primary, "DO 0").rc == 0, DEADLINE_S,
                   "there is a primary again")
    if orders.wait_healthy(1) == primary:
        expect("released" in orders.values(primary), "the former primary serves its commit")
    elif acknowledged:
        _expect_set_aside(orders, primary, "released")


def test_mysql_errant_transactions(world):
    orders = Mysqld(world, MYSQL).begin()
    _flush_is_harmless(orders)
    _write_is_set_aside(orders)
    _shutdown_is_set_aside(orders)


def test_mysql_fails_in_a_large_transaction(world):
    """The replicas have only a part of it, for which MySQL's applier would wait a minute."""
    orders = Mysqld(world, MYSQL).begin()
    primary, replicas = orders.wait_healthy(), orders.replicas()
    load = ("SET cte_max_recursion_depth = 200000; INSERT INTO hf.t (v) WITH RECURSIVE c (n) AS "
            "(SELECT 1 UNION ALL SELECT n + 1 FROM c WHERE n < 200000) SELECT REPEAT('x', 200) FROM c")
    begun = f"find {DATA} -name '*relay*' -size +1M"
    with ThreadPoolExecutor(1) as pool:
        pool.submit(orders.attempt, primary, load)
        wait_until(lambda: all(world.in_node(node, begun).out for node in replicas), DEADLINE_S, "both receive it")
        world.lab.power_off(primary)
    successor = orders.wait_healthy(1, but=primary, deadline_s=45)
    expect(orders.admin(successor, "SELECT COUNT(*) FROM hf.t") == "0", "the incomplete transaction is rolled back")


def _offline_mode_ends(orders):
    target = orders.replicas()[0]
    orders.admin(target, "SET GLOBAL offline_mode = ON")
    orders.run("move", "orders", target)
    expect(orders.wait_healthy() == target and orders.insert(target, "online"), "the new primary admits clients")


def _skipped_change_is_reported(orders):
    primary, replicas = orders.wait_healthy(), orders.replicas()
    orders.admin(primary, "SET sql_log_bin = 0; INSERT INTO hf.t VALUES (1000000, 'unlogged'); SET sql_log_bin = 1;"
                          "UPDATE hf.t SET v = 'logged' WHERE n = 1000000")
    orders.lab.power_off(primary)
    wait_until(lambda: "holdfast.conflicts" in orders.cluster.attempt(replicas[0], "status").out, DEADLINE_S,
               "status warns that the members may differ")


def test_mysql_with_a_hurried_administrator(world):
    orders = Mysqld(world, MYSQL).begin()
    _offline_mode_ends(orders)
    _skipped_change_is_reported(orders)


def test_mysql_with_a_history(world):
    """Root has a password, Holdfast's account is dropped, settings are persisted, and an event is scheduled."""
    orders = Mysqld(world, MYSQL).begin()
    first, (second, third) = orders.wait_healthy(), orders.replicas()
    orders.admin(first, "CREATE EVENT hf.tick ON SCHEDULE EVERY 1 SECOND DO INSERT INTO hf.t (v) VALUES (@@server_id);"
                        "CREATE EVENT hf.off ON SCHEDULE EVERY 1 SECOND DISABLE DO DROP TABLE hf.t;"
                        "INSTALL COMPONENT 'file://component_validate_password';"
                        "DROP USER holdfast_local@localhost")
    repaired = "SELECT 1 FROM mysql.user WHERE User = 'holdfast_local' AND Host = 'localhost'"
    wait_until(lambda: all(orders.values(node) for node in NODES), DEADLINE_S, "the event runs")
    wait_until(lambda: all(orders.admin(node, repaired) for node in NODES), DEADLINE_S, "the account is repaired")
    orders.admin(second, "SET PERSIST_ONLY super_read_only = OFF, PERSIST_ONLY rpl_semi_sync_source_timeout = 1, "
                         "PERSIST max_connect_errors = 777")
    faults.kill(world.lab, second, "mysqld")
    settings = "SELECT @@super_read_only, @@rpl_semi_sync_source_timeout > 1, @@max_connect_errors"
    wait_until(lambda: orders.attempt(second, settings).out.split() == ["1", "1", "777"], DEADLINE_S,
               "only the persisted settings that Holdfast manages are dropped")
    orders.wait_healthy()
    orders.admin(third, "STOP REPLICA; RESET REPLICA ALL")
    wait_until(lambda: "Yes" in orders.admin(third, "SHOW REPLICA STATUS"), DEADLINE_S, "replication is set up again")
    orders.wait_healthy()
    orders.run("move", "orders", second)
    own = orders.admin(second, "SELECT @@server_id")
    wait_until(lambda: own in orders.values(third), DEADLINE_S, "the event runs on the new primary")
    orders.wait_healthy()
    orders.admin(second, "ALTER USER root@localhost IDENTIFIED WITH caching_sha2_password BY 'Secret-1234'")
    world.lab.power_off(second)
    orders.wait_healthy(1, but=second)


def _start_unmanaged(world, node):
    directory = bindir(MYSQL)
    world.lab[node].put(f"[mysqld]\nuser = mysql\ndatadir = {DATA}\nsocket = /tmp/mysql.sock\nserver_id = {node[-1]}\n"
                        "gtid_mode = ON\nenforce_gtid_consistency = ON\nmysqlx = OFF\nmax_connections = 77\n"
                        "innodb_buffer_pool_size = 16M\ninnodb_redo_log_capacity = 8M\n", "/etc/unmanaged.cnf", 0o644)
    server = f"{directory}/mysqld --defaults-file=/etc/unmanaged.cnf"
    world.in_node(node, f"{server} --initialize-insecure && setsid -f {server} </dev/null >/tmp/log 2>&1",
                  timeout=DEADLINE_S)
    wait_until(lambda: _ask_unmanaged(world, node, "DO 0", False).rc == 0, DEADLINE_S, "the server answers")


def _ask_unmanaged(world, node, statement, check=True):
    return world.in_node(node, ["mariadb", "--no-defaults", "-N", "-S/tmp/mysql.sock", "-e", statement], check=check,
                         timeout=DEADLINE_S)


def test_mysql_is_adopted_with_its_replicas(world):
    """The commands are those of the manual. The primary has the old semi-synchronous plugin."""
    orders = Mysqld(world, MYSQL)
    orders.make_directories()
    with ThreadPoolExecutor(len(NODES)) as pool:
        list(pool.map(lambda node: _start_unmanaged(world, node), NODES))
    _ask_unmanaged(world, "db1", f"{SCHEMA}; CREATE USER repl; GRANT REPLICATION SLAVE ON *.* TO repl;"
                                 "INSTALL PLUGIN rpl_semi_sync_master SONAME 'semisync_master.so';"
                                 "INSERT INTO hf.t (v) VALUES ('adopted')")
    for node in NODES[1:]:
        _ask_unmanaged(world, node, f"CHANGE REPLICATION SOURCE TO SOURCE_HOST = '{world.lab['db1'].address()}', "
                                    "SOURCE_USER = 'repl', SOURCE_AUTO_POSITION = 1; START REPLICA")
    for node in NODES[1:]:
        wait_until(lambda n=node: _ask_unmanaged(world, n, "SELECT v FROM hf.t", False).out, DEADLINE_S,
                   "it replicates")
        orders.mark_data(node)
        _ask_unmanaged(world, node, "SHUTDOWN")
    _ask_unmanaged(world, "db1", "INSERT INTO hf.t (v) VALUES ('last')")
    world.lab["db1"].put(orders.yaml(), YAML)
    names = {"cluster.yaml": YAML, "/etc/mysql/my.cnf": "/etc/unmanaged.cnf"}
    for command in manual.commands("mysql.md", "Adopt a primary with its replicas", names):
        world.in_node("db1", command.text + " --yes" * (" adopt " in command.text), timeout=3 * DEADLINE_S)
    expect(orders.wait_healthy() == "db1", "the primary keeps its role")
    expect(all(orders.has_marked_data(node) for node in NODES[1:]), "no replica is copied again")
    successor = orders.power_cycle("db1")
    expect(orders.values(successor) == ["adopted", "last"], "a replica has all rows")
    expect(orders.admin(successor, "SELECT @@max_connections") == "77", "it has the primary's settings")


def _shutdown_is_not_awaited(orders):
    primary, target = orders.wait_healthy(), orders.replicas()[0]
    pid = orders.world.in_node(primary, f"cat /run/holdfast/orders@{primary}/mysql.pid").out.strip()
    freeze = (f"until tail -n 9 /var/log/holdfast/orders*mysql.log | grep -q 'Received SHUTDOWN'; do sleep 0.05; done; "
              f"kill -STOP {pid}")
    with ThreadPoolExecutor(1) as pool:
        frozen = pool.submit(orders.world.in_node, primary, freeze, timeout=DEADLINE_S)
        orders.run("move", "orders", target, "--no-wait")
        frozen.result()
    wait_until(lambda: orders.insert(target, "moved"), DEADLINE_S, "the new primary commits")
    resumed = orders.world.in_node(primary, f"kill -CONT {pid}", check=False)
    expect(resumed.rc == 0, "the former primary is still shutting down")


def _replica_resumes_with_space(orders):
    primary, replica = orders.wait_healthy(), orders.replicas()[0]

    def sleepers():
        rows = orders.admin(replica, "SHOW PROCESSLIST").splitlines()
        return [row for row in rows if re.search("(disk|free) space", row)]
    with faults.disk_full(orders.lab, replica, "mysql", DATA):
        wait_until(lambda: orders.insert(primary, "x" * 9000) and sleepers(), DEADLINE_S, "a thread waits for space")
    wait_until(lambda: not sleepers(), 45, "the thread does not sleep for the server's full minute")
    orders.wait_equal()


def _former_primary_waits_for_space(orders):
    primary = orders.wait_healthy()
    orders.mark_data(primary)
    with faults.disk_full(orders.lab, primary, "mysql", DATA):
        orders.insert(primary, "x" * 60000)
        orders.wait_healthy(1, but=primary)
        wait_until(lambda: "waiting for free space" in str(orders.cluster.status()), DEADLINE_S, "status has the cause")
    orders.wait_healthy()
    orders.wait_equal()
    expect(orders.has_marked_data(primary), "the former primary rejoins with its data")


def test_mysql_slow_shutdown_and_full_disks(world):
    orders = Mysqld(world, MYSQL).begin()
    _shutdown_is_not_awaited(orders)
    _replica_resumes_with_space(orders)
    _former_primary_waits_for_space(orders)


def test_mariadb_replica_resumes_with_space(world):
    orders = Mysqld(world, "mariadb").begin()
    for _ in range(2):
        _replica_resumes_with_space(orders)


def test_mysql_clone_survives_an_outage(world):
    orders = Mysqld(world, MYSQL).begin()
    replica = orders.replicas()[0]
    starts = "grep -c 'starting as process' /var/log/holdfast/orders*mysql.log"
    with faults.throttled(world.lab, replica, 3306):
        orders.run("recopy", f"orders@{replica}", "--yes", "--no-wait")
        wait_until(lambda: "MiB of " in str(orders.members()[replica]), DEADLINE_S, "status shows the clone's progress")
        before = int(world.in_node(replica, starts).out)
        with _cut_replication(orders, replica):
            time.sleep(OUTAGE_S)
    orders.wait_healthy(deadline_s=2 * DEADLINE_S)
    expect(int(world.in_node(replica, starts).out) == before + 1, "the clone did not begin again")
