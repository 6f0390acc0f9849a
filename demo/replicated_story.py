"""make demo STORAGE=replicated: a failover, a rejoin and a switchover without a shared disk."""

import os

from narration import PRINTED, SHOWN, chapter, say, say_rows
from support import database
from support.client import RowClient, wall_ms
from support.replicated import ADDRESS, DATA, YAML, Replicated, ReplicatedWorld
from holdfast_lab import Lab


def set_up(lab: Lab, folder: str) -> Replicated:
    world = ReplicatedWorld(lab.name, folder, os.environ.get("HOLDFAST_INSTALL"), 3, YAML)
    world.lab = world.cluster.lab = lab
    world.yaml = world.yaml[world.yaml.index("cluster:"):]
    orders = Replicated(world)
    chapter("Starting three nodes as namespaces on this host, with no shared disk and no fence device")
    world.bring_up(bare=True)
    chapter(f"Creating a PostgreSQL {database.VERSION} database in {DATA} on db1")
    database.unpack(lab["db1"], DATA)
    chapter("Creating the cluster: holdfast init on db1, then holdfast join on db2 and db3")
    world.form_cluster()
    chapter("holdfast apply cluster.yaml: Holdfast adopts the database and builds two replicas")
    say(orders.yaml())
    say("\n" + world.cluster.apply(orders.yaml()))
    orders.wait_healthy()
    say("\n" + orders.run("status"))
    return orders


def wait_for_new_primary(client: RowClient, since_ms: int) -> int:
    client.wait_replaced(since_ms)
    return int(max((gap["ms"] for gap in client.outages(since_ms)), default=0))


def power_cut(orders: Replicated, client: RowClient) -> int:
    begin = len(PRINTED)
    chapter("Cutting the power to db1, the primary: its processes are killed without a shutdown")
    since_ms = wall_ms()
    orders.lab.power_off("db1")
    outage_ms = wait_for_new_primary(client, since_ms)
    primary = orders.wait_healthy(1, but="db1")
    chapter("The replica with the most data is now the primary")
    say(f"the client waited {outage_ms} ms")
    say_rows(client.check())
    SHOWN.extend(["...", *PRINTED[begin + 1:], "..."])
    say("\n" + orders.cluster.run(primary, "why", "orders"))
    return outage_ms


def fail_back(orders: Replicated, client: RowClient) -> None:
    chapter("Powering on db1: Holdfast rewinds its database if necessary, and starts it as a replica")
    orders.lab.power_on("db1")
    orders.cluster.wait_members(3)
    orders.wait_healthy()
    say("\n" + orders.run("status"))
    chapter("holdfast move orders db1")
    since_ms = wall_ms()
    say(orders.run("move", "orders", "db1"))
    say(f"the client waited {wait_for_new_primary(client, since_ms)} ms")
    orders.wait_healthy()


def story(lab: Lab, folder: str) -> dict[str, int]:
    orders = set_up(lab, folder)
    chapter(f"Starting a client that continuously commits rows through the virtual IP address {ADDRESS}")
    client = RowClient(lab, ADDRESS, folder, gap_ms=20)
    client.wait_rows(300)
    outage_ms = power_cut(orders, client)
    fail_back(orders, client)
    chapter("Stopping the client and checking that every committed row is present")
    checked = client.finish()
    say_rows(checked)
    return {"outage_ms": outage_ms, **{key: checked[key] for key in ("acknowledged", "present", "lost", "doubled")}}
