"""An instance that has lost its data does not supersede its backups with an empty database."""

from support.life_cycle import COMMAND_S, NODE, LifeCycle
from support.marks import FOLDER, SERVED_S, SETTINGS, Instance, Shipped
from support.replicated import DATA, Replicated
from support.world import expect, wait_until

CLUSTER = "replicated"
HOME = f"{FOLDER}/demo/orders"
CLIENTS = {"postgresql": "cd /; runuser -u postgres -- psql -qAt -h /run/holdfast/orders@db1 -c",
           "mariadb": "mariadb --no-defaults -NB -S $(find /run/holdfast/orders@db1 -type s) mysql -e"}


def _rebuild(world, kind):
    def erase():
        for node in world.lab.nodes:
            node.run(f"rm -rf {DATA} {DATA}.*", check=True)
            if kind == "mariadb":       # The parent directory belongs to postgres.
                node.run(f"install -d -o mysql -g mysql {DATA}", check=True)

    def sql(statement):
        return world.in_node("db1", f"{CLIENTS[kind]} '{statement}'", timeout=SERVED_S).out.strip()

    shipped = Shipped(world)
    shipped.mount()
    life = LifeCycle(world, shipped, Instance("orders", kind, 1, "db1, db2"))
    more = f"    owners: {{possible: [db1, db2]}}\n    ship: folder\nshipping: {{folder: {FOLDER}}}\n"
    yaml = Replicated(world, more=more).yaml().replace("type: postgresql",
                                                       f"type: {kind}, settings: {{{SETTINGS[kind]}}}")
    erase()
    world.cluster.apply(yaml)
    life.wait_healthy()
    sql("CREATE TABLE kept AS SELECT 7 AS n")
    life.holdfast("backup")
    life.holdfast("offline", "orders", "--yes")
    world.cluster.apply(world.yaml, "db1", "--yes")
    erase()

    done = world.cluster.attempt("db1", "create", "orders", "-", "--yes", stdin=yaml, timeout=COMMAND_S)
    expect(done.rc == 1 and HOME in done.err, f"create names the backups and refuses: {done}")
    world.cluster.attempt("db1", "apply", "-", "--yes", stdin=yaml, timeout=COMMAND_S)
    wait_until(lambda: HOME in world.cluster.attempt(NODE, "status").out, SERVED_S, "status names the backups")
    life.restore("latest")
    expect(sql("SELECT n FROM kept") == "7", "`latest` is the lost database")


def test_no_empty_database_over_backups_postgresql(world):
    _rebuild(world, "postgresql")


def test_no_empty_database_over_backups_mariadb(world):
    _rebuild(world, "mariadb")
