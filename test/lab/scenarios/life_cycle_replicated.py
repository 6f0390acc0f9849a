"""The life cycle of a database with `storage: replicated`."""

from support.life_cycle import LifeCycle
from support.marks import FOLDER, SETTINGS, Instance, Shipped
from support.mysqld import bindir
from support.replicated import DATA, Replicated

CLUSTER = "replicated"


def _empty_directories(world, kind):
    for node in world.lab.nodes:
        node.run(f"rm -rf {DATA} {DATA}.*", check=True)
        if kind != "postgresql":    # The parent directory belongs to postgres.
            node.run(f"install -d -o mysql -g mysql {DATA}", check=True)


def _live(world, instance, *options):
    """The instance begins on its owners, and ends with a member on each of the three nodes."""
    kind, owners, shipped = instance.kind, instance.owners, Shipped(world)
    shipped.mount()
    _empty_directories(world, kind)
    more = f"    owners: {{possible: [{owners}]}}\n    ship: folder\nshipping: {{folder: {FOLDER}}}\n"
    yaml = Replicated(world, instance.address, more).yaml()
    life = LifeCycle(world, shipped, instance)
    life.adopt(yaml.replace("type: postgresql", f"{instance.engine}, settings: {{{SETTINGS[kind]}}}"), *options)

    def add_replica(node):
        life.edit(rf"s/possible: \[[^]]*/&, {node}/")
        life.holdfast("wait", f"orders@{node}", "--for", "synchronized")
    if "db2" not in owners:
        life.add_replica(lambda: add_replica("db2"))
    life.live(lambda: add_replica("db3"), lambda: _empty_directories(world, kind))


def test_life_cycle_replicated_postgresql(world):
    _live(world, Instance("orders", "postgresql", 1, "db1, db2"), "--waldir", f"{DATA}.wal")


def test_life_cycle_replicated_mariadb(world):
    _live(world, Instance("orders", "mariadb", 1, "db1"))


def test_life_cycle_replicated_mysql(world):
    _live(world, Instance("orders", "mysql", 1, "db1", bindir("mysql-8.4")))
