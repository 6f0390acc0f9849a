"""What `status` says about a replica agrees with what a switchover to it does."""

import json

from support import faults
from support.mysqld import Mysqld
from support.replicated import DEADLINE_S, Replicated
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


def _move_to_a_slow_link(orders, port, burst):
    """The target falls behind at the moment of the command, and needs minutes to receive the burst."""
    primary = orders.wait_healthy()
    target = max(orders.members().keys() - {primary})
    with faults.filtered(orders.lab, target, f"tcp sport {port} limit rate over 100 kbytes/second drop"):
        done = orders.lab[primary].run(f"{burst(primary)} && holdfast move orders {target} --json", check=False,
                                       timeout=DEADLINE_S)
    expect(done.out, f"the transaction commits, and `move` answers: {done.err}")
    history = orders.run("history", "--instance", "orders", "--json")
    expect("switchover-rolled-back" not in history, f"the primary is not stopped in vain: {done.out}")
    expect(orders.wait_healthy() == (target if done.rc == 0 else primary), f"the answer is true: {done.out}")


def test_switchover_to_a_slow_link_postgresql(world):
    burst = "SELECT pg_logical_emit_message(true, 1::text, repeat(1::text, 12000000))"
    orders = Replicated(world).begin()
    orders.sql("CHECKPOINT")
    _move_to_a_slow_link(orders, 5432,
                         lambda node: f"psql -o /dev/null -h {world.lab[node].address()} -U postgres -c '{burst}'")


def _mysqld_moves_to_a_slow_link(orders):
    burst = "INSERT INTO hf.t (v) VALUES (REPEAT(RAND(), 50));" + "INSERT INTO hf.t (v) SELECT v FROM hf.t;" * 14
    _move_to_a_slow_link(orders, 3306,
                         lambda node: f"mariadb --no-defaults -S /run/holdfast/orders@{node}/{orders.kind}.sock "
                                      f"-e 'SET binlog_format = ROW; BEGIN; {burst} COMMIT'")


def test_switchover_to_a_slow_link_mysql(world):
    _mysqld_moves_to_a_slow_link(Mysqld(world, "mysql-8.4").begin())


def test_switchover_to_a_slow_link_mariadb(world):
    _mysqld_moves_to_a_slow_link(Mysqld(world, "mariadb").begin())


def _burst_at_the_stop(world, size):
    """A companion writes that much WAL as it stops, which is after Holdfast has checked the target."""
    burst = f"SELECT pg_logical_emit_message(true, 'last', repeat('x', {size}))"
    for node in world.lab.nodes:
        node.put(f'last() {{ psql -h {node.address()} -U postgres -c "{burst}" >/run/last; exit; }}\n'
                 "trap last TERM; while :; do sleep 1 & wait; done\n", "/root/jobs")
        node.put("exec /bin/sh /root/jobs\nrestart no\n", "/etc/lab/services/jobs")
        node.put("[Service]\nExecStart=/bin/sh /root/jobs\n", "/etc/systemd/system/jobs.service")
    orders = Replicated(world, more="    companions: [{unit: jobs.service}]\n").begin()
    wait_until(lambda: world.pid("db1", "jobs"), DEADLINE_S, "the companion runs")
    wait_until(lambda: orders.sql("SHOW synchronous_standby_names").startswith("ANY 1 "), DEADLINE_S,
               "commits wait for either replica")
    return orders


def test_switchover_waits_for_its_target(world):
    orders = _burst_at_the_stop(world, 3_000_000)
    with faults.throttled(world.lab, "db3", 5432):
        orders.run("move", "orders", "db3")
    expect("(1 row)" in world.in_node("db1", "cat /run/last").out, "the companion has committed")
    expect(orders.wait_healthy() == "db3", "the switchover reaches its target")


def test_switchover_gives_up_a_slow_target(world):
    """The target makes progress, but would need longer than stop_timeout."""
    orders = _burst_at_the_stop(world, 100_000_000)
    with faults.throttled(world.lab, "db3", 5432):
        done = orders.cluster.attempt("db1", "move", "orders", "db3", timeout=2 * DEADLINE_S)
    expect("rolled back" in done.err, f"the switchover is rolled back: {done.out}{done.err}")
    log = world.in_node("db1", "cat /var/log/holdfast/orders*").out
    expect("fast shutdown request" in log and "immediate shutdown request" not in log, "the stop did not time out")
    expect(orders.wait_healthy() == "db1", "the primary serves again")
