#!/usr/bin/python3
"""test_module.py BINDIR [TEST...]: the module holdfast_commit, with the PostgreSQL servers in BINDIR."""

import getpass
import shutil
import signal
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

import psycopg2

sys.dont_write_bytecode = True

from servers import AS_OWNER, Client, Server, extended, simple, wait_until  # noqa: E402

SOURCE = Path(__file__).resolve().parents[2]
INSERT = "INSERT INTO t VALUES (1)"
PREPARE = f"BEGIN; {INSERT}; PREPARE TRANSACTION 'x'"
# An answer of this size makes the server flush its output.
LARGE = "SELECT repeat('x', 100000)"
SCHEMA = f"""CREATE TABLE t (n int);
CREATE PROCEDURE p() LANGUAGE plpgsql AS $$ BEGIN {INSERT}; COMMIT; RAISE NOTICE 'committed'; END $$"""
# Each form of commit: what is done before, what the client sends, and what it receives after the wait.
FORMS = {
    "autocommit": ("", simple(INSERT), "CZ"),
    "explicit": ("", simple(f"BEGIN; {INSERT}; COMMIT; {LARGE}"), "CCCTDCZ"),
    "extended": ("", extended(INSERT), "12CZ"),
    "pipeline": ("", extended(INSERT) + extended(LARGE), "12CZ"),
    "procedure": ("", simple("CALL p()"), "NCZ"),
    "block": ("", simple(f"DO $$ BEGIN {INSERT}; COMMIT; RAISE NOTICE 'committed'; END $$"), "NCZ"),
    "prepare": ("", simple(PREPARE), "CCCZ"),
    "commit prepared": (PREPARE, simple("COMMIT PREPARED 'x'"), "CZ"),
    "rollback prepared": (PREPARE, extended("ROLLBACK PREPARED 'x'"), "12CZ"),
}


def setUpModule():
    global DIRECTORY, MODULE
    DIRECTORY = Path(tempfile.mkdtemp(prefix="hf-module-"))
    unittest.addModuleCleanup(shutil.rmtree, DIRECTORY)
    if AS_OWNER:
        shutil.chown(DIRECTORY, AS_OWNER["user"])
    subprocess.run([SOURCE / "tools/build-module", DIRECTORY, BINDIR], check=True)
    MODULE, = DIRECTORY.glob("lib/holdfast/*/holdfast_commit.so")
    Server(BINDIR, DIRECTORY).run("initdb", "--no-sync", "--no-locale", "--auth=trust", "--username=postgres",
                                  "--wal-segsize=1", DIRECTORY / "new")


class Case(unittest.TestCase):
    def server(self, name, original=None, **settings):
        server = Server(BINDIR, DIRECTORY / name, **settings)
        subprocess.run(["cp", "-a", original.data if original else DIRECTORY / "new", server.data], check=True)
        self.addCleanup(server.remove)
        if not original:
            server.start()
            server.sql(SCHEMA)
        return server

    def begin(self, module=True):
        """A primary whose synchronous replica has not been started."""
        libraries = MODULE if module else ""
        self.primary = self.server("primary", shared_preload_libraries=libraries, synchronous_standby_names="*",
                                   wal_keep_size="64MB")
        self.primary.stop(signal.SIGINT)
        self.replica = self.server("replica", self.primary, shared_preload_libraries=libraries,
                                   primary_conninfo=f"host={self.primary.data} user=postgres")
        (self.replica.data / "standby.signal").touch()
        self.primary.start()


