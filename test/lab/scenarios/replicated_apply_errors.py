"""MySQL and MariaDB with replicas that cannot apply a statement."""

import shlex

from support import faults
from support.mysqld import Mysqld
from support.replicated import DATA, DEADLINE_S
from support.world import expect, wait_until

from .replicated_members import MYSQL

CLUSTER = "replicated"
LARGE = "large"


def _unlogged(orders, node, statement):
    if orders.kind == "mysql":
        statement = f"SET GLOBAL super_read_only = 0; {statement}; SET GLOBAL super_read_only = 1"
    orders.admin(node, f"SET sql_log_bin = 0; {statement}")


def _deny_space(orders, nodes):
    """A second copy of this sparse file does not fit, so Holdfast does not rebuild these members."""
    for node in nodes:
        orders.world.in_node(node, f"truncate -s 1T {DATA}/{LARGE}")


def _remove_set_aside(orders, node):
    def found():
        return [one for one in orders.cluster.status(node).get("set_aside", []) if one["node"] == node]
    only, = wait_until(found, DEADLINE_S, f"the data of {node} is set aside")
    orders.world.in_node(node, only["remove"])


def _break(orders, primary, replicas, index):
    orders.wait_equal()
    for node in replicas:
        _unlogged(orders, node, f"CREATE INDEX {index} ON hf.t (n)")
    orders.admin(primary, f"CREATE INDEX {index} ON hf.t (n)")
    for node in replicas:
        _warning(orders, primary, "cannot apply", "Duplicate key name", f"orders@{node}")


def _warning(orders, node, *words):
    def found():
        return [one for one in orders.cluster.status(node)["warnings"] if all(word in str(one) for word in words)]
    return wait_until(found, DEADLINE_S, f"a warning has {words}")[0]


def _intact_member_is_elected(orders):
    primary, replicas = orders.wait_healthy(), orders.replicas()
    _break(orders, primary, replicas, "first")
    expect(orders.insert(primary, "unapplied"), "commits continue, as with unmanaged servers")
    orders.lab.power_off(primary)
    _warning(orders, replicas[0], "no-primary", "cannot apply", "RESET REPLICA")
    refused = orders.cluster.attempt(replicas[0], "promote", f"orders@{replicas[0]}", "--yes")
    expect(refused.rc and "cannot apply" in refused.err, f"a promotion that would fail is refused: {refused}")
    orders.lab.power_on(primary)
    wait_until(lambda: orders.attempt(primary, "SELECT @@read_only").out.strip() == "0", DEADLINE_S,
               "the former primary is elected")
    for node in replicas:
        _unlogged(orders, node, "DROP INDEX first ON hf.t")
    expect(orders.wait_healthy() == primary, "the repaired replicas follow it")
    orders.wait_equal()


def _repair_completes_election(orders):
    primary, (other, repaired) = orders.wait_healthy(), orders.replicas()
    _break(orders, primary, (other, repaired), "second")
    orders.lab.power_off(primary)
    _warning(orders, other, "no-primary", "RESET REPLICA")
    _unlogged(orders, repaired, "DROP INDEX second ON hf.t")
    wait_until(lambda: orders.primary() == repaired, DEADLINE_S, "the repaired replica is elected")
    orders.lab.power_on(primary)
    orders.wait_healthy(1)
    expect(orders.insert(repaired, "after"), "commits continue without the broken replica")
    _unlogged(orders, other, "DROP INDEX second ON hf.t")


def _unapplied_commits_are_given_up(orders):
    primary, replicas = orders.wait_healthy(), orders.replicas()
    _break(orders, primary, replicas, "third")
    orders.lab.power_off(primary)
    _warning(orders, replicas[0], "no-primary", "RESET REPLICA")
    orders.admin(replicas[0], "STOP REPLICA; RESET REPLICA")
    orders.run(*shlex.split(_warning(orders, replicas[0], "no-primary", "--lose")["command"])[1:], "--no-wait")
    wait_until(lambda: orders.attempt(replicas[0], "SELECT @@read_only").out.strip() == "0", DEADLINE_S,
               "the recommended promotion succeeds")
    expect(orders.values(replicas[0]) == ["unapplied", "after"], "the earlier commits are kept")


