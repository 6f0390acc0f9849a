"""The faults of the replicated soak test.

Each function injects a fault, waits until clients commit despite it, and removes its cause. None runs a Holdfast
command to repair anything. `node` is the victim, and `others` are the remaining nodes in random order.
"""

from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import AbstractContextManager, suppress
from functools import partial

from .replicated_cluster import DISK, SoakCluster
from support.replicated import DEADLINE_S, HOME
from support.world import expect
from holdfast_lab import wait_until

Fault = Callable[[SoakCluster, str, list[str]], None]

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
CANCEL = ("SELECT pg_cancel_backend(pid) FROM pg_stat_activity "
          "WHERE application_name = 'writer' AND wait_event = 'SyncRep'")
STARTED = "SELECT pg_postmaster_start_time()"
NEXT_SEGMENT = "SET synchronous_commit = local; SELECT pg_logical_emit_message(true, '', ''), pg_switch_wal()"


def isolated(cluster: SoakCluster, node: str, others: list[str]) -> AbstractContextManager[None]:
    return cluster.dropping([link for other in others for link in ((node, other), (other, node))])


def power_cut(cluster: SoakCluster, node: str, _: list[str]) -> None:
    cluster.lab.power_off(node)
    cluster.writers.wait_commits(but=node)
    cluster.lab.power_on(node)


def reset(cluster: SoakCluster, node: str, _: list[str]) -> None:
    """The node returns while the others are still reacting to its loss."""
    cluster.lab.reset(node)


def kill_server(cluster: SoakCluster, node: str, _: list[str]) -> None:
    started = cluster.orders.sql(STARTED, node)
    cluster.orders.kill(node)

    def restarted() -> bool:
        with suppress(RuntimeError):
            return cluster.orders.sql(STARTED, node) != started
        return False
    wait_until(restarted, DEADLINE_S, f"a new server on {node}")


def kill_service(service: str, cluster: SoakCluster, node: str, _: list[str]) -> None:
    pid = wait_until(lambda: cluster.world.pid(node, service), DEADLINE_S, f"{service} runs")
    cluster.lab[node].run(f"kill -KILL {pid}")
    wait_until(lambda: cluster.world.pid(node, service) not in (0, pid), DEADLINE_S, f"{service} restarts")


def freeze(cluster: SoakCluster, node: str, _: list[str]) -> None:
    cluster.lab.freeze(node)
    cluster.writers.wait_commits(but=node)
    cluster.lab.thaw(node)


def unplug(cluster: SoakCluster, node: str, _: list[str]) -> None:
    cluster.lab.cut(node, "public")
    cluster.writers.wait_commits(but=node)
    cluster.lab.heal(node, "public")


def partition(cluster: SoakCluster, node: str, others: list[str]) -> None:
    with isolated(cluster, node, others):
        cluster.writers.wait_commits(but=node)


def drop_inbound(cluster: SoakCluster, node: str, others: list[str]) -> None:
    with cluster.dropping([(other, node) for other in others]):
        cluster.writers.wait_commits(but=node)


def drop_outbound(cluster: SoakCluster, node: str, others: list[str]) -> None:
    with cluster.dropping([(node, other) for other in others]):
        cluster.writers.wait_commits(but=node)


def drop_one_link(cluster: SoakCluster, node: str, others: list[str]) -> None:
    """Both ends still reach the third node. Service must last while the excluded node tries to rejoin."""
    started = cluster.orders.sql(STARTED, others[1])
    with cluster.dropping([(node, others[0])]):
        cluster.writers.wait_commits(500)
    expect(cluster.orders.sql(STARTED, others[1]) == started, "the node that reaches both others keeps its server")


def cancel_commits(cluster: SoakCluster, node: str, others: list[str]) -> None:
    """A commit that is cancelled on an isolated primary must carry a warning."""
    warned = len(cluster.writers.warned)

    def cancelled() -> bool:
        with suppress(RuntimeError):
            cluster.orders.sql(CANCEL, node)
        return len(cluster.writers.warned) > warned
    with cluster.dropping([(node, other) for other in others]):
        wait_until(cancelled, DEADLINE_S, "a warning for a cancelled commit")
        cluster.writers.wait_commits(but=node)


