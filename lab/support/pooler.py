"""A real PgBouncer on this machine, in the lab's networks, and clients that give up at their first error.

    with Pooler(lab, 6432, {"shop": "host=10.77.0.101 dbname=postgres"}) as pooler:
        cluster.apply(yaml + stated([pooler]))
        with Load(pooler, "shop") as load:
            ...
        load.errors                       # what clients were told; [] = none

Failures: DeadlineMissed when it does not answer; RuntimeError with what psql said.
"""

import csv
import re
import shutil
import signal
import subprocess
import tempfile
from collections.abc import Iterable
from pathlib import Path
from typing import Any

from .client import RowClient
from .database import BIN
from holdfast_lab import Lab, wait_until

HOST = "10.77.0.1"
PASSFILE = "/etc/holdfast/pgpass"
PASSWORD = "s3same:of the pooler"
READY_S = 60
INI = """[databases]
{databases}
[pgbouncer]
listen_addr = {host}
listen_port = {port}
unix_socket_dir =
auth_type = scram-sha-256
auth_file = {folder}/users
admin_users = holdfast
stats_users = postgres
pool_mode = transaction
ignore_startup_parameters = options
log_connections = 0
log_disconnections = 0
logfile = {folder}/log
{more}
"""
WORK = "BEGIN;\nINSERT INTO pooled VALUES (:client_id);\nCOMMIT;\n"
ENVIRONMENT = {"PGPASSWORD": PASSWORD, "PGCONNECT_TIMEOUT": "30", "PATH": "/usr/bin:/bin"}


def put_password(lab: Lab, password: str = PASSWORD, nodes: Iterable[str] = ()) -> None:
    for name in nodes or [node.name for node in lab.nodes]:
        lab[name].put("*:*:pgbouncer:holdfast:" + password.replace(":", "\\:") + "\n", PASSFILE, 0o600)


def stated(poolers: Iterable["Pooler"], more: str = "") -> str:
    """The lines of cluster.yaml."""
    return "poolers:\n" + "".join(
        f"  - {{host: {HOST}, port: {one.port}, user: holdfast, passfile: {PASSFILE}{one.keys}{more}}}\n"
        for one in poolers)


class Pooler:
    """databases: names as pgbouncer.ini has them, and where each leads."""

    def __init__(self, lab: Lab, port: int, databases: dict[str, str], more: str = "") -> None:
        self.lab, self.port, self.label = lab, port, f"{HOST}:{port}"
        self.folder = Path(tempfile.mkdtemp(prefix="holdfast-pooler-"))
        self.process: subprocess.Popen[Any] | None = None
        self.keys = ""          # more, of its entry in cluster.yaml
        shutil.chown(self.folder, "postgres")
        (self.folder / "users").write_text(f'"holdfast" "{PASSWORD}"\n"postgres" "{PASSWORD}"\n', encoding="utf-8")
        lines = "\n".join(f"{name} = {to}" for name, to in databases.items())
        (self.folder / "ini").write_text(INI.format(databases=lines, host=HOST, port=port, folder=self.folder,
                                                    more=more), encoding="utf-8")

    def encrypted(self) -> "Pooler":
        """Before it starts: it wants TLS, and the nodes check its certificate."""
        key, certificate = self.folder / "key", self.folder / "certificate"
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                        "-subj", f"/CN={HOST}", "-keyout", key, "-out", certificate], check=True, capture_output=True)
        shutil.chown(key, "postgres")
        with (self.folder / "ini").open("a", encoding="utf-8") as file:
            file.write(f"client_tls_sslmode = require\nclient_tls_key_file = {key}\n"
                       f"client_tls_cert_file = {certificate}\n")
        for node in self.lab.nodes:
            node.put(certificate.read_text(encoding="ascii"), "/etc/holdfast/pooler.pem")
        self.keys = ", sslmode: verify-full, sslrootcert: /etc/holdfast/pooler.pem"
        return self

    def __enter__(self) -> "Pooler":
        try:
            self.start()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()
        shutil.rmtree(self.folder)

    def start(self) -> None:
        self.process = self.lab.client_popen(["/usr/sbin/pgbouncer", "-q", "-u", "postgres", str(self.folder / "ini")])
        wait_until(lambda: self.attempt("pgbouncer", "SHOW VERSION").returncode == 0, READY_S, f"{self.label} answers")

    def stop(self) -> None:
        if self.process:
            self.process.kill()
            self.process.wait()

    def freeze(self, frozen: bool) -> None:
        if self.process:
            self.process.send_signal(signal.SIGSTOP if frozen else signal.SIGCONT)

    def log(self) -> str:
        return (self.folder / "log").read_text(encoding="utf-8", errors="replace")

    def psql(self, database: str, user: str = "postgres") -> list[str]:
        return [f"{BIN}/psql", "-X", "--csv", "-h", HOST, "-p", str(self.port), "-U", user, database]

    def attempt(self, database: str, statement: str, user: str = "postgres") -> "subprocess.CompletedProcess[str]":
        done: subprocess.CompletedProcess[str] = self.lab.client_run(
            [*self.psql(database, user), "-c", statement], env=ENVIRONMENT, capture_output=True, text=True,
            timeout=READY_S)
        return done

    def ask(self, database: str, statement: str, user: str = "postgres") -> list[dict[str, str]]:
        done = self.attempt(database, statement, user)
        if done.returncode != 0:
            raise RuntimeError(f"{self.label}: {statement}: {done.stderr.strip()}")
        return list(csv.DictReader(done.stdout.splitlines()))

    def admin(self, command: str) -> list[dict[str, str]]:
        return self.ask("pgbouncer", command, "holdfast")

    def paused(self) -> set[str]:
        return {row["name"] for row in self.admin("SHOW DATABASES") if row["paused"] != "0"}

    def setting(self, key: str) -> str:
        return next(row["value"] for row in self.admin("SHOW CONFIG") if row["key"] == key)


