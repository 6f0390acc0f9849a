#!/usr/bin/python3
"""`holdfast restore --into` returns exactly the data of its target. Needs root, but no cluster.

    test_restore.py HOLDFAST HOLDFAST_SHIP BINDIR
"""

import json
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import unittest
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from pathlib import Path

import psycopg2
from servers import AS_OWNER, DEADLINE_S, Server, wait_until

ROOT = Path("/run/test")
HOME = ROOT / "backup/demo/a"
SOCKETS = Path("/run/holdfast/a")
CLUSTER = f"""cluster: demo
networks:
  public: {{subnet: 192.0.2.0/24}}
nodes:
  db1: {{public: 192.0.2.1}}
shipping: {{folder: {ROOT}/backup}}
instances:
  a:
    engine: {{type: postgresql, data: /srv/a/data, bindir: BINDIR}}
    disks: [{{device: /dev/disk/by-id/wwn-0x6001405a11ce0001, type: ext4, mount: /srv/a}}]
    address: 192.0.2.10
    ship: folder
"""


class Primary(Server):
    def connect(self):
        connection = psycopg2.connect(host=str(SOCKETS), user="postgres")
        connection.autocommit = True
        return closing(connection)

    def sql(self, *statements):
        with self.connect() as connection:
            cursor = connection.cursor()
            for statement in statements:
                cursor.execute(statement)
            return cursor.fetchone()[0] if cursor.description and cursor.rowcount else None


class Case(unittest.TestCase):
    def setUp(self):
        for path in (ROOT / "backup", ROOT / "space", ROOT / "primary", SOCKETS):
            path.mkdir(parents=True)
            shutil.chown(path, "postgres")
        self.addCleanup(subprocess.run, ["rm", "-rf", ROOT, SOCKETS], check=True)
        (ROOT / "cluster.yaml").write_text(CLUSTER.replace("BINDIR", str(BINDIR)))
        self.data = ROOT / "primary/data"
        subprocess.run(["cp", "-a", "/run/pristine", self.data], check=True)
        self.order = {"name": "a", "serves": "a", "type": "postgresql", "user": "postgres", "way": "folder",
                      "folder": f"{ROOT}/backup", "cluster_home": str(HOME.parent), "home": str(HOME), "port": 5432,
                      "data": str(self.data), "bindir": str(BINDIR), "keep_ms": 10**9, "base_ms": 10**9,
                      "command": f"/run/holdfast-ship put {ROOT}/backup {HOME} %p"}
        self.server = Primary(BINDIR, self.data, unix_socket_directories=SOCKETS, archive_mode="on",
                              archive_command=self.order["command"], max_replication_slots=24)
        if int((self.data / "PG_VERSION").read_text()) >= 18:
            self.server.settings["max_active_replication_origins"] = 24
        self.addCleanup(self.server.stop)
        self.server.start()
        self.sql = self.server.sql
        self.sql("CREATE TABLE t (n int)")

    def job(self, word, **more):
        done = subprocess.run(["/run/holdfast-ship", word], input=json.dumps({**self.order, **more}) + "\n",
                              capture_output=True, text=True, timeout=DEADLINE_S, check=False)
        self.assertEqual(done.returncode, 0, done)
        return json.loads(done.stdout.splitlines()[-1])

    def back_up(self):
        self.job("tidy", request={"now": True})

    def now(self):
        """A time after all earlier statements and before all later ones."""
        time = self.sql("SELECT (date_trunc('milliseconds', clock_timestamp()) + '1ms')::text")
        wait_until(lambda: self.sql(f"SELECT clock_timestamp() > '{time}'"), "the millisecond has passed")
        return time

    def mark(self, name, lsn):
        """A restore point before the record at `lsn`."""
        cut = json.loads((max((HOME / "base").iterdir()) / "holdfast.json").read_text())
        cut.update(type="postgresql", user="postgres", way="folder", at=lsn, file=self.job("flush")["file"],
                   position=int(self.sql(f"SELECT '{lsn}'::pg_lsn - '0/0'")), fingerprint="")
        (HOME.parent / "holdfast.marks").mkdir(exist_ok=True)
        (HOME.parent / f"holdfast.marks/{name}.json").write_text(
            json.dumps({"name": name, "time_ms": cut["time_ms"], "instances": {"a": cut}}))
        return name

    def commit_of(self, statement):
        """Runs the statement, and returns the position of its commit record."""
        start = self.sql("SELECT pg_current_wal_insert_lsn()")
        self.sql(statement)
        dump = subprocess.run([BINDIR / "pg_waldump", "-p", self.data / "pg_wal", "-s", start, "-r", "Transaction"],
                              capture_output=True, text=True, check=False).stdout
        return re.search(r"lsn: (\S+), .*desc: COMMIT", dump)[1]

    def attempt(self, target, *queries):
        into = Path(tempfile.mkdtemp(dir=ROOT))
        into.chmod(0o755)
        self.restored = into / "a/data"
        done = subprocess.run([HOLDFAST, "restore", "--json", "--file", ROOT / "cluster.yaml", "--to", target,
                               "--into", into, *(f"--query={query}" for query in queries)],
                              capture_output=True, text=True, timeout=DEADLINE_S, check=False)
        self.assertIn("instances", done.stdout, done)
        return done.returncode, json.loads(done.stdout)["instances"][0]

    def expect(self, target, values, warnings=()):
        """values: the first value of each query."""
        code, report = self.attempt(target, *values)
        self.assertEqual(code, 0, report)
        self.assertEqual([answer["rows"][0][0] for answer in report["answers"]], list(values.values()))
        self.assertEqual([one["code"] for one in report["warnings"] if one["code"] != "log-unverified"],
                         list(warnings))
        return report

    @contextmanager
    def dropping(self, database):
        """DROP DATABASE has marked the database as invalid, and waits for its checkpoint."""
        pid = self.sql("SELECT pid FROM pg_stat_activity WHERE backend_type = 'checkpointer'")
        os.kill(pid, signal.SIGSTOP)
        with ThreadPoolExecutor() as pool:
            drop = pool.submit(self.sql, f"DROP DATABASE {database}")
            try:
                yield wait_until(lambda: self.sql("SELECT pid FROM pg_stat_activity WHERE wait_event = "
                                                  "'CheckpointStart'"), "DROP DATABASE waits"), drop
            finally:
                os.kill(pid, signal.SIGCONT)


