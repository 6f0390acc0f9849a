"""MySQL and MariaDB with three members: elections, the commit rule and rejoining."""

from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

from support import faults
from support.mysqld import Mysqld
from support.replicated import DATA, DEADLINE_S
from support.world import expect, wait_until

CLUSTER = "replicated"
MYSQL = "mysql-8.4"


def _cut_replication(orders, node):
    """The member stays in the cluster, and receives nothing."""
    return faults.filtered(orders.lab, node, "tcp sport {3306, 25306} drop")


def _fail_over_and_switch_over(orders):
    first = orders.wait_healthy()
    with orders.writing() as client:
        orders.mark_data(first)
        expect(orders.power_cycle(first) != first, "a replica is promoted")
        expect(orders.has_marked_data(first), "the former primary rejoins without a full copy")
        client.wait_rows(30, DEADLINE_S)
        third, = set(orders.replicas()) - {first}
        orders.run("move", "orders", third)
        expect(orders.wait_healthy() == third, "the switchover reaches its target")
        client.wait_rows(30, DEADLINE_S)
        with faults.powered_off(orders.lab, orders.replicas()[0]):
            client.wait_rows(100, DEADLINE_S)
        orders.cluster.wait_members(3)
        expect(orders.wait_healthy() == third, "the loss of a replica causes no failover")
    orders.wait_equal("hf.hf_rows")


def _elect_furthest(orders):
    """The preferred replica lacks the last commits, and the other has received but not applied them."""
    primary, (behind, ahead) = orders.wait_healthy(), orders.replicas()
    with ThreadPoolExecutor(1) as pool, _cut_replication(orders, behind):
        reader = pool.submit(orders.attempt, ahead, "LOCK TABLES hf.t READ; DO SLEEP(100)")
        wait_until(lambda: "SLEEP" in orders.admin(ahead, "SHOW PROCESSLIST"), DEADLINE_S, "a reader blocks replay")
        expect(orders.insert(primary, "furthest"), "one replica is enough for a commit")
        orders.lab.power_off(primary)
        expect(orders.wait_healthy(0, but=primary) == ahead, "the replica that has received the most is elected")
        reader.result()
    expect("furthest" in orders.values(ahead), "the new primary has applied its relay log")
    orders.lab.power_on(primary)
    orders.cluster.wait_members(3)
    orders.wait_healthy()
    orders.wait_equal()


def _rewind(orders):
    """The server crashes with a commit that no replica has."""
    primary, replicas = orders.wait_healthy(), orders.replicas()
    orders.mark_data(primary)
    with ThreadPoolExecutor(1) as pool, faults.together(*(_cut_replication(orders, node) for node in replicas)):
        acknowledged = pool.submit(orders.insert, primary, "unacknowledged")
        orders.wait_blocked(primary)
        orders.lab.power_off(primary)
        orders.wait_healthy(0, but=primary)
        expect(acknowledged.exception() or not acknowledged.result(), "the commit is not acknowledged")
    orders.lab.power_on(primary)
    orders.cluster.wait_members(3)
    expect(orders.insert(orders.wait_healthy(), "later"), "commits continue")
    orders.wait_equal()
    expect("unacknowledged" not in orders.values(primary), "the commit is rolled back")
    expect(orders.has_marked_data(primary), "that needs no full copy")
    orders.world.in_node(primary, f"grep -q unacknowledged {DATA}/holdfast.copy.discarded")


def _elections(world, server):
    orders = Mysqld(world, server).begin()
    _fail_over_and_switch_over(orders)
    _elect_furthest(orders)
    _rewind(orders)


def test_members_mysql_elections(world):
    _elections(world, MYSQL)


def test_members_mariadb_elections(world):
    _elections(world, "mariadb")


def _only_the_rule_acknowledges(orders):
    """db3 is asynchronous, so it streams but must not release a commit."""
    with ThreadPoolExecutor(1) as pool:
        with _cut_replication(orders, "db2"):
            acknowledged = pool.submit(orders.insert, "db1", "held")
            wait_until(lambda: "held" in orders.values("db3"), DEADLINE_S, "the asynchronous replica has the row")
            expect("held" not in orders.values("db1") and not acknowledged.done(), "the commit still waits")
        expect(acknowledged.result(), "the commit succeeds when the synchronous replica returns")