class Commits(Case):
    def commit(self, form, log_level="warning"):
        before, request, _ = FORMS[form]
        if self.primary.sql("SELECT count(*) FROM pg_prepared_xacts"):
            self.primary.sql("ROLLBACK PREPARED 'x'")
        if before:
            self.primary.sql(before)
        client = Client(self.primary)
        self.addCleanup(client.close)
        client.socket.sendall(simple(f"SET client_min_messages = notice; SET log_min_messages = {log_level}"))
        client.answer()
        client.socket.sendall(request)
        return client, self.primary.waiting()

    def cancel(self, pid):
        """Returns when the process has handled the signal, and sleeps again or has exited."""
        def handled():
            try:
                status = Path(f"/proc/{pid}/status").read_text(encoding="utf-8")
            except (FileNotFoundError, ProcessLookupError):
                return True
            return "State:\tS" in status and "ShdPnd:\t0000000000000000" in status
        self.primary.sql(f"SELECT pg_cancel_backend({pid})")
        wait_until(handled, "the cancel request is handled")

    def test_without_the_module_a_cancelled_commit_succeeds(self):
        self.begin(module=False)
        client, pid = self.commit("autocommit")
        self.cancel(pid)
        self.assertEqual(client.answer(), "NCZ")

    def test_a_cancelled_commit_succeeds_when_it_is_replicated(self):
        self.begin()
        for form, (_, _, answer) in FORMS.items():
            with self.subTest(form):
                rows = self.primary.sql("SELECT count(*) FROM t")
                client, pid = self.commit(form)
                self.cancel(pid)
                self.cancel(pid)
                self.assertEqual(self.primary.sql(f"SELECT wait_event FROM pg_stat_get_activity({pid})"), "SyncRep")
                self.assertEqual(self.primary.sql("SELECT count(*) FROM t"), rows)
                self.replica.start()
                self.assertEqual(client.answer(), answer)
                self.replica.stop()

    def test_a_terminated_commit_gets_no_answer(self):
        self.begin()
        for form in FORMS:
            for log_level, cancelled in (("warning", False), ("log", True), ("panic", True)):
                with self.subTest(form, log_level=log_level):
                    client, pid = self.commit(form, log_level)
                    if cancelled:
                        self.cancel(pid)
                    self.primary.sql(f"SELECT pg_terminate_backend({pid})")
                    self.assertEqual(client.answer(), "")

    def test_an_orphan_gives_no_answer(self):
        self.begin()
        for form, cancelled in (("explicit", False), ("explicit", True), ("pipeline", False), ("procedure", False),
                                ("prepare", False), ("commit prepared", False)):
            with self.subTest(form, cancelled=cancelled):
                client, pid = self.commit(form)
                if cancelled:
                    self.cancel(pid)
                self.primary.kill_postmaster()
                self.primary.start()
                self.assertEqual(client.answer(), "")

    def test_a_cancelled_commit_does_not_block_a_shutdown(self):
        self.begin()
        client, pid = self.commit("extended")
        self.cancel(pid)
        self.primary.stop(signal.SIGINT)
        self.assertEqual((self.primary.process.returncode, client.answer()), (0, ""))

    def test_the_log_level_is_restored(self):
        self.begin()
        self.assertEqual(self.primary.sql(f"SET log_min_messages = fatal; {INSERT}; COMMIT; SHOW log_min_messages"),
                         "fatal")


