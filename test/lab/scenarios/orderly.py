"""A node is stopped, rebooted or switched off in order: it hands over first, and takes part again by itself."""

from support import REPOSITORY
from support.answers import history_end, wait_record
from support.world import INSTANCES, expect, wait_until

CLUSTER = "quick"
# These check that the watchdog is disarmed.
ON_KERNELS = ("stop_hands_over", "daemons_stopped_everywhere", "stop_without_quorum", "package_removed")
ENDED_S = 90
BACK_S = 90
CLEANLY = "database system was shut down"
CRASHED = "was interrupted"                         # "; last known up at": it has to recover


def _node(world, name, seen_by="db2"):
    return next(n for n in world.cluster.status(seen_by)["nodes"] if n["name"] == name)


def back(world, name, seen_by="db2"):
    """It is a member and in service, and nobody had to say so."""
    def in_service():
        status = world.cluster.status(seen_by)
        return status and status["cluster"]["current"] and any(
            n["name"] == name and n["state"] == "up" and not n["drained"] for n in status["nodes"])
    wait_until(in_service, BACK_S, f"{name} takes part again by itself")


def _stop_in_order(world, node, command=("systemctl", "stop", "holdfastd")):
    """Stop the daemon, which must remove its crash marker and disarm the watchdog."""
    def left_armed():
        return world.in_node(node, ["dmesg"]).out.count("watchdog did not stop")

    before = left_armed()
    world.in_node(node, list(command), timeout=ENDED_S)
    expect(world.in_node(node, "test -e /var/lib/holdfast/running", check=False).rc == 1, f"{node} ends in order")
    expect(left_armed() <= before, f"the watchdog of {node} is disarmed")


def _down_as_planned(world):
    """A node that drained itself for its shutdown is reported as down, without a warning about the drain."""
    codes = {w["code"] for w in world.cluster.status("db2")["warnings"] if w.get("node") == "db1"}
    return "node-down" in codes and "node-drained" not in codes


def _starts(world, name, node):
    """How PostgreSQL found its data at each start there."""
    log = world.in_node(node, f"cat /var/log/holdfast/{name}-postgresql.log", check=False).out
    return [CLEANLY if CLEANLY in line else CRASHED for line in log.splitlines()
            if CLEANLY in line or CRASHED in line]


def stopped_cleanly(starts):
    return CRASHED not in starts


def all_stopped_cleanly(world, before):
    """Each instance starts again, on data that its server had closed. That it is called online does not say so: a
    node that was stopped before it, and is back first, knows no better."""
    def since(name):
        return [start for n in world.lab.nodes for start in _starts(world, name, n.name)[len(before[name][n.name]):]]
    for name in INSTANCES:
        wait_until(lambda n=name: since(n), BACK_S, f"{name} starts again")
        world.cluster.wait_online(name)
        expect(stopped_cleanly(since(name)), f"{name} was shut down properly: {since(name)}")


def all_starts(world):
    return {name: {n.name: _starts(world, name, n.name) for n in world.lab.nodes} for name in INSTANCES}


def test_stop_hands_over(world):
    before, boots, since = all_starts(world), world.node("db1").boots(), history_end(world)
    with world.rows() as clients:
        _stop_in_order(world, "db1")
        expect(not world.serves("db1", "msgbox"), "nothing of msgbox is left on db1 when the stop has ended")
        expect(world.cluster.instance("msgbox", "db2")["owner"] == "db3", "db3 has it by then")
        clients["msgbox"].wait_rows(50)
        cause = wait_record(world, "db2", since, "drained", by="holdfastd", kind="node-flags", node="db1")["by"]
        wait_until(lambda: _down_as_planned(world), ENDED_S, "status says that nothing is broken")
        wait_record(world, "db2", since, None, by=cause, kind="node-lost", node="db1")
        world.in_node("db1", ["systemctl", "start", "holdfastd"])
        back(world, "db1")
        wait_record(world, "db2", since, "resumed", by="holdfastd", kind="node-flags", node="db1")
    starts = all_starts(world)["msgbox"]["db3"][len(before["msgbox"]["db3"]):]
    expect(starts == [CLEANLY], f"it was handed over, not taken: {starts}")
    expect(world.node("db1").boots() == boots, "nothing has reset db1")


