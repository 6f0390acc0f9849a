"""Keeps the disks of a lab in memory: a tmpfs on the lab's disk directory.

A power cut still loses unsynced writes, because they are in the page cache of the node's own file system, above the
disk image. Only the time of a write or sync changes.
"""

import os
import subprocess
from pathlib import Path

SIZE = 8 << 30          # an upper limit; only written blocks use memory
REQUIRED = 12 << 30


def _available() -> int:
    line = next(line for line in Path("/proc/meminfo").read_text(encoding="ascii").splitlines()
                if line.startswith("MemAvailable:"))
    return int(line.split()[1]) << 10


def mount(directory: Path) -> None:
    """Does nothing unless the host has enough free memory and tmpfs supports direct I/O (Linux 6.6 or later)."""
    if _available() < REQUIRED:
        return
    directory.mkdir(parents=True, exist_ok=True)
    subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={SIZE},mode=755", "holdfast-lab", directory], check=True)
    try:
        os.close(os.open(directory, os.O_TMPFILE | os.O_RDWR | os.O_DIRECT))
    except OSError:
        unmount(directory)


def unmount(directory: Path) -> None:
    if directory.is_mount():
        subprocess.run(["umount", "--lazy", directory], check=True)
        directory.rmdir()
