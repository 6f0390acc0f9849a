"""Two of three nodes of a replicated instance are lost: the procedure of docs/how-to/retained-data.md."""

import json

from support.forced import wait_fenced, wait_no_quorum
from support.replicated import DEADLINE_S, Replicated
from support.world import expect, wait_until

from .remedy_steps import follow_advice, power_off_together, wait_warning
from .replicated_mariadb import _prepare, _sql

CLUSTER = "replicated"


def _force(world, survivor, lost):
    wait_no_quorum(world, survivor)
    options = [word for node in lost for word in ("--lost", node)]
    return json.loads(world.cluster.run(survivor, "force-quorum", *options, "--json"))


def _add_again(world, survivor, node):
    world.lab.power_on(node, wait=False)
    wait_fenced(world, node)
    token = world.cluster.run(survivor, "node", "add", node)
    world.cluster.run(node, "join", "--force", "--node", node, "--public", world.node(node).address("public"),
                      stdin=token)


def test_replicated_forced_quorum_on_a_replica(world):
    """The lost nodes have a commit that the survivor lacks, and retain it when they return."""
    orders, lost = Replicated(world).begin(), ("db1", "db2")
    orders.sql("CREATE TABLE t AS SELECT 1 AS n")
    wait_until(lambda: orders.sql("SELECT to_regclass('t')", "db3").strip(), DEADLINE_S, "db3 has the table")
    world.lab.cut("db3", "all")
    orders.sql("INSERT INTO t VALUES (2)")
    power_off_together(world, *lost)
    world.lab.heal("db3", "all")
    plan = _force(world, "db3", lost)
    wait_until(lambda: orders.members("db3")["db3"]["phase"] == "online", DEADLINE_S, "the replica runs")
    refused = world.cluster.attempt("db3", "promote", "orders", "db3")
    expect(refused.rc == 10, f"the loss has to be accepted: {refused}")
    online = world.cluster.attempt("db3", "online", "orders", "--json")
    expect(online.rc == 1 and json.loads(online.out)["error"]["code"] == "no-primary", f"online fails: {online}")
    expect(plan["replicated"] == [{"name": "orders", "primary": None, "survivors": ["db3"], "complete": []}],
           f"the preview promises no commit: {plan}")
    follow_advice(world, "db3", "no-primary")
    orders.sql("INSERT INTO t VALUES (3)")
    world.lab["db3"].put(world.cluster.run("db3", "export"), "/tmp/exported.yaml")
    for command in (["plan"], ["validate", "--only", "quorum"]):
        done = world.cluster.attempt("db3", *command, "/tmp/exported.yaml", "--json")
        expect(done.rc != 7 and json.loads(done.out), f"{command[0]} accepts the exported file: {done}")

    for node in lost:
        _add_again(world, "db3", node)
    world.cluster.apply(orders.yaml(), "db3", "--yes", "--no-wait")
    wait_until(lambda: [orders.members("db3").get(node, {}).get("role") for node in lost] == ["kept", "kept"],
               DEADLINE_S, "the returned nodes retain their data")
    orders.sql("INSERT INTO t VALUES (4)")
    for node in lost:
        orders.run("recopy", "orders", node, "--yes")
    expect(orders.wait_healthy() == "db3", "the instance has three members again")
    expect(orders.sql("TABLE t ORDER BY n").split() == ["1", "3", "4"], "only the accepted commit is lost")


def test_replicated_forced_quorum_on_the_primary(world):
    orders, lost = Replicated(world).begin(), ("db2", "db3")
    orders.sql("CREATE TABLE t AS SELECT 1 AS n")
    power_off_together(world, *lost)
    _force(world, "db1", lost)
    follow_advice(world, "db1", "copy-in-doubt")
    orders.sql("INSERT INTO t VALUES (2)")
    for node in lost:
        _add_again(world, "db1", node)
    world.cluster.apply(orders.yaml(), "db1", "--yes")
    expect(orders.wait_healthy(2) == "db1", "members that are merely older replicate again")


def test_replicated_forced_quorum_mariadb(world):
    orders, yaml = _prepare(world)
    world.cluster.apply(yaml, "db1", "--no-wait")
    primary = orders.wait_healthy()
    survivor, lost = "db2" if primary == "db1" else "db1", (primary, "db3")
    _sql(world, primary, "CREATE DATABASE d; CREATE TABLE d.t (n INT PRIMARY KEY); INSERT INTO d.t VALUES (1)")
    power_off_together(world, *lost)
    _force(world, survivor, lost)
    follow_advice(world, survivor, "no-primary")
    expect(_sql(world, survivor, "INSERT INTO d.t VALUES (2); SELECT n FROM d.t").out.split() == ["1", "2"],
           "the survivor has the commit and accepts writes")
    for node in lost:
        _add_again(world, survivor, node)
    world.cluster.apply(yaml, survivor, "--yes", "--no-wait")
    expect(orders.wait_healthy(1) == survivor, "the former primary replicates again")


def test_replicated_forced_quorum_without_a_member(world):
    """The survivor has no data. A lost node returns, and its member is promoted."""
    orders, lost = Replicated(world, more="    owners: {possible: [db1, db2]}\n").begin(), ("db1", "db2")
    orders.sql("CREATE TABLE t AS SELECT 1 AS n")
    power_off_together(world, *lost)
    _force(world, "db3", lost)
    expect("command" not in wait_warning(world, "db3", "no-primary"), "there is nothing to promote")
    for node in lost:
        _add_again(world, "db3", node)
    world.cluster.apply(orders.yaml(), "db3", "--yes", "--no-wait")
    follow_advice(world, "db3", "no-primary")
    expect(orders.sql("TABLE t").strip() == "1", "the returned data is served")
