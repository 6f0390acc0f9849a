"""PostgreSQL servers on Unix sockets, and a client that shows exactly which messages a server sends."""

import os
import shutil
import signal
import socket
import struct
import subprocess
import time
from contextlib import closing, suppress

import psycopg2

DEADLINE_S = 90
AS_OWNER = {"user": "postgres", "group": "postgres", "extra_groups": []} if os.geteuid() == 0 else {}
SETTINGS = {"listen_addresses": "", "fsync": "off", "shared_buffers": "4MB", "autovacuum": "off",
            "wal_level": "logical", "max_prepared_transactions": 5, "wal_retrieve_retry_interval": "100ms",
            "wal_writer_delay": "10ms", "wal_receiver_status_interval": "1s", "shared_memory_type": "mmap",
            "dynamic_shared_memory_type": "mmap"}


def wait_until(condition, what):
    end = time.monotonic() + DEADLINE_S
    while not (result := condition()):
        if time.monotonic() > end:
            raise AssertionError(f"timed out: {what}")
        time.sleep(0.02)
    return result


def has_exited(pid):
    with suppress(FileNotFoundError, ProcessLookupError), open(f"/proc/{pid}/stat", encoding="utf-8") as stat:
        return stat.read().rpartition(") ")[2].startswith("Z")
    return True


class Server:
    def __init__(self, bindir, data, **settings):
        self.bindir, self.data, self.process, self.user = bindir, data, None, "postgres"
        self.settings = {**SETTINGS, "unix_socket_directories": data, **settings}

    def run(self, program, *arguments):
        subprocess.run([self.bindir / program, *arguments], check=True, stdout=subprocess.DEVNULL, cwd="/", **AS_OWNER)

    def start(self):
        options = [f"--{key}={value}" for key, value in self.settings.items()]
        with open(f"{self.data}.log", "ab") as log:
            self.process = subprocess.Popen([self.bindir / "postgres", "-D", self.data, *options], cwd="/",
                                            stdin=subprocess.DEVNULL, stdout=log, stderr=log, **AS_OWNER)

        def answers():
            with suppress(psycopg2.OperationalError):
                return self.sql("SELECT true")
        wait_until(answers, f"{self.data} starts")

    def stop(self, how=signal.SIGQUIT):
        if self.process:
            self.process.send_signal(how)
            self.process.wait(DEADLINE_S)

    def kill_postmaster(self):
        """Returns when its orphans have exited too."""
        orphans = self.sql("SELECT array_agg(pid) FROM pg_stat_activity")
        self.stop(signal.SIGKILL)
        wait_until(lambda: all(map(has_exited, orphans)), "the orphans exit")

    def remove(self):
        self.stop()
        with suppress(OSError, ValueError, IndexError):  # A killed postmaster leaves its shared memory segment.
            segment = (self.data / "postmaster.pid").read_text(encoding="utf-8").splitlines()[6].split()[1]
            subprocess.run(["ipcrm", "-m", segment], check=False)
        shutil.rmtree(self.data)

    def sql(self, statement):
        """The first value. The commit does not wait for a replica."""
        with closing(psycopg2.connect(host=str(self.data), user=self.user, dbname="postgres",
                                      options="-c synchronous_commit=local")) as connection:
            connection.autocommit = True
            cursor = connection.cursor()
            cursor.execute(statement)
            return cursor.fetchone()[0] if cursor.description and cursor.rowcount else None

    def waiting(self):
        return wait_until(lambda: self.sql("SELECT pid FROM pg_stat_activity WHERE wait_event = 'SyncRep'"),
                          "a process waits for the replica")


def message(kind, body=b""):
    return kind + struct.pack("!i", len(body) + 4) + body


def simple(statement):
    return message(b"Q", statement.encode() + b"\0")


def extended(statement):
    """Parse, Bind, Execute and Sync."""
    return (message(b"P", b"\0" + statement.encode() + bytes(3)) + message(b"B", bytes(8)) +
            message(b"E", bytes(5)) + message(b"S"))


class Client:
    def __init__(self, server):
        self.socket = socket.socket(socket.AF_UNIX)
        self.socket.settimeout(DEADLINE_S)
        self.socket.connect(f"{server.data}/.s.PGSQL.5432")
        self.input = self.socket.makefile("rb")
        self.socket.sendall(message(b"", b"\0\3\0\0user\0postgres\0\0"))
        self.answer()

    def answer(self):
        """The types of the messages up to ReadyForQuery (Z) or the end of the connection. C is CommandComplete."""
        kinds = ""
        with suppress(ConnectionResetError):
            while not kinds.endswith("Z") and len(head := self.input.read(5)) == 5:
                self.input.read(struct.unpack("!i", head[1:])[0] - 4)
                kinds += chr(head[0])
        return kinds

    def close(self):
        self.input.close()
        self.socket.close()
