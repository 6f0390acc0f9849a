"""The life of a cluster that the tutorial built on systemd nodes: power cut, reboot, cold start, patch and purge."""

import json
from contextlib import suppress

from holdfast_lab import NodeGone
from support import manual
from support.answers import history_end, records
from support.cluster import TOLERANT
from support.systemd_world import SLOW_S
from support.world import HOME, expect, wait_until

CLUSTER = "tutorial"
# The tutorial cuts the power with default timings. If another node stalls then, the cluster loses quorum.
ALONE = ("systemd_power_cut", "systemd_reboot", "systemd_cold_start_after_shutdown",
         "systemd_cold_start_with_late_disks", "systemd_patch", "systemd_purge")
NODES = ("db1", "db2", "db3")
PATCH_S = 1200
WARNING = 4
# A cold start waits daemon_grace for the last node. Nodes that share processors finish booting far apart.
UNEVEN_BOOTS = TOLERANT.replace("}", ", daemon_grace: 90s, watchdog: 120s}")
EXPORT = """mkdir /srv/backup; mount -t tmpfs backup /srv/backup
echo '/srv/backup 10.77.0.0/24(rw,fsid=0,no_root_squash,no_subtree_check)' >/etc/exports; systemctl start nfs-server"""
MOUNT = """mkdir /mnt/backup; echo '10.77.0.13:/ /mnt/backup nfs4 defaults 0 0' >/etc/fstab
systemctl daemon-reload; systemctl start /mnt/backup; : >/etc/fstab"""
# A local repository with the installed package under a higher version number.
PUBLISH = """mkdir /srv/repository; cd /srv/repository; dpkg-deb --raw-extract /root/holdfast_*.deb /tmp/package
sed -i '/^Version:/s/$/+patched/' /tmp/package/DEBIAN/control
dpkg-deb -Znone --build /tmp/package holdfast.deb; rm -r /tmp/package; apt-ftparchive packages . >Packages
echo 'deb [trusted=yes] file:/srv/repository ./' >/etc/apt/sources.list; touch /run/reboot-required"""
SLOW_UDEV = "/etc/udev/rules.d/10-slow.rules"
LATE_DISKS = """ACTION=="add", KERNEL=="sd*", \
PROGRAM="/bin/sh -c 'until [ -S /run/holdfast/control.sock ]; do sleep 1; done; sleep 15'"
"""
LEFTOVERS = """ls -d /etc/holdfast /var/lib/holdfast /var/log/holdfast /run/holdfast /etc/corosync/authkey* \
/etc/corosync/corosync.conf /run/systemd/system/*/holdfast.conf /usr/lib/systemd/system/corosync.service.d \
/sys/fs/cgroup/holdfast.slice 2>/dev/null || true
{ ip rule; ip route show table all; } | grep -e 5405 -e 'dev lo .* metric 100' || true
systemctl list-units --no-legend 'holdfast*'"""


def _wait_in_service(world):
    for node in world.lab.nodes:
        node.wait_ready(SLOW_S)
    world.cluster.wait_members(len(NODES), SLOW_S)
    wait_until(lambda: (status := world.cluster.status()) and not any(node["drained"] for node in status["nodes"]),
               SLOW_S, "no node is drained")


def _expect_clean_cold_start(world, since):
    for node in NODES:
        world.lab.power_on(node, wait=False)
    _wait_in_service(world)
    for name in HOME:
        world.cluster.wait_online(name, None, SLOW_S)
    missing = records(world, "db1", since, "disk-missing")
    expect(not missing, f"disks that are still appearing cause no failure: {missing}")


def test_systemd_power_cut(world):
    cursor = world.journal("db3", "-n 1")[0]["__CURSOR"]
    with world.rows():
        world.lab.power_off("db1")
        world.cluster.wait_online("msgbox", "db3")
        world.lab.power_on("db1")
        _wait_in_service(world)
    lines = world.journal("db3", f"-t holdfastd --after-cursor '{cursor}'")
    expect(any("db1" in line["MESSAGE"] and int(line["PRIORITY"]) <= WARNING for line in lines),
           f"the loss of db1 is logged as a warning: {[line['MESSAGE'] for line in lines]}")


