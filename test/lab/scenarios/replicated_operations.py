"""Everyday operation of a replicated instance: commands, poolers, load balancers, backups, drills and patching."""

import json
from contextlib import contextmanager
from pathlib import Path

from support import database, web
from support.marks import FOLDER, Shipped
from support.pooler import HOST, Load, Pooler, put_password, stated
from support.faults import partitioned
from support.replicated import ADDRESS, DATA, DEADLINE_S, Replicated
from support.world import expect, wait_until

CLUSTER = "replicated"
NODES = ("db1", "db2", "db3")
RUN_S = 600


def _codes(world):
    return {one["code"] for one in world.cluster.status("db3")["warnings"]}


def test_replicated_commands(world):
    orders, cluster = Replicated(world), world.cluster
    for node in NODES[:2]:
        database.unpack(world.lab[node], DATA)
    answer = json.loads(cluster.run("db3", "apply", "-", "--json", stdin=orders.yaml()))
    expect("no-primary" in [one["code"] for one in answer["warnings"]], f"apply reports two databases: {answer}")
    cluster.run("db3", "promote", "orders", "db1")
    cluster.run("db3", "rebuild", "orders", "db2", "--yes")
    expect(orders.wait_healthy() == "db1", "the chosen database is adopted")
    wait_until(lambda: not _codes(world), DEADLINE_S, "a healthy instance has no warnings")
    for command in ("status", "plan", "validate", "why orders", "why orders@db2", "config history",
                    "history --instance orders"):
        cluster.run("db3", *command.split())
    for command in ("export", "databases"):
        expect("orders@" not in cluster.run("db3", *command.split()), f"{command} does not list members")
    done = cluster.attempt("db1", "drill", "--live", "orders", "--confirm", "orders", "--json", timeout=RUN_S)
    expect(done.rc == 0 and "no-replica-ready" not in done.err, f"no step fails or is repeated: {done.out}{done.err}")
    report = json.loads(done.out)
    expect({step["verdict"] for step in report["scenarios"]} == {"passed"}, f"the drill passes: {report}")
    expect(orders.wait_healthy() == "db1", "the drill ends with the original primary")


def test_replicated_switchovers_through_pgbouncer(world):
    cluster = world.cluster
    orders = Replicated(world, more="    owners: {preferred: [db1, db2, db3]}\n").begin()
    put_password(world.lab)
    with Pooler(world.lab, 6432, {"orders": f"host={ADDRESS} dbname=postgres"}) as pooler:
        cluster.apply(orders.yaml() + stated([pooler]))
        with Load(pooler, "orders", clients=4, rate=10) as load:
            def served_by(node, replicas=None):
                wait_until(lambda: orders.wait_healthy(replicas) == node, DEADLINE_S, f"the primary is on {node}")
                load.wait_work()
            cluster.run("db3", "move", "orders", "db2")
            served_by("db2")
            cluster.run("db3", "drain", "db2")
            served_by("db3", 1)
            expect(_codes(world) <= {"node-drained", "not-carried"}, f"no warning about the member: {_codes(world)}")
            cluster.run("db3", "resume", "db2")
            served_by("db3")
            cluster.run("db3", "patch", "start", "--command", "true", timeout=RUN_S)
            wait_until(lambda: cluster.ask("db3", "patch", "status")["state"] == "done", RUN_S, "the patch run ends")
            cluster.apply(f"{orders.yaml()}    failback: immediate\n{stated([pooler])}")
            served_by("db1")
            world.in_node("db1", ["systemctl", "stop", "holdfastd"], timeout=DEADLINE_S)
            served_by("db2", 1)
            world.in_node("db1", ["systemctl", "start", "holdfastd"])
            served_by("db1")
        expect(not load.errors, f"no transaction failed: {load.errors}")
        expect(int(orders.sql("SELECT count(*) FROM pooled")) == load.acknowledged, "each row is there once")


def test_replicated_pooler_needs_an_address(world):
    orders, cluster = Replicated(world, address=None).begin(), world.cluster
    put_password(world.lab)
    with Pooler(world.lab, 6432, {"orders": f"host={web.address('db1')} dbname=postgres"}) as pooler:
        answer = json.loads(cluster.run("db3", "apply", "-", "--json", stdin=orders.yaml() + stated([pooler])))
        expect("pooler" in [one["code"] for one in answer["warnings"]], f"apply warns: {answer}")
        wait_until(lambda: "no-address" in [one.get("finding") for one in cluster.status("db3")["warnings"]],
                   DEADLINE_S, "status warns that the pooler is not paused")
        cluster.run("db3", "move", "orders", "db2")
        cluster.apply(orders.yaml())
        wait_until(lambda: "pooler" not in _codes(world), DEADLINE_S, "the warning clears")


def test_replicated_rolling_restart(world):
    """Follows "Instances with replicas" in docs/how-to/configure.md."""
    orders = Replicated(world).begin()

    def setting(node, column):
        return database.sql(world.lab, web.address(node),
                            f"SELECT {column} FROM pg_file_settings WHERE name = 'max_connections' "
                            "ORDER BY seqno DESC LIMIT 1")
    orders.sql("ALTER SYSTEM SET max_connections = 123")
    orders.sql("SELECT pg_reload_conf()")
    wait_until(lambda: {setting(node, "setting") for node in NODES} == {"123"}, DEADLINE_S, "the file is copied")
    for node in NODES[1:]:
        orders.run("offline", f"orders@{node}", "--yes")
        orders.run("online", f"orders@{node}")
        orders.wait_healthy()
    orders.run("move", "orders")
    orders.wait_healthy()
    expect({setting(node, "current_setting(name)") for node in NODES} == {"123"}, "every member uses the new value")


