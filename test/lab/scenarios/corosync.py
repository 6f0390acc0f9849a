"""Corosync is there and does nothing: worse than its end, for nobody is told."""

import json

from support.answers import control, mentions, wait_warning
from support.world import expect, wait_until, wall_ms

CLUSTER = "quick"
ON_KERNELS = ("corosync_hangs",)
TAKEOVER_S = 60
HANGS_S = 20             # longer than the watchdog waits for a daemon that hangs with it
ANSWERS_MS = 3000
CONF = "/etc/corosync/corosync.conf"
FILE_ERROR = 7


def test_corosync_hangs(world):
    """The others take over; here the array says so, and the daemon goes on, so the node is not reset."""
    db1 = world.node("db1")
    boots = db1.boots()
    with world.rows("msgbox") as clients:
        since = wall_ms()
        corosync = str(world.pid("db1", "corosync"))
        world.in_node("db1", ["kill", "-STOP", corosync])
        try:
            world.cluster.wait_phase("msgbox", "online", "db3", TAKEOVER_S, "db3")
            clients["msgbox"].wait_outage(since)
            world.wait_gone("db1", "msgbox", TAKEOVER_S)
            wait_until(lambda: _answers(world) and wall_ms() - since > HANGS_S * 1000, TAKEOVER_S,
                       "db1 hangs for long enough")
        finally:
            world.in_node("db1", ["kill", "-CONT", corosync], check=False)
        world.cluster.wait_members(3)
        expect(db1.boots() == boots, "db1 was not reset")


def test_node_with_an_old_file_comes_back(world):
    """What corosync.conf says was changed while it was down: it is let in, and gets the new file. So it does
    when somebody wrote into it, and the daemon is restarted as validate advises."""
    def says(token):
        return f"token: {token}\n" in world.in_node("db3", ["cat", CONF]).out

    def judged():
        said = json.loads(world.cluster.attempt("db1", "validate", "--only", "quorum.token", "--json").out)
        return all(c["result"] != "not-run" for c in said["checks"]) and said

    world.lab.power_off("db3")
    world.cluster.wait_members(2)
    world.cluster.apply(world.yaml + "timings: {token: 600ms}\n")
    world.lab.power_on("db3")
    world.cluster.wait_members(3)
    wait_until(lambda: says(600), TAKEOVER_S, "db3 has the new file")
    world.in_node("db3", ["sed", "-i", "s/token: 600$/token: 7777/", CONF])
    checked = wait_until(judged, TAKEOVER_S, "validate can tell")
    expect([c["result"] for c in checked["checks"]] == ["fail"], f"validate sees it: {checked}")
    expect("systemctl restart holdfastd" in json.dumps(checked), f"and advises what helps: {checked}")
    world.in_node("db3", ["systemctl", "restart", "holdfastd"])
    wait_until(lambda: says(600), TAKEOVER_S, "db3 has the right file again")
    world.cluster.wait_members(3)


def test_assumption_13_stored_timings_that_corosync_refuses(world):
    """They came in past the command line, as with an older version: no file gets them, `status` tells, and a
    node whose file has them comes up."""
    def says(node, token):
        return f"token: {token}\n" in world.in_node(node, ["cat", CONF]).out

    def told(node):
        return [w["text"] for w in world.cluster.ask(node, "status")["warnings"] if w["code"] == "timings-refused"]

    short = world.yaml + "timings: {token: 110ms}\n"
    answer = control(world, "db1", {"verb": "apply", "file_name": "cluster.yaml", "text": short})
    expect(answer["ok"], f"the timings are stored: {answer}")
    for node in ("db1", "db2", "db3"):
        wait_until(lambda n=node: told(n) or says(n, 110), TAKEOVER_S, f"{node} has taken them in")
        expect(says(node, 500), f"{node} has a file that corosync starts with")
    wait_warning(world, "db1", "timings-refused", "timings.token", "110")
    world.in_node("db3", ["systemctl", "stop", "holdfastd", "corosync"], timeout=TAKEOVER_S)
    world.cluster.wait_members(2)
    world.in_node("db3", ["sed", "-i", "s/token: 500$/token: 110/", CONF])
    world.in_node("db3", ["systemctl", "start", "holdfastd"])
    world.cluster.wait_members(3)
    expect(says("db3", 500), "db3 has mended its file")
    stored = world.cluster.ask("db1", "status")["cluster"]["config_version"]
    world.cluster.apply(world.yaml + "timings: {token: 600ms}\n", "db1", "--yes")
    wait_until(lambda: says("db2", 600) and not told("db2"), TAKEOVER_S, "good timings count")
    world.node("db1").put(short, "/run/short.yaml")
    for argv in (("apply", "/run/short.yaml"), ("config", "rollback", str(stored))):
        done = world.cluster.attempt("db1", *argv, "--yes")
        expect(done.rc == FILE_ERROR and mentions(done.err, "timings.token", "110"), f"{argv[0]} refuses: {done}")


def _answers(world):
    begin = wall_ms()
    done = world.cluster.attempt("db1", "status", timeout=TAKEOVER_S)
    expect(wall_ms() - begin < ANSWERS_MS, f"the daemon answers while corosync hangs: {done}")
    return True
