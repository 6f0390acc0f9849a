"""A Holdfast cluster in the lab, set up by the steps of production and asked through its commands.

    cluster = Cluster(lab)
    cluster.set_up("demo/cluster.yaml")
    cluster.wait_online("msgbox", owner="db1")

Failures: CommandFailed carries what `holdfast` said; DeadlineMissed says which condition did not
come true.
"""

import json
import os
import subprocess
from concurrent.futures import ThreadPoolExecutor

from . import database
from holdfast_lab import DeadlineMissed, NodeGone, places, wait_until

INSTANCES = {
    "msgbox": {"lun": 1, "mount": "/srv/msgbox", "data": "/srv/msgbox/data",
               "address": "10.77.0.101"},
    "main": {"lun": 2, "mount": "/srv/main", "data": "/srv/main/data", "address": "10.77.0.102"},
}
YAML = "/root/cluster.yaml"
CONTROL = "/run/holdfast/control.sock"
COMMAND_S = 90
JOIN_S = 60
# Survives a host that stalls a node for seconds. A scenario that sets its own timings replaces this line.
TOLERANT = "timings: {token: 2s, patience: 2s, disk_silence: 5s}\n"
CA_FILE = "/etc/holdfast/ca.crt"


class CommandFailed(Exception):
    """`holdfast` refused or failed."""


