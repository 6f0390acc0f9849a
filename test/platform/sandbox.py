"""Lets a test change the system: it gets its own network, processes and /run, and its writes are discarded."""

import os
import subprocess
import sys
import time
from pathlib import Path


def sh(command, **options):
    done = subprocess.run(command, shell=True, capture_output=True, text=True, **options)
    assert done.returncode == 0, f"{command}: status {done.returncode}\n{done.stdout}{done.stderr}"
    return done.stdout


def write(path, text, mode=0o644):
    path = Path(path)
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)
    path.chmod(mode)


def wait_for(command):
    deadline = time.monotonic() + 300
    while subprocess.run(command, shell=True, capture_output=True).returncode:
        assert time.monotonic() < deadline, f"timed out: {command}"
        time.sleep(0.5)


def enter():
    """Runs this program again in new namespaces."""
    if os.environ.get("HF_SANDBOX") != str(os.getpid()):
        os.execvp("unshare", ["unshare", "--mount", "--net", "--uts", "--ipc", "--pid", "--fork", "--kill-child",
                              "--mount-proc", "env", "HF_SANDBOX=1", sys.executable, "-B", *sys.argv])
    sh("mount -t tmpfs -o mode=755 tmpfs /run && mount -t sysfs -o ro sysfs /sys && ip link set lo up")
    for name in ("etc", "usr", "var"):
        layer = f"/run/layers/{name}"
        sh(f"mkdir -p {layer}/upper {layer}/work && "
           f"mount -t overlay -o lowerdir=/{name},upperdir={layer}/upper,workdir={layer}/work overlay /{name}")
    sh("mkdir /run/home /run/lock")
    os.environ["HOME"] = "/run/home"    # Debian's rpm keeps its database there.
