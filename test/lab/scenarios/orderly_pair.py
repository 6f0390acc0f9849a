"""Two nodes and a witness: one is rebooted in order, or both are switched off."""

from scenarios.orderly import BACK_S, ENDED_S, all_starts, all_stopped_cleanly, back, stopped_cleanly
from support.pair import all_on, wait_votes
from support.world import expect, wait_until, wall_ms

CLUSTER = "pair"


def test_reboot_of_one_of_two(world):
    """The other one has it all, without having had to take it."""
    before, boots = all_starts(world), world.node("db1").boots()
    wait_votes(world)
    with world.rows() as clients:
        since = wall_ms()
        world.in_node("db1", ["systemctl", "reboot"])
        wait_until(lambda: world.node("db1").state()["boots"] == boots + 1, ENDED_S, "db1 boots")
        all_on(world, "db2")
        print(f"  msgbox: {clients['msgbox'].wait_outage(since)['ms']} ms", flush=True)
        back(world, "db1")
    new = all_starts(world)["msgbox"]["db2"][len(before["msgbox"]["db2"]):]
    expect(new and stopped_cleanly(new[:1]), f"msgbox was handed over: {new}")


def test_both_switched_off(world):
    before = all_starts(world)
    wait_votes(world)
    for node in world.lab.nodes:
        world.in_node(node.name, ["systemctl", "poweroff"])
    for node in world.lab.nodes:
        wait_until(lambda n=node: n.state()["power"] == "off", ENDED_S, f"{node.name} is off")
    for node in world.lab.nodes:
        world.lab.power_on(node.name, wait=False)
    for node in world.lab.nodes:
        node.wait_ready(BACK_S)
    world.cluster.wait_members(2)
    all_stopped_cleanly(world, before)
    for node in world.lab.nodes:
        back(world, node.name)
