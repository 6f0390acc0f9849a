"""Faults that consist of several steps. Each sequence returns when it has removed the cause again."""

import subprocess
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

from .cluster import SoakCluster
from .timings import POWER_OFF_S
from support import faults
from support.replicated import DATA, DEADLINE_S
from support.world import expect, wait_until
from holdfast_lab import places

SWITCH_S = 4
PAUSES_S = (2, 3, 1, 2.5)
BETWEEN_S = 3

# Stops pg_rewind once it has begun to overwrite files, and prints its process ID.
STOP_REWIND = """
import contextlib, os, pathlib, signal, sys, time
while True:
    for pid in filter(str.isdigit, os.listdir("/proc")):
        with contextlib.suppress(OSError):
            while os.readlink(f"/proc/{pid}/exe").endswith("/pg_rewind"):
                if int(pathlib.Path(f"/proc/{pid}/io").read_text().split()[3]) > 100_000:
                    os.kill(int(pid), signal.SIGSTOP)
                    print(pid)
                    sys.exit()
                time.sleep(0.001)
    time.sleep(0.01)
"""


def replication_blocked(cluster: SoakCluster, node: str) -> faults.Fault:
    peers = ", ".join(cluster.lab[other].address() for other in cluster.layout.others(node))
    return faults.filtered(cluster.lab, node, f"ip saddr {{ {peers} }} meta l4proto tcp drop")


def switchover(cluster: SoakCluster, node: str) -> None:
    cluster.world.cluster.run(node, "move", "orders")


def cold_start(cluster: SoakCluster, node: str) -> None:
    """All nodes lose power, and the victim returns only after the other two have resumed service."""
    with faults.powered_off(cluster.lab, node):
        with faults.together(*(faults.powered_off(cluster.lab, other) for other in cluster.layout.others(node))):
            time.sleep(POWER_OFF_S)
        cluster.wait_served(but=node)


def switch_reboot(cluster: SoakCluster, _: str) -> None:
    with faults.together(*(faults.unplugged(cluster.lab, node) for node in cluster.layout.nodes)):
        time.sleep(SWITCH_S)


def repeated_freeze(cluster: SoakCluster, _: str) -> None:
    """Each pause hits whichever node is the primary by then. A former primary is slow to rejoin."""
    lab = cluster.lab
    with faults.together(*(faults.throttled(lab, node, cluster.engine.port) for node in cluster.layout.members)):
        for pause_s in PAUSES_S:
            with faults.node_frozen(lab, cluster.primary()):
                time.sleep(pause_s)
            cluster.wait_served()
            time.sleep(BETWEEN_S)


def restore_snapshot(cluster: SoakCluster, node: str, old_role: bool = False) -> None:
    """The node boots with a database and a cluster state that lack acknowledged commits, or even a switchover."""
    image = places.disk_folder(cluster.lab.name) / f"lun{cluster.layout.nodes.index(node) + 1}.img"
    with faults.disk_hung(cluster.lab, node):
        subprocess.run(["cp", "--sparse=always", image, image.with_name("snapshot")], check=True)
    cluster.wait_whole()
    if old_role:
        switchover(cluster, node)
        cluster.wait_whole()
    with faults.powered_off(cluster.lab, node):
        image.with_name("snapshot").replace(image)


def _begin_rewind(cluster: SoakCluster, node: str) -> tuple[str, int]:
    """Returns the new primary, and the process ID of the stopped pg_rewind on the old one."""
    with ThreadPoolExecutor() as pool:
        with cluster.session(node) as session, faults.one_way(cluster.lab, [node], cluster.layout.others(node)):
            session.sql("SET synchronous_commit = local; CREATE TABLE diverged ()")
            stopped = pool.submit(cluster.lab[node].run, ["/usr/bin/python3", "-c", STOP_REWIND], timeout=DEADLINE_S)
            primary = cluster.wait_served(but=node)
        return primary, int(stopped.result().out)


@contextmanager
def _without_full_copy(cluster: SoakCluster, node: str) -> Iterator[None]:
    identify = ["stat", "-c", "%i %z", f"{DATA}/PG_VERSION"]
    before = cluster.lab[node].run(identify).out
    yield
    wait_until(lambda: cluster.lab[node].run(["pgrep", "-f", "walreceiver streaming"], check=False).out, DEADLINE_S,
               f"{node} replicates again")
    expect(cluster.lab[node].run(identify).out == before, "the interrupted rewind needs no full copy")


def rewind_loses_target(cluster: SoakCluster, node: str) -> None:
    with _without_full_copy(cluster, node):
        _begin_rewind(cluster, node)
        cluster.lab.reset(node)


def rewind_loses_source(cluster: SoakCluster, node: str) -> None:
    """Only one intact member remains. Commits resume when the half-rewound one has been rewound from it."""
    with _without_full_copy(cluster, node):
        primary, pid = _begin_rewind(cluster, node)
        with faults.powered_off(cluster.lab, primary):
            cluster.lab[node].run(f"kill -CONT {pid}", check=False)
            cluster.wait_served(but=primary)
