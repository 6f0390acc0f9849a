"""Failures of a node, of an engine, of the array's trust."""


from support import REPOSITORY
from support.world import INSTANCES, expect, wait_until, wall_ms

from .early import wait_watched

CLUSTER = "quick"
# These need reservations or a storage path.
ON_KERNELS = ("power_cut_of_the_owner", "frozen_owner_that_thaws", "disk_path_lost_hangs_nothing",
              "unseen_instance_has_to_stop")
ALONE = ("disk_path_lost_hangs_nothing",)   # what they measure depends on who else runs; see test/lab/run
LATE_WRITER = str(REPOSITORY / "lab/support/late_writer.py")
TAKEOVER_S = 60
LONG_WATCHDOG = "timings: {watchdog: 40s}\n"    # a node that is frozen for a whole takeover is not reset at its thaw


def last_failure(world, node):
    """The index of msgbox's latest failure, 0 = none. The history has those of earlier scenarios, too."""
    records = world.cluster.ask(node, "history", "--instance", "msgbox")["records"]
    return max((r["index"] for r in records if r["kind"] == "phase" and r["text"].startswith("failed")), default=0)


def test_power_cut_of_the_owner(world):
    with world.rows() as clients:
        main_pid = world.cluster.postmaster("main")
        since = wall_ms()
        world.lab.power_off("db1")
        world.cluster.wait_online("msgbox", "db3", TAKEOVER_S)
        clients["msgbox"].wait_outage(since)
        expect(world.cluster.postmaster("main") == main_pid, "main on db2 was not touched")
        why = world.cluster.why("msgbox")
        expect(why["because"]["code"] in ("node-lost", "heartbeat-stopped"),
               f"the reason is the loss of db1: {why['because']}")
        expect(why["fenced"] and why["fenced"]["node"] == "db1", f"db1 is fenced: {why['fenced']}")
        world.lab.power_on("db1")
        world.cluster.wait_members(3)
        expect(world.cluster.owner("msgbox") == "db3", "db1 takes nothing by itself")


LOG_BYTES = 40 << 20
LITTLE_LOG = 12 << 20
OWNERS = "    owners: {preferred: [db1, db3]}\n"
# Many small records: a recovery of less than 300 ms is no sample of the rate (HF_RECOVERY_ENOUGH_MS).
WRITE_LOG = "CREATE TABLE log_to_replay AS SELECT generate_series(1, 1500000) AS n; DROP TABLE log_to_replay"


def test_expected_recovery(world):
    """What status expects is there, grows with the log, and becomes measured by the takeover."""
    def expected(node, least_log=0):
        instance = world.cluster.instance("msgbox", node)
        known = instance and instance["recovery"]
        return known if known and known["log_bytes"] >= least_log else None

    with world.rows("msgbox") as clients:
        world.sql("msgbox", "CHECKPOINT")
        # A target would cut the log short by checkpoints.
        world.cluster.apply(world.yaml.replace(OWNERS, OWNERS + "    recovery: {within: unlimited}\n", 1))
        before = wait_until(lambda: (e := expected("db1")) and e["log_bytes"] < LITTLE_LOG and e, TAKEOVER_S,
                            "an expected recovery time, of after the checkpoint")
        expect(before["total_ms"] > 0, f"it is more than nothing: {before}")
        world.sql("msgbox", WRITE_LOG)
        grown = wait_until(lambda: expected("db1", before["log_bytes"] + LOG_BYTES), TAKEOVER_S,
                           "the log that was written")
        expect(grown["total_ms"] > before["total_ms"], f"it grows with the log: {before} {grown}")
        since = wall_ms()
        world.lab.power_off("db1")
        world.cluster.wait_online("msgbox", "db3", TAKEOVER_S)
        outage = clients["msgbox"].wait_outage(since)
        after = wait_until(lambda: (e := expected("db3")) and e["takeover_samples"] and e["rate_samples"] and e,
                           TAKEOVER_S, "db3 has measured the takeover and the replay")
        world.lab.power_on("db1")
        world.cluster.wait_members(3)
        world.cluster.run("db3", "move", "msgbox", "db1", "--yes")
        wait_until(lambda: (e := expected("db1")) and e["bytes_per_s"] == after["bytes_per_s"], TAKEOVER_S,
                   "back on db1, the rate of the node that would replay counts")
    print(f"  {grown['log_bytes'] >> 20} MiB of log: expected {grown['total_ms']} ms, clients "
          f"waited {outage['ms']} ms; measured since: {after['bytes_per_s'] >> 20} MiB/s, "
          f"takeover {after['takeover_ms']} ms, start {after['start_ms']} ms", flush=True)


def test_power_cut_of_a_passive_node(world):
    with world.rows():
        before = {n: world.cluster.postmaster(n) for n in INSTANCES}
        world.lab.power_off("db3")
        world.cluster.wait_members(2)
        expect({n: world.cluster.postmaster(n) for n in INSTANCES} == before,
               "no instance was touched")


