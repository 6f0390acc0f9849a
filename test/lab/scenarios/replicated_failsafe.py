"""A replicated instance keeps serving when only Corosync or holdfastd fails."""

from support import faults, web
from support.replicated import DATA, DEADLINE_S, Replicated
from support.world import expect, wait_until

from .replicated_mariadb import MEMBERS, _prepare, _sql, begin

CLUSTER = "replicated"
NODES = ("db1", "db2", "db3")
STOP_S = 6      # longer than timings.quorum_loss_stop


def _servers(world):
    return {node: world.in_node(node, f"head -1 {DATA}/postmaster.pid", check=False).out for node in NODES}


def _outlasts_stop(world, orders, asked):
    wait_until(lambda: '"failsafe"' in world.cluster.attempt(asked, "status", "--json").out, DEADLINE_S,
               f"{asked} reports failsafe mode")
    orders.sql(f"SELECT pg_sleep({STOP_S}); CREATE TABLE t (); DROP TABLE t")


def test_replicated_failsafe_without_corosync(world):
    orders, lab = Replicated(world).begin(), world.lab
    before = _servers(world)
    web.start_web(lab)
    try:
        with orders.rows():
            with faults.service_stopped(lab, "db2", "corosync"), faults.service_stopped(lab, "db3", "corosync"):
                _outlasts_stop(world, orders, "db1")
                for node in NODES:
                    world.in_node(node, "systemctl restart holdfastd")
                _outlasts_stop(world, orders, "db1")
                checks = [web.fetch(lab, node, path).status for path in ("/primary", "/replica") for node in NODES]
                expect(checks == [200, 503, 503, 503, 200, 200], f"load balancers still find the servers: {checks}")
            world.cluster.wait_members(3)
            orders.wait_healthy()
            with faults.udp_blocked(lab, "db1"):
                _outlasts_stop(world, orders, "db2")
                expect(_servers(world) == before, "no server was restarted")
                orders.kill("db1")
                orders.wait_healthy(1, but="db1")
            orders.wait_healthy()
    finally:
        web.stop_web(lab)


def test_replicated_failsafe_mariadb(world):
    orders, yaml = _prepare(world)
    world.cluster.apply(yaml + "    copies: {required: 1}\n", "db1", "--yes", "--no-wait")
    primary = orders.wait_healthy()
    with faults.together(*(faults.service_stopped(world.lab, node, "corosync") for node in NODES)):
        _sql(world, primary, f"DO SLEEP({STOP_S}); CREATE DATABASE a")
        for node in NODES:
            world.in_node(node, "systemctl restart holdfastd")
        _sql(world, primary, f"DO SLEEP({STOP_S}); CREATE DATABASE b")
    world.cluster.wait_members(3)
    expect(orders.wait_healthy() == primary, "the primary keeps its role")


def test_replicated_partial_partition_readmits_primary(world):
    """Corosync has excluded the primary, and the majority has only a replica that lacks commits."""
    orders, lab = begin(world), world.lab
    primary = orders.wait_healthy()
    replica = next(node for node in MEMBERS if node != primary)

    def log(node):
        return world.in_node(node, "cat /var/log/holdfastd.log").out
    with faults.one_way(lab, [primary], [replica]):
        with faults.partitioned(lab, replica):
            orders.wait_healthy(0, but=replica)
            _sql(world, primary, "CREATE DATABASE alone")
        before = len(log("db3"))
        with faults.partitioned(lab, primary):
            wait_until(lambda: f"{replica} is up" in log("db3")[before:], DEADLINE_S, "the replica's node has quorum")
            wait_until(lambda: _sql(world, primary, "DO 1", check=False).rc, DEADLINE_S, "the primary stops")
        wait_until(lambda: not _sql(world, primary, "CREATE TABLE alone.t (a int)", check=False).rc, DEADLINE_S,
                   "the primary commits again")
    world.cluster.wait_members(3)
    expect(orders.wait_healthy() == primary, "the primary keeps its role")


def test_replicated_failsafe_without_daemons(world):
    orders, lab = Replicated(world).begin(), world.lab
    before = _servers(world)["db1"]
    with orders.rows():
        with faults.service_stopped(lab, "db2", "holdfastd"), faults.service_stopped(lab, "db3", "holdfastd"):
            _outlasts_stop(world, orders, "db1")
        world.cluster.wait_members(3)
        expect(orders.wait_healthy() == "db1" and _servers(world)["db1"] == before, "the primary kept running")


def test_replicated_hung_daemon_is_restarted(world):
    orders = Replicated(world).begin()
    with orders.rows():
        daemon = world.pid("db1", "holdfastd")
        world.in_node("db1", f"kill -STOP {daemon}")
        orders.kill("db1")
        wait_until(lambda: world.in_node("db1", f"test -e /proc/{daemon}/cwd", check=False).rc, DEADLINE_S,
                   "the hung daemon is killed")
        orders.wait_healthy(1, but="db1")
        orders.wait_healthy()
