"""Two of three nodes are destroyed, and the third is forced to go on. Then both wake after all, with their majority."""

import json
from pathlib import Path

from support.forced import join_as_new, wait_fenced, wait_no_quorum
from support.world import INSTANCES, expect, wait_until

PAGE = Path(__file__).resolve().parents[3] / "docs/how-to/retained-data.md"
CLUSTER = "forced"
LOST = ("db1", "db2")
WAIT_S = 120


def _documented():
    section = PAGE.read_text(encoding="utf-8").split("\n## Force quorum\n", 1)[1].split("\n##", 1)[0]
    lines = map(str.lstrip, section.splitlines())
    return [line[5:].split("  #")[0].strip() for line in lines if line.startswith("db3# ")]


def _keys(world):
    return [world.in_node("db3", f"sg_persist -n -k {world.lab.device(i['lun'])} | grep '^  *0x'").out.split()
            for i in INSTANCES.values()]


def _cut_off(world):
    for network in ("public", "private"):
        world.lab.cut("db3", network)


def _refused_while_they_write(world):
    """Only the network is gone: the others serve, and nothing but their heartbeats tells."""
    for node, instance in zip(LOST, INSTANCES.values()):      # what a journal still has, debugfs does not find
        world.in_node(node, f"fsfreeze -f {instance['mount']} && fsfreeze -u {instance['mount']}")
    _cut_off(world)
    wait_no_quorum(world, "db3")
    done = world.cluster.attempt("db3", "force-quorum", "--lost", "db1", "--lost", "db2", "--json")
    expect(done.rc == 1 and json.loads(done.out)["error"]["code"] == "node-writes", f"refused: {done}")


def _served_by_db3(world):
    for name in INSTANCES:
        world.cluster.wait_phase(name, "online", "db3", WAIT_S, node="db3")


def test_forced_quorum(world):
    with world.rows("msgbox") as clients:
        _refused_while_they_write(world)
        for node in LOST:
            world.lab.power_off(node)
        world.lab.heal("db3", "all")
        dry_run, *commands = _documented()
        answer = json.loads(world.in_node("db3", f"{dry_run} --json", timeout=WAIT_S).out)
        expect(answer["lost"] == list(LOST) and not answer["forced"], f"the dry run names the lost nodes: {answer}")
        expect("db1, db2" in world.in_node("db3", dry_run, timeout=WAIT_S).out, "so does its text")
        for command in commands:
            world.in_node("db3", command, timeout=WAIT_S)
        _served_by_db3(world)
        clients["msgbox"].wait_rows(50)
        forced = [r for r in world.cluster.ask("db3", "history")["records"] if r["kind"] == "force-quorum"]
        expect([r.get("by") for r in forced] == ["root"], f"history says who: {forced}")

        # They wake while the survivor is off: the disks alone tell them.
        world.lab.power_off("db3")
        for node in LOST:
            world.lab.power_on(node, wait=False)
        for node in LOST:
            wait_fenced(world, node)
        wait_until(lambda: world.in_node("db1", "corosync-quorumtool -s", check=False).rc == 0, WAIT_S,
                   "their corosync has a quorum")
        world.lab.power_on("db3")
        _served_by_db3(world)
        keys = _keys(world)
        expect(all(len(k) == 1 and int(k[0], 16) >> 32 & 0xffff == 3 for k in keys), f"db3's keys alone: {keys}")
        expect(not any(world.serves(node, name) for node in LOST for name in INSTANCES), "the lost ones hold nothing")
    for node in LOST:
        join_as_new(world, node, "db3")
    world.cluster.wait_members(3)
    world.cluster.run("db3", "move", "msgbox", "db1", "--yes")
    world.cluster.wait_online("msgbox", "db1")