ROWS = "SELECT count(*) FROM t"
SHOP = "a/shop:SELECT current_database()"
DATABASES = "SELECT count(*) FROM pg_database WHERE datname = 'shop'"


class Exact(Case):
    def test_changes_without_a_commit_are_left_out(self):
        self.sql("CREATE DATABASE shop", "CREATE SEQUENCE s", f"CREATE TABLESPACE space LOCATION '{ROOT}/space'",
                 "SELECT pg_replication_origin_create('o')")
        self.back_up()
        self.sql("INSERT INTO t VALUES (1)")
        cases = []
        for statements, query, value in (
                (["SELECT setval('s', 500)"], "SELECT last_value FROM s", "1"),
                (["SELECT pg_replication_origin_advance('o', '5/5')", "CREATE TABLE u ()"],
                 "SELECT count(*) FROM pg_replication_origin_status", "0"),
                (["BEGIN", "INSERT INTO t VALUES (2)", "PREPARE TRANSACTION 'p'"],
                 "SELECT count(*) FROM pg_prepared_xacts", "0"),
                (["ROLLBACK PREPARED 'p'"], "SELECT count(*) FROM pg_prepared_xacts", "1"),
                (["ALTER DATABASE shop SET TABLESPACE space"],
                 "SELECT count(*) FROM pg_tablespace s, pg_tablespace_databases(s.oid) WHERE spcname = 'space'", "0"),
                (["DROP DATABASE shop"], SHOP, "shop"),
                (["DROP TABLESPACE space"],
                 "SELECT count(*) FROM pg_ls_dir('pg_tblspc')", "1")):
            cases.append((self.now(), query, value))
            self.sql(*statements)
        self.job("flush")
        for target, query, value in cases:
            with self.subTest(query=query, value=value):
                self.expect(target, {query: value, ROWS: "1"})

    def test_a_moved_database_leaves_no_files(self):
        self.sql("CREATE DATABASE shop", f"CREATE TABLESPACE space LOCATION '{ROOT}/space'")
        self.back_up()
        self.sql("ALTER DATABASE shop SET TABLESPACE space")
        target = self.now()
        self.job("flush")
        self.expect(target, {SHOP: "shop", "SELECT count(*) FROM pg_ls_dir('base') d, pg_database "
                                           "WHERE datname = 'shop' AND d = oid::text": "0"})

    def test_targets_during_drop_database(self):
        self.sql("CREATE DATABASE shop")
        self.back_up()
        before = self.now()
        with self.dropping("shop"):
            file = self.sql("SELECT pg_walfile_name(pg_switch_wal())")
            wait_until((HOME / "log/.checksums" / file).exists, "the segment is archived")
            with self.subTest("the archive ends during the statement"):
                self.expect("latest", {SHOP: "shop"})
            self.sql("INSERT INTO t VALUES (1)")
            during = self.now()
            mark = self.mark("during", self.sql("SELECT pg_current_wal_insert_lsn()"))
        self.job("flush")
        for target, rows, warnings in ((before, "0", []), (during, "1", ["drop-running"]),
                                       (mark, "1", ["drop-running"])):
            with self.subTest(target):
                self.expect(target, {SHOP: "shop", ROWS: rows}, warnings)
        self.expect("latest", {DATABASES: "0", ROWS: "1"})

    def test_a_drop_that_removed_its_files_is_completed(self):
        self.sql("CREATE DATABASE shop", f"CREATE TABLESPACE space LOCATION '{ROOT}/space'")
        self.back_up()
        self.expect(self.mark("database", self.commit_of("DROP DATABASE shop")), {DATABASES: "0"}, ["drop-running"])
        self.expect(self.mark("tablespace", self.commit_of("DROP TABLESPACE space")),
                    {"SELECT count(*) FROM pg_tablespace": "2"}, ["drop-running"])

    def test_a_database_that_is_invalid_in_the_backup_stays_invalid(self):
        self.sql("CREATE DATABASE shop", "VACUUM FULL pg_database")
        with self.dropping("shop") as (pid, drop):
            self.sql(f"SELECT pg_cancel_backend({pid})")
            self.assertIsNotNone(drop.exception(DEADLINE_S))
        self.back_up()
        self.job("flush")
        self.expect("latest", {"SELECT datconnlimit FROM pg_database WHERE datname = 'shop'": "-2"})

    def test_recovery_must_end_at_the_target(self):
        self.back_up()
        inside = self.sql(f"SELECT '{self.commit_of('INSERT INTO t VALUES (1)')}'::pg_lsn + 8")
        code, report = self.attempt(self.mark("inside", inside))
        self.assertEqual(code, 1, report)
        self.assertIn(f"instead of {inside}", report["fault"])


