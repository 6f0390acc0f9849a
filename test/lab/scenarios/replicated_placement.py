"""Companions and placement rules follow the primary of a replicated instance."""

from support import REPOSITORY
from support.answers import expect_refusal
from support.mysqld import Mysqld
from support.replicated import DEADLINE_S, HOME, Replicated
from support.world import expect, wait_until

CLUSTER = "replicated"
NODES = ("db1", "db2", "db3")
READER = "10.77.0.140"
RULES = """    owners: {preferred: [db1, db2, db3]}
    companions: [{unit: jobs.service, failover: true}]
  near:
    engine: {type: service, unit: near.service}
    together_with: [orders]
  far:
    engine: {type: service, unit: far.service}
    owners: {preferred: [db2, db1]}
    apart_from: [orders]
"""


def _install(world, *units):
    for node in world.lab.nodes:
        for number, unit in enumerate(units, 100001):
            node.put(f"exec /usr/bin/sleep {number}\nrestart no\n", f"/etc/lab/services/{unit}")
            node.put(f"[Service]\nExecStart=/usr/bin/sleep {number}\n", f"/etc/systemd/system/{unit}.service")


def _wait_only_on(world, unit, node, nodes=NODES):
    wait_until(lambda: [one for one in nodes if world.pid(one, unit)] == [node], DEADLINE_S,
               f"{unit} runs on {node} only")


def test_placement_follows_the_primary(world):
    _install(world, "jobs", "near", "far")
    orders = Replicated(world, more=RULES).begin()
    with orders.rows() as client:
        for unit, node in ("jobs", "db1"), ("near", "db1"), ("far", "db2"):
            _wait_only_on(world, unit, node)
        expect_refusal(world, "db1", "move orders db2", "kept-apart", "far")
        expect_refusal(world, "db1", "move near db3", "kept-together", "orders")

        orders.run("move", "orders")
        expect(orders.wait_healthy() == "db3", "the switchover avoids the node of far")
        for unit in "jobs", "near":
            _wait_only_on(world, unit, "db3")
        world.cluster.wait_online("near", "db3")
        companions = world.cluster.instance("orders")["companions"]
        expect([(one["unit"], one["up"]) for one in companions] == [("jobs.service", True)], str(companions))

        world.lab.power_off("db3")
        primary = orders.wait_healthy(1, but="db3")
        client.wait_rows(30, DEADLINE_S)
        _wait_only_on(world, "jobs", primary, NODES[:2])
        world.cluster.run("db1", "confirm-fenced", "db3", "--yes")  # a service has no other protection
        _wait_only_on(world, "near", primary, NODES[:2])
        _wait_only_on(world, "far", "db2" if primary == "db1" else "db1", NODES[:2])

        world.lab.power_on("db3")
        orders.wait_healthy()
        world.node(primary).put("exec /usr/bin/false\nrestart no\n", "/etc/lab/services/jobs")
        world.in_node(primary, ["kill", "-9", str(world.pid(primary, "jobs"))])
        for unit in "jobs", "near":
            _wait_only_on(world, unit, "db3")
        expect(orders.wait_healthy() == "db3", "the failing companion causes a switchover")
        expect(world.cluster.why("orders")["because"]["code"] == "companion-fails", "why names the companion")


def test_companion_and_readers_follow_mariadb(world):
    def wait_placed(primary, nodes):
        def readers():
            return [node for node in nodes if f" {READER}/" in world.in_node(node, "ip -o address").out]
        _wait_only_on(world, "jobs", primary, nodes)
        wait_until(lambda: len(found := readers()) == 1 and found != [primary], DEADLINE_S,
                   "one replica has the reader address")

    _install(world, "jobs")
    more = f"    companions: [{{unit: jobs.service}}]\n    replicas: {{reader_address: {READER}}}\n"
    orders = Mysqld(world, "mariadb", more).begin()
    wait_placed(orders.wait_healthy(), NODES)
    orders.run("move", "orders")
    lost = orders.wait_healthy()
    wait_placed(lost, NODES)
    world.lab.power_off(lost)
    wait_placed(orders.wait_healthy(1, but=lost), [node for node in NODES if node != lost])
    world.lab.power_on(lost)
    wait_placed(orders.wait_healthy(), NODES)


def test_apply_announces_a_switchover(world):
    _install(world, "far")
    far = "  far:\n    engine: {type: service, unit: far.service}\n    owners: {possible: [db1]}\n"
    orders = Replicated(world).begin()
    orders.more = far
    world.cluster.apply(orders.yaml(), "db1", "--yes")
    world.cluster.wait_online("far", "db1")
    orders.more += "    apart_from: [orders]\n"
    world.node("db1").put(orders.yaml(), "/tmp/new.yaml")
    announced = world.cluster.run("db1", "apply", "/tmp/new.yaml", "--dry-run")
    world.cluster.apply(orders.yaml(), "db1", "--yes")
    wait_until(lambda: orders.primary() != "db1", DEADLINE_S, "the rule causes a switchover")
    expect(f"switch over orders from db1 to {orders.wait_healthy()}" in announced, announced)


def test_platform_example_runs(world):
    _install(world, "keyserver", "pgagent")
    text = (REPOSITORY / "examples/bts-replicated.yaml").read_text()
    names = ("management", "msgbox", "tracking", "bam")
    try:
        world.cluster.apply(text.replace("cluster: bts-replicated", f"cluster: {world.cluster.name}"), "db1", "--yes")
        primaries = [Replicated(world, name=name).wait_healthy() for name in names]
        expect(primaries == ["db2", "db1", "db2", "db3"], f"each primary is on its preferred node: {primaries}")
        _wait_only_on(world, "keyserver", "db2")
        _wait_only_on(world, "pgagent", "db1")
        expect_refusal(world, "db1", "move msgbox db2", "kept-apart", "tracking")
        for name, unit in ("msgbox", "pgagent"), ("management", "keyserver"):
            world.cluster.run("db1", "move", name, "db3")
            _wait_only_on(world, unit, "db3")
        for name in names:
            Replicated(world, name=name).wait_healthy()
    finally:
        world.restore()
        for node in world.lab.nodes:
            node.run("rm -rf " + " ".join(f"{HOME}/{name} {HOME}/{name}.*" for name in names))
