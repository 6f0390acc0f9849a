"""Clusters with one network that is not the lab's default: routed subnets, or a bond with VLANs.

Failure: a scenario changes the networks of its cluster, so the next one gets a new lab.
"""

import socket
import subprocess
import threading
from collections.abc import Iterator
from contextlib import contextmanager

from holdfast_lab import Lab, network, places

from .evidence import keep
from .native_world import SWITCH
from .world import World

SETUP = "/etc/lab/network"
AGENT_PATH = "/usr/lib/ocf/resource.d/lab/route"
ROUTER = ("10.77.9.1", 7795)
AGENT = f"""#!/bin/bash
exec 3<>/dev/tcp/{ROUTER[0]}/{ROUTER[1]} || exit 1
echo "$1 $HOSTNAME $OCF_RESKEY_destination" >&3
read -r code <&3
exit "${{code:-1}}"
"""


class LayoutWorld(World):
    """The nodes have joined without --private, and no cluster.yaml is applied. $N in a script is the node's number."""

    native = False
    sites: dict[str, list[str]] = {}
    public = private = ""       # a node's address, without the node's number at {}
    node_script = host_script = fencing = ""

    def address(self, node: str, network_name: str = "public") -> str:
        return (self.public if network_name == "public" else self.private).format(node[2:])

    def bring_up(self, bare: bool = False) -> None:
        self.lab.up(self.size, luns=4, lun_size="512M", install=self.install, on_host=self.native,
                    sites=self.sites)
        try:
            self.lab.client_run(["sh", "-ec", "ip addr add fd77::1/64 dev public nodad\n" + self.host_script]
                                ).check_returncode()
            for node in self.lab.nodes:
                self._configure(node.name)
            self.cluster.run("db1", "init", "--cluster", "demo", "--node", "db1", "--public", self.address("db1"))
            for count, name in enumerate(("db2", "db3"), 2):
                token = self.cluster.run("db1", "node", "add", name)
                self.cluster.run(name, "join", "--node", name, "--public", self.address(name), stdin=token)
                self.cluster.wait_members(count)
        except BaseException:
            keep(self.lab, "bring-up")
            self.lab.down()
            raise

    def _configure(self, name: str) -> None:
        """Corosync starts through the script, so the networks come back at every boot."""
        node = self.lab[name]
        node.put(f'#!/bin/sh -e\nN={name[2:]}\nif mkdir /run/lab-network; then\n{self.node_script}\nfi\nexec "$@"\n',
                 SETUP, 0o755)
        node.run(f"{SETUP} true && sed -i 's,^exec ,&{SETUP} ,' /etc/lab/services/corosync && "
                 f"mkdir -p $(dirname {AGENT_PATH})")
        node.put(AGENT, AGENT_PATH, 0o755)
        node.put("".join(f"[{n.name}]\nplug={n.name}\n" for n in self.lab.nodes), SWITCH, 0o600)

    def restore(self) -> None:
        self.tear_down()
        self.lab = self.cluster.lab = Lab(self.lab.name)
        self.bring_up()


class RoutedWorld(LayoutWorld):
    """Each node is a site with its own subnet. All nodes also have 10.77.0.0/24, as a shared client network."""

    native = True
    sites = places.split_sites("1+1+1")
    public, private = "10.78.{0}.1{0}", "10.77.1.1{}"
    fencing = f"fencing: [{{agent: fence_lab, options_file: {SWITCH}}}]\n"
    node_script = """
        ip addr add 10.77.0.1$N/24 dev public0
        ip addr add fd77::1$N/64 dev public0 nodad"""


class BondedWorld(LayoutWorld):
    """Both interfaces of a node are on one switch, in an active-backup bond with the VLANs 50 and 60."""

    public, private = "10.77.0.1{}", "10.60.0.1{}"
    host_script = f"for N in 1 2 3; do ip link set {places.tap('db$N', 'private')} master public; done"
    node_script = """
        modprobe bonding max_bonds=0
        modprobe 8021q
        [ -d /proc/sys/net/ipv6 ] || modprobe ipv6
        ip link add bond0 type bond mode active-backup miimon 100
        for port in public0 private0; do
            ip addr flush dev $port
            ip link set $port down
            ip link set $port master bond0
        done
        ip link set bond0 up
        ip addr add 10.77.0.1$N/24 dev bond0
        ip addr add fd77::1$N/64 dev bond0 nodad
        for id in 50 60; do
            ip link add link bond0 name bond0.$id mtu 1400 up type vlan id $id
            ip addr add 10.$id.0.1$N/24 dev bond0.$id
        done"""


class Router:
    """Records the calls of the agent lab/route, and routes an address to the node that last called start.

    Its stop deletes the route wherever it points, which is the worst that a real agent can do to the next owner.
    """

    def __init__(self, world: LayoutWorld) -> None:
        self.world = world
        self.calls: list[tuple[str, str]] = []      # action and node, without monitor
        self.target = ""

    def act(self, action: str, node: str, address: str) -> int:
        """Returns the agent's exit code."""
        if action == "monitor":
            return 0 if self.target == node else 7
        change = ["replace", address, "via", self.world.address(node)] if action == "start" else ["flush", address]
        done: subprocess.CompletedProcess[bytes] = self.world.lab.client_run(["ip", "route", *change])
        self.target = node if action == "start" else ""
        self.calls.append((action, node))
        return done.returncode

    def _serve(self, server: socket.socket, stopping: threading.Event) -> None:
        while not stopping.is_set():
            try:
                with server.accept()[0] as caller:
                    caller.settimeout(5)
                    action, node, address = caller.recv(256).decode().split()
                    caller.sendall(b"%d\n" % self.act(action, node, address))
            except (OSError, ValueError):       # no call yet, or the caller lost its power
                continue

    @contextmanager
    def running(self) -> Iterator["Router"]:
        stopping = threading.Event()
        with network.open_socket(self.world.lab.name) as server:
            server.bind(ROUTER)
            server.listen()
            server.settimeout(0.5)
            thread = threading.Thread(target=self._serve, args=(server, stopping), daemon=True)
            thread.start()
            try:
                yield self
            finally:
                stopping.set()
                thread.join()
