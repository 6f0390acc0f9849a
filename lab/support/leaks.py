"""What faults leave behind in the nodes, measured against what there was before them.

    leaks = Leaks(world)                  # all is at home and quiet
    ...                                   # faults
    leaks.wait_none(30)                   # LeakFound says what, where, and how much more than before

Looked for: processes, zombies, open files and memory of each service's group, mounts, addresses,
control groups, files in /run, /tmp, /dev/shm and Holdfast's own folders, and registrations on the
shared disks of nodes that own nothing there. What belongs to an instance is right on its owner and
a leak anywhere else.
"""

import json
import re
import subprocess
from collections import Counter
from pathlib import Path

from .cluster import INSTANCES
from holdfast_lab import DeadlineMissed, NodeGone, wait_until

SCRIPT = Path(__file__).with_name("inventory.py").read_bytes()
SLICE = "holdfast.slice"
LOOK_S = 30

# How much more than the most of any node at the beginning is no leak: a few operations under way, and
# those that watch one more instance. At the beginning no node has more than one.
MORE = Counter(processes=4, fds=32, anon_kib=8 * 1024)
INSTANCE_MORE = Counter(processes=6, fds=48)
FILES_MORE = 4              # of one kind
FILES_MOST = {"/var/lib/holdfast/events/#": 64}     # one for each start of the daemon; it removes the oldest
SPARE, SPARES_MOST = "hf:spare", 8      # workers that wait for work: six, and those that just became free


class LeakFound(AssertionError):
    """Something was left behind."""


def instance_of(group):
    """Which instance a control group belongs to, if any."""
    parts = group.split("/")
    return parts[1] if parts[0] == SLICE and len(parts) > 1 else None


def kind_of(path):
    """Files whose names differ in numbers only are of one kind."""
    return re.sub(r"\d+", "#", re.sub(r"-[A-Za-z0-9]{6}(?=/|$)", "-#", path))


def groups(processes):
    """What the processes of each control group use together; of memory, what the largest has: what a child
    shares with its parent would count again for each."""
    found = {}
    for p in processes:
        if p["name"] == SPARE:
            continue
        use = found.setdefault(p["cgroup"], Counter())
        use.update(processes=1, fds=p["fds"])
        use["anon_kib"] = max(use["anon_kib"], p["anon_kib"])
    return found


def baseline(inventories):
    """The most that any node had, without what belongs to an instance."""
    most = {"groups": {}, "files": Counter()}
    for inventory in inventories:
        for group, use in groups(inventory["processes"]).items():
            most["groups"][group] = most["groups"].get(group, Counter()) | use
        most["files"] |= Counter(map(kind_of, inventory["files"]))
    for part in ("mounts", "cgroups", "addresses"):
        most[part] = set().union(*(i[part] for i in inventories))
    return most


def _allowed(owned):
    return sum([INSTANCE_MORE] * (len(owned) - 1), MORE)


def _processes(base, inventory, owned):
    for group, use in groups(inventory["processes"]).items():
        name = instance_of(group)
        if name:
            if name not in owned:
                yield f"{use['processes']} processes of {name}, which runs elsewhere"
            continue
        known = base["groups"].get(group, Counter())
        for what, slack in _allowed(owned).items():
            if use[what] > known[what] + slack:
                yield f"{what} of {group or 'no group'}: {use[what]}, were {known[what]}"
    spares = sum(p["name"] == SPARE for p in inventory["processes"])
    if spares > SPARES_MOST:
        yield f"{spares} workers that wait for work"
    dead = [p["name"] for p in inventory["processes"] if p["state"] == "Z" and not
            instance_of(p["cgroup"])]            # an engine reaps its own
    if dead:
        yield f"zombies: {', '.join(dead)}"


def _places(base, inventory, owned):
    """Mounts, addresses and control groups: exactly those there were, and the owner's."""
    mine = {n: INSTANCES[n] for n in owned}
    for mount, count in Counter(inventory["mounts"]).items():
        if count > 1 and mount.startswith("/srv"):
            yield f"{mount} is mounted {count} times"
        if mount in {i["mount"] for i in INSTANCES.values()} - {i["mount"] for i in mine.values()} \
                or mount not in base["mounts"] | {i["mount"] for i in mine.values()}:
            yield f"mount {mount}"
    for address in inventory["addresses"]:
        plain = address.split()[1].split("/")[0]
        if plain in {i["address"] for i in INSTANCES.values()} - {i["address"] for i in mine.values()} \
                or address not in base["addresses"] and plain not in {i["address"] for i in mine.values()}:
            yield f"address {address}"
    for group in inventory["cgroups"]:      # one of an instance stays until its next start there, empty
        if not instance_of(group) and group not in base["cgroups"] | {SLICE}:
            yield f"control group {group}"


def _files(base, inventory):
    for kind, count in Counter(map(kind_of, inventory["files"])).items():
        if count > max(base["files"][kind] + FILES_MORE, FILES_MOST.get(kind, 0)):
            yield f"{count} files like {kind}, were {base['files'][kind]}"


def compare(base, inventory, owned):
    """Sentences about what one node has too much; it owns these instances."""
    return [*_processes(base, inventory, owned), *_places(base, inventory, owned),
            *_files(base, inventory)]


def registered(node, device):
    """Nodes that have a key on the disk, by the number in their keys (docs/how-to/fencing.md)."""
    out = ""
    for _ in range(2):                   # the first answer after a preempt is a unit attention
        done = node.run(["sg_persist", "-n", "-k", device], timeout=10, check=False)
        out = done.out
        if done.rc == 0:
            break
    return [(int(key, 16) >> 32) & 0xffff for key in re.findall(r"^\s+(0x[0-9a-f]+)\s*$", out, re.M)]


class Leaks:
    """Looks at all nodes of a world, now and later."""

    def __init__(self, world):
        self.world = world
        self.base = baseline([self._inventory(n) for n in world.lab.nodes])
        self.last = []

    def _inventory(self, node):
        return json.loads(node.run(["/usr/bin/python3", "-I", "-"], stdin=SCRIPT, timeout=LOOK_S).out)

    def look(self):
        """Sentences about what is too much, and where."""
        owners = {n: self.world.cluster.owner(n) for n in INSTANCES}
        found = [f"{name} has no owner at the moment" for name, owner in owners.items() if not owner]
        if found:
            return found
        for node in self.world.lab.nodes:
            owned = {n for n, owner in owners.items() if owner == node.name}
            found += [f"{node.name}: {what}" for what in compare(self.base, self._inventory(node), owned)]
        for name, owner in owners.items():
            keys = registered(self.world.lab[owner], self.world.lab.device(INSTANCES[name]["lun"]))
            if [f"db{k}" for k in keys] != [owner]:
                found.append(f"disk of {name}: registered are the nodes {keys}, its owner is {owner}")
        return found

    def _clean(self):
        try:
            self.last = self.look()
        except (NodeGone, OSError, ValueError, KeyError, subprocess.SubprocessError) as error:
            self.last = [f"a node cannot be looked at: {error}"]
        return not self.last

    def wait_none(self, deadline_s=LOOK_S):
        """What is cleaned up in time is no leak."""
        try:
            wait_until(self._clean, deadline_s, "nothing left behind")
        except DeadlineMissed:
            raise LeakFound("left behind: " + "; ".join(self.last)) from None