def _apply_errors(orders):
    _deny_space(orders, orders.members())
    _intact_member_is_elected(orders)
    _repair_completes_election(orders)
    _unapplied_commits_are_given_up(orders)


def _refused(orders, node, *command):
    refused = orders.cluster.attempt(node, *command)
    expect(refused.rc and "cannot apply" in refused.out + refused.err, f"{command} is refused: {refused}")


def _lasting_errors(orders):
    """The errors begin one after the other, and last until no replica is synchronized."""
    primary, replicas = orders.wait_healthy(), orders.replicas()
    orders.wait_equal()
    _deny_space(orders, replicas)
    for node in replicas:
        _unlogged(orders, node, f"CREATE INDEX {node} ON hf.t (n)")
    for node in replicas:
        orders.admin(primary, f"CREATE INDEX {node} ON hf.t (n)")
        _warning(orders, primary, "cannot apply", f"orders@{node}")
    _refused(orders, primary, "move", "orders", replicas[1])
    _warning(orders, primary, "copy-apply-lag")
    for node in replicas:
        _warning(orders, primary, "cannot apply", "no-space", f"holdfast rebuild orders@{node}")
    expect(orders.insert(primary, "late"), "commits continue")
    _refused(orders, primary, "restart", "orders", "--dry-run")
    _refused(orders, primary, "restart", "orders")
    expect(orders.insert(primary, "last"), "the refused restart has blocked nothing")
    orders.lab.power_off(primary)
    advice = _warning(orders, replicas[0], "cannot apply", "RESET REPLICA")
    expect("promote" not in advice.get("command", ""), f"no promotion is recommended: {advice}")
    for node in replicas:
        _refused(orders, node, "promote", f"orders@{node}", "--yes")
    orders.admin(replicas[0], "STOP REPLICA; RESET REPLICA")
    _warning(orders, replicas[0], f"promote orders@{replicas[0]} --lose")
    _unlogged(orders, replicas[1], f"DROP INDEX {replicas[1]} ON hf.t")
    advice = _warning(orders, replicas[1], f"promote orders@{replicas[1]} --lose")
    orders.run(*shlex.split(advice["command"])[1:], "--no-wait")
    wait_until(lambda: orders.attempt(replicas[1], "SELECT @@read_only").out.strip() == "0", DEADLINE_S,
               "the repaired replica is promoted")
    expect(orders.values(replicas[1]) == ["late", "last"], "it has the commits that it acknowledged")


def _rebuilds(orders, node):
    """Since the database was created. The cluster's history also has the instances of earlier scenarios."""
    records = orders.cluster.ask(node, "history", "-n", "512")["records"]
    codes = [record["reason"]["code"] for record in reversed(records) if record["kind"] == "copy"]
    return codes[:codes.index("created")].count("copy-drifted")


def _replicas_take_turns(orders):
    """One replica keeps acknowledging while the other is rebuilt."""
    primary, replicas = orders.wait_healthy(), orders.replicas()
    _break(orders, primary, replicas, "first")

    def rebuilt():
        expect(orders.insert(primary, "meanwhile"), "commits continue")
        members = orders.members()
        running = sum(members[node]["phase"] == "online" for node in replicas)
        blocked = [one for one in orders.cluster.status(primary)["warnings"] if one["code"] == "commits-wait"]
        expect(running and not blocked, f"one replica serves the commits: {members}, {blocked}")
        return _rebuilds(orders, primary) == 2 and all(members[node]["copy"]["safe"] for node in replicas)
    wait_until(rebuilt, 2 * DEADLINE_S, "both replicas are rebuilt and synchronized")
    orders.wait_equal()


def _broken_replicas_restart(orders):
    """MariaDB would discard the relay log if it reconnected, so its commits wait for the rebuild."""
    primary, replicas = orders.wait_healthy(), orders.replicas()
    _break(orders, primary, replicas, "second")
    for node in replicas:
        _warning(orders, primary, "Duplicate key name", "repeated", f"holdfast rebuild orders@{node}")
    expect(orders.insert(primary, "before"), "commits continue")
    for node in replicas:
        orders.run("restart", f"orders@{node}", "--force")
    if orders.kind == "mysql":
        expect(orders.insert(primary, "restarted"), "a restarted replica acknowledges again")
    for node in replicas:
        _warning(orders, primary, "Duplicate key name", "repeated", f"holdfast rebuild orders@{node}")
    expect(_rebuilds(orders, primary) == 2, "an error that recurs causes no further rebuild")
    for node in replicas:
        _remove_set_aside(orders, node)
    expect(orders.wait_healthy(deadline_s=2 * DEADLINE_S) == primary and orders.insert(primary, "after"),
           "the rebuilds restore service")
    expect(_rebuilds(orders, primary) == 4, "each replica is rebuilt once more")
    orders.wait_equal()


