"""The databases of bench/busy: pgbench's tables and transaction, on PostgreSQL and on MariaDB."""

import subprocess
from abc import ABC, abstractmethod
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from contenders import BIN, Instance
from support.client import MariadbClient, RowClient
from holdfast_lab import Lab

CLIENTS = 8
FILL_S = 3600
LOADS = {"write": "tpcb-like", "read": "select-only"}

# These are typical of a server that is tuned for throughput.
POSTGRESQL = """
shared_buffers = 256MB
max_wal_size = 8GB
checkpoint_timeout = 30min
max_connections = 40
recovery_init_sync_method = syncfs
"""
MARIADB = "innodb_buffer_pool_size=1G innodb_log_file_size=1G skip_name_resolve=on"

SCHEMA = """
CREATE TABLE branches (id INT PRIMARY KEY, balance INT);
CREATE TABLE tellers (id INT PRIMARY KEY, balance INT);
CREATE TABLE accounts (id INT PRIMARY KEY, branch INT, balance INT, filler CHAR(84)) CHARSET latin1;
CREATE TABLE history (teller INT, branch INT, account INT, delta INT, at TIMESTAMP(6));
INSERT INTO branches SELECT seq, 0 FROM seq_1_to_{scale};
INSERT INTO tellers SELECT seq, 0 FROM seq_1_to_{scale}0;
DELIMITER //
FOR b IN 0 .. {scale} - 1 DO
    INSERT INTO accounts SELECT b * 100000 + seq, b + 1, 0, '' FROM seq_1_to_100000;
END FOR //
CREATE PROCEDURE transfer() BEGIN
    DECLARE a INT DEFAULT 1 + FLOOR(RAND() * {scale}00000);
    DECLARE t INT DEFAULT 1 + FLOOR(RAND() * {scale}0);
    DECLARE b INT DEFAULT 1 + FLOOR(RAND() * {scale});
    DECLARE d INT DEFAULT FLOOR(RAND() * 10001) - 5000;
    START TRANSACTION;
    UPDATE accounts SET balance = balance + d WHERE id = a;
    SELECT balance INTO @balance FROM accounts WHERE id = a;
    UPDATE tellers SET balance = balance + d WHERE id = t;
    UPDATE branches SET balance = balance + d WHERE id = b;
    INSERT INTO history VALUES (t, b, a, d, NOW(6));
    COMMIT;
END //
"""


class Workload(ABC):
    instance: Instance
    counting_client: type[RowClient]
    log_size: str              # queries for the bytes that a recovery would replay, and for all bytes ever logged
    log_position: str

    def __init__(self, lab: Lab, load: str, directory: Path) -> None:
        self.lab, self.load, self.directory = lab, load, directory

    def sql(self, statement: str) -> str:
        return self.instance.sql(self.lab, statement, FILL_S)

    @abstractmethod
    def fill(self, scale: int) -> None:
        """Creates the tables, with 100,000 accounts for each unit of scale."""

    @abstractmethod
    def command(self) -> list[str]:
        """Runs the clients until it is killed."""

    @abstractmethod
    def take_commits(self) -> list[float]:
        """Returns the sorted Unix times of the transactions since the previous call."""

    @contextmanager
    def running(self) -> Iterator[subprocess.Popen[bytes]]:
        clients = self.lab.client_popen(self.command(), stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        try:
            yield clients
        finally:
            clients.kill()
            clients.wait()


class Postgresql(Workload):
    instance = Instance(settings=POSTGRESQL)
    counting_client = RowClient
    log_size = "SELECT pg_current_wal_insert_lsn() - redo_lsn FROM pg_control_checkpoint()"
    log_position = "SELECT pg_current_wal_insert_lsn() - '0/0'"

    def pgbench(self, *options: str) -> list[str]:
        return [f"{BIN}/pgbench", "-h", self.instance.address, "-U", "postgres", *options, "postgres"]

    def fill(self, scale: int) -> None:
        self.lab.client_run(self.pgbench("-i", "-s", str(scale)), capture_output=True).check_returncode()
        self.sql("CHECKPOINT")

    def command(self) -> list[str]:
        return self.pgbench("-n", "-b", LOADS[self.load], "-M", "prepared", f"-c{CLIENTS}", "-j2", "-T86400", "-l",
                            f"--log-prefix={self.directory}/commits")

    def take_commits(self) -> list[float]:
        times = []
        for log in self.directory.glob("commits.*"):
            complete = map(str.split, log.read_text(encoding="ascii").split("\n")[:-1])
            times += [int(row[4]) + int(row[5]) / 1e6 for row in complete]
            log.unlink()
        return sorted(times)


class Mariadb(Workload):
    instance = Instance(engine="mariadb", settings=MARIADB)
    counting_client = MariadbClient
    status = "SELECT VARIABLE_VALUE FROM information_schema.GLOBAL_STATUS WHERE VARIABLE_NAME = "
    log_size = status + "'INNODB_CHECKPOINT_AGE'"
    log_position = status + "'INNODB_LSN_CURRENT'"

    def fill(self, scale: int) -> None:
        self.sql(SCHEMA.format(scale=scale))
        self.sql("FLUSH TABLES accounts FOR EXPORT; UNLOCK TABLES")

    def command(self) -> list[str]:
        return ["mariadb-slap", "--no-defaults", "-h", self.instance.address, "-u", "app", "--create-schema=hf",
                "--no-drop", f"--concurrency={CLIENTS}", "--number-of-queries=4000000000", "--query=CALL transfer()"]

    def take_commits(self) -> list[float]:
        return sorted(map(float, self.sql("SELECT UNIX_TIMESTAMP(at) FROM history; TRUNCATE history").split()))


ENGINES: dict[str, type[Workload]] = {"postgresql": Postgresql, "mariadb": Mariadb}
