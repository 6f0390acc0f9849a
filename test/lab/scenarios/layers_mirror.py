"""An LVM mirror loses a leg, and its volume group loses an empty physical volume."""

from support.answers import findings
from support.mirror import EMPTY_LUN, SECOND_LEG
from support.world import expect, wait_until

CLUSTER = "mirror"
SOON_S = 90


def _warning(world):
    status = wait_until(world.cluster.status, SOON_S, "a member that answers")
    return next((one for one in status["warnings"] if one["code"] == "volume-degraded"), None)


def _wait_degraded(world, owner):
    generation = world.cluster.instance("lvm")["generation"]
    wait_until(lambda: all("D" in legs for legs in world.legs(owner)), SOON_S, "the kernel drops the leg")
    wait_until(lambda: _warning(world) or world.cluster.instance("lvm")["phase"] != "online", SOON_S, "a warning")
    now = world.cluster.instance("lvm")
    expect((now["phase"], now["generation"]) == ("online", generation), f"the instance keeps running: {now['reason']}")
    world.wait_commits()


def _wait_repaired(world, owner):
    wait_until(lambda: world.legs(owner) == ["AA", "AA"], SOON_S, "the leg is resynchronized")
    wait_until(lambda: not _warning(world), SOON_S, "the warning ends")
    expect(world.is_reserved(owner, SECOND_LEG) and world.is_reserved(owner, EMPTY_LUN), "the LUNs are reserved")


def _wait_refused(world):
    def refused():
        now = world.cluster.instance("lvm")
        return now and now["phase"] in ("stranded", "failed") and not now["owner"]
    wait_until(refused, SOON_S, "no node starts the instance")


def test_mirror_runs_and_fails_over_on_one_leg(world):
    expect(findings(world, "db1", "storage.layers", "warning"), "validate says when a mirror needs an administrator")
    with world.load("lvm"):
        owner = world.cluster.owner("lvm")
        world.lab.power_off("array2")
        _wait_degraded(world, owner)
        world.shell(owner, "vgchange --addtag marks-the-luns-missing vg-lvm")
        world.lab.freeze(owner)
        world.wait_left(owner, "lvm")
        successor = world.cluster.owner("lvm")
        world.lab.thaw(owner)
        world.lab.power_on("array2")
        _wait_repaired(world, successor)


def test_mirror_never_starts_on_a_stale_leg(world):
    """The owner sees only the second leg, and the other nodes only the first."""
    owner = world.cluster.owner("lvm")
    others = [node.name for node in world.lab.nodes if node.name != owner]
    with world.load("lvm"):
        for node in others:
            world.hide(node, "array2")
        world.hide(owner, "array")
        _wait_degraded(world, owner)
        world.lab.freeze(owner)
        _wait_refused(world)
        for node in others:
            world.hide(node, "array2", False)
        world.wait_left(owner, "lvm")
        successor = world.cluster.owner("lvm")
        world.lab.thaw(owner)
        world.hide(owner, "array", False)
        _wait_repaired(world, successor)


def test_offline_names_the_node_with_the_reservation(world):
    """The failover target loses its disks before it can reserve them."""
    owner = world.cluster.owner("lvm")
    others = [node.name for node in world.lab.nodes if node.name != owner]
    world.lab.freeze(owner)
    for node in others:
        world.lab.cut(node, "disks")
    _wait_refused(world)
    world.cluster.run(others[0], "offline", "lvm", "--yes")
    print(f"  the last owner is {world.cluster.instance('lvm')['last_owner']}, and {owner} has the key", flush=True)
    wait_until(lambda: f"reserved for {owner}" in world.cluster.run(others[0], "why", "lvm"), SOON_S, "it is named")
    world.lab.thaw(owner)
    for node in others:
        world.lab.heal(node, "disks")
    world.cluster.wait_members(3, SOON_S)
    wait_until(lambda: world.cluster.attempt(others[0], "online", "lvm", "--no-wait").rc == 0, SOON_S,
               "a node reports that it has the disks again")


def test_mirror_that_loses_a_leg_with_its_owner(world):
    with world.load("lvm"):
        owner = world.cluster.owner("lvm")
        others = [node.name for node in world.lab.nodes if node.name != owner]
        for node in others:
            world.hide(node, "array2")
        world.lab.power_off(owner)
        world.lab.power_off("array2")
        _wait_refused(world)
        command = "vgreduce --removemissing --force vg-lvm"
        wait_until(lambda: command in (_warning(world) or {}).get("hint", ""), SOON_S, "status names the command")
        said = world.cluster.attempt(others[0], "offline", "lvm", "--yes").out
        world.shell(next(node for node in others if f"reserved for {node}" in said), command)
        world.cluster.run(others[0], "online", "lvm")
