"""An upgrade node by node, as `holdfast upgrade-check` leads a person through it.

Failure: an Expectation says which step was refused, or what moved without being asked to.
"""

import hashlib
import json
import subprocess
import unittest
from collections.abc import Callable, Set
from pathlib import Path

from . import REPOSITORY, manual, paths
from .cluster import COMMAND_S, Cluster
from .marks import attach
from .world import World, expect, wait_until

PLANNED = {"drained", "resumed"}
HISTORY = "200"
RUNS_S = 60
BUILD_S = 900
SKIPPED = 77
PREFIX = "/usr/local"


def release(commit: str) -> str:
    """Builds a release if necessary and returns its installation. Skips the test if the history lacks the commit."""
    done = subprocess.run(["nice", REPOSITORY / "tools/released", paths.build(), commit], text=True, timeout=BUILD_S,
                          capture_output=True, check=False)
    if done.returncode == SKIPPED:
        raise unittest.SkipTest(done.stderr.strip())
    expect(done.returncode == 0, done.stderr.strip())
    return done.stdout.strip()


def expect_runs(world: World, node: str, product: str) -> None:
    """Compares checksums, because two releases report the same version number."""
    program = hashlib.sha256(Path(product, "sbin/holdfastd").read_bytes()).hexdigest()
    running = world.in_node(node, "sha256sum < /proc/$(systemctl pid holdfastd)/exe").out
    expect(running.split()[0] == program, f"{node} runs {product}")


def uses_newest_format(world: World) -> bool:
    """All nodes support the same state format, and the cluster has switched to it."""
    status = world.cluster.status("db1")
    return bool(status) and {node["speaks"] for node in status["nodes"]} == {status["cluster"]["format"]}


def check(world: World, node: str, wanted: int, named: str, asked: str = "db1") -> None:
    """Expects this exit code. `named` is the command that is advised next, or the id of a failed check."""
    done = world.cluster.attempt(asked, "upgrade-check", node, "--json")
    expect(done.rc == wanted, f"upgrade-check {node} exits with {wanted}: {done}")
    answer = json.loads(done.out)
    answer = answer.get("data", answer)
    found = answer["next"] if answer["safe"] else json.dumps([c for c in answer["checks"] if not c["good"]])
    expect(named in found, f"upgrade-check {node} names {named}: {answer}")


def turn(world: World, node: str, install: Callable[[str], object], cluster: Cluster | None = None) -> None:
    """Upgrades one node with the commands of the manual. `cluster` is the node's cluster if the lab has several."""
    cluster = cluster or world.cluster
    nodes = cluster.members()
    ask, drain, restart_daemon, resume = (
        command.text for command in manual.commands("upgrade-holdfast.md", "Steps", {"db2": node})[:4])
    check(world, node, 0, drain, nodes[0])
    world.in_node(node, f"{ask} && {drain} --yes", timeout=COMMAND_S)
    check(world, node, 0, restart_daemon, nodes[0])
    install(node)
    world.in_node(node, restart_daemon, timeout=COMMAND_S)
    cluster.wait_members(len(nodes))
    wait_until(lambda: _whole(cluster, node), RUNS_S, f"upgrade-check sends {node} back into service")
    world.in_node(nodes[0], resume, timeout=COMMAND_S)


def _whole(cluster: Cluster, node: str) -> bool:
    done = cluster.attempt(cluster.members()[0], "upgrade-check", node)
    return done.rc == 0 and f"holdfast resume {node}" in done.out


def restart(world: World, node: str) -> None:
    """Its daemon, with what is installed now."""
    world.in_node(node, ["systemctl", "restart", "holdfastd"], timeout=60)
    world.cluster.wait_members(world.size)


def newest(world: World) -> int:
    """Where history is now: its last record's decision."""
    return world.cluster.ask("db1", "history", "-n", "1")["records"][0]["index"]


def only_planned(world: World, begun: int, planned: Set[str] = PLANNED) -> None:
    """Since then instances were interrupted by what was asked for, for one of these reasons, and by nothing else."""
    since = [r for r in world.cluster.ask("db1", "history", "-n", HISTORY)["records"]
             if r["index"] > begun and r["instance"] and r["kind"] in ("assign", "restart")]
    reasons = {r["reason"]["code"] for r in since}
    expect(reasons and reasons <= planned, f"nothing moved but what was asked for: {reasons}")
    print(f"  moves: {[r['text'] for r in since]}", flush=True)


class Upgrade:
    """Installs a release on bare native nodes, and then tracks each node's version and its one database server."""

    def __init__(self, world: World, commit: str) -> None:
        self.world, self.released, self.current = world, release(commit), world.lab.config()["install"]
        self.products = {node.name: self.released for node in world.lab.nodes}
        self.servers: dict[str, str] = {}
        for node in self.products:
            attach(world, node, self.released, PREFIX)

    def install(self, node: str) -> None:
        """Replaces the programs. The node's daemon must be restarted before the next verify()."""
        attach(self.world, node, self.current, PREFIX)
        self.products[node] = self.current

    def verify(self, *restarted: str) -> None:
        """Each node runs the expected version. Since the last call, only the servers on these nodes have restarted."""
        for node, product in self.products.items():
            expect_runs(self.world, node, product)
            server = self.world.in_node(node, "ps -o pid=,lstart= -p $(pgrep -ox 'postgres|mysqld')").out.strip()
            before = self.servers.get(node, server)
            expect(node in restarted or server == before, f"the server on {node} has not restarted: {before}, {server}")
            self.servers[node] = server