def test_engine_killed(world):
    def told():
        return [w for w in world.cluster.status("db2")["warnings"]
                if w["code"] == "engine-ended" and w["instance"] == "msgbox" and w["log"]["node"] == "db1"]

    with world.rows("msgbox") as clients:
        before = world.cluster.postmaster("msgbox")
        since = wall_ms()
        world.in_node("db1", ["kill", "-9", str(before)])
        clients["msgbox"].wait_replaced(since)      # a session outlives its postmaster for a moment
        world.cluster.wait_online("msgbox", "db1")
        expect(world.cluster.postmaster("msgbox") != before, "a new engine serves")
        instance = world.cluster.instance("msgbox")
        expect(instance["restarts"] >= 1, "the restart in place is counted")
        found = wait_until(told, TAKEOVER_S, "the others hear of it")
        expect(found[0]["log"]["path"].endswith("msgbox-postgresql.log"),
               f"it is told where to look for the cause: {found}")
        expect(not world.cluster.why("msgbox")["fenced"], "nobody was fenced")


def test_frozen_owner_that_thaws(world):
    world.cluster.apply(world.yaml + LONG_WATCHDOG)
    with world.rows("msgbox") as clients:
        world.in_node("db1", "dd if=/dev/zero of=/srv/msgbox/late bs=4096 count=1 conv=fsync")
        world.in_node("db1", ["rm", "-f", "/root/late.log"])
        world.node("db1").put_file(LATE_WRITER, "/root/late_writer.py")
        writer = world.node("db1").start(
            ["/usr/bin/python3", "/root/late_writer.py", "/srv/msgbox/late", "/root/late.log"])
        wait_until(lambda: b"ok" in _late_log(world), 20, "the writer writes")
        since = wall_ms()
        world.lab.freeze("db1")
        world.cluster.wait_online("msgbox", "db3", TAKEOVER_S)
        clients["msgbox"].wait_outage(since)
        world.lab.thaw("db1")
        world.wait_gone("db1", "msgbox", TAKEOVER_S)
        writer.close()
        _expect_refused(world)
        world.cluster.wait_phase("msgbox", "online", "db3", TAKEOVER_S, "db1")
        world.cluster.wait_members(3)


def _late_log(world):
    return world.in_node("db1", ["cat", "/root/late.log"], check=False).out.encode()


def _expect_refused(world):
    """Writes that began after the thaw, which the log shows as its longest gap: none may land.

    The write that was under way at the freeze began before it, and may have landed in time.
    """
    lines = [line.split(maxsplit=2) for line in _late_log(world).decode().splitlines()]
    writes = [(int(begun), result) for _, begun, result in lines]
    gaps = [later[0] - earlier[0] for earlier, later in zip(writes, writes[1:])]
    after = writes[gaps.index(max(gaps)) + 1:]
    landed = [w for w in after if w[1] == "ok"]
    expect(max(gaps) > 500 and after, f"the thawed node tried to write: {writes[-3:]}")
    expect(not landed, f"{len(landed)} of {len(after)} writes of the thawed node landed")
    print(f"  {len(after)} late writes, all refused: {after[0][1]}", flush=True)


def test_disk_path_lost_hangs_nothing(world):
    """Steps on a dead disk hang; the daemon must go on answering, and the next in line, to whom the disk
    answers, does not wait until the owner's commands fail."""
    wait_watched(world)
    with world.rows("msgbox") as clients:
        failed = last_failure(world, "db3")
        since = wall_ms()
        world.lab.cut("db1", "storage")

        def moved():
            begin = wall_ms()
            world.cluster.attempt("db1", "status", timeout=10)
            expect(wall_ms() - begin < 3000, "the daemon answers while its disk hangs")
            return world.cluster.owner("msgbox") == "db3"
        wait_until(moved, TAKEOVER_S, "msgbox leaves the node without a disk path")
        world.cluster.wait_online("msgbox", "db3", TAKEOVER_S)
        outage = clients["msgbox"].wait_outage(since)
        because = world.cluster.why("msgbox")["because"]
        expect(because["code"] == "disk-lost", f"it says why: {because}")
        expect(last_failure(world, "db3") <= failed, "db3 took it before db1 said that it failed")
        print(f"  clients waited {outage['ms']} ms", flush=True)
        world.lab.heal("db1", "storage")
        world.wait_gone("db1", "msgbox", TAKEOVER_S)


def test_unseen_instance_has_to_stop(world):
    """A daemon that starts while the disk hangs, on a node that is cut off, can't look at what runs there."""
    with world.rows("msgbox"):
        before = world.pid("db1", "holdfastd")
        world.lab.cut("db1", "storage")
        world.in_node("db1", ["kill", "-9", str(before)])
        world.lab.cut("db1", "all")
        world.cluster.wait_online("msgbox", "db3", TAKEOVER_S)
        world.wait_gone("db1", "msgbox", TAKEOVER_S)
        world.lab.heal("db1", "all")
        world.cluster.wait_members(3)
