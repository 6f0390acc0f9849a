"""The backup repository: a directory of the host that every node has mounted, as with NFS."""

import json
import subprocess
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from datetime import UTC, datetime
from functools import partial
from pathlib import Path

from support import faults
from support.marks import FOLDER, attach
from support.replicated import DEADLINE_S, ReplicatedWorld
from holdfast_lab import NodeGone, wait_until

YAML = f"backup: {{folder: {FOLDER}}}\n"
SCRATCH = "/srv/spare"


class Repository:
    def __init__(self, world: ReplicatedWorld) -> None:
        self.world, self.lab, self.directory = world, world.lab, Path(world.folder, "repository")
        self._available = True
        self._locks: dict[str, threading.Lock] = {}

    @contextmanager
    def mounted(self) -> Iterator[None]:
        """A node that has booted gets the directory again within a second."""
        self.directory.mkdir(0o755)
        for node in self.lab.nodes:
            node.run(["mkdir", "-p", FOLDER, SCRATCH])
            self._locks[node.name] = threading.Lock()
            self._mount(node.name)
        with faults.together(*(faults.repeated(partial(self._remount, node)) for node in self._locks)):
            yield

    def _mount(self, node: str) -> None:
        with self._locks[node]:
            kernel = self.lab[node].state().get("kernel")
            if self._available and kernel and f" {FOLDER} " not in Path(f"/proc/{kernel['pid']}/mounts").read_text():
                attach(self.world, node, self.directory, FOLDER)

    def _remount(self, node: str) -> None:
        time.sleep(0.5)
        with suppress(NodeGone, OSError, StopIteration, subprocess.SubprocessError):      # The node is not up.
            self._mount(node)

    @contextmanager
    def unavailable(self) -> Iterator[None]:
        self._available = False
        for node, lock in self._locks.items():
            with lock:
                self.lab[node].run(["umount", "--lazy", FOLDER])
        try:
            yield
        finally:
            self._available = True

    def catch_up(self, node: str) -> None:
        """Returns when every commit so far can be restored."""
        def covered() -> bool:
            self.world.cluster.attempt(node, "mark", f"soak-{time.time_ns()}")      # archives the current log file
            return any(end >= began for _, end in self.ranges(node))
        began = time.time()
        wait_until(covered, DEADLINE_S, "the repository has a base backup and the current log")

    def ranges(self, node: str) -> list[tuple[float, float]]:
        """The recoverable times."""
        listed = self.world.cluster.ask(node, "backup", "--list")["instances"][0]["ranges"]
        return [(one["from_ms"] / 1000, one["to_ms"] / 1000) for one in listed or ()]

    def query(self, node: str, at: float, query: str) -> list[list[str]] | str:
        """Restores to a scratch directory. Returns the result of the query, or the error."""
        target = datetime.fromtimestamp(at, UTC).isoformat(" ", "milliseconds")
        done = self.world.cluster.attempt(node, "restore", "--to", target, "--into", f"{SCRATCH}/restored", "--json",
                                          "--query", query, timeout=DEADLINE_S)
        self.lab[node].run(["rm", "-rf", f"{SCRATCH}/restored"])
        if done.rc:
            return " ".join((done.err or done.out).split())
        return list(json.loads(done.out)["instances"][0]["answers"][-1]["rows"])
