#!/usr/bin/python3
"""Compressed and encrypted backups, in a directory and through rclone. Needs root, but no cluster.

    test_repository.py HOLDFAST HOLDFAST_SHIP [TEST...]

The remote repository is a WebDAV server that rclone runs on this program's own loopback interface.
"""

import json
import os
import re
import select
import shutil
import signal
import socket
import socketserver
import subprocess
import sys
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "lab"))
from repository_case import COUNT, HOME, KEY, ROOT, SECRET, STORE, Case, flip, new_key, write_signed  # noqa: E402
from support.standalone import MariaDB, Postgres, isolate, wait_until  # noqa: E402


class Common:
    """For each engine."""

    def test_restores_to_a_time_and_stores_no_clear_text(self):
        self.insert()
        self.db.back_up(part_bytes=500000)
        self.assertGreater(len(self.bases()), 1)
        times = []
        for _ in range(3):
            self.insert()
            times.append(self.now())
            self.job("flush")
        self.expect(times[1], 3)
        self.expect("latest", 4)
        self.job("look")
        self.job("configuration", text=SECRET)
        for path in filter(Path.is_file, STORE.rglob("*")):
            self.assertTrue(path.suffix == ".json" or path.name == ".lock" or ".age" in path.name, path)
            self.assertNotIn(SECRET.encode(), path.read_bytes())
        saved = subprocess.run(["age", "-d", "-i", KEY, STORE / "demo/cluster.yaml.age"], capture_output=True,
                               text=True, check=True)
        self.assertEqual(saved.stdout, SECRET)

    def test_missing_last_log_causes_a_new_base_backup(self):
        self.db.back_up()
        self.insert()
        self.job("flush")
        max((HOME / "log").glob("*-c-*")).unlink()
        (HOME / "log/README").write_text("stray")
        result = self.job("tidy")
        self.assertEqual(result["bases"], 2)
        self.job("flush")
        self.expect("latest", 1)

    def test_restored_cluster_writes_only_after_a_takeover(self):
        def stored():
            return {path: path.read_bytes() for path in STORE.rglob("*") if path.is_file()}
        self.db.extra["site"] = "192.0.2.7"
        self.db.back_up()
        self.job("configuration", text="production")
        with self.other_cluster(cluster_id="2", addresses=["192.0.2.7"]):
            before = stored()
            self.insert()
            for word in ("look", "tidy", "flush", "configuration"):
                self.assertIn("--take-over", self.db.attempt(word, keep_ms=1, text="test")["fault"])
            if self.engine is Postgres:
                self.sql("SELECT pg_switch_wal()")
                wait_until(lambda: self.sql("SELECT failed_count > 0 FROM pg_stat_archiver") == "t", "archiving fails")
            self.assertEqual(stored(), before)
            self.assertNotIn("newer_ms", self.job("take-over"))
            self.db.back_up()
            self.expect("latest", 1)
        self.assertIn("belongs to another cluster", self.db.attempt("tidy")["fault"])

    def test_takeover_with_outdated_data_needs_confirmation(self):
        def commit():
            if self.engine is MariaDB:      # The server is killed later.
                self.sql("SET GLOBAL innodb_flush_log_at_trx_commit = 1")
            self.insert()
            self.job("flush")
        self.db.back_up()
        with self.other_cluster(commit, cluster_id="2"):
            for request in ({}, {"dry_run": True, "confirmed": True}):
                self.assertIn("newer_ms", self.job("take-over", request=request))
                self.assertIn("belongs to another cluster", self.db.attempt("tidy")["fault"])
            self.assertIn("restored_ms", self.job("take-over"))
            (self.db.data / "holdfast.restored").unlink()       # as on a replica that was rebuilt
            self.assertIn("newer_ms", self.job("take-over"))
            self.job("take-over", request={"confirmed": True})
            self.db.back_up()
            self.expect("latest", 0)
        if self.engine is Postgres:
            self.expect_no_takeover("timeline 2, which this cluster needs for a later promotion")
            HOME.rename(HOME.with_name("a.other"))
        else:
            self.assertEqual({"newer_ms", "restored_ms"} & set(self.job("take-over")), {"newer_ms"})
            self.job("take-over", request={"confirmed": True})
        self.db.back_up()
        self.expect("latest", 1)

    def test_restore_follows_the_own_history_in_a_shared_directory(self):
        """Version 0.3.0 identified neither cluster."""
        self.db.extra["cluster_id"] = "sites"
        self.db.back_up()
        with self.other_cluster():
            self.sql("INSERT INTO d.t VALUES ('test'), ('test')")
            self.db.back_up()
        self.insert()
        target = self.now()
        self.job("flush")
        own, other = (path.parent.name for path in self.bases())
        for ambiguous in ("latest", target):
            self.refused(ambiguous, "ambiguous", "--base", own, other)
        self.expect("latest", 1, COUNT, "a", f"--base={own}")
        self.db.extra["cluster_id"] = "1"
        self.assertEqual(self.job("tidy")["bases"], 3)
        self.job("flush")
        self.expect(target, 1)
        self.assertEqual(len(self.ranges()), 1)


