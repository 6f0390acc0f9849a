"""The clients of bench/mysql: sysbench, and the client that measures outages. All log in as `app`."""

import re
import socket
import subprocess
import time
from collections.abc import Iterator
from contextlib import closing, contextmanager, suppress
from typing import Any

import pymysql  # type: ignore[import]

from holdfast_lab import Lab, network
from support.replicated import DEADLINE_S
from support.world import expect
from support.writers import RECONNECT_S, TABLE, Commit, Writers

PORT = 3306
READ_ONLY = 1290
TIMEOUT_S = 1
SYSBENCH = ["sysbench", "oltp_write_only", "--db-driver=mysql", "--mysql-user=app", "--mysql-db=hf", "--tables=4",
            "--table-size=10000", "--rand-type=uniform"]


def connect(lab: Lab, node: str, timeout_s: float) -> Any:
    connection = pymysql.connect(user="app", database="hf", autocommit=True, defer_connect=True,
                                 read_timeout=timeout_s, write_timeout=timeout_s)
    with closing(network.open_socket(lab.name)) as stream:
        stream.settimeout(timeout_s)
        stream.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        stream.connect((lab[node].address(), PORT))
        connection.connect(stream.dup())
    return connection


def query(lab: Lab, node: str, statement: str) -> list[Any]:
    with closing(connect(lab, node, DEADLINE_S)) as connection:
        cursor = connection.cursor()
        cursor.execute(statement)
        return list(cursor.fetchall())


def _command(lab: Lab, node: str, *arguments: str) -> list[str]:
    return [*SYSBENCH, f"--mysql-host={lab[node].address()}", *arguments]


def _sysbench(lab: Lab, node: str, *arguments: str, seconds: int = 0) -> str:
    done = lab.client_run(_command(lab, node, *arguments), capture_output=True, text=True, timeout=seconds + DEADLINE_S)
    expect(done.returncode == 0, f"sysbench failed: {(done.stdout + done.stderr)[-500:]}")
    return str(done.stdout)


def create_tables(lab: Lab, node: str) -> None:
    query(lab, node, TABLE)
    _sysbench(lab, node, "prepare")


def throughput(lab: Lab, node: str, threads: int, seconds: int) -> float:
    """Transactions per second, without a rate limit."""
    output = _sysbench(lab, node, f"--threads={threads}", f"--time={seconds}", "run", seconds=seconds)
    return float(re.findall(r"transactions: +\d+ +\(([\d.]+) per sec", output)[0])


@contextmanager
def load(lab: Lab, node: str, threads: int, rate: int, seconds: int) -> Iterator[None]:
    """Enters the block after sysbench has run for `seconds`. sysbench does not follow a failover."""
    command = _command(lab, node, f"--threads={threads}", f"--rate={rate}", "--time=0", "--report-interval=1", "run")
    with lab.client_popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as process:
        try:
            line = ""
            rates: list[float] = []
            for line in process.stdout:
                rates += map(float, re.findall(r" tps: ([\d.]+)", line))
                if len(rates) == seconds:
                    break
            expect(len(rates) == seconds and any(rates), f"sysbench does not commit: {line.strip()}")
            yield
        finally:
            process.kill()


class MysqlWriters(Writers):
    """A read-only server rejects the rows. Several servers may accept them at once, as Galera's do."""

    def _run(self, name: str) -> None:
        while not self._stop.wait(RECONNECT_S):
            with suppress(pymysql.Error, OSError), closing(connect(self.lab, name, TIMEOUT_S)) as connection:
                while not self._stop.is_set():
                    self._insert(name, connection)
                    self._answered[name] = time.monotonic()
                    self._stop.wait(self.pause_s)

    def _insert(self, name: str, connection: Any) -> None:
        row, sent = next(self._rows), time.monotonic()
        try:
            connection.cursor().execute(f"INSERT INTO written VALUES ({row})")
        except pymysql.Error as error:
            if error.args[:1] == (READ_ONLY,):
                return
            raise
        commit = Commit(row, name, 0, sent, time.monotonic())
        self.commits.append(commit)
        self._by_thread[name].append(commit)

    def verify(self) -> int:
        """Reads from a server that has committed later, because a Galera node may still be applying rows."""
        commits = self.commits[:]
        present = {row for row, in query(self.lab, self.wait_commits(1), "SELECT id FROM written")}
        lost = [commit for commit in commits if commit.row not in present]
        expect(not lost, f"{len(lost)} acknowledged commits are lost, first {lost[:1]}")
        return len(commits)
