"""Every node has two paths to the array, with udev and multipathd."""

import json
import re
import time

from support import paths
from support.answers import findings, has_line, records, wait_warning
from support.world import INSTANCES, expect, wait_until

from . import phrases

CLUSTER = "paths"           # of these scenarios; see test/lab/run
SOON_S = 60
FAILOVER_S = 10
SECOND = "10.77.3.2:3260"


def _device(world):
    return world.lab.device(INSTANCES["msgbox"]["lun"])


def _keys(world):
    def ask():
        done = world.in_node("db2", ["sg_persist", "--in", "--read-keys", _device(world)], check=False)
        return done.rc == 0 and (re.findall(r"0x[0-9a-f]{9,}", done.out),)
    return wait_until(ask, SOON_S, "the keys of the disk")[0]


def _one_key_twice(world):
    """A slow path is registered after the disk was taken, and with a provisional key first."""
    keys = _keys(world)
    return len(keys) == 2 and keys[0] == keys[1] and keys


def _validate_warns(world, asked, pattern):
    """Wait for a storage.paths warning about db1. Validate skips a node that answers too slowly."""
    wait_until(lambda: any(seen["node"] == "db1" and re.search(pattern, seen["text"])
                           for seen in findings(world, asked, "storage.paths", "warning")), SOON_S,
               f"validate warns about the paths of db1: {pattern}")


def _paths(world, node):
    """Of the disk of msgbox, each A(ctive) or F(ailed)."""
    status = world.in_node(node, ["dmsetup", "status", _device(world)]).out
    return "".join(sorted(re.findall(r"\d+:\d+ ([AF])", status)))


def _a_path(world, node):
    slaves = world.in_node(node, f"ls /sys/block/$(basename $(readlink {_device(world)}))/slaves").out
    return "/dev/" + slaves.split()[0]


def _wait_paths(world, node, wanted):
    wait_until(lambda: _paths(world, node) == wanted, SOON_S, f"the paths of {node} are {wanted}")


def _whole(world):
    for node in ("db1", "db2", "db3"):
        _wait_paths(world, node, "AA")
    wait_until(lambda: not _warned(world), SOON_S, "no path is warned of")
    world.cluster.run("db2", "online", "msgbox")
    for node in world.lab.nodes:
        node.run("dmesg -C")


def _warned(world):
    return {w["node"]: w for w in world.cluster.status("db2")["warnings"] if w["code"] == "path-down"}


def _life(world):
    """As seen by db2, which receives the commands: another node may not have applied the last move yet."""
    def life(name):
        now = world.cluster.instance(name, "db2")
        pid = world.in_node(now["owner"], ["head", "-1", f"{INSTANCES[name]['data']}/postmaster.pid"]).out
        return now["generation"], int(pid)
    return {name: life(name) for name in INSTANCES}


def _no_write_was_refused(world, node):
    said = world.in_node(node, "dmesg | grep -iE 'reservation conflict|EXT4-fs.*error|I/O error'", check=False).out
    data = [line for line in said.splitlines() if "dm-" in line]
    expect(not data, f"the file system of {node} met no error: {data[:3]}")


def _the_second_carries_it(world, node, client):
    """Writes are refused on a path that is not registered, and after a takeover: the keys tell which it was."""
    before = wait_until(lambda: _one_key_twice(world), SOON_S, "both paths are registered")
    world.lab.cut(node, "storage")
    _wait_paths(world, node, "AF")
    client.wait_rows(50)
    after = _keys(world)
    expect(before[0] in after, f"nobody has taken the disk from {node}: {before} {after}")
    _no_write_was_refused(world, node)


def test_assumption_03_one_cable_of_the_owner(world):
    def losses():
        return {record["time_ms"] for record in records(world, "db2", kind="path-down", by="db1")}

    _whole(world)
    earlier = losses()
    with world.rows() as clients:
        before = _life(world)
        _the_second_carries_it(world, "db1", clients["msgbox"])
        expect(_life(world) == before, "nothing has moved, nor started anew")
        wait_warning(world, "db2", "path-down", "multipath -ll", node="db1", paths=2, working=1)
        _validate_warns(world, "db2", r"\b1\b.*\b2\b")
        wait_until(lambda: losses() - earlier, 2 * SOON_S, "history records the lost path, at most once a minute")
        world.lab.heal("db1", "storage")
        wait_until(lambda: not _warned(world), SOON_S, "and that it is over")
        expect(_life(world) == before, "nor now")


