"""Takeovers that begin before the membership has changed, and what must not begin one."""

from support.world import INSTANCES, expect, wait_until, wall_ms

from . import phrases

# What they measure depends on who else runs; see test/lab/run.
ALONE = ("early_takeover", "heartbeat_that_rests", "slow_disk_is_no_death")
SOON_S = 60
PHYSICAL = "timings: {patience: 0s}\n"      # the nodes are virtual machines
# Who is to be seen ahead of corosync has seconds for it, however slow the machine is.
SLOW_RING = "timings: {token: 2s}\n"
PHYSICAL_SLOW_RING = SLOW_RING.replace("{", "{patience: 0s, ")
TAKEN = "grep -c . /sys/fs/cgroup/holdfast.slice/msgbox/cgroup.procs"
REST = "dd if=/srv/{}/.holdfast-heartbeat iflag=direct bs=4096 status=none | od -An -tu2 -j32 -N2"
DEFRAGMENT = """
import fcntl, os, struct
EXT4_IOC_MOVE_EXT = 0xc028660f
donor = os.open("/srv/msgbox", os.O_WRONLY | os.O_TMPFILE)
os.posix_fallocate(donor, 0, 4096)
fcntl.ioctl(os.open("/srv/msgbox/.holdfast-heartbeat", os.O_RDWR), EXT4_IOC_MOVE_EXT,
            struct.pack("IIQQQQ", 0, donor, 0, 0, 1, 0))
"""


def _number(world, node, command):
    out = world.in_node(node, command, check=False).out.strip()
    return int(out) if out.isdigit() else 0


def wait_watched(world):
    """The next in line sees the owner's heartbeat: of the generation that runs now."""
    generation = world.cluster.instance("msgbox")["generation"]
    line = phrases.WATCHING_GENERATION.format(generation)
    wait_until(lambda: line in world.in_node("db3", "tail -50 /var/log/holdfastd.log").out,
               SOON_S, "db3 watches the heartbeat of db1")


def wait_slow_ring(world):
    for node in world.lab.nodes:
        wait_until(lambda n=node: "2000" in n.run("corosync-cmapctl -g runtime.config.totem.token", check=False).out,
                   SOON_S, f"corosync on {node.name} has the long token")


def _as_physical(world, timings=PHYSICAL):
    """A new configuration begins every watch anew."""
    def watches():
        return _number(world, "db3", ["grep", "-acF", phrases.WATCHING, "/var/log/holdfastd.log"])
    wait_watched(world)
    before = watches()
    world.cluster.apply(world.yaml + timings)
    wait_until(lambda: watches() > before and world.cluster.why("msgbox")["patience_ms"] == 0,
               SOON_S, "db3 watches db1, which asks for no patience")


def membership_changed(world):
    """When the coordinator noticed that db1 left, in ms since 1970."""
    history = world.cluster.ask(world.cluster.any_member(), "history")["records"]
    return max(e["time_ms"] for e in history if e["kind"] == "node-lost")


def test_early_takeover(world):
    """The reservation is taken before corosync says that the owner is gone."""
    _as_physical(world, PHYSICAL_SLOW_RING)
    wait_slow_ring(world)
    with world.rows("msgbox") as clients:
        since = wall_ms()
        world.lab.power_off("db1")
        world.cluster.wait_online("msgbox", "db3", SOON_S)
        outage = clients["msgbox"].wait_outage(since)
        why = world.cluster.why("msgbox")
        expect(why["because"]["code"] == "heartbeat-stopped", f"it says why: {why['because']}")
        taken = next(e["time_ms"] for e in why["timeline"] if e["kind"] == "reservation")
        changed = membership_changed(world)
        expect(taken < changed, f"the disk was taken first: {taken}, membership {changed}")
    print(f"  reservation taken {changed - taken} ms before the membership changed; clients "
          f"waited {outage['ms']} ms", flush=True)


def test_heartbeat_that_rests(world):
    """Of two with the same next in line one rests, and both are taken before corosync says that the owner is gone."""
    def rests():
        return [name for name in INSTANCES if _number(world, "db1", REST.format(name))]
    world.cluster.apply(world.yaml.replace("[db2, db3]", "[db1, db3]") + PHYSICAL_SLOW_RING)
    wait_slow_ring(world)
    world.cluster.run("db2", "move", "main", "db1", "--yes")
    with world.rows() as clients:
        wait_until(lambda: len(rests()) == 1, SOON_S, "one of the two rests")
        since = wall_ms()
        world.lab.power_off("db1")
        for name in INSTANCES:
            world.cluster.wait_online(name, "db3", SOON_S)
            clients[name].wait_outage(since)
            because = world.cluster.why(name)["because"]
            expect(because["code"] == "heartbeat-stopped", f"{name} was taken early: {because}")


def test_assumption_23_heartbeat_that_moved_is_followed(world):
    """Its block is put elsewhere, as by defragmentation: the next in line finds it there."""
    def watches():
        return _number(world, "db3", ["grep", "-acF", phrases.WATCHING, "/var/log/holdfastd.log"])
    wait_watched(world)
    before, generation = watches(), world.cluster.instance("msgbox")["generation"]
    world.in_node("db1", ["/usr/bin/python3", "-c", DEFRAGMENT])
    wait_until(lambda: watches() > before, SOON_S, "db3 sees it advance at its new place")
    expect(world.cluster.instance("msgbox")["generation"] == generation, "and nothing was taken over")


def test_early_frozen_owner_thaws(world):
    """It thaws as soon as the next in line runs the engine: it has lost its key, and clears up."""
    _as_physical(world)
    with world.rows("msgbox") as clients:
        since = wall_ms()
        world.lab.freeze("db1")
        wait_until(lambda: _number(world, "db3", TAKEN), SOON_S, "db3 runs the engine")
        world.lab.thaw("db1")
        clients["msgbox"].wait_outage(since)
        world.wait_gone("db1", "msgbox", SOON_S)
        world.cluster.wait_online("msgbox", "db3", SOON_S)
        world.cluster.wait_members(3)


def test_slow_disk_is_no_death(world):
    """The owner's disk does not answer for a while: it still answers itself, and stays the owner."""
    _as_physical(world)
    before = world.cluster.instance("msgbox")["generation"]
    with world.rows("msgbox") as clients:
        for _ in range(3):
            since = wall_ms()
            world.lab.cut("db1", "storage")
            wait_until(lambda t=since: wall_ms() > t + 400, SOON_S, "four heartbeats are missing")
            world.lab.heal("db1", "storage")
            clients["msgbox"].wait_rows(10, SOON_S)
        expect(world.cluster.instance("msgbox")["generation"] == before, "nobody took it")
