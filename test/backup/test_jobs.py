#!/usr/bin/python3
"""Backup and restore jobs with databases that are slow, damaged or unusually configured. Needs root, but no cluster.

    test_jobs.py HOLDFAST HOLDFAST_SHIP [TEST...]
"""

import fcntl
import json
import os
import shutil
import signal
import subprocess
import sys
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "lab"))
from repository_case import COUNT, HOME, KEY, ROOT, Case, new_key  # noqa: E402
from support.standalone import DEADLINE_S, SHIP, SOCKETS, MariaDB, Postgres, isolate, wait_until  # noqa: E402


class Jobs(Case):
    remote = False

    def lines(self, word, **more):
        """All output of a job that succeeds."""
        done = subprocess.run([SHIP, word], input=json.dumps(self.db.order(**more)) + "\n", capture_output=True,
                              text=True, timeout=DEADLINE_S, check=False, start_new_session=True)
        self.assertEqual(done.returncode, 0, done)
        return [json.loads(line) for line in done.stdout.splitlines()]

    def listed(self):
        return json.loads(self.db.cli("backup", "--list", "--json").stdout)["instances"][0]

    def damage(self, file, offset=0):
        with open(self.db.data / file, "r+b") as table:
            table.seek(offset + 4000)
            table.write(b"damage")
        self.db.back_up()

    def expect_corrupt(self, *more):
        done = self.db.restore("latest", f"--query={COUNT}", *more)
        self.assertEqual(done.returncode, 0, done)
        report, = json.loads(done.stdout)["instances"]
        self.assertEqual((report["answers"][0]["rows"], [one["code"] for one in report["warnings"]]),
                         ([["1"]], ["base-corrupt"]))

    def corrupt(self, file, offset):
        """Damages the table d.bad, which is newer than the only base backup."""
        self.damage(file, offset)
        self.db.back_up()
        self.assertEqual(self.listed()["corrupt"], file)
        self.expect_corrupt("a", "--base", self.bases()[-1].parent.name)
        result = self.job("tidy", keep_ms=1)
        self.assertEqual((result["corrupt"], result["bases"], result["damaged"]), (file, 2, []))
        self.expect("latest", 1, "SELECT * FROM d.bad")
        self.sql("DROP TABLE d.bad")
        self.db.back_up()
        result = self.job("tidy", keep_ms=1)
        self.assertEqual((result["corrupt"], result["bases"]), ("", 1))


class Settings(Jobs):
    def create(self, *options, **settings):
        self.db.stop()
        shutil.rmtree(self.db.data)
        self.db.create(*options)
        self.db.start(**settings)
        self.sql("CREATE SCHEMA d", "CREATE TABLE d.t (s text)")
        self.db.back_up()
        self.insert()
        self.job("flush")

    def test_large_wal_segments(self):
        self.create("--wal-segsize=64")
        self.expect("latest", 1)

    def test_commit_timestamps_are_kept(self):
        self.create("--wal-segsize=1", track_commit_timestamp="on")
        query = "SELECT extract(epoch FROM pg_xact_commit_timestamp(xmin)) FROM d.t"
        self.expect("latest", self.sql(query), query)

    def test_library_path_and_low_limits(self):
        shutil.copy(Postgres.bindir.parent / "lib/auto_explain.so", ROOT / "own.so")
        self.create("--wal-segsize=1", dynamic_library_path=f"{ROOT}:$libdir", shared_preload_libraries="own",
                    max_connections="3", superuser_reserved_connections="0", max_wal_senders="4")
        self.expect("latest", "t", "SELECT current_setting('max_wal_senders')::int <= 4")

    def create_victim(self, **settings):
        self.create("--wal-segsize=1", "--data-checksums", **settings)
        return self.sql("CREATE TABLE d.bad AS SELECT 1", "CHECKPOINT", "SELECT pg_relation_filepath('d.bad')")

    def test_corrupt_page(self):
        self.corrupt(self.create_victim(), 0)

    def test_intact_backup_without_its_key(self):
        file = self.create_victim()
        KEY.write_text(new_key())
        self.job("look")
        self.damage(file)
        self.expect_corrupt()

    def test_intact_backup_before_a_dropped_tablespace(self):
        file, space = self.create_victim(), self.db.data.parent / "space"
        self.db.run("mkdir", space)
        self.sql(f"CREATE TABLESPACE s LOCATION '{space}'", "DROP TABLESPACE s")
        space.rmdir()
        self.damage(file)
        self.expect_corrupt()

    def test_intact_backup_with_higher_limits(self):
        file = self.create_victim(max_prepared_transactions="2")
        self.sql("BEGIN; UPDATE d.t SET s = ''; PREPARE TRANSACTION 'p'", "COMMIT PREPARED 'p'", "CHECKPOINT")
        self.db.stop()
        self.db.start()
        self.damage(file)
        self.expect("latest", 1, "SELECT * FROM d.bad")

    def test_intact_backup_stays_for_the_retention_period(self):
        self.damage(self.create_victim())
        began = time.time()
        wait_until(lambda: time.time() > began + 5, "the retention period can begin after the corrupt backup")
        target = self.now()
        self.sql("DROP TABLE d.bad")
        self.db.back_up()
        self.job("tidy", keep_ms=int((time.time() - began) * 1000))
        self.expect(target, 1, "SELECT * FROM d.bad")


