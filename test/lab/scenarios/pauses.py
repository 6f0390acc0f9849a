"""A pause is no death. The lab's nodes are virtual machines, and cluster.yaml says nothing of patience."""

import re
import time

from support.machines import be_itself, overloaded, pretend
from support.world import PATIENT, expect, wait_until

from .early import SOON_S, membership_changed, wait_slow_ring, wait_watched

CLUSTER = "quick"
# These need reservations, a slow recovery, or a whole kernel that pauses or waits for a processor.
ON_KERNELS = ("pause_is_no_death", "patience_follows_the_recovery", "dead_physical_owner_is_not_waited_for",
              "overloaded_host_moves_nothing")
# A busy machine makes pauses longer, and the last one makes it busy; see test/lab/run.
ALONE = ("pause_is_no_death", "dead_physical_owner_is_not_waited_for", "overloaded_host_moves_nothing")
PAUSE_MS = 500
DEAD_MS = 800           # and three heartbeats
LATE_MS = 100           # a freeze that lasts longer by more than this may be taken for a death
MOST_MS = 10000         # of any patience; db1 may have measured a takeover that waited for a watchdog
PAUSES = 3
STARVED = 3             # so often a thawed node may go on standing still, for want of a processor
ALL_S = 300
LONG = PATIENT.replace("{", "{patience: 10s, ")      # its daemon is restarted
PATIENT_SLOW_RING = PATIENT.replace("{", "{token: 2s, ")
KEEPS_LOG = "    recovery: {within: unlimited}\n    health: {timeout: 9s}\n"      # and is probed often
LOG = "SELECT count(pg_logical_emit_message(true, 'log', repeat('x', 1 << 20))) FROM generate_series(1, 64)"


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


def _expect_untouched(world, before):
    """An earlier loss may have dropped out of the newest records."""
    runs, lost = _looks(world)
    expect(runs == before[0] and lost <= before[1],
           f"the same server runs, and nobody was lost: {before}, now {runs, lost}")


def _silence_ms(because):
    return int(re.search(r"(\d+) ms", because["text"])[1])


def _expect_patience(world):
    """However long it really stood still: the next in line says how long it has waited."""
    because = world.cluster.why("msgbox")["because"]
    if because["code"] == "heartbeat-stopped":
        expect(_silence_ms(because) >= DEAD_MS, f"db3 has waited: {because}")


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

    wait_until(lambda: (world.cluster.why("msgbox")["patience_ms"] or 0) >= PAUSE_MS, SOON_S, "db1 knows what it is")
    wait_watched(world)
    with world.rows("msgbox") as clients:
        wait_until(once_more, ALL_S, f"{PAUSES} pauses of which nothing came")
    print(f"  pauses in ms, borne: {borne}; not borne: {not_borne}", flush=True)


def _patience(world, ground=None):
    """As db1 has told it to db2."""
    def told():
        why = world.cluster.ask("db2", "why", "msgbox")
        return why["patience"] and ground in (None, why["patience"]["ground"]) and why
    return wait_until(told, SOON_S, f"db1 tells its patience: {ground}")


def _awaited(world):
    status = world.cluster.status("db2")
    return (status and any(w["code"] == "node-awaited" and w["node"] == "db1" for w in status["warnings"])
            and any(i["name"] == "msgbox" and i["awaited"] for i in status["instances"]))


def test_long_pause_outlasts_the_ring(world):
    """Corosync gives the owner up, and Holdfast does not: it comes back, and knows that it stood still."""
    world.cluster.apply(world.yaml + LONG)
    world.in_node("db1", "rm -f /var/lib/holdfast/pauses && systemctl restart holdfastd")
    world.cluster.wait_members(3)
    wait_until(lambda: _patience(world, "stated")["patience_ms"] == 10000, SOON_S, "db1 reports the configured delay")
    before = _looks(world)
    # The daemon counts only a pause that begins while it sleeps, so its work after the restart must be over.
    wait_until(lambda: not world.cluster.status("db1")["health"]["checking"], SOON_S, "db1 has finished planning")
    with world.rows("msgbox") as clients:
        world.lab.freeze("db1")
        try:
            wait_until(lambda: _awaited(world), SOON_S, "status tells that db1 has left the ring, and is waited for")
        finally:
            world.lab.thaw("db1")
        clients["msgbox"].wait_rows(10, SOON_S)
        _expect_untouched(world, before)
    wait_until(lambda: (_patience(world)["patience"]["pause_ms"] or 0) >= PAUSE_MS, SOON_S, "db1 has seen its pause")
    seen = _patience(world)["patience"]["pause_ms"]
    world.in_node("db1", "systemctl restart holdfastd")
    world.cluster.wait_members(3)
    wait_until(lambda: (why := _patience(world))["patience_ms"] == 10000 and (why["patience"]["pause_ms"] or 0) >= seen,
               SOON_S, "the restarted daemon reports the failover delay and the longest pause")