class Limits(Case):
    def test_many_replication_origins(self):
        self.back_up()
        self.sql("SELECT pg_replication_origin_create('o' || n) FROM generate_series(1, 11) n",
                 "SELECT pg_replication_origin_advance(roname, '5/5') FROM pg_replication_origin",
                 "INSERT INTO t VALUES (1)")
        self.job("flush")
        self.expect("latest", {"SELECT count(*) FROM pg_replication_origin_status": "11"})

    def test_limit_raised_after_the_backup(self):
        self.back_up()
        self.server.stop(signal.SIGINT)
        self.server.settings["max_prepared_transactions"] = 8
        self.server.start()
        for number in range(8):
            self.sql("BEGIN", f"PREPARE TRANSACTION 'p{number}'")
        lsn = self.sql("SELECT pg_current_wal_insert_lsn()")
        code, report = self.attempt(self.mark("with-old-limit", lsn))
        with self.subTest("the error has the server's reason"):
            self.assertEqual(code, 1, report)
            self.assertIn("FATAL:  maximum number of prepared transactions reached", report["fault"])
        self.expect("latest", {"SELECT count(*) FROM pg_prepared_xacts": "8"})


class Configuration(Case):
    def files(self):
        return ((b"md5 # caf\xe9" in (self.restored / "pg_hba.conf").read_bytes()),
                ("work_mem" in (self.restored / "postgresql.auto.conf").read_text()),
                (self.restored / "conf.d/old.conf").exists())

    def test_changes_since_the_base_backup(self):
        subprocess.run(["sh", "-c", "mkdir conf.d && touch conf.d/old.conf"], cwd=self.data, check=True, **AS_OWNER)
        self.back_up()
        self.job("look")
        before = self.now()
        self.job("flush")
        self.sql("ALTER SYSTEM SET work_mem = '7MB'")
        (self.data / "conf.d/old.conf").unlink()
        with open(self.data / "pg_hba.conf", "ab") as rules:
            rules.write(b"host all all 192.0.2.0/24 md5 # caf\xe9\n")
        self.job("look")
        self.job("look")
        self.expect("latest", {})
        self.assertEqual(self.files(), (True, True, False))
        versions = sorted((HOME / "config").iterdir())
        self.assertEqual([path.stat().st_mode & 0o777 for path in (*versions, self.restored / "pg_hba.conf")],
                         [0o600] * 3)
        self.expect(before, {})
        self.assertEqual(self.files(), (False, False, True))

        versions[-1].write_text("{")
        self.expect("latest", {}, ["config-outdated"])
        self.back_up()
        self.job("flush")
        self.job("tidy", keep_ms=1)
        self.assertEqual([path for path in versions if path.exists()], [])