def _stop_acknowledges_nothing(orders):
    with ThreadPoolExecutor(1) as pool, _cut_replication(orders, "db2"):
        acknowledged = pool.submit(orders.insert, "db1", "stopped")
        orders.wait_blocked("db1")
        orders.run("offline", "orders", "--yes")
        expect(not acknowledged.result(), "a stop does not acknowledge a waiting commit")
    orders.run("online", "orders", "--yes")


def _rebuild_while_commits_wait(orders):
    primary = orders.wait_healthy(1)
    replica = "db2" if primary == "db1" else "db1"
    orders.mark_data(replica)
    with orders.writing():
        orders.run("recopy", f"orders@{replica}", "--yes", "--force")
        wait_until(lambda: not orders.has_marked_data(replica), DEADLINE_S, "the rebuild replaces the data")
        orders.wait_healthy(1)
    orders.wait_equal("hf.t, hf.hf_rows")


def _commit_rule(world, server):
    orders = Mysqld(world, server, "    replicas: {required: 1}\n    members: {db3: {synchronous: false}}\n"
                                   "    stop_timeout: 8s\n")
    orders.make_directories()
    world.cluster.apply(orders.yaml(), "db1", "--no-wait", "--yes")
    orders.admin(orders.wait_healthy(1), "CREATE DATABASE hf; CREATE USER app; GRANT ALL ON hf.* TO app; "
                                         "CREATE TABLE hf.t (n SERIAL, v TEXT)")
    wait_until(lambda: orders.attempt("db3", "SELECT 1 FROM hf.t").rc == 0, DEADLINE_S, "db3 replicates")
    _only_the_rule_acknowledges(orders)
    _stop_acknowledges_nothing(orders)
    _rebuild_while_commits_wait(orders)


def test_members_mysql_commit_rule(world):
    _commit_rule(world, MYSQL)


def test_members_mariadb_commit_rule(world):
    _commit_rule(world, "mariadb")


def test_members_mariadb_rebuild_under_load(world):
    """A dump would round the FLOAT column, and omit the prepared transaction."""
    orders = Mysqld(world, "mariadb").begin()
    primary, (first, second) = orders.wait_healthy(), orders.replicas()
    orders.admin(primary, "XA START 'k'; INSERT INTO hf.t (v) VALUES ('prepared'); XA END 'k'; XA PREPARE 'k'")
    with orders.writing():
        with faults.filtered(world.lab, primary, "tcp dport 5413 reject with tcp reset"):
            orders.run("recopy", f"orders@{first}", "--yes", "--no-wait")
            wait_until(lambda: "prepared XA" in world.cluster.attempt(first, "status", "--all").out, DEADLINE_S,
                       "no dump is made")
        orders.wait_healthy()
        orders.admin(primary, "CREATE TABLE hf.f (n SERIAL, f FLOAT)")
        orders.run("recopy", f"orders@{second}", "--yes")
        orders.wait_healthy()
        orders.admin(orders.power_cycle(primary), "XA COMMIT 'k'")
    orders.wait_equal("hf.t, hf.hf_rows")
    expect(orders.values(first) == ["prepared"], "the prepared transaction survives the rebuilds and a failover")


def test_members_mariadb_same_source_port(world):
    """The primary identifies a replica outside the commit rule by the port from which it connects."""
    orders = Mysqld(world, "mariadb").begin()
    primary, (first, second) = orders.wait_healthy(), orders.replicas()
    orders.run("offline", f"orders@{second}", "--yes")
    orders.wait_healthy(1)
    ports, listener = range(20000, 20500), (world.lab[primary].address(), 19999)
    hold = "import socket, time; held = {}; time.sleep(600)"
    world.in_node(second, f"echo {ports[0]} {ports[-1]} > /proc/sys/net/ipv4/ip_local_port_range")
    listen = f"socket.create_server({listener}, backlog=999)"
    with closing(world.lab[primary].start(["python3", "-c", hold.format(listen)])):
        wait_until(lambda: world.in_node(primary, "ss -Htln sport 19999").out, DEADLINE_S, "the listener is ready")
        connect = f"[socket.create_connection({listener}, source_address=('', p)) for p in {ports}]"
        with closing(world.lab[first].start(["python3", "-c", hold.format(connect)])):
            wait_until(lambda: len(world.in_node(primary, "ss -Htn sport 19999").out.splitlines()) == len(ports),
                       DEADLINE_S, f"{first} uses all the ports that {second} can use")
            orders.run("online", f"orders@{second}", "--yes", "--no-wait")
            orders.wait_healthy()
