"""Instances without reservations: a power switch fences, and when it cannot, nobody starts anything."""

from contextlib import contextmanager

from support import REPOSITORY
from support.answers import history_end, wait_record
from support.native_world import FENCING
from support.world import INSTANCES, expect, wait_until, wall_ms

from .early import PHYSICAL, PHYSICAL_SLOW_RING, membership_changed, wait_slow_ring, wait_watched

CLUSTER = "quick"
# One needs a watchdog. The other covers a fence agent with disks on a real array.
ON_KERNELS = ("power_switch_then_watchdog", "power_switch_fences")
ALONE = ("power_switch_early", "power_switch_early_frozen")   # without patience, a starved owner is switched off
AGENT = "/root/fence_holdfast_lab"
OPTIONS = "/etc/holdfast/power.conf"
SWITCH, NOBODY = "10.77.9.1", "127.0.0.1"
TAKEOVER_S = 90
HEIR_MS = 2500          # from then on whoever was named may begin early


def _options(world, ip=SWITCH):
    """The agent and its options, on every node; secrets stay there."""
    sections = "".join(f"[{n.name}]\nport = {n.name}\n" for n in world.lab.nodes)
    for node in world.lab.nodes:
        if node.state()["power"] != "on" or node.state()["frozen"]:
            continue
        node.put_file(REPOSITORY / "lab/fence_holdfast_lab", AGENT)
        node.put(f"ip = {ip}\ntimeout = 5\npassword = not-in-a-log\n{sections}", OPTIONS)
        node.run(["chmod", "600", OPTIONS])


@contextmanager
def _fencing(world, levels, more=""):
    """The cluster with other levels: how disks are taken changes only while nothing uses them."""
    def both(verb):
        for name in INSTANCES:
            world.cluster.run("db2", verb, name, "--no-wait")
        for name in INSTANCES:
            world.cluster.wait_phase(name, verb, None, TAKEOVER_S, "db2")

    def change(text):
        both("offline")
        world.cluster.apply(text, "db2")
        both("online")
    _options(world)
    world.lab["db2"].sync()
    change(world.yaml.replace(FENCING, "") + f"fencing: [{levels}]\n{more}")
    try:
        world.wait_home()
        yield
    finally:
        for node in world.lab.nodes:
            if node.state()["frozen"]:
                world.lab.thaw(node.name)
            if node.state()["power"] != "on":
                world.lab.power_on(node.name, wait=False)
        world.cluster.wait_members(3, TAKEOVER_S)
        change(world.yaml)


def _agent(more=""):
    return f"{{agent: {AGENT}, options_file: {OPTIONS}{more}}}"


def _said(world):
    """What the cluster remembers of the power of nodes, and all that its daemons wrote."""
    history = world.cluster.run("db2", "history")
    logs = "".join(world.in_node(n, "cat /var/log/holdfastd.log").out
                   for n in world.cluster.members())
    return history, logs


def test_power_switch_fences(world):
    """A frozen owner is switched off before its disk is mounted elsewhere, and is back by itself.

    Only corosync says that it is dead: the next in line may be first else, and that is another test.
    """
    with _fencing(world, _agent(), "timings: {heartbeat: 0s}\n"), world.rows("msgbox") as clients:
        boots = world.node("db1").boots()
        begun, since = history_end(world), wall_ms()
        world.lab.freeze("db1")
        world.cluster.wait_online("msgbox", "db3", TAKEOVER_S)
        clients["msgbox"].wait_outage(since)
        wait_until(lambda: world.node("db1").state()["boots"] > boots, TAKEOVER_S, "db1 is switched on again")
        world.cluster.wait_members(3, TAKEOVER_S)
        wait_record(world, "db2", begun, "power-is-off", node="db1")
        history, logs = _said(world)
        expect("not-in-a-log" not in history + logs, "no secret is told")


def _known_heir(world):
    """All know who is next in line: from then on that one may begin early."""
    wait_watched(world)
    named = wall_ms()
    wait_until(lambda: wall_ms() > named + HEIR_MS, TAKEOVER_S, "all know who is next")


def test_power_switch_early(world):
    """The next in line has the dead owner switched off, and mounts, before corosync has noticed."""
    with _fencing(world, _agent(), PHYSICAL_SLOW_RING), world.rows("msgbox") as clients:
        wait_slow_ring(world)
        _known_heir(world)
        begun, since = history_end(world), wall_ms()
        world.lab.power_off("db1")
        world.cluster.wait_online("msgbox", "db3", TAKEOVER_S)
        outage = clients["msgbox"].wait_outage(since)
        why = world.cluster.why("msgbox")
        expect(why["because"]["code"] == "heartbeat-stopped", f"it says why: {why['because']}")
        mounted = next(e["time_ms"] for e in why["timeline"] if e["kind"] == "mounted")
        changed = membership_changed(world)
        expect(mounted < changed, f"it was mounted first: {mounted}, membership {changed}")
        wait_record(world, "db2", begun, "power-was-off", "db3", node="db1")
    print(f"  mounted {changed - mounted} ms before the membership changed; clients waited "
          f"{outage['ms']} ms", flush=True)


def test_power_switch_early_frozen(world):
    """A frozen owner is switched off by the next in line, once, whatever corosync says meanwhile.

    The agent needs as long for it as corosync for the membership: either may be first.
    """
    with _fencing(world, _agent(), PHYSICAL), world.rows("msgbox") as clients:
        _known_heir(world)
        boots = world.node("db1").boots()
        begun, since = history_end(world), wall_ms()
        world.lab.freeze("db1")
        world.cluster.wait_online("msgbox", "db3", TAKEOVER_S)
        outage = clients["msgbox"].wait_outage(since)
        wait_until(lambda: world.node("db1").state()["boots"] > boots, TAKEOVER_S, "db1 is switched on again")
        world.cluster.wait_members(3, TAKEOVER_S)
        wait_record(world, "db2", begun, "power-is-off", "db3", node="db1")
        expect(world.node("db1").boots() == boots + 1, "it was switched off once")
    print(f"  clients waited {outage['ms']} ms", flush=True)


def test_power_switch_out_of_reach(world):
    """Nobody starts anything; a person who has seen that the node is off frees it."""
    with _fencing(world, _agent()), world.rows("msgbox"):
        _options(world, NOBODY)
        begun = history_end(world)
        world.lab.power_off("db1")

        def not_fenced():
            instance = world.cluster.instance("msgbox")
            return instance and instance["phase"] == "stranded" and \
                world.cluster.why("msgbox")["because"]["code"] == "not-fenced"
        wait_until(not_fenced, TAKEOVER_S, "msgbox is stranded, and says why")
        for node in ("db2", "db3"):
            wait_record(world, "db2", begun, "power-failed", node, node="db1")
        _, logs = _said(world)
        expect("Connection refused" in logs, "the log says what the agent said")
        world.cluster.run("db2", "confirm-fenced", "db1", "--yes")
        world.cluster.wait_online("msgbox", "db3", TAKEOVER_S)


def test_power_switch_then_watchdog(world):
    """An agent that fails is not the end where the file has another level."""
    with _fencing(world, _agent() + ", watchdog"), world.rows("msgbox"):
        _options(world, NOBODY)
        begun = history_end(world)
        world.lab.power_off("db1")
        world.cluster.wait_online("msgbox", "db3", TAKEOVER_S)
        wait_record(world, "db2", begun, "power-failed", node="db1")
        wait_record(world, "db2", begun, "waits-fence", instance="msgbox")
