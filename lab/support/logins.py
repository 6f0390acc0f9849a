"""Checks of `holdfast create --database` for the instance `orders`, which is described in cluster.YAML on the node."""

import json
from typing import Any

from . import database
from .cluster import YAML
from .replicated import ADDRESS, DEADLINE_S
from .world import World, expect

DATABASE, USER = "My_shop`;'\\\"é%", "o'Neil\\\"`; --"
PASSWORD = " pä'ss\\\"word\u00a0$1 "        # PostgreSQL's clients normalize the no-break space
OPTIONS = ("--database", DATABASE, "--user", USER)
FILES = "/var/lib/holdfast /var/log /run/holdfast /var/lib/postgresql /srv/orders"


class Logins:
    def __init__(self, world: World, engine: str, address: str = ADDRESS) -> None:
        self.world, self.engine, self.address = world, engine, address

    def attempt(self, node: str, *options: str, stdin: str = "") -> Any:
        return self.world.cluster.attempt(node, "create", "orders", YAML, *options, stdin=stdin, timeout=2 * DEADLINE_S)

    def create(self, node: str, *options: str, stdin: str = "") -> dict[str, Any]:
        done = self.attempt(node, "--json", *options, stdin=stdin)
        expect(done.rc == 0, f"create succeeds: {done}")
        return dict(json.loads(done.out))

    def _sql(self, user: str, password: str, name: str, statement: str) -> Any:
        argv = ([f"{database.BIN}/psql", "-XAtqw", "-h", self.address, "-U", user, "-c", statement]
                if self.engine == "postgresql" else
                ["mariadb", "--no-defaults", "--default-character-set=utf8mb4", "-N", "-h", self.address,
                 "-u", user, "-D", name, "-e", statement])
        env = {"PATH": "/usr/sbin:/usr/bin:/bin", "PGDATABASE": name, "PGPASSWORD": password, "MYSQL_PWD": password}
        return self.world.lab.client_run(argv, env=env, capture_output=True, text=True, timeout=DEADLINE_S)

    def expect_owner(self, password: str, user: str = USER, name: str = DATABASE) -> None:
        done = self._sql(user, password, name,
                         "CREATE TABLE t (s text); INSERT INTO t VALUES ('🦀'); SELECT s FROM t; DROP TABLE t")
        expect(done.returncode == 0 and done.stdout.strip() == "🦀", f"{user} can use {name}: {done}")
        expect(self._sql(user, password + "x", name, "SELECT 1").returncode != 0, "another password is refused")
        for node in self.world.cluster.members():
            found = self.world.lab[node].run(f"grep -rlFs -D skip -f - {FILES}", check=False, timeout=DEADLINE_S,
                                             stdin=password.encode()).out
            expect(not found, f"no file on {node} has the password: {found}")

    def expect_additions(self, node: str, password: str) -> None:
        """Repeats the command on an instance that was created with OPTIONS."""
        again = self.create(node, *OPTIONS)
        expect(not again["changed"] and again["password"] is None and not again["steps"], f"nothing changes: {again}")
        similar = ("--database", DATABASE.replace("_", "x"), "--user", "second", "--password-file", "-")
        planned = self.create(node, *similar, "--dry-run", stdin=PASSWORD)
        done = self.create(node, *similar, stdin=f"\ufeff{PASSWORD}\r\n")
        expect(planned["would_change"] and done["changed"] and done["steps"] == planned["steps"] and
               done["password"] is None, f"a dry run only lists the steps: {planned}, {done}")
        self.expect_owner(PASSWORD, "second", similar[1])
        expect(self._sql(USER, password, similar[1], "CREATE TABLE t (n int)").returncode != 0,
               "the first login cannot write to a database with a similar name")
        done = self.create(node, "--database", "more", "--user", USER)
        expect(done["changed"] and done["password"] is None, f"only the database is added: {done}")
        self.expect_owner(password, name="more")
        system = "postgres" if self.engine == "postgresql" else "mysql"
        expect(self.attempt(node, "--database", system, "--user", "third").rc == 1, "a system database is refused")
        expect("(shown only once): " in self.attempt(node, "--database", "third").out, "the refusal created no login")