def test_patience_follows_the_recovery(world):
    """The more log there is to replay, the longer a silent owner is waited for; and a dead one no longer."""
    def dear():
        # Until db1 has measured its storage, the estimate uses a default rate.
        measured = (world.cluster.instance("msgbox", "db1")["recovery"] or {}).get("calculation")
        why = _patience(world)
        if measured and why["patience"]["ground"] == "recovery" and why["patience_ms"] >= 2 * PAUSE_MS:
            return why
        if time.monotonic() > written[-1] + 5:      # a probe has seen it, and it was not enough
            world.sql("msgbox", LOG)
            written.append(time.monotonic())
        return None

    def log_untold():
        """The patience comes in the same message, and is reckoned for it."""
        why = _patience(world)
        return why["recovery_ms"] is None and why

    written = [-ALL_S]
    world.cluster.apply(world.yaml.replace("  msgbox:\n", "  msgbox:\n" + KEEPS_LOG))
    wait_watched(world)
    why = wait_until(dear, ALL_S, "a takeover would take more than a second")
    expect(abs(why["patience_ms"] - min(why["patience"]["takeover_ms"], MOST_MS)) <= 200,
           f"it waits as long as that, not {why['patience_ms']} ms: {why['patience']}")
    expect(world.cluster.instance("msgbox", "db2")["patience_ms"], "status shows it")
    world.sql("msgbox", "ALTER FUNCTION pg_control_checkpoint RENAME TO not_now")
    try:
        told = wait_until(log_untold, ALL_S, "db1 has told db2 that its probe cannot tell the log")
        expect(told["patience"]["ground"] == "recovery" and told["patience_ms"] > PAUSE_MS,
               f"what was known last counts meanwhile: {told}")
    finally:
        world.sql("msgbox", "ALTER FUNCTION not_now RENAME TO pg_control_checkpoint")
    with world.rows("msgbox"):
        least_ms = min(why["patience_ms"], _patience(world)["patience_ms"])
        world.lab.power_off("db1")
        world.cluster.wait_online("msgbox", "db3", SOON_S)
    why = world.cluster.ask("db2", "why", "msgbox")
    because = why["because"]
    expect(why["failover"]["expected_ms"], f"why still knows what db1 expected: {why['failover']}")
    if because["code"] == "heartbeat-stopped":      # else db3 was held up, and the coordinator was first
        expect(_silence_ms(because) >= least_ms, f"db3 has waited for {least_ms} ms: {because}")
        expect(why["failover"]["waited_ms"], f"and names the patience: {why['failover']}")


def test_dead_physical_owner_is_not_waited_for(world):
    """No patience is stated, and db1 takes itself for a physical machine that never stood still."""
    def steady():
        if _patience(world)["patience"]["ground"] == "steady":
            return True
        be_itself(world.node("db1"))
        pretend(world.node("db1"), virtual=False)
        world.cluster.wait_members(3)
        return False

    world.cluster.apply(world.yaml + PATIENT_SLOW_RING)
    wait_slow_ring(world)
    try:
        wait_until(steady, ALL_S, "db1 is physical")
        expect(_patience(world)["patience_ms"] == 0, "it asks for no patience")
        world.cluster.run("db2", "move", "msgbox", "db3")     # a new generation, of which the watch is logged
        world.cluster.run("db2", "move", "msgbox", "db1")
        wait_watched(world)
        with world.rows("msgbox"):
            asked = _patience(world)["patience_ms"]
            world.lab.power_off("db1")
            world.cluster.wait_online("msgbox", "db3", SOON_S)
    finally:
        world.lab.power_off("db1")
    why = world.cluster.why("msgbox")
    expect(why["because"]["code"] == "heartbeat-stopped", f"the next in line has begun: {why['because']}")
    taken = next(e["time_ms"] for e in why["timeline"] if e["kind"] == "reservation")
    expect(asked or taken < membership_changed(world), "before corosync had noticed")
    print(f"  taken over after a silence of {_silence_ms(why['because'])} ms", flush=True)


def test_overloaded_host_moves_nothing(world):
    """Five times as much to do as it has processors; for ten minutes: bench/steady --overload 5."""
    _patience(world)
    before = _looks(world)
    with world.rows("msgbox") as clients, overloaded(5):
        clients["msgbox"].wait_rows(200, ALL_S)
    _expect_untouched(world, before)
