"""A pause is no death. The lab's nodes are virtual machines, and cluster.yaml says nothing of patience."""

import re
import time

from support.world import expect, wait_until

from .early import SOON_S, wait_watched

ALONE = ("pause_is_no_death",)   # a busy machine makes pauses longer; see test/lab/run
PAUSE_MS = 500
DEAD_MS = 800           # and three heartbeats
LATE_MS = 100           # a freeze that lasts longer by more than this may be taken for a death
PAUSES = 3
STARVED = 3             # so often a thawed node may go on standing still, for want of a processor
ALL_S = 300


def _stand_still(world):
    """At least PAUSE_MS; returns how long at most."""
    begun = time.monotonic()
    world.lab.freeze("db1")
    time.sleep(PAUSE_MS / 1000)
    world.lab.thaw("db1")
    return round((time.monotonic() - begun) * 1000)


def _looks(world):
    """What a takeover, a restart or a lost member would change."""
    world.cluster.wait_members(3)
    world.cluster.wait_online("msgbox", None, SOON_S)
    records = world.cluster.ask("db2", "history")["records"]
    lost = max((r["time_ms"] for r in records if r["kind"] == "node-lost"), default=0)
    return (world.cluster.instance("msgbox")["generation"], world.cluster.postmaster("msgbox")), lost


def _expect_patience(world):
    """However long it really stood still: the next in line says how long it has waited."""
    because = world.cluster.why("msgbox")["because"]
    if because["code"] == "heartbeat-stopped":
        expect(int(re.search(r"for (\d+) ms", because["text"])[1]) >= DEAD_MS, f"db3 has waited: {because}")


def test_pause_is_no_death(world):
    """The owner stands still for half a second, again and again: nothing moves or restarts, nobody is lost."""
    borne, not_borne = [], []

    def once_more():
        runs, lost = _looks(world)
        lasted = _stand_still(world)
        clients["msgbox"].wait_rows(100, SOON_S)
        runs_now, lost_now = _looks(world)
        if runs_now == runs and lost_now <= lost:
            borne.append(lasted)
            return len(borne) == PAUSES
        _expect_patience(world)
        not_borne.append(lasted)
        expect(sum(ms <= PAUSE_MS + LATE_MS for ms in not_borne) <= STARVED, f"pauses of {not_borne} ms are borne")
        world.restore()
        wait_watched(world)
        return False

    wait_until(lambda: world.cluster.why("msgbox")["patience_ms"] == PAUSE_MS, SOON_S, "db1 knows what it is")
    wait_watched(world)
    with world.rows("msgbox") as clients:
        wait_until(once_more, ALL_S, f"{PAUSES} pauses of which nothing came")
    print(f"  pauses in ms, borne: {borne}; not borne: {not_borne}", flush=True)
