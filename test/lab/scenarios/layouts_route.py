"""The route of an address agent is lost or wrong, and the agent's recurring monitor does not notice."""

from support import database
from support.layouts import Router
from support.world import expect, wait_until

CLUSTER = "routed"
ADDRESS = "10.78.200.7"
WAIT_S = 120
# Like some cloud agents, this one reads the route only in a probe. With /run/blind, it never does.
AGENT = """#!/bin/sh
if [ "$1" = monitor ]; then
    echo >>/run/monitors
    [ "$OCF_RESKEY_CRM_meta_interval" = 0 -a ! -e /run/blind ] || exit 0
fi
[ -e /run/ineffective ] || exec "${0%/*}/route" "$@"
"""


def test_route_is_repaired_or_reported(world):
    cluster, owner = world.cluster, world.lab["db1"]
    for node in world.lab.nodes:
        node.put(AGENT, "/usr/lib/ocf/resource.d/lab/shallow", 0o755)
    database.prepare(owner, world.lab.device(4), "/srv/shallow", subnet="all")
    nodes = "".join(f"  {node.name}: {{public: {world.address(node.name)}}}\n" for node in world.lab.nodes)
    text = f"""cluster: demo
{world.fencing}timings: {{token: 3s, patience: 3s, disk_silence: 10s, watchdog: 5min}}
nodes:
{nodes}instances:
  shallow:
    engine: {{type: postgresql, data: /srv/shallow/data}}
    disks: [{{device: {world.lab.device(4)}, mount: /srv/shallow}}]
    address: {{ip: {ADDRESS}, agent: lab/shallow, settings: {{destination: {ADDRESS}}}}}
    owners: {{preferred: [db1]}}
"""

    def warned():
        return any(one["code"] == "address-lost" for one in cluster.status()["warnings"])

    def stays_untouched():
        router.calls.clear()
        owner.run(": >/run/monitors")
        wait_until(lambda: len(owner.run("cat /run/monitors").out) >= 5, WAIT_S, "five more monitors")
        expect(not router.calls and not warned(), f"a working route is left alone: {router.calls}")

    owner.run("sysctl -q net.ipv4.icmp_echo_ignore_all=1", check=True)
    with Router(world).running() as router:
        cluster.apply(text, "db1", "--yes")
        cluster.wait_online("shallow", "db1", WAIT_S)
        router.act("stop", "db2", ADDRESS)
        wait_until(lambda: router.target == "db1", WAIT_S, "a probe finds the lost route")

        owner.run("sysctl -q net.ipv4.icmp_echo_ignore_all=0; touch /run/blind", check=True)
        stays_untouched()
        router.act("start", "db2", ADDRESS)
        wait_until(lambda: router.target == "db1", WAIT_S, "the other nodes find the wrong route")

        owner.run("touch /run/ineffective", check=True)
        router.act("stop", "db2", ADDRESS)
        wait_until(warned, WAIT_S, "a route that the agent does not repair is reported")
        router.act("start", "db1", ADDRESS)
        wait_until(lambda: not warned(), WAIT_S, "the warning ends")
