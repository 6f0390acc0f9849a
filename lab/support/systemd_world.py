"""Clusters of systemd nodes (holdfast_lab/systemd.py) that run Holdfast from its Debian 13 package."""

import json
import os
import subprocess
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from holdfast_lab import wait_until

from . import REPOSITORY, paths
from .cluster import INSTANCES, TOLERANT
from .cluster import YAML as YAML_ON_NODE
from .world import HOME, YAML, World

SLOW_S = 300
DELEGATED = "/holdfast.slice/holdfast-instances.service"


def package() -> Path:
    for found in (paths.build() / "trixie").glob("holdfast_*.deb"):
        return found
    raise paths.NotBuilt(f"there is no package for Debian 13: run lab/prepare-systemd {paths.build()}")


class SystemdWorld(World):
    def _lab_up(self) -> None:
        package()
        self.lab.up(self.size, paths=self.paths, with_systemd=True)
        try:
            with ThreadPoolExecutor() as pool:
                list(pool.map(self.install_package, self.cluster.members()))
        except BaseException:
            self.lab.down()
            raise

    def install_package(self, node: str) -> None:
        self.node(node).put_file(package(), f"/root/{package().name}")
        self.shell(node, f"dpkg --install {package().name}")

    def shell(self, node: str, script: str) -> str:
        """Runs a script that stops at its first error, and returns its output."""
        return str(self.in_node(node, ["sh", "-ec", script], timeout=SLOW_S).out).strip()

    def on_all(self, script: str) -> list[str]:
        with ThreadPoolExecutor() as pool:
            return list(pool.map(lambda node: self.shell(node, script), self.cluster.members()))

    def show(self, node: str, unit: str, key: str) -> str:
        return self.shell(node, f"systemctl show --value --property={key} {unit}")

    def journal(self, node: str, options: str) -> list[dict[str, Any]]:
        return [json.loads(line) for line in self.shell(node, f"journalctl --output=json {options}").splitlines()]

    def cgroup(self, node: str, pid: int) -> str:
        return self.shell(node, f"sed -n 's/^0:://p' /proc/{pid}/cgroup")

    def wait_measured(self, node: str, name: str) -> None:
        """Waits for a new measurement of the instance that includes its memory and disk I/O."""
        def used() -> dict[str, Any]:
            instance = self.cluster.instance(name, node)
            return (instance and instance["demand"]["used"]) or {}
        before = used()
        wait_until(lambda: (now := used()) != before and now.get("memory_bytes") and now.get("io_per_s") is not None,
                   SLOW_S, f"{node} measures the memory and disk I/O of {name}")


class TutorialWorld(SystemdWorld):
    """The cluster that results from the commands of docs/tutorial/first-cluster.md."""

    def bring_up(self, bare: bool = False) -> None:
        assert not bare
        try:
            done = subprocess.run([REPOSITORY / "test/guide/run", "--systemd", "--keep", "--package", package()],
                                  env={**os.environ, "LAB": self.lab.name}, stdout=subprocess.PIPE, text=True,
                                  check=False)
            if done.returncode != 0:
                raise RuntimeError("the tutorial failed:\n" + "\n".join(done.stdout.splitlines()[-40:-2]))
            print(f"  commands of the tutorial: {done.stdout.splitlines()[-1]}", flush=True)
            self._admit_test_clients()
            self.yaml = f"{TOLERANT}quarantine: {{failures: 0}}\n{self.shell('db1', f'cat {YAML_ON_NODE}')}\n"
            self.restore()
        except BaseException:
            self.lab.down()
            raise

    def _admit_test_clients(self) -> None:
        for name in HOME:
            data = INSTANCES[name]["data"]
            self.shell(self.cluster.wait_online(name)["owner"],
                       f"sed -i s/scram-sha-256/trust/ {data}/pg_hba.conf; sync; "
                       f"kill -HUP $(head -1 {data}/postmaster.pid)")


class EmptyWorld(SystemdWorld):
    """Holdfast is not installed yet."""

    def _lab_up(self) -> None:
        self.lab.up(self.size, with_systemd=True)

    def undo_preparation(self) -> None:
        """Like new machines, the nodes then have no watchdog, and Debian's PostgreSQL service runs."""
        self.on_all("rm /etc/modules; rmmod softdog; test ! -e /dev/watchdog; systemctl enable --now postgresql")


CLUSTERS = {"tutorial": (3, YAML), "systemd": (3, YAML), "released-systemd": (3, YAML)}
WORLDS = {"tutorial": TutorialWorld, "systemd": SystemdWorld, "released-systemd": EmptyWorld}
