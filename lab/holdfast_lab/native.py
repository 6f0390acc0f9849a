"""A node without a kernel of its own: namespaces and a control group on the host's kernel.

Processes run at the machine's own speed; so it is the place to measure what a cluster manager costs.
The same program is pid 1 as in the other nodes (lab/node/native.c), with the same networks, services
and commands. What differs:

    disks      loop devices on the lab's files: no reservations, no path that can be lost
    power cut  the cables first, then the disks, then every process: nothing is said, nothing is
               written after it (see loops.py). What the other nodes' files hold survives
    freeze     of the control group; its kernel half would still answer, so the cables go too
    cut        ends with the node's power

Failures: as in machine.py; a node that cannot build its root ends at once, its console says why.
"""

import os
import select
import time
from pathlib import Path

from . import loops, network, places
from .machine import Machine
from .waiting import DeadlineMissed, wait_until

GONE_S = 10
EMPTY_S = 5
LOOK_MS = 100
ENTER_GROUP = ["sh", "-c", 'echo 0 > "$0/cgroup.procs" && exec "$@"']


def group_root():
    """Where the unified hierarchy of control groups is mounted; None if it is not."""
    for line in Path("/proc/mounts").read_text().splitlines():
        _, path, kind, *_ = line.split()
        if kind == "cgroup2":
            return Path(path)
    return None


def _group(lab, node):
    root = group_root()
    if not root:
        raise OSError("native nodes need control groups, version 2: nothing of that type is mounted")
    return root / f"holdfast-lab-{lab}.{node}"


def _remove_group(path):
    """The group and those below it, once nothing runs there."""
    for folder, _, _ in os.walk(path, topdown=False):
        wait_until(lambda f=folder: _rmdir(f), EMPTY_S, f"end of the control group {folder}")


def _rmdir(path):
    try:
        os.rmdir(path)
    except FileNotFoundError:
        pass
    except OSError:
        return False
    return True


def _wait_event(group, word, deadline_s):
    """Until cgroup.events says so; the kernel wakes us at each change."""
    end = time.monotonic() + deadline_s
    with open(group / "cgroup.events", encoding="ascii") as events:
        changes = select.poll()
        changes.register(events, select.POLLPRI)
        while word not in events.read().splitlines():
            if time.monotonic() > end:
                raise DeadlineMissed(f"{group.name}: not {word} within {deadline_s} s")
            changes.poll(LOOK_MS)
            events.seek(0)


class NativeMachine(Machine):
    """A native node, as the monitor holds it."""

    def __init__(self, config, name):
        super().__init__(config, name)
        self.group = _group(config["name"], name)
        self.loops = []
        self.silenced = []         # by a freeze

    def _arguments(self):
        c = self.config
        return [f"hf.lab={c['name']}", f"hf.name={self.name}", f"hf.nodes={c['nodes']}",
                f"hf.host={places.host_number(self.name)}", f"hf.luns={c['luns']}",
                f"hf.install={c['install'] or ''}", f"hf.folder={self._disk()}",
                f"hf.loops={','.join(map(str, self.loops))}"]

    def _disk(self):
        return places.disk_folder(self.config["name"]) / self.name

    def _command(self):
        return [*ENTER_GROUP, self.group, "nice", "-n", "-5", "setpriv", "--pdeathsig", "KILL",
                "nsenter", f"--net={places.namespace_path(self.config['name'], self.name)}",
                "unshare", "--pid", "--mount", "--uts", "--ipc", "--cgroup", "--fork",
                "--kill-child", self.config["program"], "native", *self._arguments()]

    def _before_start(self):
        self._release()
        (self._disk() / "stage").mkdir(parents=True, exist_ok=True)
        self.group.mkdir(exist_ok=True)
        network.plug(self.config, self.name)
        folder = places.disk_folder(self.config["name"])
        self.loops = [loops.attach(folder / f"lun{i}.img") for i in range(self.config["luns"])]
        for lun, number in enumerate(self.loops):
            if (folder / f"lun{lun}.gone").exists():
                loops.vanish(number)

    def _release(self):
        """What a dead node leaves in the kernel. It takes a moment, for which no fence shall wait."""
        for number in self.loops:
            loops.detach(number)
        self.loops = []
        network.unplug(self.config["name"], self.name)
        _remove_group(self.group)

    def power_off(self):
        if not self.powered:
            return
        network.cut(self.config["name"], self.name, places.NATIVE_NETWORKS)
        with loops.shutting_down(self.kernel["pid"] if self.kernel else self.process.pid, self.loops):
            for number in self.loops:
                loops.vanish(number)
            self.powered, self.frozen = False, False
            (self.group / "cgroup.kill").write_text("1")
        self.process.wait()
        _wait_event(self.group, "populated 0", GONE_S)
        self.kernel = None

    def freeze(self):
        if not self.powered or self.frozen:
            return
        name = self.config["name"]
        gone = network.cut_taps(name)
        self.silenced = [n for n in places.NATIVE_NETWORKS if places.tap(self.name, n) not in gone]
        network.cut(name, self.name, self.silenced)
        (self.group / "cgroup.freeze").write_text("1")
        _wait_event(self.group, "frozen 1", GONE_S)
        self.frozen = True

    def thaw(self):
        if not self.powered or not self.frozen:
            return
        (self.group / "cgroup.freeze").write_text("0")
        network.heal(self.config["name"], self.name, self.silenced)
        self.frozen = False


def clean(lab):
    """What a lab that crashed left behind; its monitor has ended already."""
    for number in loops.attached_below(places.disk_folder(lab)):
        loops.vanish(number)
    root = group_root()
    for group in root.glob(f"holdfast-lab-{lab}.*") if root else []:
        (group / "cgroup.kill").write_text("1")
        _wait_event(group, "populated 0", GONE_S)
        _remove_group(group)
    for path in places.namespace_path(lab).parent.glob(places.namespace(lab, "*")):
        network.unplug(lab, path.name.rpartition(".")[2])
    for number in loops.attached_below(places.disk_folder(lab)):
        loops.detach(number)
