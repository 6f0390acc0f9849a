"""Which kinds of lab node this host can run. Each probe returns the reason why not, or None.

The probes try the kernel features directly instead of starting a lab, so that a bug in the lab is not mistaken for
a limit of the host.
"""

import os
import subprocess
import tempfile
from pathlib import Path

from . import kernel, loops, native, places

NAMESPACES = ["unshare", "--net", "--mount", "--pid", "--uts", "--ipc", "--fork"]
BRIDGE = "ip link add probe type bridge"
OVERLAY = "mkdir l u w; mount -t overlay -o lowerdir=l,upperdir=u,workdir=w overlay l"


def _why_not(feature: str, script: str, directory: str = "/") -> str | None:
    """Runs the script in new namespaces, which take whatever it creates with them."""
    try:
        done = subprocess.run([*NAMESPACES, "sh", "-ec", script], cwd=directory, capture_output=True, text=True,
                              check=False)
    except OSError as error:
        return f"{feature} are unavailable ({error})"
    return f"{feature} are unavailable ({' '.join(done.stderr.split())})" if done.returncode else None


def _why_no_loop_devices(directory: str) -> str | None:
    image = Path(directory, "disk")
    try:
        image.write_bytes(bytes(4096))
        loops.detach(loops.attach(image))
    except OSError as error:
        return f"loop devices are unavailable ({error})"
    return None


def _why_no_control_groups() -> str | None:
    root = native.group_root()
    if not root:
        return "control groups version 2 are not mounted"
    try:
        group = Path(tempfile.mkdtemp(prefix="holdfast-probe-", dir=root))
    except OSError as error:
        return f"control groups cannot be created ({error})"
    can_kill = (group / "cgroup.kill").exists()
    group.rmdir()
    return None if can_kill else "control groups have no cgroup.kill (Linux 5.14 or later is required)"


def why_no_namespaces() -> str | None:
    """Every lab needs these. This probe works before the lab's packages are installed."""
    return "the lab needs root" if os.geteuid() else _why_not("namespaces", "true")


def why_no_kernels() -> str | None:
    """For nodes with their own kernels. Downloads and boots a kernel unless that has been tried before."""
    if reason := why_no_namespaces() or _why_not("bridges or tap devices", f"{BRIDGE}; ip tuntap add mode tap"):
        return reason
    try:
        kernel.prepare(retry=False)
    except (kernel.PrepareFailed, OSError) as error:
        return str(error)
    return None


def why_no_native() -> str | None:
    """For nodes that are namespaces on the host's kernel."""
    if reason := why_no_namespaces() or _why_not("bridges or veth devices", f"{BRIDGE}; ip link add type veth"):
        return reason
    try:
        places.cache().mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(prefix="probe-", dir=places.cache()) as directory:
            return (_why_no_loop_devices(directory) or _why_no_control_groups()
                    or _why_not("overlay mounts", OVERLAY, directory))
    except OSError as error:
        return f"the lab's cache directory is unusable ({error})"
