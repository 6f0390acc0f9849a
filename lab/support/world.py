"""The world of the lab tests: one cluster for many scenarios, brought back to a known good state.

Good: all nodes have power and all networks, corosync and holdfastd run, nothing is drained,
cluster.yaml is test/lab/cluster.yaml, msgbox is online on db1 and main on db2.

Failure: when the good state does not come back in time, the lab is made anew for the next scenario.
"""

import json
import subprocess
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from typing import Any

from . import REPOSITORY
from .client import RowClient, wait_rows, wall_ms
from .cluster import INSTANCES, Cluster, CommandFailed
from .database import sql
from .evidence import collect, keep, write
from .witness_host import WitnessHost
from holdfast_lab import DeadlineMissed, Lab, wait_until

YAML = REPOSITORY / "test/lab/cluster.yaml"
PAIR = REPOSITORY / "test/lab/pair.yaml"
HOSTED = REPOSITORY / "test/lab/hosted.yaml"
HOME = {"msgbox": "db1", "main": "db2"}
SERVICES = ("corosync", "holdfastd")
SLICE = "/sys/fs/cgroup/holdfast.slice"
RESTORE_S = 90
ROWS = 50
PAUSE_MS = 10           # between two rows of a client: all nodes share this machine's processors
SERVED_S = 60
# A daemon that needs seconds to find its cluster again, as on a busy machine, stops nothing.
PATIENT = "timings: {quorum_loss_stop: 25s, daemon_grace: 25s, watchdog: 40s}\n"
BAD_SIGNS = ("AddressSanitizer", "LeakSanitizer", "runtime error:", "HF_ASSERT", "assertion")


