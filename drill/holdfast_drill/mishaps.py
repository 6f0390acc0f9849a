"""Ordinary mishaps: what goes wrong beside a database that serves, and what an administrator does about it.

    undo = fill_disk(world, "msgbox")

Nothing has failed yet after one of these, and `holdfast status` has the time to say what the next
failure would do. `undo` works whatever happened meanwhile: where the instance is not served any more its
disk is mounted by hand, as docs/how-to/restore.md says.
"""

import re
import subprocess
from collections.abc import Callable

from support.cluster import INSTANCES
from support.world import World, wait_until
from holdfast_lab import NodeGone
from holdfast_lab.lab import LabError

Undo = Callable[[], None]

GONE = (NodeGone, LabError, OSError, subprocess.SubprocessError)     # a node that does not answer now
SOON_S = 90
STOP_S = 120                    # an orderly stop of a node hands over first
FULL = "big"                    # the file that fills a file system
BACKUP, BY_HAND = "/mnt/backup", "/mnt/by-hand"
# Room is taken and nothing written: in ever smaller pieces, until nobody gets any more, root included.
FILL = """cd {folder} && for size in 256M 32M 4M 512K 32K 4K; do
n=0; while [ $n -lt 64 ] && fallocate -l $size {file}.$size.$n 2> /dev/null; do n=$((n + 1)); done; done; sync -f ."""
FEW = "cd {folder} && fallocate -l $(($(df --output=avail -B1 . | tail -1) - {left})) {file}.some; sync -f ."
SERVERS = "/usr/lib/postgresql/*/bin/postgres"
SLIP = "work_mem = lots  # typed in a hurry"


def device(world: World, name: str) -> str:
    return str(world.lab.device(INSTANCES[name]["lun"]))


def accepted(world: World, *argv: str) -> str:
    """What the command said, once a node took it: after a failure it may have to be given again."""
    def take() -> str | None:
        for node in world.cluster.members():
            try:
                done = world.cluster.attempt(node, *argv, timeout=60)
            except GONE:
                continue
            if done.rc == 0:
                return str(done.out) or " "
        return None
    return str(wait_until(take, SOON_S, f"holdfast {' '.join(argv)} is accepted"))


def owner(world: World, name: str) -> str:
    return str(wait_until(lambda: world.cluster.owner(name), SOON_S, f"an owner of {name}"))


def idle(world: World, name: str, node: str) -> str:
    """This node, or the next one, when it does not run the instance."""
    names = [n.name for n in world.lab.nodes]
    at = names.index(node)
    return node if owner(world, name) != node else names[(at + 1) % len(names)]


def on_its_disk(world: World, name: str, command: str) -> None:
    """In the folder of its file system: where it is served, else mounted by hand."""
    mount = INSTANCES[name]["mount"]
    here = f"mountpoint -q {mount} && cd {mount} && {command}"
    instance = wait_until(lambda: world.cluster.instance(name), SOON_S, f"what {name} does")
    if instance["phase"] == "online" and world.in_node(instance["owner"], here, check=False).rc == 0:
        return
    said = accepted(world, "offline", name, "--yes")
    found = re.search(r"reserved for (\w+)", said)
    node = found[1] if found else str(instance["last_owner"])
    wait_until(lambda: node in world.cluster.members(), SOON_S, f"{node} has power")
    world.in_node(node, f"mkdir -p {mount} && mount {device(world, name)} {mount}")
    world.in_node(node, here)
    world.in_node(node, ["umount", mount])
    accepted(world, "online", name)


# -- Full disks

def fill_disk(world: World, name: str, left_mib: int = 0) -> Undo:
    """Of the database; with some room left it still serves."""
    mount = INSTANCES[name]["mount"]
    command = FEW.format(folder=mount, file=FULL, left=left_mib << 20) if left_mib else \
        FILL.format(folder=mount, file=FULL)
    world.in_node(owner(world, name), command, check=False, timeout=120)
    return lambda: on_its_disk(world, name, f"rm -f {FULL}.* && sync -f .")


def fill_var(world: World, node: str) -> Undo:
    world.in_node(node, FILL.format(folder="/var", file=FULL), check=False, timeout=120)

    def undo() -> None:
        world.in_node(node, f"rm -f /var/{FULL}.*; sync -f /var; systemctl start corosync; systemctl start holdfastd")
    return undo


# -- Slips

def slip(world: World, name: str) -> Undo:
    """In PostgreSQL's own file: nobody reads it before the next start."""
    file = f"{INSTANCES[name]['data']}/postgresql.conf"
    world.in_node(owner(world, name), f"echo '{SLIP}' >> {file}; sync -f {file}")
    return lambda: on_its_disk(world, name, f"sed -i '/^{SLIP}$/d' data/postgresql.conf && sync -f .")


# -- Disks that others have in hand, and disks that are gone

def mount_again(world: World, name: str) -> Undo:
    """A second mount of its file system where it runs, for a backup."""
    node, mount = owner(world, name), INSTANCES[name]["mount"]
    world.in_node(node, f"mkdir -p {BACKUP} && mount --bind {mount} {BACKUP}")
    return lambda: _unmount(world, node, BACKUP)


def mount_elsewhere(world: World, name: str, node: str) -> Undo:
    """To look at something, on a node that does not run it."""
    world.in_node(node, f"mkdir -p {BY_HAND} && mount -o ro,noload {device(world, name)} {BY_HAND}")
    return lambda: _unmount(world, node, BY_HAND)


def _unmount(world: World, node: str, place: str) -> None:
    """After a takeover or a power cut there is nothing any more."""
    world.in_node(node, f"if mountpoint -q {place}; then umount {place}; fi")


def paths_to(disk: str) -> str:
    """For a shell: the folder in /sys of each path to it."""
    return f"$(grep -l {disk.rpartition('-0x')[2]} /sys/block/sd*/device/wwid | xargs dirname)"


def lose_disk(world: World, name: str, node: str) -> Undo:
    """As after a boot without the array."""
    disk = device(world, name)
    world.in_node(node, f"for d in {paths_to(disk)}; do echo 1 > $d/delete; done")

    def undo() -> None:
        again = f"iscsiadm -m session --rescan; sg_turs {disk}"      # after a boot there is no session yet
        wait_until(lambda: world.in_node(node, again, check=False).rc == 0, SOON_S, f"{node} sees the disk of {name}")
    return undo


# -- Servers that would not start there

def lose_server(world: World, node: str) -> Undo:
    """As where the package was taken away, or never installed; what runs goes on."""
    world.in_node(node, f"chmod a-x {SERVERS}; sync -f /usr")
    return lambda: world.in_node(node, f"chmod a+x {SERVERS}; sync -f /usr") and None


def damage_server(world: World, node: str) -> Undo:
    """Its program is there and ends at once, which no look sees beforehand."""
    world.in_node(node, f"for program in {SERVERS}; do mount --bind /bin/false $program; done")
    return lambda: world.in_node(node, f"umount {SERVERS}") and None


# -- Orderly stops

def stop_node(world: World, node: str) -> Undo:
    world.in_node(node, ["systemctl", "stop", "holdfastd"], timeout=STOP_S)
    return lambda: world.in_node(node, ["systemctl", "start", "holdfastd"]) and None


def reboot(world: World, node: str) -> Undo:
    """Begins it; it is over when the node takes part again."""
    boots = world.node(node).boots()
    world.in_node(node, ["systemctl", "reboot"])

    def undo() -> None:
        wait_until(lambda: world.node(node).state()["boots"] > boots, STOP_S, f"{node} boots")
        world.node(node).wait_ready(SOON_S)
    return undo