def test_reboot_hands_over(world):
    before, boots, since = all_starts(world), world.node("db1").boots(), history_end(world)
    with world.rows() as clients:
        world.in_node("db1", ["reboot"])
        wait_until(lambda: world.node("db1").state()["boots"] == boots + 1, ENDED_S, "db1 boots")
        world.cluster.wait_online("msgbox", "db3")
        clients["msgbox"].wait_rows(50)
        back(world, "db1")
        wait_record(world, "db2", since, "drained", by="reboot", kind="node-flags", node="db1")
    starts = all_starts(world)["msgbox"]["db3"][len(before["msgbox"]["db3"]):]
    expect(starts == [CLEANLY], f"it was handed over, not taken: {starts}")


def test_restart_touches_nothing(world):
    """Of any kind, as a package does it; also when the node was stopped in order before."""
    world.allow_slow_restarts()
    engine, index = world.cluster.postmaster("msgbox"), world.cluster.status("db2")["instances"]
    with world.rows("msgbox"):
        for verb in ("restart", "try-restart"):
            daemon = world.pid("db1", "holdfastd")
            world.in_node("db1", ["systemctl", verb, "holdfastd"])
            wait_until(lambda d=daemon: world.pid("db1", "holdfastd") not in (0, d), BACK_S, f"{verb} restarts it")
            wait_until(lambda: world.cluster.attempt("db1", "status").rc == 0, BACK_S, "holdfastd answers")
            world.cluster.wait_members(3)
            expect(world.cluster.postmaster("msgbox") == engine, f"{verb} leaves the engine alone")
            expect(not _node(world, "db1")["drained"], f"{verb} drains nothing")
    expect([i["generation"] for i in world.cluster.status("db2")["instances"]] == [i["generation"] for i in index],
           "nobody took anything over")


def test_drain_of_an_administrator_stays(world):
    """Whether it was asked for before the stop, or while the node is away."""
    world.cluster.run("db2", "drain", "db1", "--yes")
    world.in_node("db1", ["systemctl", "stop", "holdfastd"], timeout=ENDED_S)
    world.in_node("db1", ["systemctl", "start", "holdfastd"])
    world.cluster.wait_members(3)
    world.cluster.run("db2", "move", "main", "db3")         # decided after db1 was a member: it had its chance
    expect(_node(world, "db1")["drained"], "db1 stays drained")
    world.cluster.run("db2", "resume", "db1")
    world.in_node("db1", ["systemctl", "stop", "holdfastd"], timeout=ENDED_S)
    world.cluster.run("db2", "drain", "db1", "--yes")
    world.in_node("db1", ["systemctl", "start", "holdfastd"])
    world.cluster.wait_members(3)
    world.cluster.run("db2", "move", "main", "db2")
    expect(_node(world, "db1")["drained"], "db1 stays drained by who asked while it was away")


ONLY_DB1 = ("owners: {preferred: [db1, db3]}", "owners: {preferred: [db1], possible: [db1]}")


def test_what_nobody_else_can_take(world):
    """It is shut down properly, and is back with its node."""
    before = all_starts(world)
    world.cluster.apply(world.yaml.replace(*ONLY_DB1, 1), "db1", "--yes")
    with world.rows() as clients:
        boots, since = world.node("db1").boots(), history_end(world)
        world.in_node("db1", ["systemctl", "reboot"])
        wait_until(lambda: world.node("db1").state()["boots"] == boots + 1, ENDED_S, "db1 boots")
        world.cluster.wait_online("msgbox", "db1", BACK_S)
        clients["msgbox"].wait_rows(50)
        back(world, "db1")
        wait_record(world, "db2", since, "requested-offline", by="reboot", kind="wanted", instance="msgbox")
    starts = all_starts(world)["msgbox"]["db1"][len(before["msgbox"]["db1"]):]
    expect(starts == [CLEANLY], f"it was shut down properly: {starts}")


