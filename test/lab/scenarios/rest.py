"""What holdfastd keeps goes by what is there; what all instances share may die."""

from support.world import INSTANCES, PATIENT, expect, wait_until

CLUSTER = "quick"
ON_KERNELS = ("state_is_sized_by_what_is_there",)
# A hundred instances keep three nodes busy for long, and the other labs with them.
ALONE = ("state_is_sized_by_what_is_there",)
BACK_S = 60
BASE_KIB, INSTANCE_KIB = 6 * 1024, 40
UNTRIMMED_KIB = 512     # GROWN_BYTES in src/daemon/host/memory.c
SHARED = ("hf:heartbeat", "hf:key-watch", "hf:disk-check", "hf:clients")
TEMPLATE = "/etc/systemd/system/idle@.service"
OFFLINE = "  idle-{0}:\n    engine: {{type: service, unit: idle@{0}.service}}\n    online: false\n"


def _own_kib(world, node):
    return int(world.in_node(node, f"awk '/RssAnon/ {{print $2}}' /proc/{world.pid(node, 'holdfastd')}/status").out)


def _workers(world, name):
    daemon = world.pid("db1", "holdfastd")
    return world.in_node("db1", ["pgrep", "-x", "-P", str(daemon), name], check=False).out.split()


def _restart(world, node):
    world.in_node(node, "systemctl restart holdfastd")
    world.cluster.wait_members(3)
    world.cluster.wait_online("msgbox", "db1")


def test_state_is_sized_by_what_is_there(world):
    """On the node that was given the file, and on one that was told."""
    text = PATIENT + world.yaml
    world.allow_slow_restarts()
    for node in world.lab.nodes:
        node.put("[Service]\nExecStart=/usr/bin/sleep infinity\n", TEMPLATE)
    for node in ("db1", "db3"):      # pages that earlier instances have touched stay with a daemon
        _restart(world, node)
    before = world.cluster.postmaster("msgbox"), world.node("db1").boots()
    try:
        for count in (1, 10, 100):
            world.cluster.apply(text + "".join(map(OFFLINE.format, range(count))))
            most = BASE_KIB + UNTRIMMED_KIB + count * INSTANCE_KIB
            wait_until(lambda m=most: max(_own_kib(world, n) for n in ("db1", "db3")) <= m, BACK_S,
                       f"with {count} more instances holdfastd has at most {most} KiB of its own")
            print(f"  {count} more: {_own_kib(world, 'db1')} KiB", flush=True)
        _restart(world, "db1")
        expect((world.cluster.postmaster("msgbox"), world.node("db1").boots()) == before,
               "a new daemon comes to all of them, and msgbox runs on")
    finally:
        world.cluster.apply(text)
        for node in world.lab.nodes:
            node.run(["rm", TEMPLATE])


def test_shared_workers_killed(world):
    """One of each for two instances; others go on with their work, and nothing moves."""
    with world.rows() as clients:
        world.cluster.run("db2", "move", "main", "db1", "--yes")
        before = {n: world.cluster.wait_online(n, "db1")["generation"] for n in INSTANCES}
        wait_until(lambda: all(len(_workers(world, n)) == 1 for n in SHARED), BACK_S, f"one of each: {SHARED}")
        killed = [pid for name in SHARED for pid in _workers(world, name)]
        world.in_node("db1", ["kill", "-9", *killed])
        wait_until(lambda: all(set(_workers(world, n)) - set(killed) for n in SHARED), BACK_S, "others are there")
        for name in INSTANCES:
            clients[name].wait_rows(100)
        after = {n: world.cluster.wait_online(n, "db1")["generation"] for n in INSTANCES}
        expect(after == before, f"nothing has moved: {before}, now {after}")
