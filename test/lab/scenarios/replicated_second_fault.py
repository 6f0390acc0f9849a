"""MySQL and MariaDB with three members, of which one replica is already unusable."""

from concurrent.futures import ThreadPoolExecutor

from support import faults
from support.mysqld import Mysqld
from support.replicated import DATA, DEADLINE_S
from support.world import expect, wait_until

from .replicated_members import MYSQL, _cut_replication

CLUSTER = "replicated"


def _former_primary_replaces_broken_replica(orders):
    """The new primary first waits for the broken replica, because no other is running."""
    primary, (broken, healthy) = orders.wait_healthy(), orders.replicas()
    with orders.writing() as client, _cut_replication(orders, broken):
        wait_until(lambda: not orders.members()[broken]["synchronized"], DEADLINE_S, "the replica leaves the rule")
        client.wait_rows(100, DEADLINE_S)
        orders.lab.power_off(primary)
        expect(orders.wait_healthy(0, but=primary) == healthy, "the other replica is promoted")
        orders.lab.power_on(primary)
        orders.wait_healthy(1)
        client.wait_rows(100, DEADLINE_S)


def _donor_is_lost(orders):
    """The temporary server would wait for the donor until stop_timeout."""
    primary, (cloned, other) = orders.wait_healthy(), orders.replicas()
    orders.run("recopy", f"orders@{cloned}", "--yes", "--no-wait")
    wait_until(lambda: orders.world.in_node(cloned, f"test -e '{DATA}/holdfast.making/#clone'", check=False).rc == 0,
               DEADLINE_S, "the clone runs", rest=0)
    orders.lab.power_off(primary)
    expect(orders.insert(orders.wait_healthy(0, but=primary), "held") or orders.insert(other, "again"),
           "commits resume after a clone of the new primary")
    log = orders.world.in_node(other, "cat /var/log/holdfastd.log").out
    expect("does not manage" not in log, "the clone is not taken for a foreign replica")


def test_mysql_second_fault(world):
    orders = Mysqld(world, MYSQL, "    stop_timeout: 5min\n").begin()
    _former_primary_replaces_broken_replica(orders)
    _donor_is_lost(orders)


def test_mariadb_second_fault(world):
    _former_primary_replaces_broken_replica(Mysqld(world, "mariadb").begin())


def test_mysql_forgets_acknowledgements_of_a_removed_replica(world):
    """A commit waits for two replicas, and the one that has acknowledged it is taken offline."""
    orders = Mysqld(world, MYSQL, "    replicas: {required: 2}\n").begin()
    primary, (cut, removed) = orders.wait_healthy(), orders.replicas()
    needed = "SELECT @@rpl_semi_sync_source_wait_for_replica_count"
    with ThreadPoolExecutor(1) as pool, faults.server_frozen(orders.lab, cut, f"orders@{cut}"):
        acknowledged = pool.submit(orders.insert, primary, "held")
        wait_until(lambda: "held" in orders.values(removed), DEADLINE_S, "one replica has the row")
        orders.run("offline", f"orders@{removed}", "--yes")
        wait_until(lambda: orders.admin(primary, needed) == "1", DEADLINE_S, "commits wait for one replica")
        expect(not acknowledged.result(), "a commit that the only synchronized replica lacks does not succeed")
    orders.run("online", f"orders@{removed}", "--yes")
    orders.wait_healthy()
    with ThreadPoolExecutor(1) as pool, faults.server_frozen(orders.lab, removed, f"orders@{removed}"):
        acknowledged = pool.submit(orders.insert, primary, "released")
        orders.wait_blocked(primary)
        orders.run("offline", f"orders@{removed}", "--yes", "--no-wait")
        expect(acknowledged.result(), "a commit that this replica has does succeed")


def _wait_spare_sessions(orders, primary):
    """The driver keeps two for each of the two acknowledgements."""
    idle = "SELECT COUNT(*) FROM performance_schema.variables_by_thread WHERE variable_value = '31536000' AND " \
           "variable_name = 'wait_timeout'"
    wait_until(lambda: int(orders.admin(primary, idle)) >= 4, DEADLINE_S, "the spare sessions are open")


def test_mysql_account_statement_waits(world):
    """It blocks all logins, including those that a change of the commit rule needs."""
    orders = Mysqld(world, MYSQL, "    replicas: {commit: all, required: 1, preferred: 2}\n").begin()
    primary, (first, second) = orders.wait_healthy(), orders.replicas()
    _wait_spare_sessions(orders, primary)
    with orders.writing() as client, faults.server_frozen(orders.lab, first, f"orders@{first}"):
        with faults.server_frozen(orders.lab, second, f"orders@{second}"):
            done = orders.attempt(primary, "CREATE USER waiting")
            expect("ERROR 2013" in done.err or "ERROR 2026" in done.err, f"the client is disconnected: {done}")
            expect(orders.admin(primary, "SELECT @@read_only") == "0", "the primary accepts logins again")
        client.wait_rows(100, DEADLINE_S)
    expect(orders.wait_healthy() == primary, "the healthy primary keeps its role")
    orders.admin(primary, "DROP USER waiting; INSERT INTO hf.t (v) VALUES ('after')")
    orders.wait_equal()