class Timelines:
    """For PostgreSQL."""

    def test_no_takeover_on_a_timeline_that_the_owner_has_used(self):
        def promote():
            self.promote()
            self.job("flush")
        self.db.back_up()
        with self.other_cluster(promote, cluster_id="2"):
            self.expect_no_takeover("timeline 2, which this cluster needs now")
            self.db.run("sh", "-c", f"rm {self.db.data}/pg_wal/archive_status/*.history.ready")    # as on a replica
            self.expect_no_takeover("timeline 2, which this cluster needs now")
        self.job("flush")

    def test_restore_passes_a_timeline_without_a_segment(self):
        self.db.back_up()
        for _ in range(2):
            self.promote(mode="immediate")
            self.insert()
            wait_until(lambda: not list(self.db.data.glob("pg_wal/archive_status/*.ready")), "the history is archived")
        self.job("flush")
        segments = HOME.glob("log/00000002????????????????.*")
        self.assertEqual([path for path in segments if "partial" not in path.name], [])
        self.expect("latest", 2)

    def test_latest_has_the_commits_before_the_position_of_the_base_backup(self):
        """A commit and a switch come between the end of the backup and the reading of its position."""
        self.db.back_up()
        self.insert()
        self.job("flush")
        position, file = self.sql("SELECT concat_ws(' ', at - '0/0', pg_walfile_name(at)) "
                                  "FROM pg_current_wal_insert_lsn() AS at").split()
        self.edit_manifest(self.bases()[0], position=int(position), file=file)
        self.expect("latest", 1)

    def edit_manifest(self, base, **fields):
        manifest = base.parent / "holdfast.json"
        write_signed(manifest, {**json.loads(manifest.read_text()), **fields})

    def test_base_backup_whose_end_is_not_archived_is_not_used(self):
        self.db.back_up()
        self.insert()
        self.db.back_up()
        second = self.bases()[1]
        point = json.loads((second.parent / "holdfast.json").read_text())
        self.assertGreater(point["end_position"], point["start_position"])
        later = 4 * point["file_bytes"]
        self.edit_manifest(second, end_position=point["end_position"] + later, position=point["position"] + later,
                           file=f"{point['file'][:16]}{int(point['file'][16:], 16) + 4:08X}")
        self.assertIn(self.bases()[0].parent.name, self.expect("latest", 1)["base"])

    def test_latest_follows_a_promotion_at_a_segment_boundary(self):
        self.db.back_up()
        self.job("flush")
        position, file = self.sql("SELECT concat_ws(' ', at - '0/0', pg_walfile_name(at)) "
                                  "FROM pg_current_wal_insert_lsn() AS at").split()
        self.promote(mode="immediate")
        self.edit_manifest(self.bases()[0], position=int(position), file=file)
        self.insert()
        self.job("flush")
        self.expect("latest", 1)

    def test_members_archive_the_same_history_file(self):
        """A member adds a comment to the parent's file before its promotion. A restore's file has an empty line."""
        self.db.back_up()
        with self.other_cluster():
            for line in (2, 3):
                self.job("flush")
                self.promote(f"echo '# {line}.1 proved' >> pg_wal/0000000{line}.history; cd pg_wal/archive_status; "
                             f"rm -f 0000000{line}.history.done; touch 0000000{line}.history.ready")
                self.job("flush")
                self.assertIn(f"# {line}.1 proved", (self.db.data / f"pg_wal/0000000{line + 1}.history").read_text())
                self.assertEqual(self.sql("SELECT failed_count FROM pg_stat_archiver"), "0")


