"""The cluster's key is renewed while it serves, also when a node fails in the middle."""

from concurrent.futures import ThreadPoolExecutor

from scenarios.removal import _join, _reloads, _two_are_left, _votes
from support.world import expect, wait_until

CLUSTER = "quick"
# Only with reservations can a dead failover target be removed at once. The power cut must lose unsynced files.
ON_KERNELS = ("removed_nodes_key_is_worth_nothing", "key_renewal_outlives_a_power_cut")
KEY = "/etc/corosync/authkey"
NODES = ("db1", "db2", "db3")
SOON_S = 120


def _keys(world, nodes=NODES):
    """Whatever key files there are."""
    return {world.in_node(node, f"sha256sum {KEY}*", check=False).out for node in nodes}


def _one_key(world, nodes=NODES):
    keys = _keys(world, nodes)
    return next(iter(keys)) if len(keys) == 1 and next(iter(keys)).count("\n") == 1 else None


def _corosync_runs_s(world):
    return int(world.in_node("db3", "ps -o etimes= -p $(systemctl pid corosync)").out)


def _running(world):
    """Changes with any failover, engine restart or fencing."""
    return ([(world.cluster.instance(n)["generation"], world.cluster.postmaster(n)) for n in ("msgbox", "main")],
            [node.state()["boots"] for node in world.lab.nodes])


def _warnings(world):
    return {w["code"] for w in world.cluster.ask("db2", "status")["warnings"]}


def _delay_ground(world):
    return (world.cluster.instance("msgbox", "db2")["patience"] or {}).get("ground")


def test_key_is_renewed(world):
    before, running = _one_key(world), _running(world)
    world.cluster.run("db1", "node", "add", "db4")
    with world.rows():
        world.cluster.run("db2", "key", "renew")
    expect(":5410" not in world.in_node("db1", "ss -ltn").out, "the token that was out is withdrawn")
    expect(wait_until(lambda: _one_key(world), SOON_S, "all have one key") != before, "it is another one")
    expect(_running(world) == running, "no failover, restart or fencing")
    expect(world.in_node("db3", f"stat -c %a {KEY}").out.strip() == "400", "only root reads it")
    world.lab.reset("db3")
    world.cluster.wait_members(3)


def test_key_renewal_tolerates_a_membership_gap(world):
    """Corosync sometimes drops a node while it switches keys. A short network cut produces that gap every time."""
    world.cluster.apply(world.yaml + "timings: {patience: 0s}\n")
    before, running = _one_key(world), _running(world)
    with world.rows(), ThreadPoolExecutor(1) as beside:
        renewal = beside.submit(world.cluster.run, "db2", "key", "renew")
        wait_until(lambda: _delay_ground(world) == "key-renewal", SOON_S, "db1 announces a longer failover delay")
        world.lab.cut("db1", "all")
        wait_until(lambda: _votes(world, "db2")[0] == 2, SOON_S, "Corosync drops db1")
        world.lab.heal("db1", "all")
        renewal.result()
    expect(wait_until(lambda: _one_key(world), SOON_S, "all have one key") != before, "the key is new")
    expect(_running(world) == running, "no failover, restart or fencing")
    wait_until(lambda: _delay_ground(world) == "stated", SOON_S, "the configured delay applies again")


def test_removed_nodes_key_is_worth_nothing(world):
    """It was stolen; its name and addresses are let in again, for the computer that comes in its place."""
    world.in_node("db3", f"cp {KEY} /root/stolen && sync -f /root")
    world.lab.power_off("db3")
    wait_until(lambda: _votes(world, "db1")[0] == 2, SOON_S, "db3 is gone")
    world.cluster.wait_members(2)       # the daemons know it later than corosync
    refused = world.cluster.attempt("db1", "key", "renew")
    expect(refused.rc == 1 and "db3" in refused.err, f"it would be locked out: {refused}")
    expect("holdfast key renew" in world.cluster.run("db2", "node", "remove", "db3", "--yes"), "what is left to do")
    _two_are_left(world)
    with world.rows():
        world.cluster.run("db1", "key", "renew")
        world.lab.power_on("db3")
        _join(world, "--force")
        world.in_node("db3", f"systemctl stop holdfastd corosync && cp {KEY} /root/own && cp /root/stolen {KEY}",
                      timeout=SOON_S)
        try:
            wait_until(lambda: _votes(world, "db1")[0] == 2, SOON_S, "db3 has left")
            world.in_node("db3", "systemctl start corosync")
            wait_until(lambda: _corosync_runs_s(world) >= 5, SOON_S, "db3 has tried for a while")
            expect(_votes(world, "db3")[0] == 1 and _votes(world, "db1")[0] == 2, "the old key opens nothing")
        finally:
            world.in_node("db3", f"systemctl stop corosync; cp /root/own {KEY}; systemctl start corosync holdfastd")
        world.cluster.wait_members(3)


def test_key_renewal_outlives_a_power_cut(world):
    """db3 has stored the new key, and is gone before corosync reads it."""
    before = _one_key(world)
    reloads = _reloads(world, "db1")
    late = str(world.pid("db3", "holdfastd"))
    with world.rows(), ThreadPoolExecutor(1) as beside:
        asked = beside.submit(world.cluster.attempt, "db1", "key", "renew")
        world.in_node("db3", f"until [ -e {KEY}.offered -o -e {KEY}.next ]; do :; done; kill -STOP {late}; "
                             f"sync -f {KEY}")
        world.lab.power_off("db3")
        wait_until(lambda: "key-unfinished" in _warnings(world), SOON_S, "status tells")
        expect(world.cluster.attempt("db2", "token").rc == 1, "no token is made meanwhile")
        wait_until(lambda: _votes(world, "db1")[0] == 2, SOON_S, "db3 is gone")
        wait_until(lambda: _reloads(world, "db1") != reloads, SOON_S, "the others have settled on one")
        world.lab.power_on("db3")
        world.cluster.wait_members(3, SOON_S)
        expect(wait_until(lambda: _one_key(world), SOON_S, "all have one key") != before, "the new one")
        expect(asked.result().rc in (0, 6), f"the command has ended, or said that it goes on: {asked.result()}")
    wait_until(lambda: "key-unfinished" not in _warnings(world), SOON_S, "status tells no more")


def test_key_that_cannot_be_stored(world):
    before = _one_key(world)
    world.in_node("db3", "mount --bind -o ro /etc/corosync /etc/corosync")
    try:
        with world.rows():
            done = world.cluster.attempt("db1", "key", "renew")
    finally:
        world.in_node("db3", "umount /etc/corosync")
    expect(done.rc == 1 and "db3" in done.err, f"the error names the node: {done}")
    expect(wait_until(lambda: _one_key(world), SOON_S, "all have one key") == before, "the old one")
