"""A replicated instance of any engine, seen by clients that verify its certificate."""

import subprocess
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from . import database
from .marks import ID, SETTINGS
from .replicated import ADDRESS, DATA, DEADLINE_S, Replicated
from .world import World, expect
from holdfast_lab import wait_until

PASSWORD = "correct-horse-battery-staple"
TABLE = "CREATE TABLE t (v text)"


class Secured(Replicated):
    """It has the login `app`, with the table `t` in the database `app`. `ca` is the file that its clients trust."""

    def __init__(self, world: World, engine: str) -> None:
        self.engine, self.is_postgresql = engine, engine == "postgresql"
        owners = "    owners: {possible: [db1, db2]}\n" if engine == "mariadb" else ""
        super().__init__(world, more=f"{owners}    failure: {{failovers: unlimited, restarts: unlimited}}\n")
        self.port = 5432 if self.is_postgresql else 3306
        self.ca = world.cluster.fetch_ca(world.folder)

    def yaml(self) -> str:
        return "quarantine: {failures: 0}\n" + super().yaml()       # Earlier scenarios have failed these nodes too.

    def configure(self, keys: str = "", top: str = "") -> str:
        """cluster.yaml with further keys of the instance, on lines of their own, and further top-level keys."""
        text = self.yaml() + "".join(f"    {line}\n" for line in keys.splitlines()) + top
        engine = f"type: {self.engine}, settings: {{{SETTINGS[self.engine]}}}"
        return text if self.is_postgresql else text.replace("type: postgresql", engine)

    def create(self, keys: str = "", top: str = "") -> "Secured":
        for node in self.lab.nodes if not self.is_postgresql else ():
            node.run(f"getent passwd mysql || {{ groupadd -g {ID} mysql && useradd -u {ID} -g mysql -M mysql; }}")
            node.run(f"install -d -o mysql -g mysql {DATA}")
        self.cluster.apply(self.configure(keys, top), "db1", "--no-wait", "--yes")
        primary = self.wait_healthy()
        for statement in ([f"CREATE USER app PASSWORD '{PASSWORD}'", "CREATE DATABASE app OWNER app"]
                          if self.is_postgresql else
                          [f"CREATE USER app IDENTIFIED BY '{PASSWORD}'; CREATE DATABASE app",
                           "GRANT ALL ON app.* TO app"]):
            self.admin(primary, statement)
        done = self.ask(TABLE, "plain" if "tls: off" in keys else "encrypted")
        expect(not done.returncode, f"the table is created: {done.stderr}")
        return self

    def admin(self, node: str, statement: str) -> str:
        """Runs a statement over a member's Unix socket."""
        home = f"/run/holdfast/orders@{node}"
        argv = (["runuser", "-u", "postgres", "--", f"{database.BIN}/psql", "-XAtq", "-h", home, "-c"]
                if self.is_postgresql else ["mariadb", "--no-defaults", "-N", f"-S{home}/{self.engine}.sock", "-e"])
        return str(self.lab[node].run([*argv, statement], timeout=DEADLINE_S).out.strip())

    def ask(self, statement: str, how: str = "verified", host: str = ADDRESS) -> "subprocess.CompletedProcess[str]":
        """Runs a statement as `app` on a new connection, which is "verified", "encrypted" or "plain"."""
        if self.is_postgresql:
            mode = {"verified": f"verify-full sslrootcert={self.ca}", "encrypted": "require", "plain": "disable"}[how]
            argv = [f"{database.BIN}/psql", "-XAtq", "-c", statement,
                    f"host={host} user=app password={PASSWORD} connect_timeout=20 sslmode={mode}"]
        else:
            options = {"verified": [f"--ssl-ca={self.ca}", "--ssl-verify-server-cert"], "encrypted": ["--ssl"],
                       "plain": ["--skip-ssl"]}[how]
            argv = ["mariadb", "--no-defaults", "-N", "-h", host, "-uapp", f"-p{PASSWORD}", *options, "app", "-e",
                    statement]
        done: subprocess.CompletedProcess[str] = self.lab.client_run(argv, capture_output=True, text=True,
                                                                     timeout=DEADLINE_S)
        return done

    def wait_served(self, how: str = "verified", served: bool = True) -> None:
        wait_until(lambda: (self.ask("SELECT 1", how).returncode == 0) == served, DEADLINE_S,
                   f"a {how} connection is {'served' if served else 'refused'}")

    def presented(self, node: str, what: str, port: int = 0) -> str:
        """What `openssl x509` prints about the certificate of a member, or of another port of its node."""
        starttls = [] if port else ["-starttls", "postgres" if self.is_postgresql else "mysql"]
        pem = self.lab.client_run(["openssl", "s_client", "-connect", f"{self.lab[node].address()}:{port or self.port}",
                                   *starttls], capture_output=True, text=True, input="", timeout=DEADLINE_S).stdout
        return subprocess.run(["openssl", "x509", "-noout", *what.split()], input=pem, capture_output=True, text=True,
                              check=False).stdout.strip()

    def verification(self) -> set[str]:
        """What the streaming replicas check of their primary: "full", "ca" or "nothing"; "plain" without TLS."""
        primary, found = self.wait_healthy(), set()
        for node in self.members().keys() - {primary}:
            if self.is_postgresql:
                shown = self.admin(node, "SELECT conninfo FROM pg_stat_wal_receiver")
                plain = self.admin(primary, "SELECT count(*) FROM pg_stat_replication JOIN pg_stat_ssl USING (pid) "
                                            f"WHERE NOT ssl AND client_addr = '{self.lab[node].address()}'") != "0"
                full, ca = "sslmode=verify-full" in shown, "sslmode=verify-ca" in shown
            else:
                shown = self.lab[node].run(f"mariadb --no-defaults -S /run/holdfast/orders@{node}/{self.engine}.sock "
                                           "-Ee 'SHOW REPLICA STATUS'").out
                plain, ca = "_SSL_Allowed: Yes" not in shown, "_SSL_CA_File: /" in shown
                full = ca and "Verify_Server_Cert: Yes" in shown
            found.add("plain" if plain else "full" if full else "ca" if ca else "nothing")
        return found

    def wait_verification(self, wanted: str) -> None:
        wait_until(lambda: self.verification() == {wanted}, DEADLINE_S, f"the replicas' verification is '{wanted}'")

    def warnings(self) -> dict[str, str]:
        return {one["code"]: one["text"] for one in self.cluster.status()["warnings"]}

    @contextmanager
    def load(self, how: str = "verified") -> Iterator[list[str]]:
        """Inserts rows, each on a new connection. None may fail. Yields the acknowledged values."""
        rows: list[str] = []
        errors: list[str] = []
        stop = threading.Event()

        def insert() -> None:
            while not stop.wait(0.1):
                value = f"load-{len(rows)}-{len(errors)}"
                done = self.ask(f"INSERT INTO t VALUES ('{value}')", how)
                (errors if done.returncode else rows).append(done.stderr if done.returncode else value)
        thread = threading.Thread(target=insert)
        thread.start()
        try:
            wait_until(lambda: rows or errors, DEADLINE_S, "the first row")
            yield rows
            count = len(rows)
            wait_until(lambda: len(rows) > count or errors, DEADLINE_S, "another row")
        finally:
            stop.set()
            thread.join()
        expect(not errors, f"no client gets an error, but {len(errors)} did: {errors[:1]}")