class RemotePostgres(Common, Timelines, Case):
    def test_routine_checks_download_nothing(self):
        self.db.back_up()
        for _ in range(3):
            self.insert()
            target = self.now()
            self.job("flush")
        with self.downloads() as names:
            for _ in range(2):
                self.assertEqual(self.job("tidy", keep_ms=1000)["damaged"], [])
            self.job("look")
            self.assertEqual(len(self.ranges()), 1)
        self.assertEqual(names, [])
        with self.downloads() as names:
            self.expect(target, 3)
        self.assertIn("base.tar.zst.age", names)

    def test_changed_byte_is_found_and_an_older_backup_is_used(self):
        self.db.back_up()
        self.insert()
        self.db.back_up()
        self.job("tidy")
        older, newer = self.bases()
        flip(newer)
        self.assertTrue(self.expect("latest", 1)["base"].endswith(older.parent.name))
        flip(older)
        self.refused("latest", "does not match its checksum")
        self.assertEqual(len(self.job("tidy")["damaged"]), 2)
        self.insert()
        self.job("flush")
        self.job("tidy")
        segment = max((HOME / "log").glob("*-c-*"))
        flip(segment)
        self.refused("latest", segment.name, "checksum")
        self.assertIn(f"{self.db.home}/log/{segment.name}", [one["file"] for one in self.job("tidy")["damaged"]],
                      ((HOME / "verified.json").read_text(), segment.stat()))

    def test_keys_are_rotated_and_a_wrong_key_is_named(self):
        self.db.back_up()
        first, second = KEY.read_text(), new_key()
        KEY.write_text((first + second).replace("\n", "\r\n"))
        self.job("look")
        self.insert()
        self.job("flush")
        self.expect("latest", 1)
        for kept, lost in ((first, second), (second, first)):
            KEY.write_text(kept)
            self.refused("latest", re.search(r"age1.{8}", lost)[0], "not in")
        self.assertIn("key", self.job("tidy")["damaged"][0]["problem"])
        self.job("flush")
        self.expect("latest", 1)

    def test_archiving_catches_up_after_an_outage(self):
        self.db.back_up()
        self.store.kill()
        for _ in range(20):
            self.insert()
            self.sql("SELECT pg_switch_wal()")
        self.assertIn("connection refused", self.db.attempt("tidy")["fault"])
        wait_until(lambda: "archive command failed" in self.db.attempt("look").get("fault", ""), "archiving fails")
        self.serve()
        wait_until(lambda: "fault" not in self.db.attempt("flush"), "archiving catches up")
        self.assertEqual(self.job("tidy")["damaged"], [])
        self.expect("latest", 20)

    def test_interrupted_upload_is_not_part_of_the_archive(self):
        self.db.back_up()
        for _ in range(2):
            self.insert()
            self.job("flush")
        os.truncate(max((HOME / "log").glob("*-c-*")), 100)
        self.expect("latest", 1)

    def test_broken_download_is_resumed(self):
        self.insert()
        self.db.back_up()
        cuts = []

        class Proxy(socketserver.BaseRequestHandler):
            def handle(self):
                with socket.create_connection(("127.0.0.1", 8080)) as store:
                    sent = 0
                    while data := (ready := select.select([self.request, store], [], [])[0][0]).recv(65536):
                        (self.request if ready is store else store).sendall(data)
                        sent += len(data)
                        if sent > 1000000 and len(cuts) < 3:
                            cuts.append(sent)
                            return
        with socketserver.ThreadingTCPServer(("127.0.0.1", 8081), Proxy) as proxy, ThreadPoolExecutor() as pool:
            pool.submit(proxy.serve_forever)
            (ROOT / "rclone.conf").write_text("[far]\ntype = webdav\nurl = http://127.0.0.1:8081\n")
            try:
                self.expect("latest", 1)
            finally:
                proxy.shutdown()
        self.assertTrue(cuts)

    def test_restore_outlasts_an_outage(self):
        self.db.back_up()
        for _ in range(20):
            self.insert()
            self.sql("SELECT pg_switch_wal()")
        wait_until(lambda: "fault" not in self.db.attempt("flush"), "the WAL is archived")
        with ThreadPoolExecutor() as pool:
            restore = pool.submit(self.expect, "latest", 20)
            wait_until(lambda: (ROOT / "r1/a/feed").exists() or restore.done(), "the recovery begins")
            self.store.kill()
            self.store.wait()
            with socket.create_server(("127.0.0.1", 8080)) as broken:
                broken.settimeout(0.1)
                refusals = 0
                while refusals < 70 and not restore.done():
                    with suppress(TimeoutError):
                        broken.accept()[0].close()
                        refusals += 1
            self.serve()
            restore.result()

    def test_retention_and_an_interrupted_backup(self):
        self.db.back_up()
        first = self.bases()[0]
        unfinished = HOME / "base/20200101-000000Z"
        shutil.copytree(first.parent, unfinished, ignore=shutil.ignore_patterns("*.json"))
        self.insert()
        self.db.back_up()
        logs = len(list((HOME / "log").iterdir()))
        (HOME / "restoring").mkdir()
        (marker := HOME / f"restoring/{int(time.time() * 1000)}-1").write_text("{}")
        self.assertEqual(self.job("tidy", keep_ms=1)["bases"], 2)
        marker.unlink()
        wait_until(lambda: self.job("tidy", keep_ms=1)["bases"] == 1, "the older backup expires")
        self.assertEqual(len(self.bases()), 1)
        self.assertLess(len(list((HOME / "log").iterdir())), logs)
        self.expect("latest", 1)

    def test_tablespace_ends_a_range(self):
        self.db.back_up()
        self.insert()
        self.job("flush")
        (space := ROOT / "server/space").mkdir()
        shutil.chown(space, "postgres")
        self.sql(f"CREATE TABLESPACE s LOCATION '{space}'", "ALTER TABLE d.t SET TABLESPACE s")
        blocked = self.now()
        self.job("flush")
        self.db.back_up()
        self.insert()
        self.job("flush")
        self.job("tidy")
        with self.downloads() as names:
            self.assertEqual(len(self.ranges()), 2)
        self.assertEqual(names, [])
        self.refused(blocked, "tablespace")
        self.expect("latest", 2)

    def test_manual_restores_without_holdfast(self):
        self.db.back_up(part_bytes=500000)
        self.insert()
        target = self.now()
        self.insert()
        self.job("flush")
        (HOME / f"log/00000002.history.1-1-{'0' * 16}-4-{'0' * 16}-n-removed0.zst.age").write_text("gone")
        work = self.follow_manual("PostgreSQL", TARGET=target)
        self.addCleanup(self.db.run, Postgres.bindir / "pg_ctl", "stop", "-m", "immediate", "-D", work / "data")
        ask = [Postgres.bindir / "psql", "-qAtX", "-h", work, "-c", f"{COUNT} WHERE NOT pg_is_in_recovery()"]
        wait_until(lambda: self.db.run(*ask, check=False).stdout.strip() == "1", "the first row is restored")


