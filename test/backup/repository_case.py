"""The server, the repository and the assertions that the tests of test_repository.py share."""

import hmac
import json
import os
import re
import shutil
import socket
import subprocess
import sys
import time
import unittest
from contextlib import contextmanager, suppress
from datetime import datetime, timezone
from pathlib import Path

SOURCE = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(SOURCE / "lab"))
from support.standalone import Postgres, wait_until  # noqa: E402

ROOT = Path("/run/test")
STORE = ROOT / "store"
HOME = STORE / "demo/a"
KEY = ROOT / "backup.key"
SECRET = "a-row-that-nobody-may-read"
COUNT = "SELECT count(*) FROM d.t"


def new_key():
    return subprocess.run(["age-keygen"], capture_output=True, text=True, check=True).stdout


def tag(path, text="", scope=None):
    """Computes a tag with the last key, as docs/reference/files.md defines it."""
    name = path.relative_to(STORE)
    secret = re.findall(r"AGE-SECRET-KEY-\w+", KEY.read_text())[-1]
    key = hmac.digest(secret.encode(), f"holdfast\n{scope or '/'.join(name.parts[:2])}".encode(), "sha256").hex()
    return hmac.digest(key.encode(), f"{name}\n{text}".encode(), "sha256").hex()[:32]


def tagged(path, **options):
    """The path of a log file with its tag renewed."""
    head, tail = re.split(r"(?<=_)[0-9a-f]{32}(?=-)", path.name)
    return path.with_name(head + tag(path.with_name(head + tail), **options) + tail)


def write_signed(path, document):
    document = {name: value for name, value in document.items() if name != "mac"}
    key = re.findall(r"age1(.{8})", KEY.read_text())[-1]
    path.write_text(json.dumps({"mac": f"{key}:{tag(path, json.dumps(document, indent=1))}", **document}, indent=1))