def test_assumption_04_move_to_a_node_with_a_dead_path(world):
    """It has only just died, and nobody knows yet. When it is back, data may go over it at once."""
    _whole(world)
    with world.rows() as clients:
        world.lab.cut("db3", "second")
        world.cluster.run("db2", "move", "msgbox", "db3", "--yes")
        expect(world.cluster.instance("msgbox", "db2")["owner"] == "db3" and len(_keys(world)) == 1,
               "it runs there, over one path")
        before = _life(world)
        wait_until(lambda: "offline" in world.in_node("db3", "cat /sys/block/sd*/device/state").out, SOON_S,
                   "the path is given up")
        world.lab.heal("db3", "second")
        _wait_paths(world, "db3", "AA")
        expect(len(_keys(world)) == 2 and len(set(_keys(world))) == 1, f"both are registered: {_keys(world)}")
        _the_second_carries_it(world, "db3", clients["msgbox"])
        expect(_life(world) == before, "nothing has moved since")


def test_assumption_05_path_that_is_new(world):
    """It was not there when the disk was taken. No key watch is at work while it comes."""
    _whole(world)
    # From level 3 on a silent key watch is a lost disk, after 15 s at the latest.
    world.cluster.apply(world.yaml.replace("  msgbox:\n", "  msgbox:\n    health: {level: 2}\n"))
    with world.rows() as clients:
        world.in_node("db3", f"systemctl stop lab-storage; iscsiadm -m node -p {SECOND} --logout")
        _wait_paths(world, "db3", "A")
        world.cluster.run("db2", "move", "msgbox", "db3", "--yes")
        before, ours = _life(world), _keys(world)
        expect(len(ours) == 1, f"it runs there, over one path: {ours}")
        watch = world.in_node("db3", ["pgrep", "-P", str(world.pid("db3", "holdfastd")), "^hf:key"]).out.split()
        world.in_node("db3", f"kill -STOP {' '.join(watch)}; systemctl start lab-storage")
        try:
            _wait_paths(world, "db3", "AA")
            keys = _keys(world)
            expect(ours[0] in keys, f"nobody has taken the disk from db3: {ours} {keys}")
            expect(keys == 2 * ours, f"it was registered before multipath had it: {keys}")
        finally:
            world.in_node("db3", ["kill", "-CONT", *watch], check=False)
        _the_second_carries_it(world, "db3", clients["msgbox"])
        expect(_life(world) == before, "nothing has moved")


def test_paths_let_no_fenced_node_back_in(world):
    """A new path comes to a node that was thrown out, and has not noticed: its note of the key is still there."""
    _whole(world)
    world.in_node("db3", f"systemctl stop lab-storage; iscsiadm -m node -p {SECOND} --logout")
    try:
        _wait_paths(world, "db3", "A")
        world.cluster.run("db2", "move", "msgbox", "db3", "--yes")
        world.in_node("db3", "mkdir -p /run/was && cp /run/holdfast/.paths/key-*0001 /run/was")
        world.cluster.run("db2", "move", "msgbox", "db1", "--yes")
        before = wait_until(lambda: _one_key_twice(world), SOON_S, "both paths of db1 are registered")
        world.in_node("db3", "mv /run/was/* /run/holdfast/.paths")
    finally:
        world.in_node("db3", "systemctl start lab-storage")
    _wait_paths(world, "db3", "AA")
    expect(_keys(world) == before, f"it has not registered: {before} {_keys(world)}")


def test_paths_that_are_gone_are_told_of(world):
    _whole(world)
    world.in_node("db3", f"systemctl stop lab-storage; iscsiadm -m node -p {SECOND} --logout")
    try:
        wait_warning(world, "db2", "path-down", node="db3", paths=2, working=1)
        world.in_node("db3", "systemctl restart holdfastd")
        wait_warning(world, "db2", "path-down", node="db3", paths=1, working=1)
    finally:
        world.in_node("db3", "systemctl start lab-storage")


def test_assumption_06_array_changes_its_controller(world):
    """For ten seconds nothing of it answers, on any path."""
    _whole(world)
    with world.rows() as clients:
        before = _life(world)
        world.lab.freeze("array")
        time.sleep(FAILOVER_S)      # the fault itself
        world.lab.thaw("array")
        for client in clients.values():
            client.wait_rows(100)
        _whole(world)
        expect(_life(world) == before, "nothing has moved, nor started anew")


def test_paths_of_a_slow_array(world):
    """Every command takes a third of a second. No path is given up for that, and one that is back is taken up."""
    world.allow_slow_restarts()
    _whole(world)
    delay = "for net in storage0 second0; do tc qdisc {} dev $net root netem delay 330ms; done"
    world.lab.cut("db3", "second")
    world.cluster.run("db2", "move", "msgbox", "db3", "--yes")
    _wait_paths(world, "db3", "AF")
    before = _life(world)
    world.in_node("db3", delay.format("add"))
    try:
        world.in_node("db3", "systemctl restart holdfastd")
        world.lab.heal("db3", "second")
        wait_until(lambda: len(_keys(world)) == 2 and _paths(world, "db3") == "AA", SOON_S, "both are registered")
        expect(_life(world) == before, "nothing has moved")
    finally:
        world.in_node("db3", delay.format("del"))


