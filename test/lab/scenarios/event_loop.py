"""The daemon keeps deciding and feeding its watchdog under load and when a local disk stalls."""

import os
import subprocess
from contextlib import contextmanager

from support.world import expect, wait_until

ALONE = ("hundred_new_instances_on_a_loaded_host",)
COUNT = 100
UNIT = "/etc/systemd/system/many@.service"
INSTANCE = "  many-{0}:\n    engine: {{type: service, unit: many@{0}.service}}\n    online: false\n"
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


def _uptime(world):
    return float(world.in_node("db1", "cat /proc/uptime").out.split()[0])


def _outlast_watchdog(world):
    until = _uptime(world) + 20
    wait_until(lambda: world.cluster.status("db1") and _uptime(world) > until, 120,
               "db1 answers for longer than its watchdog timeout")


def test_hundred_new_instances_on_a_loaded_host(world):
    """Every node inspects each new instance in a worker. The watchdog has its default timeout."""
    text = "timings: {token: 5s}\n" + world.yaml
    world.cluster.apply(text)
    for node in world.lab.nodes:
        node.put("[Service]\nExecStart=/usr/bin/sleep infinity\n", UNIT)
    before = _daemons(world)
    try:
        with _busy_processors():
            world.cluster.apply(text + "".join(map(INSTANCE.format, range(COUNT))))
            world.cluster.run("db1", "online", f"many-{COUNT - 1}", timeout=240)
            _outlast_watchdog(world)
        expect(_daemons(world) == before, "no node was reset and no daemon restarted")
        world.cluster.run("db1", "offline", f"many-{COUNT - 1}", "--yes")
    finally:
        world.cluster.apply(text)
        for node in world.lab.nodes:
            node.run(["rm", UNIT])


def test_stalled_write_of_corosync_conf(world):
    before = _daemons(world)
    world.in_node("db1", f"mkfs.ext4 -q -d {CONF} /run/conf.img 4M && mount -o loop /run/conf.img {CONF} "
                         f"&& fsfreeze -f {CONF}")
    try:
        world.cluster.apply("timings: {token: 1234ms}\n" + world.yaml, "db2")
        wait_until(lambda: world.in_node("db1", "pgrep -x -r D hf:task", check=False).out, 60, "the write stalls")
        world.cluster.run("db1", "move", "main", "db3", "--yes")
        _outlast_watchdog(world)
    finally:
        world.in_node("db1", f"fsfreeze -u {CONF}", check=False)
    wait_until(lambda: "token: 1234" in world.in_node("db1", f"cat {CONF}/corosync.conf").out, 60, "the write ends")
    world.in_node("db1", f"umount -l {CONF} && rm /run/conf.img")
    expect(_daemons(world) == before, "no node was reset and no daemon restarted")
