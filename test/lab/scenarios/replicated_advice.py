"""What `status` promises and advises while a replicated instance has a fault."""

from scenarios import replicated_mariadb
from support import faults
from support.replicated import DEADLINE_S, Replicated
from support.world import expect, wait_until

CLUSTER = "replicated"


def _warnings(orders, code):
    return [one for one in orders.cluster.status()["warnings"] if one["code"] == code]


def _wait_unreachable(orders, node):
    wait_until(lambda: any(f"orders@{node}" in one["text"] for one in _warnings(orders, "replica-unreachable")),
               DEADLINE_S, "the blocked port is reported")


def test_next_primary_with_a_blocked_port(world):
    """Commits wait for both replicas, so either one may win."""
    orders = Replicated(world, more="    replicas: {preferred: 2, commit: all}\n").begin()
    primary, blocked = orders.wait_healthy(), orders.cluster.instance("orders")["next"]
    with faults.filtered(world.lab, blocked, "tcp dport 5432 drop"):
        _wait_unreachable(orders, blocked)
        wait_until(lambda: orders.cluster.instance("orders")["next"] != blocked, DEADLINE_S, "the target changes")
        orders.kill(primary)
        expect(orders.wait_healthy(1, but=primary) != blocked, "the other replica is elected")
    orders.wait_healthy()
    wait_until(lambda: not _warnings(orders, "replica-unreachable"), DEADLINE_S, "the warning ends")


def test_only_replica_with_a_blocked_port_mariadb(world):
    orders = replicated_mariadb.begin(world)
    replica, = set(orders.members()) - {orders.wait_healthy()}
    with faults.filtered(world.lab, replica, "tcp dport 3306 drop"):
        _wait_unreachable(orders, replica)


def test_advice_while_the_last_replica_is_copied(world):
    orders = Replicated(world).begin()
    lost, last = sorted(set(orders.members()) - {orders.wait_healthy()})
    world.lab.power_off(lost)
    orders.wait_healthy(1)

    def shows_progress():
        warnings = _warnings(orders, "commits-wait")
        expect(not any("command" in one for one in warnings), f"no command stops the copy: {warnings}")
        return any("MiB" in one["hint"] for one in warnings)
    with faults.filtered(world.lab, last, "tcp sport 5432 limit rate over 1 mbytes/second drop"):
        orders.run("recopy", f"orders@{last}", "--yes", "--no-wait")
        wait_until(shows_progress, DEADLINE_S, "the advice is to wait, with the progress")
    orders.wait_healthy(1)
    world.lab.power_on(lost)
