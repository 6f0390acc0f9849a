"""An instance and its copy on two arrays, on kernels of their own: an array goes, a path, an array with its node."""

from support.arrays import ROOT, SOON_S, allow_rewind, was_rewound
from support.world import ROWS, expect, wait_until, wall_ms

CLUSTER = "arrays"
STOP_S = 5          # timings.quorum_loss_stop


def _history(world, one):
    return world.cluster.ask("db3", "history", "--instance", one.name, "-n", "200")["records"]


def _since(world, one):
    """A function: the reasons of what happened to it from now on."""
    last = max(record["index"] for record in _history(world, one))
    return lambda: [r["reason"]["code"] for r in _history(world, one) if r["index"] > last and r["reason"]]


def _promoted(world, copy, client, since):
    """Returns how long after `since` the client had its first answer from the copy."""
    world.wait_leads(copy)
    client.wait_replaced(since, SOON_S)
    waited = max(client.outages(since), key=lambda gap: gap["ms"])["end_ms"] - since
    print(f"  {copy.name} served after {waited} ms", flush=True)
    return waited


def test_array_loses_its_power(world):
    copy, source = world.pair()
    world.cluster.run("db3", "promote", source.name)    # The first primary was started without wal_log_hints.
    world.wait_leads(source)
    world.wait_safe(copy)
    allow_rewind(world, world.ask, source.name, copy.name)
    with world.load() as client:
        since = wall_ms()
        world.lab.power_off(source.array)
        _promoted(world, copy, client, since)
        world.wait(source, "is kept", role="kept")
        refused = world.cluster.attempt("db3", "online", source.name)
        expect(refused.rc != 0 and "holdfast rebuild" in refused.err, f"what was superseded does not serve: {refused}")
        world.lab.power_on(source.array)
        world.wait_safe(source)
        expect(was_rewound(world, source.name), "the former primary rejoins automatically with pg_rewind")
        addresses = world.in_node(source.home, ["ip", "-br", "addr"]).out
        expect(f"{ROOT.address}/" not in addresses, f"{source.home} has released the primary's address: {addresses}")
        world.cluster.run("db3", "promote", source.name)
        world.wait_leads(source)
        world.wait_safe(copy)


def test_array_is_there_and_a_path_is_not(world):
    source, copy = world.pair()
    happened = _since(world, copy)
    with world.load() as client:
        since = wall_ms()
        world.lab.cut(source.home, "disks")
        client.wait_replaced(since, SOON_S)
        world.wait(source, "is taken over", role="primary", phase="online", owner="db3")
        world.wait_safe(copy)
    expect(not {"promoted", "copy-anew"} & set(happened()), f"the copy follows with what it has: {happened()}")


def test_array_and_owner_lose_their_power(world):
    source, copy = world.pair()
    with world.load() as client:
        since = wall_ms()
        world.lab.power_off(source.home)
        world.lab.power_off(source.array)
        waited = _promoted(world, copy, client, since)
        expect(waited >= STOP_S * 1000, f"not before {source.home} would have stopped by itself: {waited} ms")


def test_array_is_destroyed_after_the_copy_was_cut_off(world):
    source, copy = world.pair()
    with world.load() as client:
        receiver = world.receiver(copy)
        world.in_node(copy.home, ["kill", "-STOP", receiver])
        world.ask("SELECT pg_terminate_backend(pid) FROM pg_stat_replication")
        wait_until(lambda: world.ask("SELECT count(*) FROM pg_stat_replication") == "0", SOON_S, "it is disconnected")
        wait_until(lambda: world.ask("SELECT count(*) > 0 FROM pg_stat_activity WHERE wait_event = 'SyncRep'") == "t",
                   SOON_S, "commits wait for it")
        since = wall_ms()
        world.destroy(source)
        world.wait(source, "is superseded", role="kept")
        world.in_node(copy.home, ["kill", "-CONT", receiver], check=False)
        _promoted(world, copy, client, since)
        world.renew(source)
        world.wait_safe(source)
        client.wait_rows(ROWS, SOON_S)