def test_systemd_reboot(world):
    """The owner hands over its instance, and network file systems stay mounted until it has done so."""
    world.shell("db3", EXPORT)
    world.shell("db1", MOUNT)
    since, boots = history_end(world), world.node("db1").boots()
    with world.rows():
        world.shell("db1", "systemctl reboot")
        wait_until(lambda: world.node("db1").state()["boots"] > boots, SLOW_S, "db1 boots again")
        _wait_in_service(world)
    moves = [(one["instance"], one["reason"]["code"]) for one in records(world, "db2", since, kind="assign")]
    expect(moves[:1] == [("msgbox", "drained")], f"the reboot caused a switchover, not a failover: {moves}")
    daemon, mount = "holdfastd.service", "mnt-backup.mount"
    jobs = [line["UNIT"] for line in world.journal("db1", f"-b -1 JOB_TYPE=stop UNIT={daemon} UNIT={mount}")]
    expect(jobs[-4:] == [daemon, daemon, mount, mount], f"the unmount began after the stop: {jobs}")
    world.shell("db3", "systemctl stop nfs-server")


def test_systemd_cold_start_after_shutdown(world):
    world.cluster.apply(UNEVEN_BOOTS + world.yaml)
    since = history_end(world)
    with world.rows():
        world.on_all("systemctl poweroff")
        wait_until(lambda: not world.cluster.members(), SLOW_S, "all nodes are off")
        _expect_clean_cold_start(world, since)
    owners = {name: world.cluster.owner(name) for name in HOME}
    expect(owners == HOME, f"the instances start on their preferred owners: {owners}")


def test_systemd_cold_start_with_late_disks(world):
    """All nodes lose power. At the next boot, udev names the disks 15 s after holdfastd has started."""
    for node in world.lab.nodes:
        node.put(LATE_DISKS, SLOW_UDEV)
    world.on_all("sync")
    since = history_end(world)
    with world.rows():
        for node in NODES:
            world.lab.power_off(node)
        _expect_clean_cold_start(world, since)
    world.on_all(f"rm {SLOW_UDEV}")


def test_systemd_patch(world):
    def finished():
        for node in world.cluster.members():
            with suppress(NodeGone, ValueError, KeyError):
                run = json.loads(world.cluster.attempt(node, "patch", "status", "--json").out)
                if run["current"]:
                    return run["state"] != "running" and run
        return None

    world.on_all(PUBLISH)
    boots = [node.boots() for node in world.lab.nodes]
    with world.rows():
        world.cluster.run("db1", "patch", "start", "--yes", timeout=SLOW_S)
        run = wait_until(finished, PATCH_S, "the end of the patch run")
        expect(run["state"] == "done", f"the patch run succeeded: {run}")
    versions = world.on_all("dpkg-query --show holdfast")
    expect(all(version.endswith("+patched") for version in versions), f"every node has the new package: {versions}")
    expect([node.boots() - 1 for node in world.lab.nodes] == boots, "every node rebooted once")


def test_systemd_purge(world):
    """db1 follows the manual. db2 keeps Corosync installed. On db3, another cluster manager has taken over Corosync."""
    world.on_all("printf '[Service]\\nExecStart=/bin/sleep infinity\\n' >/etc/systemd/system/keys.service")
    world.cluster.apply(world.yaml.replace("    address: 10.77.0.101\n",
                                           "    address: 10.77.0.101\n    companions: [{unit: keys.service}]\n"))
    wait_until(lambda: world.pid("db1", "keys"), SLOW_S, "the companion runs")
    found = world.shell("db1", LEFTOVERS)
    expect(all(word in found for word in ("authkey", "keys.service.d", "5405", "metric 100")),
           f"before the purge: {found}")
    for name in HOME:
        world.cluster.run("db1", "offline", name)
    world.mixed = True      # the cluster cannot be restored
    disable, purge = (command.text for command in manual.commands("install.md", "Uninstall", {})[1:3])
    world.on_all(disable)
    world.shell("db1", f"{purge} -y")
    world.shell("db2", "dpkg --purge holdfast")
    world.shell("db3", "echo 'totem {}' >/etc/corosync/corosync.conf; dpkg --purge holdfast")
    found = world.on_all(LEFTOVERS)
    expect(found == ["", "", "/etc/corosync/authkey\n/etc/corosync/corosync.conf"], f"after the purge: {found}")