class DirectoryPostgres(Common, Timelines, Case):
    remote = False

    def test_restore_spans_plain_and_encoded_files(self):
        self.db.extra.update(encoded=False, cluster_id="")
        del self.db.shipping["encryption_key"]
        self.db.back_up()
        self.insert()
        self.job("flush")
        self.assertEqual(list(STORE.rglob("*.zst*")) + list(STORE.rglob("owner.json")), [])
        self.db.extra.update(encoded=True, cluster_id="1")
        self.job("look")
        self.insert()
        target = self.now()
        self.insert()
        self.job("flush")
        self.assertTrue(list((HOME / "log").glob("*.zst")))
        self.assertTrue(Path(self.expect(target, 2)["base"], "base.tar").exists())
        self.assertEqual(self.job("tidy")["damaged"], [])

    def test_archiver_waits_for_the_owner_of_a_new_directory(self):
        def failures():
            return int(self.sql("SELECT failed_count FROM pg_stat_archiver"))
        HOME.parent.mkdir(exist_ok=True)
        HOME.mkdir(0o700)
        self.sql("SELECT pg_switch_wal()")
        sleeps = ["pgrep", "--ns", str(os.getpid()), "--nslist=mnt", "--runstates=S", "--exact", "holdfast-ship"]
        wait_until(lambda: subprocess.run(sleeps, capture_output=True).stdout or failures(), "the archiver has begun")
        self.db.back_up()
        self.assertEqual(failures(), 0)

    def test_second_writer_changes_nothing(self):
        self.db.back_up()
        before = {path: path.read_bytes() for path in HOME.glob("[bl]*/**/*") if path.is_file()}
        for word in ("tidy", "look", "configuration"):
            self.assertIn("belongs to another cluster", self.db.attempt(word, cluster_id="2", keep_ms=1)["fault"])
        self.job("configuration", text="ours")
        other = {"cluster_id": "2", "name": "b", "home": f"{STORE}/demo/b", "text": "theirs"}
        self.assertIn("belongs to another cluster", self.db.attempt("configuration", **other)["fault"])
        self.job("look")
        name = max((HOME / "log").glob("*-[cn]-*")).name[:24]
        forged = self.db.data / "pg_wal/other" / name
        self.db.run("sh", "-c", f"mkdir {forged.parent}; head -c 1M /dev/urandom > {forged}")
        done = self.db.run("sh", "-c", f"cd {self.db.data}; " + self.db.command.replace("%p", str(forged)), check=False)
        self.assertIn("already exists with different contents", done.stderr)
        self.assertEqual({path: path.read_bytes() for path in HOME.glob("[bl]*/**/*") if path.is_file()}, before)

    def test_restore_point_named_latest_is_ambiguous(self):
        self.db.back_up()
        cut = json.loads((self.bases()[0].parent / "holdfast.json").read_text())
        cut.update(type="postgresql", user="postgres", way="folder", at=self.sql("SELECT pg_current_wal_insert_lsn()"))
        cut.update(position=int(self.sql(f"SELECT '{cut['at']}'::pg_lsn - '0/0'")))
        cut.update(file=self.job("flush")["file"])
        self.insert()
        self.job("flush")
        (marks := STORE / "demo/holdfast.marks").mkdir()
        write_signed(marks / "latest.json", {"name": "latest", "instances": {"a": cut}})
        self.refused("latest", "ambiguous", "@latest", "mark:latest")
        self.expect("@latest", 1)
        done = self.db.restore("mark:latest", f"--query={COUNT}")
        self.assertEqual(json.loads(done.stdout)["instances"][0]["answers"][0]["rows"], [["0"]], done)
        for name in ("latest", "LaTest"):
            done = subprocess.run([self.holdfast, "mark", name], capture_output=True, text=True, check=False)
            self.assertEqual((done.returncode, "reserved" in done.stderr), (2, True), done)

    def test_gap_between_base_backups_is_reported(self):
        self.db.back_up()
        self.insert()
        self.job("flush")
        lost = max((HOME / "log").glob("*-c-*"))
        self.db.back_up()
        lost.unlink()
        result = self.job("tidy")
        self.assertEqual(len(result["ranges"]), 2)
        self.assertEqual([Path(one["file"]).name[:24] for one in result["damaged"]], [lost.name[:24]])

    def test_no_base_backup_on_a_timeline_of_another_server(self):
        self.db.back_up()
        self.promote("mkdir other; echo '1\t0/1\tother' > other/00000002.history; "
                     + self.db.command.replace("%p", "other/00000002.history"))
        self.assertIn("different contents", self.db.attempt("tidy", request={"now": True})["fault"])
        self.assertEqual(len(self.bases()), 1)

    def test_missing_key_stops_archiving_instead_of_encryption(self):
        self.db.back_up()
        KEY.unlink()
        self.assertIn(str(KEY), self.db.attempt("look")["fault"])
        self.insert()
        self.sql("SELECT pg_switch_wal()")
        wait_until(lambda: self.sql("SELECT failed_count > 0 FROM pg_stat_archiver") == "t", "archiving fails")
        self.assertEqual([path for path in (HOME / "log").iterdir() if path.suffix != ".age" and path.is_file()], [])
        self.assertEqual(len(self.ranges()), 1)