class Cluster:
    """The commands of Holdfast, run in the nodes of a lab."""

    def __init__(self, lab, name="demo"):
        self.lab = lab
        self.name = name

    # -- set-up

    def prepare_disks(self, unused=False):
        """File systems and empty databases. unused: the lab is new, so the array's files can be written directly."""
        def prepare(instance, node):
            i = INSTANCES[instance]
            if unused and not self.lab.config()["native"]:
                database.write_image(places.disk_folder(self.lab.name) / f"lun{i['lun']}.img",
                                     for_systemd=self.lab.has_systemd)
                self.lab[node].run(["mkdir", "-p", i["mount"]])
            else:
                database.prepare(self.lab[node], self.lab.device(i["lun"]), i["mount"])
        with ThreadPoolExecutor() as side_by_side:
            list(side_by_side.map(prepare, INSTANCES, ("db1", "db2")))

    def init(self, *options):
        """The first node, and the others joined to it one by one. --force: whatever they were part of."""
        first, *others = self.lab.nodes
        self.run(first.name, "init", "--cluster", self.name, *_who(first), *options)
        self.wait_members(1)
        for count, node in enumerate(others, 2):
            token = self.run(first.name, "node", "add", node.name).strip()
            self.run(node.name, "join", *_who(node), *options, stdin=token + "\n")
            self.wait_members(count)

    def apply(self, text, node="db1", *options):
        """Apply this cluster.yaml; returns what the command said."""
        if text.count("timings:") > 1:
            text = text.replace(TOLERANT, "")
        if self.lab.has_systemd:        # scenarios name the database versions of Debian 12
            text = text.replace("version: 15", f"version: {database.version_in(self.lab)}")
            text = text.replace("version: 10", "version: 11")
        self.lab[node].put(text, YAML)
        return self.run(node, "apply", *options, YAML)

    def set_up(self, yaml_path):
        self.prepare_disks()
        self.init()
        with open(yaml_path, encoding="utf-8") as file:
            self.apply(file.read())

    # -- commands

    def attempt(self, node, *argv, stdin="", timeout=COMMAND_S):
        """Run `holdfast ARGV` in a node; returns its result whatever it is."""
        return self.lab[node].run(["holdfast", *argv], timeout=timeout, check=False,
                                  stdin=stdin.encode())

    def run(self, node, *argv, stdin="", timeout=COMMAND_S):
        return _output(node, argv, self.attempt(node, *argv, stdin=stdin, timeout=timeout))

    def ask(self, node, *argv):
        """A command's --json answer."""
        answer = json.loads(self.run(node, *argv, "--json", timeout=15))
        return answer.get("data", answer)

    # -- what is the case

    def fetch_ca(self, directory: str) -> str:
        """Copies the CA certificate to the host, as a client would, and returns its path there."""
        node = self.lab[self.any_member()]
        text = wait_until(lambda: node.run(["cat", CA_FILE], check=False).out, JOIN_S, "the CA certificate")
        path = f"{directory}/ca.crt"
        with open(f"{path}.new", "w", encoding="ascii") as file:
            file.write(text)
        os.replace(file.name, path)             # a client may be reading it
        return path

    def members(self):
        """Names of nodes that are powered on."""
        state = self.lab.state()["nodes"]
        return [n.name for n in self.lab.nodes
                if state[n.name]["power"] == "on" and not state[n.name]["frozen"]]

    def status(self, node=None):
        """Status as this node has it, or any that is a member; None if none is.

        This is the data that `holdfast status --json` prints. Tests poll it, so it comes from the control socket.
        """
        for name in [node] if node else self.members():
            try:
                reply = json.loads(self.lab[name].request(CONTROL, '{"verb": "status"}'))
            except (NodeGone, ValueError, OSError, subprocess.TimeoutExpired):
                continue
            if reply["ok"] and (node or reply["data"]["cluster"]["current"]):
                return reply["data"]
        return None

    def instance(self, name, node=None):
        status = self.status(node)
        found = [i for i in status["instances"] if i["name"] == name] if status else []
        return found[0] if found else None

    def why(self, name):
        return self.ask(self.any_member(), "why", name)

    def any_member(self):
        def look():
            for name in self.members():
                status = self.status(name)
                if status and status["cluster"]["current"]:
                    return name
            return None
        return wait_until(look, JOIN_S, "a node that is a member")

    def owner(self, name):
        instance = self.instance(name)
        return instance["owner"] if instance else None

    # -- conditions

    def wait_members(self, count, deadline_s=JOIN_S):
        """Until so many nodes are up, and each that runs says so. One that is still joining calls all that it sees
        up: where all nodes are waited for, that is not enough."""
        whole = count == len(self.lab.nodes)

        def look():
            status = [self.status(n) for n in self.members()[:count]]
            return len(status) == count and all(
                s and sum(n["state"] == "up" for n in s["nodes"]) == count and (s["cluster"]["current"] or not whole)
                for s in status)
        wait_until(look, deadline_s, f"{count} nodes up")

    def wait_settled(self, deadline_s: float = JOIN_S) -> None:
        """Until all running nodes have applied the same decisions, and each has the report of every owner."""
        def settled() -> bool:
            views = [self.status(node) for node in self.members()]
            return (all(view and view["cluster"]["current"] for view in views)
                    and len({view["cluster"]["decisions"] for view in views}) == 1
                    and all(i["patience"] for view in views for i in view["instances"] if i["phase"] == "online"))
        wait_until(settled, deadline_s, "all nodes agree on the cluster state")

    def wait_phase(self, name, phase, owner=None, deadline_s=60, node=None):
        def look():
            i = self.instance(name, node)
            return i if i and i["phase"] == phase and (owner is None or i["owner"] == owner) else None
        try:
            return wait_until(look, deadline_s, f"{name} {phase}" + (f" on {owner}" if owner else ""))
        except DeadlineMissed as missed:
            i = self.instance(name, node) or {}
            raise DeadlineMissed(f"{missed}; it is {i.get('phase')} on {i.get('owner')}: {i.get('reason')}") from None

    def wait_online(self, name, owner=None, deadline_s=60):
        """An heir may serve before anybody has noticed that the owner is gone."""
        def look():
            found = self.wait_phase(name, "online", owner, deadline_s)
            return found if owner or self.lab[found["owner"]].state()["power"] == "on" else None
        return wait_until(look, deadline_s, f"{name} online on a node that has power")

    def postmaster(self, name):
        """Process id of the engine's main process, as its own file has it."""
        data = INSTANCES[name]["data"]
        return int(self.lab[self.owner(name)].run(["head", "-1", f"{data}/postmaster.pid"]).out)


def _output(node, argv, done):
    if done.rc != 0:
        raise CommandFailed(f"{node}: holdfast {' '.join(argv)}: exit {done.rc}\n{done.out}{done.err}".strip())
    return done.out


def _who(node):
    return ["--node", node.name, "--public", node.address("public"),
            "--private", node.address("private")]
