#!/usr/bin/python3
"""The two passes of an in-place restore to `latest`, on a primary and a replica. Needs root, but no cluster.

    test_passes.py HOLDFAST HOLDFAST_SHIP [TEST...]
"""

import json
import os
import shutil
import signal
import subprocess
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "lab"))
from repository_case import ROOT, Case  # noqa: E402
from support.standalone import DEADLINE_S, SHIP, MariaDB, Postgres, isolate  # noqa: E402
from test_transfers import REFUSALS, Bucket  # noqa: E402

LATEST = 2**63 - 1
WORK = ROOT / "server/data.holdfast-new"
REPLICA = ROOT / "replica/data"
RECEIVED = ROOT / "replica/data.holdfast-new/data"


class Passes(Bucket):
    def setUp(self):
        super().setUp()
        REPLICA.parent.mkdir()
        shutil.chown(REPLICA.parent, self.db.user)

    def order(self, job, **more):
        db = self.db
        cluster = {key: db.order()[key] for key in ("folder", "endpoint", "credentials", "key")}
        cluster.update(home=db.order()["cluster_home"], keep_ms=10**9,
                       archived={"a": {"type": db.kind, "user": db.user, "way": "folder"}})
        return {"job": job, "kind": "restore", "operation": "1", "role": "source", "source_address": "127.0.0.1",
                "leads": True, "archives": True, "stopped": db.process.poll() is not None, "cluster": cluster,
                "request": {"action": "restore", "mark": "latest", "target_ms": LATEST, "served": True}, **more}

    def build(self):
        self.job("operation", **self.order("build"))
        return json.loads((WORK / "holdfast.operation").read_text())

    def send(self):
        self.db.run("mkdir", "-p", REPLICA)
        with subprocess.Popen([SHIP, "operation"], stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, text=True,
                              start_new_session=True) as source:
            print(json.dumps(self.db.order(**self.order("send"))), file=source.stdin, flush=True)
            try:
                self.job("operation", **self.order("send", role="replica", leads=False, data=str(REPLICA)))
            finally:
                os.killpg(source.pid, signal.SIGKILL)

    def stop(self):
        self.db.process.terminate()
        self.db.process.wait(DEADLINE_S)

    def expect_received(self, query, value):
        self.db.data = RECEIVED
        self.db.start(**{"archive_mode": "off"} if self.engine is Postgres else {})
        self.assertEqual(self.sql(query), value)


class Common:
    def test_replica_gets_the_changes_of_the_second_pass(self):
        self.sql(*(f"CREATE TABLE d.{name} AS SELECT 1 AS n" for name in ("still", "changed", "dropped", "renamed")))
        self.db.back_up()
        self.insert()
        self.job("flush")
        self.assertEqual(self.build()["state"], "staged")
        self.send()
        staged = {path: path.stat().st_ino for path in RECEIVED.rglob("*") if path.is_file()}
        self.sql("UPDATE d.changed SET n = 20", "DROP TABLE d.dropped", self.rename,
                 "CREATE TABLE d.renamed AS SELECT 300 AS n")
        self.stop()
        self.assertTrue(self.build().get("resumed"))
        self.send()
        subprocess.run(["diff", "-r", WORK / "data", RECEIVED], check=True)
        self.assertTrue(any(path.exists() and path.stat().st_ino == inode for path, inode in staged.items()))
        self.expect_received("SELECT a.n + b.n + c.n + e.n FROM d.still a, d.changed b, d.renamed c, d.dropped e",
                             "322")


class PostgresPasses(Common, Passes):
    rename = "ALTER TABLE d.renamed RENAME TO dropped"

    def test_new_base_backup_keeps_the_first_pass(self):
        self.db.run("mkdir", space := ROOT / "server/space")
        self.sql(f"CREATE TABLESPACE s LOCATION '{space}'")
        self.db.back_up()
        self.build()
        self.sql("CREATE TABLE d.grown TABLESPACE s AS SELECT generate_series(1, 1000)")
        self.db.back_up()
        self.stop()
        self.assertTrue(self.build().get("resumed"))

    def test_outage_keeps_the_first_pass(self):
        refused = []

        def fault(*request):
            if (WORK / "holdfast.operation.staged").exists() and len(refused) < REFUSALS:
                refused.append(request)
                return 500
            return 0
        self.db.back_up()
        self.build()
        self.stop()
        self.store.fault = fault
        self.assertTrue(self.build().get("resumed"))
        self.assertEqual(len(refused), REFUSALS)


class MariaDBPasses(Common, Passes):
    engine = MariaDB
    rename = "RENAME TABLE d.renamed TO d.dropped"


def imitate_node():
    """Provides a cluster key, and a file in place of the instance's cgroup."""
    cgroups = subprocess.run(["findmnt", "-nfo", "TARGET", "-t", "cgroup2"], capture_output=True, text=True,
                             check=True).stdout.strip()
    for directory in (cgroups, "/etc/corosync"):
        subprocess.run(["mount", "-t", "tmpfs", "tmpfs", directory], check=True)
    (job := Path(cgroups, "holdfast.slice/a/job")).mkdir(parents=True)
    (job / "cgroup.procs").touch()
    Path("/etc/corosync/authkey").write_text("k" * 256)


if __name__ == "__main__":
    if os.geteuid() != 0 or not all(map(shutil.which, ("rclone", "age", "corosync", "mariadb-backup",
                                                       Postgres.bindir / "psql"))):
        print("needs root, rclone, age, Corosync, PostgreSQL and MariaDB")
        sys.exit(77)
    Case.holdfast = Path(sys.argv[1]).resolve()
    isolate(Path(sys.argv[2]))
    imitate_node()
    unittest.main(argv=sys.argv[:1] + sys.argv[3:])
