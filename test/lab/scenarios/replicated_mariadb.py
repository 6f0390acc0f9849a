"""A MariaDB instance with `storage: replicated` and two members."""

from concurrent.futures import ThreadPoolExecutor

from support.client import MariadbClient
from support.marks import ID
from support.replicated import ADDRESS, DATA, DEADLINE_S, Replicated
from support.world import expect, wait_until

CLUSTER = "replicated"
MEMBERS = ("db1", "db2")
ENGINE = "mariadb, settings: {innodb_buffer_pool_size: 16M, innodb_log_file_size: 8M, skip_name_resolve: on}"
MORE = "    owners: {possible: [db1, db2]}\n    failure: {failovers: unlimited, restarts: unlimited}\n"
ACCOUNT = "CREATE DATABASE hf; CREATE USER app; GRANT ALL ON hf.* TO app"


def _sql(world, node, statement, check=True):
    return world.in_node(node, ["mariadb", "--no-defaults", "-N", f"--socket=/run/holdfast/orders@{node}/mariadb.sock",
                                "-e", statement], check=check, timeout=DEADLINE_S)


def _prepare(world, more=MORE):
    for node in world.lab.nodes:
        node.run(f"getent passwd mysql || {{ groupadd -g {ID} mysql && useradd -u {ID} -g mysql -M mysql; }}")
        node.run(f"install -d -o mysql -g mysql {DATA}")
    orders = Replicated(world, more=more)
    return orders, orders.yaml().replace("type: postgresql", f"type: {ENGINE}")


def begin(world):
    """A new database with the account of MariadbClient."""
    orders, yaml = _prepare(world)
    world.cluster.apply(yaml, "db1", "--no-wait")
    _sql(world, orders.wait_healthy(), ACCOUNT)
    return orders


def _power_cycle(orders, node):
    orders.lab.power_off(node)
    orders.wait_healthy(0, but=node)
    orders.lab.power_on(node)
    orders.cluster.wait_members(3)
    return orders.wait_healthy()


def test_replicated_mariadb(world):
    """A new database survives a failover while idle, and a switchover and a failover under load."""
    orders = begin(world)
    first = orders.wait_healthy()
    world.in_node(first, f"ln -f {DATA}/ibdata1 {DATA}.link && sync -f {DATA}")
    expect(_power_cycle(orders, first) != first, "the replica is promoted")
    client = MariadbClient(world.lab, ADDRESS, world.folder)
    try:
        client.wait_rows(30, DEADLINE_S)
        orders.run("move", "orders", first)
        expect(orders.wait_healthy() == first, "the switchover reaches its target")
        expect(world.in_node(first, f"test {DATA}.link -ef {DATA}/ibdata1", check=False).rc == 0,
               "the rejoin needed no full copy")
        client.wait_rows(30, DEADLINE_S)
        _power_cycle(orders, first)
        client.wait_rows(30, DEADLINE_S)
    except BaseException:
        client.process.kill()
        raise
    found = client.finish()
    expect(found["lost"] == 0 and found["doubled"] == 0, f"no row is lost or doubled: {found}")


def test_replicated_mariadb_isolated(world):
    """An adopted primary is isolated, and acknowledges nothing. Then both members lose power."""
    orders, yaml = _prepare(world)
    world.in_node("db2", "mariadb-install-db --no-defaults --user=mysql "
                         f"--datadir={DATA} --innodb-log-file-size=8M --skip-test-db && sync -f {DATA}",
                  timeout=DEADLINE_S)
    world.cluster.apply(yaml, "db1", "--no-wait")
    expect(orders.wait_healthy() == "db2", "the existing database is adopted")
    _sql(world, "db2", "CREATE DATABASE d; CREATE TABLE d.t (n INT PRIMARY KEY); INSERT INTO d.t VALUES (1)")
    world.lab.cut("db2", "all")
    expect(_sql(world, "db2", "INSERT INTO d.t VALUES (2)", check=False).rc != 0, "the commit is not acknowledged")
    orders.wait_healthy(0, but="db2")
    world.lab.heal("db2", "all")
    world.cluster.wait_members(3)
    expect(orders.wait_healthy() == "db1", "the former primary rejoins as a replica")
    saved = world.in_node("db2", f"mariadb-binlog --no-defaults -v {DATA}/holdfast.copy.discarded").out
    expect("@1=2" in saved and "@1=1" not in saved, f"the discarded transaction is saved: {saved}")

    world.cluster.apply(yaml + "    copies: {required: 1}\n", "db1", "--yes")
    _sql(world, "db1", "INSERT INTO d.t VALUES (3)")
    with ThreadPoolExecutor(len(MEMBERS)) as pool:
        list(pool.map(world.lab.power_off, MEMBERS))
    for node in MEMBERS:
        world.lab.power_on(node)
    world.cluster.wait_members(3)
    primary = orders.wait_healthy()
    _sql(world, primary, "INSERT INTO d.t VALUES (4)")
    wait_until(lambda: all(_sql(world, node, "SELECT n FROM d.t").out.split() == ["1", "3", "4"] for node in MEMBERS),
               DEADLINE_S, "both members have exactly the acknowledged rows")


