"""An instance of SQL Server on real kernels, whose power cut loses what was not synced, and where the array fences."""

from support.world import expect, wait_until

from .sqlserver import frozen_owner, power_cut
from .sqlserver_client import SERVED_S
from .sqlserver_nodes import HOME, Instance, install, state

MAIN = "  main:\n"      # the last instance of the file; its disk is borrowed


def test_sqlserver_power_cut_and_frozen_owner(world):
    orders = Instance(world, "orders", 2, "db2, db3", borrowed=True)
    world.cluster.run("db1", "offline", "main")
    world.cluster.wait_phase("main", "offline")
    try:
        install(world.lab)
        for node in world.lab.nodes:        # these nodes have less memory than the least limit
            node.run(f"sed -i /memory/d {HOME}/mssql.conf && sync -f {HOME}")
        state(world, world.yaml[:world.yaml.index(MAIN)], orders)
        if orders.wait_online() != "db2":       # a busy machine may lose a member for a moment
            wait_until(lambda: world.cluster.attempt("db1", "move", "orders", "db2").rc == 0, SERVED_S, "it moves")
        orders.wait_online("db2")
        with orders.rows() as writer:
            power_cut(world, orders, "db2", "db3")
            writer.wait_rows()
            fenced = wait_until(lambda: world.cluster.why("orders")["fenced"], SERVED_S, "why tells of the fence")
            expect(fenced["node"] == "db2", f"db2 is fenced: {fenced}")
            world.lab.power_on("db2")
            world.cluster.wait_members(3)
            wait_until(lambda: (world.cluster.instance("orders") or {}).get("next") == "db2", SERVED_S,
                       "db2 is next in line")
            frozen_owner(world, orders, writer, "db3", "db2")
    finally:
        world.cluster.attempt("db1", "offline", "orders")
        status = wait_until(world.cluster.status, SERVED_S, "a member that answers")
        if any(one["name"] == "orders" for one in status["instances"]):
            world.cluster.wait_phase("orders", "offline")
