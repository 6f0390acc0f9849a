"""Sites of native nodes: one routed subnet each, with a delay between them.

The nth site has 10.78.n.0/24 on the public bridge, and the lab's namespace is its router. The router sends packets
from one site to another through a wire that delays them by half of the round trip: a veth pair with netem, or two
taps joined by wirefilter if the kernel lacks netem. Clients run on the router, so they reach every site without delay.

Failures: NetworkError names the command that failed, or the package to install.
"""

import json
import os
import shutil
import subprocess
from contextlib import suppress
from typing import Any

from . import network, places, processes
from .waiting import wait_until

ALL = "10.78.0.0/16"
CLIENT = "10.77.0.1"
ENDS = ("wire-in", "wire-out")
QUEUE = 20000                   # packets; holds the largest TCP windows of several connections
WIRE_TABLE = 100
START_S = 30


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
        _create_wire(name, config["rtt_ms"] // 2)
        lines += [f"link set {end} address 02:77:00:00:ff:01 arp off txqueuelen {QUEUE} up" for end in ENDS]
        lines += [f"route add default dev {ENDS[0]} table {WIRE_TABLE}",
                  f"rule add priority 20 iif public to {ALL} table {WIRE_TABLE}"]
    network.ip(name, lines)


def _create_wire(name: str, delay_ms: int) -> None:
    network.ip(name, [f"link add {ENDS[0]} type veth peer name {ENDS[1]}"])
    try:
        network.call(["tc", "-n", places.namespace(name), "qdisc", "add", "dev", ENDS[0], "root", "netem",
                      "delay", f"{delay_ms}ms", "limit", str(QUEUE)])
    except network.NetworkError:
        network.ip(name, [f"link delete {ENDS[0]}"])
        _start_wirefilter(name, delay_ms)


def _start_wirefilter(name: str, delay_ms: int) -> None:
    if not shutil.which("wirefilter"):
        raise network.NetworkError("this kernel has no netem: install vde-wirefilter to delay packets between sites")
    folder = places.run_folder(name)
    for end in ENDS:            # wirefilter splits its argument at the first colon, so each URL goes into a file
        (folder / end).write_text(f"tap://{end}\n")
    log = folder / "wire.log"
    argv = ["nice", "-n", "-15", "wirefilter", "-v", ":".join(str(folder / end) for end in ENDS), "-d", str(delay_ms)]
    # wirefilter exits at the end of its input. A FIFO that it holds open for writing has none.
    os.mkfifo(folder / "wire.input")
    with open(folder / "wire.input", "r+b", buffering=0) as silence, log.open("wb") as output:
        process = subprocess.Popen(network.client_argv(name, argv), stdin=silence, stdout=output, stderr=output,
                                   start_new_session=True)
    (folder / "wire.json").write_text(json.dumps(processes.identify(process.pid)))
    wait_until(lambda: "starting" in log.read_text() or process.poll() is not None, START_S, "start of wirefilter")
    if process.poll() is not None:
        raise network.NetworkError(f"wirefilter exited: {log.read_text()[-400:]}")


def clean(name: str) -> None:
    """Ends wirefilter. Everything else goes with the lab's namespace."""
    with suppress(FileNotFoundError, ValueError):
        processes.kill_and_wait(json.loads((places.run_folder(name) / "wire.json").read_text()))


def isolated(config: dict[str, Any]) -> list[str]:
    rules = json.loads(network.call(["ip", "-n", places.namespace(config["name"]), "-j", "rule"]))
    dropped = {f"{rule['src']}/24" for rule in rules if rule.get("action") == "blackhole"}
    return [site for site in config["sites"] if _subnet(config, site) in dropped]


def set_isolated(config: dict[str, Any], site: str, wanted: bool) -> None:
    if (site in isolated(config)) != wanted:
        subnet = _subnet(config, site)
        network.ip(config["name"], [f"rule {'add' if wanted else 'delete'} priority 10 iif public {match} blackhole"
                                    for match in (f"from {subnet}", f"to {subnet}")])
