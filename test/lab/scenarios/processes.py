"""Holdfast's own processes die, or are restarted; the databases must not notice."""

from support.world import INSTANCES, expect, wait_until, wall_ms

CLUSTER = "quick"
# One fills the node's root file system. The other checks a scheduler setting.
ON_KERNELS = ("daemon_restarted", "corosync_killed")
# These check for client pauses on kernel nodes, which a second lab can cause.
ALONE = ("daemon_restarted", "corosync_killed")
NOTICED_MS = 1500          # a longer gap would mean that clients were disturbed
BACK_S = 30
TICK_MS = 10


def _undisturbed(world, clients, disturb):
    """The disturbance leaves engines and clients alone, and the cluster is whole again."""
    before = {n: (world.cluster.postmaster(n), world.cluster.instance(n)["generation"])
              for n in INSTANCES}
    since = wall_ms()
    disturb()
    world.cluster.wait_members(3)
    for name in INSTANCES:
        world.cluster.wait_online(name)
        clients[name].wait_rows(100)
        after = (world.cluster.postmaster(name), world.cluster.instance(name)["generation"])
        expect(after == before[name], f"{name} runs on untouched: {before[name]}, now {after}")
        gaps = [o for o in clients[name].outages(since) if o["ms"] > NOTICED_MS]
        expect(not gaps, f"clients of {name} did not notice: {gaps}")


def _child(world, node, name):
    """The process of holdfastd there with this name; 0 = none."""
    parent = world.pid(node, "holdfastd")
    done = world.in_node(node, ["pgrep", "-x", "-P", str(parent), name], check=False)
    return int(done.out) if done.out.strip().isdigit() else 0


def _kill_daemon(world):
    before = world.pid("db1", "holdfastd")
    world.in_node("db1", ["kill", "-9", str(before)])
    wait_until(lambda: world.pid("db1", "holdfastd") not in (0, before), BACK_S, "holdfastd is started again")
    wait_until(lambda: world.cluster.attempt("db1", "status").rc == 0, BACK_S, "holdfastd answers")


def test_daemon_killed(world):
    with world.rows() as clients:
        _undisturbed(world, clients, lambda: _kill_daemon(world))


def test_adopted_engine_killed(world):
    """The end of an engine that a new holdfastd has found running is noticed as that of its own."""
    def restarts():
        records = world.cluster.ask("db2", "history", "--instance", "msgbox")["records"]
        return {r["index"]: r["reason"]["code"] for r in records if r["kind"] == "restart"}
    world.allow_slow_restarts()
    with world.rows("msgbox") as clients:
        daemon, engine = world.pid("db1", "holdfastd"), world.cluster.postmaster("msgbox")
        world.in_node("db1", ["kill", "-9", str(daemon)])
        wait_until(lambda: world.pid("db1", "holdfastd") not in (0, daemon), BACK_S, "holdfastd is started again")
        world.cluster.wait_members(3)
        wait_until(lambda: _child(world, "db1", "hf:clients"), BACK_S, "it serves msgbox: it looks for its clients")
        expect(world.cluster.postmaster("msgbox") == engine, "it left the engine alone")
        before, since = restarts(), wall_ms()
        world.in_node("db1", ["kill", "-9", str(engine)])
        wait_until(lambda: restarts().keys() - before.keys(), 2 * BACK_S, "history has a restart")
        clients["msgbox"].wait_replaced(since)
        new = {i: code for i, code in restarts().items() if i not in before}
        expect(list(new.values()) == ["engine-exited"], f"its end was seen, not its silence: {new}")


def test_daemons_killed_everywhere(world):
    def disturb():
        for node in world.lab.nodes:
            world.in_node(node.name, ["kill", "-9", str(world.pid(node.name, "holdfastd"))])
        for node in world.lab.nodes:
            wait_until(lambda n=node: world.cluster.attempt(n.name, "status").rc == 0, BACK_S,
                       f"holdfastd on {node.name} answers")
    with world.rows() as clients:
        _undisturbed(world, clients, disturb)


