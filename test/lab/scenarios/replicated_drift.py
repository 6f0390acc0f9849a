"""MySQL and MariaDB with three members whose rows differ, and a primary that is shut down by hand."""

import re
from concurrent.futures import ThreadPoolExecutor

from support import faults
from support.mysqld import Mysqld
from support.replicated import DATA, DEADLINE_S
from support.world import expect, wait_until

from .replicated_apply_errors import LARGE, _deny_space, _remove_set_aside, _unlogged, _warning
from .replicated_members import MYSQL, _cut_replication

CLUSTER = "replicated"


def _begin(world, server):
    orders = Mysqld(world, server).begin()
    orders.admin(orders.primary(), "CREATE TABLE hf.busy (n INT PRIMARY KEY)")
    return orders


def _drift(orders, replicas, value):
    """Adds a row that these replicas lack."""
    expect(orders.insert(orders.wait_healthy(), value), "the row is acknowledged")
    orders.wait_equal()
    for node in replicas:
        _unlogged(orders, node, f"DELETE FROM hf.t WHERE v = '{value}'")


def _update(orders, primary, value, then=""):
    """Every replica receives the change."""
    orders.admin(primary, f"UPDATE hf.t SET v = 'updated-{value}' WHERE v = '{value}'; {then}")
    sent = "SELECT COUNT(*) FROM information_schema.processlist WHERE state LIKE '%has sent all binlog%'"
    wait_until(lambda: orders.admin(primary, sent) == "2", DEADLINE_S, "both replicas have the change")


def _crash(orders, node):
    faults.kill(orders.lab, node, "mysqld" if orders.kind == "mysql" else "mariadbd")


def _set_aside(orders, node):
    def found():
        return [one for one in orders.cluster.status(node).get("set_aside", []) if one["node"] == node]
    wait_until(found, 2 * DEADLINE_S, f"the data of {node} is set aside")


def _why(orders, node):
    return str(orders.cluster.ask(node, "why", "orders"))


def _intact_replica_wins(orders):
    """The preferred replica has not reached its conflict, because a reader blocks an earlier change."""
    primary, (drifted, intact) = orders.wait_healthy(), orders.replicas()
    _drift(orders, [drifted], "hidden")
    with ThreadPoolExecutor(1) as pool:
        pool.submit(orders.attempt, drifted, "LOCK TABLES hf.busy READ; DO SLEEP(100)")
        wait_until(lambda: "SLEEP" in orders.admin(drifted, "SHOW PROCESSLIST"), DEADLINE_S, "a reader blocks replay")
        orders.admin(primary, "INSERT INTO hf.busy VALUES (1)")
        _update(orders, primary, "hidden")
        orders.lab.power_off(primary)
        expect(orders.wait_healthy(0, but=primary) == intact, "the replica that can apply the change is elected")
    expect("election-conflict" in _why(orders, intact), "why names the conflict")
    expect(orders.wait_healthy(1, but=primary, deadline_s=2 * DEADLINE_S) == intact and orders.insert(intact, "later"),
           "the drifted replica is rebuilt, and confirms commits")
    _set_aside(orders, drifted)
    orders.lab.power_on(primary)
    orders.cluster.wait_members(3)
    orders.wait_healthy()
    orders.wait_equal()
    expect("updated-hidden" in orders.values(drifted), "every member has the change")


def _former_primary_wins(orders):
    primary, replicas = orders.wait_healthy(), orders.replicas()
    _drift(orders, replicas, "former")
    _update(orders, primary, "former")
    _crash(orders, primary)
    for node in replicas:
        wait_until(lambda node=node: "updated-former" in orders.attempt(node, "SELECT v FROM hf.t").out,
                   2 * DEADLINE_S, f"{node} is rebuilt with the change")
    expect(orders.wait_healthy() == primary, "the former primary is elected")


def _skipped_change_stays_on_disk(orders):
    primary, replicas = orders.wait_healthy(), orders.replicas()
    _drift(orders, replicas, "skipped")
    # MySQL applies these in parallel, and their workers fail with another error than the conflict.
    _update(orders, primary, "skipped", "".join(f"INSERT INTO hf.busy VALUES ({n});" for n in range(10, 18)))
    orders.lab.power_off(primary)
    successor = orders.wait_healthy(1, but=primary, deadline_s=2 * DEADLINE_S)
    expect("cannot promote" not in orders.world.in_node(successor, "cat /var/log/holdfastd.log").out,
           "the first attempt of the promotion succeeds")
    expect("might lack acknowledged changes" in _why(orders, successor), "why does not claim every commit")
    expect(orders.members()[successor]["reason"]["code"] == "promoted-with-conflicts", "neither does status")
    _warning(orders, successor, "copy-amiss", "holdfast.conflicts")
    published = "SELECT COUNT(*) FROM information_schema.views WHERE table_name = 'holdfast_conflicts'"
    expect(orders.admin(successor, published) == "1", "other members can see that the primary has skipped changes")
    orders.world.in_node(successor, f"rm {orders.admin(successor, 'SELECT @@datadir')}/holdfast.conflicts")
    wait_until(lambda: orders.admin(successor, published) == "0", DEADLINE_S, "the administrator has cleared that")
    orders.lab.power_on(primary)
    orders.cluster.wait_members(3)
    _set_aside(orders, primary)
    orders.wait_healthy(deadline_s=2 * DEADLINE_S)
    orders.run("move", "orders", primary)
    expect(orders.wait_healthy() == primary and orders.insert(primary, "moved"), "commits continue after a switchover")
    orders.wait_equal()
    _set_aside(orders, primary)


