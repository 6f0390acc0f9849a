"""MariaDB members return unaided while commits wait for them (`required: 1`)."""

from concurrent.futures import ThreadPoolExecutor

from support.replicated import DATA, DEADLINE_S
from support.world import expect, wait_until

from .replicated_mariadb import MEMBERS, _prepare, _sql

CLUSTER = "replicated"
WAITING = "SHOW STATUS LIKE 'Rpl_semi_sync_master_wait_sessions'"


def _begin(world, more="    copies: {required: 1}\n"):
    orders, yaml = _prepare(world)
    world.cluster.apply(yaml + more, "db1", "--no-wait", "--yes")
    primary = orders.wait_healthy()
    _sql(world, primary, "CREATE DATABASE d; CREATE TABLE d.t (n SERIAL, f FLOAT DEFAULT 1.2345678, t TEXT)")
    return orders, primary, next(node for node in MEMBERS if node != primary)


def _insert(world, node, text):
    return _sql(world, node, f"INSERT INTO d.t (t) VALUES ('{text}')", check=False).rc == 0


def _wait_blocked(world, node):
    wait_until(lambda: _sql(world, node, WAITING).out.split()[1] != "0", DEADLINE_S, "a commit waits")


def _wait_equal(world):
    wait_until(lambda: len({_sql(world, node, "CHECKSUM TABLE d.t").out for node in MEMBERS}) == 1, DEADLINE_S,
               "the members have equal data")


def _lose_primary(orders, primary, replica, fault):
    """The primary fails with a commit that the replica has not received."""
    world = orders.world
    world.in_node(primary, f"ln -f {DATA}/ibdata1 {DATA}.link && sync -f {DATA}")
    with ThreadPoolExecutor(1) as pool:
        _sql(world, replica, "SET GLOBAL read_binlog_speed_limit = 1")
        pool.submit(_sql, world, primary,
                    "BEGIN; " + "INSERT INTO d.t (t) VALUES ('unacknowledged');" * 1000 + "COMMIT", False)
        _wait_blocked(world, primary)
        fault()
    expect(orders.wait_healthy() == replica, "the former primary rejoins as a replica")
    _sql(world, replica, "SET GLOBAL read_binlog_speed_limit = 0")
    expect(world.in_node(primary, f"test {DATA}.link -ef {DATA}/ibdata1", check=False).rc == 0,
           "the rejoin needed no full copy")
    expect(_insert(world, replica, "later"), "commits continue")
    _wait_equal(world)
    expect(not _sql(world, primary, "SELECT n FROM d.t WHERE t = 'unacknowledged'").out.strip(), "it was rewound")


def test_mariadb_former_primary_is_rewound(world):
    """After a power cut, and after a crash of the server alone."""
    orders, first, second = _begin(world)

    def power_cycle():
        world.lab.power_off(first)
        orders.wait_healthy(0, but=first)
        world.lab.power_on(first)
        world.cluster.wait_members(3)

    def crash():
        world.in_node(second, f"kill -KILL $(cat /run/holdfast/orders@{second}/mariadb.pid)")
        orders.wait_healthy(0, but=second)

    _lose_primary(orders, first, second, power_cycle)
    _lose_primary(orders, second, first, crash)


def test_mariadb_required_replica_returns(world):
    """After a network fault under load, a rebuild, and `offline`."""
    orders, primary, replica = _begin(world)
    done = []

    def write():
        while not done:
            _sql(world, primary, "INSERT INTO d.t (t) VALUES ('load');" * 100)

    with ThreadPoolExecutor(4) as pool:
        writers = [pool.submit(write) for _ in range(4)]
        try:
            wait_until(lambda: _sql(world, replica, "SELECT 1 FROM d.t LIMIT 1", False).out, DEADLINE_S, "rows arrive")
            world.lab.cut(replica, "all")
            wait_until(lambda: "OFF" in _sql(world, replica, "SHOW STATUS LIKE 'Slave_running'", False).out or
                       orders.members(primary)[replica]["phase"] != "online", DEADLINE_S, "the connection is lost")
            world.lab.heal(replica, "all")
            expect(_insert(world, primary, "healed"), "commits resume")
            world.cluster.wait_members(3)
            orders.wait_healthy()
            orders.run("recopy", f"orders@{replica}", "--yes")
        finally:
            done.append(True)
        for writer in writers:
            writer.result()
    orders.wait_healthy()
    _wait_equal(world)
    orders.run("offline", f"orders@{replica}", "--yes")
    orders.run("online", f"orders@{replica}")
    orders.wait_healthy()


def test_mariadb_bulk_change_keeps_failover(world):
    """With the default commit rule, the replica stays synchronized throughout large transactions."""
    orders, primary, replica = _begin(world, "")
    _sql(world, primary, "INSERT INTO d.t (t) SELECT REPEAT('x', 200) FROM d.seq_1_to_100000; "
                         "UPDATE d.t SET t = REPEAT('y', 200); BEGIN; " +
         "PREPARE s FROM \"INSERT INTO d.t (t) VALUES ('y')\";" + "EXECUTE s;" * 2000 + "COMMIT")
    expect(orders.members()[replica]["copy"]["safe"], "the replica is synchronized")
    world.lab.power_off(primary)
    orders.wait_healthy(0, but=primary)
    expect(_sql(world, replica, "SELECT COUNT(*) FROM d.t WHERE t LIKE 'y%'").out.strip() == "102000", "no row is lost")
