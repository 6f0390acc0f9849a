"""Instances whose logs are shipped, on native nodes; clients whose writes depend on each other across them."""

import ctypes
import json
import os
import re
import subprocess
import tempfile
import threading
from pathlib import Path
from typing import IO, Any, NamedTuple

from . import database
from .world import expect, wait_until

FOLDER = "/mnt/backup"
SERVED_S = 120
REFUSED, NOT_ARCHIVED, BAD_FILE, CHECK_FAILED = 1, 6, 7, 9      # exit codes
SUMS = "SELECT w, count(*), max(s) FROM steps GROUP BY w"
TABLE = "CREATE TABLE steps (w INT, s BIGINT, PRIMARY KEY (w, s))"


class Instance(NamedTuple):
    name: str
    kind: str
    disk: int
    owners: str
    bindir: str = ""

    @property
    def address(self) -> str:
        return f"10.77.0.{120 + self.disk}"

    @property
    def sums(self) -> str:
        return f"{self.name}{'' if self.kind == 'postgresql' else '/hf'}:{SUMS}"

    @property
    def engine(self) -> str:
        return f"type: {self.kind}" + (f", bindir: {self.bindir}" if self.bindir else "")


LEFT = Instance("left", "postgresql", 1, "db1, db3")
RIGHT = Instance("right", "postgresql", 2, "db2, db3")
ORDERS = Instance("orders", "mariadb", 3, "db2, db3")
SETTINGS = {"postgresql": "shared_buffers: 16MB, max_prepared_transactions: 4",
            "mariadb": "innodb_buffer_pool_size: 16M, innodb_log_file_size: 8M, skip_name_resolve: on",
            "mysql": "innodb_buffer_pool_size: 16M, innodb_redo_log_capacity: 8M, skip_name_resolve: on"}
ID = 987  # of the user mysql, the same on every node
MYSQL_GRANTS = "SELECT, EVENT, PROCESS, REPLICATION CLIENT, REPLICATION SLAVE, BACKUP_ADMIN, SERVICE_CONNECTION_ADMIN"
CREATE_MYSQL = f"""install -d -o mysql -g mysql -m 700 MOUNT/data
printf '%s\\n' 'CREATE DATABASE hf;' 'USE hf;' '{TABLE};' 'CREATE USER app;' 'GRANT ALL ON hf.* TO app;' \\
  "CREATE USER copier IDENTIFIED BY 'secret';" 'GRANT {MYSQL_GRANTS} ON *.* TO copier;' |
  install -m 644 /dev/stdin MOUNT/data.sql
BINDIR/mysqld --no-defaults --initialize-insecure --user=mysql --datadir=MOUNT/data --init-file=MOUNT/data.sql \\
  --innodb-redo-log-capacity=8M"""
# Log files of 1 MiB: each mark finishes one.
PREPARE = {"postgresql": f"""set -e; mount DEVICE MOUNT; cd /
runuser -u postgres -- {database.BIN}/pg_resetwal --wal-segsize=1 MOUNT/data
echo '{TABLE}' | runuser -u postgres -- {database.BIN}/postgres --single -D MOUNT/data postgres
umount MOUNT""", "mariadb": f"""set -e; mkfs.ext4 -q -F DEVICE; mkdir -p MOUNT; mount DEVICE MOUNT
install -d -o mysql -g mysql -m 700 MOUNT/data
mariadb-install-db --no-defaults --user=mysql --datadir=MOUNT/data --skip-test-db --innodb-log-file-size=8M
printf '%s\\n' 'CREATE DATABASE hf;' 'USE hf;' '{TABLE};' 'FLUSH PRIVILEGES;' 'CREATE USER app;' \\
  'GRANT ALL ON hf.* TO app;' |
  runuser -u mysql -- mariadbd --no-defaults --datadir=MOUNT/data --innodb-log-file-size=8M --bootstrap
umount MOUNT""", "mysql": f"""set -e; mkfs.ext4 -q -F DEVICE; mkdir -p MOUNT; mount DEVICE MOUNT
{CREATE_MYSQL}
umount MOUNT"""}
OPEN_TREE, MOVE_MOUNT, HERE, CLONE, EMPTY_PATH, NEW_MOUNTS = 428, 429, -100, 1, 4, 0x20000


def _attach(source: Path, pid: str, target: str) -> None:
    """In a process of its own, which ends in the node's mounts."""
    libc = ctypes.CDLL(None, use_errno=True)
    tree = libc.syscall(OPEN_TREE, HERE, bytes(source), CLONE)
    above = os.open(f"/proc/{pid}/root{os.path.dirname(target)}", os.O_PATH)
    if (tree < 0 or libc.setns(os.open(f"/proc/{pid}/ns/mnt", os.O_RDONLY), NEW_MOUNTS) < 0 or
            libc.syscall(MOVE_MOUNT, tree, b"", above, os.path.basename(target).encode(), EMPTY_PATH) < 0):
        raise OSError(ctypes.get_errno(), "mounting the shared folder")


