"""The life cycle of a database with `storage: replicated`."""

from support import database
from support.life_cycle import LifeCycle
from support.marks import FOLDER, SETTINGS, TABLE, Instance, Shipped
from support.replicated import DATA, Replicated

from .replicated_mariadb import ACCOUNT, MORE

CLUSTER = "replicated"


def _empty_directories(world, kind):
    for node in world.lab.nodes:
        node.run(f"rm -rf {DATA} {DATA}.*", check=True)
        if kind == "mariadb":       # The parent directory belongs to postgres.
            node.run(f"install -d -o mysql -g mysql {DATA}", check=True)


def _begin(world, kind):
    instance, shipped = Instance("orders", kind, 1, "db1, db2"), Shipped(world)
    shipped.mount()
    _empty_directories(world, kind)
    owners = MORE if kind == "mariadb" else ""
    orders = Replicated(world, instance.address, f"{owners}    ship: folder\nshipping: {{folder: {FOLDER}}}\n")
    if kind == "postgresql":
        database.unpack(world.lab["db1"], DATA)
    yaml = orders.yaml().replace("type: postgresql", f"type: {kind}, settings: {{{SETTINGS[kind]}}}")
    world.cluster.apply(yaml, "db1", "--no-wait")
    node = orders.wait_healthy()
    if kind == "mariadb":
        world.in_node(node, ["mariadb", "--no-defaults", f"-S/run/holdfast/orders@{node}/mariadb.sock", "-e", ACCOUNT])
    life = LifeCycle(world, shipped, instance)
    life.sql(TABLE)
    return life


def _live(life):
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