def test_paths_all_dead_is_a_lost_disk(world):
    """A node that was thrown out does not get back in by a path that it had not registered."""
    _whole(world)
    with world.rows() as clients:
        world.lab.cut("db3", "second")
        world.cluster.run("db2", "move", "msgbox", "db3", "--yes")
        wait_until(lambda: world.cluster.instance("msgbox")["next"] == "db1", SOON_S, "db1 is next")
        clients["msgbox"].wait_rows(50)
        world.lab.cut("db3", "storage")
        world.cluster.wait_online("msgbox", "db1", SOON_S)
        world.wait_gone("db3", "msgbox", SOON_S)
        world.lab.heal("db3", "all")
        _wait_paths(world, "db3", "AA")
        expect(len(_keys(world)) == 2 and len(set(_keys(world))) == 1, f"only db1 is registered: {_keys(world)}")
        expect("queue_if_no_path" in world.in_node("db3", ["dmsetup", "table", _device(world)]).out, "as it was")


def test_paths_none_bars_a_node(world):
    _whole(world)
    world.lab.cut("db3", "disks")
    wait_warning(world, "db2", "path-down", node="db3", paths=2, working=0)
    wait_until(lambda: world.cluster.instance("msgbox", "db2")["next"] == "db2", SOON_S, "another node is next")
    before = _life(world)
    done = world.cluster.attempt("db2", "move", "msgbox", "db3", "--yes")
    expect(done.rc != 0 and _life(world) == before, f"nothing is stopped for it: {done}")


def test_paths_that_fail_are_no_empty_disk(world):
    """multipath.conf without queueing, and a path named in the place of the disk."""
    _whole(world)
    path = _a_path(world, "db2")
    world.cluster.run("db2", "offline", "msgbox", "--yes")
    world.node("db2").put(world.yaml.replace(_device(world), path), "/root/slip.yaml")
    done = world.cluster.attempt("db2", "apply", "/root/slip.yaml")
    expect(done.rc != 0 and has_line(done.err, path, "multipath", "/dev/disk/by-id/wwn-"), f"{done}")
    world.in_node("db1", f"systemctl stop multipathd; dmsetup message {_device(world)} 0 fail_if_no_path; for p in "
                         f"$(dmsetup status {_device(world)} | grep -o '[0-9]*:[0-9]*'); do "
                         f"dmsetup message {_device(world)} 0 fail_path $p; done")
    try:
        _validate_warns(world, "db1", re.escape(phrases.NO_PATH_QUEUEING))
        tool = [str(paths.program("hf_driver_tool")), "mount", "--device", _device(world), "--mount", "/mnt/x"]
        world.node("db1").put_file(tool[0], "/root/tool")
        said = world.in_node("db1", ["/root/tool", *tool[1:], "--type", "ext4"], check=False).out
        expect("superblock" in said, f"it is not taken for empty: {said}")
    finally:
        world.in_node("db1", "systemctl start multipathd")


def test_paths_come_before_their_device(world):
    """As for a moment at each boot: the disk's name leads to a path. Mounted, it would stay the only one."""
    _whole(world)
    path = _a_path(world, "db3")
    world.in_node("db3", f"systemctl stop multipathd; dmsetup remove --retry {_device(world)}; udevadm settle; "
                         f"ln -sfn {path} {_device(world)}")
    try:
        done = world.cluster.attempt("db2", "move", "msgbox", "db3", "--yes", "--force")
    finally:
        world.in_node("db3", "systemctl start multipathd")
    expect(done.rc != 0 and has_line(done.out + done.err, _device(world), "multipath -ll"),
           f"it is not taken: {done}")
    world.node("db3").wait_ready()


def test_paths_are_tried_one_by_one(world):
    _whole(world)
    world.cluster.run("db2", "offline", "msgbox", "--yes")
    before = _keys(world)

    def tried():
        done = world.cluster.attempt("db2", "validate", "--storage", "--json", "--only", "storage", timeout=150)
        seen = {c["id"]: [s for s in c["seen"] if "of msgbox" in s["text"]] for c in json.loads(done.out)["checks"]}
        return any(s["result"] == "pass" for s in seen["storage.try-fenced"]) and seen
    seen = wait_until(tried, 300, "a trial in which every node kept up")
    registered = [(s["result"], re.findall(r"(?<!\S)\d+(?!\S)", s["text"])) for s in seen["storage.try-register"]]
    expect(registered == [("pass", ["2"])] * 3, f"every node registers both paths: {seen}")
    wrong = [s for check in seen.values() for s in check if s["result"] == "fail"]
    expect(not wrong and _keys(world) == before, f"all works, and is as it was: {wrong} {before} {_keys(world)}")
