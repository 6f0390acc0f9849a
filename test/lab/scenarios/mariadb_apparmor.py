"""A replicated MariaDB instance on nodes that enforce an AppArmor profile for the server."""

import json
import re
import shutil
import unittest

from support import REPOSITORY
from support.client import MariadbClient
from support.cluster import YAML
from support.marks import ID
from support.replicated import ADDRESS, Replicated
from support.world import expect, wait_until

from .replicated_mariadb import ACCOUNT, ENGINE, MEMBERS, MORE

CLUSTER = "apparmor"
SLOW_S = 400
DATA = "/srv/link/orders"       # The rules must name the link's target, which has pattern characters.
BACKUPS, SCRATCH = "/mnt/backup", "/srv/spare"
LOCAL = "/etc/apparmor.d/local/mariadbd"
BOOT = """#!/bin/sh -e
mount -t securityfs securityfs /sys/kernel/security
apparmor_parser --replace /etc/apparmor.d/mariadbd
"""
COMMAND = re.compile(r"AppArmor profile mariadbd denies access to .*?\. Run: (.*)")


def _enforce(world):
    for node in map(world.node, MEMBERS):
        node.put_file(REPOSITORY / "test/lab/mariadbd.apparmor", "/etc/apparmor.d/mariadbd")
        node.put(BOOT, "/etc/lab/boot", 0o755)
        node.run("/etc/lab/boot", timeout=SLOW_S, check=True)
    for node in world.lab.nodes:
        node.run(f"getent passwd mysql || {{ groupadd -g {ID} mysql && useradd -u {ID} -g mysql -M mysql; }}; "
                 "install -d -o mysql -g mysql '/srv/real[1]/orders'; "
                 "ln -s 'real[1]' /srv/link; sync", check=True)


def _run_printed_commands(world, output):
    """Each line that starts with a node's name has a command for that node."""
    for node in MEMBERS:
        commands = COMMAND.findall("\n".join(line for line in output.splitlines() if f" {node}: " in line))
        expect(commands, f"a command for {node} is printed: {output}")
        for command in commands:
            world.in_node(node, f"{command} && sync", timeout=SLOW_S)


def _sql(world, node, statement):
    return world.in_node(node, ["mariadb", "--no-defaults", "-N", f"--socket=/run/holdfast/orders@{node}/mariadb.sock",
                                "-e", statement], timeout=SLOW_S).out


def _expect_confined(world):
    for node in MEMBERS:
        label = world.in_node(node, f"cat /proc/$(cat /run/holdfast/orders@{node}/*.pid)/attr/current").out
        expect(label.strip() == "mariadbd (enforce)", f"the server on {node} is confined: {label}")


def _create(world, yaml):
    world.node("db1").put(yaml, YAML)
    denied = world.in_node("db1", f"runuser -u mysql -- mariadbd --no-defaults --datadir={DATA} --bootstrap </dev/null",
                           check=False, timeout=SLOW_S)
    expect(denied.rc != 0 and "Permission denied" in denied.err, f"the profile denies the directory: {denied}")
    report = world.cluster.attempt("db1", "validate", YAML, "--only", "engine.needs", timeout=SLOW_S)
    expect(report.rc == 9 and COMMAND.search(report.out), f"validate names the profile: {report}")
    refused = world.cluster.attempt("db1", "create", "orders", YAML, timeout=SLOW_S)
    expect(refused.rc != 0 and not world.cluster.status()["instances"], f"nothing is created: {refused}")
    _run_printed_commands(world, refused.err)
    world.cluster.run("db1", "create", "orders", YAML, timeout=SLOW_S)


def _fail_over_and_rebuild(world, orders):
    first = orders.wait_healthy(deadline_s=SLOW_S)
    _sql(world, first, ACCOUNT)
    client = MariadbClient(world.lab, ADDRESS, world.folder)
    try:
        client.wait_rows(30, SLOW_S)
        world.lab.power_off(first)
        orders.wait_healthy(0, but=first, deadline_s=SLOW_S)
        client.wait_rows(30, SLOW_S)
    except BaseException:
        client.process.kill()
        raise
    found = client.finish()
    expect(found["lost"] == 0 and found["doubled"] == 0, f"no row is lost or doubled: {found}")
    world.lab.power_on(first)
    world.cluster.wait_members(3, SLOW_S)
    orders.wait_healthy(deadline_s=SLOW_S)
    world.cluster.run("db3", "recopy", f"orders@{first}", "--yes", timeout=SLOW_S)
    orders.wait_healthy(deadline_s=SLOW_S)
    _expect_confined(world)


def _restore(world, orders, yaml):
    """One node archives and restores, so the repository can be a local file system."""
    for node in world.lab.nodes:
        node.run(f"for d in {BACKUPS} {SCRATCH}; do mount --mkdir -t tmpfs -o mode=755 none $d; done", check=True)
    primary = orders.wait_healthy(deadline_s=SLOW_S)
    world.node("db1").put(f"{yaml}    backup: folder\nbackup: {{folder: {BACKUPS}}}\n"
                          f"marks: {{every: 24h, drill: 168h, scratch: {SCRATCH}}}\n", YAML)
    applied = world.cluster.attempt("db1", "apply", YAML, "--yes", timeout=SLOW_S)
    expect(applied.rc == 0 and "backup.restore_test.directory" in applied.err,
           f"apply warns about the scratch directory: {applied}")
    world.cluster.run(primary, "offline", f"orders@{next(node for node in MEMBERS if node != primary)}", "--yes",
                      timeout=SLOW_S)
    world.cluster.run(primary, "restart", "orders", timeout=SLOW_S)
    wait_until(lambda: world.cluster.status()["shipping"]["instances"][0]["base_ms"], SLOW_S, "a base backup")
    world.cluster.run(primary, "mark", "point", timeout=SLOW_S)

    def restore(name):
        return world.cluster.attempt(primary, "restore", "--to", "point", "--into", f"{SCRATCH}/{name}", timeout=SLOW_S)
    denied = restore("denied")
    expect(denied.rc != 0 and COMMAND.search(denied.out + denied.err), f"the restore names the profile: {denied}")
    _run_printed_commands(world, applied.err)
    expect((allowed := restore("allowed")).rc == 0, f"the restore works: {allowed}")
    report = json.loads(world.cluster.run("db3", "validate", "--only", "engine.needs", "--json", timeout=SLOW_S))
    expect(report["checks"][0]["result"] == "pass", f"nothing is denied any more: {report}")
    return primary


def _lose_the_rules(world, node):
    """For example, a package update enables the profile under an existing instance."""
    world.in_node(node, f"rm {LOCAL} && apparmor_parser -r /etc/apparmor.d/mariadbd", timeout=SLOW_S)
    world.cluster.attempt("db3", "online", f"orders@{node}", "--no-wait")
    wait_until(lambda: "AppArmor profile mariadbd" in json.dumps(world.cluster.status()), SLOW_S,
               "status names the profile as the cause of the failed start")


def test_mariadb_apparmor(world):
    if not shutil.which("apparmor_parser", path="/usr/sbin:/sbin"):
        raise unittest.SkipTest("install the package apparmor first")
    _enforce(world)
    orders = Replicated(world, more=MORE)
    yaml = re.sub(r"type: postgresql, data: [^}]*", f"type: {ENGINE}, data: {DATA}", orders.yaml())
    _create(world, yaml)
    _fail_over_and_rebuild(world, orders)
    primary = _restore(world, orders, yaml)
    _lose_the_rules(world, next(node for node in MEMBERS if node != primary))
