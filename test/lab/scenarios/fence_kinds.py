"""Fences that are not a power switch alone: a storage port that is shut, and PREEMPT without ABORT."""

from support.answers import history_end, mentions, wait_no_warning, wait_record, wait_warning
from support.world import expect, wait_until, wall_ms

from .failures import LONG_WATCHDOG
from .fencing import OPTIONS, TAKEOVER_S, _agent, _fencing

PORTS = "/root/ports"
# The test is the switch: it reads what is wished, pulls the cable, and says so.
FABRIC = f"""#!/bin/sh
cd {PORTS} && eval "$(cat)"
case $action in
metadata) echo '<resource-agent name="fence_ports"><action name="on" automatic="1"/>
    <action name="off"/><action name="status"/></resource-agent>';;
status) test ! -e shut.$port || exit 2;;
off) echo off $port >> wished;;
on) echo on $port with $(grep -c msgbox /proc/mounts) mounts >> wished;;
esac
"""


def _wished(world, *nodes):
    return "".join(world.in_node(n, ["cat", f"{PORTS}/wished"]).out for n in nodes)


def test_assumption_02_fabric_agent(world):
    """The port of a frozen owner is shut, and stays so until that node has let go of the disk."""
    for node in world.lab.nodes:
        node.run(f"rm -rf {PORTS}; mkdir {PORTS}; touch {PORTS}/wished")
        node.put(FABRIC, f"{PORTS}/agent")
        node.run(["chmod", "700", f"{PORTS}/agent"])
    level = f"{{agent: {PORTS}/agent, options_file: {OPTIONS}}}"
    with _fencing(world, level, LONG_WATCHDOG), world.rows("msgbox") as clients:
        begun, since = history_end(world), wall_ms()
        world.lab.freeze("db1")
        try:
            wait_until(lambda: "off db1" in _wished(world, "db2", "db3"), TAKEOVER_S, "the port is to be shut")
            world.lab.cut("db1", "storage")
            for node in ("db2", "db3"):
                world.in_node(node, ["touch", f"{PORTS}/shut.db1"])
            world.cluster.wait_online("msgbox", "db3", TAKEOVER_S)
            clients["msgbox"].wait_outage(since)
            expect("on db1" not in _wished(world, "db2", "db3"), "nobody opens the port of a node that runs")
            wait_warning(world, "db2", "path-shut", node="db1")
            shut = wait_record(world, "db2", begun, "path-is-shut", node="db1")
            why = world.cluster.run("db2", "why", "msgbox")
            expect(mentions(why, shut["reason"]["text"]), f"why tells it: {why}")
            world.lab.thaw("db1")
            wait_until(lambda: "on db1" in _wished(world, "db1"), TAKEOVER_S, "db1 opens its port")
            expect("on db1 with 0 mounts" in _wished(world, "db1"), "it had cleaned up")
        finally:
            world.lab.heal("db1", "storage")
        world.cluster.wait_members(3, TAKEOVER_S)
        wait_no_warning(world, "db2", "path-shut")


def test_assumption_12_preempt_without_abort(world):
    """The disk carries its owner's key, and that is no fence: the old owner is switched off first."""
    with _fencing(world, "preempt, " + _agent()), world.rows("msgbox") as clients:
        expect("[preempt, {" in world.cluster.run("db2", "export"), "the setting is kept")
        begun, since = history_end(world), wall_ms()
        world.lab.freeze("db1")
        world.cluster.wait_online("msgbox", "db3", TAKEOVER_S)
        clients["msgbox"].wait_outage(since)
        wait_record(world, "db2", begun, "power-is-off", node="db1")
        timeline = world.cluster.why("msgbox")["timeline"]
        expect(any(e.get("preempted_key") for e in timeline), f"and its key was taken: {timeline}")
