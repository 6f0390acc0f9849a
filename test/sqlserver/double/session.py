"""One client: its login, its rights, its batches, and its attention, which cancels one."""

import contextlib
import re
import socket
import struct
import time

from . import statements, tds, tokens
from .errors import SqlError
from .server import LOOK_S, hashed, host_name

TDS_7_2, TDS_7_4 = 0x72090002, 0x74000004
IMPLIED = {         # by a role or a permission
    "serveradmin": {"view server state", "alter server state", "alter settings", "shutdown"},
    "setupadmin": {"alter any linked server"},
    "processadmin": {"view server state", "alter server state", "alter any connection"},
    "securityadmin": {"alter any login"},
    "dbcreator": {"create any database"},
    "##ms_serverstatereader##": {"view server state"},
    "alter server state": {"view server state"},
    "db_backupoperator": {"checkpoint"},
    "db_datareader": {"select"},
    "db_datawriter": {"insert"},
}


class Cancelled(Exception):
    """The client has sent an attention."""


def _with_implied(rights):
    return set(rights).union(*(IMPLIED.get(right, ()) for right in rights))


class Session:
    def __init__(self, server, spid):
        self.server, self.spid = server, spid
        self.wire, self.login, self.database = None, "sa", server.master
        self.variables, self.options, self.row = {}, {}, None
        self.uncommitted = None     # in a transaction: [(database, table, rows)]
        self.unsent = b""
        self.closing = None     # the last DONE: whether more follows it is known only later

    def rights(self, login=None):
        return self.server.master.facts["logins"][(login or self.login).lower()]["rights"]

    def may(self, right):
        """A permission on the server, or a role of it."""
        return bool(_with_implied(self.rights()) & {right, "sysadmin", "control server"})

    def may_in(self, database, right):
        """Everybody may connect to master, tempdb and msdb, as their guest."""
        mine = database.facts.get("users", {}).get(self.login.lower())
        if right == "connect" and (mine is not None or database.name in ("master", "tempdb", "msdb")
                                   or self.may("connect any database")):
            return True
        return self.may("control server") or bool(_with_implied(mine or []) & {right, "db_owner"})

    def enter(self, name):
        database = self.server.database(name)
        if not self.server.databases_started and database is not self.server.master:
            raise SqlError(904, database.number)
        database.must_be_online()
        if not self.may_in(database, "connect"):
            raise SqlError(916, self.login, name)
        return database

    def use(self, name):
        old, self.database = self.database, self.enter(name)
        self.put(tokens.changed(1, self.database.name, old.name))
        self.tell(SqlError(5701, self.database.name))

    def put(self, raw):
        if self.closing:
            status, *rest = self.closing
            self.unsent, self.closing = self.unsent + tokens.done(status | tokens.MORE, *rest), None
        self.unsent += raw

    def done(self, status=0, command=0, count=0, token=tokens.DONE):
        self.put(b"")
        if self.options.get("nocount") == "on":
            status &= ~tokens.COUNTED
        self.closing = (status, command, count, token)

    def tell(self, said):
        while said:
            self.put(tokens.message(said.number, said.severity, said.text, self.server.name or host_name()))
            said = said.then

    def result(self, columns, rows, token=tokens.DONE):
        self.put(tokens.columns(columns) + b"".join(tokens.row(columns, row) for row in rows))
        self.done(tokens.COUNTED, tokens.SELECT, len(rows), token)

    def flush(self):
        """What there is so far, in the middle of an answer."""
        self.wire.send(self.unsent, last=False)
        self.unsent = b""

    def finish(self):
        self.wire.send(self.unsent + tokens.done(*self.closing or ()))
        self.unsent, self.closing = b"", None

    def wait(self, seconds, as_long_as=None):
        """So long, and then while the play says `as_long_as`. Raises Cancelled."""
        end = time.monotonic() + seconds
        while (left := end - time.monotonic()) > 0 or (as_long_as and self.server.play[as_long_as]):
            if self.wire.readable(left if left > 0 else LOOK_S):
                self.wire.receive(tds.ATTENTION)
                raise Cancelled

    def _refusal(self, login):
        """The error for the client, its state and reason for the errorlog; or None."""
        known = self.server.master.facts["logins"].get(login.user.lower())
        failed = SqlError(18456, login.user)
        if login.tds_version < TDS_7_2:
            return SqlError(50000, "TDS before 7.2"), 1, ""
        if self.server.stopping.is_set():
            return SqlError(6005, then=failed), 1, ""
        if self.server.upgrading:
            return SqlError(18401, login.user), 1, ""
        if not self.server.logins_ready:
            return failed, 7, " Reason: An error occurred while evaluating the password."
        if not known:
            return failed, 5, " Reason: Could not find a login matching the name provided."
        if known["password"] != hashed(login.password):
            return failed, 8, " Reason: Password did not match that for the login provided."
        if known.get("disabled"):
            return SqlError(18470, login.user), 1, ""
        self.login = known["name"]
        try:
            self.use(login.database or "master")
        except SqlError:
            return SqlError(4060, login.database, then=failed), 38, ""
        return None

    def _log_in(self, context):
        if self.server.settings.force_strict and self.server.version >= "17":      # the double has no TDS 8
            raise tds.Closed
        login = self.wire.greet(context, self.server.settings.force_encryption, self.server.version)
        refusal = self._refusal(login)
        if refusal:
            error, state, reason = refusal
            self.server.say_error("Logon", error, state, f"{reason} [CLIENT: {self.wire.sock.getpeername()[0]}]")
            self.tell(error)
            self.done(tokens.FAILED)
            self.finish()
            raise tds.Closed
        size = min(max(login.packet_size or 4096, 512), 16384)
        self.put(tokens.changed_collation() + tokens.changed(2, "us_english"))
        self.tell(SqlError(5703))
        self.put(tokens.login_ack(min(login.tds_version, TDS_7_4), self.server.version)
                 + tokens.changed(4, str(size), "4096"))
        self.finish()
        self.wire.packet_size = size

    def attempt(self, statement):
        """An error ends its statement; one in the text or of a name ends the batch, a fatal one the session."""
        try:
            statement(self)
        except SqlError as error:
            if error.number in (207, 208, 245, 904, 911, 916, 922, 945, 6005) or error.severity >= 17 or not self.wire:
                raise
            self.tell(error)
            self.done(tokens.FAILED)

    def _request(self, kind, body):
        fatal = False
        try:
            if kind == tds.ATTENTION:
                raise Cancelled
            if kind != tds.BATCH:
                raise SqlError(50000, f"requests of type {kind}, only batches")
            if self.server.stopping.is_set():
                raise SqlError(6005)
            self.variables = {}
            statements.run(self, tds.batch_text(body))
        except SqlError as error:
            if error.severity >= 17:
                self.server.say_error(f"spid{self.spid}", error)
            self.tell(error)
            self.done(tokens.FAILED)
            fatal = error.severity >= 20
        except Cancelled:
            if kind != tds.ATTENTION:       # the batch has an answer of its own, and then the attention
                self.done(tokens.FAILED)
                self.finish()
            self.done(tokens.ATTENTION)
        self.finish()
        if fatal:
            raise tds.Closed

    def serve(self, sock, context):
        with sock, contextlib.suppress(tds.Closed, OSError, struct.error, IndexError, UnicodeError):
            sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            self.wire = tds.Wire(sock, self.spid, self.server.before_sending)
            self._log_in(context)
            while True:
                self._request(*self.wire.receive())

    def run_unconnected(self, script):
        """As sa, batches between lines of GO; the first error is raised."""
        for batch in re.split(r"(?im)^\s*go\s*$", script):
            statements.run(self, batch)
