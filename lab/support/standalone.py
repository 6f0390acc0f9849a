"""One database server whose backup jobs run without a cluster, in namespaces of its own."""

from __future__ import annotations

import json
import os
import shutil
import signal
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any, TypeVar

T = TypeVar("T")
DEADLINE_S = 120
SHIP = Path("/run/holdfast-ship")
SOCKETS = Path("/run/holdfast/a")
ORDER_KEYS = {"encryption_key": "key"}


def isolate(ship: Path) -> None:
    """Continues this program in namespaces that leave no process, mount or port behind."""
    if os.getpid() != 1:
        os.execvp("unshare", ["unshare", "--mount-proc", "--net", "--ipc", "--pid", "--kill-child", sys.executable,
                              *sys.argv])
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    subprocess.run(["mount", "-t", "tmpfs", "-o", "mode=755", "tmpfs", "/run"], check=True)
    shutil.copy(ship, SHIP)


def wait_until(condition: Callable[[], T], what: str) -> T:
    end = time.monotonic() + DEADLINE_S
    while not (result := condition()):
        if time.monotonic() > end:
            raise AssertionError(f"timed out: {what}")
        time.sleep(0.02)
    return result


class Standalone:
    """The instance `a` of the cluster `demo`. `shipping` has the keys of cluster.yaml."""

    kind = ""
    user = ""
    port = 0

    def __init__(self, root: Path, holdfast: Path, shipping: dict[str, str]) -> None:
        self.root, self.holdfast, self.shipping = root, holdfast, shipping
        self.data = root / "server/data"
        self.process: subprocess.Popen[bytes] | None = None
        self.extra: dict[str, Any] = {"encoded": True, "authenticated": True, "cluster_id": "1",
                                      "address": "192.0.2.1"}
        self.restores = 0
        for path in (self.data.parent, SOCKETS):
            path.mkdir(parents=True, exist_ok=True)
            shutil.chown(path, self.user)

    @property
    def home(self) -> str:
        return f"{self.shipping['folder']}/demo/a"

    @property
    def command(self) -> str:
        return f"{SHIP} put {self.shipping['folder']} {self.home} %p"

    def run(self, *argv: str | Path, check: bool = True) -> subprocess.CompletedProcess[str]:
        """As the server's user."""
        done = subprocess.run(argv, cwd="/", user=self.user, group=self.user, extra_groups=[], capture_output=True,
                              env={**os.environ, "USER": self.user, "LOGNAME": self.user}, text=True,
                              timeout=DEADLINE_S, check=False)
        assert not check or done.returncode == 0, done
        return done

    def launch(self, *argv: str | Path) -> None:
        with open(self.root / "server.log", "ab") as log:
            self.process = subprocess.Popen(argv, cwd="/", user=self.user, group=self.user, extra_groups=[],
                                            stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        wait_until(lambda: self.run(*self.client("SELECT 1"), check=False).returncode == 0, "the server starts")

    def stop(self) -> None:
        if self.process:
            self.process.send_signal(signal.SIGQUIT if self.kind == "postgresql" else signal.SIGKILL)
            self.process.wait(DEADLINE_S)

    def client(self, statement: str) -> list[str]:
        raise NotImplementedError

    def sql(self, *statements: str) -> str:
        return [self.run(*self.client(statement)).stdout.strip() for statement in statements][-1]

    def order(self, **more: Any) -> dict[str, Any]:
        return {"name": "a", "serves": "a", "type": self.kind, "user": self.user, "way": "folder", "port": self.port,
                "cluster_home": self.home.rpartition("/")[0], "home": self.home, "data": str(self.data),
                "keep_ms": 10**9, "base_ms": 10**9, "command": self.command,
                **{ORDER_KEYS.get(key, key): value for key, value in self.shipping.items()}, **self.extra, **more}

    def attempt(self, word: str, **more: Any) -> Any:
        """The last line of a job of holdfast-ship."""
        done = subprocess.run([SHIP, word], input=json.dumps(self.order(**more)) + "\n", capture_output=True,
                              text=True, timeout=DEADLINE_S, check=False)
        assert done.stdout, done
        return json.loads(done.stdout.splitlines()[-1])

    def job(self, word: str, **more: Any) -> Any:
        result = self.attempt(word, **more)
        assert "fault" not in result, (word, result)
        return result

    def back_up(self, **more: Any) -> None:
        self.job("tidy", request={"now": True}, **more)
        self.job("flush", **more)

    def cli(self, *argv: str | Path) -> subprocess.CompletedProcess[str]:
        file = self.root / "cluster.yaml"
        file.write_text(f"""cluster: demo
networks: {{public: {{subnet: 192.0.2.0/24}}}}
nodes: {{db1: {{public: 192.0.2.1}}}}
shipping: {json.dumps(self.shipping)}
instances:
  a:
    engine: {{type: {self.kind}, user: {self.user}, data: /srv/a/data}}
    disks: [{{device: /dev/disk/by-id/wwn-0x6001405a11ce0001, type: ext4, mount: /srv/a}}]
    address: 192.0.2.10
    ship: folder
""")
        return subprocess.run([self.holdfast, *argv, "--file", file], capture_output=True, text=True,
                              timeout=DEADLINE_S, check=False)

    def restore(self, target: str, *more: str) -> subprocess.CompletedProcess[str]:
        self.restores += 1
        return self.cli("restore", "--json", "--to", target, "--into", self.root / f"r{self.restores}", *more)


class Postgres(Standalone):
    kind, user, port = "postgresql", "postgres", 5432
    bindir = Path("/usr/lib/postgresql/15/bin")

    def create(self, *options: str) -> None:
        self.extra["bindir"] = str(self.bindir)
        self.run(self.bindir / "initdb", "--no-sync", "--auth=trust", "--locale=C", *options, self.data)

    def start(self, **settings: str) -> None:
        settings = {"listen_addresses": "", "unix_socket_directories": str(SOCKETS), "fsync": "off",
                    "archive_mode": "on", "archive_command": self.command, **settings}
        self.launch(self.bindir / "postgres", "-D", self.data, *(f"--{key}={value}" for key, value in settings.items()))

    def client(self, statement: str) -> list[str]:
        return [str(self.bindir / "psql"), "-qAtX", "-h", str(SOCKETS), "-c", statement]


class MariaDB(Standalone):
    kind, user, port = "mariadb", "postgres", 3306      # The packages for the tests create no user mysql.

    def create(self) -> None:
        self.run("mariadb-install-db", "--no-defaults", f"--datadir={self.data}", "--skip-test-db",
                 f"--auth-root-socket-user={self.user}", "--innodb-log-file-size=8M")

    def start(self) -> None:
        self.launch("/usr/sbin/mariadbd", "--no-defaults", f"--datadir={self.data}", "--skip-networking",
                    f"--socket={SOCKETS}/mariadb.sock", "--log-bin=binlog", "--binlog-format=row", "--server-id=1",
                    "--innodb-log-file-size=8M", "--innodb-flush-log-at-trx-commit=0")

    def client(self, statement: str) -> list[str]:
        return ["mariadb", "--no-defaults", "-NB", "-u", self.user, "-S", f"{SOCKETS}/mariadb.sock", "-e", statement]
