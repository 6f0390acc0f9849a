"""Faults of native nodes that work with any cluster manager, or none. Most last for a `with` block.

    with faults.port_blocked(lab, "db1", 5432), faults.packet_loss(lab, "db2", 30):
        writers.wait_commits(but="db1")

Faults may overlap. One that a reboot of its node has ended is not undone again.
"""

import errno
import fcntl
import itertools
import os
import random
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import AbstractContextManager, ExitStack, contextmanager, suppress

from .replicated import DISK
from holdfast_lab import Lab, NodeGone, loops, network, places

Fault = AbstractContextManager[None]
_serial = itertools.count()


@contextmanager
def repeated(step: Callable[[], object]) -> Iterator[None]:
    """Calls `step` again and again in a thread."""
    stop = threading.Event()

    def repeat() -> None:
        while not stop.is_set():
            step()
    with ThreadPoolExecutor(1) as pool:
        running = pool.submit(repeat)
        try:
            yield
        finally:
            stop.set()
            running.result()


@contextmanager
def together(*faults: Fault) -> Iterator[None]:
    with ExitStack() as stack:
        for fault in faults:
            stack.enter_context(fault)
        yield


@contextmanager
def _between(lab: Lab, node: str, begin: str | list[str], end: str | list[str]) -> Iterator[None]:
    boots = lab[node].boots()
    lab[node].run(begin, timeout=120)
    try:
        yield
    finally:
        with suppress(NodeGone):
            lab[node].check_still(boots)
            lab[node].run(end)


# -- Nodes

@contextmanager
def powered_off(lab: Lab, node: str) -> Iterator[None]:
    """The node loses the unsynced writes to its loop devices."""
    lab.power_off(node)
    try:
        yield
    finally:
        lab.power_on(node)


@contextmanager
def node_frozen(lab: Lab, node: str) -> Iterator[None]:
    lab.freeze(node)
    try:
        yield
    finally:
        lab.thaw(node)


# -- Sites

@contextmanager
def site_lost(lab: Lab, site: str) -> Iterator[None]:
    lab.power_off_site(site)
    try:
        yield
    finally:
        lab.power_on_site(site)


@contextmanager
def site_isolated(lab: Lab, site: str) -> Iterator[None]:
    """The site loses the other sites, but not its clients."""
    lab.isolate_site(site)
    try:
        yield
    finally:
        lab.heal_site(site)


@contextmanager
def site_cannot_connect(lab: Lab, site: str, port: int) -> Iterator[None]:
    """The router drops the site's connections to this port at other sites, but not those in the other direction."""
    table, subnet = f"inet fault{next(_serial)}", f"{places.site_prefix(lab.config(), site)}.0/24"
    network.call(network.client_argv(lab.name, [
        "nft", f"add table {table}; add chain {table} forward {{ type filter hook forward priority 0; }}; "
               f"add rule {table} forward ip saddr {subnet} ip daddr != {subnet} tcp dport {port} drop"]))
    try:
        yield
    finally:
        network.call(network.client_argv(lab.name, ["nft", f"delete table {table}"]))


# -- Networks

@contextmanager
def unplugged(lab: Lab, node: str) -> Iterator[None]:
    """Neither peers nor clients reach the node."""
    lab.cut(node, "all")
    try:
        yield
    finally:
        lab.heal(node, "all")


def filtered(lab: Lab, node: str, rule: str) -> Fault:
    """Applies an nftables rule to the packets that a node receives, except from itself and from the lab's control."""
    table = f"inet fault{next(_serial)}"
    add = (f"add table {table}; add chain {table} input {{ type filter hook input priority 0; }}; "
           f"add rule {table} input iifname != lo iifname != mgmt0 {rule}")
    return _between(lab, node, ["nft", add], ["nft", f"delete table {table}"])


def throttled(lab: Lab, node: str, port: int) -> Fault:
    """The node receives 1 MB a second from servers on that port. A copy is slow, but a light workload is not."""
    return filtered(lab, node, f"tcp sport {port} limit rate over 1 mbytes/second drop")


def port_blocked(lab: Lab, node: str, port: int, protocol: str = "tcp") -> Fault:
    return filtered(lab, node, f"{protocol} dport {port} drop")


def udp_blocked(lab: Lab, node: str) -> Fault:
    return filtered(lab, node, "meta l4proto udp drop")


def packet_loss(lab: Lab, node: str, percent: int) -> Fault:
    """Drops the same irregular selection from every hundred packets, so that the loss does not vary between runs."""
    dropped = ", ".join(map(str, random.Random(0).sample(range(100), percent)))
    return filtered(lab, node, f"numgen inc mod 100 {{ {dropped} }} drop")


def one_way(lab: Lab, senders: Sequence[str], receivers: Sequence[str]) -> Fault:
    """The receivers get no packet from the senders. Clients still reach all nodes."""
    addresses = ", ".join(lab[node].address(net) for node in senders for net in ("public", "private"))
    return together(*(filtered(lab, node, f"ip saddr {{ {addresses} }} drop") for node in receivers))


def partitioned(lab: Lab, node: str) -> Fault:
    """The node loses its peers, but not its clients."""
    others = [other.name for other in lab.nodes if other.name != node]
    return together(one_way(lab, [node], others), one_way(lab, others, [node]))


# -- Processes. `program` is a process name within the node, such as postgres, mariadbd, corosync or etcd.

