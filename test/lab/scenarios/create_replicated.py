"""`holdfast create` and `holdfast adopt` with replicated storage."""

import json

from support import database
from support.adoption import Original, add_mariadb_user
from support.cluster import YAML
from support.logins import OPTIONS, Logins
from support.replicated import DATA, Replicated
from support.world import expect

CLUSTER = "replicated"


def test_adopt_replicated_postgresql(world):
    orders, original = Replicated(world), Original(world, "postgresql", "db2")
    try:
        expect(original.start(tablespace=True).adopt(orders.yaml())["changed"], "the database is adopted")
        expect(not original.try_start(), "the original server cannot start")
    finally:
        original.remove()
    expect(not original.adopt(orders.yaml())["changed"], "the command can be repeated without the original")
    orders.wait_healthy()
    orders.run("move", "orders", "db3")
    found = orders.sql("SELECT n, current_setting('work_mem') FROM kept")
    expect(found == "1|77kB", f"a replica has the tablespace and the settings: {found}")
    world.lab["db1"].run("touch /var/lib/only-here")
    for setting, code in (("ssl_ca_file", 1), ("krb_server_keyfile", 0)):
        world.lab["db1"].put(orders.yaml().replace(
            "type: postgresql", f"type: postgresql, settings: {{{setting}: /var/lib/only-here}}"), YAML)
        done = world.cluster.attempt("db1", "apply", YAML, "--dry-run")
        named = [node for node in ("db1", "db2", "db3") if f"{node}: instance orders: {setting}" in done.err]
        expect((done.rc, named) == (code, ["db2", "db3"]), f"apply names the nodes that lack the file: {done}")


def test_adopt_replicated_mariadb(world):
    orders, original = Replicated(world, more="    owners: {possible: [db1, db2]}\n"), Original(world, "mariadb")
    try:
        original.start()
        for node in world.lab.nodes:
            node.run(f"install -d -o mysql {DATA}")
        original.adopt(orders.yaml().replace("type: postgresql", "type: mariadb"))
    finally:
        original.remove()
    orders.wait_healthy()
    found = world.in_node("db2", ["mariadb", "--no-defaults", "-N", "-S", "/run/holdfast/orders@db2/mariadb.sock",
                                  "-e", "SELECT n, @@max_connections FROM hf.kept"]).out.split()
    expect(found == ["1", "77"], f"the replica has the rows and the settings: {found}")


def test_create_replicated(world):
    orders = Replicated(world)
    world.lab["db2"].put(orders.yaml() + "    backup: true\nbackup: {folder: /var/tmp}\n", YAML)
    warned = ["archive_command" in world.cluster.attempt("db2", *command, YAML, "--dry-run").err
              for command in (["apply"], ["create", "orders"])]
    expect(warned == [True, False], f"a new database has no archive_command to warn about: {warned}")
    world.lab["db2"].put(orders.yaml(), YAML)
    database.unpack(world.lab["db3"], DATA)
    done = world.cluster.attempt("db2", "create", "orders", YAML)
    expect(done.rc == 1 and "db3" in done.err, f"another node's database is found: {done}")
    world.in_node("db3", f"rm -r {DATA}")
    logins = Logins(world, "postgresql")
    password = logins.create("db2", *OPTIONS)["password"]
    expect(orders.wait_healthy() == "db2", "the primary is where the command ran")
    expect(not world.cluster.ask("db2", "create", "orders", YAML)["changed"], "a second run changes nothing")
    orders.run("move", "orders", "db3")
    logins.expect_owner(password)
    logins.expect_additions("db2", password)


def operation_states(orders):
    return {one["id"]: one["state"] for one in json.loads(orders.run("operation", "list", "--json"))["operations"]}


def test_create_replicated_after_a_timeout(world):
    """The repeated command adds the login that the first one did not reach."""
    orders, logins = Replicated(world), Logins(world, "postgresql")
    world.lab["db1"].put(orders.yaml(), YAML)
    earlier = operation_states(orders)
    orders.run("drain", "db3")      # no primary is chosen until every member has been inspected
    done = logins.attempt("db1", *OPTIONS, "--timeout", "1", "--override")
    orders.run("resume", "db3")
    expect(done.rc == 6 and "not online yet" in done.err and "Password" not in done.out, f"it times out: {done}")
    states = [state for number, state in operation_states(orders).items() if number not in earlier]
    expect(states == ["done"], f"a slow start does not fail the operation: {states}")
    logins.expect_owner(logins.create("db1", *OPTIONS)["password"])


def test_create_replicated_mariadb(world):
    """The login is replicated, and the command also works on a node without a member."""
    orders, logins = Replicated(world, more="    owners: {possible: [db1, db2]}\n"), Logins(world, "mariadb")
    add_mariadb_user(world)
    engine = "type: mariadb, settings: {innodb_buffer_pool_size: 16M, innodb_log_file_size: 8M}"
    for node in world.lab.nodes:
        node.put(orders.yaml().replace("type: postgresql", engine), YAML)
        node.run(f"install -d -o mysql {DATA}")
    password = logins.create("db1", *OPTIONS)["password"]
    orders.wait_healthy()
    orders.run("move", "orders", "db2")
    logins.expect_owner(password)
    logins.expect_additions("db3", password)
    expect(logins.attempt("db3", "--database", "shop", "--user", "root").rc == 1, "a local account is not opened")
