"""An instance that has lost its data does not supersede its backups with an empty database."""

import shutil

from support.life_cycle import COMMAND_S, NODE, LifeCycle, next_second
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

    # A database that is created without `ship` does start, and archives into the same directory later.
    sql("UPDATE kept SET n = 8")
    target = next_second()
    sql("UPDATE kept SET n = 9")
    life.holdfast("restore", "--to", "latest", "--into", "/srv/spare/x", "--dry-run")       # Archives the log.
    life.holdfast("offline", "orders", "--yes")
    world.cluster.apply(world.yaml, "db1", "--yes")
    erase()
    *older, last = sorted((shipped.home / "orders/base").glob("2*"))
    world.cluster.apply(yaml.replace("    ship: folder\n", ""))
    life.holdfast("wait", "orders@db2", "--for", "synchronized")
    life.holdfast("offline", "orders", "--yes")
    world.cluster.apply(yaml.replace(f"folder: {FOLDER}", f"folder: {FOLDER}, keep: 10s"), "db1", "--yes")
    life.holdfast("online", "orders", "--yes")
    text, = wait_until(lambda: shipped.warnings("backup-other-database"), SERVED_S, "status warns")
    expect(last.name in text, f"the warning names the last backup of the earlier database: {text}")
    older.append(max(last.parent.glob("2*")))
    life.holdfast("backup")
    wait_until(lambda: not any(path.exists() for path in older), SERVED_S, "superseded backups expire")
    query = f"orders{'/mysql' if kind == 'mariadb' else ''}:SELECT n FROM kept"
    report, = shipped.restore(target, "--query", query)["instances"]
    expect(report["answers"][0]["rows"] == [["8"]], f"the earlier database keeps its backup and log: {report}")
    shutil.rmtree(last)
    wait_until(lambda: not shipped.warnings("backup-other-database"), SERVED_S, "the warning clears")


def test_no_empty_database_over_backups_postgresql(world):
    _rebuild(world, "postgresql")


def test_no_empty_database_over_backups_mariadb(world):
    _rebuild(world, "mariadb")