class Verification(Case):
    def test_damaged_wal_is_found_without_pg_waldump(self):
        self.back_up()
        self.sql("INSERT INTO t SELECT generate_series(1, 40000)",
                 "SELECT pg_logical_emit_message(true, 'spans segments', repeat('x', 2500000))")
        self.job("flush")
        self.order["bindir"] = str(tempfile.mkdtemp(dir=ROOT))
        os.chmod(self.order["bindir"], 0o755)
        for program in set(BINDIR.iterdir()) - {BINDIR / "pg_waldump"}:
            Path(self.order["bindir"], program.name).symlink_to(program)
        self.assertEqual(self.job("tidy")["damaged"], [])
        segments = sorted((HOME / "log").glob("0" * 7 + "1" + "?" * 16))[-5:-3]
        for segment, offset in zip(segments, (300000, 8192)):
            (HOME / "log/.checksums" / segment.name).unlink()
            with open(segment, "r+b") as file:
                file.seek(offset)
                file.write(b"\xff" * 64)
        self.assertEqual(sorted(one["file"] for one in self.job("tidy")["damaged"]), list(map(str, segments)))


if __name__ == "__main__":
    if os.geteuid() != 0 or not Path(sys.argv[3], "postgres").exists():
        print("needs root and PostgreSQL")
        sys.exit(77)
    if os.getpid() != 1:        # Leaves no process, mount or shared memory behind.
        os.execvp("unshare", ["unshare", "--mount-proc", "--net", "--ipc", "--pid", "--kill-child", sys.executable,
                              *sys.argv])
    HOLDFAST, SHIP, BINDIR = (Path(path).resolve() for path in sys.argv[1:4])
    subprocess.run(["mount", "-t", "tmpfs", "-o", "mode=755", "tmpfs", "/run"], check=True)
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)       # for the statistics collector of version 14
    shutil.copy(SHIP, "/run/holdfast-ship")
    subprocess.run(["install", "-d", "-o", "postgres", "/run/pristine"], check=True)
    Server(BINDIR, None).run("initdb", "--no-sync", "--auth=trust", "--wal-segsize=1", "--locale=C", "/run/pristine")
    unittest.main(argv=sys.argv[:1] + sys.argv[4:])