def begin_rewind(cluster: SoakCluster, node: str, others: list[str]) -> tuple[str, int]:
    """Returns the new primary, and the process ID of the stopped pg_rewind on the old one."""
    with ThreadPoolExecutor() as pool:
        with cluster.dropping([(node, other) for other in others]):
            cluster.orders.sql("SET synchronous_commit = local; CREATE TABLE diverged ()", node)
            stopped = pool.submit(cluster.lab[node].run, ["/usr/bin/python3", "-c", STOP_REWIND], timeout=DEADLINE_S)
            primary = cluster.writers.wait_commits(but=node)
        return primary, int(stopped.result().out)


def rewind_loses_target(cluster: SoakCluster, node: str, others: list[str]) -> None:
    begin_rewind(cluster, node, others)
    power_cut(cluster, node, others)


def rewind_loses_source(cluster: SoakCluster, node: str, others: list[str]) -> None:
    """Only one intact member remains. Commits resume when the half-rewound one has been rebuilt from it."""
    primary, pid = begin_rewind(cluster, node, others)
    cluster.lab.power_off(primary)
    cluster.lab[node].run(f"kill -CONT {pid}", check=False)
    cluster.writers.wait_commits(but=primary)
    cluster.lab.power_on(primary)


def fill_disk(user: str, cluster: SoakCluster, node: str, _: list[str]) -> None:
    """As root, this also takes the reserved blocks, so that Holdfast cannot write its state either."""
    path = f"{HOME}/filler"
    fill = ["setpriv", f"--reuid={user}", f"--regid={user}", "--clear-groups", "sh", "-c",
            f"mountpoint -q {DISK} && fallocate -l 2G {path}"]

    def failed() -> bool:
        cluster.lab[node].run(fill, check=False)
        with suppress(RuntimeError):        # uses up the preallocated WAL segments
            cluster.orders.sql(NEXT_SEGMENT, cluster.writers.commits[-1].node)
        writer = cluster.writers.wait_commits(3)
        return writer != node and not cluster.orders.members(writer)[node]["synchronized"]
    wait_until(failed, DEADLINE_S, f"the member on {node} runs out of space", rest=0)
    cluster.writers.wait_commits(but=node)
    cluster.lab[node].run(["rm", path])


def restore_snapshot(cluster: SoakCluster, node: str, _: list[str]) -> None:
    """The node boots at once, with a database and a cluster state that lack acknowledged commits."""
    cluster.take_snapshot(node)
    cluster.wait_recovered()
    cluster.lab.power_off(node)
    cluster.restore_snapshot(node)
    cluster.lab.power_on(node)


def restore_old_role(cluster: SoakCluster, node: str, others: list[str]) -> None:
    """The snapshot predates a switchover, so the restored node also has the wrong role."""
    cluster.take_snapshot(node)
    cluster.orders.run("move", "orders", others[0] if cluster.wait_recovered() == node else node)
    cluster.wait_recovered()
    cluster.lab.power_off(node)
    cluster.restore_snapshot(node)
    cluster.lab.power_on(node)


def switchover(cluster: SoakCluster, node: str, others: list[str]) -> None:
    cluster.orders.run("move", "orders", others[0])
    cluster.writers.wait_commits(but=node)


def cold_start(cluster: SoakCluster, node: str, others: list[str]) -> None:
    """All nodes lose power, and the victim returns only after the other two have resumed service."""
    for name in (node, *others):
        cluster.lab.power_off(name)
    for name in others:
        cluster.lab.power_on(name)
    cluster.writers.wait_commits(but=node)
    cluster.lab.power_on(node)


ANY_ROLE: dict[str, Fault] = {
    "power-cut": power_cut, "reset": reset, "kill-server": kill_server,
    "kill-holdfastd": partial(kill_service, "holdfastd"), "kill-corosync": partial(kill_service, "corosync"),
    "freeze": freeze, "partition": partition, "drop-inbound": drop_inbound, "drop-outbound": drop_outbound,
    "full-disk": partial(fill_disk, "postgres"), "snapshot": restore_snapshot, "cold-start": cold_start,
}
PRIMARY_ONLY: dict[str, Fault] = {
    "unplug": unplug, "drop-one-link": drop_one_link, "cancel-commits": cancel_commits, "switchover": switchover,
    "rewind-loses-target": rewind_loses_target, "rewind-loses-source": rewind_loses_source,
    "full-root-disk": partial(fill_disk, "root"), "snapshot-old-role": restore_old_role,
}
FAULTS = ({f"{name}/primary": fault for name, fault in (ANY_ROLE | PRIMARY_ONLY).items()}
          | {f"{name}/replica": fault for name, fault in ANY_ROLE.items()})
