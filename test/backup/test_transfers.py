#!/usr/bin/python3
"""Outages of the store, and the cost of a large archive. Needs root, but no cluster.

    test_transfers.py HOLDFAST HOLDFAST_SHIP [TEST...]

HOLDFAST_RCLONE may name another version of rclone.
"""

import json
import os
import re
import shutil
import subprocess
import sys
import time
import unittest
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "lab"))
from repository_case import HOME, ROOT, STORE, Case, tagged  # noqa: E402
from support.s3_imitation import Store  # noqa: E402
from support.standalone import MariaDB, Postgres, isolate, wait_until  # noqa: E402

CREDENTIALS = ROOT / "credentials"
KEYS = "aws_access_key_id = test\naws_secret_access_key = test\n"
OLD_LOGS = 5000
REFUSALS = 25       # more than one rclone process accepts


def try_repository(case):
    """The facts about the repository that a daemon collects for `holdfast validate`."""
    case.db.cli("backup", "--list")     # writes the file
    text = (ROOT / "cluster.yaml").read_text().replace("192.0.2.", "127.0.0.")
    done = subprocess.run([case.holdfast, "inspect", "facts", "-"], capture_output=True, text=True, check=True,
                          input=f"{text}\n# holdfast: this configuration is in force\n")
    return json.loads(done.stdout)["repository"]


def stored_files():
    return {path: path.stat().st_mtime_ns for path in STORE.rglob("*") if path.is_file()}


class Bucket(Case):
    def repository(self):
        self.store = Store(ROOT, 8080)
        self.addCleanup(self.store.stop)
        CREDENTIALS.write_text(KEYS)
        CREDENTIALS.chmod(0o600)
        return {"folder": "s3://store", "endpoint": "http://127.0.0.1:8080", "credentials": str(CREDENTIALS)}

    def fail_at(self, *patterns, status=500, times=REFUSALS):
        """Refuses the first requests that match each pattern. Returns their numbers."""
        refused = Counter()

        def fault(method, url):
            for pattern in patterns:
                if re.search(pattern, f"{method} {url}") and refused[pattern] < times:
                    refused[pattern] += 1
                    return status
            return 0
        self.store.fault = fault
        return refused


class Outages:
    def test_backup_repeats_only_the_failed_part(self):
        self.insert()
        refused = self.fail_at(r"(PUT|POST) .*\.age\.001", r"PUT .*/holdfast\.json")
        self.db.back_up(part_bytes=self.part_bytes)
        self.assertEqual(list(refused.values()), [REFUSALS] * 2)
        self.assertEqual(len([url for method, url in self.store.requests
                              if method == "PUT" and re.search(r"/base\.\w+\.zst\.age(\?|$)", url)]), 1)
        self.expect("latest", 1)


