"""MySQL and MariaDB with five members in three zones."""

from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack

from support import faults
from support.mysqld import SCHEMA, Mysqld
from support.replicated import DEADLINE_S
from support.world import expect, wait_until

from .replicated_members import MYSQL, _cut_replication

CLUSTER = "zones"


def _is_settled(orders):
    members = orders.members().values()
    return (all(one["phase"] == "online" for one in members) and
            sum(bool(one["copy"]["streams"]) for one in members if one["role"] != "primary") == 4 and
            sum(bool(one["synchronized"]) for one in members) >= 2 and
            any((one["copy"]["rule"] or {}).get("reaches_other_site") for one in members))


def _begin(world, server, rule):
    orders = Mysqld(world, server, rule, address=None)
    orders.make_directories()
    world.cluster.apply(orders.yaml(), "db1", "--no-wait", "--yes")
    wait_until(lambda: _is_settled(orders), 3 * DEADLINE_S, "four replicas stream")
    orders.admin(orders.primary(), SCHEMA)
    return orders


def _lose_zones(world, server, rule):
    orders = _begin(world, server, rule)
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
        wait_until(lambda: _is_settled(orders), 2 * DEADLINE_S, "the zone's members rejoin")
    orders.wait_equal()
    expect(orders.values(orders.primary()) == rows, "no row is lost")


def test_members_mysql_five(world):
    _lose_zones(world, MYSQL, "    replicas: {required: 2, preferred: 4}\n")


def test_members_mariadb_five(world):
    _lose_zones(world, "mariadb", "")


def test_mysql_forgets_acknowledgements_of_a_replaced_replica(world):
    """A commit waits for two replicas. One acknowledges it, goes offline, and is replaced by a third."""
    orders = _begin(world, MYSQL, "    replicas: {required: 2, preferred: 2}\n")
    primary, replicas = orders.primary(), orders.replicas()

    def admitted():
        return set(orders.admin(primary, "SELECT User FROM mysql.user WHERE User LIKE 'holdfast_sync%' AND "
                                         "account_locked = 'N'").split())

    def voters():
        found = [node for node, one in orders.members().items() if node != primary and one["synchronized"]]
        return len(found) == len(admitted()) == 2 and found
    removed, cut = wait_until(voters, DEADLINE_S, "the rule has two replicas")
    spare, unused = sorted(set(replicas) - {removed, cut})
    orders.run("offline", f"orders@{unused}", "--yes")
    before = admitted()
    with ThreadPoolExecutor(1) as pool, ExitStack() as frozen:
        with _cut_replication(orders, spare):
            wait_until(lambda: not orders.members()[spare]["copy"]["streams"], DEADLINE_S, "the spare cannot join")
            frozen.enter_context(faults.server_frozen(orders.lab, cut, f"orders@{cut}"))
            acknowledged = pool.submit(orders.insert, primary, "held")
            wait_until(lambda: "held" in orders.values(removed), DEADLINE_S, "one replica has the row")
            with faults.server_frozen(orders.lab, primary, f"orders@{primary}"):  # it skips the rules in between
                orders.run("offline", f"orders@{removed}", "--yes", "--no-wait")
                wait_until(lambda: orders.members()[removed]["copy"]["stand"] == "out", DEADLINE_S, "it is replaced")
            wait_until(lambda: before - admitted(), DEADLINE_S, "it leaves the rule")
        expect(not acknowledged.result(), "a commit that a synchronized replica lacks does not succeed")
    expect(orders.insert(primary, "after"), "commits resume")
