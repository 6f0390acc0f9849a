"""Alerts and the advice of `status` agree with what happens to a replicated instance."""

import json
import time

from support import replica_faults
from support.replicated import DATA, DEADLINE_S, Replicated
from support.world import expect, wait_until
from support.writers import TABLE, Writers

from .remedy_steps import follow_advice, wait_warning

CLUSTER = "replicated"
NODES = ("db1", "db2", "db3")
COMMAND = "/usr/sbin/keep-alert"
KEPT = "/var/tmp/kept-alerts"


def _alerts(world, nodes):
    lines = [line for node in nodes for line in world.in_node(node, f"cat {KEPT}").out.split("\n")[:-1] if line]
    return [json.loads(line) for line in lines]


def test_replicated_promotion_alerts(world):
    """The primary's node also sends the alerts, and loses power while an incident is open."""
    for node in NODES:
        world.lab[node].put(f'#!/bin/sh\nprintf "%s\\n" "$(cat)" >> {KEPT}\n', COMMAND, 0o755)
        world.lab[node].run(f"install -m 666 /dev/null {KEPT}")
    orders = Replicated(world, more=f"alerts: {{command: {COMMAND}}}\n").begin()
    orders.sql(TABLE)
    with Writers(world.lab, 0.05) as writers:
        with replica_faults.frozen(world.lab, "db2"), replica_faults.frozen(world.lab, "db3"):
            wait_until(lambda: any(one["code"] == "commits-wait" for one in _alerts(world, NODES)), DEADLINE_S,
                       "the alert commits-wait")
        expect(orders.wait_healthy() == "db1", "the primary has not changed")
        writers.wait_commits()
        since, cut_ms = time.monotonic(), 1000 * time.time()
        world.lab.power_off("db1")
        new = writers.wait_commits(but="db1")
    alert = wait_until(lambda: next((one for one in _alerts(world, NODES[1:]) if one["promotions"]), None), DEADLINE_S,
                       "an alert about the promotion")
    promotion, why = alert["promotions"][0], world.cluster.ask(new, "why", "orders")
    print(f"  clients waited {writers.outage_ms(since)} ms, reported {promotion['outage_ms']} ms", flush=True)
    expect((promotion["from"], promotion["to"], promotion["reason"]) == ("db1", new, "node-lost"), f"{alert}")
    expect(promotion["outage_ms"] == why["outage_ms"], f"why has the same outage: {why}")
    steps = {step["kind"]: step["time_ms"] for step in why["timeline"]}
    expect(steps["silent"] - cut_ms < steps["noticed"] - steps["silent"], f"the outage includes detection: {why}")
    wait_until(lambda: any((one["code"], one["kind"]) == ("commits-wait", "over") for one in _alerts(world, NODES[1:])),
               DEADLINE_S, "the end of commits-wait")


def test_replicated_advice_works(world):
    """A drain avoids paused replay, blocked commits are released, and an empty member is not promoted."""
    orders = Replicated(world).begin()
    orders.sql("SELECT pg_wal_replay_pause()", "db2")
    orders.sql("CREATE TABLE t AS SELECT 1 AS n")
    wait_until(lambda: orders.members("db1")["db2"]["lag"].get("apply_paused"), DEADLINE_S, "replay is paused")
    world.cluster.run("db1", "drain", "db1", "--yes")
    expect(orders.primary() == "db3", "the drain chooses the other replica")
    orders.sql("CREATE TABLE confirmed_by_db2 ()")
    orders.run("resume", "db1")
    orders.wait_healthy()

    orders.run("offline", "orders@db2", "--yes")
    world.lab["db2"].run(f"rm -r {DATA}")
    orders.run("drain", "db2", "--yes")
    world.lab.power_off("db1")
    world.in_node("db3", wait_warning(world, "db3", "commits-wait", "command")["command"], timeout=DEADLINE_S)
    orders.sql("INSERT INTO t VALUES (2)")
    world.lab.power_on("db1")
    world.cluster.wait_members(3)
    orders.run("resume", "db2")
    world.lab.power_off("db3")
    wait_warning(world, "db1", "no-promotion")

    def refusal():
        return json.loads(world.cluster.attempt("db1", "promote", "orders@db2", "--json").out)["error"]["code"]
    wait_until(lambda: refusal() == "copy-not-made", DEADLINE_S, "db1 learns that db2 is empty, and refuses it")
    expect("orders@db1" in follow_advice(world, "db1", "no-promotion"), "the member with data is promoted")
    expect(orders.sql("TABLE t").split() == ["1"], "only the accepted commit is lost")
