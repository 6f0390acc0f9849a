"""Forced failovers and manual promotions of replicated instances."""

import json

from support import set_aside
from support.replicated import DATA, DEADLINE_S, Replicated
from support.world import expect, wait_until

from .maintenance_steps import command, pg_ctl, wait_stopped
from .remedy_steps import follow_advice, port_blocked, power_off_together
from .replicated_mariadb import _prepare, _sql

CLUSTER = "replicated"
MANUAL = "    health: {level: 1}\n"     # no automatic failover from a stalled primary
NO_QUARANTINE = "quarantine: {failures: 0}\n"     # earlier scenarios have failed db1 too


def test_replicated_failover_by_command(world):
    orders = Replicated(world, more=MANUAL).begin()
    with orders.rows() as client:
        with port_blocked(world, "db1", 5432):
            wait_until(lambda: all(orders.members("db3")[node]["state"] == "disconnected" for node in ("db2", "db3")),
                       DEADLINE_S, "both replicas are cut off")
            wait_until(lambda: any(one["code"] == "commits-blocked" and "--failover" in one.get("command", "")
                                   for one in world.cluster.status("db3")["warnings"]),
                       DEADLINE_S, "status recommends a failover")
            target = max(node for node, member in orders.members("db3").items() if member["synchronized"])
            wait_until(lambda: world.cluster.attempt("db3", "promote", "orders", target, "--dry-run").rc == 1,
                       DEADLINE_S, "a switchover is refused")
            primary = command(world, "promote", "orders", target, "--force")["node"]
            client.wait_rows(30, DEADLINE_S)
        expect(orders.wait_healthy() == primary != "db1", "the answer names the new primary")
        preview = command(world, "promote", "orders", "--failover", "--dry-run")
        expect(preview["failover"] and not preview["lose"] and orders.primary() == primary, f"a dry run: {preview}")
        world.in_node(primary, f"kill -STOP $(head -1 {DATA}/postmaster.pid)")
        answer = command(world, "promote", "orders", "--failover")
        expect(orders.wait_healthy() == answer["node"] != primary, f"the hung server is replaced: {answer}")


def test_replicated_failover_by_command_mariadb(world):
    orders, yaml = _prepare(world)
    world.cluster.apply(yaml + MANUAL + "    copies: {required: 1}\n", "db1", "--yes", "--no-wait")
    former = orders.wait_healthy()
    _sql(world, former, "CREATE DATABASE d; CREATE TABLE d.t (n INT PRIMARY KEY); INSERT INTO d.t VALUES (1)")
    with port_blocked(world, former, 3306):
        primary = command(world, "promote", "orders", "--failover")["node"]
    expect(orders.wait_healthy() == primary != former, "the replica is promoted, and the former primary rejoins")
    expect(_sql(world, primary, "INSERT INTO d.t VALUES (2); SELECT n FROM d.t").out.split() == ["1", "2"],
           "no commit is lost")


def test_replicated_promotion_without_enough_votes(world):
    orders = Replicated(world).begin()
    world.in_node("db2", f"chmod 0 {DATA}/global/pg_control && sync -f {DATA}")
    power_off_together(world, "db1", "db2")
    world.lab.power_on("db2")
    advice = follow_advice(world, "db3", "no-primary")
    expect("orders@db3 --lose" in advice, f"one of two replicas may lack commits: {advice}")
    world.in_node("db2", f"chmod 600 {DATA}/global/pg_control")
    world.cluster.run("db3", "recopy", "orders@db2", "--yes")
    orders.sql("CREATE TABLE t ()")


def test_replicated_failover_after_maintenance(world):
    orders = Replicated(world).begin()
    with orders.rows() as client:
        command(world, "maintenance", "on")
        client.wait_rows(30, DEADLINE_S)
        world.lab.power_off("db1")
        wait_until(lambda: orders.members("db3").get("db1", {}).get("state") == "down", DEADLINE_S, "db1 is down")
        command(world, "maintenance", "off")
        orders.wait_healthy(1, but="db1")


