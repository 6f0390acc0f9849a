"""`holdfast drill --live` on new instances of MariaDB and MySQL with shared disks."""

import json

from support.adoption import add_mariadb_user
from support.cluster import YAML
from support.mysqld import engine_keys
from support.replicated import ADDRESS, DEADLINE_S
from support.world import expect

from .replicated_drill import drill, expect_counted, option_file

CLUSTER = "native"


def _create(world, server):
    """Returns the password of the login `app`."""
    add_mariadb_user(world)
    world.in_node("db1", ["blkdiscard", "-f", world.lab.device(1)])
    world.lab["db1"].put(f"{world.yaml}instances:\n  orders:\n"
                         f"    engine: {{{engine_keys(server)}, data: /srv/orders/data}}\n"
                         f"    disks: [{{device: {world.lab.device(1)}, mount: /srv/orders}}]\n"
                         f"    address: {ADDRESS}\n    owners: {{preferred: [db1]}}\n", YAML)
    return json.loads(world.cluster.run("db1", "create", "orders", YAML, "--json", "--database", "shop",
                                        "--user", "app", timeout=2 * DEADLINE_S))["password"]


def test_create_and_drill_mysql(world):
    """The login comes from ~/.my.cnf, and has privileges on one database."""
    with option_file(world, "db1", f"user=app\ndatabase=shop\npassword={_create(world, 'mysql-8.4')}"):
        expect_counted(drill(world, "db1"))
    left = world.in_node("db1", ["mariadb", "--no-defaults", "-NS", "/run/holdfast/orders/mysql.sock", "-e",
                                 "SHOW TABLES FROM shop"]).out
    expect(not left, f"the drill's table is gone: {left}")


def test_create_and_drill_mariadb_without_a_login(world):
    """The drill runs without its client, so the report must not make claims about rows."""
    _create(world, "mariadb")
    done = drill(world, "db1")
    expect(done.rc == 0 and "--connect" in done.err, f"the drill passes, and names the option: {done.err}")
    steps = json.loads(done.out)["scenarios"]
    expect({(step["verdict"], step["counted"], "row" in step["expected"]) for step in steps} ==
           {("passed", False, False)}, f"every step passes without counting rows: {steps}")
