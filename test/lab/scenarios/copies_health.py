"""Status, health checks, metrics and alerts agree about a primary and its replica."""

import json

from support.answers import mentions, wait_no_warning, wait_warning
from support.arrays import GRANT
from support.marks import FOLDER, Shipped
from support.metrics import Metrics
from support.web import fetch, start_web
from support.world import expect, wait_until

from .copies_family import SOON_S, Family

CLUSTER = "native"
NODES = ("db1", "db2", "db3")
ALERTS = "/var/tmp/alerts.jsonl"
WANTS = "/etc/systemd/system/multi-user.target.wants"


def _wait_verdict(world, severity, code):
    level = ("ok", "warning", "critical").index(severity)

    def agree():
        done = world.cluster.attempt("db3", "status", "--check")
        health = world.cluster.status("db3")["health"]
        return ((health["severity"], health["code"], done.rc) == (severity, code, min(level, 1)) and
                (not level or f"health {severity}" in done.out) and
                not health["checking"] and fetch(world.lab, "db3", "/health").status == (200, 200, 503)[level] and
                Metrics(fetch(world.lab, "db3", "/metrics").text).value("health") == level)
    wait_until(agree, SOON_S, f"all interfaces report {severity} {code}")


def _wait_readers(world, *nodes):
    path = "/instances/orders/replica?lag=1min&lag=1GB"
    wait_until(lambda: nodes == tuple(node for node in NODES if fetch(world.lab, node, path).status == 200), SOON_S,
               f"readers go to {nodes}")


def _base_ms(world):
    return world.cluster.status("db3")["shipping"]["instances"][0]["base_ms"] or 0


def _alerts(world):
    return [json.loads(line) for node in NODES for line in world.in_node(node, ["cat", ALERTS]).out.splitlines()]


def test_one_verdict_in_all_interfaces(world):
    family = Family(world).begin().load_module()
    family.sql(GRANT)
    start_web(world.lab)
    _wait_verdict(world, "ok", None)
    _wait_readers(world, "db2")

    family.signal_copy("orders-copy", "STOP")
    _wait_verdict(world, "critical", "commits-wait")
    _wait_readers(world)
    expect(fetch(world.lab, "db2", "/instances/orders-copy/health").status == 503, "a cut-off replica is not healthy")
    family.signal_copy("orders-copy", "CONT")

    for value, severity, code in (("on", "critical", "commits-blocked"), ("off", "ok", None)):
        family.sql(f"ALTER SYSTEM SET default_transaction_read_only = {value}")
        family.sql("SELECT pg_reload_conf()")
        _wait_verdict(world, severity, code)

    # The lab's systemctl does not create the link that enables a unit.
    world.in_node("db1", f"mkdir -p {WANTS} && touch {WANTS}/holdfast-web.service && systemctl stop holdfast-web")
    wait_warning(world, "db3", "web-down", node="db1")
    world.in_node("db1", "systemctl start holdfast-web")
    wait_no_warning(world, "db3", "web-down")


def test_switchover_is_quiet_and_a_lost_disk_is_a_failover(world):
    family = Family(world).begin()
    for node in world.lab.nodes:
        node.put(f"#!/bin/sh\ncat >> {ALERTS}\n", "/usr/sbin/page-dba", 0o755)
        node.run(f"mkdir -p -m 1777 /var/tmp && install -o nobody /dev/null {ALERTS}")
    backups = Shipped(world)
    backups.mount()
    family.more = ("    ship: folder\n", "")
    text = f"shipping: {{folder: {FOLDER}}}\n" + family.yaml()
    world.cluster.apply(text)
    for verb in ("offline", "online"):      # archiving begins at the next start
        for name in family.members:
            family.run(verb, name, "--yes")
    family.wait_safe("orders-copy")
    before = wait_until(lambda: _base_ms(world), SOON_S, "the first base backup")
    start_web(world.lab)
    _wait_verdict(world, "ok", None)
    world.cluster.apply("alerts: {command: /usr/sbin/page-dba}\n" + text)
    family.run("promote", "orders-copy")
    family.wait_safe("orders")
    _wait_readers(world, "db1")
    wait_until(lambda: _base_ms(world) > before, SOON_S, "a base backup of the new primary")
    _wait_verdict(world, "ok", None)
    expect(_alerts(world) == [], f"a switchover raises no alert: {_alerts(world)}")

    world.lab.destroy(family.lun("orders-copy"))
    family.wait_leads("orders")
    alert = wait_until(lambda: next((one for one in _alerts(world) if "orders" in one["instances"]), None), SOON_S,
                       "the promotion raises an alert")
    expect(mentions(alert["title"].split(";")[0], "orders-copy", "db2", "disk"), "the alert leads with the cause")
    logs = [line for line in alert["todo"] if "journalctl -u holdfastd" in line or "/var/log" in line]
    expect(logs and all("db2" in line for line in logs), f"the log is on the former primary's node: {logs}")
    metrics = Metrics(fetch(world.lab, "db3", "/metrics").text)
    expect(metrics.value("instance_failovers_total", name="orders", reason="promoted") == 1, "it counts as a failover")
    expect(list(metrics.by("instance_last_outage_seconds", "planned", name="orders")) == ["false"], "it was unplanned")
