"""Applies each fault of fault_rows.py to all contenders at once, and prints their outages as a Markdown table.

Each contender has three nodes of one lab. Progress goes to standard error. README.md has the method.
"""

import argparse
import json
import math
import os
import sys
import time
from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, redirect_stdout, suppress
from pathlib import Path
from typing import Any, NamedTuple

from contenders.replicated import Servers, TunedPatroni, TunedPlain, UnlimitedHoldfast
from fault_rows import ROWS, Row, Target
from lost_time import lost_ms
from support import database
from support.cluster import Cluster
from support.evidence import keep
from support.replicated import HOME, YAML, ReplicatedWorld
from support.writers import TABLE, Writers, find_second_writer
from holdfast_lab import DeadlineMissed, Lab, wait_until

# Holdfast comes first, because its cluster.yaml names db1 to db3.
CONTENDERS: dict[str, type[Servers]] = {"holdfast": UnlimitedHoldfast, "patroni": TunedPatroni, "plain": TunedPlain}
HEADINGS = {"holdfast": "Holdfast", "patroni": "Tuned Patroni", "plain": "Unmanaged"}
SIZE = 3
PAUSE_S = 0.02
RESOLUTION_S = 0.2
RECOVERY_S = 40


class Cell(NamedTuple):
    outage_s: float
    until_repair: bool      # Nothing committed when the fault was removed. outage_s ends there.
    lost: int | None        # acknowledged rows; None if no server could be asked
    two_writers: bool
    recovered: bool         # Both replicas returned.

    def rank(self) -> float:
        return math.inf if self.until_repair else round(self.outage_s, 1)

    def __str__(self) -> str:
        return ((f"until repaired ({self.outage_s:.0f})" if self.until_repair else f"{self.outage_s:.1f}")
                + (", two writers" if self.two_writers else "") + ("" if self.recovered else ", not recovered"))


Results = dict[str, dict[str, list[Cell]]]      # by row and contender


class Part(Lab):
    """Three nodes of a running lab."""

    def __init__(self, name: str, first: int) -> None:
        super().__init__(name)
        self.first = first

    @property
    def nodes(self) -> Any:
        return super().nodes[self.first:self.first + SIZE]


class Contender:
    """A cluster with its client. After an error, it skips the rest of the row and is then created again."""

    target: Target
    writers: Writers

    def __init__(self, name: str, lab: Part, folder: str) -> None:
        world = ReplicatedWorld(lab.name, folder, None, SIZE, YAML)
        world.lab, world.cluster = lab, Cluster(lab)
        self.name, self.lab, self.servers = name, lab, CONTENDERS[name](world)
        self.fault = ExitStack()
        self.used = self.healthy = self.failed = False
        self.cell: Cell | None = None

    def _create(self) -> None:
        """Only the database is on the node's loop device, so disk faults spare the state of etcd and of Holdfast."""
        used, self.used = self.used, True
        for node in self.lab.nodes if used else ():
            self.lab.power_off(node.name)
        for lun, node in enumerate(self.lab.nodes, self.lab.first + 1):
            if used:
                self.lab.replace(node.name)
            device = self.lab.device(lun)
            node.put(f"#!/bin/sh\nmount -o noinit_itable {device} {HOME}\n", "/etc/lab/boot", 0o755)
            node.run(f"mkfs.ext4 -q -F {device} && /etc/lab/boot && chown postgres: {HOME}")
        self.servers.start()
        self._wait_ready()
        self._sql(self.target.primary, TABLE)
        for node in self.lab.nodes:
            node.run(["sync", "-f", HOME])

    def _sql(self, node: str, statement: str) -> str:
        return str(database.sql(self.lab, self.lab[node].address(), statement, timeout=10))

    def _wait_ready(self) -> None:
        primary = self.servers.wait_ready(RECOVERY_S)
        replicas = wait_until(lambda: self.servers.replicas(primary), RECOVERY_S, "both replicas")
        self.target = Target(self.servers, self.lab, primary, replicas)

    def commits_steadily(self, since: float = 0) -> bool:
        recent = self.writers.commits[-10:]
        return len(recent) == 10 and recent[0].sent > max(since, time.monotonic() - 1)

    def prepare(self, clients: ExitStack) -> None:
        if not self.healthy:
            self._create()
        self.healthy = False
        self.writers = clients.enter_context(Writers(self.lab, PAUSE_S))
        self._wait_ready()
        self.writers.wait_connected()
        self.writers.wait_commits()

    def recover(self) -> None:
        try:
            self._wait_ready()
            since = time.monotonic()
            wait_until(lambda: self.commits_steadily(since), RECOVERY_S, "commits")
            self.healthy = True
        except DeadlineMissed as missed:
            print(f"  {self.name} did not recover: {missed}")

    def judge(self, row: Row, began: float, removed: float) -> None:
        commits, now = self.writers.commits[:], time.monotonic()
        times = sorted(commit.acknowledged for commit in commits)
        until_repair = row.most_s is not None and not any(removed - 2 < moment < removed for moment in times)
        end = removed if until_repair else now
        outage_s = lost_ms([*(moment for moment in times if moment < end), end], began, RESOLUTION_S) / 1000
        lost = None
        with suppress(RuntimeError):
            present = set(self._sql(commits[-1].node, "TABLE written").split())
            lost = sum(str(commit.row) not in present for commit in commits)
        self.cell = Cell(outage_s, until_repair, lost, bool(find_second_writer(commits)), self.healthy)


