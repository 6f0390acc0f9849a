"""A disk that is used in other ways than Holdfast mounted it: the instance moves, and comes back."""

import re
from pathlib import Path

from support.answers import expect_refusal, wait_no_warning, wait_warning
from support.world import INSTANCES, expect, wait_until

CLUSTER = "quick"
# It clears a reservation.
ON_KERNELS = ("disk_of_what_is_offline",)
PLACE, REAL = "/srv/msgbox", "/srv/databases"
TO_LINK = f"mkdir -p {REAL}; until ln -sT {REAL} {PLACE}; do rmdir {PLACE} || exit; done"    # a look makes it anew
TO_FOLDER = f"rm -f {PLACE}; mkdir -p {PLACE}"
# A backup's second mount, a container, and a file system below the mount point.
USERS = f"""set -e; mkdir -p /mnt/backup {PLACE}/scratch
mount --bind {REAL} /mnt/backup
unshare --mount --propagation private sleep 600 < /dev/null > /dev/null 2>&1 &
until [ "$(readlink /proc/$!/ns/mnt)" != "$(readlink /proc/self/ns/mnt)" ]; do :; done
mount -t tmpfs none {PLACE}/scratch
"""


def _device(world):
    return world.lab.device(INSTANCES["msgbox"]["lun"])


def _stop(world):
    return world.cluster.run("db2", "offline", "msgbox")


def _everywhere(world, command):
    for node in world.lab.nodes:
        world.in_node(node.name, command)


def _is_free(world, node):
    """In no mount table of any process, and nobody has it in hand."""
    number = f"$(lsblk -dno MAJ:MIN {_device(world)} | tr -d ' ')"
    look = f"! cat /proc/[0-9]*/mountinfo 2>/dev/null | grep -q \" {number} \""
    return world.in_node(node, look, check=False).rc == 0


def test_disk_behind_a_link(world):
    """Three moves, a restart of the daemon, and whatever else uses the disk: nothing is stranded."""
    world.allow_slow_restarts()
    _stop(world)
    _everywhere(world, TO_LINK)
    try:
        world.cluster.run("db2", "online", "msgbox")
        world.cluster.wait_online("msgbox", None, 60)
        with world.rows("msgbox") as clients:
            for target in ("db3", "db1", "db3", "db1"):
                world.cluster.run("db2", "move", "msgbox", target)
                world.cluster.wait_online("msgbox", target)
                clients["msgbox"].wait_rows(50)
                if target == "db1":
                    engine = world.cluster.postmaster("msgbox")
                    world.in_node("db1", ["systemctl", "restart", "holdfastd"])
                    world.cluster.wait_members(3, 60)
                    wait_until(lambda: world.cluster.instance("msgbox", "db1")["here"]["phase"] == "online", 60,
                               "the daemon has its instance again")
                    expect(world.cluster.postmaster("msgbox") == engine, "its restart touched no database")
                    world.in_node("db1", USERS)
                else:
                    expect(_is_free(world, "db1"), "nothing on db1 uses the disk any more")
    finally:
        _stop(world)
        _everywhere(world, TO_FOLDER)
    world.cluster.run("db2", "online", "msgbox")
    world.cluster.wait_online("msgbox", None, 60)


def test_disk_in_use_on_another_node(world):
    """Said before it matters, and nobody moves there."""
    with world.rows("msgbox"):
        world.in_node("db3", f"mkdir -p /mnt/by-hand && mount -o ro,noload {_device(world)} /mnt/by-hand")
        wait_warning(world, "db2", "disk-in-use", "umount /mnt/by-hand")
        node = next(n for n in world.cluster.ask("db2", "why", "msgbox")["nodes"] if n["node"] == "db3")
        expect(node["role"] == "not" and "/mnt/by-hand" in node["reason"]["text"], f"why says so: {node}")
        expect_refusal(world, "db2", "move msgbox db3", "disk-in-use", "/mnt/by-hand")
        expect(world.serves("db1", "msgbox"), "and db1 serves on")
        world.in_node("db3", ["umount", "/mnt/by-hand"])
        wait_no_warning(world, "db2", "disk-in-use")
        wait_until(lambda: not world.cluster.instance("msgbox", "db2")["could_not"], 60, "db3 is eligible again")
        world.cluster.run("db2", "move", "msgbox", "db3")
        world.cluster.wait_online("msgbox", "db3")


def _documented(device):
    """What docs/how-to/troubleshooting.md says to type to clear a reservation."""
    text = (Path(__file__).resolve().parents[3] / "docs/how-to/troubleshooting.md").read_text()
    block = text.split("## A disk has a foreign reservation", 1)[1].split("```", 2)[1]
    lines = [line.removeprefix("# ").split("  #")[0].strip() for line in block.strip().splitlines()]
    return [line.replace("/dev/disk/by-id/wwn-...0001", device) for line in lines if line.startswith("sg_")]


def test_disk_of_what_is_offline(world):
    """It stays reserved: offline and why say for whom, and what to type when that node is gone."""
    device, at = _device(world), "/mnt/by-hand"
    mount = f"mkdir -p {at} && mount {device} {at} && touch {at}/by-hand && umount {at}"
    said = _stop(world)
    expect("db1" in said.splitlines()[-1], f"offline says where the disk can be used: {said}")
    world.in_node("db1", mount)
    expect(world.in_node("db3", mount, check=False).rc != 0, "elsewhere it gives errors")
    world.lab.power_off("db1")
    hint = wait_until(lambda: (h := world.cluster.why("msgbox")["hint"]) and "sg_persist" in h and h, 60,
                      "why says that db1 is down")
    typed = re.findall(rf"sg_\w+ .*?{re.escape(device)}", hint)
    documented = _documented(device)
    expect([command.split(" || ")[0] for command in documented] == typed, f"why and docs agree: {typed} {documented}")
    for command in documented:
        done = world.in_node("db3", command, check=False)
        expect(done.rc == 0, f"as documented: {command}: {done}")
    world.in_node("db3", f"e2fsck -fp {device}; {mount}")
    world.cluster.run("db3", "online", "msgbox")
    world.cluster.wait_online("msgbox", None, 60)
    world.lab.power_on("db1")
    world.cluster.wait_members(3, 90)


def test_disk_under_repair(world):
    """It starts nowhere, and somebody mounts its disk to mend that: the next try waits until he has done."""
    at, conf = "/mnt/by-hand", "data/postgresql.conf"
    world.in_node("db1", f"echo 'shared_bufers = 1GB' >> {PLACE}/{conf}")
    world.cluster.attempt("db2", "move", "msgbox", "db3", "--force")
    wait_until(lambda: world.cluster.instance("msgbox")["phase"] in ("stranded", "failed"), 90, "msgbox is given up")
    node = world.cluster.instance("msgbox")["last_owner"]
    world.in_node(node, f"mkdir -p {at} && mount {_device(world)} {at}")
    try:
        wait_until(lambda: (why := world.cluster.ask("db2", "why", "msgbox"))["because"]["code"] == "repair" and
                   node in why["because"]["text"] and why["retry_ms"] <= why["time_ms"], 60,
                   f"msgbox waits for the repair on {node}, with no retry scheduled")
        refused = world.cluster.attempt("db2", "online", "msgbox")
        expect(refused.rc == 1 and f"umount {at}" in refused.err, f"and so does online: {refused}")
    finally:
        world.in_node(node, f"sed -i /shared_bufers/d {at}/{conf}; umount {at}")
    world.cluster.wait_online("msgbox", None, 60)
