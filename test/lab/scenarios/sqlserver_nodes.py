"""SQL Server in the lab's nodes, as an administrator sets it up; and an instance of it.

The server is the protocol double of test/sqlserver, or with `real` the machine's own program.
"""

import io
import json
import re
import tarfile
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, nullcontext

from support import REPOSITORY
from support.world import expect, wait_until

from . import sqlserver_client as client
from .sqlserver_client import PASSWORD, SERVED_S

PROGRAM = "/opt/mssql/bin/sqlservr"
HOME = "/var/opt/mssql"
KEY = f"{HOME}/secrets/machine-key"
MAKER = "db2"                   # the node that makes the data, and keeps a copy
TEMPLATE = "/root/sqlserver.tar"
BY_HAND_LOG = "/var/log/sqlserver-by-hand.log"
ID = 986                        # of user and group, the same on every node
QUICK = {"second": 0.2}         # the double's diagnostics come each second

INSTALL = f"""
set -e
getent passwd mssql || {{ groupadd -g {ID} mssql; useradd -u {ID} -g mssql -M -d {HOME} mssql; }}
install -d -o mssql -g mssql -m 770 {HOME} {HOME}/data
install -d -o mssql -g mssql -m 700 {HOME}/secrets
printf '[EULA]\\naccepteula = Y\\n[memory]\\nmemorylimitmb = 2048\\n[telemetry]\\ncustomerfeedback = false\\n' \\
  > {HOME}/mssql.conf
chown mssql: {HOME}/mssql.conf
install -m 600 /dev/null {HOME}/secrets/passwd
printf 'holdfast\\n{PASSWORD}\\n' > {HOME}/secrets/passwd
"""
INSTALL_DOUBLE = f"""
set -e
mkdir -p /opt/mssql/bin /opt/mssql/double
tar -xm --no-same-owner -C /opt/mssql/double
chmod -R a+rX /opt/mssql/double
ln -sf ../double/sqlservr {PROGRAM}
echo '{json.dumps(QUICK)}' > /opt/mssql/bin/play.json
"""
SETUP = ("CREATE DATABASE hf",
         *(f"CREATE LOGIN {name} WITH PASSWORD = '{PASSWORD}'" for name in ("holdfast", "app")),
         "GRANT VIEW SERVER STATE, ALTER ANY LINKED SERVER TO holdfast",
         "ALTER SERVER ROLE setupadmin ADD MEMBER holdfast",
         "USE hf", "CREATE TABLE hf_rows (id bigint NOT NULL)", "CREATE TABLE stuck (process int NOT NULL)",
         "CREATE USER holdfast", "ALTER ROLE db_backupoperator ADD MEMBER holdfast", "GRANT SELECT TO holdfast",
         "CREATE USER app", "GRANT SELECT, INSERT TO app")


def _double():
    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w") as tar:
        for name in ("sqlservr", "double"):
            tar.add(REPOSITORY / "test/sqlserver" / name, name)
    return packed.getvalue()


@contextmanager
def mounted(node, device, at, anew=True):
    """anew: with a new file system, which is the server's user's."""
    mount = f"mkdir -p {at} && mount {device} {at}"
    node.run(f"mkfs.ext4 -q -F -m 0 {device} && {mount} && chown mssql: {at}" if anew else mount)
    try:
        yield
    finally:
        wait_until(lambda: node.run(["umount", at], check=False).rc == 0, SERVED_S, f"{at} is free")


class ByHand:
    """A server that no cluster knows, on the node's own address and /var/opt/mssql."""

    def __init__(self, lab, edition="Developer"):
        self.lab, self.node, self.edition = lab, lab[MAKER], edition
        self.endpoint, self.first = (self.node.address(), 1433), None
        self.environment = ""       # further NAME=VALUE words for the next start

    def launch(self, log=BY_HAND_LOG):
        return int(self.node.run(
            f"cd {HOME}; MSSQL_SA_PASSWORD={PASSWORD} MSSQL_PID={self.edition} MSSQL_IP_ADDRESS={self.endpoint[0]} "
            f"{self.environment} "
            f"setsid setpriv --reuid=mssql --regid=mssql --init-groups {PROGRAM} </dev/null >{log} 2>&1 & echo $!").out)

    def start(self):
        def recovered():
            expect(self.runs(self.first), f"SQL Server starts; it said: {self.log()[-1500:]}")
            return "Recovery is complete" in self.log()
        self.node.run(["rm", "-f", BY_HAND_LOG])
        self.first = self.launch()
        wait_until(recovered, SERVED_S, "SQL Server has recovered")
        client.ask_patiently(self.lab, self.endpoint, "SELECT 1")

    def runs(self, pid):
        return self.node.run(f"grep -q '^State:.[^Z]' /proc/{pid}/status", check=False).rc == 0

    def processes(self):
        """Those of its session."""
        return [int(pid) for pid in self.node.run(["pgrep", "-s", str(self.first)], check=False).out.split()]

    def log(self, path=BY_HAND_LOG):
        return self.node.run(["cat", path], check=False).out

    def ask(self, *batches, **login):
        return client.ask(self.lab, self.endpoint, *batches, **login)

    def end(self, signal="TERM"):
        """TERM goes to the first process, KILL to all."""
        pids = [self.first] if signal == "TERM" else self.processes()
        self.node.run(["kill", f"-{signal}", *map(str, pids)], check=False)
        wait_until(lambda: not self.processes(), SERVED_S, "SQL Server has ended")

    @contextmanager
    def running(self):
        try:
            self.start()
            yield self
        finally:
            if self.first:
                self.end("KILL")