class LargeArchive:
    """For PostgreSQL."""

    def age(self):
        """Puts many log files between two base backups."""
        self.db.back_up()
        rest = max((HOME / "log").glob("*-c-*")).name[24:].split("-")
        rest[1], rest[3] = str(time.time_ns() // 10**6) + rest[1][13:], "1"
        for number in range(OLD_LOGS):
            tagged(HOME / f"log/00000001{1 + number // 4096:08X}{number % 4096:08X}{'-'.join(rest)}").write_text("x")
        self.db.run(Postgres.bindir / "pg_ctl", "stop", "-D", self.db.data)
        self.db.stop()
        self.db.run(Postgres.bindir / "pg_resetwal", "-l", "000000010000000900000001", self.db.data)
        self.db.start()
        self.db.back_up()

    def put(self, name, *prefix, check=True):
        path = self.db.data / "other" / name
        self.db.run("sh", "-c", f"mkdir -p {path.parent}; echo {name} > {path}")
        return self.db.run("env", "-C", self.db.data, *prefix, *self.db.command.replace("%p", str(path)).split(),
                           check=check)

    def test_archiver_reads_few_names(self):
        self.age()
        self.put("000000010000000A00000001.00000028.backup")
        trace = self.put("000000010000000A00000002.00000028.backup", "strace", "-y", "-e", "read,getdents64").stderr
        read = re.findall(rf"^\w+\(\d+<(?:/run/holdfast/|{STORE}).* = (\d+)$", trace, re.MULTILINE)
        self.assertLess(sum(map(int, read)), OLD_LOGS * 20)
        self.assertTrue(read)


class BucketPostgres(Outages, LargeArchive, Bucket):
    part_bytes = 1000000

    def test_denied_upload_is_not_repeated(self):
        refused = self.fail_at(r"(PUT|POST) .*/base\.tar", status=403)
        faults = [self.db.attempt("tidy")["fault"].partition("rclone")[2] for _ in range(2)]
        self.assertIn("AccessDenied", faults[0])
        self.assertEqual(faults[0], faults[1])
        self.assertEqual(sum(refused.values()), 2)
        shutil.rmtree(STORE)
        self.assertIn("the bucket does not exist", self.db.attempt("tidy")["fault"])

    def validate(self, check):
        self.db.cli("backup", "--list")     # writes the file
        file = ROOT / "cluster.yaml"
        file.write_text(file.read_text().replace("192.0.2.", "127.0.0."))
        return subprocess.run(["unshare", "--uts", "sh", "-c", 'hostname db1; exec "$@"', "sh", self.holdfast,
                               "validate", file, "--only", f"storage.{check}"],
                              capture_output=True, text=True, check=False).stdout

    def test_read_only_credentials_are_found(self):
        self.assertIn("1 passed", self.validate("backup-write"))
        self.assertNotIn("access_fault", self.job("backlog"))
        self.assertEqual(list(STORE.rglob(".check*")), [])
        self.fail_at("PUT", status=403)
        CREDENTIALS.write_text(KEYS.replace("test", "reader"))
        self.assertIn("AccessDenied", self.validate("backup-write"))
        self.assertIn("AccessDenied", self.job("backlog")["access_fault"])

    def test_validate_reads_back_and_deletes(self):
        self.db.back_up()
        before = stored_files()
        facts = try_repository(self)
        self.assertEqual((facts["write_fault"], facts["read_back_fault"], stored_files()), ("", "", before))
        for pattern, words in ((r"GET .*/\.validate", "cannot read back.*AccessDenied"), ("DELETE", "cannot delete")):
            self.fail_at(pattern, status=403)
            facts = try_repository(self)
            self.assertEqual(facts["write_fault"], "")
            self.assertRegex(facts["read_back_fault"], words)

    def test_advice_fits_the_cause(self):
        shutil.rmtree(STORE)
        self.assertIn("the bucket does not exist", missing := self.validate("repository"))
        self.db.shipping["endpoint"] = "https://127.0.0.1:8080"
        self.assertIn("the endpoint expects http://", scheme := self.validate("repository"))
        self.assertNotIn("install", (missing + scheme).lower())

    def test_old_rclone_is_found(self):
        (old := ROOT / "rclone").write_text("#!/bin/sh\necho rclone v1.53.3-DEV\n")
        old.chmod(0o755)
        subprocess.run(["mount", "--bind", old, shutil.which("rclone")], check=True)
        self.addCleanup(subprocess.run, ["umount", "--lazy", shutil.which("rclone")], check=True)
        self.assertIn("too old", self.validate("repository"))

    def test_download_waits_only_for_an_outage(self):
        self.insert()
        self.db.back_up()
        refused = self.fail_at(r"HEAD .*/base\.tar", r"GET .*/base\.tar")
        self.expect("latest", 1)
        self.assertEqual(list(refused.values()), [REFUSALS] * 2)
        self.fail_at(r"GET .*/base\.tar", status=403)
        self.refused("latest", "AccessDenied")

    def test_restore_and_a_new_archiver_list_few_names(self):
        self.age()
        self.insert()
        self.job("flush")
        self.store.listed = 0
        self.expect("latest", 1)
        for saved in Path("/run/holdfast/.repository").glob("*/*.catalog"):
            saved.unlink()
        self.put("000000010000000A00000001.00000028.backup")
        self.assertLess(self.store.listed, 300)
        (HOME / "scanned.json").unlink(missing_ok=True)     # An ordinary log is never scanned.
        self.store.listed = 0
        self.assertEqual(self.db.restore("latest", "--dry-run").returncode, 0)
        self.assertLess(self.store.listed, 300)

    def test_rclone_lists_if_the_store_refuses_a_range(self):
        self.db.back_up()
        self.insert()
        self.db.back_up()
        refused = self.fail_at(r"\?marker=", status=403)
        self.expect("latest", 1)
        self.assertTrue(refused)

    def test_large_segment_needs_one_request(self):
        self.job("look")
        self.db.run(Postgres.bindir / "pg_ctl", "stop", "-D", self.db.data)
        self.db.stop()
        self.db.run(Postgres.bindir / "pg_resetwal", "--wal-segsize=64", "-l", "000000010000000900000001", self.db.data)
        self.db.start(min_wal_size="128MB", max_wal_size="1GB")
        self.job("look")
        self.insert()
        name = self.job("flush")["file"]
        self.assertEqual([method for method, url in self.store.requests if name in url], ["PUT"])

    def test_proxy_gets_every_request(self):
        """rclone uses no proxy for a literal loopback address. Nothing listens at the endpoint."""
        (ROOT / "hosts").write_text("127.0.0.1 localhost store.test\n")
        subprocess.run(["mount", "--bind", ROOT / "hosts", "/etc/hosts"], check=True)
        self.addCleanup(subprocess.run, ["umount", "/etc/hosts"], check=True)
        self.db.shipping["endpoint"] = "http://store.test:8081"
        CREDENTIALS.write_text(KEYS + "HTTP_PROXY=http://127.0.0.1:8080\n")
        self.db.back_up()
        self.job("configuration", text="cluster: demo")
        self.assertTrue(any(url.startswith("http://store.test:8081/store?max-keys") for _, url in self.store.requests))


class BucketMariaDB(Outages, Bucket):
    engine = MariaDB
    part_bytes = 200000


class WebDAV(Case):
    def test_backup_outlasts_a_restart_of_the_store(self):
        def uploaders():
            return set(subprocess.run(["pgrep", "-f", "^rclone.* rcat "], capture_output=True).stdout.split())
        self.insert()
        with ThreadPoolExecutor() as pool:
            backup = pool.submit(self.db.back_up, rate_mbit=40)
            first = wait_until(uploaders, "the upload begins")
            self.store.kill()
            self.store.wait()
            wait_until(lambda: uploaders() - first or backup.done(), "the upload is repeated")
            self.serve()
            backup.result()
        self.expect("latest", 1)


class Directory(LargeArchive, Case):
    remote = False

    def test_validate_writes_as_the_archiving_user(self):
        self.db.back_up()
        self.assertEqual(try_repository(self)["read_back_fault"], "")
        self.assertEqual(list(STORE.rglob("*.validate*")), [])
        shutil.chown(HOME, "root")
        self.assertIn("user postgres cannot write", try_repository(self)["read_back_fault"])

    def test_archiver_sees_the_file_of_another_node(self):
        self.db.back_up()
        first, second = (f"000000010000000A0000000{n}.00000028.backup" for n in (1, 2))
        self.put(first)
        stored, = (HOME / "log").glob(f"{first}*")
        self.db.run("cp", stored, tagged(Path(str(stored).replace(first, second))))
        self.assertIn("different contents", self.put(second, check=False).stderr)

    def test_names_of_many_parts_sort_in_their_order(self):
        self.sql("CREATE TABLE d.wide AS SELECT repeat('x', 1900) FROM generate_series(1, 60000)")
        del self.db.shipping["encryption_key"]
        self.db.back_up(part_bytes=1)
        files = json.loads((self.bases()[0].parent / "holdfast.json").read_text())["streams"]["base.tar"]["files"]
        self.assertGreater(len(files), 1001)
        self.assertEqual(files, sorted(files))


if __name__ == "__main__":
    if os.geteuid() != 0 or not all(map(shutil.which, ("rclone", "age", "strace", "mariadb-backup",
                                                       Postgres.bindir / "psql"))):
        print("needs root, rclone, age, strace, PostgreSQL and MariaDB")
        sys.exit(77)
    Case.holdfast = Path(sys.argv[1]).resolve()
    isolate(Path(sys.argv[2]))
    if other := os.environ.get("HOLDFAST_RCLONE"):
        subprocess.run(["mount", "--bind", other, shutil.which("rclone")], check=True)
    unittest.main(argv=sys.argv[:1] + sys.argv[3:])