class World:
    """A lab with a cluster in it, and what a scenario needs to use both."""

    single_use = False      # True if restore() cannot undo a scenario, so that the next one needs a new lab

    def __init__(self, lab_name, folder, install=None, nodes=3, yaml=YAML, paths=1):
        self.lab = Lab(lab_name)
        self.folder, self.install, self.size = folder, install, nodes
        self.paths = paths
        self.cluster = Cluster(self.lab)
        self.yaml = yaml.read_text(encoding="utf-8")
        self.host = WitnessHost(self.lab, folder) if yaml == HOSTED else None
        self.clients = {}
        self.rest_ms = 0          # of the clients; who measures what they wait has none
        self.version = None       # of the configuration, since yaml was applied last
        self.checked = {}         # what the clients of the last rows() counted, by instance
        self.mixed = False        # a node may run another version

    # -- one cluster for all

    def _lab_up(self) -> None:
        self.lab.up(self.size, install=self.install, paths=self.paths)

    def bring_up(self, bare=False):
        """bare: nodes and databases on their disks, and no cluster yet."""
        self._lab_up()
        try:
            if self.host:
                self.host.start()
                self.host.certify(self.cluster.name)
            self.cluster.prepare_disks(unused=self.paths == 1)     # multipathd holds the disks open and cached
            if not bare:
                self.cluster.init()
                self.cluster.apply(self.yaml)
                self.wait_home()
            for node in self.lab.nodes:
                node.sync()
        except BaseException:
            keep(self.lab, "bring-up")
            self.lab.down()
            raise

    def wait_home(self, deadline_s=RESTORE_S):
        wait_until(lambda: (status := self.cluster.status()) and _all_home(status), deadline_s, f"online: {HOME}")
        for name in HOME:
            wait_until(lambda n=name: self._answers(n), deadline_s, f"{name} answers a query")

    def _answers(self, name):
        try:
            return sql(self.lab, INSTANCES[name]["address"], "SELECT 1", connect_s=3) == "1"
        except (RuntimeError, subprocess.TimeoutExpired):
            return False

    def tear_down(self):
        self.lab.down()

    def restore(self):
        """Bring the good state back: whatever of it is not there."""
        expect(not self.mixed, "a node may still run another version")
        if self.host:
            self.host.start()
        status = self._looks_whole()
        if not status:
            self._power_and_networks()
            for node in self.lab.nodes:
                node.run(" && ".join(f"systemctl start {service}" for service in SERVICES))
            self.cluster.wait_members(self.size, RESTORE_S)
            status = wait_until(self.cluster.status, RESTORE_S, "a member that answers")
        for node in status["nodes"]:
            if node["drained"] or node["quarantined"]:
                self.cluster.run("db1", "resume", node["name"])
        if status["cluster"]["config_version"] != self.version:
            self.cluster.apply(self.yaml, "db2")
            self.version = wait_until(self.cluster.status, RESTORE_S, "a member")["cluster"]["config_version"]
            status = None
        if not status or not _all_home(status):
            for name in HOME:
                self._bring_home(name)
            status = wait_until(self.cluster.status, RESTORE_S, "a member")
        for name in _failed_somewhere(status):
            self.cluster.attempt("db1", "online", name)
        if _unfit(status):
            wait_until(lambda: (now := self.cluster.status()) and not _unfit(now), RESTORE_S, "every node is fit")
        self.wait_home()

    def _looks_whole(self):
        """The status, when all nodes run, are connected, and say the same of each other; else None."""
        nodes = self.lab.status()["nodes"].values()
        if any(n["power"] != "on" or n["frozen"] or n["cut"] for n in nodes):
            return None
        seen = [self.cluster.status(node.name) for node in self.lab.nodes]
        whole = all(s and s["cluster"]["current"] and s["cluster"]["votes"] == s["cluster"]["expected"] and
                    all(n["state"] == "up" and False not in n["links"].values() for n in s["nodes"])
                    for s in seen)
        return seen[0] if whole and len(seen[0]["nodes"]) == self.size else None

    def _power_and_networks(self):
        for site in self.lab.isolated_sites():
            self.lab.heal_site(site)
        for node in self.lab.nodes:
            state = node.state()
            if state["frozen"]:
                self.lab.thaw(node.name)
            self.lab.heal(node.name, "all")
            if state["power"] != "on":
                self.lab.power_on(node.name, wait=False)
        for node in self.lab.nodes:
            node.wait_ready(RESTORE_S)

    def _bring_home(self, name):
        instance = wait_until(lambda: self.cluster.instance(name), RESTORE_S, f"state of {name}")
        if (instance["wanted"], instance["phase"], instance["owner"]) == (True, "online", HOME[name]):
            return
        if not instance["wanted"] or instance["phase"] in ("failed", "stranded"):
            self.cluster.run("db1", "online", name)
        self.cluster.wait_online(name, None, RESTORE_S)
        if self.cluster.owner(name) != HOME[name]:  # refused until its node has its networks back
            wait_until(lambda: self.cluster.attempt("db1", "move", name, HOME[name], "--force").rc == 0,
                       RESTORE_S, f"{name} may move home")

    def allow_slow_restarts(self):
        """For who restarts a daemon beside other labs, and wants its instances untouched."""
        self.cluster.apply(PATIENT + self.yaml)

    @contextmanager
    def other_version(self):
        """Another version runs in nodes. Whoever fails inside leaves a lab that serves no other scenario."""
        self.mixed = True
        yield
        self.mixed = False

    # -- clients

    @contextmanager
    def rows(self, *names):
        """Clients on the instances while the scenario runs; no row may be lost or doubled."""
        self.checked = {}
        self.clients = {n: RowClient(self.lab, INSTANCES[n]["address"], self.folder, PAUSE_MS, rest_ms=self.rest_ms)
                        for n in names or INSTANCES}
        try:
            wait_rows(self.clients.values(), ROWS)
            yield self.clients
            wait_rows(self.clients.values(), ROWS, SERVED_S)
        finally:
            with ThreadPoolExecutor() as side_by_side:
                found = list(zip(self.clients, side_by_side.map(_finish, self.clients.values())))
            self.checked = {n: checked for n, checked in found if checked}
        for name, checked in found:
            expect(checked is not None, f"{name}: its table can be read back")
            expect(checked["lost"] == 0 and checked["doubled"] == 0,
                   f"{name}: no row lost or doubled, found {checked}")

    def sql(self, name, statement):
        """One statement through the instance's address; returns its output."""
        return sql(self.lab, INSTANCES[name]["address"], statement)

    # -- looks

    def node(self, name):
        return self.lab[name]

    def in_node(self, name, command, check=True, timeout=30):
        return self.lab[name].run(command, check=check, timeout=timeout)

    def pid(self, node, service):
        verb = ["show", "--value", "--property=MainPID"] if self.lab.has_systemd else ["pid"]
        done = self.in_node(node, ["systemctl", *verb, service], check=False)
        return int(done.out) if done.out.strip().isdigit() else 0

    def serves(self, node, name):
        """Does this node have an engine process, the mount or the address of the instance?"""
        i = INSTANCES[name]
        script = (f"cat {SLICE}/{name}/cgroup.procs {SLICE}/*/{name}/cgroup.procs 2>/dev/null | grep . || "
                  f"grep ' {i['mount']} ' /proc/mounts || ip -br addr | grep {i['address']}/")
        return self.in_node(node, script, check=False).rc == 0

    def wait_gone(self, node, name, deadline_s):
        wait_until(lambda: not self.serves(node, name), deadline_s, f"{name} gone from {node}")

    def check_logs(self):
        """A daemon that complained about itself fails the scenario, whatever else was fine."""
        for node in map(self.node, self.cluster.members()):
            command = "journalctl -u holdfastd -o cat" if self.lab.has_systemd else "cat /var/log/holdfastd.log"
            log = self.in_node(node.name, command).out
            bad = [line for line in log.splitlines() if any(s in line for s in BAD_SIGNS)]
            expect(not bad, f"{node.name}: holdfastd's log is clean, found: {bad[:1]}")

    # -- what to look at after a failure

    def collect(self, folder):
        """Everything that helps to understand a failure, one file each."""
        collect(self.lab, folder)
        if self.host:
            write(folder, "witness-host.log", self.host.log())
        for name, client in self.clients.items():
            write(folder, f"client.{name}",
                  "".join(json.dumps(event) + "\n" for event in client.events))


def _all_home(status: dict[str, Any]) -> bool:
    serving = {i["name"]: i["owner"] for i in status["instances"] if i["wanted"] and i["phase"] == "online"}
    return HOME.items() <= serving.items()


def _unfit(status: dict[str, Any]) -> set[str]:
    return {i["name"] for i in status["instances"] for node in i.get("could_not") or ()
            if node["reason"]["code"] == "node-unfit"}


def _failed_somewhere(status: dict[str, Any]) -> set[str]:
    """That node is not next in line until somebody says `online`."""
    return HOME.keys() & (_unfit(status) | {w["instance"] for w in status["warnings"] if w["code"] == "start-failed"})


def _finish(client):
    try:
        return client.finish()
    except Exception as error:                # told by the caller, after all clients have ended
        print(f"  client of {client.address}: {error}", flush=True)
        return None


class Expectation(AssertionError):
    """Something that had to be true was not."""


def expect(condition, sentence):
    if not condition:
        raise Expectation(sentence)


__all__ = ["World", "expect", "wait_until", "wall_ms", "INSTANCES", "CommandFailed",
           "DeadlineMissed"]
