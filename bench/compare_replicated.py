"""bench/compare --storage replicated: Holdfast, Patroni and plain PostgreSQL. README.md has the method."""

import argparse
import json
import os
import re
import statistics
import subprocess
import time
from collections.abc import Iterator
from contextlib import contextmanager, nullcontext
from pathlib import Path

import fault_rows
import fault_table
import lost_time
import quiet
from comparison import show_rows
from contenders.replicated import PATRONI, Managed, Plain, Servers, WithHoldfast, WithPatroni
from support import database, patroni
from support.evidence import kept
from support.replicated import DEADLINE_S, YAML, ReplicatedWorld
from support.world import expect
from support.writers import TABLE, Writers
from holdfast_lab import Lab

CONTENDERS: dict[str, type[Servers]] = {"plain": Plain, "holdfast": WithHoldfast, "patroni": WithPatroni}
KINDS = {"throughput": "pgbench (transactions/s)", "move": "switchover (ms)", "power": "power cut, idle (ms)",
         "power-busy": "power cut under pgbench (ms)"}
GROUPS = {"primary": list(KINDS), "replicas": list(lost_time.FAULTS)}
KINDS |= {kind: f"{fault.title} (ms lost)" for kind, fault in lost_time.FAULTS.items()}
TABLE_KINDS = dict.fromkeys(("faults", *fault_rows.ROWS))
SCALE = 4
CLIENTS = 4
QUIET_S = 60

Results = dict[str, dict[str, list[float]]]     # by kind and contender


def run_pgbench(lab: Lab, node: str, *options: str, seconds: int = 0) -> str:
    done = lab.client_run(database.pgbench(lab, node, *options), capture_output=True, text=True,
                          timeout=seconds + DEADLINE_S)
    expect(done.returncode == 0, f"pgbench failed: {done.stderr}")
    return str(done.stdout)


def throughput(servers: Servers, seconds: int) -> float:
    node = servers.wait_ready()
    database.sql(servers.lab, servers.lab[node].address(), "CHECKPOINT")
    for one in servers.lab.nodes:
        one.sync()
    run_pgbench(servers.lab, node, "-n", f"-c{CLIENTS}", "-T3")
    output = run_pgbench(servers.lab, node, "-n", f"-c{CLIENTS}", f"-T{seconds}", seconds=seconds)
    return float(re.findall(r"tps = ([\d.]+)", output)[0])


@contextmanager
def load(lab: Lab, node: str, seconds: int) -> Iterator[None]:
    process = lab.client_popen(database.pgbench(lab, node, "-n", f"-c{CLIENTS}", f"-T{seconds + DEADLINE_S}"),
                               stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    try:
        time.sleep(seconds)
        expect(process.poll() is None, "pgbench exited before the fault")
        yield
    finally:
        process.kill()
        process.wait()


def outage(servers: Managed, kind: str, seconds: int) -> float:
    lab = servers.lab
    old = servers.wait_ready()
    for node in (lab[old], *lab.nodes):
        database.sql(lab, node.address(), "CHECKPOINT")
    with Writers(lab) as writers, load(lab, old, seconds) if kind == "power-busy" else nullcontext():
        writers.wait_connected()
        expect(writers.wait_commits(100) == old, "the primary changed before the fault")
        since = time.monotonic()
        if kind == "move":
            servers.switch_over(old, "db2" if old == "db1" else "db1")
        else:
            lab.power_off(old)
        writers.wait_commits(100, but=old)
        writers.verify()
        return writers.outage_ms(since)


def take_turn(name: str, args: argparse.Namespace, folder: str, results: Results) -> None:
    world = ReplicatedWorld(os.environ.get("LAB", "compare"), folder, args.install, 3, YAML)
    world.own_disks = False     # Loop devices would distort the throughput.
    servers = CONTENDERS[name](world)
    kinds = [kind for kind in results if kind in ("throughput", *lost_time.FAULTS) or isinstance(servers, Managed)]
    if not kinds:
        return
    world.bring_up(bare=True)
    with world.lab as lab, kept(lab, f"bench-compare-{name}"):
        servers.start()
        primary = servers.wait_ready()
        database.sql(lab, lab[primary].address(), TABLE)
        if set(kinds) - set(lost_time.FAULTS):
            run_pgbench(lab, primary, "-i", f"-s{SCALE}")
        for kind in kinds:
            fault = kind != "throughput"
            if kind in lost_time.FAULTS:
                value = lost_time.measure(servers, lost_time.FAULTS[kind])
            elif fault and isinstance(servers, Managed):
                value = outage(servers, kind, args.seconds)
            else:
                value = throughput(servers, args.seconds)
            results[kind].setdefault(name, []).append(value)
            print(f"{name:<10}{KINDS[kind]:<38}{value:>8.0f}{'   no commit lost' if fault else ''}", flush=True)


def report(results: Results, path: str | None) -> None:
    medians = {kind: {name: statistics.median(values) for name, values in runs.items()}
               for kind, runs in results.items()}
    ratios = {kind: {name: value["holdfast"] / value[name] for name in value
                     if value[name] and "holdfast" in value.keys() - {name}}
              for kind, value in medians.items()}
    show_rows([["median", *map(str.upper, CONTENDERS), "HOLDFAST / PLAIN", "HOLDFAST / PATRONI"], *(
        [KINDS[kind], *(f"{medians[kind][name]:.0f}" if name in medians[kind] else "-" for name in CONTENDERS),
         *(f"{ratios[kind][name]:.3f}" if name in ratios[kind] else "-" for name in ("plain", "patroni"))]
        for kind in results)])
    if path:
        document = {"storage": "replicated", "median": medians, "holdfast_divided_by": ratios, "runs": results}
        Path(path).write_text(json.dumps(document, indent=1), encoding="utf-8")


def compare(args: argparse.Namespace, folder: str) -> int:
    """Returns the exit status. The order is reversed in every second round, to cancel a drift in host speed."""
    names, failed = args.only or list(CONTENDERS), False
    if "patroni" in names and not (patroni.is_installed() and PATRONI.exists()):
        raise SystemExit("Patroni 4 or etcd is not installed; run make bench-compare STORAGE=replicated")
    if TABLE_KINDS.keys() & set(args.kind or ()):
        if not args.busy:
            quiet.wait(QUIET_S)
        return fault_table.compare(args, folder)
    chosen = {kind for word in args.kind or ["primary"] for kind in GROUPS.get(word, [word])}
    results: Results = {kind: {} for kind in KINDS if kind in chosen}
    for number in range(args.runs):
        for name in names[::-1] if number % 2 else names:
            if not args.busy:
                quiet.wait(QUIET_S)
            try:
                take_turn(name, args, folder, results)
            except Exception as error:
                failed = True
                print(f"{name}: FAILED: {type(error).__name__}: {error}", flush=True)
    report(results, args.json)
    return int(failed)
