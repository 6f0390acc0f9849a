"""A server of applications: a real systemd in namespaces of its own, with holdfast-guard in its real unit.

systemd runs as a user's, whose folders are made to be the system's; it sees no service of this machine. The
folder `files` is /mnt there. /tmp and /var/tmp are private, because a killed systemd leaves its
PrivateTmp directories behind.
"""

import json
import os
import shutil
import subprocess
import tempfile
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from holdfast_lab import wait_until
from holdfast_lab.native import ENTER_GROUP, group_root

from . import REPOSITORY

DEADLINE_S = 90
GUARD = ["/mnt/holdfast-guard", "--file", "/mnt/guard.yaml"]
SLEEPS = "ExecStart=/bin/sleep infinity"
BUS = "/usr/bin/dbus-daemon --session --address=systemd: --nofork --nopidfile --systemd-activation"
BOOT = """
mount --bind "$0" /mnt
mount -t tmpfs -o mode=755 run /run
mount -t tmpfs -o mode=755 lib /var/lib
mount -t tmpfs tmp /tmp
mount -t tmpfs tmp /var/tmp
mount -t cgroup2 cgroup /sys/fs/cgroup
mkdir -p /run/systemd/system /run/dbus
ln -s /run/bus /run/dbus/system_bus_socket
exec env -i XDG_RUNTIME_DIR=/run XDG_CONFIG_HOME=/var/lib XDG_STATE_HOME=/var/lib \\
    SYSTEMD_UNIT_PATH=/run/systemd/transient:/mnt/units:/var/lib/systemd/user /lib/systemd/systemd --user
"""


def is_possible() -> bool:
    return os.geteuid() == 0 and group_root() is not None and os.path.exists("/lib/systemd/systemd")


class GuardHost:
    """network: the words before a command that put it into another network."""

    def __init__(self, program: str, network: Sequence[str] = ()) -> None:
        self.files = Path(tempfile.mkdtemp(prefix="holdfast-guard-"))
        self.files.chmod(0o755)
        self.group = Path(str(group_root()), self.files.name)
        self.group.mkdir()
        (self.files / "units").mkdir()
        shutil.copy(program, self.files / "holdfast-guard")
        for name in ("basic", "default", "shutdown"):
            self.put(f"units/{name}.target", "[Unit]\nDefaultDependencies=no\n")
        self.put("units/dbus.socket", "[Socket]\nListenStream=/run/bus\n")
        self.put("units/dbus.service", f"[Service]\nType=notify\nExecStart={BUS}\n")
        unit = (REPOSITORY / "systemd/holdfast-guard.service").read_text(encoding="utf-8")
        self.put("units/holdfast-guard.service", unit.replace("@sbindir@/holdfast-guard", " ".join(GUARD))
                 + "[Service]\nStandardError=append:/mnt/log\n")
        alone = ["unshare", "--mount", "--pid", "--cgroup", "--fork", "--kill-child", "--mount-proc"]
        with open(self.files / "systemd.log", "wb") as log:
            self.outer = subprocess.Popen([*ENTER_GROUP, str(self.group), *network, *alone, "sh", "-ec",
                                           f'({BOOT}) & wait', str(self.files)], stdout=log, stderr=log)
        try:
            children = Path(f"/proc/{self.outer.pid}/task/{self.outer.pid}/children")
            self.first = wait_until(children.read_text, DEADLINE_S, "the namespaces").split()[0]
            wait_until(Path(f"/proc/{self.first}/root/mnt/units").exists, DEADLINE_S, "their files")
            wait_until(lambda: self.run("systemctl", "is-system-running").returncode == 0, DEADLINE_S, "systemd")
            self.systemctl("start", "dbus.socket", "dbus.service")
            wait_until(lambda: self.run("busctl", "status", "org.freedesktop.systemd1").returncode == 0, DEADLINE_S,
                       "systemd is on the bus, by which alone systemctl freezes")
        except BaseException:
            self.end()
            raise

    def end(self) -> None:
        (self.group / "cgroup.kill").write_text("1")
        self.outer.wait()
        wait_until(lambda: "populated 0" in (self.group / "cgroup.events").read_text(), DEADLINE_S, "all has ended")
        for folder, _, _ in os.walk(self.group, topdown=False):
            os.rmdir(folder)
        shutil.rmtree(self.files)

    def put(self, name: str, text: str, mode: int = 0o644) -> None:
        fresh = self.files / "fresh"
        fresh.write_text(text, encoding="utf-8")
        fresh.chmod(mode)
        fresh.rename(self.files / name)

    def read(self, name: str) -> str:
        path = self.files / name
        return path.read_text(encoding="utf-8") if path.exists() else ""

    def run(self, *argv: str, stdin: str = "") -> "subprocess.CompletedProcess[str]":
        return subprocess.run(["nsenter", "--target", self.first, "--mount", "--pid", "--net", "--", *argv],
                              input=stdin, capture_output=True, text=True, timeout=DEADLINE_S, check=False)

    def systemctl(self, *argv: str) -> str:
        done = self.run("systemctl", *argv)
        assert done.returncode == 0, done
        return done.stdout.strip()

    def start(self, **services: str) -> None:
        """Each with what stands under [Service]."""
        for name, text in services.items():
            self.put(f"units/{name}.service", f"[Service]\n{text}\n")
        self.systemctl("daemon-reload")
        self.systemctl("start", *services)

    def show(self, unit: str, key: str) -> str:
        return self.systemctl("show", "--value", f"--property={key}", unit)

    def frozen(self, unit: str) -> bool:
        """As the kernel has it."""
        return any("frozen 1" in (group / "cgroup.events").read_text() for group in self.group.rglob(f"{unit}.service"))

    def guard(self, *argv: str, stdin: str = "") -> "subprocess.CompletedProcess[str]":
        return self.run(*GUARD, *argv, stdin=stdin)

    def status(self) -> Any:
        return json.loads(self.guard("status", "--json").stdout)

    def said(self, text: str, times: int = 1) -> None:
        wait_until(lambda: self.read("log").count(text) >= times, DEADLINE_S, f"the guard says {text!r}")