def _broken_replicas(orders):
    _replicas_take_turns(orders)
    _broken_replicas_restart(orders)


def test_mariadb_rebuild_loses_its_primary(world):
    """The waiting replica is no voter either, so only an administrator can promote a member."""
    orders = Mysqld(world, "mariadb").begin()
    primary, (rebuilt, waiting) = orders.wait_healthy(), orders.replicas()
    orders.admin(primary, "CREATE TABLE hf.large SELECT REPEAT('x', 1000) AS v FROM hf.seq_1_to_20000")
    orders.wait_equal()
    _deny_space(orders, (rebuilt, waiting))
    for node, index in ((rebuilt, "first"), (waiting, "second")):      # Commits need the replica that fails last.
        _unlogged(orders, node, f"CREATE INDEX {index} ON hf.t (n)")
        orders.admin(primary, f"CREATE INDEX {index} ON hf.t (n)")
        wait_until(lambda: not orders.members()[node]["copy"]["safe"], DEADLINE_S, f"{node} is not synchronized")
    with faults.throttled(world.lab, rebuilt, 5413):
        world.in_node(rebuilt, f"rm {DATA}/{LARGE}")
        wait_until(lambda: world.in_node(rebuilt, f"ls {DATA}.before-rebuild-*/data/hf", check=False).rc == 0,
                   DEADLINE_S, "the copy has begun")
        world.lab.power_off(primary)
    wait_until(lambda: orders.attempt(rebuilt, "SET sql_log_bin = 0; DROP INDEX first ON hf.t").rc == 0, DEADLINE_S,
               "the replica runs with its previous data")
    advice = _warning(orders, rebuilt, f"promote orders@{rebuilt}")
    orders.run(*shlex.split(advice["command"])[1:], "--no-wait")
    wait_until(lambda: orders.attempt(rebuilt, "SELECT @@read_only").out.strip() == "0", DEADLINE_S,
               "the repaired replica is promoted")
    expect(orders.admin(rebuilt, "SELECT COUNT(*) FROM hf.large") == "20000", "it has the rows")


def test_mariadb_broken_replicas_are_rebuilt(world):
    _broken_replicas(Mysqld(world, "mariadb").begin())


def test_mysql_broken_replicas_are_rebuilt(world):
    _broken_replicas(Mysqld(world, MYSQL).begin())


def test_mysql_only_replica_reconnects_after_an_apply_error(world):
    """Commits need this replica, so it is not rebuilt while it can acknowledge them."""
    orders = Mysqld(world, MYSQL, "    owners: {possible: [db1, db2]}\n    replicas: {required: 1}\n").begin()
    primary, (replica,) = orders.wait_healthy(), orders.replicas()
    _break(orders, primary, [replica], "first")
    _warning(orders, primary, "Duplicate key name", "needed")
    orders.run("restart", f"orders@{replica}", "--force")
    expect(orders.insert(primary, "restarted"), "the restarted replica acknowledges again")
    _unlogged(orders, replica, "DROP INDEX first ON hf.t")
    expect(orders.wait_healthy() == primary, "the repaired replica is synchronized")
    orders.wait_equal()
    expect(_rebuilds(orders, primary) == 0, "no rebuild has blocked the commits")


def test_mariadb_lasting_apply_errors(world):
    _lasting_errors(Mysqld(world, "mariadb").begin())


def test_mysql_lasting_apply_errors(world):
    _lasting_errors(Mysqld(world, MYSQL).begin())


def test_mariadb_apply_errors(world):
    _apply_errors(Mysqld(world, "mariadb").begin())


def test_mysql_apply_errors(world):
    _apply_errors(Mysqld(world, MYSQL).begin())
