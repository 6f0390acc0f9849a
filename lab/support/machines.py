"""What kind of machine a node takes itself for, and a host that has more to do than it can.

Failure: a command in a node raises; whatever was started here is ended in any case.
"""

import os
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

UNDO = "umount /proc/cpuinfo 2>/dev/null"
AS_NODES = ("nice", "-n", "-5")
SPIN = "import os\nparent = os.getppid()\nwhile os.getppid() == parent:\n    sum(range(100000))"


def pretend(node: Any, virtual: bool) -> None:
    """Until the node's power goes, or be_itself. Its daemon is started anew."""
    node.put(f"flags\t\t: fpu{' hypervisor' if virtual else ''}\n", "/run/cpuinfo")
    node.run(f"{UNDO}; mount --bind /run/cpuinfo /proc/cpuinfo && systemctl restart holdfastd")


def be_itself(node: Any) -> None:
    """And it has never stood still."""
    node.run(f"{UNDO}; rm -f /var/lib/holdfast/pauses && systemctl restart holdfastd")


@contextmanager
def overloaded(times: int) -> Iterator[None]:
    """So many processes for each processor of this machine compute without rest, at the nodes' own priority."""
    running: list[subprocess.Popen[bytes]] = []
    try:
        for _ in range(times * len(os.sched_getaffinity(0))):
            running.append(subprocess.Popen([*AS_NODES, sys.executable, "-c", SPIN], start_new_session=True))
        yield
    finally:
        for process in running:
            process.kill()
        for process in running:
            process.wait()