class Subscriber(Case):
    ROWS = 5

    def subscribe(self, level, module=True):
        """The replica stops, and the publisher then commits ROWS transactions."""
        self.begin(module)
        self.replica.start()
        self.publisher = self.server("publisher")
        self.publisher.sql("CREATE PUBLICATION feed FOR TABLE t")
        self.primary.sql(f"CREATE SUBSCRIPTION feed CONNECTION 'host={self.publisher.data} user=postgres' "
                         f"PUBLICATION feed WITH (copy_data = false, synchronous_commit = {level})")
        self.publisher.sql("INSERT INTO t VALUES (0)")
        wait_until(lambda: self.replica.sql("SELECT count(*) FROM t"), "a row reaches the replica")
        self.replica.stop(signal.SIGINT)
        self.publisher.sql(f"DO $$ BEGIN FOR n IN 1..{self.ROWS} LOOP {INSERT}; COMMIT; END LOOP; END $$")
        self.end = self.publisher.sql("SELECT pg_current_wal_flush_lsn()")

    def wait_confirmed(self):
        wait_until(lambda: self.publisher.sql(f"SELECT confirmed_flush_lsn >= '{self.end}' FROM pg_replication_slots"),
                   "the subscriber confirms all rows")

    def fail_over(self):
        """Returns the number of the ROWS that the new primary has after it has caught up."""
        self.primary.kill_postmaster()
        self.replica.start()
        self.replica.sql("SELECT pg_promote()")
        self.publisher.sql("INSERT INTO t VALUES (-1)")
        wait_until(lambda: self.replica.sql("SELECT count(*) FROM t WHERE n < 0"), "the subscription continues")
        self.wait_confirmed()
        return self.replica.sql("SELECT count(*) FROM t WHERE n > 0")

    def test_without_the_module_rows_are_lost(self):
        self.subscribe("off", module=False)
        self.wait_confirmed()
        self.assertEqual(self.fail_over(), 0)

    def test_asynchronous_commits_are_not_lost(self):
        self.subscribe("off")
        self.primary.waiting()
        self.assertEqual(self.fail_over(), self.ROWS)

    def test_an_orphaned_worker_loses_nothing(self):
        self.subscribe("on")
        self.primary.waiting()
        self.assertEqual(self.fail_over(), self.ROWS)

    def test_a_restarted_worker_loses_nothing(self):
        self.subscribe("on")
        for _ in range(2):
            pid = self.primary.waiting()
            self.primary.sql(f"SELECT pg_terminate_backend({pid}, 60000)")
        self.primary.waiting()
        self.assertEqual(self.fail_over(), self.ROWS)

    def test_the_publisher_does_not_time_out(self):
        self.subscribe("off")
        self.primary.waiting()
        sender = self.publisher.sql("SELECT pid FROM pg_stat_replication")
        self.publisher.sql("ALTER SYSTEM SET wal_sender_timeout = '3s'")
        self.publisher.sql("SELECT pg_reload_conf(), pg_sleep(5)")
        self.assertEqual(self.publisher.sql("SELECT pid FROM pg_stat_replication"), sender)
        self.assertEqual(self.fail_over(), self.ROWS)

    def test_the_worker_continues_when_the_replica_returns(self):
        self.subscribe("off")
        self.primary.waiting()
        self.replica.start()
        self.wait_confirmed()
        wait_until(lambda: self.replica.sql("SELECT count(*) FROM t WHERE n > 0") == self.ROWS, "all rows arrive")


class Roles(Case):
    def test_the_servers_own_role_stays_a_superuser(self):
        """Holdfast logs in under the name of the server's system user. Here, another role is the bootstrap user."""
        own = AS_OWNER.get("user") or getpass.getuser()
        server = Server(BINDIR, DIRECTORY / "roles", shared_preload_libraries=MODULE)
        server.run("initdb", "--no-sync", "--no-locale", "--auth=trust", "--username=founder", server.data)
        self.addCleanup(server.remove)
        server.user = "founder"
        server.start()
        server.sql(f'CREATE ROLE "{own}" SUPERUSER LOGIN; CREATE ROLE other SUPERUSER')
        for statement in (f'ALTER ROLE "{own}" NOSUPERUSER', f'ALTER USER "{own}" LOGIN NOSUPERUSER',
                          f'SET ROLE "{own}"; ALTER ROLE CURRENT_USER NOSUPERUSER',
                          f'DO $$ BEGIN ALTER ROLE "{own}" NOSUPERUSER; END $$',
                          f'ALTER ROLE "{own}" RENAME TO renamed', f'DROP ROLE other, "{own}"'):
            with self.subTest(statement), self.assertRaisesRegex(psycopg2.Error, "must remain a superuser"):
                server.sql(statement)
        server.sql(f'ALTER ROLE "{own}" SUPERUSER NOCREATEDB PASSWORD NULL')
        server.sql("ALTER ROLE other NOSUPERUSER; ALTER ROLE other RENAME TO third; DROP ROLE third")
        server.sql(f'CREATE SCHEMA "{own}"; ALTER SCHEMA "{own}" RENAME TO renamed')
        self.assertTrue(server.sql(f"SELECT rolsuper FROM pg_roles WHERE rolname = '{own}'"))


if __name__ == "__main__":
    BINDIR = Path(sys.argv.pop(1))
    unittest.main()