def _skip(orders, primary, method):
    """The statements with which an administrator skips the primary's last transaction."""
    if method == "empty":
        uuid = orders.admin(primary, "SELECT @@server_uuid")
        last = re.search(rf"{uuid}:\d+-(\d+)", orders.admin(primary, "SELECT @@gtid_executed"))[1]
        return f"STOP REPLICA SQL_THREAD; SET gtid_next = '{uuid}:{last}'; BEGIN; COMMIT"
    if method == "counter":
        return "STOP SLAVE SQL_THREAD; SET GLOBAL sql_slave_skip_counter = 1; START SLAVE SQL_THREAD"
    return f"STOP SLAVE; SET GLOBAL gtid_slave_pos = '{orders.admin(primary, 'SELECT @@gtid_binlog_pos')}'; START SLAVE"


def _skipping_replica_is_not_synchronized(orders, method):
    primary, (skipping, _) = orders.wait_healthy(), orders.replicas()
    _deny_space(orders, [skipping])
    _drift(orders, [skipping], method)
    _update(orders, primary, method)
    statements = _skip(orders, primary, method)
    # A statement fails if Holdfast has just restarted replication.
    wait_until(lambda: orders.attempt(skipping, statements).rc == 0, DEADLINE_S, "the change is skipped")
    _warning(orders, primary, f"orders@{skipping}", "skip changes", "no-space", "holdfast rebuild")
    wait_until(lambda: not orders.members()[skipping]["copy"]["safe"], DEADLINE_S, "it is not synchronized")
    expect(orders.cluster.attempt(primary, "move", "orders", skipping).rc, "a switchover to it is refused")
    orders.world.in_node(skipping, f"rm {DATA}/{LARGE}")
    expect(orders.wait_healthy(deadline_s=2 * DEADLINE_S) == primary, "the replica is rebuilt, and synchronized")
    _remove_set_aside(orders, skipping)
    orders.wait_equal()


def _shutdown_loses_nothing(orders):
    """SHUTDOWN reports a waiting commit as successful."""
    primary, replicas = orders.wait_healthy(), orders.replicas()
    with ThreadPoolExecutor(1) as pool, faults.together(*(_cut_replication(orders, node) for node in replicas)):
        pool.submit(orders.insert, primary, "released")
        orders.wait_blocked(primary)
        orders.attempt(primary, "SHUTDOWN")
        wait_until(lambda: "primary-shut-down" in _why(orders, primary), DEADLINE_S, "an election begins")
    expect(orders.wait_healthy() == primary, "the election waits for the former primary")
    orders.wait_equal()
    expect("released" in orders.values(replicas[0]), "the replicas get the released commit")


def _conflicting_replica_follows_a_switchover(orders):
    """No election asks this replica, as when another one wins before it has answered."""
    primary, (drifted, intact) = orders.wait_healthy(), orders.replicas()
    _drift(orders, [drifted], "stranded")
    _update(orders, primary, "stranded")
    _warning(orders, primary, f"orders@{drifted}", "cannot apply")
    orders.run("move", "orders", intact)
    _set_aside(orders, drifted)
    expect(orders.wait_healthy(deadline_s=2 * DEADLINE_S) == intact, "the drifted replica is rebuilt")
    orders.wait_equal()


def _elections(orders):
    _intact_replica_wins(orders)
    _former_primary_wins(orders)


def test_mariadb_drift_elections(world):
    _elections(_begin(world, "mariadb"))


def test_mysql_drift_elections(world):
    _elections(_begin(world, MYSQL))


def test_mariadb_drift_switchover(world):
    _conflicting_replica_follows_a_switchover(_begin(world, "mariadb"))


def test_mysql_drift_switchover(world):
    _conflicting_replica_follows_a_switchover(_begin(world, MYSQL))


def test_mariadb_drift_last_resort(world):
    _skipped_change_stays_on_disk(_begin(world, "mariadb"))


def test_mysql_drift_last_resort(world):
    _skipped_change_stays_on_disk(_begin(world, MYSQL))


def test_mariadb_drift_by_hand(world):
    orders = _begin(world, "mariadb")
    _skipping_replica_is_not_synchronized(orders, "counter")
    _skipping_replica_is_not_synchronized(orders, "position")
    _shutdown_loses_nothing(orders)


def test_mysql_drift_by_hand(world):
    orders = _begin(world, MYSQL)
    _skipping_replica_is_not_synchronized(orders, "empty")
    _shutdown_loses_nothing(orders)
