"""Database sessions through the engines' ordinary Python drivers, and the SQL that differs between the engines."""

import os
import re
import socket
import ssl
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import cache
from typing import Any

import psycopg2  # type: ignore[import]
import pymysql  # type: ignore[import]

from holdfast_lab import network

CONNECT_S = 2
TCP_USER_TIMEOUT = 18
BULK_ROWS = 20_000
REJECTION = re.compile("certificate verify failed|does not match host name|does not support SSL")
TABLES = ("CREATE TABLE written (id bigint PRIMARY KEY, pad text)",
          "CREATE TABLE bulk (id bigint PRIMARY KEY, n int, pad text)",
          "CREATE TABLE report (id bigint PRIMARY KEY)", "CREATE TABLE busy (id bigint PRIMARY KEY)")


@dataclass(frozen=True)
class Engine:
    name: str
    program: str
    user: str
    port: int
    schema: tuple[str, ...]
    identity: str           # the node, and a value that changes when the server restarts
    ids: str
    checksum: str           # of the columns in the braces
    lock: str


POSTGRESQL = Engine(
    "postgresql", "postgres", "postgres", 5432,
    (*TABLES, f"INSERT INTO bulk SELECT generate_series(1, {BULK_ROWS}), 0, repeat('x', 200)",
     "GRANT ALL ON written, bulk, report, busy TO app",
     "CREATE FUNCTION node() RETURNS text SECURITY DEFINER RETURN pg_read_file('/proc/sys/kernel/hostname')"),
    "SELECT node(), pg_postmaster_start_time()", "SELECT string_agg(id::text, ',') FROM written",
    "sum(hashtext(concat_ws(',', {})))", "BEGIN; LOCK busy")
MARIADB = Engine(
    "mariadb", "mariadbd", "mysql", 3306,
    (*TABLES, f"INSERT INTO bulk SELECT seq, 0, repeat('x', 200) FROM seq_1_to_{BULK_ROWS}"),
    "SELECT @@hostname, uuid_short() >> 24",
    "SET STATEMENT group_concat_max_len = 1000000000 FOR SELECT group_concat(id) FROM written",
    "sum(crc32(concat_ws(',', {})))", "LOCK TABLES busy WRITE")
MYSQL = replace(
    MARIADB, name="mysql", program="mysqld",
    schema=(*TABLES, "INSERT INTO bulk SELECT id, 0, repeat('x', 200) FROM json_table(concat('[0', "
                     f"repeat(',0', {BULK_ROWS - 1}), ']'), '$[*]' COLUMNS (id FOR ORDINALITY)) AS series"),
    ids="SELECT /*+ SET_VAR(group_concat_max_len = 1000000000) */ group_concat(id) FROM written")
ENGINES = {engine.name: engine for engine in (POSTGRESQL, MARIADB, MYSQL)}


class SqlError(Exception):
    """A connection or a statement failed. The outcome of a commit is then unknown."""


class ReadOnly(SqlError):
    """The server is a replica. The session remains usable."""


class Rejected(SqlError):
    """The server offers no TLS, or its certificate cannot be verified."""


@cache
def _verifying(ca: str) -> ssl.SSLContext:
    return ssl.create_default_context(cafile=ca)


def _connect(engine: Engine, address: str, user: str, ca: str | None) -> tuple[Any, socket.socket]:
    local = os.path.isabs(address)
    if engine is POSTGRESQL:
        connection = psycopg2.connect(host=os.path.dirname(address) if local else address, user=user,
                                      dbname="postgres", connect_timeout=CONNECT_S, gssencmode="disable",
                                      sslmode="verify-full" if ca else "disable", sslrootcert=ca)
        connection.autocommit = True
        return connection, socket.socket(fileno=os.dup(connection.fileno()))
    connection = pymysql.connect(host=address, user=user, database="hf", autocommit=True, defer_connect=True,
                                 ssl=_verifying(ca) if ca else None)
    with socket.socket(socket.AF_UNIX if local else socket.AF_INET) as link:
        link.settimeout(CONNECT_S)
        link.connect(address if local else (address, engine.port))
        link.recv(1, socket.MSG_PEEK)       # the driver would wait forever for the greeting of a hung server
        return connection, link.dup()


class Session:
    """Breaks when the server's host has been silent for `silence_s`. It never cancels a statement.

    `address` is an IP address in the lab, or the path of a node's Unix socket.
    With the file `ca`, a session over TCP verifies the server's certificate and address.
    """

    def __init__(self, lab: str, engine: Engine, address: str, user: str, silence_s: int = 10,
                 ca: str | None = None) -> None:
        ca = None if os.path.isabs(address) else ca
        try:
            with ThreadPoolExecutor(1, initializer=network.enter, initargs=(lab,)) as pool:
                self._connection, self._link = pool.submit(_connect, engine, address, user, ca).result()
            self._link.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
            for option, value in ((socket.TCP_KEEPIDLE, 1), (socket.TCP_KEEPINTVL, 1), (socket.TCP_NODELAY, 1),
                                  (TCP_USER_TIMEOUT, 1000 * silence_s)):
                if self._link.family != socket.AF_UNIX:
                    self._link.setsockopt(socket.IPPROTO_TCP, option, value)
            if engine is not POSTGRESQL:
                self._connection.connect(self._link.dup())
        except (psycopg2.Error, pymysql.Error, OSError) as error:
            raise (Rejected if REJECTION.search(str(error)) else SqlError)(f"{address}: {error}".strip()) from None
        # PyMySQL continues without TLS if the server does not offer it.
        if ca and engine is not POSTGRESQL and not self._connection.server_capabilities & pymysql.constants.CLIENT.SSL:
            self.__exit__()
            raise Rejected(f"{address}: the server does not support SSL")

    def __enter__(self) -> "Session":
        return self

    def __exit__(self, *_: object) -> None:
        with suppress(pymysql.Error):
            self._connection.close()
        self._link.close()

    def _hang_up(self) -> None:
        with suppress(OSError):
            self._link.shutdown(socket.SHUT_RDWR)

    def sql(self, statement: str, timeout_s: float | None = 60) -> list[tuple[Any, ...]]:
        """At the timeout, the client closes its socket and leaves the statement running."""
        return self._execute(statement, timeout_s)[1]

    def named(self, statement: str, timeout_s: float) -> list[dict[str, object]]:
        """The same, with the names of the columns."""
        names, rows = self._execute(statement, timeout_s)
        return [dict(zip(names, row)) for row in rows]

    def _execute(self, statement: str, timeout_s: float | None) -> tuple[list[str], list[tuple[Any, ...]]]:
        timer = threading.Timer(timeout_s or 0, self._hang_up)
        if timeout_s:
            timer.start()
        try:
            cursor = self._connection.cursor()
            cursor.execute(statement)
            names = [column[0] for column in cursor.description or ()]
            return names, list(cursor.fetchall()) if names else []
        except (psycopg2.Error, pymysql.Error) as error:
            read_only = getattr(error, "pgcode", None) == "25006" or error.args[:1] == (1290,)
            raise (ReadOnly if read_only else SqlError)(f"{statement[:60]}: {error}".strip()) from None
        finally:
            timer.cancel()
