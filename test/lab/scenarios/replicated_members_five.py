"""MySQL and MariaDB with five members in three zones."""

from support import faults
from support.mysqld import SCHEMA, Mysqld
from support.replicated import DEADLINE_S
from support.world import expect, wait_until

from .replicated_members import MYSQL

CLUSTER = "zones"


def _lose_zones(world, server, rule):
    orders = Mysqld(world, server, rule, address=None)
    orders.make_directories()
    world.cluster.apply(orders.yaml(), "db1", "--no-wait", "--yes")

    def settled():
        members = orders.members().values()
        return (all(one["phase"] == "online" for one in members) and
                sum(bool(one["copy"]["streams"]) for one in members if one["role"] != "primary") == 4 and
                sum(bool(one["synchronized"]) for one in members) >= 2)
    wait_until(settled, 3 * DEADLINE_S, "four replicas stream")
    orders.admin(orders.primary(), SCHEMA)
    rows = []
    for fault in (faults.site_lost, faults.site_isolated):
        old = orders.primary()
        rows += [f"{fault.__name__}-before", f"{fault.__name__}-after"]
        expect(orders.insert(old, rows[-2]), "the primary commits")
        with fault(world.lab, world.lab.site_of(old)):
            outside = next(node.name for node in world.lab.nodes
                           if world.lab.site_of(node.name) != world.lab.site_of(old))
            new = wait_until(lambda asked=outside, lost=old: next(
                (node for node, one in orders.members(asked).items()
                 if node != lost and one["role"] == "primary" and one["phase"] == "online"), None),
                DEADLINE_S, "another zone takes over")
            expect(orders.insert(new, rows[-1]), "the new primary commits")
        world.cluster.wait_members(5, DEADLINE_S)
        wait_until(settled, 2 * DEADLINE_S, "the zone's members rejoin")
    orders.wait_equal()
    expect(orders.values(orders.primary()) == rows, "no row is lost")


def test_members_mysql_five(world):
    _lose_zones(world, MYSQL, "    replicas: {required: 2, preferred: 4}\n")


def test_members_mariadb_five(world):
    _lose_zones(world, "mariadb", "")
