"""The disks of a lab: sparse files, made new by every `lab up`.

    NODE.img   the upper layer of a node's root, ext4
    NODE.files its initial contents (optional)
    lunK.img   the array's disks; LUN 0 is the witness (16 MiB)

Failure: no space shows only when it is written; the files are sparse.
"""

import os
import re
import subprocess
from pathlib import Path

NODE_SIZE = 4 << 30
WITNESS_SIZE = 16 << 20


def parse_size(text):
    """512M, 1G, 1.5G -> bytes, a multiple of a MiB."""
    match = re.fullmatch(r"([0-9.]+)([MG])i?B?", text)
    if not match:
        raise ValueError(f"size {text!r}: use for example 512M or 1G")
    return int(float(match[1]) * (1 << (20 if match[2] == "M" else 30))) >> 20 << 20


def _sparse(path, size):
    with open(path, "wb") as file:
        os.truncate(file.fileno(), size)


def _begin_empty(folder: Path, name: str) -> subprocess.Popen[bytes]:
    """A node's disk with an empty file system: returns the mkfs that is under way."""
    _sparse(folder / f"{name}.img", NODE_SIZE)
    files = folder / f"{name}.files"
    return subprocess.Popen(
        ["mkfs.ext4", "-q", "-F", "-m0", "-E", "lazy_itable_init=1,lazy_journal_init=1,nodiscard",
         "-i", "65536", *(["-d", str(files)] if files.exists() else []), str(folder / f"{name}.img")],
        stdin=subprocess.DEVNULL)


def _end(process: subprocess.Popen[bytes]) -> None:
    if process.wait() != 0:
        raise OSError(f"mkfs.ext4 failed ({process.returncode})")


def empty(folder: Path, name: str) -> None:
    """Another disk for a node that is off."""
    _end(_begin_empty(folder, name))


def wipe(folder: Path, array: str, luns: range) -> None:
    """Of an array that is off: nothing is left of its data, nor of its reservations."""
    for lun in luns:
        path = folder / f"lun{lun}.img"
        _sparse(path, path.stat().st_size)
    empty(folder, array)


def create(folder, machines, luns, lun_size):
    """Make all disks."""
    size = parse_size(lun_size)
    folder.mkdir(parents=True, exist_ok=True)
    formats = [_begin_empty(folder, name) for name in machines]
    _sparse(folder / "lun0.img", WITNESS_SIZE)
    for lun in range(1, luns + 1):
        _sparse(folder / f"lun{lun}.img", size)
    for process in formats:
        _end(process)
