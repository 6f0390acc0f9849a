"""Debian's Patroni with a three-member etcd cluster on lab nodes, in synchronous mode with the shortest timeouts."""

import json
import shutil
from typing import Any

from . import database
from .replicated import DATA, DEADLINE_S, HOME, TRUST
from holdfast_lab import Lab, wait_until

CONFIG = "/etc/patroni/config.yml"
PARAMETERS = dict(line.split(" = ") for line in database.SETTINGS.strip().splitlines())
DYNAMIC: dict[str, Any] = {
    "ttl": 20, "loop_wait": 1, "retry_timeout": 3,      # the documented minimum of each
    "synchronous_mode": True, "synchronous_mode_strict": True, "synchronous_node_count": 2,
    "postgresql": {"use_pg_rewind": True, "parameters": {**PARAMETERS, "unix_socket_directories": "/run/postgresql"},
                   "pg_hba": ["local all all peer", TRUST, "host replication replicator 10.77.0.0/24 scram-sha-256"]},
}
# Leaving the service's control group has the effect of KillMode=process in Debian's unit.
START = """mkdir -p /sys/fs/cgroup/patroni && echo 0 > /sys/fs/cgroup/patroni/cgroup.procs
install -d -o postgres /run/postgresql
cd {home}
exec setpriv --reuid=postgres --regid=postgres --init-groups --reset-env {program} {config}
"""


def is_installed() -> bool:
    return all(map(shutil.which, ("patroni", "etcd", "etcdctl")))


class Patroni:
    """With debian_layout, pg_createcluster creates the members, and their configuration is in /etc/postgresql."""

    def __init__(self, lab: Lab, debian_layout: bool = False, dynamic: dict[str, Any] | None = None,
                 program: str = "patroni", replication: dict[str, str] | None = None) -> None:
        """`replication` has further connection parameters of the replicas."""
        self.lab, self.debian_layout, self.dynamic = lab, debian_layout, dynamic or DYNAMIC
        self.program, self.replication = program, replication or {}

    def _config(self, name: str, address: str) -> dict[str, Any]:
        config: dict[str, Any] = {
            "scope": f"{database.VERSION}-orders", "name": name,
            # Each member uses only its local etcd, so it never waits for the one on a failed node.
            "etcd3": {"hosts": [f"{address}:2379"], "use_proxies": True},
            "restapi": {"listen": f"{address}:8008", "connect_address": f"{address}:8008"},
            "watchdog": {"mode": "off"},
            "bootstrap": {"dcs": self.dynamic, "initdb": ["no-sync"]},
            "postgresql": {"listen": f"{address}:5432", "connect_address": f"{address}:5432", "data_dir": DATA,
                           "bin_dir": database.BIN, "basebackup": {"checkpoint": "fast"}, "use_unix_socket": True,
                           "authentication": {"superuser": {"username": "postgres"},
                                              "replication": {"username": "replicator", "password": "lab",
                                                              **self.replication}}},
        }
        if self.debian_layout:
            # Debian's clone script does not request a fast checkpoint.
            config["postgresql"]["parameters"] = {"checkpoint_completion_target": 0}
            config["bootstrap"] |= {"method": "debian",
                                    "debian": {"command": "/usr/share/patroni/pg_createcluster_patroni"}}
            config["postgresql"] |= {"config_dir": f"/etc/postgresql/{database.VERSION}/orders",
                                     "create_replica_methods": ["debian"],
                                     "debian": {"command": "/usr/share/patroni/pg_clonecluster_patroni"}}
        return config

    def _start_service(self, node: str, service: str, script: str) -> None:
        self.lab[node].put(f"#!/bin/sh\n{script}\n", f"/root/start-{service}", 0o755)
        self.lab[node].put(f"exec /root/start-{service}\n", f"/etc/lab/services/{service}")
        self.lab[node].run(["systemctl", "enable", "--now", service])

    def start(self) -> None:
        """Creates a database with the first node as its leader."""
        peers = ",".join(f"{node.name}=http://{node.address()}:2380" for node in self.lab.nodes)
        for node in self.lab.nodes:
            url = f"http://{node.address()}"
            self._start_service(node.name, "etcd", (
                f"exec etcd --name {node.name} --data-dir /srv/etcd --initial-cluster {peers} --pre-vote "
                f"--listen-peer-urls {url}:2380 --initial-advertise-peer-urls {url}:2380 "
                f"--listen-client-urls {url}:2379 --advertise-client-urls {url}:2379"))
        for node in self.lab.nodes:
            node.put(json.dumps(self._config(node.name, node.address())), CONFIG)
            self._start_service(node.name, "patroni", START.format(home=HOME, program=self.program, config=CONFIG))
            wait_until(lambda: "leader" in self._roles().values(), DEADLINE_S, "a Patroni leader")
        self.wait_healthy()

    def _request(self, node: str, path: str, *options: str) -> str:
        url = f"http://{self.lab[node].address()}:8008{path}"
        return str(self.lab[node].run(["curl", "-sf", "-m", "30", *options, url], check=False).out)

    def _roles(self) -> dict[str, str]:
        members = json.loads(self._request(self.lab.nodes[0].name, "/cluster") or "{}").get("members", [])
        return {member["name"]: member["role"] for member in members
                if member.get("state") in ("running", "streaming")}

    def wait_healthy(self, deadline_s: float = DEADLINE_S) -> str:
        """Waits for a leader whose standbys are all synchronous, and returns its node."""
        def healthy() -> str | None:
            roles = self._roles()
            complete = sum(role in ("leader", "sync_standby", "quorum_standby")
                           for role in roles.values()) == len(self.lab.nodes)
            return next((node for node, role in roles.items() if role == "leader" and complete), None)
        return str(wait_until(healthy, deadline_s, "a Patroni leader with its synchronous standbys"))

    def switch_over(self, old: str, new: str) -> None:
        self._request(old, "/switchover", "-d", json.dumps({"leader": old, "candidate": new}))

    def move_etcd_leader(self, node: str) -> None:
        endpoints = ",".join(f"{one.address()}:2379" for one in self.lab.nodes)
        etcdctl = ["etcdctl", f"--endpoints={endpoints}"]
        members = json.loads(self.lab[node].run([*etcdctl, "member", "list", "-w", "json"]).out)["members"]
        self.lab[node].run([*etcdctl, "move-leader", next(f"{m['ID']:x}" for m in members if m["name"] == node)])
