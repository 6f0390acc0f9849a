"""What is gone is replaced: a burnt computer by another one, at another address, too; a disk by another disk."""

import re
from pathlib import Path

from support.database import prepare
from support.replacing import type_in
from support.world import INSTANCES, expect, wait_until

from .free_disk import _documented as cleared

PAGE = Path(__file__).resolve().parents[3] / "docs/how-to/restore.md"
GROW_PAGE = PAGE.with_name("storage-layouts.md")
COUNTED_S = 60


def _names(world):
    return [n["name"] for n in world.cluster.status("db1")["nodes"] if n["state"] == "up"]


def _burn(world, node):
    world.lab.power_off(node)
    wait_until(lambda: node not in _names(world), COUNTED_S, f"{node} is down")


def _three_vote(world):
    def votes():
        cluster = world.cluster.status("db1")["cluster"]
        return cluster["votes"], cluster["expected"]
    world.cluster.wait_members(3)
    wait_until(lambda: votes() == (3, 3), COUNTED_S, "three votes again")


def _has_its_role(world):
    """The new db3 may do what the old one did, as soon as it has joined."""
    node = next(n for n in world.cluster.status("db1")["nodes"] if n["name"] == "db3")
    expect(node["role"] == "passive", f"it has its role back: {node}")


def _join_elsewhere(world):
    """The name of a node that is down, at another address: refused, for it may be rebooting. The answer is typed."""
    node, token = world.node("db3"), world.cluster.run("db1", "node", "add", "db3")
    public = node.address("public") + "3"
    world.lab.replace("db3")
    world.in_node("db3", f"ip addr add {public}/24 dev "
                  f"$(ip -o addr show to {node.address('public')} | awk '{{print $2}}')")
    join = f"holdfast join --node db3 --public {public} --private {node.address('private')}"
    refused = node.run(join, check=False, stdin=token.encode(), timeout=90)
    expect(refused.rc == 1 and "holdfast node remove db3" in refused.err, f"refused with what to do: {refused}")
    expect("db3" in [n["name"] for n in world.cluster.status("db1")["nodes"]], "nothing was removed")
    world.cluster.run("db1", *re.search(r"holdfast (node remove db3)", refused.err)[1].split())
    world.in_node("db3", f"echo '{token.strip()}' | {join}", timeout=90)


def test_burnt_node_is_replaced(world):
    with world.rows() as clients:
        _burn(world, "db3")
        _join_elsewhere(world)
        _three_vote(world)
        _has_its_role(world)
        _burn(world, "db3")
        type_in(world, "db3", "db1")
        _three_vote(world)
        _has_its_role(world)
        world.cluster.run("db1", "move", "msgbox", "db3")
        world.cluster.wait_online("msgbox", "db3")
        for client in clients.values():
            client.wait_rows(50)


def _restore(device):
    """What docs/how-to/restore.md says to type to put a directory back, on this disk."""
    block = PAGE.read_text(encoding="utf-8").split("## Replace files on the disk", 1)[1].split("```", 2)[1]
    lines = [line.removeprefix("# ").split("  #")[0].strip() for line in block.strip().splitlines()]
    return [line.replace("/dev/disk/by-id/wwn-...0001", device) for line in lines]


def _enlarge(world, device):
    """While it serves, as the page says; the disk has more room than its file system."""
    def blocks():
        return int(world.in_node("db1", "stat -f -c %b /srv/msgbox").out)
    before = blocks()
    for command in re.findall(r"`(echo 1 > /sys/block/[^`]*|resize2fs [^`]*)`", GROW_PAGE.read_text(encoding="utf-8")):
        world.in_node("db1", command.replace("DISK", "$(basename $(readlink -f DEVICE))").replace("DEVICE", device))
    expect(blocks() > before, "its file system has grown")


def test_disk_is_exchanged(world):
    """By one that another instance has had."""
    old, new = (world.lab.device(INSTANCES[name]["lun"]) for name in ("msgbox", "main"))
    without = re.sub(r"  main:\n(    .*\n)+", "", world.yaml)
    world.cluster.run("db1", "offline", "main")
    world.cluster.apply(without)
    for command in cleared(new):
        world.in_node("db1", command)
    with world.rows("msgbox") as clients:
        clients["msgbox"].wait_rows(50)
        world.in_node("db1", f"mkfs.ext4 -q -F -b 4096 {new} 512M")
        offline, mount, umount, online = _restore(new)
        world.in_node("db1", f"{offline} && {mount} && mount --mkdir {old} /mnt/old && cp -a /mnt/old/data /srv/msgbox "
                      f"&& umount /mnt/old && {umount}", timeout=90)
        world.cluster.apply(without.replace(old, new))
        world.in_node("db1", online)
        world.cluster.wait_online("msgbox", "db1")
        _enlarge(world, new)
        clients["msgbox"].wait_rows(50)
    world.cluster.run("db1", "offline", "msgbox")
    world.cluster.apply(without)
    prepare(world.node("db1"), new, "/srv/main")
    world.cluster.apply(world.yaml)
    for name in INSTANCES:
        world.cluster.run("db1", "online", name)
