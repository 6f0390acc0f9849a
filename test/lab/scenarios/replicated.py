"""A PostgreSQL instance with `storage: replicated`: adoption, failover, switchover and rejoining."""

from contextlib import contextmanager

from support import database, set_aside
from support.replicated import ADDRESS, DATA, DEADLINE_S, TRUST, Replicated
from support.world import expect, wait_until, wall_ms

CLUSTER = "replicated"
NODES = ("db1", "db2", "db3")
PSQL = ["setpriv", "--reuid=postgres", "psql", "-XAt"]


@contextmanager
def _no_full_copy(world):
    """A full copy would replace the file that has a second link."""
    for node in NODES:
        world.in_node(node, f"ln -f {DATA}/global/1262 {DATA}.link && sync -f {DATA}")
    yield
    copied = [node for node in NODES if world.in_node(node, f"test {DATA}.link -ef {DATA}/global/1262", check=False).rc]
    expect(not copied, f"no member needed a full copy: {copied}")


def _fail_over(orders, client, fault, repair=None):
    old, since = orders.wait_healthy(), wall_ms()
    fault(old)
    client.wait_replaced(since, DEADLINE_S)
    print(f"  longest wait for a commit: {max((gap['ms'] for gap in client.outages(since)), default=0)} ms", flush=True)
    if repair:
        orders.wait_healthy(1, but=old)
        repair(old)
        orders.cluster.wait_members(len(NODES))
    new = orders.wait_healthy()
    holders = [node for node in NODES if f" {ADDRESS}/" in orders.lab[node].run(["ip", "-o", "address"]).out]
    expect(holders == [new], f"only the primary {new} has the virtual IP address: {holders}")
    client.wait_rows(30, DEADLINE_S)


def _wait_value(orders, statement, value):
    def found(node):
        try:
            return orders.sql(statement, node) == value
        except RuntimeError:
            return False
    wait_until(lambda: all(found(node) for node in NODES), DEADLINE_S, f"{statement} is {value} on every member")


def test_replicated_power_cut(world):
    orders = Replicated(world).begin("db2")
    expect(orders.primary() == "db2", "the existing database is adopted")
    with orders.rows() as client, _no_full_copy(world):
        _fail_over(orders, client, world.lab.power_off, world.lab.power_on)
        _fail_over(orders, client, lambda _: orders.run("move", "orders", "db2"))
        expect(orders.primary() == "db2", "the switchover reaches its target")


def test_replicated_move_to_paused_replica(world):
    orders = Replicated(world, more="    recovery: {within: 8s}\n").begin()

    def warned(code="copy-amiss"):
        return any(one["code"] == code for one in world.cluster.status("db1")["warnings"])
    generation = orders.members()["db1"]["generation"]
    orders.sql("SELECT pg_wal_replay_pause()", "db2")
    wait_until(warned, DEADLINE_S, "status reports the pause")
    orders.sql("CREATE TABLE unapplied ()", "db1")
    for words in (["move", "orders", "db2"], ["promote", "orders@db2"]):
        for more in (["--dry-run"], []):
            done = world.cluster.attempt("db1", *words, *more, "--json")
            expect(done.rc == 1 and "copy-apply-lag" in done.out, f"{words + more} is refused: {done}")
    world.cluster.run("db1", "move", "orders", "db2", "--dry-run", "--force")
    world.cluster.run("db1", "drain", "db1", "--yes", "--dry-run")
    expect(orders.members()["db1"]["generation"] == generation, "the primary was not stopped")
    wait_until(lambda: warned("recovery-not-kept"), DEADLINE_S, "the apply lag exceeds the recovery time target")
    orders.sql("SELECT pg_wal_replay_resume()", "db2")
    wait_until(lambda: not warned() and not warned("recovery-not-kept"), DEADLINE_S, "the warnings clear")
    world.cluster.run("db1", "move", "orders", "db2")
    expect(orders.primary() == "db2", "the move succeeds after replay has resumed")


def test_replicated_primary_fails(world):
    orders, lab = Replicated(world).begin(), world.lab
    with orders.rows() as client, _no_full_copy(world):
        _fail_over(orders, client, orders.kill)
        _fail_over(orders, client, lab.freeze, lab.thaw)
        _fail_over(orders, client, lambda node: lab.cut(node, "all"), lambda node: lab.heal(node, "all"))


