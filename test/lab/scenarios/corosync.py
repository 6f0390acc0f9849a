"""Corosync is there and does nothing: worse than its end, for nobody is told."""

import json

from support.world import expect, wait_until, wall_ms

ALONE = ("corosync_hangs",)   # what they measure depends on who else runs; see test/lab/run
TAKEOVER_S = 60
HANGS_S = 20             # longer than the watchdog waits for a daemon that hangs with it
ANSWERS_MS = 3000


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
    conf = "/etc/corosync/corosync.conf"

    def says(token):
        return f"token: {token}\n" in world.in_node("db3", ["cat", conf]).out

    world.lab.power_off("db3")
    world.cluster.wait_members(2)
    world.cluster.apply(world.yaml + "timings: {token: 600ms}\n")
    world.lab.power_on("db3")
    world.cluster.wait_members(3)
    wait_until(lambda: says(600), TAKEOVER_S, "db3 has the new file")
    world.in_node("db3", ["sed", "-i", "s/token: 600$/token: 7777/", conf])
    checked = json.loads(world.cluster.attempt("db1", "validate", "--only", "quorum.token", "--json").out)
    expect([c["result"] for c in checked["checks"]] == ["fail"], f"validate sees it: {checked}")
    expect("systemctl restart holdfastd" in json.dumps(checked), f"and advises what helps: {checked}")
    world.in_node("db3", ["systemctl", "restart", "holdfastd"])
    wait_until(lambda: says(600), TAKEOVER_S, "db3 has the right file again")
    world.cluster.wait_members(3)


def _answers(world):
    begin = wall_ms()
    done = world.cluster.attempt("db1", "status", timeout=TAKEOVER_S)
    expect(wall_ms() - begin < ANSWERS_MS, f"the daemon answers while corosync hangs: {done}")
    return True