class Load:
    """Clients of pgbench that write rows at a limited rate. Afterwards: errors, and how many rows were acknowledged."""

    def __init__(self, pooler: Pooler, database: str, clients: int = 8, rate: int = 40) -> None:
        self.pooler, self.database = pooler, database
        self.errors: list[str] = []
        self.acknowledged = 0
        pooler.ask(database, "CREATE TABLE IF NOT EXISTS pooled (client int)")
        (pooler.folder / "work").write_text(WORK, encoding="ascii")
        self.said = tempfile.TemporaryFile("w+", encoding="utf-8")
        self.process = pooler.lab.client_popen(
            [f"{BIN}/pgbench", "-n", "-h", HOST, "-p", str(pooler.port), "-U", "postgres", "-c", str(clients), "-R",
             str(rate), "-T", "86400", "-f", str(pooler.folder / "work"), database],
            env=ENVIRONMENT, stdout=self.said, stderr=subprocess.STDOUT)
        self.wait_work(clients)

    def _done(self) -> int:
        return sum(int(row["total_xact_count"]) for row in self.pooler.admin("SHOW STATS")
                   if row["database"] == self.database)

    def wait_work(self, count: int = 8) -> None:
        """Until so many more transactions have gone through the pooler, or no client is left."""
        goal = self._done() + count + 2         # pgbench's own, when it begins
        wait_until(lambda: self.process.poll() is not None or self._done() >= goal, READY_S,
                   f"{count} transactions through {self.pooler.label}")

    def __enter__(self) -> "Load":
        return self

    def __exit__(self, *_: object) -> None:
        self.process.send_signal(signal.SIGALRM)        # its time is over
        try:
            self.process.wait(READY_S)
        except subprocess.TimeoutExpired:
            self.process.kill()
            self.process.wait()
        with self.said:
            self.said.seek(0)
            said = self.said.read()
        processed = re.search(r"actually processed: (\d+)", said)
        self.acknowledged = int(processed[1]) if processed else 0
        self.errors = [line for line in said.splitlines() if "error:" in line]
        if not self.errors and (self.process.returncode != 0 or "number of failed transactions: 0 " not in said):
            self.errors = [f"pgbench ended with {self.process.returncode}: {said}"]


class PooledClient(RowClient):
    """The client that counts rows, through a pooler, into a table of its own."""

    def __init__(self, pooler: Pooler, database: str, folder: str, pause_ms: int = 10, gap_ms: int = 20) -> None:
        self.dsn = f"hostaddr={HOST} port={pooler.port} user=postgres password='{PASSWORD}' dbname={database}"
        super().__init__(pooler.lab, HOST, folder, pause_ms, gap_ms)

    def _command(self, pause_ms: int, gap_ms: int) -> list[str]:
        argv: list[str] = super()._command(pause_ms, gap_ms)
        argv[argv.index("--dsn") + 1] = self.dsn
        return [*argv, "--table", "rows_pooled"]
