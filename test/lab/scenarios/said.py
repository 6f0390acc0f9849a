"""What commands say of ordinary stops and starts, read as a person reads it."""

import re
import time

from support.answers import plan
from support.world import expect, wait_until

CLUSTER = "quick"
ON_KERNELS = ("a_move_fences_nobody",)
SOON_S = 60
UNITS = {"ms": 0.001, "s": 1, "min": 60}


def _seconds(line):
    """With which a line of progress begins."""
    return sum(float(number) * UNITS[unit] for number, unit in re.findall(r"([\d.]+) (ms|s|min)\b", line[:12]))


def test_progress_counts_from_its_command(world):
    """Not from the last failure."""
    first = world.cluster.postmaster("msgbox")
    with world.rows("msgbox"):
        world.in_node("db1", ["kill", "-9", str(first)])
    for verb in ("offline", "online"):
        begun = time.monotonic()
        lines = world.cluster.run("db2", verb, "msgbox").splitlines()
        expect(max(map(_seconds, lines)) <= time.monotonic() - begun, f"no time is from before it was typed: {lines}")


def test_a_move_fences_nobody(world):
    world.cluster.run("db2", "move", "msgbox", "db3")
    why = world.cluster.ask("db2", "why", "msgbox")
    expect(why["owner"] == "db3" and why["planned"] and not why["fenced"], f"why reports a planned move: {why}")


def test_history_says_a_thing_once(world):
    world.cluster.run("db2", "move", "msgbox", "db3")
    told = world.cluster.run("db2", "history", "-n", "500")
    expect("root" in told and not re.search(r"  ([^:\n]+): \1$", told, re.M), f"and who asked:\n{told}")


def test_what_failed_too_often_goes_offline(world):
    """And why has other advice for it than to ask why."""
    unlimited = "{failovers: unlimited, restarts: unlimited}"
    for verb in ("offline", "online"):      # earlier failovers count no more
        world.cluster.run("db1", verb, "msgbox")
    world.cluster.apply(world.yaml.replace(unlimited, "{failovers: 1, restarts: 0}", 1))
    for node in ("db1", "db3"):
        world.cluster.wait_online("msgbox", node)
        world.in_node(node, ["kill", "-9", str(world.cluster.postmaster("msgbox"))])
    wait_until(lambda: "too-many-failovers" in str((world.cluster.instance("msgbox", "db2") or {}).get("reason")),
               SOON_S, "it failed")
    said = world.cluster.run("db2", "why", "msgbox")
    done = world.cluster.attempt("db2", "offline", "msgbox", "--timeout", "20")
    expect(done.rc == 0 and "holdfast why msgbox" not in said, f"offline comes to its end: {done}\n{said}")


def test_a_node_that_cannot_write(world):
    """It is passed over, and plan does not count on its vote."""
    def codes():
        return {w["code"] for w in world.cluster.status("db2")["warnings"] if w.get("node") == "db3"}

    folders = "for f in /var/lib/holdfast /var/log/holdfast; do mkdir -p $f; {}; done"
    world.in_node("db3", folders.format("mount --bind $f $f && mount -o remount,bind,ro $f"))
    try:
        wait_until(lambda: {"node-read-only", "file-missing"} <= codes(), SOON_S, "status warns of both")
        wait_until(lambda: world.cluster.instance("msgbox", "db2")["next"] == "db2", SOON_S, "another node is next")
        verdict = plan(world, "db2")["verdict"]
        expect(not verdict["holds"] and verdict["node"]["no_quorum"], f"losing another node costs quorum: {verdict}")
    finally:
        world.in_node("db3", folders.format("umount -l $f") + "; systemctl restart holdfastd")
    wait_until(lambda: not codes(), SOON_S, "it is well again")
