"""An administrator resets the binary log and the GTIDs of a MySQL or MariaDB replica."""

from support.mysqld import Mysqld
from support.replicated import DEADLINE_S
from support.world import expect, wait_until

from .remedy_steps import wait_warning
from .replicated_members import MYSQL, _cut_replication

CLUSTER = "replicated"


def _reset_and_fail(orders, value):
    """The only replica with the last commit forgets its GTIDs just before the primary fails."""
    primary, (behind, reset) = orders.wait_healthy(), orders.replicas()
    for n in range(5):
        expect(orders.insert(primary, f"old-{n}"), "the primary commits")
    orders.wait_equal()
    orders.admin(reset, "STOP REPLICA; RESET REPLICA")
    wait_until(lambda: "Yes" in orders.admin(reset, "SHOW REPLICA STATUS"), DEADLINE_S, "it replicates again")
    expect(orders.insert(primary, "recent"), "the primary commits")
    orders.wait_healthy()
    orders.mark_data(reset)
    with _cut_replication(orders, behind):
        expect(orders.insert(primary, value), "the other replica acknowledges")
        wait_until(lambda: value in orders.values(reset), DEADLINE_S, "it applies the commit")
        with _cut_replication(orders, reset):
            orders.admin(reset, "RESET BINARY LOGS AND GTIDS")
            orders.lab.power_off(primary)

    def explained():
        warning = wait_warning(orders.world, behind, "no-primary", "command")
        return "GTIDs were reset" in warning["text"] and "--lose" in warning["command"]
    wait_until(explained, DEADLINE_S, "status names the reset, and a promotion with loss")
    return primary, behind, reset


def _promote(orders, node):
    orders.run("promote", f"orders@{node}", "--lose", "seconds and transactions not known")
    expect(orders.primary() == node, f"{node} is promoted")


def _wait_retained(orders, node):
    """After a reset on either side, the data looks like another database, which is never set aside."""
    wait_until(lambda: orders.members()[node]["role"] == "kept", DEADLINE_S, f"{node} keeps its data")


def _rebuild(orders, node):
    _wait_retained(orders, node)
    orders.run("recopy", f"orders@{node}", "--yes")


def test_mysql_reset_replica_is_not_outvoted(world):
    orders = Mysqld(world, MYSQL).begin()
    primary, _, reset = _reset_and_fail(orders, "last")
    world.lab.power_on(primary)
    world.cluster.wait_members(3)
    _rebuild(orders, reset)
    expect("last" in orders.values(orders.wait_healthy()), "the commit survives")
    orders.wait_equal()

    _, behind, reset = _reset_and_fail(orders, "only")
    _promote(orders, behind)
    _wait_retained(orders, reset)
    expect(orders.has_marked_data(reset), "the only copy of the last commit is not erased")


def test_mysql_reset_replica_is_promoted(world):
    orders = Mysqld(world, MYSQL).begin()
    _, behind, reset = _reset_and_fail(orders, "last")
    _promote(orders, reset)
    _rebuild(orders, behind)
    expect(orders.insert(orders.wait_healthy(1), "later"), "commits continue")
    wait_until(lambda: orders.values(behind)[-2:] == ["last", "later"], DEADLINE_S, "no commit is lost")


def test_mariadb_reset_replica_is_elected(world):
    """MariaDB's replica still knows its position."""
    orders = Mysqld(world, "mariadb").begin()
    primary, (reset, other) = orders.wait_healthy(), orders.replicas()
    expect(orders.insert(primary, "last"), "the primary commits")
    orders.wait_equal()
    for node in (primary, other):
        orders.mark_data(node)
    orders.admin(reset, "RESET MASTER")
    expect(orders.power_cycle(primary) == reset and orders.insert(reset, "later"), "commits continue")
    orders.wait_equal()
    expect(orders.values(other) == ["last", "later"], "no commit is lost")
    expect(orders.has_marked_data(primary) and orders.has_marked_data(other), "both follow with their data")
