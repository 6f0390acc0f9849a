"""Prepares the disk of a PostgreSQL instance: mkfs, mount, an empty database, unmount.

It is done once, in one node, before the cluster knows the instance. The database is made on this machine, by the
same initdb that takes ten times as long in a node.
"""

import functools
import shutil
import subprocess
import tempfile
from pathlib import Path

from holdfast_lab import Lab, systemd


def _version(root: str) -> int:
    servers = Path(f"{root}/usr/lib/postgresql").glob("[1-9][0-9]/bin/postgres")
    return max((int(server.parts[-3]) for server in servers), default=0)


def version_in(lab: Lab) -> int:
    """The PostgreSQL version of the lab's nodes."""
    return _version(lab.config().get("root", ""))


# The newest installed PostgreSQL server: 15 on Debian 12, 17 on Debian 13, and 0 if there is none.
VERSION = _version("")
BIN = f"/usr/lib/postgresql/{VERSION}/bin"

SETTINGS = """
shared_buffers = 64MB
max_connections = 40
"""

SCRIPT = r"""
set -e
mkfs.ext4 -q -F -E lazy_itable_init=0,lazy_journal_init=0 -m 0 {device}
mkdir -p {mount}
mount {device} {mount}
tar -xzm -b 512 -C {mount}
sync -f {mount}
umount {mount}
"""


@functools.cache
def _empty_database(subnet: str, settings: str, for_systemd: bool = False) -> bytes:
    """The folder `data`, as tar packs it."""
    with tempfile.TemporaryDirectory(prefix="holdfast-initdb-") as folder:
        options = ["-D", "data", "-A", "trust", "--no-sync"]
        if for_systemd:
            script = 'chown postgres . && runuser -u postgres -- /usr/lib/postgresql/*/bin/initdb "$@"'
            subprocess.run([systemd.TOOL, "run", systemd.ROOT, "--bind", f"{folder}:/mnt", "--chdir", "/mnt",
                            "sh", "-c", script, "sh", *options], stdout=subprocess.DEVNULL, check=True)
        else:
            shutil.chown(folder, "postgres")
            subprocess.run([f"{BIN}/initdb", *options], cwd=folder, env={},
                           user="postgres", group="postgres", extra_groups=[], stdout=subprocess.DEVNULL, check=True)
        for name, more in (("pg_hba.conf", f"host all all {subnet} trust\n"), ("postgresql.conf", settings)):
            with Path(folder, "data", name).open("a", encoding="utf-8") as file:
                file.write(more)
        return subprocess.run(["tar", "-c", "--numeric-owner", "-I", "gzip -1", "data"], cwd=folder,
                              stdout=subprocess.PIPE, check=True).stdout


def archive(settings: str, for_systemd: bool) -> bytes:
    """An empty database as a compressed tar archive of the directory `data`."""
    return _empty_database("10.77.0.0/24", settings, for_systemd)


def prepare(node, device, mount, subnet="10.77.0.0/24", settings=SETTINGS):
    """Make the file system and an empty database on the disk."""
    node.run(["sh", "-c", SCRIPT.format(device=device, mount=mount)], timeout=180,
             stdin=_empty_database(subnet, settings, node.lab.has_systemd))


def unpack(node, directory, subnet="10.77.0.0/24", settings=SETTINGS):
    """Put an empty database in a local directory."""
    node.run(["sh", "-ec", f"install -d -o postgres -m 700 {directory}; tar -xzm -C {directory} --strip-components=1; "
              f"sync -f {directory}"],
             timeout=180, stdin=_empty_database(subnet, settings, node.lab.has_systemd))


def write_image(image: Path, subnet: str = "10.77.0.0/24", for_systemd: bool = False) -> None:
    """Like prepare(), but directly in the file of a LUN that no node has used yet. Saves seconds with lab kernels."""
    with tempfile.TemporaryDirectory(prefix="holdfast-image-") as root:
        subprocess.run(["tar", "-xzm", "-C", root], input=_empty_database(subnet, SETTINGS, for_systemd), check=True)
        subprocess.run(["mkfs.ext4", "-q", "-F", "-E", "lazy_itable_init=0,lazy_journal_init=0", "-m", "0",
                        "-d", root, image], stdin=subprocess.DEVNULL, check=True)


def pgbench(lab: Lab, node: str, *options: str) -> list[str]:
    return [f"{BIN}/pgbench", "-h", lab[node].address(), "-U", "postgres", *options, "postgres"]


def sql(lab, address, statement, timeout=30, connect_s=0):
    """Run one statement through the instance's address; returns its output."""
    done = lab.client_run([f"{BIN}/psql", "-X", "-A", "-t", "-h", address, "-U", "postgres", "-d",
                           f"dbname=postgres connect_timeout={connect_s}", "-c", statement],
                          capture_output=True, text=True, timeout=timeout)
    if done.returncode != 0:
        raise RuntimeError(f"{address}: {statement}: {done.stderr.strip()}")
    return done.stdout.strip()
