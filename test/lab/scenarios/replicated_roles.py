"""The commit rule and the roles of members, changed while a client commits."""

import json
import re

from support.replicated import DATA, DEADLINE_S, Replicated
from support.world import expect, wait_until, wall_ms

CLUSTER = "replicated"
OWNERS = "    owners: {preferred: [db1, db2, db3]}\n"


def _apply(orders, more):
    orders.more = more
    orders.cluster.apply(orders.yaml(), "db1", "--yes")


def _wait_rule(orders, needed, *nodes):
    """The server waits for `needed` of these members, and only they are synchronized."""
    def in_force():
        names = orders.sql("SHOW synchronous_standby_names")
        synchronized = [node for node, member in orders.members().items() if member["synchronized"]]
        return f" {needed} (" in names and re.findall(r"db\d", names) == synchronized == list(nodes)
    wait_until(in_force, DEADLINE_S, f"commits wait for {needed} of {nodes}")


def _signal_receiver(orders, node, signal):
    pid = orders.sql("SELECT pid FROM pg_stat_wal_receiver", node)
    orders.world.in_node(node, f"kill -{signal} {int(pid)}")


def _replication_warnings(world):
    return [one for one in world.cluster.status("db1")["warnings"] if one["code"].startswith(("cop", "commit"))]


def _expect_export_applies(world):
    exported = world.cluster.run("db1", "export")
    changes = json.loads(world.cluster.run("db1", "apply", "-", "--json", stdin=exported))["changes"]
    expect(not changes, f"the export describes the cluster: {changes}")


def test_roles_rule_changes(world):
    orders = Replicated(world).begin()
    with orders.rows() as client:
        _wait_rule(orders, 1, "db2", "db3")
        _apply(orders, "    copies: {commit: all}\n")
        _wait_rule(orders, 2, "db2", "db3")
        _apply(orders, OWNERS)
        rule = orders.members("db1")["db1"]["copy"]["rule"]
        expect((rule["commit"], rule["needed"]) == ("all", 2), f"a file without the key keeps the rule: {rule}")
        version = world.cluster.status("db1")["cluster"]["config_version"]
        client.wait_rows(30, DEADLINE_S)
        _apply(orders, "    copies: {commit: quorum}\n")
        _wait_rule(orders, 1, "db2", "db3")
        _expect_export_applies(world)
        client.wait_rows(30, DEADLINE_S)
        orders.run("config", "rollback", str(version), "--yes")
        _wait_rule(orders, 2, "db2", "db3")


def test_roles_and_settings_survive_a_failover(world):
    orders = Replicated(world, more=OWNERS).begin()

    def configure(role):
        text = orders.yaml().replace(DATA, DATA + ", settings: {work_mem: 5MB, temp_buffers: 9MB}")
        world.cluster.apply(f"{text}    members: {{db2: {{{role}}}}}\n", "db1", "--yes")

    def settings():
        return [orders.sql("SELECT current_setting('work_mem'), current_setting('temp_buffers')", node)
                for node in ("db2", "db3")]
    with orders.rows() as client:
        configure("promote: false, engine: {settings: {work_mem: 7MB, shared_buffers: 19MB}}")
        _wait_rule(orders, 1, "db3")
        wait_until(lambda: settings() == ["7MB|9MB", "5MB|9MB"], DEADLINE_S, "the merged settings are reloaded")
        wait_until(lambda: [m.get("pending_restart") or [] for m in orders.members().values()] ==
                   [[], ["shared_buffers"], []], DEADLINE_S, "only db2 needs a restart")
        orders.run("restart", "orders", "--pending")
        expect(orders.sql("SHOW shared_buffers", "db2") == "19MB", "the restart applies db2's setting")
        _expect_export_applies(world)
        orders.run("wait", "orders", "--for", "synchronized")
        wait_until(lambda: not _replication_warnings(world), DEADLINE_S, "no warning about the unsynchronized db2")
        refused = world.cluster.attempt("db1", "move", "orders", "db2", "--json")
        expect(refused.rc == 1 and "never-promoted" in refused.out, f"db2 is no switchover target: {refused}")
        since = wall_ms()
        world.lab.power_off("db1")
        client.wait_replaced(since, DEADLINE_S)
        expect(orders.wait_healthy(0, but="db1") == "db3", "the failover skips db2")
        world.lab.power_on("db1")
        _wait_rule(orders, 1, "db1")
        expect(settings() == ["7MB|9MB", "5MB|9MB"], "each member keeps its settings")