def _pids(lab: Lab, node: str, program: str, *options: str) -> str:
    pids = " ".join(lab[node].run(["pgrep", "-x", *options, program], check=False).out.split())
    if not pids:
        raise ProcessLookupError(f"{program} does not run on {node}")
    return pids


def kill(lab: Lab, node: str, program: str) -> None:
    """Sends SIGKILL to the program's oldest process."""
    lab[node].run(f"kill -KILL {_pids(lab, node, program, '--oldest')}", check=False)


@contextmanager
def hung(lab: Lab, node: str, program: str) -> Iterator[None]:
    """All processes of the program stop. The kernel still accepts their connections."""
    pids = _pids(lab, node, program)
    with _between(lab, node, f"kill -STOP {pids}; true", f"kill -CONT {pids}; true"):
        yield


def slowed(lab: Lab, node: str, title: str, calls: str, delay_ms: int) -> Fault:
    """Delays these system calls of the process with that title, as if its data were much larger."""
    pid = lab[node].run(["pgrep", "-of", title]).out.strip()
    begin = (f"setsid strace -qq -o /dev/null -p {pid} -e trace={calls} -e inject={calls}:delay_enter={delay_ms}000 "
             f"</dev/null >/dev/null 2>&1 & until grep -q 'TracerPid:.[1-9]' /proc/{pid}/status; do sleep 0.01; done")
    return _between(lab, node, begin, f"t=$(awk '/TracerPid/ && $2 {{print $2}}' /proc/{pid}/status); "
                                      '[ -z "$t" ] || kill $t')


def daemon_hung(lab: Lab, node: str) -> Fault:
    """Also stops the monitor, which would have holdfastd restarted after 5 s."""
    return together(*(hung(lab, node, program) for program in ("hf:hang", "holdfastd")))


def daemon_down(lab: Lab, node: str) -> Fault:
    """holdfastd is killed and not restarted, so its servers keep running."""
    return _between(lab, node,
                    "pkill -STOP -ox holdfastd && systemctl stop --no-block holdfastd && pkill -KILL -ox holdfastd",
                    ["systemctl", "start", "holdfastd"])


def server_frozen(lab: Lab, node: str, instance: str) -> Fault:
    """Like `hung`, but SIGCONT does not end it."""
    file = f"/sys/fs/cgroup/holdfast.slice/{instance}/cgroup.freeze"
    return _between(lab, node, f"echo 1 > {file}", f"[ ! -e {file} ] || echo 0 > {file}")


def service_stopped(lab: Lab, node: str, service: str) -> Fault:
    return _between(lab, node, ["systemctl", "stop", service], ["systemctl", "start", service])


def module_missing(lab: Lab) -> Fault:
    """PostgreSQL servers that start meanwhile run without the module holdfast_commit."""
    directory = "/usr/local/lib/holdfast"
    return together(*(_between(lab, node.name, f"mount -t tmpfs none {directory}", f"umount {directory}")
                      for node in lab.nodes))


# -- Disks

@contextmanager
def _file_system(lab: Lab, node: str, mount: str) -> Iterator[int]:
    """Opens a directory of the node, which must be on one of this lab's loop devices."""
    lab[node].boots()
    fd = os.open(f"/proc/{lab[node].state()['kernel']['pid']}/root{mount}", os.O_RDONLY | os.O_DIRECTORY)
    try:
        ours = [os.makedev(loops.LOOP_MAJOR, number) for number in loops.attached_below(places.disk_folder(lab.name))]
        if os.fstat(fd).st_dev not in ours:
            raise OSError(errno.ENODEV, f"{mount} on {node} is not on a disk of the lab")
        yield fd
    finally:
        os.close(fd)


@contextmanager
def disk_hung(lab: Lab, node: str, mount: str = DISK) -> Iterator[None]:
    """Every write blocks, and the writing process cannot be killed."""
    with _file_system(lab, node, mount) as fd:
        try:
            fcntl.ioctl(fd, loops.FIFREEZE)
            yield
        finally:
            loops.thaw(fd)


@contextmanager
def disk_stuttering(lab: Lab, node: str, pause_s: float = 0.4, mount: str = DISK) -> Iterator[None]:
    """The disk works for 50 ms between pauses."""
    def stutter() -> None:
        with suppress(NodeGone, OSError), disk_hung(lab, node, mount):
            time.sleep(pause_s)
        time.sleep(0.05)
    with _file_system(lab, node, mount), repeated(stutter):
        yield


@contextmanager
def disk_full(lab: Lab, node: str, user: str = "postgres", directory: str = f"{DISK}/postgresql") -> Iterator[None]:
    """Keeps the disk full for a user who may write in the directory. For root, that includes the reserved blocks.

    PostgreSQL notices only when it extends a file or needs a new WAL segment.
    """
    def fill() -> None:
        lab[node].run(["setpriv", f"--reuid={user}", f"--regid={user}", "--clear-groups",
                       "fallocate", "-l", "64G", f"{directory}/filler"], check=False)

    def refill() -> None:
        time.sleep(0.5)
        with suppress(NodeGone, OSError), _file_system(lab, node, directory):
            fill()
    with _file_system(lab, node, directory):
        fill()
    try:
        with repeated(refill):
            yield
    finally:
        lab[node].run(f"rm -f {directory}/filler && sync -f {directory}")


def files_unreadable(lab: Lab, node: str, directory: str) -> Fault:
    return _between(lab, node, ["chmod", "-R", "0444", directory], ["chmod", "-R", "u=rwX,go=", directory])
