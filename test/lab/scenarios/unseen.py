"""A daemon starts anew at the wrong moment: what may be running has its duties all the same."""

from support.answers import history_end, records, wait_warning
from support.world import INSTANCES, expect, wait_until

ALONE = ("daemon_starts_while_its_disk_hangs",)   # status tells for ten seconds; see test/lab/run
NEVER_S = 600
SERVED_S = 45               # the disk is silent for 10 s; in that time nothing comes back by itself
RESET_S = 90
NETWORKS = ("public", "private")
PIDFILE = f"{INSTANCES['msgbox']['data']}/postmaster.pid"


def _kill_daemon(world):
    world.in_node("db1", "kill -KILL $(systemctl pid holdfastd)")


def test_daemon_starts_while_its_disk_hangs(world):
    with world.rows() as clients:
        world.in_node("db1", f"for t in /sys/class/iscsi_session/session*/recovery_tmo; do echo {NEVER_S} > $t; done")
        world.in_node("db1", "kill -STOP $(systemctl pid holdfastd)")
        world.lab.cut("db1", "storage")
        _kill_daemon(world)
        wait_warning(world, "db2", "not-inspected", "multipath -ll", instance="msgbox", node="db1")
        world.cluster.wait_phase("msgbox", "online", "db3", SERVED_S, "db2")
        clients["msgbox"].wait_rows(50)
        world.lab.heal("db1", "storage")
        world.lab.reset("db1")          # its sessions have the usual time again
        world.cluster.wait_members(3)


def test_daemon_starts_while_its_disk_fails(world):
    """Nobody has taken the disk, and history does not say so."""
    world.allow_slow_restarts()
    since = history_end(world)
    with world.rows():
        world.in_node("db1", "kill -STOP $(systemctl pid holdfastd); "
                             "for d in /sys/block/sd*; do echo offline > $d/device/state; done")
        _kill_daemon(world)
        world.cluster.wait_phase("msgbox", "online", "db3", SERVED_S, "db2")
        world.in_node("db1", "for d in /sys/block/sd*; do echo running > $d/device/state; done")
    blamed = records(world, "db2", since, "key-lost", instance="msgbox")
    expect(not blamed, f"history reports no lost reservation: {blamed}")


def test_pipe_in_the_place_of_the_pid_file(world):
    world.allow_slow_restarts()
    boots = world.node("db1").boots()
    with world.rows():
        world.in_node("db1", f"rm {PIDFILE} && setpriv --reuid=postgres mkfifo {PIDFILE}")
        before = world.pid("db1", "holdfastd")
        _kill_daemon(world)
        wait_until(lambda: (now := world.pid("db1", "holdfastd")) not in (0, before) and world.in_node(
            "db1", ["pgrep", "-P", str(now), "^hf:key"], check=False).rc == 0, SERVED_S, "a new daemon watches its key")
        for network in NETWORKS:
            world.lab.cut("db1", network)
        _kill_daemon(world)
        world.wait_gone("db1", "msgbox", SERVED_S)
        expect(world.node("db1").boots() == boots, "the daemon has stopped it, and not the watchdog")
        for network in NETWORKS:
            world.lab.heal("db1", network)
        world.cluster.wait_members(3)


def test_daemon_that_ends_again_and_again(world):
    """No daemon lives until it has to stop anything, and each opens the watchdog."""
    with world.rows():
        boots = world.node("db1").boots()
        again = world.node("db1").start(["sh", "-c", "while :; do kill -KILL $(systemctl pid holdfastd); "
                                                     "sleep 0.7; done"])
        try:
            for network in NETWORKS:
                world.lab.cut("db1", network)
            wait_until(lambda: world.node("db1").state()["boots"] > boots, RESET_S, "the watchdog resets db1")
        finally:
            again.close()
        for network in NETWORKS:
            world.lab.heal("db1", network)
        world.node("db1").wait_ready(RESET_S)
        world.cluster.wait_members(3)
