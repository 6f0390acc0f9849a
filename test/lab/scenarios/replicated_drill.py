"""`holdfast drill --live` counts rows on replicated MariaDB and MySQL."""

import json

from contextlib import contextmanager

from support.mysqld import Mysqld
from support.replicated import DEADLINE_S
from support.world import expect, wait_until

CLUSTER = "replicated"


def drill(world, node, *options):
    return world.cluster.attempt(node, "drill", "--live", "orders", "--confirm", "orders", "--json", *options,
                                 timeout=600)


def expect_counted(done):
    expect(done.rc == 0, f"the drill passes: {done.out}{done.err}")
    expect("no-replica-ready" not in done.err, f"no step is refused and repeated: {done.err}")
    steps = json.loads(done.out)["scenarios"]
    expect(all(step["verdict"] == "passed" and "outage_ms" in step for step in steps), f"every step passes: {steps}")
    expect(steps[-1]["acknowledged"] > 100 and steps[-1]["lost"] == 0, f"rows are counted: {steps[-1]}")
    print("  " + ", ".join(f"{step['name']} {step['outage_ms']} ms" for step in steps), flush=True)


@contextmanager
def option_file(world, node, lines):
    world.in_node(node, ["sh", "-c", 'printf "[client]\\n%s\\n" "$0" > ~/.my.cnf', lines])
    try:
        yield
    finally:
        world.in_node(node, "rm ~/.my.cnf")


def _drill_leaves_nothing(world, orders, connect):
    """The login is `drill`, and its password is in ~/.my.cnf under another user's name."""
    primary = orders.wait_healthy()
    orders.admin(primary, "CREATE USER drill IDENTIFIED BY 'sesame'; GRANT ALL ON *.* TO drill")
    with option_file(world, primary, "user=other\npassword=sesame"):
        for wrong, why in (("user=drill;password=wrong", "Access denied"), ("user=drill dbname=hf", "cannot use"),
                           ("user=app", "Access denied")):
            done = drill(world, primary, "--connect", wrong)
            expect(done.rc == 1 and why in done.err and not done.out.count("scenarios"), f"{wrong}: {done.err}")
        expect_counted(drill(world, primary, "--connect", connect))
    left = ("SELECT COUNT(*) FROM information_schema.tables WHERE table_name LIKE 'holdfast_drill%'; "
            "SHOW DATABASES LIKE 'holdfast_drill%'")
    expect(orders.wait_healthy() == primary, "the original primary is back, with all replicas")
    wait_until(lambda: {orders.admin(node, left) for node in orders.members()} == {"0"}, DEADLINE_S,
               "no member has the drill's table or database")


def test_replicated_mariadb_drill(world):
    """Without a virtual IP address, the client must skip the replica, on which this account could write."""
    orders = Mysqld(world, "mariadb", "    owners: {possible: [db1, db2]}\n    tls: required\n", "none").begin()
    _drill_leaves_nothing(world, orders, "user=drill")


def test_replicated_mysql_drill(world):
    orders = Mysqld(world, "mysql-8.4", "    tls: required\n").begin()
    _drill_leaves_nothing(world, orders, "user=drill;database=hf;ssl_verify_server_cert=1;ssl_ca=/etc/holdfast/ca.crt")
