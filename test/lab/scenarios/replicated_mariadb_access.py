"""Neither account changes nor a full connection pool lock Holdfast or the MariaDB replica out."""

from scenarios.replicated_mariadb import MEMBERS, _prepare
from support.replicated import DEADLINE_S
from support.world import expect, wait_until

CLUSTER = "replicated"
WRITERS = 30


def _client(node):
    return f"mariadb --no-defaults -N -u app --socket=/run/holdfast/orders@{node}/mariadb.sock"


def _sql(world, node, statement, check=True):
    return world.in_node(node, [*_client(node).split(), "-e", statement], check=check, timeout=DEADLINE_S)


def _begin(world, more=""):
    orders, yaml = _prepare(world)
    world.cluster.apply(yaml + more, "db1", "--no-wait", "--yes")
    primary = orders.wait_healthy()
    world.in_node(primary, f"{_client(primary)} -u root -e 'CREATE USER app; GRANT ALL ON *.* TO app; "
                           "CREATE DATABASE d; CREATE TABLE d.t (n SERIAL)'")
    return orders, primary, next(node for node in MEMBERS if node != primary)


def test_mariadb_root_password(world):
    """A failover works after all default accounts were closed and Holdfast's own was dropped."""
    orders, primary, replica = _begin(world)
    _sql(world, primary, "ALTER USER root@localhost IDENTIFIED BY 'secret'; "
                         "DROP USER IF EXISTS mysql@localhost, holdfast_local@localhost; INSERT INTO d.t VALUES ()")
    world.lab.power_off(primary)
    expect(orders.wait_healthy(0, but=primary) == replica, "the replica is promoted")
    expect(_sql(world, replica, "SELECT COUNT(*) FROM d.t").out.strip() == "1", "it has the row")
    world.lab.power_on(primary)
    world.cluster.wait_members(3)
    orders.wait_healthy()


def test_mariadb_connections_full(world):
    """The required replica reboots, and waiting commits of clients with SUPER take all connections."""
    _, primary, replica = _begin(world, "    copies: {required: 1}\n")
    _sql(world, primary, "SET GLOBAL max_connections = 15")
    world.lab.power_off(replica)
    world.in_node(primary, f"for n in $(seq {WRITERS}); do "
                           f"(until {_client(primary)} -e 'INSERT INTO d.t VALUES ()'; do sleep 1; done) "
                           "</dev/null >/dev/null 2>&1 & done")
    wait_until(lambda: "1040" in _sql(world, primary, "SELECT 1", check=False).err, DEADLINE_S, "the primary is full")
    world.lab.power_on(replica)
    wait_until(lambda: _sql(world, replica, "SELECT COUNT(*) FROM d.t", check=False).out.strip() == str(WRITERS),
               DEADLINE_S, "every commit completes")


def test_mariadb_locked_out(world):
    """The replica loses every account and session that could repair Holdfast's login."""
    orders, primary, replica = _begin(world)

    def status():
        found = world.cluster.ask(primary, "status")
        texts = [one["text"] for one in found["warnings"] if one["code"] == "health-unchecked"]
        return texts, next(one["recovery_ms"] for one in found["instances"] if one["name"] == "orders")

    wait_until(lambda: status()[1] and not _sql(world, replica, "DO 1", check=False).rc, DEADLINE_S,
               "there is an estimate")
    _sql(world, replica, "SET sql_log_bin = 0; DROP USER root@localhost, mysql@localhost, holdfast_local@localhost; "
                         "KILL USER holdfast_local")
    wait_until(lambda: status()[0], DEADLINE_S, "status warns")
    texts, estimate = status()
    expect("impossible" in texts[0] and estimate is None, f"status promises no failover: {texts}, {estimate}")
    orders.run("restart", f"orders@{replica}")
    wait_until(lambda: status()[1] and not status()[0], DEADLINE_S, "the restart restores the account")
