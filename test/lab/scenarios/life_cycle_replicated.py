"""The life cycle of a database with `storage: replicated`."""

from support.life_cycle import LifeCycle
from support.marks import FOLDER, SETTINGS, Instance, Shipped
from support.replicated import DATA, Replicated

CLUSTER = "replicated"


def _empty_directories(world, kind):
    for node in world.lab.nodes:
        node.run(f"rm -rf {DATA} {DATA}.*", check=True)
        if kind == "mariadb":       # The parent directory belongs to postgres.
            node.run(f"install -d -o mysql -g mysql {DATA}", check=True)


def _live(world, kind, owners, *options):
    instance, shipped = Instance("orders", kind, 1, owners), Shipped(world)
    shipped.mount()
    _empty_directories(world, kind)
    more = f"    owners: {{possible: [{owners}]}}\n    ship: folder\nshipping: {{folder: {FOLDER}}}\n"
    yaml = Replicated(world, instance.address, more).yaml()
    life = LifeCycle(world, shipped, instance)
    life.adopt(yaml.replace("type: postgresql", f"type: {kind}, settings: {{{SETTINGS[kind]}}}"), *options)

    def add_replica():
        life.edit(rf"s/possible: \[{owners}/&, db3/")
        life.holdfast("wait", "orders@db3", "--for", "synchronized")
    life.live(add_replica, lambda: _empty_directories(world, kind))


def test_life_cycle_replicated_postgresql(world):
    _live(world, "postgresql", "db1, db2", "--waldir", f"{DATA}.wal")


def test_life_cycle_replicated_mariadb(world):
    _live(world, "mariadb", "db1")      # MariaDB has at most two members.
