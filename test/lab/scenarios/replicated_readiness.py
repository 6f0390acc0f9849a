"""What `status` says about a replica agrees with what a switchover to it does."""

import json

from support import faults
from support.mysqld import Mysqld
from support.replicated import DEADLINE_S
from support.world import expect, wait_until

CLUSTER = "replicated"
PAIR = "    owners: {possible: [db1, db2]}\n"
APPLY_S = 20


def test_switchover_to_a_replica_with_a_backlog(world):
    """The replica has just received a transaction that it needs APPLY_S to apply. `move` may wait or refuse."""
    orders = Mysqld(world, "mysql-8.4", PAIR).begin()
    primary, (replica,) = orders.wait_healthy(), orders.replicas()
    slow = f"SET binlog_format = STATEMENT; INSERT INTO hf.t (v) VALUES (SLEEP({APPLY_S} * @@read_only))"
    # One command, so that `move` begins before the replica has reported its backlog.
    done = world.in_node(primary, f"mariadb --no-defaults -S /run/holdfast/orders@{primary}/mysql.sock -e '{slow}' && "
                                  f"holdfast move orders {replica} --json", check=False, timeout=DEADLINE_S)
    expect(done.out, f"the transaction commits, and `move` answers: {done.err}")
    answer = json.loads(done.out)
    expect(orders.wait_healthy() == (replica if done.rc == 0 else primary), f"the answer is true: {answer}")
    orders.wait_equal()
    history = orders.run("history", "--instance", "orders", "--json")
    expect("switchover-rolled-back" not in history, f"the primary is not stopped in vain: {answer}")


def _is_offered(orders, node):
    """Whether `status` shows a synchronized, streaming replica, and no warning about the instance."""
    status = orders.cluster.status()
    member, = (member for member in status["instances"][0]["members"] if member["node"] == node)
    warned = any((warning.get("instance") or "").startswith("orders") for warning in status["warnings"])
    return member["synchronized"] and member["state"] == "streaming" and not warned


def _restart_and_move(orders):
    """The replica restarts while it receives a transaction that takes 20 s to arrive."""
    primary, replica = orders.wait_healthy(), orders.replicas()[0]
    with faults.filtered(orders.lab, replica, "tcp sport 3306 limit rate over 50 kbytes/second drop"):
        orders.admin(primary, "INSERT INTO hf.t (v) SELECT REPEAT('x', 1000) FROM hf.seq_1_to_1000")
        orders.run("restart", f"orders@{replica}", "--force")
        wait_until(lambda: orders.members()[replica]["state"] != "starting", DEADLINE_S, "the replica has started")
        if _is_offered(orders, replica):
            done = orders.cluster.attempt(primary, "move", "orders", replica, timeout=DEADLINE_S)
            expect(done.rc == 0 or not _is_offered(orders, replica),
                   f"a switchover to a replica that status shows as ready is accepted: {done.err}")
    orders.wait_equal()


def test_switchover_to_a_restarted_replica(world):
    """`move` may wait, or `status` may show that the replica is not ready.

    A slow restart makes the replica unsynchronized, which avoids the case, so the test has several rounds.
    """
    orders = Mysqld(world, "mariadb").begin()
    for _ in range(3):
        _restart_and_move(orders)
