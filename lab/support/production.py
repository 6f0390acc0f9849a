"""The cluster of docs/tutorial/replicated-cluster.md: its services outside the nodes, and checks of the result.

    with production(world) as site:
        ...                                 # build the cluster with site.own instead of the page's examples
        site.expect_ready(password, key)
        world.lab.power_off("db1")
        site.expect_failover("db1")
"""

import json
import re
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from . import REPOSITORY, bucket, database, transcript, web
from .replicated import DATA, Replicated
from .world import World, expect, wait_until

PAGE = REPOSITORY / "docs/tutorial/replicated-cluster.md"
FAILOVER = "power off db1"
HOST = "10.77.9.1"
AUTHORITY = "/etc/holdfast/ca.crt"
ROW = "a row that must stay secret"
DEADLINE_S = 300


def short_version(text: str) -> str:
    """The page without what it tells a reader with no bucket to omit. Line numbers stay the same."""
    def blank(found: re.Match[str]) -> str:
        return "\n" * found.group().count("\n")
    skipped = re.search(r"skip steps (\d) and (\d)", text)
    assert skipped
    text = re.sub(rf"^## [{''.join(skipped.groups())}]\. .*?(?=^## )", blank, text, flags=re.MULTILINE | re.DOTALL)
    return re.sub(r"^.* # production$", "", text, flags=re.MULTILINE)


def count_commands(text: str) -> int:
    """The different commands before the failover. Those that differ only in a node's name and address count once."""
    steps = transcript.steps(text)
    return len({re.sub(r"\bdb\d\b|10\.77\.0\.1\d\b", "NODE", step.text)
                for step in steps[:steps.index(FAILOVER)] if isinstance(step, transcript.Command)})


