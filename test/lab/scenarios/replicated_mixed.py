"""A replicated instance and an instance on a shared disk in one cluster."""

from support import database
from support.native_world import SWITCH, connect_switch
from support.replicated import DEADLINE_S, Replicated
from support.world import expect

CLUSTER = "replicated"
SHOP = """  shop:
    engine: {{type: postgresql, data: /srv/shop/data}}
    disks: [{{device: {device}, mount: /srv/shop}}]
    address: 10.77.0.131
    owners: {{preferred: [db1, db3]}}
fencing: [{{agent: fence_lab, options_file: {switch}}}]
"""


def test_replicated_next_to_shared_disks(world):
    cluster = world.cluster
    connect_switch(world)
    database.prepare(world.lab["db1"], world.lab.device(4), "/srv/shop")
    orders = Replicated(world, more=SHOP.format(device=world.lab.device(4), switch=SWITCH)).begin()
    cluster.wait_online("shop", "db1", DEADLINE_S)
    loss = next(one for one in cluster.ask("db3", "plan")["losses"] if one["name"] == "db1")
    expect({move["instance"] for move in loss["moves"]} == {"orders", "shop"}, f"the plan moves both: {loss}")
    with orders.rows():
        world.lab.power_off("db1")
        orders.wait_healthy(1, but="db1")
        cluster.wait_online("shop", "db3", DEADLINE_S)
    why = cluster.ask("db3", "why", "orders")
    expect(why["outage_ms"] and not why["planned"], f"why reports the failover: {why}")
    cluster.run("db3", "offline", "orders", "--yes")
    world.lab.power_on("db1")
    cluster.wait_members(3)
