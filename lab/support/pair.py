"""Two nodes and a witness: what is asked of them whatever the witness is, a disk or a host."""

from support.answers import wait_warning
from support.world import INSTANCES, expect, wait_until, wall_ms

NODES = ("db1", "db2")
TAKEOVER_S = 60
STOP_S = 20


def other(node):
    return {"db1": "db2", "db2": "db1"}[node]


def all_on(world, node, deadline_s=TAKEOVER_S):
    for name in INSTANCES:
        world.cluster.wait_phase(name, "online", node, deadline_s, node)


def serving(world, node):
    return [name for name in INSTANCES if world.serves(node, name)]


def nothing_on(world, node):
    for name in INSTANCES:
        world.wait_gone(node, name, STOP_S)


def codes(world, node):
    return {w["code"]: w["text"] for w in world.cluster.status(node)["warnings"]}


def witness(world, node):
    """What the node says of the witness."""
    cluster = world.cluster.ask(node, "status")["cluster"]
    return cluster["witness_disk"] or cluster["witness_host"]


def wait_votes(world):
    for node in NODES:
        wait_until(lambda n=node: witness(world, n)["votes"], 30, f"{node} has the witness's vote")


def rejoin(world):
    for network in ("public", "private"):
        world.lab.heal("db1", network)
    world.cluster.wait_members(2)
    wait_votes(world)


def power_cut(world, lost):
    """The other node takes over, and stays up when it is alone with the witness."""
    left = other(lost)
    wait_votes(world)
    with world.rows() as clients:
        since = wall_ms()
        world.lab.power_off(lost)
        all_on(world, left)
        for client in clients.values():
            client.wait_rows(50)
        taken = "msgbox" if lost == "db1" else "main"
        print(f"  {taken}: {clients[taken].wait_outage(since)['ms']} ms", flush=True)
        stays = world.cluster.postmaster(taken)
        for client in clients.values():
            client.wait_rows(300)
        expect(world.cluster.postmaster(taken) == stays, f"{taken} stays up on {left}")
        world.lab.power_on(lost)
        world.cluster.wait_members(2)
        wait_votes(world)


def all_networks_cut(world, *data):
    """Both nodes live and reach the witness: the one that clients can reach goes on, alone."""
    wait_votes(world)
    with world.rows() as clients:
        since = wall_ms()
        world.lab.cut("db1", "public", how="link")
        world.lab.cut("db1", "private", how="link")
        all_on(world, "db2")
        nothing_on(world, "db1")
        print(f"  msgbox: {clients['msgbox'].wait_outage(since)['ms']} ms", flush=True)
        wait_warning(world, "db1", "witness-elsewhere", *data)
        rejoin(world)


def parted_in_silence(world):
    """No node can tell which side clients reach: one goes on all the same, and one only."""
    wait_votes(world)
    world.lab.cut("db1", "public")
    world.lab.cut("db1", "private")

    def one():
        return sorted(len(serving(world, n)) for n in NODES) == [0, len(INSTANCES)]
    wait_until(one, TAKEOVER_S, "one node serves everything, and the other nothing")
    rejoin(world)
