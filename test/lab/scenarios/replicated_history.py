"""The history of an instance begins with its creation."""

from support.replicated import Replicated
from support.world import expect, wall_ms

CLUSTER = "replicated"


def test_new_instance_inherits_no_history(world):
    """`sales` is added after `orders` has had a switchover and was removed."""
    orders = Replicated(world).begin()
    orders.run("move", "orders")
    orders.wait_healthy()
    world.restore()
    removed_ms = wall_ms()
    Replicated(world, name="sales").begin()
    records = world.cluster.ask("db1", "history", "--instance", "sales")["records"]
    inherited = [record["text"] for record in records if record["time_ms"] < removed_ms]
    expect(len(records) > len(inherited), "the new instance has its own history")
    expect(not inherited, f"the new instance has no event of the removed one: {inherited}")
