"""SQL Server answers, its diagnostics are clean, and yet it does not serve all that it should: `status` says so."""

from support.answers import wait_warning
from support.world import expect

from . import sqlserver_client as client
from .sqlserver_nodes import HOME, Instance

CLUSTER = "sqlserver"
KEY = f"{HOME}/secrets/machine-key"


def test_sqlserver_serves_in_part(world):
    orders = world.online(Instance(world, "orders", health=f"{{timeout: {world.timeout_s}s}}"))
    old = orders.processes("db1")
    expect("serves-in-part" not in str(world.cluster.status("db2")["warnings"]), "all is well at first")
    world.in_node("db1", f"chattr +i {orders.data}/hf_log.ldf")
    try:
        expect(client.refusal(world.lab, orders.endpoint, "INSERT INTO hf..stuck VALUES (0)") == 9001, "a write fails")
        wait_warning(world, "db2", "serves-in-part", "hf", "RECOVERY_PENDING", node="db1")
    finally:
        world.in_node("db1", f"chattr -i {orders.data}/hf_log.ldf")
    expect(orders.processes("db1") == old, "the others are served on")

    world.in_node("db3", f"cp -p {KEY} {KEY}.right; echo another >> {KEY}")
    try:
        world.cluster.run("db1", "move", "orders", "db3", "--force")
        wait_warning(world, "db2", "serves-in-part", KEY, node="db3")
    finally:
        world.in_node("db3", f"mv {KEY}.right {KEY}")
