"""Network names of instances: in hosts files of all nodes, and in DNS while the server comes and goes."""

from support.world import INSTANCES, expect, wait_until

CLUSTER = "quick"
NAME = "msgbox.example.test"
SERVER = "10.77.0.13"                  # db3 has the name server; msgbox does not run there
SOON_S = 60
CONF = """
options { directory "/root/dns"; listen-on { any; }; listen-on-v6 { none; }; recursion no;
          pid-file "/root/dns/pid"; session-keyfile "/root/dns/session.key"; dnssec-validation no; };
include "/root/dns/key";
controls { };
zone "example.test" { type primary; file "/root/dns/zone"; update-policy { grant holdfast zonesub ANY; }; };
"""
ZONE = """$TTL 60
@ IN SOA ns.example.test. root.example.test. 1 3600 600 86400 60
@ IN NS ns.example.test.
ns IN A 10.77.0.13
"""


def _yaml(world, names):
    address = f"    address: {INSTANCES['msgbox']['address']}\n"
    return (world.yaml.replace(address, f"{address}    network_name: {NAME}\n", 1)
            .replace("instances:\n", f"names: {names}\ninstances:\n", 1))


def _hosts(world, node):
    return world.in_node(node, ["cat", "/etc/hosts"]).out


def _looked_up(world):
    return world.in_node("db1", ["dig", "+short", "+time=1", "+tries=1", f"@{SERVER}", NAME],
                         check=False).out.strip()


def _warned(world, node):
    return [w for w in world.cluster.ask(node, "status")["warnings"] if w["code"] == "name-not-kept"]


def test_names_are_in_hosts_files(world):
    before = {node.name: _hosts(world, node.name) for node in world.lab.nodes}
    line = f"{INSTANCES['msgbox']['address']} {NAME}"
    world.cluster.apply(_yaml(world, "{hosts: /etc/hosts}"))
    for node in before:
        wait_until(lambda n=node: line in _hosts(world, n), SOON_S, f"{node} knows the name")
        expect(before[node].strip() in _hosts(world, node), "what else is in the file stays")
    world.cluster.apply(world.yaml)
    for node in before:
        wait_until(lambda n=node: line not in _hosts(world, n), SOON_S, f"{node} has forgotten it")


def test_names_are_in_dns(world):
    key = world.in_node("db3", "mkdir -p /root/dns && tsig-keygen -a hmac-sha256 holdfast").out
    for node in world.lab.nodes:
        world.in_node(node.name, "mkdir -p /root/dns")
        node.put(key, "/root/dns/key")
    world.node("db3").put(CONF, "/root/dns/named.conf")
    world.node("db3").put(ZONE, "/root/dns/zone")
    start = ["named", "-c", "/root/dns/named.conf"]
    stop = "kill $(cat /root/dns/pid)"
    world.in_node("db3", start)
    dns = f"{{dns: {{server: {SERVER}, zone: example.test, key_file: /root/dns/key}}}}"
    try:
        world.cluster.apply(_yaml(world, dns))
        wait_until(lambda: _looked_up(world) == INSTANCES["msgbox"]["address"], SOON_S, "the name in DNS")
        world.in_node("db3", stop)
        with world.rows("msgbox"):     # a name server that is away holds nothing up
            world.cluster.run("db1", "move", "msgbox", "db2")
            world.cluster.wait_online("msgbox", "db2", SOON_S)
        for node in ("db1", "db2", "db3"):
            wait_until(lambda n=node: _warned(world, n), SOON_S, f"{node} says that it cannot be kept")
        world.in_node("db3", start)
        wait_until(lambda: not _warned(world, "db1"), 2 * SOON_S, "it is kept again")
    finally:
        world.in_node("db3", stop, check=False)
        world.cluster.apply(world.yaml)