def test_replicated_partition(world):
    """The old primary loses its peers but not its clients, and claims the virtual IP address after the failover."""
    orders = Replicated(world).begin()

    def route(verb):
        world.in_node("db1", f"ip route {verb} blackhole 10.77.0.12; ip route {verb} blackhole 10.77.0.13")
    with orders.rows() as client, _no_full_copy(world):
        link = world.in_node("db1", "ip -o address show to 10.77.0.11").out.split()[1]
        mac = world.in_node("db1", f"ip -br link show {link}").out.split()[2]
        since = wall_ms()
        route("add")
        orders.sql("SET synchronous_commit = local; CREATE TABLE unreplicated ()", "db1")
        client.wait_replaced(since, DEADLINE_S)
        device = world.lab.client_run(["ip", "route", "get", ADDRESS], capture_output=True, text=True).stdout.split()[2]
        wait_until(lambda: ADDRESS not in world.in_node("db1", "ip -o address").out, DEADLINE_S, "db1 gives up")
        # This entry is what a late ARP reply leaves. It would not expire during the test.
        timeout = f"net.ipv4.neigh.{device}.base_reachable_time_ms"
        world.lab.client_run(["sysctl", "-q", f"{timeout}=600000"])
        world.lab.client_run(["ip", "neighbour", "replace", ADDRESS, "lladdr", mac, "dev", device, "nud", "reachable"])
        client.wait_rows(30, DEADLINE_S)
        route("delete")
        world.cluster.wait_members(len(NODES))
        expect(orders.wait_healthy() != "db1", "the old primary rejoins as a replica")
        _wait_value(orders, "SELECT to_regclass('unreplicated') IS NULL", "t")


def test_replicated_cold_start(world):
    orders = Replicated(world, more="    copies: {commit: all}\n").begin()
    with orders.rows() as client, _no_full_copy(world):
        for node in NODES:
            world.lab.power_off(node)
        for node in NODES[1:]:
            world.lab.power_on(node)
        client.wait_rows(30, DEADLINE_S)
        world.lab.power_on("db1")
        primary = orders.wait_healthy()
        orders.run("offline", "orders", "--yes")
        orders.run("online", "orders")
        expect(orders.wait_healthy() == primary, "a clean stop keeps the roles")


def _expect_reported(world, aside):
    def warning(node):
        return next((one for one in world.cluster.ask(node, "status")["warnings"]
                     if one["code"] == "data-set-aside"), None)
    expect(aside["node"] == "db1" and aside["path"].startswith(f"{DATA}.before-rebuild-") and aside["bytes"] > 1 << 20,
           f"status gives the location and size: {aside}")
    for node in NODES:
        found = wait_until(lambda: warning(node), DEADLINE_S, f"the warning on {node}")  # noqa: B023
        expect(found["member"] == "orders@db1" and aside["remove"] in found["hint"] and "timeline" in found["detail"],
               f"the warning gives the position and the removal command: {found}")
        expect(world.cluster.ask(node, "status")["set_aside"] == [aside], f"{node} lists the data")
    text = world.cluster.attempt("db2", "status").out
    expect(aside["remove"] in map(str.strip, text.splitlines()), f"the command has its own line: {text}")


def test_replicated_cold_start_under_quorum_commit(world):
    """Two members serve without proof, so the third sets aside the commit that only it has, and rejoins."""
    orders = Replicated(world).begin()
    with orders.rows() as client:
        world.in_node("db1", "ip rule add to 10.77.0.12/31 ipproto tcp sport 5432 blackhole")
        orders.sql("SET synchronous_commit = local; CREATE TABLE unreplicated AS SELECT 1 AS n", "db1")
        for node in reversed(NODES):
            world.lab.power_off(node)
        for node in NODES[1:]:
            world.lab.power_on(node)
        primary = orders.wait_healthy(1)
        client.wait_rows(30, DEADLINE_S)
        reason = orders.members()[primary]["reason"]
        expect(reason["code"] == "promoted-unproved", f"the election is not proved: {reason}")
        world.lab.power_on("db1")
        world.in_node("db1", "ip rule delete to 10.77.0.12/31", check=False)
        expect(orders.wait_healthy() == primary, "db1 rejoins without a command")
    _wait_value(orders, "SELECT to_regclass('unreplicated') IS NULL", "t")
    aside = set_aside.wait_set_aside(world.cluster, "orders@db1")
    _expect_reported(world, aside)
    expect(set_aside.query_postgresql(world, aside, "TABLE unreplicated") == "1", "the commit is preserved")
    set_aside.remove(world, aside)
    expect("data-set-aside" not in [one["code"] for one in world.cluster.status()["warnings"]], "the warning ends")
    expect(orders.wait_healthy() == primary, "the removal affects no member")


def test_replicated_wiped_directory(world):
    orders = Replicated(world).begin()

    def wipe(node):
        world.in_node(node, f"mv {DATA} {DATA}.gone; kill -KILL $(head -1 {DATA}.gone/postmaster.pid)")
    with orders.rows() as client:
        wipe("db3")
        orders.sql("CREATE TABLE later AS SELECT 1 AS n")
        _wait_value(orders, "SELECT n FROM later", "1")
        _fail_over(orders, client, wipe)
        _wait_value(orders, "SELECT n FROM later", "1")