def test_replicated_mariadb_member_settings(world):
    """Only the differences that cluster.yaml does not ask for are reported."""
    orders, yaml = _prepare(world)
    world.cluster.apply(yaml + "    members: {db1: {engine: {settings: {wait_timeout: 777}}}}\n", "db1", "--no-wait")
    orders.wait_healthy()
    found = [_sql(world, node, "SELECT @@global.wait_timeout, @@skip_name_resolve").out.split() for node in MEMBERS]
    expect(found == [["777", "1"], ["28800", "1"]], f"only db1 has its setting, and both the instance's: {found}")
    _sql(world, "db2", "SET GLOBAL max_connections = 77")
    caveat = wait_until(lambda: [one["text"] for one in orders.members()["db2"]["copy"]["caveats"]
                                 if one["code"] == "settings-differ"], DEADLINE_S, "status reports a difference")[0]
    expect("max_connections" in caveat and "wait_timeout" not in caveat, f"only max_connections differs: {caveat}")


def test_replicated_mariadb_backlog_is_reported(world):
    """A drain, and the commits after a failover, wait for a replica's backlog. The reports name that cause."""
    orders, yaml = _prepare(world, more="")
    world.cluster.apply(yaml, "db1", "--no-wait")
    primary = orders.wait_healthy()
    slow, fast = (node for node in orders.members() if node != primary)
    _sql(world, primary, "CREATE DATABASE d; CREATE TABLE d.t (n INT)")

    def delay(node, count):
        _sql(world, node, f"SET GLOBAL binlog_commit_wait_usec = 500000, GLOBAL binlog_commit_wait_count = {count}")

    def warnings():
        return str((world.cluster.status(fast) or {}).get("warnings"))
    for node in (slow, fast):
        delay(node, 100)
    _sql(world, primary, "INSERT INTO d.t VALUES (1);" * 600)
    wait_until(lambda: all("copy-apply-lag" in world.cluster.attempt(fast, "move", "orders", node, "--dry-run",
                                                                     "--json").out for node in (slow, fast)),
               DEADLINE_S, "both replicas have a backlog")
    orders.run("drain", primary, "--no-wait")
    wait_until(lambda: "apply its backlog" in orders.run("why", "orders"), DEADLINE_S, "why explains the drain's wait")
    orders.run("resume", primary)
    delay(fast, 0)
    wait_until(lambda: _sql(world, fast, "SELECT COUNT(*) FROM d.t").out == "600\n", DEADLINE_S, "one has caught up")
    world.lab.power_off(primary)
    expect(orders.wait_healthy(0, but=primary) == fast, "the replica without a backlog is promoted")
    wait_until(lambda: all(text in warnings() for text in ("before it connects", " left", "is catching up")),
               DEADLINE_S, "status shows the other replica's progress")
    delay(slow, 0)
    orders.wait_healthy(1, but=primary)
    _sql(world, fast, "INSERT INTO d.t VALUES (2)")
    wait_until(lambda: _sql(world, slow, "SELECT COUNT(*) FROM d.t").out == "601\n", DEADLINE_S, "it has every row")