def _is_first(pid: str) -> bool:
    """Pid 1 of its node: any other may end at once."""
    try:
        status = Path(f"/proc/{pid}/status").read_text(encoding="utf-8", errors="replace")
    except OSError:
        return False
    return any(line.startswith("NSpid:") and line.split()[-1] == "1" for line in status.splitlines())


def _mounts_of(pid: str) -> str:
    try:
        return os.readlink(f"/proc/{pid}/ns/mnt")
    except OSError:
        return ""


def attach(world: Any, node: str, source: Path | str, target: str) -> None:
    """Mounts a directory of the host in a native node, until the node's next boot."""
    mounts = world.in_node(node, "readlink /proc/self/ns/mnt").out.strip()
    pid = next(pid for pid in os.listdir("/proc") if pid.isdigit() and _mounts_of(pid) == mounts and _is_first(pid))
    subprocess.run(["true"], preexec_fn=lambda: _attach(Path(source), pid, target), check=True)


def refused(world: Any, named: str, *argv: str, code: int = REFUSED, stdin: str = "") -> None:
    """The command exits with this code, and its output contains `named`: a name, a path or a key."""
    done = world.cluster.attempt("db3", *argv, stdin=stdin, timeout=SERVED_S)
    expect(done.rc == code and named in done.err + done.out,
           f"holdfast {' '.join(argv)} exits with {code} and names {named}: {done}")


class Shipped:
    """The instances, and a folder of this machine that every node has at FOLDER, as it would have one by NFS."""

    def __init__(self, world: Any, *instances: Instance) -> None:
        self.world, self.cluster, self.instances = world, world.cluster, instances
        self.shared = Path(tempfile.mkdtemp(dir=world.folder))
        self.shared.chmod(0o755)
        self.home = self.shared / "demo"
        self.restores = 0
        for node in world.lab.nodes:
            node.run(f"umount -l {FOLDER}; rm -rf /srv/spare; mkdir -p {FOLDER} /srv/spare; getent passwd mysql || "
                     f"{{ groupadd -g {ID} mysql && useradd -u {ID} -g mysql -M -d /nonexistent mysql; }}")
        for one in instances:
            node, device = world.node(one.owners[:3]), world.lab.device(one.disk)
            if one.kind == "postgresql":
                database.prepare(node, device, f"/srv/{one.name}")
            script = PREPARE[one.kind].replace("DEVICE", device).replace("MOUNT", f"/srv/{one.name}")
            node.run(script.replace("BINDIR", one.bindir), timeout=180, check=True)

    def mount(self, *nodes: str) -> None:
        for name in nodes or [node.name for node in self.world.lab.nodes]:
            attach(self.world, name, self.shared, FOLDER)

    def yaml(self, top: str, ship: str = "folder") -> str:
        return f"{self.world.yaml}{top}\ninstances:\n" + "".join(f"""  {one.name}:
    engine: {{{one.engine}, data: /srv/{one.name}/data, settings: {{{SETTINGS[one.kind]}}}}}
    disks: [{{device: {self.world.lab.device(one.disk)}, mount: /srv/{one.name}}}]
    address: {one.address}
    owners: {{preferred: [{one.owners}]}}
    ship: {ship}
""" for one in self.instances)

    def start(self, top: str, ship: str = "folder") -> None:
        self.cluster.apply(self.yaml(top, ship))
        for one in self.instances:
            self.cluster.wait_online(one.name, deadline_s=SERVED_S)

    def shipping(self) -> Any:
        return (self.cluster.status() or {}).get("shipping", {})

    def warnings(self, code: str) -> list[str]:
        return [w["text"] for w in (self.cluster.status() or {}).get("warnings", []) if w["code"] == code]

    def listed(self, point: str, instance: str) -> Any:
        """An instance's entry in a restore point, from `holdfast marks`."""
        entries = self.cluster.ask("db3", "marks", point)["marks"][0]["instances"]
        return next(one for one in entries if one["name"] == instance)

    def log_file(self, instance: str, name: str) -> Path | None:
        """The archived file that has this WAL segment or binary log, in either layout."""
        stored = re.compile(rf"{re.escape(name)}((\.\d+)?-.*\.zst)?")       # The number is a system identifier.
        return next((path for path in (self.home / instance).glob("log/*") if stored.fullmatch(path.name)), None)

    def wait_based(self) -> None:
        def based() -> bool:
            found = self.shipping().get("instances", [])
            return bool(found) and all(one["base_ms"] and not one["fault"] for one in found)
        wait_until(based, SERVED_S, "each has a base backup, and ships")

    def restore(self, mark: str, *more: str, node: str = "db3", only: tuple[Instance, ...] = ()) -> Any:
        """The report; the folder is removed."""
        self.restores += 1
        into = f"/srv/spare/{self.restores}"
        queries = [word for one in only or self.instances for word in ("--query", one.sums)]
        text = self.cluster.run(node, "restore", "--to", mark, "--into", into, "--json", *queries, *more, timeout=600)
        self.world.in_node(node, ["rm", "-rf", into], timeout=SERVED_S)
        return json.loads(text)