def _promote_after_manual_start(world, orders):
    """A manually started primary commits alone and loses power. Returns the replica that is promoted."""
    command(world, "maintenance", "on")
    pg_ctl(world, "db1", DATA, "stop")
    wait_stopped(world, "orders@db1")
    pg_ctl(world, "db1", DATA, "-o '-k /tmp -p 5499 -c synchronous_standby_names=' start")
    world.in_node("db1", "runuser -u postgres -- psql -h /tmp -p 5499 -c 'CREATE TABLE manual AS SELECT 1'")
    wait_until(lambda: not any(one["synchronized"] for one in orders.members("db3").values()), DEADLINE_S,
               "no replica is synchronized")
    world.lab.power_off("db1")
    wait_until(lambda: orders.members("db3").get("db1", {}).get("state") == "down", DEADLINE_S, "db1 is down")
    expect(world.cluster.attempt("db3", "maintenance", "off").rc == 1, "no replica is promoted automatically")
    expect("--lose" in follow_advice(world, "db3", "no-promotion"), "the loss has to be accepted")
    return orders.wait_healthy(1, but="db1")


def test_replicated_promotion_after_manual_start(world):
    """The former primary sets its data aside, and rejoins."""
    orders = Replicated(world, more=NO_QUARANTINE).begin()
    primary = _promote_after_manual_start(world, orders)
    world.lab.power_on("db1")
    world.cluster.wait_members(3)
    aside = set_aside.wait_set_aside(world.cluster, "orders@db1")
    expect(orders.wait_healthy() == primary, "the former primary is synchronized")
    expect(set_aside.query_postgresql(world, aside, "TABLE manual") == "1", "its commit is preserved")


def test_replicated_promotion_back_after_manual_start(world):
    """The former primary has no space for a second copy. It retains its data, and is promoted back."""
    orders = Replicated(world, more=NO_QUARANTINE).begin()
    with set_aside.no_space_for_a_copy(world, "db1"):
        primary = _promote_after_manual_start(world, orders)
        world.lab.power_on("db1")
        world.cluster.wait_members(3)
        wait_until(lambda: orders.members("db3")["db1"]["role"] == "kept", DEADLINE_S, "db1 retains its data")
    orders.run("offline", f"orders@{primary}", "--yes")
    loss = json.loads(orders.run("promote", "orders@db1", "--dry-run", "--json"))["lose"]
    orders.run("promote", "orders@db1", "--lose", loss)
    expect(orders.sql("TABLE manual").strip() == "1", "the retained commit is served")


def test_replicated_promotion_of_delayed_and_restored_members(world):
    def promote(node, former):
        orders.run("offline", f"orders@{former}", "--yes")
        loss = command(world, "promote", "orders", node, "--dry-run")["lose"]
        command(world, "promote", "orders", node, "--lose", loss)
    orders = Replicated(world).begin()
    world.cluster.apply(orders.yaml() + "    members: {db2: {promote: false}, db3: {delay: 1h}}\n", "db1", "--yes")
    for step in (f"cp -a {DATA} {DATA}.old", f"rm -r {DATA} && mv {DATA}.old {DATA}"):
        orders.run("online", "orders@db2")
        orders.run("offline", "orders@db2", "--yes")
        world.in_node("db2", step)
    orders.sql("CREATE TABLE t AS SELECT 1")
    refused = json.loads(world.cluster.attempt("db3", "promote", "orders", "db3", "--dry-run", "--json").out)
    expect(refused["error"]["code"] == "never-promoted", f"a delayed member is no switchover target: {refused}")
    promote("db3", "db1")
    expect(orders.sql("TABLE t").strip() == "1", "the delayed commit is applied")
    promote("db2", "db3")
    orders.sql("CREATE TABLE t ()")     # The restored data predates this table.