def test_two_stopped_at_once(world):
    """Both that serve: the third one has it all."""
    before = all_starts(world)
    with world.rows():
        for node in ("db1", "db2"):
            world.in_node(node, ["systemctl", "stop", "--no-block", "holdfastd"])
        for node in ("db1", "db2"):
            wait_until(lambda n=node: not world.pid(n, "holdfastd"), ENDED_S, f"holdfastd on {node} has ended")
            expect(not any(world.serves(node, name) for name in INSTANCES), f"{node} serves nothing")
        for name in INSTANCES:
            world.cluster.wait_phase(name, "online", "db3", node="db3")
        world.in_node("db2", ["rm", "/var/lib/holdfast/stopped"])       # then the others know why it is drained
        for node in ("db1", "db2"):
            world.in_node(node, ["systemctl", "start", "holdfastd"])
        for node in ("db1", "db2"):
            back(world, node, "db3")
    all_stopped_cleanly(world, before)


def test_all_switched_off(world):
    """The room is powered down: every database ends properly, and is back afterwards."""
    before = all_starts(world)
    for node in reversed(world.lab.nodes):                  # the one without instances first
        world.in_node(node.name, ["poweroff"])
    for node in world.lab.nodes:
        wait_until(lambda n=node: n.state()["power"] == "off", ENDED_S, f"{node.name} is off")
    for node in world.lab.nodes:
        world.lab.power_on(node.name, wait=False)
    for node in world.lab.nodes:
        node.wait_ready(BACK_S)
    world.cluster.wait_members(3)
    for name in INSTANCES:
        world.cluster.wait_online(name)
    for node in world.lab.nodes:
        back(world, node.name)
    all_stopped_cleanly(world, before)


def test_daemons_stopped_everywhere(world):
    """One after the other, while the computers run on: the last one has nobody to hand over to."""
    before = all_starts(world)
    for node in reversed(world.lab.nodes):
        _stop_in_order(world, node.name)
        expect(not any(world.serves(node.name, name) for name in INSTANCES), f"{node.name} serves nothing")
    for node in world.lab.nodes:
        world.in_node(node.name, ["systemctl", "start", "holdfastd"])
    for name in INSTANCES:
        world.cluster.wait_online(name)
    for node in world.lab.nodes:
        back(world, node.name)
    all_stopped_cleanly(world, before)


def test_stop_without_quorum(world):
    """Its duty ends what it runs; then it is gone, and nothing resets it."""
    boots = world.node("db1").boots()
    for node in ("db2", "db3"):
        world.lab.power_off(node)
    _stop_in_order(world, "db1")
    expect(not world.serves("db1", "msgbox"), "nothing of msgbox is left on db1")
    expect(world.node("db1").boots() == boots, "nothing has reset db1")


def test_started_again_at_once(world):
    """Before it was through with the stop: that goes to its end, and is undone."""
    with world.rows("msgbox"):
        before = world.pid("db1", "holdfastd")
        world.in_node("db1", ["systemctl", "stop", "--no-block", "holdfastd"])
        world.in_node("db1", ["systemctl", "start", "holdfastd"])
        wait_until(lambda: world.pid("db1", "holdfastd") not in (0, before), ENDED_S, "another holdfastd runs")
        back(world, "db1")
        world.cluster.wait_online("msgbox")


def test_package_removed(world):
    """By the package's own script: it hands over, and stays where a database would have to be stopped for it."""
    world.node("db1").put((REPOSITORY / "debian/holdfast.prerm").read_text(encoding="utf-8"), "/root/prerm")
    world.cluster.apply(world.yaml.replace(*ONLY_DB1, 1), "db1", "--yes")
    engine = world.cluster.postmaster("msgbox")
    done = world.in_node("db1", ["sh", "/root/prerm", "remove"], check=False, timeout=ENDED_S)
    expect(done.rc == 1 and "msgbox" in done.err, f"the package stays: {done}")
    expect(world.cluster.postmaster("msgbox") == engine, "and msgbox runs on")
    world.cluster.apply(world.yaml)
    with world.rows():
        _stop_in_order(world, "db1", ["sh", "/root/prerm", "remove"])
        expect(world.cluster.instance("msgbox", "db2")["owner"] == "db3", "db3 has it")
        expect(not world.pid("db1", "holdfastd"), "nothing runs that is removed")