class Common:
    def test_backup_outlasts_timeouts_and_the_loss_of_its_session(self):
        self.insert()
        self.sql(*self.timeouts)
        with ThreadPoolExecutor() as pool:
            backup = pool.submit(self.lines, "tidy", request={"now": True}, rate_mbit=self.slow_mbit, stall_ms=7000)
            wait_until(lambda: list(HOME.glob("base/.2*/base.*")) or backup.done(), "the copy begins")
            self.end_session()
            self.assertEqual(backup.result()[-1]["bases"], 1)
        self.assertRegex(str(backup.result()), r"copying the data: [\d.]+ MiB of [\d.]+ MiB, about \d+ \w+ left")
        self.job("flush")
        self.expect("latest", 1)


class PostgresJobs(Common, Jobs):
    slow_mbit = 20
    timeouts = ("ALTER SYSTEM SET idle_session_timeout = '2s'", "ALTER SYSTEM SET statement_timeout = '2s'",
                "SELECT pg_reload_conf()")

    def end_session(self):
        self.assertEqual(self.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_activity "
                                  "WHERE application_name = 'holdfast'"), "t")

    def test_restore_test_is_recorded_for_its_base_backup(self):
        def tested():
            return {(bool(one["tested_ms"]), one["tested_newest"]) for one in (self.listed(), self.job("tidy"))}

        self.db.back_up()
        request = {"base": self.expect("latest", 0)["base"]}
        self.assertIn("another cluster", self.db.attempt("tested", request=request, cluster_id="2")["fault"])
        self.assertEqual(tested(), {(False, False)})
        self.job("tested", request=request)
        self.assertEqual(tested(), {(True, True)})
        self.db.back_up()
        self.assertEqual(tested(), {(True, False)})

    def test_stalled_job_is_killed(self):
        self.db.process.send_signal(signal.SIGSTOP)
        self.addCleanup(self.db.process.send_signal, signal.SIGCONT)
        done = subprocess.run([SHIP, "tidy"], input=json.dumps(self.db.order(stall_ms=1000)) + "\n", text=True,
                              capture_output=True, timeout=DEADLINE_S, check=False, start_new_session=True)
        self.assertEqual(done.returncode, -signal.SIGKILL)

    def test_scheduled_job_waits_for_a_requested_backup(self):
        with ThreadPoolExecutor() as pool, open("/run/holdfast/a.backup", "wb") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            job = pool.submit(self.lines, "tidy", stall_ms=5000)
            self.assertRaises(TimeoutError, job.result, 9)
        self.assertEqual(job.result()[-1]["bases"], 1)

    def test_flush_waits_for_a_slow_archiver(self):
        self.db.back_up()
        self.db.stop()
        self.db.extra["command"] = f"sleep 2; {self.db.command}"
        self.db.start(archive_command=self.db.extra["command"])
        self.job("look")
        self.sql("INSERT INTO d.t VALUES ('x'); SELECT pg_switch_wal();" * 10)
        self.assertRegex(str(self.lines("flush", request={})), r"archiving the log: [^']* left")
        self.expect("latest", 10)


class MariaDBJobs(Common, Jobs):
    engine = MariaDB
    slow_mbit = 15
    timeouts = ("SET GLOBAL wait_timeout = 2, GLOBAL max_statement_time = 2",)

    def setUp(self):
        """Adds the login that Holdfast creates when it starts a server."""
        super().setUp()
        password = "a" * 32
        self.sql(f"GRANT ALL ON *.* TO holdfast_local@localhost IDENTIFIED BY '{password}' WITH GRANT OPTION")
        (SOCKETS / "login.cnf").write_text(f"[client]\nuser = holdfast_local\npassword = {password}\n")

    def end_session(self):
        self.sql("KILL " + self.sql("SELECT min(id) FROM information_schema.processlist WHERE user = 'holdfast_local'"))

    def test_corrupt_page(self):
        self.db.back_up()
        self.insert()
        self.sql("CREATE TABLE d.bad SELECT 1", "SHUTDOWN")
        self.db.process.wait(DEADLINE_S)
        self.db.start()
        self.corrupt("d/bad.ibd", 3 * 16384)


if __name__ == "__main__":
    if os.geteuid() != 0 or not all(map(shutil.which, ("age", "mariadb-backup", Postgres.bindir / "psql"))):
        print("needs root, age, PostgreSQL and MariaDB")
        sys.exit(77)
    Case.holdfast = Path(sys.argv[1]).resolve()
    isolate(Path(sys.argv[2]))
    unittest.main(argv=sys.argv[:1] + sys.argv[3:])