def install(lab, device=None, real=False, edition="Developer"):
    """On every node; one of them makes the data, on this disk or its own, and all get its machine-key."""
    def on(node):
        if not real:
            node.run(INSTALL_DOUBLE, stdin=_double())
        node.run(INSTALL)

    with ThreadPoolExecutor() as side_by_side:
        list(side_by_side.map(on, lab.nodes))
    maker = lab[MAKER]
    with mounted(maker, device, f"{HOME}/data") if device else nullcontext():
        with ByHand(lab, edition).running() as server:
            server.ask(*SETUP)
            server.end()
        maker.run(f"tar -cf {TEMPLATE} -C {HOME}/data --exclude=lost+found . && rm -r {HOME}/data/*")
    key = maker.run(["base64", KEY]).out
    for node in lab.nodes:
        node.run(f"umask 077; base64 -d > {KEY} && chown mssql: {KEY} && sync -f {KEY}", stdin=key.encode())


class Instance:
    """`more`: further keys of it in cluster.yaml, as their text. `borrowed`: its disk keeps what it has."""

    def __init__(self, world, name, lun=1, owners="db1, db3", port=1433, data=None, borrowed=False, **more):
        self.world, self.lab, self.cluster = world, world.lab, world.cluster
        self.name, self.device, self.owners, self.more = name, world.lab.device(lun), owners, more
        self.endpoint, self.mount = (f"10.77.0.{110 + lun}", port), data or f"/srv/{name}"
        self.below = "/sqlserver" if borrowed else ""
        self.data = self.mount + self.below
        self.since = 0

    def yaml(self):
        keys = {"engine": f"{{type: sqlserver, data: {self.data}, port: {self.endpoint[1]}}}",
                "disks": f"[{{device: {self.device}, mount: {self.mount}, type: ext4}}]",
                "address": self.endpoint[0], "owners": f"{{preferred: [{self.owners}]}}",
                "failure": "{failovers: unlimited, restarts: unlimited}", **self.more}
        return f"  {self.name}:\n" + "".join(f"    {key}: {value}\n" for key, value in keys.items())

    def make_disk(self):
        """With data that have never been in a cluster."""
        node, at = self.lab[MAKER], f"/mnt/{self.name}"
        with mounted(node, self.device, at, anew=not self.below):
            if self.below:
                node.run(f"rm -rf {at}{self.below}; mkdir {at}{self.below}")
            node.run(["tar", "-xf", TEMPLATE, "-C", at + self.below])

    def wait_online(self, node=None):
        return self.cluster.wait_online(self.name, node, SERVED_S)["owner"]

    def play(self, node, file="play-now.json", **play):
        """Until the server is started again; in play.json for good."""
        self.lab[node].put(json.dumps(play), f"{self.data}/{file}")

    def processes(self, node):
        """The first one first."""
        listed = self.lab[node].run(f"cat /sys/fs/cgroup/holdfast.slice/{self.name}/cgroup.procs | "
                                    "xargs -r ps -o pid=,ppid= -p", check=False).out
        parents = dict(map(int, line.split()) for line in listed.splitlines())
        return sorted(parents, key=lambda pid: parents[pid] in parents)

    def wait_replaced(self, node, old):
        """Until a server of other processes is online; returns where."""
        def look():
            owner = self.wait_online()
            now = self.processes(owner)
            return owner if now and (owner != node or not set(now) & set(old)) else None
        wait_until(look, SERVED_S, f"{self.name} is started anew")
        self.ask("SELECT 1")
        return self.wait_online()

    def wait_gone(self, node):
        left = (f"grep . /sys/fs/cgroup/holdfast.slice/{self.name}/cgroup.procs || grep ' {self.mount} ' /proc/mounts"
                f" || ip -br addr | grep {self.endpoint[0]}/")
        wait_until(lambda: self.lab[node].run(left, check=False).rc != 0, SERVED_S, f"{self.name} gone from {node}")

    def log(self, node):
        return self.lab[node].run(["cat", self.log_path()], check=False).out

    def log_path(self):
        return f"/var/log/holdfast/{self.name}-sqlserver.log"

    def _history(self):
        return self.cluster.ask(self.cluster.any_member(), "history", "--instance", self.name)["records"]

    def from_now(self):
        self.since = max((record["index"] for record in self._history()), default=0)

    def reasons(self):
        """Codes in its history, since from_now()."""
        return [r["reason"]["code"] for r in self._history() if r["reason"] and r["index"] > self.since]

    def wait_reason(self, *codes):
        wait_until(lambda: set(codes) & set(self.reasons()), SERVED_S, f"{self.name}: {' or '.join(codes)} in history")

    def ask(self, query, **login):
        return client.ask_patiently(self.lab, self.endpoint, query, **login)

    def rows(self):
        return client.rows(self.lab, self.endpoint)


class ByTheManual(Instance):
    """Its disk is made by the commands of step 4 in docs/how-to/sql-server.md."""

    def make_disk(self):
        page = (REPOSITORY / "docs/how-to/sql-server.md").read_text(encoding="utf-8")
        step = page.split("### 4.")[1].split("```")[1]
        typed = re.sub(r"/dev/disk/\S+", self.device, re.sub(r"^# ", "", step, flags=re.M))
        self.lab[MAKER].run(f"set -e; mkfs.ext4 -q -F {self.device}; tar -xf {TEMPLATE} -C {HOME}/data\n{typed}\n"
                            f"rm -r {HOME}/data.old")


def state(world, head, *instances):
    """Makes their disks, and applies `head` with them below it."""
    with ThreadPoolExecutor() as side_by_side:
        list(side_by_side.map(lambda instance: instance.make_disk(), instances))
    logs = " ".join(instance.log_path() for instance in instances)
    for node in world.lab.nodes:
        node.run(f"rm -f {logs}")
    world.cluster.apply(head + "".join(instance.yaml() for instance in instances))
