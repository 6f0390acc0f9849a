"""Disks and their reservations: whose they are, and `holdfast validate --storage`, which tries them on the array."""

import json
import re
import threading

from support.answers import control, has_line, mentions
from support.world import INSTANCES, expect, wait_until

FAILED = 9
TRIAL_S = 150
STEPS = ("free", "register", "persist", "reserve", "conflict", "preempt", "fenced", "left")
STRANGE = "0xabcd000000000001"


def _device(world, name="msgbox"):
    return world.lab.device(INSTANCES[name]["lun"])


def _keys(world, node="db2"):
    """Registered keys, and the one that holds the disk."""
    def ask(what):
        """The first answer after somebody changed something is only that: a unit attention."""
        done = world.in_node(node, ["sg_persist", "--in", what, _device(world)], check=False)
        return done.rc == 0 and (re.findall(r"0x[0-9a-f]{9,}", done.out),)
    found = [wait_until(lambda w=what: ask(w), 30, f"{what} of the disk")[0]
             for what in ("--read-keys", "--read-reservation")]
    return sorted(found[0]), found[1]


def _try(world, node="db2", *more):
    done = world.cluster.attempt(node, "validate", "--storage", "--json", "--only", "storage", *more,
                                 timeout=TRIAL_S)
    expect(done.rc in (0, FAILED), f"it ends with 0 or {FAILED}: {done}")
    answer = json.loads(done.out)
    return {c["id"].removeprefix("storage.try-"): c for c in answer["checks"]}


def _seen(checks, step, name, result):
    return [s for s in checks[step]["seen"] if name in s["text"] and s["result"] == result]


def _offline(world, name="msgbox"):
    """Its keys: the disk stays reserved for its last owner."""
    world.cluster.run("db1", "offline", name)
    wait_until(lambda: world.cluster.instance(name)["phase"] == "offline", 60, f"{name} offline")
    world.cluster.wait_settled()
    return _keys(world)


def test_storage_is_tried_from_all_nodes(world):
    """What is offline is tried, what is online is not, and its clients do not notice."""
    with world.rows("main"):
        before = _offline(world)
        expect(len(before[0]) == 1 and before[0] == before[1], f"reserved for its last owner: {before}")
        # A node that a busy machine holds up for seconds is told of, and is not what is tested.
        checks = wait_until(lambda: (c := _try(world)) and _seen(c, "fenced", "msgbox", "pass") and c,
                            3 * TRIAL_S, "a trial in which every node kept up")
        for step in STEPS:
            expect(_seen(checks, step, "msgbox", "pass"), f"{step} was seen to work: {checks[step]}")
            expect(not _seen(checks, step, "msgbox", "fail"), f"{step}: {checks[step]}")
            refused = _seen(checks, step, "main", "not-run")
            expect(refused and "holdfast offline main" in refused[0]["text"],
                   f"main is online, and what to do is said: {checks[step]}")
        expect(checks["storage.flush"]["result"] != "fail", f"{checks['storage.flush']}")
        expect(_keys(world) == before, f"the disk is as it was: {before} {_keys(world)}")
    world.cluster.run("db1", "online", "msgbox")
    world.cluster.wait_online("msgbox", None, 60)


def test_storage_of_others_is_left_alone(world):
    """A disk that a node has mounted by hand, and one with the key of another cluster."""
    before = _offline(world)
    device, at = _device(world), "/mnt/by-hand"
    world.in_node("db3", f"mkdir -p {at} && mount -o ro,noload {device} {at}")
    checks = _try(world)
    world.in_node("db3", ["umount", at])
    for step in STEPS:
        expect(any(mentions(s["text"], "db3", device) for s in _seen(checks, step, "msgbox", "not-run")),
               f"db3 has it mounted: {checks[step]}")
    world.in_node("db3", ["sg_persist", "--out", "--register", f"--param-sark={STRANGE}", device])
    try:
        checks, after = _try(world), _keys(world)
    finally:
        world.in_node("db3", ["sg_persist", "--out", "--register", f"--param-rk={STRANGE}",
                              "--param-sark=0", device])
    expect(STRANGE in _seen(checks, "free", "msgbox", "fail")[0]["text"],
           f"a strange key is a fault, and named: {checks['free']}")
    expect(not _seen(checks, "reserve", "msgbox", "pass"), "nothing was reserved")
    expect(after == (sorted([*before[0], STRANGE]), before[1]),
           f"nothing was touched: {before} {after}")