class Site:
    def __init__(self, world: World, store: bucket.Bucket, folder: Path) -> None:
        self.world, self.bucket, self.folder = world, store, folder
        self.orders = Replicated(world)
        self.own = {"AKIAIOSFODNN7EXAMPLE": bucket.ACCESS_KEY, "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY": store.secret,
                    "s3://backups/holdfast": bucket.URL, "https://s3.example.com:9000": f"http://{bucket.ADDRESS}",
                    "https://chat.example.org": f"http://{HOST}:{(folder / 'port').read_text()}"}
        self.string = self.password = ""
        self.alerts_before = 0

    def document(self, name: str) -> str:
        """The contents of a file that the page writes, with this site's values."""
        found = re.search(rf"{re.escape(name)} <<'END'\n(.*?)^END$", PAGE.read_text(encoding="utf-8"),
                          re.MULTILINE | re.DOTALL)
        assert found
        text = found.group(1)
        for example, value in self.own.items():
            text = text.replace(example, value)
        return text

    def alerts(self) -> list[dict[str, Any]]:
        return [json.loads(line)["body"] for line in (self.folder / "taken").read_text().split("\n")[:-1]]

    def _application(self, statement: str, string: str = "") -> Any:
        """Connects from outside the cluster."""
        return self.world.lab.client_run(
            [f"{database.BIN}/psql", "-XAtqw", "-U", "app", "-d", string or self.string, "-c", statement],
            env={**bucket.ENVIRONMENT, "PGPASSWORD": self.password}, capture_output=True, text=True, timeout=DEADLINE_S)

    def _superuser(self, node: str, statement: str) -> str:
        return str(self.world.in_node(node, ["runuser", "-u", "postgres", "--", "psql", "-XAt", "-h",
                                             f"/run/holdfast/orders@{node}", "-c", statement],
                                      timeout=DEADLINE_S).out).strip()

    def _expect_verified_replication(self, primary: str, replicas: list[str]) -> None:
        found = self._superuser(primary, "SELECT ssl FROM pg_stat_replication JOIN pg_stat_ssl USING (pid) "
                                         "WHERE client_addr IS NOT NULL AND state = 'streaming'")
        expect(found.split() == ["t"] * len(replicas), f"every replica streams over TLS: {found}")
        for node in replicas:
            found = self._superuser(node, "SELECT conninfo FROM pg_stat_wal_receiver")
            expect("sslmode=verify-full" in found, f"{node} verifies the primary: {found}")

    def _expect_verified_clients(self) -> None:
        string = self.world.cluster.run("db2", "databases", "--libpq").strip()
        expect("sslmode=verify-full" in string and AUTHORITY in string, f"the string verifies the server: {string}")
        self.string = string.replace(AUTHORITY, str(self.folder / "ca.crt"))
        done = self._application(f"CREATE TABLE outside AS SELECT '{ROW}' AS note")
        expect(done.returncode == 0, f"the application commits: {done}")
        done = self._application("SELECT 1", self.string.replace("verify-full", "disable"))
        expect(done.returncode != 0 and "no encryption" in done.stderr, f"a client without TLS is rejected: {done}")

    def _expect_console(self, node: str) -> None:
        def fetch(*options: str) -> Any:
            return self.world.lab.client_run(["curl", "-sSf", "--noproxy", "*", "--max-time", "60", *options,
                                              f"https://{web.address(node)}:{web.PORT}/"],
                                             env=bucket.ENVIRONMENT, capture_output=True, text=True, timeout=DEADLINE_S)
        done = fetch("--cacert", str(self.folder / "ca.crt"))
        expect(done.returncode == 0 and "Holdfast" in done.stdout, f"{AUTHORITY} verifies the console: {done.stderr}")
        expect(fetch().returncode != 0, "the system's authorities do not")

    def _expect_encrypted_backups(self, primary: str) -> None:
        segment = self._superuser(primary, "SELECT pg_walfile_name(pg_switch_wal())")
        wait_until(lambda: any(name.startswith(segment) for name in self.bucket.names("orders/log")), DEADLINE_S,
                   "the WAL with the application's row is in the bucket")
        self.bucket.expect_encrypted(ROW)

    def expect_ready(self, password: str, key: str) -> None:
        nodes = self.world.cluster.members()
        self.password = password
        self.bucket.secrets = (self.bucket.secret, key, password)
        (self.folder / "ca.crt").write_text(self.world.in_node("db3", ["cat", AUTHORITY]).out)
        primary = self.orders.wait_healthy(deadline_s=DEADLINE_S)
        wait_until(lambda: "\nReady for production." in self.world.cluster.attempt(
            "db2", "validate", timeout=DEADLINE_S).out, DEADLINE_S, "validate finds the cluster ready")
        self._expect_verified_replication(primary, [node for node in nodes if node != primary])
        self._expect_verified_clients()
        self._expect_encrypted_backups(primary)
        for node in nodes:
            self._expect_console(node)
            self.bucket.expect_no_secret_in(node, f"/var/lib/holdfast /var/log /run/log {DATA}")
        found = [(alert["code"], alert["text"].partition("\n")[0]) for alert in self.alerts()]
        codes = [code for code, _ in found]
        self.alerts_before = len(found)
        print(f"  alerts: {found}", flush=True)     # an overloaded host causes real ones, such as a failed start
        expect(codes.count("test") == len(nodes), "each node has sent one test alert")
        expect(not {"shipping-fails", "backup-fails", "mark-failed"} & set(codes), "the backups raised no alert")

    def expect_failover(self, failed: str) -> None:
        """Call it while the former primary is off."""
        primary = self.orders.wait_healthy(1, but=failed, deadline_s=DEADLINE_S)
        done = self._application("INSERT INTO outside VALUES ('later'); TABLE outside")
        expect(done.stdout.splitlines() == [ROW, "later"], f"the application finds its row and commits: {done}")
        self._expect_verified_replication(primary, [n for n in self.world.cluster.members() if n != primary])
        wait_until(lambda: any(alert.get("promotions") for alert in self.alerts()[self.alerts_before:]), DEADLINE_S,
                   "an alert reports the promotion")


@contextmanager
def production(world: World) -> Iterator[Site]:
    """Runs an S3 server and a webhook. The nodes get nothing."""
    world.cluster.name = "prod"
    with bucket.Bucket(world, with_files=False) as store, tempfile.TemporaryDirectory(dir=world.folder) as name:
        folder = Path(name)
        (folder / "taken").touch()
        receiver = world.lab.client_popen([sys.executable, "-IS", REPOSITORY / "test/alerts/receiver.py", HOST, "0",
                                           folder], stdin=subprocess.DEVNULL)
        try:
            wait_until((folder / "port").exists, DEADLINE_S, "the webhook listens")
            yield Site(world, store, folder)
        finally:
            receiver.kill()
            receiver.wait()
