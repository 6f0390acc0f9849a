"""systemd nodes: Debian 13 with systemd, udev and journald instead of the host's files and the lab's supervisor.

The lower layer of a node's root is a directory from tools/debian-root. This module writes the initial upper layer.
The lab's initramfs mounts both, configures the network and executes systemd.
"""

import os
import shutil
import stat
import subprocess
from pathlib import Path
from typing import Any

from . import places

ROOT = "trixie-node"
TOOL = places.repository() / "tools/debian-root"
MEMORY = "1024M"
BOOT_S = 300
# Without the built-in watchdog of User-Mode Linux, softdog is /dev/watchdog.
KERNEL_ARGUMENTS = ("initcall_blacklist=harddog_miscdev_init", "softdog.nowayout=0", "net.ifnames=0")
UNITS = "etc/systemd/system"
COPIED = {"lab-agent.service": UNITS, "lab-storage.service": UNITS, "lab-storage": "usr/sbin",
          "lab-poweroff": "usr/lib/systemd/system-shutdown"}
DISABLED = ("postgresql.service", "mariadb.service", "nfs-*", "fsidd.service", "nfsdcld.service", "rpcbind.service",
            "getty@*", "e2scrub*", "*.timer")
MASKED = ("getty-static.service", "ldconfig.service", "systemd-hwdb-update.service", "systemd-firstboot.service")
GENERATORS = ("systemd-fstab-generator", "rpc-pipefs-generator")
MULTIPATH = """defaults {
 find_multipaths greedy
 polling_interval 1
}
overrides {
 no_path_retry queue
 path_grouping_policy multibus
 detect_prio no
 prio const
}
"""


def prepare_root() -> str:
    """Downloads the root on first use, and returns its directory."""
    return os.path.realpath(subprocess.check_output([TOOL, "create", ROOT, "@systemd-node"], text=True).strip())


def write_layer(layer: Path, config: dict[str, Any], node: str) -> None:
    """Writes the files in which a node differs from the shared root."""
    def path(name: str | Path) -> Path:
        (layer / name).parent.mkdir(parents=True, exist_ok=True)
        return layer / name

    multipath = config["paths"] > 1
    portals = " ".join(places.address(array, "storage") for array in places.array_luns(config))
    files = {"etc/iscsi/initiatorname.iscsi": f"InitiatorName=iqn.2026-01.org.holdfast:{config['name']}.{node}\n",
             "etc/lab/portals": f"PORTALS={portals}\n", "etc/modules": "softdog\n",
             "etc/multipath.conf": MULTIPATH if multipath else 'blacklist {\n devnode ".*"\n}\n',
             "etc/resolv.conf": "", "etc/apt/sources.list": "", "etc/fstab": ""}
    for name, text in files.items():
        path(name).write_text(text, encoding="utf-8")
    for name, directory in COPIED.items():
        shutil.copy(places.repository() / "lab/systemd" / name, path(f"{directory}/{name}"))
        if directory == UNITS:
            path(f"{UNITS}/multi-user.target.wants/{name}").symlink_to(f"../{name}")
    for name in MASKED:
        path(f"{UNITS}/{name}").symlink_to("/dev/null")

    root = Path(config["root"])
    # Starting a process is slow in User-Mode Linux, and every daemon-reload runs all generators.
    for generator in root.glob("usr/lib/systemd/system-generators/*"):
        if generator.name not in GENERATORS:
            path(f"etc/systemd/system-generators/{generator.name}").symlink_to("/dev/null")
    units = DISABLED if multipath else (*DISABLED, "multipathd*")
    links = [str(link.relative_to(root)) for link in root.glob(f"{UNITS}/*.wants/*") if any(map(link.match, units))]
    for name in ("usr/sbin/policy-rc.d", "var/lib/dbus/machine-id", *links):
        os.mknod(path(name), stat.S_IFCHR)        # an overlayfs whiteout, which hides the file
    for directory, _, _ in os.walk(layer):
        os.chmod(directory, 0o755)