def steps_of(*reports: Any) -> dict[int, tuple[int, int]]:
    """By writer: how many of its steps the restored instances have together, and the last of them."""
    found: dict[int, tuple[int, int]] = {}
    for row in (row for report in reports for one in report["instances"] for row in one["answers"][0]["rows"]):
        writer, count, last = map(int, row)
        found[writer] = (found.get(writer, (0, 0))[0] + count, max(found.get(writer, (0, 0))[1], last))
    return found


def causes_missing(*reports: Any) -> int:
    return sum(last - count for count, last in steps_of(*reports).values())


class Writers:
    """Each writes its steps 1, 2, ... into the instances in turn, the next when the last is acknowledged."""

    def __init__(self, lab: Any, instances: tuple[Instance, ...], count: int, rest_s: float, options: str = "") -> None:
        """`options` are added to the connection string for PostgreSQL."""
        self.lab, self.instances, self.rest_s, self.options = lab, instances, rest_s, options
        self.acknowledged = [0] * count
        self.ended = threading.Event()
        self.sessions: dict[tuple[int, str], subprocess.Popen[str]] = {}
        self.threads = [threading.Thread(target=self._write, args=(w,), daemon=True) for w in range(count)]

    def __enter__(self) -> "Writers":
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.ended.set()
        for session in list(self.sessions.values()):
            session.kill()
        for thread in self.threads:
            thread.join(SERVED_S)

    def _step(self, writer: int, step: int) -> bool:
        one = self.instances[step % len(self.instances)]
        if one.kind != "postgresql":
            argv = ["mariadb", "--no-defaults", "-nNB", "--skip-reconnect", "-h", one.address, "-u", "app", "hf"]
            statement = f"INSERT IGNORE INTO steps VALUES ({writer}, {step}); SELECT 1;\n"
        else:
            argv = [f"{database.BIN}/psql", "-qAtX", "-v", "ON_ERROR_STOP=1",
                    f"host={one.address} user=postgres connect_timeout=2 tcp_user_timeout=5000 keepalives_idle=2 "
                    f"{self.options}"]
            statement = f"INSERT INTO steps VALUES ({writer}, {step}) ON CONFLICT DO NOTHING; \\echo 1\n"
        key = (writer, one.name)
        if key not in self.sessions:
            self.sessions[key] = self.lab.client_popen(argv, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                                       stderr=subprocess.DEVNULL, text=True)
        if _say(self.sessions[key].stdin, self.sessions[key].stdout, statement) == "1":
            return True
        self.sessions.pop(key).kill()
        return False

    def _write(self, writer: int) -> None:
        while not self.ended.wait(self.rest_s):
            if self._step(writer, self.acknowledged[writer] + 1):
                self.acknowledged[writer] += 1
            else:
                self.ended.wait(0.5)

    def expect_none_lost(self) -> None:
        """The running instances contain every acknowledged row."""
        wanted = {f"{w}:{s}" for w, last in enumerate(self.acknowledged) for s in range(1, last + 1)}
        query = "SELECT concat(w, ':', s) FROM steps"
        for one in self.instances:
            if one.kind != "postgresql":
                argv = ["mariadb", "--no-defaults", "-NB", "-h", one.address, "-u", "app", "hf", "-e", query]
                rows = self.lab.client_run(argv, capture_output=True, text=True, timeout=SERVED_S).stdout
            else:
                rows = database.sql(self.lab, one.address, query)
            wanted -= set(rows.split())
        expect(not wanted, f"no acknowledged row is lost: {sorted(wanted)}")

    def wait_more(self) -> None:
        before = list(self.acknowledged)
        wait_until(lambda: all(now > then + 6 for now, then in zip(self.acknowledged, before)), SERVED_S,
                   "the writers go on")


def _say(to: IO[str] | None, back: IO[str] | None, statement: str) -> str:
    assert to and back
    try:
        os.write(to.fileno(), statement.encode())
    except OSError:
        return ""
    return back.readline().strip()


class Mark(NamedTuple):
    """With what was acknowledged before it was asked for, and when it was answered."""
    name: str
    before: list[int]
    after: list[int]
    answer: Any

    def outside(self, report: Any) -> int:
        """Writers of whom the restore lacks a step from before, or has one from after."""
        found = steps_of(report)
        return sum(not low <= found.get(w, (0, 0))[1] <= high + 1
                   for w, (low, high) in enumerate(zip(self.before, self.after)))


def mark(shipped: Shipped, writers: Writers, name: str, *more: str, node: str = "db3") -> Mark:
    before = list(writers.acknowledged)
    answer = json.loads(shipped.cluster.run(node, "mark", name, "--json", *more, timeout=200))
    return Mark(name, before, list(writers.acknowledged), answer)


def expect_consistent(shipped: Shipped, made: Mark, *more: str) -> Any:
    report = shipped.restore(made.name, *more)
    print(f"  {made.name}: steps restored {steps_of(report)}, acknowledged before {made.before}", flush=True)
    expect(causes_missing(report) == 0, f"no effect without its cause at {made.name}: {steps_of(report)}")
    expect(made.outside(report) == 0, f"{made.name} is of its time: {steps_of(report)}, {made[1:3]}")
    return report
