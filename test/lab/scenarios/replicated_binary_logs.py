"""A MySQL or MariaDB member that was absent catches up from binary logs, without a full copy."""

from support.mysqld import Mysqld
from support.replicated import DATA, DEADLINE_S
from support.world import expect, wait_until

from .replicated_members import MYSQL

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
