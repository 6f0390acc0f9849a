"""The daemon keeps deciding and feeding its watchdog under load and when a local disk stalls."""

import os
import subprocess
from contextlib import contextmanager

from support.world import expect, wait_until

ALONE = ("hundred_new_instances_on_a_loaded_host",)
COUNT = 100
UNITS = "/etc/systemd/system/many-"
DISK = "/dev/disk/by-id/wwn-0x6001405a11ce00000000000000000001"
INSTANCE = "  many-{0}:\n    engine: {{type: service, unit: many-{0}.service}}\n"
CONF = "/etc/corosync"


@contextmanager
def _busy_processors():
    burners = [subprocess.Popen(["sha1sum", "/dev/zero"]) for _ in os.sched_getaffinity(0)]
    try:
        yield
    finally:
        for burner in burners:
            burner.kill()
            burner.wait()


def _daemons(world):
    return [(node.boots(), world.pid(node.name, "holdfastd")) for node in world.lab.nodes]


def _online(world):
    return sum(one["phase"] == "online" for one in world.cluster.status("db1")["instances"] if "many-" in one["name"])


def _uptime(world):
    return float(world.in_node("db1", "cat /proc/uptime").out.split()[0])


def _outlast_watchdog(world):
    until = _uptime(world) + 20
    wait_until(lambda: world.cluster.status("db1") and _uptime(world) > until, 120,
               "db1 answers for longer than its watchdog timeout")


def test_hundred_new_instances_on_a_loaded_host(world):
    """Every node inspects each new instance, and one starts it. The watchdog has its default timeout."""
    text = "timings: {token: 5s}\n" + world.yaml
    world.cluster.apply(text)
    for node in world.lab.nodes:
        world.in_node(node.name, f"for n in $(seq 0 {COUNT - 1}); do "
                                 f"printf '[Service]\\nExecStart=/usr/bin/sleep infinity\\n' >{UNITS}$n.service; done")
    before = _daemons(world)
    with _busy_processors():
        world.cluster.apply(text + "".join(map(INSTANCE.format, range(COUNT))))
        wait_until(lambda: _online(world) == COUNT, 300, "all new instances are online")
        _outlast_watchdog(world)
    expect(_daemons(world) == before, "no node was reset and no daemon restarted")
    for number in range(COUNT):
        world.cluster.run("db1", "offline", f"many-{number}", "--yes")
    world.cluster.apply(text)
    for node in world.lab.nodes:
        world.in_node(node.name, f"rm {UNITS}*")


def test_stalled_write_of_corosync_conf(world):
    before = _daemons(world)
    world.cluster.run("db1", "offline", "msgbox", "--yes")      # Its disk provides a file system that can be frozen.
    world.in_node("db1", f"mount {DISK} /mnt && cp -a {CONF} /mnt/conf && mount --bind /mnt/conf {CONF} "
                         f"&& fsfreeze -f {CONF}")
    try:
        world.cluster.apply("timings: {token: 1234ms}\n" + world.yaml, "db2")
        wait_until(lambda: world.in_node("db1", "pgrep -x -r D hf:task", check=False).out, 60, "the write stalls")
        world.cluster.run("db1", "move", "main", "db3", "--yes")
        _outlast_watchdog(world)
    finally:
        world.in_node("db1", f"fsfreeze -u {CONF}", check=False)
    wait_until(lambda: "token: 1234" in world.in_node("db1", f"cat {CONF}/corosync.conf").out, 60, "the write ends")
    world.in_node("db1", f"umount -l {CONF} && rm -r /mnt/conf && umount /mnt")
    expect(_daemons(world) == before, "no node was reset and no daemon restarted")
