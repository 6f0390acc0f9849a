"""A replicated instance without a virtual IP address, behind the HAProxy that holdfast-guard steers.

OPERATIONS=100 sets the number of planned operations.
"""

import itertools
import os
import subprocess

from support import database, faults, web
from support.client import RowClient, wall_ms
from support.pooler import Load, PooledClient, Pooler, put_password, stated
from support.replicated import DEADLINE_S, Replicated
from support.routed import LOCAL, routed
from support.world import expect, wait_until

CLUSTER = "replicated"
OPERATIONS = int(os.environ.get("OPERATIONS", 4))
CATCH_UP_S = 10


def _server(world, port):
    return world.lab.client_run([f"{database.BIN}/psql", "-XAt", "-h", LOCAL, "-p", str(port), "-U", "postgres", "-c",
                                 "SELECT host(inet_server_addr())"], capture_output=True, text=True).stdout.strip()


def _planned(world, orders, pooler):
    with Load(pooler, "orders", clients=4, rate=10) as load:
        for verb in itertools.islice(itertools.cycle(("move", "restart", "drain", "move")), OPERATIONS):
            old = orders.wait_healthy()
            world.cluster.run("db3", verb, {"move": "orders", "restart": f"orders@{old}", "drain": old}[verb])
            if verb == "drain":
                world.cluster.run("db3", "resume", old)
            now = orders.wait_healthy()
            expect((now == old) == (verb == "restart"), f"after {verb}, the primary is {now}, and was {old}")
            load.wait_work()
            expect(_server(world, 5432) == web.address(now), f"the write port leads to {now}")
    print(f"  {OPERATIONS} operations, {load.acknowledged} transactions, {len(load.errors)} errors", flush=True)
    expect(not load.errors, f"no transaction failed: {load.errors}")
    expect(pooler.ask("orders", "SELECT count(*) FROM pooled")[0]["count"] == str(load.acknowledged),
           "each row is there once")


def _hung_replica(world, orders):
    hung, other = (node for node in ("db1", "db2", "db3") if node != orders.wait_healthy())
    with faults.hung(world.lab, hung, "postgres"):
        wait_until(lambda: not orders.members(other)[hung]["synchronized"], DEADLINE_S, "the replica is released")
        wait_until(lambda: world.cluster.status(other)["routes"]["instances"]["orders"]["replicas"] == [other], 15,
                   "the read port omits the hung replica before its health check restarts it")


def _notes_of_move(world):
    return [(note["code"], "10.77.0.1 " in note["text"])
            for note in world.cluster.ask("db3", "move", "orders").get("notes", [])]


def _wait_route(world, orders, what):
    primary = web.address(orders.wait_healthy())
    wait_until(lambda: _server(world, 5432) == primary, CATCH_UP_S, what)


def _stopped_followers(world, orders, host):
    expect(_notes_of_move(world) == [], "a move with a running guard has no note")
    orders.wait_healthy()
    web.stop_web(world.lab)
    expect(_notes_of_move(world) == [("guard-absent", True)], "without holdfast-web, the move names the guard")
    web.start_web(world.lab)
    _wait_route(world, orders, "the route catches up when holdfast-web is back")

    with faults.together(*(faults.port_blocked(world.lab, node.name, web.PORT) for node in world.lab.nodes)):
        wait_until(lambda: orders.wait_healthy() and _notes_of_move(world) == [("guard-absent", True)], 25,
                   "a move names a guard behind a firewall before TCP's usual timeout")
    orders.wait_healthy()

    host.systemctl("stop", "holdfast-guard")
    moved = world.cluster.run("db3", "move", "orders")
    expect("note: holdfast-guard on 10.77.0.1 " in moved, f"the move names the stopped guard: {moved}")
    host.systemctl("start", "holdfast-guard")
    _wait_route(world, orders, "the route catches up when the guard is back")
    host.systemctl("stop", "holdfast-guard")
    _reboot(world, orders)
    host.systemctl("start", "holdfast-guard")
    _wait_route(world, orders, "the route catches up after the reboot")


def _reboot(world, orders):
    """With the guard stopped, only HAProxy's keepalives can end a session that waits for a rebooted node."""
    primary, query = orders.wait_healthy(), "SELECT pg_sleep(600)"
    with world.lab.client_popen([f"{database.BIN}/psql", "-X", "-h", LOCAL, "-U", "postgres", "-c", query],
                                stderr=subprocess.DEVNULL) as client:
        try:
            wait_until(lambda: orders.sql(f"SELECT pid FROM pg_stat_activity WHERE query = '{query}'", primary).strip(),
                       DEADLINE_S, "the query runs")
            world.lab.power_off(primary)
            expect(client.poll() is None, "the session does not notice the power cut")
            world.lab.power_on(primary)
            wait_until(lambda: client.poll() is not None, CATCH_UP_S, "the session ends after the reboot")
        finally:
            client.kill()
    world.cluster.wait_members(3)


def _power_cut(world, orders, pooler):
    primary = orders.wait_healthy()
    clients = {"direct": RowClient(world.lab, LOCAL, world.folder, 20),
               "pooled": PooledClient(pooler, "orders", world.folder, 20, 300)}
    try:
        for client in clients.values():
            client.wait_rows(20)
        since = wall_ms()
        world.lab.power_off(primary)
        orders.wait_healthy(1, but=primary)
        for name, client in clients.items():
            print(f"  the {name} client waited {client.wait_outage(since, DEADLINE_S)['ms']} ms", flush=True)
            client.wait_rows(20)
    finally:
        results = [client.finish() for client in clients.values()]
    expect(all(one["lost"] == 0 and one["doubled"] == 0 for one in results), f"no row is lost or doubled: {results}")
    world.lab.power_on(primary)
    orders.wait_healthy()


def test_replicated_behind_the_guard(world):
    orders = Replicated(world, address=None).begin()
    put_password(world.lab)
    with routed(world.lab) as host, Pooler(world.lab, 6432, {"orders": f"host={LOCAL} dbname=postgres"}) as pooler:
        world.cluster.apply(orders.yaml() + stated([pooler], f", routes: {{orders: '{LOCAL}:5432'}}"))
        wait_until(lambda: _server(world, 5433) in (web.address("db2"), web.address("db3")), DEADLINE_S,
                   "the read port leads to a replica")
        wait_until(lambda: not world.cluster.status("db3")["warnings"], DEADLINE_S, "status has no warning")
        _planned(world, orders, pooler)
        _stopped_followers(world, orders, host)
        _hung_replica(world, orders)
        _power_cut(world, orders, pooler)

        world.cluster.run("db3", "key", "renew")
        host.said("rejected the API token", len(world.lab.nodes))
        world.cluster.run("db3", "move", "orders")
        primary = web.address(orders.wait_healthy())
        wait_until(lambda: _server(world, 5432) == primary, DEADLINE_S, "the route follows after a key renewal")