def flip(path):
    """Changes one byte, a second after the last listing at the earliest."""
    data = bytearray(path.read_bytes())
    data[len(data) // 2] ^= 1
    path.write_bytes(data)
    os.utime(path, (time.time() + 2,) * 2)


class Case(unittest.TestCase):
    engine = Postgres
    remote = True
    holdfast = None     # the program; set before the tests run

    def setUp(self):
        STORE.mkdir(parents=True)
        self.addCleanup(subprocess.run, ["rm", "-rf", ROOT, "/run/holdfast"], check=True)
        KEY.write_text(new_key())
        KEY.chmod(0o600)
        shipping = {**self.repository(), "encryption_key": str(KEY)}
        self.db = self.engine(ROOT, self.holdfast, shipping)
        self.addCleanup(self.db.stop)
        self.sql, self.job = self.db.sql, self.db.job
        self.db.create(*["--wal-segsize=1"] * (self.engine is Postgres))
        self.db.start()
        self.sql("CREATE SCHEMA d", "CREATE TABLE d.t (s text)")

    def repository(self):
        """Starts the store, and returns its keys for cluster.yaml."""
        if not self.remote:
            return {"folder": str(STORE)}
        (ROOT / "rclone.conf").write_text("[far]\ntype = webdav\nurl = http://127.0.0.1:8080\n")
        (ROOT / "rclone.conf").chmod(0o600)
        self.serve()
        return {"folder": "far:store", "credentials": str(ROOT / "rclone.conf")}

    def serve(self):
        with open(ROOT / "store.log", "ab") as log:
            self.store = subprocess.Popen(["rclone", "--config=", "serve", "webdav", "--addr=127.0.0.1:8080", "-v",
                                           "--dir-cache-time=0", ROOT], stderr=log)
        self.addCleanup(self.store.wait)
        self.addCleanup(self.store.kill)

        def listens():
            with suppress(OSError), socket.create_connection(("127.0.0.1", 8080)):
                return True
        wait_until(listens, "the store starts")

    @contextmanager
    def downloads(self):
        """Yields a list that gets the names of the encoded files that were read."""
        start, names = (ROOT / "store.log").stat().st_size, []
        yield names
        names += re.findall(r"([^/ ]+\.zst\S*): GET", (ROOT / "store.log").read_text()[start:])

    def insert(self):
        self.sql(f"INSERT INTO d.t VALUES ('{SECRET}')")

    def now(self):
        """A whole second after all earlier statements and before all later ones."""
        second = int(time.time()) + 1
        wait_until(lambda: time.time() > second + 0.02, "the next second begins")
        return datetime.fromtimestamp(second, timezone.utc).isoformat(" ")

    def expect(self, target, value, query=COUNT, *more):
        done = self.db.restore(target, f"--query={query}", *more)
        self.assertEqual(done.returncode, 0, done)
        report = json.loads(done.stdout)["instances"][0]
        self.assertEqual((report["answers"][0]["rows"][0][0], report["warnings"]), (str(value), []))
        return report

    def refused(self, target, *words):
        done = self.db.restore(target)
        self.assertEqual(done.returncode, 1, done)
        for word in words:
            self.assertIn(word, done.stdout + done.stderr)

    def ranges(self):
        done = self.db.cli("backup", "--list", "--json")
        self.assertEqual(done.returncode, 0, done)
        return json.loads(done.stdout)["instances"][0]["ranges"]

    def bases(self):
        return sorted((HOME / "base").glob("*/base.*.zst*"))

    @contextmanager
    def other_cluster(self, after_restore=lambda: None, **order):
        """Stops the server, and meanwhile runs one on restored data, as another cluster."""
        self.assertEqual(self.db.restore("latest").returncode, 0)
        after_restore()
        data, extra = self.db.data, dict(self.db.extra)
        self.db.stop()
        self.db.data = ROOT / f"r{self.db.restores}/a/data"
        self.db.extra.update(order)
        if self.engine is Postgres:     # Holdfast does this when it starts the server.
            self.db.run("sh", "-c", f"cd {self.db.data}; touch $(ls pg_wal/*.history | tail -n 1 | "
                                    "sed 's,/,/archive_status/,').ready")
        self.db.start()
        yield
        self.db.stop()
        self.db.data, self.db.extra = data, extra
        self.db.start()

    def promote(self, before="true", mode="fast", look=True):
        """Starts a new PostgreSQL timeline."""
        self.db.run(Postgres.bindir / "pg_ctl", "stop", "-m", mode, "-D", self.db.data)
        self.db.stop()
        self.db.run("sh", "-c", f"cd {self.db.data}; touch standby.signal; {before}")
        self.db.start()
        self.sql("SELECT pg_promote()")
        if look:    # as the daemon does; otherwise the archiver waits 15 s for its settings
            self.db.attempt("look")

    def expect_no_takeover(self, words):
        owner = (HOME / "writers.json").read_text()
        self.assertIn(words, self.db.attempt("take-over", request={"confirmed": True})["fault"])
        self.assertEqual((HOME / "writers.json").read_text(), owner)

    def follow_manual(self, heading, **values):
        """Runs the commands below a heading of the guide, and returns the directory that they filled."""
        page = (SOURCE / "docs/how-to/restore.md").read_text()
        steps = [re.search(rf"## {part}\n.*?```sh\n(.*?)```", page, re.DOTALL)[1] for part in ("Download", heading)]
        work = ROOT / "manual"
        work.mkdir()
        for name in ("backup.key", "rclone.conf"):
            shutil.copy(ROOT / name, work)
        subprocess.run(["chown", "-R", self.db.user, work], check=True)
        settings = "".join(f"{name}='{value}'; " for name, value in values.items())
        self.db.run("bash", "-eo", "pipefail", "-c",
                    f"cd {work}; export RCLONE_CONFIG=rclone.conf PATH={Postgres.bindir}:/usr/sbin:$PATH; "
                    f"REPO=far:store/demo/a; {settings}{''.join(steps)}")
        return work
