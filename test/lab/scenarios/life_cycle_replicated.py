"""The life cycle of a database with `storage: replicated`."""

from support.adoption import Original
from support.life_cycle import COMMAND_S, NODE, LifeCycle
from support.marks import FOLDER, SETTINGS, TABLE, Instance, Shipped
from support.replicated import DATA, Replicated
from support.world import expect

CLUSTER = "replicated"
OWNERS = "    owners: {possible: [db1, db2]}\n"


def _empty_directories(world, kind):
    for node in world.lab.nodes:
        node.run(f"rm -rf {DATA} {DATA}.*", check=True)
        if kind == "mariadb":       # The parent directory belongs to postgres.
            node.run(f"install -d -o mysql -g mysql {DATA}", check=True)


def _begin(world, kind):
    instance, shipped = Instance("orders", kind, 1, "db1, db2"), Shipped(world)
    shipped.mount()
    _empty_directories(world, kind)
    orders = Replicated(world, instance.address, f"{OWNERS}    ship: folder\nshipping: {{folder: {FOLDER}}}\n")
    original = Original(world, kind)
    try:
        original.start().sql(TABLE if kind == "postgresql" else f"USE hf; {TABLE}")
        original.adopt(orders.yaml().replace("type: postgresql", f"type: {kind}, settings: {{{SETTINGS[kind]}}}"))
    finally:
        original.remove()
    life = LifeCycle(world, shipped, instance)
    life.wait_healthy()
    expect(life.sql("SELECT n FROM kept") == "1", "the adopted database has its row")
    return life


def _edit(life, script):
    life.world.in_node(NODE, ["env", f"EDITOR=sed -i '{script}'", "holdfast", "config", "edit", "--yes"],
                       timeout=COMMAND_S)


def _add_replica(life):
    with life.writing() as writers:
        _edit(life, r"s/possible: \[db1, db2/&, db3/")
        life.holdfast("wait", "orders@db3", "--for", "synchronized")
        writers.wait_more()
    writers.expect_none_lost()


def _change_restart_setting(life):
    postgresql = life.instance.kind == "postgresql"
    name = "max_connections" if postgresql else "back_log"
    with life.writing() as writers:
        _edit(life, f"s/settings: {{/&{name}: 111, /")
        expect(life.holdfast("restart", "orders", "--pending")["changed"], "the setting needs a restart")
        writers.wait_more()
    writers.expect_none_lost()
    expect(life.sql(f"SHOW {name}" if postgresql else f"SELECT @@{name}") == "111", "the setting is in effect")
    life.wait_healthy()


def _live(life):
    if life.instance.kind == "postgresql":      # MariaDB has at most two members.
        _add_replica(life)
    _change_restart_setting(life)
    life.switch_over()
    life.drop_and_restore()
    if life.instance.kind == "postgresql":
        life.upgrade()
    life.switch_over()
    life.holdfast("backup")
    life.lose_and_rebuild(lambda: _empty_directories(life.world, life.instance.kind))


def test_life_cycle_replicated_postgresql(world):
    _live(_begin(world, "postgresql"))


def test_life_cycle_replicated_mariadb(world):
    _live(_begin(world, "mariadb"))