class Authority:
    """A company's certificate authority, in a directory of the host."""

    def __init__(self, directory: str) -> None:
        self.directory = Path(directory)
        self.file = self.directory / "company.crt"
        self._openssl("-keyout company.key -out company.crt -subj /CN=Company")

    def _openssl(self, arguments: str) -> None:
        subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", *arguments.split()],
                       cwd=self.directory, check=True, capture_output=True)

    def install(self, world: World, name: str, addresses: list[str], nodes: tuple[str, ...] = ("db1", "db2", "db3"),
                days_left: float = 365) -> None:
        """Puts a certificate with this common name, its key and the CA certificate into /etc/company on the nodes."""
        end = time.strftime("%Y%m%d%H%M%SZ", time.gmtime(time.time() + days_left * 86400))
        (self.directory / "index").write_text("")
        (self.directory / "ca.cnf").write_text(
            "[ca]\ndefault_ca = own\n[own]\ndatabase = index\nnew_certs_dir = .\nrand_serial = yes\n"
            "default_md = sha256\npolicy = any\nx509_extensions = names\n[any]\ncommonName = supplied\n"
            f"[names]\nsubjectAltName = {','.join(f'IP:{address}' for address in addresses)}\n")
        for command in (f"req -new -newkey rsa:2048 -nodes -keyout server.key -out server.csr -subj /CN={name}",
                        "ca -batch -config ca.cnf -cert company.crt -keyfile company.key -in server.csr "
                        f"-out server.crt -startdate 20200101000000Z -enddate {end}"):
            subprocess.run(["openssl", *command.split()], cwd=self.directory, check=True, capture_output=True)
        for node in nodes:
            world.lab[node].run("mkdir -p /etc/company")
            for file in ("server.key", "server.crt", "company.crt"):
                world.lab[node].put((self.directory / file).read_text(), f"/etc/company/{file}", 0o644)