def _started_on_a_full_disk(world, clients):
    """What its journal kept back lets it start, and is kept back again once there is room. Killed, it leaves
    no room by its end."""
    folder = "/var/lib/holdfast"

    def kept_back():
        return int(world.in_node("db1", f"stat -c %s {folder}/journal.ballast || echo 0").out)

    wait_until(kept_back, BACK_S, "there is room that is kept back")
    whole = kept_back()
    world.in_node("db1", f"fallocate -l $(($(stat -f -c '%f * %S' {folder}) - (1 << 20))) {folder}/big; "
                         f"dd if=/dev/zero of={folder}/rest bs=4k", check=False, timeout=120)
    left = int(world.in_node("db1", f"echo $(($(stat -f -c '%f * %S' {folder})))").out)
    try:
        _undisturbed(world, clients, lambda: _kill_daemon(world))
        expect(kept_back() < whole / 2, f"it was given free: {kept_back()} of {whole}, {left} were left")
    finally:
        world.in_node("db1", ["rm", f"{folder}/big", f"{folder}/rest"])
    world.in_node("db1", ["systemctl", "restart", "holdfastd"])
    wait_until(lambda: kept_back() > whole / 2, BACK_S, "it is kept back again")
    world.cluster.wait_members(3)


def test_daemon_restarted(world):
    with world.rows() as clients:
        _undisturbed(world, clients,
                     lambda: world.in_node("db1", ["systemctl", "restart", "holdfastd"]))
        _undisturbed(world, clients,
                     lambda: world.in_node("db3", ["systemctl", "restart", "holdfastd"]))
        _started_on_a_full_disk(world, clients)
    locked = world.in_node("db1", f"awk '/VmLck/ {{print $2}}' /proc/{world.pid('db1', 'holdfastd')}/status").out
    expect(int(locked) > 0, "it cannot be swapped out")


def test_corosync_killed(world):
    """The node takes part again by itself; whether msgbox stays or moves, no row is lost."""
    with world.rows() as clients:
        since = wall_ms()
        before = world.pid("db1", "corosync")
        world.in_node("db1", ["kill", "-9", str(before)])
        wait_until(lambda: world.pid("db1", "corosync") not in (0, before), BACK_S,
                   "corosync is started again")
        world.cluster.wait_members(3)
        for name in INSTANCES:
            world.cluster.wait_online(name)
            clients[name].wait_rows(100)
        gaps = [o for o in clients["main"].outages(since) if o["ms"] > NOTICED_MS]
        expect(not gaps, f"clients of main on db2 did not notice: {gaps}")
    slice_ms = int(world.in_node("db1", "cat /proc/sys/kernel/sched_rr_timeslice_ms").out)
    expect(slice_ms <= TICK_MS, f"corosync's threads share the processor: each has it for {slice_ms} ms")


def _links_seen(world, node):
    """What status there says of the networks to the other nodes, all of them together."""
    return {seen for n in world.cluster.status(node)["nodes"] if n["name"] != node
            for seen in n["links"].values()}


def test_links_process_hangs(world):
    """The process that asks corosync which networks are up hangs: nobody notices but status."""
    wait_until(lambda: _links_seen(world, "db1") == {True}, BACK_S, "db1 sees all networks")
    with world.rows() as clients:
        def disturb():
            hanging = _child(world, "db1", "holdfast-links")
            world.in_node("db1", ["kill", "-STOP", str(hanging)])
            wait_until(lambda: _links_seen(world, "db1") == {None}, BACK_S,
                       "db1 says that it does not know")
            wait_until(lambda: _child(world, "db1", "holdfast-links") not in (0, hanging), BACK_S,
                       "another process asks")
            wait_until(lambda: _links_seen(world, "db1") == {True}, BACK_S,
                       "db1 sees all networks again")
        _undisturbed(world, clients, disturb)
