"""Sites of native nodes: one routed subnet each, with a delay between them.

The nth site has 10.78.n.0/24 on the public bridge, and the lab's namespace is its router. The router sends packets
from one site to another through a wire (wire.py) that delays them by half of the round trip. Clients run on the router,
so they reach every site without delay.
"""

import json
from typing import Any

from . import network, places, wire

ALL = "10.78.0.0/16"
CLIENT = "10.77.0.1"
ENDS = ("wire-in", "wire-out")
WIRE_TABLE = 100


def _subnet(config: dict[str, Any], site: str) -> str:
    return f"{places.site_prefix(config, site)}.0/24"


def create(config: dict[str, Any]) -> None:
    name = config["name"]
    network.call(network.client_argv(name, ["sysctl", "-q", "net.ipv4.ip_forward=1", *(
        f"net.ipv4.conf.{device}.{key}=0" for device in ("all", "default", "public")
        for key in ("send_redirects", "rp_filter"))]))
    lines = []
    for site, nodes in config["sites"].items():
        lines += [f"addr add {places.site_prefix(config, site)}.1/24 dev public noprefixroute",
                  f"route add {_subnet(config, site)} dev public src {CLIENT}"]
        # Without these, the router would report a dead node as unreachable. A lost site is silent.
        lines += [f"neigh add {places.address(node, 'public', config)} lladdr {network.mac(node, 'public')} dev public"
                  for node in nodes]
    if config["rtt_ms"]:
        wire.create(name, ENDS, config["rtt_ms"])
        lines += [f"link set {end} address 02:77:00:00:ff:01 arp off up" for end in ENDS]
        lines += [f"route add default dev {ENDS[0]} table {WIRE_TABLE}",
                  f"rule add priority 20 iif public to {ALL} table {WIRE_TABLE}"]
    network.ip(name, lines)


def isolated(config: dict[str, Any]) -> list[str]:
    rules = json.loads(network.call(["ip", "-n", places.namespace(config["name"]), "-j", "rule"]))
    dropped = {f"{rule['src']}/24" for rule in rules if rule.get("action") == "blackhole"}
    return [site for site in config["sites"] if _subnet(config, site) in dropped]


def set_isolated(config: dict[str, Any], site: str, wanted: bool) -> None:
    if (site in isolated(config)) != wanted:
        subnet = _subnet(config, site)
        network.ip(config["name"], [f"rule {'add' if wanted else 'delete'} priority 10 iif public {match} blackhole"
                                    for match in (f"from {subnet}", f"to {subnet}")])
