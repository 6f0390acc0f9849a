"""The binary logs of MySQL and MariaDB: an absent member catches up from them, and a rotation blocks nothing."""

from concurrent.futures import ThreadPoolExecutor

from support import faults
from support.mysqld import SCHEMA, Mysqld
from support.replicated import DATA, DEADLINE_S
from support.world import expect, wait_until

from .replicated_members import MYSQL, _cut_replication, _rebuild_while_commits_wait
from .replicated_second_fault import _wait_spare_sessions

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


def _start_statement(orders, pool, node, statement, before=""):
    """Returns the session's id once it runs the statement."""
    pool.submit(orders.attempt, node, before + statement)
    session = f"SELECT ID FROM information_schema.PROCESSLIST WHERE INFO = '{statement}'"
    return wait_until(lambda: orders.admin(node, session), DEADLINE_S, f"{statement} runs")


def _replica_fails_and_returns(orders, primary, lost):
    with ThreadPoolExecutor(1) as pool, _cut_replication(orders, lost):
        commit = pool.submit(orders.insert, primary, "held")
        with _rotating(orders, primary):
            expect(commit.result(), "the healthy replica releases the commit, and its client stays connected")
    with orders.writing(), _rotating(orders, primary):
        expect(orders.wait_healthy() == primary, "the other replica rejoins the commit rule")


def _gtid_is_not_logged(orders, primary, lost):
    with ThreadPoolExecutor(1) as pool:
        gtid = f"{orders.admin(primary, 'SELECT @@server_uuid')}:1000000"
        session = _start_statement(orders, pool, primary, "DO SLEEP(100)", f"SET gtid_next = '{gtid}';")
        with _cut_replication(orders, lost):
            acknowledged = orders.insert(primary, "beside")
        orders.attempt(primary, f"KILL {session}")
    expect(acknowledged, "the healthy replica releases the commit, although it lacks that session's GTID")


def test_binary_log_rotates_while_a_replica_fails(world):
    orders = Mysqld(world, MYSQL, "    replicas: {commit: all, required: 1}\n").begin()
    primary, (first, second) = orders.wait_healthy(), orders.replicas()
    _replica_fails_and_returns(orders, primary, first)
    _gtid_is_not_logged(orders, primary, second)


def test_binary_log_rotates_before_a_daemon_starts(world):
    """Several commit groups wait for both replicas, until one is taken offline."""
    orders = Mysqld(world, MYSQL, "    replicas: {required: 2}\n").begin()
    primary, (lost, _) = orders.wait_healthy(), orders.replicas()
    commits = []
    with ThreadPoolExecutor(5) as pool, faults.server_frozen(orders.lab, lost, f"orders@{lost}"):
        for _ in range(4):
            commits.append(pool.submit(orders.insert, primary, "held"))
            wait_until(lambda: orders.admin(primary, "SELECT @@global.gtid_owned").count("#") >= len(commits),
                       DEADLINE_S, "the commit is in the binary log")
        _start_statement(orders, pool, primary, "FLUSH LOCAL BINARY LOGS")
        world.in_node(primary, "systemctl restart holdfastd")
        orders.cluster.wait_members(3)
        orders.run("offline", f"orders@{lost}", "--yes", "--no-wait")
        expect(all(one.result() for one in commits), "the new daemon sees that the other replica has the commits")


def test_binary_log_rotates_before_an_account_statement(world):
    """The statement blocks all logins, and begins to wait only when the earlier commit has been released."""
    orders = Mysqld(world, MYSQL, "    replicas: {commit: all, required: 1}\n").begin()
    primary, replicas = orders.wait_healthy(), orders.replicas()
    _wait_spare_sessions(orders, primary)
    server = world.in_node(primary, "pgrep -x mysqld").out
    frozen = (faults.server_frozen(orders.lab, node, f"orders@{node}") for node in replicas)
    with ThreadPoolExecutor(2) as pool, faults.together(*frozen):
        commit = pool.submit(orders.insert, primary, "held")
        orders.wait_blocked(primary)
        _start_statement(orders, pool, primary, "FLUSH LOCAL BINARY LOGS")
        expect(orders.attempt(primary, "CREATE USER waiting").rc and not commit.result(), "nothing is acknowledged")
        wait_until(lambda: orders.attempt(primary, "SHOW CREATE USER waiting").rc == 0, DEADLINE_S,
                   "the statement has ended, and the primary accepts logins again")
    expect(orders.wait_healthy() == primary, "the healthy primary keeps its role")
    expect(world.in_node(primary, "pgrep -x mysqld").out == server, "its server is not restarted")


def test_binary_log_rotates_before_a_clone(world):
    orders = Mysqld(world, MYSQL, "    replicas: {required: 1}\n    members: {db3: {synchronous: false}}\n")
    orders.make_directories()
    world.cluster.apply(orders.yaml(), "db1", "--no-wait", "--yes")
    primary = orders.wait_healthy(1)
    orders.admin(primary, SCHEMA)
    wait_until(lambda: orders.attempt("db3", "SELECT 1 FROM hf.t").rc == 0, DEADLINE_S, "db3 replicates")
    with _rotating(orders, primary):
        _rebuild_while_commits_wait(orders)