def each(contenders: list[Contender], step: Callable[[Contender], object]) -> None:
    """Runs a step for all contenders at the same time."""
    def attempt(contender: Contender) -> None:
        try:
            step(contender)
        except Exception as error:
            contender.failed, contender.healthy = True, False
            print(f"  {contender.name}: FAILED: {type(error).__name__}: {error}")
    with ThreadPoolExecutor(len(contenders)) as pool:
        list(pool.map(attempt, [contender for contender in contenders if not contender.failed]))


def measure(contenders: list[Contender], row: Row) -> None:
    """Sets each contender's cell. All are watched for the same period, so a stall of the host counts for all."""
    for contender in contenders:
        contender.failed, contender.cell = False, None
    with ExitStack() as clients:
        each(contenders, lambda c: c.prepare(clients))
        began = time.monotonic()
        try:
            each(contenders, lambda c: c.fault.enter_context(row.begin(c.target)))
            time.sleep(row.least_s)
            if row.most_s:
                with suppress(DeadlineMissed):
                    wait_until(lambda: all(c.failed or c.commits_steadily() for c in contenders),
                               row.most_s - row.least_s, "commits")
            removed = time.monotonic()
        finally:
            each(contenders, lambda c: c.fault.close())
        time.sleep(1)       # A manager may not have reacted to a short fault yet.
        each(contenders, Contender.recover)
        each(contenders, lambda c: c.judge(row, began, removed))


def summarize(runs: list[Cell]) -> Cell:
    """The median outage, with the losses and failures of all runs."""
    lost = sum(run.lost or 0 for run in runs)
    return sorted(runs, key=Cell.rank)[len(runs) // 2]._replace(
        lost=None if not lost and any(run.lost is None for run in runs) else lost,
        two_writers=any(run.two_writers for run in runs), recovered=all(run.recovered for run in runs))


def is_worse(ours: Cell, other: Cell) -> bool:
    return (round(ours.rank() - RESOLUTION_S, 1) > other.rank() or (ours.lost or 0) > (other.lost or 0)
            or ours.two_writers > other.two_writers or ours.recovered < other.recovered)


def line(kind: str, runs: dict[str, list[Cell]]) -> str:
    cells = {name: summarize(values) for name, values in runs.items() if values}
    lost = [str(cells[name].lost) if name in cells and cells[name].lost is not None else "?" for name in runs]
    worse = [HEADINGS[name] for name in cells if "holdfast" in cells and is_worse(cells["holdfast"], cells[name])]
    columns = [ROWS[kind].title, *(str(cells.get(name, "not measured")) for name in runs),
               "0" if set(lost) == {"0"} else " / ".join(lost), f"**{', '.join(worse)}**" if worse else ""]
    return f"| {' | '.join(columns)} |"


def in_order(kinds: Iterable[str]) -> list[str]:
    groups = ["No fault", "Primary", "Replica", "All nodes", "Manager", "Cluster layer"]
    return sorted(kinds, key=lambda kind: groups.index(ROWS[kind].title.partition(":")[0]))


def show(names: list[str], results: Results) -> None:
    print(f"| Outage (s) | {' | '.join(HEADINGS[name] for name in names)} | Lost rows | Holdfast is worse than |")
    print(f"|-|{'-:|' * (len(names) + 1)}-|")
    for kind in in_order(results):
        print(line(kind, results[kind]))


def compare(args: argparse.Namespace, folder: str) -> int:
    """Returns 1 if a cell is missing, or if Holdfast lost a row, had two writers or did not recover."""
    names = [name for name in CONTENDERS if name in (args.only or CONTENDERS)]
    kinds = list(ROWS) if "faults" in args.kind else list(dict.fromkeys(args.kind))
    results: Results = {kind: {name: [] for name in names} for kind in kinds}
    lab, size, start, failed = Lab(os.environ.get("LAB", "compare")), SIZE * len(names), time.monotonic(), False
    try:
        with redirect_stdout(sys.stderr), lab.up(size, luns=size, install=args.install, on_host=True):
            contenders = [Contender(name, Part(lab.name, SIZE * index), folder) for index, name in enumerate(names)]
            for kind in kinds * args.runs:
                measure(contenders, ROWS[kind])
                for contender in contenders:
                    cell = contender.cell
                    if cell:
                        results[kind][contender.name].append(cell)
                    if not cell or cell.lost != 0 or cell.two_writers or not cell.recovered:
                        failed |= not cell or contender.name == "holdfast"
                        keep(contender.lab, f"bench-{kind}-{contender.name}")
                print(f"{time.monotonic() - start:4.0f} s  {kind:<18}{line(kind, results[kind])}")
    finally:        # An interrupted run still reports what it has measured.
        show(names, results)
        if args.json:
            runs = {kind: {name: [cell._asdict() for cell in cells] for name, cells in row.items()}
                    for kind, row in results.items()}
            Path(args.json).write_text(json.dumps({"storage": "replicated", "runs": runs}, indent=1), encoding="utf-8")
    return int(failed)
