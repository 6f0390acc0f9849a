"""What validate and status say of the nodes of a SQL Server that runs."""

import json

from support.answers import expect_refusal, findings, has_line, wait_no_warning, wait_warning
from support.world import expect, wait_until

from . import phrases
from .sqlserver_client import PASSWORD, SERVED_S
from .sqlserver_nodes import HOME, KEY, Instance

CLUSTER = "sqlserver"


def _validated(world):
    """(check, node) of what fails; and the checks that pass."""
    only = "engine.alike,engine.login,engine.durable,engine.settings,engine.files"
    checks = json.loads(world.cluster.attempt("db2", "validate", "--json", "--only", only).out)["checks"]
    failed = {(check["id"], seen["node"]) for check in checks for seen in check["seen"]
              if seen["result"] == "fail" and seen.get("node")}
    return failed, {check["id"] for check in checks if check["result"] == "pass"}


def _failed(world, sound=None):
    """Of the first answer in which something fails, or all of `sound` pass: a slow node leaves checks not run."""
    def judged():
        failed, passed = _validated(world)
        return (failed, passed) if failed or (sound and passed >= sound) else None
    return wait_until(judged, SERVED_S, f"validate passes {sound}" if sound else "validate finds a fault")


def _warns(world):
    return any(w["code"] == "file-missing" and (w["node"], w["instance"]) == ("db3", "orders") and KEY in w["text"]
               for w in world.cluster.status("db2")["warnings"])


def test_sqlserver_drill_and_slips(world):
    """The drill counts no rows, and says so; ours are all there. apply tells of slips before they matter."""
    orders = world.online(Instance(world, "orders"))
    old = orders.processes("db1")
    with orders.rows():
        done = world.cluster.attempt("db1", "drill", "--live", "orders", "--confirm", "orders", "--json", timeout=600)
    expect(done.rc == 0, f"the drill passes: {done.rc}\n{done.out}{done.err}")
    steps = json.loads(done.out)["scenarios"]
    expect([(s["verdict"], s["counted"], "lost" in s) for s in steps] == 5 * [("passed", False, False)], f"{steps}")
    expect(orders.wait_online() == "db1" and orders.processes("db1") != old, "it is home again")
    world.in_node("db1", ["sh", "-c", 'printf %s "$0" > /root/drill.json', done.out])
    world.cluster.run("db1", "drill", "--report", "/root/drill.json")

    text = world.cluster.attempt("db1", "export").out
    has = int(world.in_node("db1", "grep MemTotal /proc/meminfo").out.split()[1]) // 1024

    def apply(megabytes):
        more = "".join(f"  {name}:\n    address: 10.77.0.{n}\n    engine: {{type: sqlserver, data: /srv/{name}, "
                       f"settings: {{memory.memorylimitmb: {megabytes}}}}}\n    disks: [{{device: "
                       f"/dev/disk/by-id/{name}, mount: /srv/{name}}}]\n" for n, name in ((150, "one"), (151, "two")))
        world.in_node("db1", ["sh", "-c", 'printf %s "$0" > /root/slip.yaml',
                              text.replace("instances:\n", "instances:\n" + more)])
        return world.cluster.attempt("db1", "apply", "--dry-run", "/root/slip.yaml").err
    said = apply(has - 100)
    expect(has_line(said, "db2", f"{has} MiB", "one", "two"), said)


def test_sqlserver_another_machine_key(world):
    """It is known before the takeover that would show it."""
    orders = world.online(Instance(world, "orders"))
    failed, passed = _failed(world, {"engine.login", "engine.durable", "engine.settings", "engine.files"})
    expect(not failed, f"the nodes are sound: {failed}, {passed}")
    world.in_node("db3", f"cp -a {KEY} /root/machine-key; head -c 44 /dev/urandom > {KEY}")
    try:
        failed, _ = _failed(world)
        expect(failed == {("engine.alike", "db3")}, f"validate names the node: {failed}")
        wait_until(lambda: _warns(world), 2 * SERVED_S, "status says that db3 lacks the key")
    finally:
        world.in_node("db3", f"cp -a /root/machine-key {KEY}")
    wait_until(lambda: not _warns(world), 2 * SERVED_S, "and no more when it is back")
    expect(orders.wait_online() == "db1", "it has stayed")


def _apply(world, instance, *options):
    world.lab["db1"].put(f"{world.yaml}instances:\n{instance.yaml()}", "/root/next.yaml")
    done = world.cluster.attempt("db1", "apply", *options, "/root/next.yaml")
    return done.rc, done.err + done.out


def test_sqlserver_first_start_with_a_wrong_key(world):
    """The node that has it is blamed, and no other; a move is the cure."""
    orders = Instance(world, "orders")
    orders.make_disk()
    world.in_node("db1", f"cp -a {KEY} /root/machine-key; head -c 44 /dev/urandom > {KEY}")
    try:
        rc, said = _apply(world, orders)
        expect(rc == 0 and KEY in said, f"apply warns: {said}")
        orders.wait_online("db1")
        warning = wait_warning(world, "db2", "serves-in-part", KEY, "holdfast offline orders", node="db1")
        expect("sha256sum" not in warning["text"], f"no key is known to fit yet: {warning}")
        failed, _ = _failed(world)
        expect(failed == {("engine.alike", "db1")}, f"validate names the owner: {failed}")
        expect(not _warns(world), "db3 lacks nothing")
        world.cluster.run("db1", "move", "orders", "db3")
        orders.wait_online("db3")
        wait_warning(world, "db2", "file-missing", KEY, node="db1", instance="orders")
        wait_no_warning(world, "db2", "serves-in-part")
    finally:
        world.in_node("db1", f"cp -a /root/machine-key {KEY}")
    wait_no_warning(world, "db2", "file-missing", node="db1")


