"""A running database server in Debian's layout, for `holdfast adopt`.

    original = Original(world, "postgresql").start()
    original.adopt(yaml)        # the file describes the instance `orders`

The database has the table `kept` (MariaDB and MySQL: `hf.kept`) with the value 1, and admits the lab's clients.
"""

import json
import re
from typing import Any

from . import database
from .cluster import YAML
from .marks import ID
from .replicated import DEADLINE_S, TRUST
from .world import World, wait_until

HOME = "/var/lib/original"
OPTIONS = "/etc/mysql/conf.d/original.cnf"
MYSQL_OPTIONS = "/etc/original.cnf"
CLUSTER = f"{database.VERSION} original"
CONFIG = f"/etc/postgresql/{database.VERSION}/original"


def add_mariadb_user(world: World) -> None:
    for node in world.lab.nodes:
        node.run(f"getent passwd mysql || {{ groupadd -g {ID} mysql && useradd -u {ID} -g mysql -M mysql; }}")


class Original:
    """MySQL needs `bindir`. It has its own option file, because those in /etc/mysql are MariaDB's."""

    def __init__(self, world: World, engine: str, node: str = "db1", home: str = HOME, bindir: str = "") -> None:
        self.world, self.engine, self.node, self.home = world, engine, node, home
        self.data = f"{home}/data"
        self.options = MYSQL_OPTIONS if engine == "mysql" else OPTIONS
        self.server = f"{bindir}/mysqld --defaults-file={MYSQL_OPTIONS}" if engine == "mysql" else "mariadbd"

    def _run(self, command: str | list[str], check: bool = True) -> Any:
        return self.world.in_node(self.node, command, check=check, timeout=DEADLINE_S)

    def start(self, tablespace: bool = False, more: str = "") -> "Original":
        """PostgreSQL gets a separate WAL directory. The others get a binary log directory, and `more` options."""
        if self.engine == "postgresql":
            self._run(f"""set -e
                install -d -o postgres {self.home} {self.home}/space
                pg_createcluster {CLUSTER} -p 5444 -d {self.data} -- --no-sync --waldir={self.home}/wal
                echo '{TRUST}' >> {CONFIG}/pg_hba.conf
                printf 'work_mem = 77kB\\nshared_buffers = 16MB\\n' > {CONFIG}/conf.d/local.conf""")
        else:
            add_mariadb_user(self.world)
            own, install = (("innodb_redo_log_capacity = 8M", f"{self.server} --initialize-insecure")
                            if self.engine == "mysql" else
                            ("innodb_log_file_size = 8M", "mariadb-install-db --skip-test-db"))
            options = (
                f"[mysqld]\nuser = mysql\ndatadir = {self.data}\nsocket = {self.home}/socket\nskip-networking\n"
                f"pid-file = {self.home}/pid\nlog-bin = {self.home}/bin\nskip-name-resolve\nmax-connections = 77\n"
                f"innodb_buffer_pool_size = 16M\n{own}\n")
            lasting = "".join(re.findall(r"(?m)^(?:lower_case_table_names|innodb_page_size).*\n", more))
            self.world.lab[self.node].put(options + lasting, self.options, 0o644)      # no plugin is loaded yet
            self._run(f"install -d -o mysql {self.home} && {install}")
            self.world.lab[self.node].put(options + more, self.options, 0o644)
        assert self.try_start(), "the original server starts"
        if self.engine != "postgresql":
            login = "" if more else "CREATE USER app; GRANT ALL ON hf.* TO app;"      # a policy may want a password
            self.sql(f"CREATE DATABASE hf; {login} CREATE TABLE hf.kept (n INT PRIMARY KEY); "
                     "INSERT INTO hf.kept VALUES (1)")
        else:
            if tablespace:
                self.sql(f"CREATE TABLESPACE space LOCATION '{self.home}/space'")
            self.sql(f"CREATE TABLE kept {'TABLESPACE space' if tablespace else ''} AS SELECT 1 AS n")
        return self

    def try_start(self) -> bool:
        if self.engine == "postgresql":
            self._run(f"pg_ctlcluster --skip-systemctl-redirect {CLUSTER} start", check=False)
        else:
            ended = f"{self.home}/ended"
            self._run(f"rm -f {ended}; setsid -f sh -c '{self.server}; touch {ended}' "
                      f"</dev/null >{self.home}/log 2>&1")
            wait_until(lambda: self.serves() or self._run(f"ls {ended}", check=False).out, DEADLINE_S,
                       "the original server starts or exits")
        return self.serves()

    def sql(self, statement: str, check: bool = True) -> str:
        client = (["runuser", "-u", "postgres", "--", "psql", "-XAt", "-p", "5444", "-c"] if self.engine == "postgresql"
                  else ["mariadb", "--no-defaults", "-N", f"--socket={self.home}/socket", "-e"])
        return str(self._run([*client, statement], check).out).strip()

    def serves(self) -> bool:
        return self.sql("SELECT 1", check=False) == "1"

    def adopt(self, yaml: str, *options: str, name: str = "orders") -> Any:
        """Returns the command's JSON output."""
        self.world.lab[self.node].put(yaml, YAML)
        if self.engine == "mysql":
            options += ("--config", self.options)
        return json.loads(self.world.cluster.run(self.node, "adopt", name, YAML, "--from", self.data, "--json",
                                                 *options, timeout=3 * DEADLINE_S))

    def remove(self) -> None:
        if self.serves():
            self._run(f"pg_ctlcluster --skip-systemctl-redirect {CLUSTER} stop" if self.engine == "postgresql"
                      else f"kill -KILL $(cat {self.home}/pid)")
            if self.engine != "postgresql":
                wait_until(lambda: self._run(f"ls {self.home}/ended", check=False).out, DEADLINE_S,
                           "the original server has ended")
        self._run(f"rm -rf {HOME} {CONFIG} {self.options}")
