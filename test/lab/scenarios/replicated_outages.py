"""A primary keeps its server and its sessions through a short loss of quorum."""

from concurrent.futures import ThreadPoolExecutor

from support import faults
from support.mysqld import Mysqld
from support.replicated import ADDRESS, DATA, DEADLINE_S, Replicated
from support.world import expect, wait_until

CLUSTER = "replicated"
NODES = ("db1", "db2", "db3")


def _has_address(world, node):
    return f" {ADDRESS}/" in world.in_node(node, "ip -o address").out


def _interrupt(world, primary, fault):
    """The fault lasts until an instance on a shared disk would have begun to stop."""
    with fault:
        wait_until(lambda: not _has_address(world, primary), DEADLINE_S, "the primary releases its address")
    wait_until(lambda: _has_address(world, primary), DEADLINE_S, "the primary restores its address")


def _switch_off(world):
    return faults.together(*(faults.unplugged(world.lab, node) for node in NODES))


def _session_survives(world, orders, primary, fault):
    """The session waits for a row that is written after the outage."""
    server = world.in_node(primary, f"head -1 {DATA}/postmaster.pid").out
    orders.sql("CREATE TABLE signal (a int)")
    waits = "DO $$ BEGIN WHILE NOT EXISTS (TABLE signal) LOOP PERFORM pg_sleep(0.1); END LOOP; END $$; SELECT 'kept'"
    with ThreadPoolExecutor(1) as pool:
        session = pool.submit(orders.sql, waits)
        wait_until(lambda: orders.sql("SELECT 1 FROM pg_stat_activity WHERE wait_event = 'PgSleep'").strip(),
                   DEADLINE_S, "the session runs")
        _interrupt(world, primary, fault)
        orders.sql("INSERT INTO signal VALUES (1)")
        expect("kept" in session.result(), "the session continues")
    expect(world.in_node(primary, f"head -1 {DATA}/postmaster.pid").out == server, "the server was not restarted")


def test_switch_reboots(world):
    orders = Replicated(world).begin()
    primary = orders.wait_healthy()
    _session_survives(world, orders, primary, _switch_off(world))
    expect(orders.wait_healthy() == primary, "the primary keeps its role")


def test_last_replica_pauses(world):
    orders = Replicated(world).begin()
    primary = orders.wait_healthy()
    lost, last = sorted(set(NODES) - {primary})
    with faults.powered_off(world.lab, lost):
        orders.wait_healthy(1, but=lost)
        _session_survives(world, orders, primary, faults.node_frozen(world.lab, last))
    expect(orders.wait_healthy() == primary, "the primary keeps its role")


def test_switch_reboots_mariadb(world):
    """The server is suspended meanwhile, so that KILL cannot acknowledge a commit."""
    orders = Mysqld(world, "mariadb").begin()
    primary = orders.wait_healthy()
    server = world.pid(primary, "mariadbd")
    _interrupt(world, primary, _switch_off(world))
    expect(orders.wait_healthy() == primary, "the primary keeps its role")
    orders.admin(primary, "CREATE DATABASE later")
    expect(world.pid(primary, "mariadbd") == server, "the server was not restarted")