def _install(world, node, major):
    world.lab[node].put(f"#!/bin/sh\nprintf {major}.0.1000.1-1\n", "/root/dpkg-query.text")
    world.in_node(node, "cat /root/dpkg-query.text > /root/dpkg-query; chmod 755 /root/dpkg-query; "
                        "mountpoint -q /usr/bin/dpkg-query || mount --bind /root/dpkg-query /usr/bin/dpkg-query")


def test_sqlserver_new_major_version(world):
    """Not before it is stated; then node by node, as the manual says."""
    def stating(version, *options):
        ledger.more["engine"] = f"{{type: sqlserver, version: {version}, data: {ledger.data}, port: 1433}}"
        return _apply(world, ledger, *options)

    ledger = Instance(world, "ledger")
    ledger.make_disk()
    try:
        if not world.real:
            rc, said = stating(16)
            expect(rc == 1 and has_line(said, "16", "dpkg", "rpm"), f"no node could start that: {said}")
            del ledger.more["engine"]
        _install(world, "db1", 16)
        _install(world, "db2", 16)
        _install(world, "db3", 17)
        rc, said = _apply(world, ledger)
        expect(rc == 1 and has_line(said, "ledger", "engine.version"), f"apply wants a version: {said}")
        _install(world, "db3", 16)
        expect(_apply(world, ledger)[0] == 0, "with one version it needs none")
        ledger.wait_online("db1")
        _install(world, "db3", 17)
        for node in ("db2", "db1"):
            wait_warning(world, node, "file-missing", "16", "engine.version: 17", node="db3", instance="ledger")
        wait_until(lambda: world.cluster.instance("ledger", "db1")["could_not"], SERVED_S, "db3 is not eligible")
        expect_refusal(world, "db1", "move ledger db3", "node-unfit", "SQL Server 17")
        rc, said = stating(16)
        expect(rc == 0 and has_line(said, "db3", "ledger", "17"), f"16 may be stated: {said}")
        expect(stating(18)[0] == 1, "not one that no node has")
        said = stating(17, "--dry-run")[1]
        expect(phrases.FAILOVER_NEEDS_UPGRADE in said, f"no failover is promised: {said}")
        rc, said = stating(17)
        expect(rc == 0, f"and 17: {said}")
        wait_no_warning(world, "db1", "file-missing", node="db3")
        world.cluster.run("db1", "move", "ledger", "db3")
        ledger.wait_online("db3")
        wait_warning(world, "db2", "file-missing", "SQL Server 16", node="db1", instance="ledger")
        rc, said = stating(16)
        expect(rc == 1 and findings(world, "db1", "engine.data-version", "fail", "/root/next.yaml"),
               f"there is no way back: {said}")
        _install(world, "db1", 17)
        _install(world, "db2", 17)
        wait_no_warning(world, "db2", "file-missing")
        world.restore()
    finally:
        for node in world.lab.nodes:
            node.run(["umount", "/usr/bin/dpkg-query"], check=False)


def test_sqlserver_other_version_is_not_the_cause(world):
    """The node that could have run it fails; the one that is tried after it would convert the data."""
    sales = Instance(world, "sales", owners="db3, db1")
    sales.more["owners"] = "{preferred: [db3, db1], possible: [db3, db1]}"
    try:
        world.online(sales)
        _install(world, "db1", 17)
        world.cluster.run("db1", "offline", "sales", "--yes")
        world.in_node("db3", f"mv {KEY} /root/key.away")
        done = world.cluster.attempt("db1", "online", "sales", "--yes")
        why = json.loads(world.cluster.run("db1", "why", "sales", "--json"))
        expect(any(one["node"] == "db1" and "SQL Server 17" in one["text"] for one in why["failures"]),
               f"db1 was tried: {why}")
        expect(KEY in why["detail"], f"why leads with db3: {why}")
        expect(done.rc != 0 and KEY in done.err, f"and so does the command: {done}")
    finally:
        world.lab["db3"].run(["mv", "/root/key.away", KEY], check=False)
        world.lab["db1"].run(["umount", "/usr/bin/dpkg-query"], check=False)
    world.cluster.run("db1", "online", "sales", "--yes")
    sales.wait_online()
    wait_until(lambda: world.cluster.instance("sales", "db1")["next"], 2 * SERVED_S, "the other node could run it")
    wait_no_warning(world, "db2", "file-missing")


def test_sqlserver_login_spoiled_in_the_server(world):
    """A warning, and no more than that."""
    orders = world.online(Instance(world, "orders", health=f"{{timeout: {world.timeout_s}s}}"))
    old = orders.processes("db1")
    orders.ask("ALTER LOGIN holdfast DISABLE", user="sa")
    wait_warning(world, "db2", "engine-ailing", "account is disabled")
    orders.ask("ALTER LOGIN holdfast WITH PASSWORD = 'Another-one-2'; ALTER LOGIN holdfast ENABLE", user="sa")
    wait_warning(world, "db2", "engine-ailing", "18456", f"{HOME}/secrets/passwd", "holdfast validate --only engine")
    orders.ask(f"ALTER LOGIN holdfast WITH PASSWORD = '{PASSWORD}'", user="sa")
    wait_no_warning(world, "db2", "engine-ailing")
    expect(orders.processes("db1") == old, "it has served on")
