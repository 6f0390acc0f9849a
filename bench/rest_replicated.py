"""The processor time of one idle replicated instance, for bench/rest.

It is the time of a whole node without Corosync, so it includes all that the database server does.
"""

import argparse
import json
import os
import tempfile
import time
from collections import Counter
from pathlib import Path

from comparison import show_rows
from support import cost
from support.evidence import kept
from support.mysqld import Mysqld
from support.replicated import YAML, Replicated, ReplicatedWorld

SETTLE_S = 20


def measure(engine: str, args: argparse.Namespace) -> dict[str, float]:
    """Percent of one processor, for the primary's node and for the average of the others."""
    with tempfile.TemporaryDirectory(prefix="holdfast-rest-") as folder:
        world = ReplicatedWorld(os.environ.get("LAB", "rest"), folder, args.install, 3, YAML)
        world.bring_up()
        with world.lab as lab, kept(lab, "bench-rest"):
            primary = (Replicated(world) if engine == "postgresql" else Mysqld(world, engine)).begin().wait_healthy()
            time.sleep(SETTLE_S)
            groups = {(node.name, events.parent) for node in lab.nodes
                      for events in cost.node_group(lab, node.name).rglob("cgroup.events")}
            first = {key: cost.look(key[1]) for key in groups}
            time.sleep(args.seconds)
            costs = {key: cost.between(first[key], cost.look(key[1])) for key in groups}
            percent = {node.name: costs[node.name, cost.node_group(lab, node.name)].percent
                       - costs[node.name, cost.service_group(lab, node.name, "corosync")].percent for node in lab.nodes}
    for name in percent if args.parts else ():
        parts: Counter[str] = Counter()
        for (node, _), one in costs.items():
            parts.update(one.percent_of if node == name else {})
        print(engine, name, ", ".join(f"{part} {used:.2f}" for part, used in parts.most_common(10)))
    return {"primary": percent.pop(primary), "replica": sum(percent.values()) / len(percent)}


def main(args: argparse.Namespace) -> int:
    results = {engine: measure(engine, args) for engine in ("postgresql", "mariadb")}
    show_rows([["% of a processor", "primary", "replica"],
               *([engine, *(f"{used:.1f}" for used in roles.values())] for engine, roles in results.items())])
    if args.json:
        Path(args.json).write_text(json.dumps(results, indent=1), encoding="utf-8")
    return 0
