"""Maintenance mode, restarts and reloaded settings of replicated instances."""

import json

from support.client import MariadbClient
from support.pooler import Load, Pooler, put_password, stated
from support.replicated import ADDRESS, DATA, DEADLINE_S, Replicated
from support.world import expect, wait_until

from .copies_family import refusal
from .maintenance_steps import command, pg_ctl, restart, start_mariadb, starts, wait_pending, wait_stopped
from .replicated_mariadb import ACCOUNT, _prepare, _sql

CLUSTER = "replicated"
PRIMARY, REPLICAS = ["orders@db1"], ["orders@db2", "orders@db3"]


def _shows(orders, name, value):
    wait_until(lambda: all(orders.sql(f"SHOW {name}", node).strip() == value for node in ("db1", "db2", "db3")),
               DEADLINE_S, f"{name} is {value} on all members")


def test_replicated_restart(world):
    orders = Replicated(world).begin()

    def configure(settings):
        world.cluster.apply(orders.yaml().replace("type: postgresql", f"type: postgresql, settings: {{{settings}}}"))

    with orders.rows():
        orders.sql("ALTER SYSTEM SET max_connections = 150")
        restart(world, REPLICAS + PRIMARY)
        _shows(orders, "max_connections", "150")
        configure("work_mem: 7MB, max_connections: 120")
        _shows(orders, "work_mem", "7MB")
        wait_pending(world, "orders@db1", "max_connections")
        restart(world, PRIMARY + REPLICAS)
        _shows(orders, "max_connections", "120")
        configure("max_connections: 110, max_prepared_transactions: 5")
        restart(world, REPLICAS + PRIMARY + REPLICAS, "--pending")
        _shows(orders, "max_connections", "110")
        _shows(orders, "work_mem", "4MB")
        restart(world, [], "--pending")


def test_replicated_overridden_and_raised_settings(world):
    def overrides():
        return [one for one in world.cluster.status("db3")["warnings"] if one["code"] == "setting-overridden"]
    orders = Replicated(world).begin()
    world.cluster.apply(orders.yaml().replace("type: postgresql", "type: postgresql, settings: {work_mem: 7MB}"))
    _shows(orders, "work_mem", "7MB")
    orders.sql("ALTER SYSTEM SET work_mem = '9MB'")
    orders.sql("SELECT pg_reload_conf()")
    wait_pending(world, "orders@db1", "work_mem")
    wait_pending(world, "orders@db2", "work_mem")
    expect([one["instance"] for one in overrides()] == ["orders"], f"the override causes one warning: {overrides()}")
    orders.sql("ALTER SYSTEM RESET work_mem")
    wait_pending(world, "orders@db1")
    expect("orders" in [one["instance"] for one in overrides()], "the override lasts until a reload")
    orders.sql("SELECT pg_reload_conf()")
    wait_until(lambda: not overrides(), DEADLINE_S, "the warning clears")

    command(world, "maintenance", "on")
    pg_ctl(world, "db1", DATA, "stop")
    world.in_node("db1", f"sed -i 's/$/ \"-N\" \"150\"/' {DATA}/postmaster.opts")
    pg_ctl(world, "db1", DATA, "restart")
    command(world, "maintenance", "off")
    for name in REPLICAS:
        wait_pending(world, name, "max_connections")
    orders.wait_healthy()
    command(world, "restart", "orders@db1")
    orders.wait_healthy()
    restart(world, REPLICAS, "--pending")
    _shows(orders, "max_connections", orders.sql("SHOW max_connections").strip())
    restart(world, [], "--pending")


def test_replicated_restart_pauses_poolers(world):
    orders = Replicated(world).begin()
    put_password(world.lab)
    with Pooler(world.lab, 6432, {"orders": f"host={ADDRESS} dbname=postgres"}) as pooler:
        world.cluster.apply(orders.yaml() + stated([pooler]))
        with Load(pooler, "orders", clients=4, rate=10) as load:
            restart(world, REPLICAS + PRIMARY)
            load.wait_work()
        expect(not load.errors, f"no transaction failed: {load.errors}")
        expect(pooler.log().count("PAUSE 'orders'") == 1, "only the primary's restart pauses the pooler")


