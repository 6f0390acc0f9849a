"""Debian's kernels for emulated machines, unpacked into the lab's cache. Nothing is installed.

Each is kept as a folder: `vmlinuz`, and below `modules` those that NVMe over TCP needs, at either end.
"""

import fcntl
import lzma
import os
import re
import subprocess
import tempfile
from pathlib import Path

from holdfast_lab import kernel, places

PACKAGE = "linux-image-cloud-amd64"
MODULES = ("virtio_pci", "virtio_net", "crc32c_generic", "ext4", "nvme_tcp", "nvmet_tcp")


def output(*argv, **options):
    return subprocess.run(argv, stdout=subprocess.PIPE, text=True, check=True, **options).stdout


def packages(name, env):
    """That package of a kernel and those that it is made of."""
    parts = re.findall(r"Depends: (linux-(?:image|binary|modules)-\S+)", output("apt-cache", "depends", name, env=env))
    return {name}.union(*(packages(part, env) for part in parts))


def unpack(suite, work):
    env = dict(os.environ, APT_CONFIG=str(kernel.apt_configuration(work, suite)))
    output("apt-get", "-q", "update", env=env)
    output("apt-get", "-q", "download", *packages(PACKAGE, env), env=env, cwd=work)
    for package in work.glob("*.deb"):
        output("dpkg-deb", "-x", package, work / "root")


def keep(name, found, folder):
    """A module after those that it needs, numbered in that order. One that is not found is built in."""
    if name not in found:
        return
    path = found.pop(name)
    data = lzma.decompress(path.read_bytes()) if path.suffix == ".xz" else path.read_bytes()
    for needed in re.search(rb"depends=([^\0]*)", data)[1].decode().split(","):
        keep(needed.replace("-", "_"), found, folder)
    (folder / f"{len(list(folder.iterdir())):02}-{name}.ko").write_bytes(data)


def fetch(suite):
    """The folder with the kernel of that suite of Debian."""
    folder = places.cache() / f"nvme-{suite}"
    places.cache().mkdir(parents=True, exist_ok=True)
    with open(f"{folder}.lock", "w", encoding="ascii") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if folder.exists():
            return folder
        print(f"downloading the kernel of Debian {suite}", flush=True)
        with tempfile.TemporaryDirectory(prefix="fetch-", dir=places.cache()) as name:
            work = Path(name)
            unpack(suite, work)
            (work / "kept/modules").mkdir(parents=True)
            image = next(path for path in (work / "root").rglob("vmlinuz*") if path.is_file())
            (work / "kept/vmlinuz").write_bytes(image.read_bytes())
            found = {path.name.split(".")[0].replace("-", "_"): path for path in (work / "root").rglob("*.ko*")}
            for module in MODULES:
                keep(module, found, work / "kept/modules")
            (work / "kept").rename(folder)
    return folder