def test_replicated_shutdown_keeps_the_required_replica(world):
    orders = Replicated(world).begin()
    orders.run("offline", "orders@db3", "--yes")
    world.cluster.run("db1", "drain", "db3", "--yes")
    world.in_node("db2", ["systemctl", "stop", "holdfastd"], timeout=DEADLINE_S)
    orders.sql("CREATE TABLE early ()")
    awaited = orders.sql("SELECT count(*) FROM pg_stat_replication WHERE sync_state <> 'async'").strip()
    expect(awaited == "1", f"commits still wait for the replica on db2: {awaited}")
    world.in_node("db2", ["systemctl", "start", "holdfastd"])
    orders.wait_healthy(1, but="db3")
    orders.sql("CREATE TABLE t ()")


@contextmanager
def _haproxy(world):
    """Patroni's sample configuration with another check port and shorter intervals."""
    servers = "".join(f" server {node} {web.address(node)}:5432 check port {web.PLAIN_PORT}\n" for node in NODES)
    file = Path(world.folder, "haproxy.cfg")
    file.write_text("global\n maxconn 100\ndefaults\n mode tcp\n timeout client 30m\n timeout connect 4s\n"
                    f" timeout server 30m\n timeout check 5s\nlisten orders\n bind {HOST}:5432\n option httpchk\n"
                    " http-check expect status 200\n"
                    f" default-server inter 500ms fall 3 rise 2 on-marked-down shutdown-sessions\n{servers}")
    web.start_web(world.lab)
    process = world.lab.client_popen(["/usr/sbin/haproxy", "-db", "-q", "-f", str(file)])
    try:
        yield
    finally:
        process.terminate()
        process.wait(DEADLINE_S)
        web.stop_web(world.lab)


def test_replicated_behind_haproxy(world):
    orders, lab = Replicated(world, address=None).begin(), world.lab

    def routed_to(node):
        try:
            return database.sql(lab, HOST, "SELECT host(inet_server_addr())") == web.address(node)
        except RuntimeError:
            return False

    def check(node, path):
        return web.fetch(lab, node, path).status

    def restarted():
        expect(check("db1", "/primary") == 200, "the primary passes its check while holdfastd restarts")
        return web.fetch(lab, "db1", "/readiness").status == 200 and world.pid("db1", "holdfastd") != daemon
    with _haproxy(world):
        wait_until(lambda: routed_to("db1"), DEADLINE_S, "HAProxy finds the primary")
        wait_until(lambda: [check(node, "/replica?lag=16MB") for node in NODES] == [503, 200, 200], DEADLINE_S,
                   "only the replicas pass their check")
        daemon = world.pid("db1", "holdfastd")
        world.in_node("db1", "setsid systemctl restart holdfastd </dev/null >/dev/null 2>&1 &")
        wait_until(restarted, DEADLINE_S, "holdfastd is back")
        orders.wait_healthy()
        with partitioned(lab, "db1"):
            wait_until(lambda: 200 in (check("db2", "/primary"), check("db3", "/primary")), DEADLINE_S,
                       "a replica is promoted")
            expect(check("db1", "/primary") == 503, "the replaced primary fails its check, also after a restart")
            wait_until(lambda: routed_to("db2") or routed_to("db3"), DEADLINE_S, "HAProxy follows the failover")


def test_replicated_backups_across_a_failover(world):
    shipped, cluster = Shipped(world), world.cluster
    shipped.mount()
    orders = Replicated(world, more=f"    ship: folder\nshipping: {{folder: {FOLDER}}}\n").begin()
    shipped.wait_based()
    orders.sql("CREATE TABLE t AS SELECT 1 AS n")
    cluster.run("db3", "mark", "before")
    orders.kill("db1")
    orders.wait_healthy(1, but="db1")
    orders.sql("UPDATE t SET n = 2")
    shipped.wait_based()
    cluster.run("db3", "mark", "after")
    for point, value in (("before", "1"), ("after", "2")):
        report = json.loads(cluster.run("db3", "restore", "--to", point, "--into", f"/srv/spare/{point}", "--json",
                                        "--query", "SELECT n FROM t", timeout=RUN_S))
        found = [(one["name"], one["answers"][0]["rows"]) for one in report["instances"]]
        expect(found == [("orders", [[value]])], f"the restore point {point} has its data: {report}")

    # "Restore a replicated instance manually" in docs/how-to/restore.md
    orders.run("offline", "orders", "--yes")
    cluster.apply(world.yaml, "db1", "--yes")
    for node in NODES:
        world.in_node(node, ["mv", DATA, f"{DATA}.old"])
    world.in_node("db3", ["cp", "-a", "/srv/spare/before/orders/data", DATA])
    cluster.apply(orders.yaml())
    expect(orders.wait_healthy() == "db3" and orders.sql("SELECT n FROM t") == "1", "the restored data is adopted")
    shipped.wait_based()
    cluster.run("db3", "mark", "restored")