def test_replicated_maintenance(world):
    orders = Replicated(world).begin()
    before = starts(world)
    with orders.rows() as client:
        expect(command(world, "maintenance", "on")["changed"], "the mode is turned on")
        expect(not command(world, "maintenance", "ON", "orders")["changed"], "the command can be repeated")
        expect(world.cluster.status("db2")["cluster"]["maintenance"], "status shows the mode")
        expect(refusal(world, "db2", "offline", instance="orders") == "in-maintenance", "offline is refused")
        added = f"  added: {{storage: replicated, engine: {{type: postgresql, port: 5440, data: {DATA}.added}}}}\n"
        answer = json.loads(world.cluster.run("db3", "apply", "-", "--dry-run", "--json", stdin=orders.yaml() + added))
        expect([one["instance"] for one in answer["warnings"] if one["code"] == "maintenance"] == ["added"],
               f"apply warns that the mode does not cover a new instance: {answer}")
        for node in ("db2", "db1"):
            pg_ctl(world, node, DATA, "stop")
            wait_stopped(world, f"orders@{node}")
            expect(orders.members("db3")[node]["state"] == "stopped", "the member table shows the stopped server")
            waited = world.cluster.attempt("db1", "wait", f"orders@{node}", "--timeout", "1")
            expect(waited.rc == 6, f"a stopped server does not count as online: {waited}")
            pg_ctl(world, node, DATA, "restart")
            client.wait_rows(10, DEADLINE_S)
        command(world, "maintenance", "off")
        orders.wait_healthy()
        expect(starts(world) == before, f"the servers are adopted: {starts(world)}")
        restart(world, [], "--pending")
        pg_ctl(world, "db1", DATA, "-t 5 restart", check=False)
        wait_until(lambda: starts(world) != before, DEADLINE_S, "the adopted server is supervised")
        orders.wait_healthy()


def test_replicated_primary_started_while_offline(world):
    orders = Replicated(world).begin()
    orders.run("offline", "orders", "--yes")
    pg_ctl(world, "db1", DATA, "-o '-k /tmp -p 5499' start")
    world.in_node("db1", "runuser -u postgres -- psql -h /tmp -p 5499 -c 'CREATE TABLE manual AS SELECT 1'")
    orders.run("online", "orders")
    expect(orders.wait_healthy() == "db1", "no replica is promoted")
    expect(orders.sql("TABLE manual").strip() == "1", "the manual commit is kept")


def test_replicated_maintenance_keeps_fencing(world):
    orders = Replicated(world).begin()
    with orders.rows():
        command(world, "maintenance", "on", "orders")
        pg_ctl(world, "db1", DATA, "restart")
        pid = world.in_node("db1", f"head -1 {DATA}/postmaster.pid").out.strip()
        for node in ("db2", "db3"):
            world.lab.power_off(node)
        wait_until(lambda: world.in_node("db1", f"test -e /proc/{pid}/cwd", check=False).rc, DEADLINE_S,
                   "the manually started server stops without quorum")
        for node in ("db2", "db3"):
            world.lab.power_on(node)
        world.cluster.wait_members(3)
        command(world, "maintenance", "off", "orders")
        expect(orders.wait_healthy() == "db1", "the primary is unchanged")


def test_replicated_mariadb_maintenance(world):
    orders, yaml = _prepare(world)
    world.cluster.apply(yaml, "db1", "--no-wait")
    node = orders.wait_healthy()
    other = "db2" if node == "db1" else "db1"
    _sql(world, node, ACCOUNT)
    client = MariadbClient(world.lab, ADDRESS, world.folder)
    try:
        client.wait_rows(10, DEADLINE_S)
        world.cluster.apply(yaml.replace("settings: {", "settings: {max_connections: 77, back_log: 55, "))
        wait_pending(world, f"orders@{node}", "back_log")
        expect(_sql(world, node, "SELECT @@max_connections").out.strip() == "77", "a dynamic setting applies at once")
        restart(world, [f"orders@{other}", f"orders@{node}"])
        expect(_sql(world, node, "SELECT @@back_log").out.strip() == "55", "the restart applies the other")
        restart(world, [], "--pending")
        command(world, "maintenance", "on", "orders")
        before = starts(world)
        for each in (other, node):
            _sql(world, each, "SHUTDOWN")
            wait_stopped(world, f"orders@{each}")
            # Returns only when Holdfast has shut down this server, which would not replicate.
            world.in_node(each, f"runuser -u mysql -- mariadbd --no-defaults --datadir={DATA} --skip-networking "
                                f"--socket={DATA}/plain.sock --innodb-log-file-size=8M",
                          check=False, timeout=DEADLINE_S)
            start_mariadb(world, each, f"--defaults-file=/run/holdfast/orders@{each}/manual.cnf")
            wait_stopped(world)
            client.wait_rows(10, DEADLINE_S)
        expect(starts(world) == before, "Holdfast starts nothing in maintenance mode")
        command(world, "maintenance", "off", "orders")
        expect(orders.wait_healthy() == node, "the primary is unchanged")
        orders.run("move", "orders")
        client.wait_rows(10, DEADLINE_S)
    finally:
        found = client.finish()
    expect(found["lost"] == 0 and found["doubled"] == 0, f"no row is lost or doubled: {found}")