class RemoteMariaDB(Common, Case):
    engine = MariaDB

    def test_long_statement_is_excluded_or_reported(self):
        """The log has only the start time of an autocommit statement."""
        self.db.back_up()
        self.job("look")
        with ThreadPoolExecutor() as pool, subprocess.Popen(
                self.db.client("SELECT GET_LOCK('l', 0); DO SLEEP(120)"), user=self.db.user,
                stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as holder:
            lock = wait_until(lambda: self.sql("SELECT IS_USED_LOCK('l')").removeprefix("NULL"), "the lock is held")
            statement = pool.submit(self.sql, "INSERT INTO d.t SELECT GET_LOCK('l', 120)")

            def runs(seconds):
                return self.sql("SELECT 1 FROM information_schema.processlist WHERE info LIKE 'INSERT%' AND "
                                f"time >= {seconds}")
            wait_until(lambda: runs(0), "the statement begins")
            early = self.now()
            wait_until(lambda: runs(3), "the statement has run for long")
            self.job("look")
            late = self.now()
            self.sql(f"KILL {lock}")
            statement.result()
            holder.wait()
        self.job("flush")
        self.expect(early, 0)
        report, = json.loads(self.db.restore(late, "--dry-run").stdout)["instances"]
        self.assertEqual([one["code"] for one in report["warnings"]], ["statement-running"])
        self.expect("latest", 1)

    def test_hung_store_blocks_no_commit(self):
        """mariadb-backup copies a MyISAM table while it holds its lock."""
        self.sql("CREATE TABLE d.m ENGINE=MyISAM SELECT random_bytes(1000) FROM d.seq_1_to_20000")
        self.job("look")
        with ThreadPoolExecutor() as pool:
            backup = pool.submit(self.db.back_up, rate_mbit=80)
            wait_until(lambda: self.sql("SHOW GLOBAL STATUS LIKE 'Com_backup'").split()[1] not in "012",
                       "the backup has its lock")
            self.store.send_signal(signal.SIGSTOP)
            try:
                self.sql("INSERT INTO d.m VALUES ('x')")
                self.insert()
                self.assertFalse(backup.done())
            finally:
                self.store.send_signal(signal.SIGCONT)
            backup.result()
        self.expect("latest", 20001, "SELECT count(*) FROM d.m")

    def test_manual_restores_without_holdfast(self):
        self.db.back_up()
        self.insert()
        target = self.now()
        self.insert()
        self.job("flush")
        work = self.follow_manual("MariaDB", TARGET=target[:19], TZ="UTC")
        client = ["mariadb", "--no-defaults", "-NB", "-S", work / "socket", "-e"]
        self.assertEqual(self.db.run(*client, f"{COUNT}; SHUTDOWN").stdout.strip(), "1")


if __name__ == "__main__":
    if os.geteuid() != 0 or not all(map(shutil.which, ("rclone", "age", "mariadb-backup", Postgres.bindir / "psql"))):
        print("needs root, rclone, age, PostgreSQL and MariaDB")
        sys.exit(77)
    Case.holdfast = Path(sys.argv[1]).resolve()
    isolate(Path(sys.argv[2]))
    unittest.main(argv=sys.argv[:1] + sys.argv[3:])
