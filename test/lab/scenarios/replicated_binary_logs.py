"""The binary logs of MySQL and MariaDB: an absent member catches up from them, and a rotation blocks nothing."""

from concurrent.futures import ThreadPoolExecutor

from support import answers, faults
from support.mysqld import SCHEMA, Mysqld
from support.replicated import DATA, DEADLINE_S
from support.world import expect, wait_until

from .replicated_members import MYSQL, _cut_replication, _rebuild_while_commits_wait

CLUSTER = "replicated"
RECENT_FILES = 16       # a member keeps so many even if nobody needs them


def _logs(orders, node):
    return [line.split()[0] for line in orders.admin(node, "SHOW BINARY LOGS").splitlines()]


def _take_offline(orders, node):
    orders.wait_equal()
    orders.mark_data(node)
    orders.run("offline", f"orders@{node}", "--yes")
    orders.wait_healthy(1)


def _write(orders, primary, replica, value):
    expect(orders.insert(primary, value), "commits continue")
    wait_until(lambda: value in orders.values(replica), DEADLINE_S, "the replica has the row")


def _bring_online(orders, node):
    orders.run("online", f"orders@{node}", "--yes", "--no-wait")
    orders.wait_healthy()


def _purge(orders, node):
    def purged():
        orders.admin(node, f"PURGE BINARY LOGS TO '{_logs(orders, node)[-1]}'")
        return len(_logs(orders, node)) == 1
    orders.admin(node, "FLUSH LOCAL BINARY LOGS")
    wait_until(purged, DEADLINE_S, f"{node} has only a new log")


def _replica_keeps_logs(orders):
    primary, (absent, successor) = orders.wait_healthy(), orders.replicas()
    orders.wait_equal()
    orders.admin(successor, "FLUSH LOCAL BINARY LOGS")
    oldest, needed = _logs(orders, successor)[0], _logs(orders, successor)[-1]
    _take_offline(orders, absent)
    _write(orders, primary, successor, "missed")
    orders.admin(successor, "FLUSH PRIVILEGES")
    _write(orders, primary, successor, "flushed")
    orders.admin(successor, "FLUSH LOCAL BINARY LOGS;" * (RECENT_FILES + 2))
    orders.world.in_node(successor, f"rm {DATA}/{oldest}")
    wait_until(lambda: oldest not in _logs(orders, successor), DEADLINE_S, "the replica has checked its logs")
    orders.run("move", "orders", successor)
    expect(orders.wait_healthy(1) == successor and needed in _logs(orders, successor), "the new primary has the log")
    _purge(orders, primary)
    _bring_online(orders, absent)
    expect(orders.has_marked_data(absent), "the absent member needs no full copy")
    orders.admin(absent, "FLUSH LOCAL BINARY LOGS;" * (RECENT_FILES + 2))
    wait_until(lambda: all(len(_logs(orders, node)) <= RECENT_FILES for node in (absent, successor)), DEADLINE_S,
               "the members purge the logs that nobody needs")


def _returns_after_purge(orders, everywhere):
    """Returns whether the member has kept its data."""
    primary, (absent, donor) = orders.wait_healthy(), orders.replicas()
    _take_offline(orders, absent)
    _write(orders, primary, donor, f"purged-{everywhere}")
    for node in (primary, donor) if everywhere else (primary,):
        _purge(orders, node)
    with orders.writing():
        _bring_online(orders, absent)
    orders.wait_equal("hf.t, hf.hf_rows")
    return orders.has_marked_data(absent)


def _absent_member(world, server):
    orders = Mysqld(world, server)
    orders.engine = orders.engine.replace("settings: {", "settings: {binlog_expire_logs_seconds: 0, ")
    orders.begin()
    _replica_keeps_logs(orders)
    expect(_returns_after_purge(orders, everywhere=False), "the member catches up from the other replica")
    expect(not _returns_after_purge(orders, everywhere=True), "the member is rebuilt if nobody has the log")


def test_binary_logs_mariadb(world):
    _absent_member(world, "mariadb")


def test_binary_logs_mysql(world):
    _absent_member(world, MYSQL)


def _rotating(orders, node):
    """MySQL's rotation waits for the commits that wait for a replica, and blocks SHOW BINARY LOG STATUS meanwhile."""
    return faults.repeated(lambda: orders.attempt(node, "DO SLEEP(0.1); FLUSH LOCAL BINARY LOGS"))


def _unlogged_gtid_delays_nothing(orders, primary, lost):
    """A session owns a GTID that no replica can have."""
    owner = "SELECT ID FROM information_schema.PROCESSLIST WHERE INFO = 'DO SLEEP(100)'"
    with ThreadPoolExecutor(1) as pool:
        pool.submit(orders.attempt, primary, "SET gtid_next = '11111111-1111-1111-1111-111111111111:1'; DO SLEEP(100)")
        session = wait_until(lambda: orders.admin(primary, owner), DEADLINE_S, "the session owns the GTID")
        with _cut_replication(orders, lost):
            acknowledged = orders.insert(primary, "beside")
        orders.attempt(primary, f"KILL {session}")
    expect(acknowledged, "the healthy replica releases the commit")


def test_binary_log_rotates_while_a_replica_fails(world):
    orders = Mysqld(world, MYSQL, "    replicas: {commit: all, required: 1}\n").begin()
    primary, (lost, healthy) = orders.wait_healthy(), orders.replicas()
    since = answers.history_end(world)
    with ThreadPoolExecutor(1) as pool, _cut_replication(orders, lost):
        commit = pool.submit(orders.insert, primary, "held")
        with _rotating(orders, primary):
            expect(commit.result(), "the healthy replica releases the commit, and its client stays connected")
    with orders.writing(), _rotating(orders, primary):
        expect(orders.wait_healthy() == primary, "the other replica rejoins the commit rule")
    _unlogged_gtid_delays_nothing(orders, primary, lost)
    dropped = answers.records(world, primary, since, "copy-silent", member=f"orders@{healthy}")
    expect(not dropped, f"the healthy replica stays synchronized: {dropped}")


def test_binary_log_rotates_before_a_clone(world):
    orders = Mysqld(world, MYSQL, "    replicas: {required: 1}\n    members: {db3: {synchronous: false}}\n")
    orders.make_directories()
    world.cluster.apply(orders.yaml(), "db1", "--no-wait", "--yes")
    primary = orders.wait_healthy(1)
    orders.admin(primary, SCHEMA)
    wait_until(lambda: orders.attempt("db3", "SELECT 1 FROM hf.t").rc == 0, DEADLINE_S, "db3 replicates")
    with _rotating(orders, primary):
        _rebuild_while_commits_wait(orders)
