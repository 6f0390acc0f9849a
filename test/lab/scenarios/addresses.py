"""Somebody takes the address of an instance away from the node that serves it: it is put back."""

from support.answers import wait_no_warning, wait_warning
from support.world import INSTANCES, expect, wait_until

CLUSTER = "quick"
ADDRESS = INSTANCES["msgbox"]["address"]
DELETE = f"ip addr del {ADDRESS}/24 dev public0"
OWN = "10.77.0.11/24"                  # of db1 in the public network
SOON_S = 30
KIND = "address-put-back"


def _here(world, node="db1"):
    return f" {ADDRESS}/" in world.in_node(node, "ip -o -4 addr show dev public0").out


def _records(world):
    """Those of history that say so; asked on another node than where it happened."""
    records = world.cluster.ask("db2", "history", "--instance", "msgbox")["records"]
    return [r for r in records if r["kind"] == KIND]


def _comes_back(world, client, command):
    """Clients go on with the engine that they had, and no node takes it over."""
    seen = {r["time_ms"] for r in _records(world)}
    before = world.cluster.instance("msgbox")["generation"], world.cluster.postmaster("msgbox")
    world.in_node("db1", command)
    news = wait_until(lambda: [r for r in _records(world) if r["time_ms"] not in seen], SOON_S,
                      f"history says that it was put back after: {command}")
    expect(news[-1]["node"] == "db1", f"and where: {news[-1]}")
    expect(_here(world), "the address is back")
    client.wait_rows(100)
    after = world.cluster.instance("msgbox")["generation"], world.cluster.postmaster("msgbox")
    expect(before == after, f"the same engine serves, and nothing was taken over: {before}, {after}")


def test_address_taken_away(world):
    """By hand; as a restart of the network does it: all addresses go, and the node's own comes back;
    and while no daemon runs: the next one adopts the engine that it finds."""
    world.allow_slow_restarts()
    daemon = world.pid("db1", "holdfastd")
    with world.rows("msgbox") as clients:
        _comes_back(world, clients["msgbox"], DELETE)
        _comes_back(world, clients["msgbox"], f"ip addr flush dev public0 && ip addr add {OWN} dev public0")
        _comes_back(world, clients["msgbox"], f"kill -9 {daemon} && {DELETE}")


def test_address_of_somebody_else(world):
    """It is not announced over another computer, which people are told of."""
    with world.rows("msgbox"):
        world.in_node("db3", f"ip addr add {ADDRESS}/32 dev public0 noprefixroute")
        try:
            world.in_node("db1", DELETE)
            wait_warning(world, "db3", "address-lost", f"arping {ADDRESS}", instance="msgbox", node="db1")
            expect(not _here(world), "it is left to the other one")
        finally:
            world.in_node("db3", f"ip addr del {ADDRESS}/32 dev public0")
        wait_until(lambda: _here(world), SOON_S, "it is put back once it is free")
        wait_no_warning(world, "db3", "address-lost")