def _wait_for_a_registration(world):
    """In the node, for a trial is short. The array counts what it registers, so none is missed."""
    ask = f"sg_persist --in --read-keys {_device(world)}"
    world.in_node("db2", ["timeout", "60", "sh", "-c",
                          f'was=$({ask}); while now=$({ask}); [ "$now" = "$was" ]; do :; done'], timeout=70)


def _lose_in_the_middle(world, victim):
    """Cuts the power of a node during a trial; the keys before, and after the others are done."""
    before, seen = _offline(world), {}
    trial = threading.Thread(target=lambda: seen.update(_try(world, "db2")))
    trial.start()
    try:
        _wait_for_a_registration(world)
        world.lab.power_off(victim)
    finally:
        trial.join()
    expect(seen, "the trial has ended, and says what was seen")
    wait_until(lambda: len(_keys(world)[0]) == 1, 60, "the keys of the trial are gone")
    after = _keys(world)
    world.lab.power_on(victim)
    world.cluster.wait_members(3, 90)
    world.cluster.run("db2", "online", "msgbox")
    world.cluster.wait_online("msgbox", None, 60)
    return before, after


def test_storage_trial_outlives_a_node(world):
    before, after = _lose_in_the_middle(world, "db3")
    expect(before == after, f"the disk is as it was: {before} {after}")


def test_storage_trial_outlives_the_last_owner(world):
    """Somebody keeps the disk for it, with a key of the same generation: nobody older may write."""
    before, after = _lose_in_the_middle(world, "db1")
    expect(after[0] == after[1] and after[0][0][-8:] == before[0][0][-8:],
           f"it is still reserved: {before} {after}")


TWIN = """
  twin:
    engine: {type: ocf, agent: heartbeat/Dummy, settings: {state: /run/twin.state}}
    disks: [{device: /dev/twin, mount: /srv/twin, type: ext4}]
    owners: {preferred: [db2, db3, db1]}
    failure: {failovers: unlimited, restarts: unlimited}
"""


def _refused_the_disk(world, name, owner):
    """No node could start it, and who has the disk is said."""
    wait_until(lambda: world.cluster.instance(name)["phase"] in ("failed", "stranded"), 60, f"{name} fails")
    wait_until(lambda: mentions(world.cluster.why(name)["detail"] or "", owner, "cluster.yaml", "/dev/twin"), 60,
               "and whose the disk is, is told")


def test_one_disk_of_two_instances(world):
    """Under a second name it is refused; with --force the two do not take it from each other."""
    for node in world.lab.nodes:
        node.run(["sh", "-c", f"ln -sf $(readlink -f {_device(world)}) /dev/twin"])
    world.node("db1").put(world.yaml + TWIN, "/root/cluster.yaml")
    refused = world.cluster.attempt("db1", "apply", "/root/cluster.yaml")
    expect(refused.rc == 1 and has_line(refused.err, "db1", _device(world), "msgbox", "/dev/twin")
           and world.cluster.instance("twin") is None, f"it is refused, and nothing was changed: {refused}")
    before = world.cluster.instance("msgbox")["generation"]
    with world.rows("msgbox"):
        forced = world.cluster.attempt("db1", "apply", "--force", "--yes", "/root/cluster.yaml")
        expect(forced.rc == 0, f"who knows better may: {forced}")
        _refused_the_disk(world, "twin", "msgbox")
    expect(world.cluster.instance("msgbox")["generation"] == before, "msgbox had its disk all the time")
    world.cluster.run("db1", "offline", "msgbox")
    world.cluster.wait_phase("msgbox", "offline")
    tried = world.cluster.attempt("db1", "online", "twin")
    expect(tried.rc == 1 and has_line(tried.out + tried.err, "/dev/twin", "/srv/msgbox"),
           f"nor does it serve the other one's data while that is offline: {tried}")
    world.cluster.run("db1", "offline", "twin")
    world.cluster.wait_phase("twin", "offline")
    world.cluster.run("db1", "online", "msgbox")
    world.cluster.wait_online("msgbox")


def test_dry_run_refuses_other_fencing_while_it_runs(world):
    other = world.yaml + "fencing: [watchdog]\n"
    world.node("db1").put(other, "/root/other.yaml")
    dry, real = (world.cluster.attempt("db1", "apply", how, "/root/other.yaml") for how in ("--dry-run", "--yes"))
    expect(dry.rc == real.rc == 1 and "holdfast offline" in dry.err, f"as apply does: {dry} {real}")
    answer = control(world, "db1", {"verb": "apply", "text": other, "dry_run": True})
    expect(answer.get("error", {}).get("code") == "config-running", f"the instances must be offline: {answer}")