def test_replicated_full_disk(world):
    """The primary's disk fills up. When space is back, the member rejoins without a command."""
    world.in_node("db1", f"mkdir -p {DATA}; mount -t tmpfs -o size=400m,uid=postgres,mode=700 tmpfs {DATA}")
    orders = Replicated(world).begin()

    def fill(node):
        world.in_node(node, f"cat /dev/zero > {DATA}/.holdfast-test-fill", check=False)
        for _ in range(5):
            world.in_node(node, [*PSQL, "-h", "/run/holdfast/orders@db1", "-c",
                                 "SELECT pg_logical_emit_message(true, '', ''), pg_switch_wal()"], check=False)
    with orders.rows() as client:
        _fail_over(orders, client, fill, lambda node: world.in_node(node, f"rm -f {DATA}/.holdfast-test-fill"))
    orders.run("offline", "orders", "--yes")
    world.in_node("db1", ["umount", "-l", DATA])


def test_replicated_adopts_debian_cluster(world):
    """It has its configuration in /etc, a tablespace and a separate WAL directory, and is still running."""
    orders, version = Replicated(world), database.VERSION
    config = f"/etc/postgresql/{version}/orders"
    world.in_node("db3", f"""set -e
        pg_createcluster {version} orders -p 5444 -d {DATA} -- --no-sync --waldir={DATA}.wal
        echo '{TRUST}' >> {config}/pg_hba.conf
        echo 'work_mem = 77kB' > {config}/conf.d/local.conf
        install -d -o postgres {DATA}.space
        pg_ctlcluster --skip-systemctl-redirect {version} orders start""", timeout=DEADLINE_S)
    world.in_node("db3", [*PSQL, "-p", "5444", "-c", f"CREATE TABLESPACE space LOCATION '{DATA}.space'",
                          "-c", "CREATE TABLE t TABLESPACE space AS SELECT 1 AS n"])
    world.cluster.apply(orders.yaml())
    wait_until(lambda: orders.members()["db3"]["holds"] == "other", DEADLINE_S, "the running server is noticed")
    world.in_node("db3", f"pg_ctlcluster --skip-systemctl-redirect {version} orders stop", timeout=DEADLINE_S)
    expect(orders.wait_healthy() == "db3", "the database is adopted once it is stopped")
    world.in_node("db3", f"grep -qx disabled {config}/start.conf && install -d -o postgres {DATA}.late")
    orders.sql(f"CREATE TABLESPACE late LOCATION '{DATA}.late'")
    orders.sql("CREATE TABLE u TABLESPACE late AS SELECT 2 AS n")
    _wait_value(orders, "SELECT t.n, u.n, current_setting('work_mem') FROM t, u", "1|2|77kB")
    orders.run("recopy", "orders@db1", "--yes")
    orders.wait_healthy()
    _wait_value(orders, "SELECT t.n, u.n FROM t, u", "1|2")
    world.in_node("db1", f"test $(readlink {DATA}/pg_wal) = {DATA}.wal && ls {DATA}.space/PG_* {DATA}.late/PG_*")
    _wait_value(orders, "SELECT count(error) FROM pg_file_settings", "0")


def test_replicated_new_database_without_address(world):
    orders = Replicated(world, address=None)
    world.cluster.apply(orders.yaml())
    first = orders.wait_healthy()
    world.in_node(first, [*PSQL, "-h", f"/run/holdfast/orders@{first}", "-c", "CREATE USER app PASSWORD 'secret'"])
    orders.run("key", "renew")
    orders.run("drain", first, "--yes")
    second = orders.wait_healthy(1, but=first)
    hosts = ",".join(world.lab[node].address("public") for node in NODES)
    found = world.lab.client_run(
        [f"{database.BIN}/psql", "-XAtc", "SELECT host(inet_server_addr())",
         f"host={hosts} user=app password=secret dbname=postgres target_session_attrs=read-write"],
        capture_output=True, text=True, timeout=DEADLINE_S)
    expect(found.stdout.strip() == world.lab[second].address("public"), f"a client finds the new primary: {found}")
    orders.run("resume", first)
    orders.wait_healthy()


def test_replicated_members_change(world):
    """A third member is added and becomes the primary. The first is removed, and later added with its old data."""
    orders = Replicated(world, more="    owners: {possible: [db1, db2]}\n").begin()

    def set_members(*nodes):
        orders.more = f"    owners: {{possible: [{', '.join(nodes)}]}}\n"
        world.cluster.apply(orders.yaml(), "db2", "--yes")
        orders.wait_healthy()
        expect(set(orders.members()) == set(nodes), f"the members are on {nodes}")
    with orders.rows() as client:
        set_members(*NODES)
        orders.run("move", "orders", "db3")
        orders.run("offline", "orders@db1", "--yes")
        set_members("db2", "db3")
        world.in_node("db1", f"test -s {DATA}/PG_VERSION")
        _fail_over(orders, client, orders.kill)
        orders.sql("CREATE TABLE later AS SELECT 1 AS n")
        set_members(*NODES)
        _wait_value(orders, "SELECT n FROM later", "1")
