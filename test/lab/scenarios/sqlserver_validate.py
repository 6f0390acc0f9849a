"""What validate and status say of the nodes of a SQL Server that runs."""

import json

from support.world import expect, wait_until

from .sqlserver_client import PASSWORD, SERVED_S
from .sqlserver_nodes import KEY, Instance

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
    return f"db3 lacks what orders needs of its node: {KEY}" in world.cluster.attempt("db2", "status", "--json").out


def test_sqlserver_drill_and_slips(world):
    """The drill counts no rows, and says so; ours are all there. apply tells of slips before they matter."""
    orders = world.online(Instance(world, "orders"))
    old = orders.processes("db1")
    with orders.rows():
        done = world.cluster.attempt("db1", "drill", "--live", "orders", "--confirm", "orders", "--json", timeout=600)
    expect(done.rc == 0 and "No rows are counted" in done.err, f"the drill passes: {done.rc}\n{done.out}{done.err}")
    steps = json.loads(done.out)["scenarios"]
    expect([(s["verdict"], s["counted"], "lost" in s) for s in steps] == 5 * [("passed", False, False)], f"{steps}")
    expect(orders.wait_online() == "db1" and orders.processes("db1") != old, "it is home again")
    world.in_node("db1", ["sh", "-c", 'printf %s "$0" > /root/drill.json', done.out])
    shown = world.cluster.attempt("db1", "drill", "--report", "/root/drill.json").out
    expect("no rows were counted" in shown and "none lost" not in shown, f"the report claims nothing: {shown}")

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
    expect(f"warning: db2: it has {has} MiB, and instances that may run here together" in said, said)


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


def _warnings(world):
    return "\n".join(f"{one['text']} {one.get('hint', '')}" for one in world.cluster.status("db2")["warnings"])


def _wait_said(world, words, said=True):
    wait_until(lambda: (words in _warnings(world)) == said, 2 * SERVED_S, f"status says {words}: {said}")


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
        expect(rc == 0 and "no server has shown yet which key fits" in said, f"apply warns: {said}")
        orders.wait_online("db1")
        _wait_said(world, "which one fits is not known")
        _wait_said(world, "Move it to a node")
        failed, _ = _failed(world)
        expect(failed == {("engine.alike", "db1")}, f"validate names the owner: {failed}")
        expect(not _warns(world), "db3 lacks nothing")
        world.cluster.run("db1", "move", "orders", "db3")
        orders.wait_online("db3")
        _wait_said(world, f"db1 lacks what orders needs of its node: {KEY}: it is not the one")
        _wait_said(world, "serves only in part", False)
    finally:
        world.in_node("db1", f"cp -a /root/machine-key {KEY}")
    _wait_said(world, "db1 lacks", False)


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
            expect(rc == 1 and "neither dpkg nor rpm" in said, f"no node could start that: {said}")
            del ledger.more["engine"]
        _install(world, "db1", 16)
        _install(world, "db2", 16)
        _install(world, "db3", 17)
        rc, said = _apply(world, ledger)
        expect(rc == 1 and "state which is meant" in said, f"apply wants a version: {said}")
        _install(world, "db3", 16)
        expect(_apply(world, ledger)[0] == 0, "with one version it needs none")
        ledger.wait_online("db1")
        _install(world, "db3", 17)
        _wait_said(world, "would convert the data of 16 for good")
        _wait_said(world, "db3 cannot start it")
        moved = world.cluster.attempt("db1", "move", "ledger", "db3")
        expect(moved.rc == 1 and "17 is installed" in moved.err, f"no move converts it, and it says why: {moved}")
        rc, said = stating(16)
        expect(rc == 0 and "db3: instance ledger: SQL Server is of version 17" in said, f"16 may be stated: {said}")
        expect(stating(18)[0] == 1, "not one that no node has")
        said = stating(17, "--dry-run")[1]
        expect("afterwards, but only once every possible owner has" in said, f"no failover is promised: {said}")
        rc, said = stating(17)
        expect(rc == 0, f"and 17: {said}")
        _wait_said(world, "db3 lacks", False)
        world.cluster.run("db1", "move", "ledger", "db3")
        ledger.wait_online("db3")
        _wait_said(world, "db1 lacks what ledger needs of its node: SQL Server 16 is installed")
        rc, said = stating(16)
        expect(rc == 1 and "is of version 17, the engine of 16" in said, f"there is no way back: {said}")
        _install(world, "db1", 17)
        _install(world, "db2", 17)
        _wait_said(world, "lacks", False)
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
        expect("would convert" in json.dumps(why["failures"]), f"db1 was tried: {why}")
        expect(KEY in why["detail"], f"why leads with db3: {why}")
        expect(done.rc != 0 and f"it said: {KEY}" in done.err, f"and so does the command: {done}")
    finally:
        world.lab["db3"].run(["mv", "/root/key.away", KEY], check=False)
        world.lab["db1"].run(["umount", "/usr/bin/dpkg-query"], check=False)
    world.cluster.run("db1", "online", "sales", "--yes")
    sales.wait_online()
    wait_until(lambda: world.cluster.instance("sales", "db1")["next"], 2 * SERVED_S, "the other node could run it")
    _wait_said(world, "lacks what", False)


def test_sqlserver_login_spoiled_in_the_server(world):
    """A warning, and no more than that."""
    orders = world.online(Instance(world, "orders", health=f"{{timeout: {world.timeout_s}s}}"))
    old = orders.processes("db1")
    orders.ask("ALTER LOGIN holdfast DISABLE", user="sa")
    _wait_said(world, "account is disabled")
    orders.ask("ALTER LOGIN holdfast WITH PASSWORD = 'Another-one-2'; ALTER LOGIN holdfast ENABLE", user="sa")
    _wait_said(world, "does not take the login and password")
    _wait_said(world, "holdfast validate --only engine tells the mend")
    orders.ask(f"ALTER LOGIN holdfast WITH PASSWORD = '{PASSWORD}'", user="sa")
    _wait_said(world, "refused", False)
    expect(orders.processes("db1") == old, "it has served on")