def test_roles_delayed_member(world):
    orders = Replicated(world, more=OWNERS).begin()

    def has_table():
        return orders.sql("SELECT to_regclass('later') IS NOT NULL", "db3") == "t"
    with orders.rows():
        _apply(orders, OWNERS + "    members: {db3: {delay: 1h}}\n")
        _wait_rule(orders, 1, "db2")
        wait_until(lambda: orders.sql("SHOW recovery_min_apply_delay", "db3") == "1h", DEADLINE_S, "the delay applies")
        orders.sql("CREATE TABLE later ()")
        wait_until(lambda: not _replication_warnings(world), DEADLINE_S, "no warning about the delayed member")
        orders.run("move", "orders")
        _wait_rule(orders, 1, "db1")
        orders.run("restart", "orders")
        expect(not has_table(), "the delay survives a switchover and a rolling restart")
        _apply(orders, OWNERS)
        _wait_rule(orders, 1, "db1", "db3")
        wait_until(has_table, DEADLINE_S, "the member catches up without its delay")


def test_roles_lagging_replica_loses_the_election(world):
    orders = Replicated(world, more=OWNERS).begin()
    with orders.rows() as client:
        _wait_rule(orders, 1, "db2", "db3")
        rule = "to 10.77.0.12 ipproto tcp sport 5432 blackhole"
        world.in_node("db1", f"ip rule add {rule}")
        orders.sql("CREATE TABLE later AS SELECT 1 AS n")
        since = wall_ms()
        orders.kill("db1")
        client.wait_replaced(since, DEADLINE_S)
        world.in_node("db1", f"ip rule delete {rule}")
        expect(orders.wait_healthy() != "db2", "the preferred db2 lacks a commit and is not promoted")
        expect(orders.sql("SELECT n FROM later") == "1", "the commit that only db3 confirmed survives")
        decided = next(step for step in world.cluster.ask("db3", "why", "orders")["timeline"]
                       if step["kind"] == "decided")
        expect(("db2", "election-behind") in [(one["node"], one["code"]) for one in decided["rejected"]],
               f"why says that db2 was behind: {decided}")


def test_roles_preferred_replica_regains_its_place(world):
    orders = Replicated(world, more=OWNERS).begin()
    _apply(orders, OWNERS + "    copies: {preferred: 1}\n")
    with orders.rows():
        _wait_rule(orders, 1, "db2")
        _signal_receiver(orders, "db2", "STOP")
        try:
            _wait_rule(orders, 1, "db3")
        finally:
            _signal_receiver(orders, "db2", "CONT")
        _wait_rule(orders, 1, "db2")


def test_roles_export_applies_after_node_removal(world):
    orders = Replicated(world).begin()
    _apply(orders, "    copies: {required: 2}\n")
    orders.run("offline", "orders@db3", "--yes")
    _wait_rule(orders, 1, "db2")
    world.lab.power_off("db3")
    wait_until(lambda: orders.members("db1")["db3"]["state"] == "down", DEADLINE_S, "the loss of db3 is recorded")
    world.cluster.run("db1", "node", "remove", "db3", "--yes")
    _expect_export_applies(world)
    changed = world.cluster.run("db1", "export") + "    stop_timeout: 70s\n"
    world.cluster.run("db1", "apply", "-", "--yes", stdin=changed)
    expect(orders.members("db1")["db1"]["copy"]["required"] == 2, "an unrelated change keeps replicas.required")
    world.lab.power_on("db3")
    world.cluster.run("db3", "join", "--force", "--node", "db3", "--public", world.lab["db3"].address("public"),
                      stdin=world.cluster.run("db1", "node", "add", "db3"))
