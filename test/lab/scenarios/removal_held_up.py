"""A node is removed while a remaining member cannot update its corosync.conf. No member may lose the others."""

import re
import time
from contextlib import contextmanager
from datetime import datetime

from support import faults
from support.answers import wait_warning
from support.world import expect, wait_until

from . import phrases

CLUSTER = "shrinking"
DEADLINE_S = 60
DIRECTORY = "/etc/corosync"
FOURTH = "  db4: {public: 10.77.0.14, private: 10.77.1.14}\nfencing:"
HELD_UP_S = 6           # less than the 10 s for which a removed node waits to be dropped
HELD_UP_LONG_S = 14


def _log(world, node, name):
    return world.in_node(node, ["cat", f"/var/log/{name}.log"]).out


def _reloads_since_removal(world, removed):
    """The previous removal can cause a last reload until just before this one."""
    line = next(line for line in _log(world, "db1", "holdfastd").splitlines() if f"{removed} left the cluster" in line)
    decided = datetime.fromisoformat(line[:23])
    times = re.findall(r"^(\w+ \d+ \S+) .*Config reload requested", _log(world, "db1", "corosync"), re.MULTILINE)
    expect(times, "the log has the earlier reloads")
    return [at for at in times if datetime.strptime(f"{decided.year} {at}", "%Y %b %d %H:%M:%S.%f") >= decided]


def _wait_reloads_since_join(world, each, change):
    """Every node requests one reload for each change of its file."""
    def requested():
        log = _log(world, "db1", "corosync").partition("Members[4]")[2]
        return all(log.count(f"Config reload requested by node {number}") >= each for number in range(1, 5))
    wait_until(requested, DEADLINE_S, f"each node has reloaded {change}")


def _votes(world, node):
    status = world.cluster.status(node)
    return status and (status["cluster"]["votes"], status["cluster"]["expected"])


@contextmanager
def _read_only(world, node):
    world.in_node(node, f"mount --bind -o ro {DIRECTORY} {DIRECTORY}")
    try:
        yield
    finally:
        world.in_node(node, f"umount {DIRECTORY}")


def _disk_hung(world, node):
    device = world.lab.device(1)
    world.in_node(node, f"mkfs.ext4 -q {device} && mount {device} /mnt && cp -a {DIRECTORY}/. /mnt && "
                        f"mount --bind /mnt {DIRECTORY}")
    return faults.disk_hung(world.lab, node, DIRECTORY)


def _remove(world, removed, remaining, fault, seconds):
    """The fault holds up the last of the remaining nodes."""
    before = {node: _log(world, node, "corosync") for node in remaining}
    with fault:
        world.cluster.run("db1", "node", "remove", removed, "--yes")
        wait_until(lambda: phrases.EXIT_AFTER_REMOVAL.replace("db3", removed) in _log(world, removed, "holdfastd"),
                   DEADLINE_S, f"{removed} knows that it was removed")
        time.sleep(seconds)         # the duration of the fault
        expect(not _reloads_since_removal(world, removed), f"Corosync does not reload while a member lists {removed}")
        expect(world.cluster.status("db1")["cluster"]["quorate"], "db1 keeps its quorum")
        wait_warning(world, "db1", "removal-waits", remaining[-1])
    votes = (len(remaining),) * 2
    wait_until(lambda: all(_votes(world, node) == votes for node in remaining), DEADLINE_S, f"{votes} votes")
    wait_until(lambda: not world.pid(removed, "corosync"), DEADLINE_S, f"{removed} has stopped its Corosync")
    for node in remaining:
        rings = re.findall(r"Members\[\d+\]: (.*)", _log(world, node, "corosync").removeprefix(before[node]))
        expect(rings and all({name[2:] for name in remaining} <= set(ring.split()) for ring in rings),
               f"every ring of {node} has all remaining nodes: {rings}")


def test_removal_waits_for_held_up_members(world):
    _wait_reloads_since_join(world, 1, "the vote of db4")
    world.cluster.apply(world.yaml.replace("fencing:", FOURTH))
    _wait_reloads_since_join(world, 2, "the new timings")
    _remove(world, "db4", ["db1", "db2", "db3"], faults.daemon_hung(world.lab, "db3"), HELD_UP_S)
    _remove(world, "db3", ["db1", "db2"], _disk_hung(world, "db2"), HELD_UP_S)
    _remove(world, "db2", ["db1"], _read_only(world, "db1"), HELD_UP_LONG_S)       # db1 needs the vote of db2
