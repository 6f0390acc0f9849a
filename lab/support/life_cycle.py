"""Steps in the life of an archived database. Each runs the manual's commands under a writing client.

    life = LifeCycle(world, shipped, instance)
    life.adopt(yaml)                    # or use an online instance with `ship: folder` and the table `steps`
    life.live(add_replica, destroy)     # or single steps, such as life.drop_and_restore()
"""

import json
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from datetime import datetime, timezone
from pathlib import Path
from typing import Any

from . import database, manual
from .adoption import Original
from .marks import FOLDER, SERVED_S, TABLE, Instance, Shipped, Writers
from .world import expect, wait_until

NODE = "db3"
COMMAND_S = 600
REST_S = 0.2
NEW_VERSION = Path("/var/cache/holdfast-engines/postgresql-17-debian")
NODE_STATE = "/etc/holdfast/node* /etc/corosync/authkey /etc/corosync/*.conf /etc/corosync/*.pem /var/lib/holdfast/*"
EXAMPLE_TIME = "2026-12-28 14:03:07+01"


def next_second() -> str:
    """Waits for a new second, which is the resolution of a binary log, and returns it."""
    second = int(time.time()) + 1
    wait_until(lambda: time.time() > second + 0.05, SERVED_S, "the next second begins")
    return datetime.fromtimestamp(second, timezone.utc).isoformat(" ")


class LifeCycle:
    def __init__(self, world: Any, shipped: Shipped, instance: Instance) -> None:
        self.world, self.cluster, self.shipped, self.instance = world, world.cluster, shipped, instance
        self.name = instance.name

    def sql(self, statement: str) -> str:
        if self.instance.kind == "postgresql":
            return str(database.sql(self.world.lab, self.instance.address, statement, timeout=SERVED_S))
        argv = ["mariadb", "--no-defaults", "-NB", "-h", self.instance.address, "-u", "app", "hf", "-e", statement]
        done = self.world.lab.client_run(argv, capture_output=True, text=True, timeout=SERVED_S)
        expect(done.returncode == 0, f"{statement} succeeds: {done.stderr}")
        return str(done.stdout.strip())

    def holdfast(self, *argv: str) -> Any:
        return json.loads(self.cluster.run(NODE, *argv, "--json", timeout=COMMAND_S))

    def follow(self, page: str, heading: str, target: str = "", more: dict[str, str] | None = None) -> str:
        """Types the commands of a section, and confirms where they would ask. Returns their output."""
        names = {"msgbox": self.name, "upgrade main": f"upgrade {self.name}", "/prod/": "/demo/", EXAMPLE_TIME: target,
                 **(more or {})}
        output = ""
        for command in manual.commands(page, heading, names):
            asks = command.text.split()[1] in ("restore", "upgrade", "apply")
            done = self.world.in_node(NODE, command.text + " --yes" * asks, timeout=COMMAND_S)
            print(f"  # {command.text}\n{done.err}{done.out}", flush=True)
            output += done.err + done.out
        return output

    def rows(self) -> int:
        count, last = self.sql("SELECT concat(count(*), ' ', coalesce(max(s), 0)) FROM steps WHERE w = 0").split()
        expect(count == last, f"no row is missing: {count} rows up to number {last}")
        return int(count)

    @contextmanager
    def writing(self) -> Iterator[Writers]:
        writers = Writers(self.world.lab, (self.instance,), 1, REST_S)
        writers.acknowledged[0] = self.rows()
        with writers:
            writers.wait_more()
            yield writers

    def members(self) -> list[Any]:
        instances = (self.cluster.status(NODE) or {}).get("instances", [])
        return [member for one in instances for member in one.get("members") or [one]]

    def replicas(self) -> list[Any]:
        return [one for one in self.members() if (one.get("copy") or {}).get("role", "primary") != "primary"]

    def wait_healthy(self) -> None:
        wait_until(lambda: {one["phase"] for one in self.members()} == {"online"} and
                   all(one["copy"]["safe"] and one["copy"]["streams"] for one in self.replicas()),
                   SERVED_S, "all members are online and synchronized")
        self.shipped.wait_based()
        expect(not self.shipped.warnings("backup-other-database"), "all backups are of the same database")

    def adopt(self, yaml: str, *options: str) -> None:
        """A PostgreSQL database has its table `kept` in a tablespace."""
        original = Original(self.world, self.instance.kind, bindir=self.instance.bindir)
        try:
            original.start(tablespace=True).sql(TABLE if self.instance.kind == "postgresql" else f"USE hf; {TABLE}")
            original.adopt(yaml, "--yes", *options, name=self.name)
        finally:
            original.remove()
        self.wait_healthy()
        expect(self.sql("SELECT n FROM kept") == "1", "the adopted database has its row")

    def edit(self, script: str) -> None:
        self.world.in_node(NODE, ["env", f"EDITOR=sed -i '{script}'", "holdfast", "config", "edit", "--yes"],
                           timeout=COMMAND_S)

    def add_replica(self, commands: Callable[[], None]) -> None:
        count = len(self.replicas())
        with self.writing() as writers:
            commands()
            wait_until(lambda: len(self.replicas()) == count + 1, SERVED_S, "there is one more replica")
            self.wait_healthy()
            writers.wait_more()
        writers.expect_none_lost()

    def change_restart_setting(self) -> None:
        postgresql = self.instance.kind == "postgresql"
        name = "max_connections" if postgresql else "back_log"
        with self.writing() as writers:
            self.edit(f"s/settings: {{/&{name}: 111, /")
            expect(self.holdfast("restart", self.name, "--pending")["changed"], "the setting needs a restart")
            writers.wait_more()
        writers.expect_none_lost()
        expect(self.sql(f"SHOW {name}" if postgresql else f"SELECT @@{name}") == "111", "the setting is in effect")
        self.wait_healthy()

    def live(self, add_replica: Callable[[], None], destroy: Callable[[], None]) -> None:
        """All steps after `adopt`. The switchovers show that the replicas have the rows too."""
        self.add_replica(add_replica)
        self.change_restart_setting()
        self.switch_over()
        self.drop_and_restore()
        if self.instance.kind == "postgresql":
            self.upgrade()
        self.switch_over()
        self.holdfast("backup")
        self.lose_and_rebuild(destroy)
        expect(self.sql("SELECT n FROM kept") == "1", "the adopted row has survived every step")

    def commit(self, row: int) -> str:
        """Returns a time after the commit."""
        self.sql(f"INSERT INTO steps VALUES (0, {row})")
        return next_second()

    def interrupt_at(self, step: str, *argv: str) -> None:
        """Kills the command when it announces the step, and waits until the cluster has finished its work."""
        script = ("""sh -c 'echo $$; exec holdfast "$@" --yes' sh "$@" 2>&1 | { read pid; while read -r line; do """
                  """echo "$line"; case $line in *"$0"*) kill -KILL $pid; exit;; esac; done; false; }""")
        self.world.in_node(NODE, ["sh", "-c", script, step, *argv], timeout=COMMAND_S)
        wait_until(lambda: self.holdfast("operation", "list")["operations"][0]["state"] == "done", COMMAND_S,
                   "the operation finishes without its command")

    def finish(self, *argv: str) -> Any:
        """Commits a row, and then repeats an interrupted command."""
        rows = self.rows() + 1
        self.commit(rows)
        report, = self.holdfast(*argv, "--yes")["instances"]
        expect(report.get("resumed") and not report.get("warnings"), f"the interrupted command is finished: {report}")
        expect(self.rows() == rows, "the commit after the interruption is kept")
        self.wait_healthy()
        return report

    def switch_over(self) -> None:
        with self.writing() as writers:
            self.cluster.run(NODE, "promote", self.replicas()[0]["name"], timeout=COMMAND_S)
            writers.wait_more()
        writers.expect_none_lost()
        self.wait_healthy()

    def restore(self, target: str) -> Any:
        report, = self.holdfast("restore", self.name, "--to", target, "--in-place", "--yes")["instances"]
        expect(not report["warnings"], f"the restore is complete: {report}")
        self.world.in_node(report["node"], ["test", "-d", report["previous"]])
        self.wait_healthy()
        return report

    def restore_and_take_over(self) -> None:
        """On a new cluster, which archives only once it is told to."""
        report, = self.holdfast("restore", self.name, "--to", "latest", "--in-place", "--yes")["instances"]
        warning, = report["warnings"]
        expect(warning["code"] == "backup-pending" and "--take-over" in warning["text"], f"the next step: {report}")
        wait_until(lambda: "--take-over" in "".join(self.shipped.warnings("shipping-fails")), SERVED_S,
                   "status names the next step")
        self.holdfast("backup", self.name, "--take-over")
        self.wait_healthy()

    def drop_and_restore(self) -> None:
        self.follow("backup.md", "Back up now")
        self.sql("CREATE TABLE invoices AS SELECT 1 AS n")
        with self.writing() as writers:
            before = writers.acknowledged[0]
            target = next_second()
            after = writers.acknowledged[0] + 1
            self.sql("DROP TABLE invoices")
            writers.wait_more()
            discarded = writers.acknowledged[0]
            self.follow("restore.md", "Restore in place", target)
            writers.wait_more()
        kept = int(self.sql(f"SELECT max(s) FROM steps WHERE s <= {discarded}"))
        expect(before <= kept <= after, f"the rows end at the target: {before} <= {kept} <= {after}")
        expect(self.sql("SELECT n FROM invoices") == "1", "the dropped table is back")
        self.sql(f"DELETE FROM steps WHERE s > {discarded}")    # The client's numbers continued after a gap.
        expect(self.rows() == kept, "all earlier rows are restored")
        for node in self.world.lab.nodes:       # A lab LUN has no space for a third copy, which an upgrade would add.
            node.run(f"rm -rf /srv/{self.name}*/data.before-restore-*", check=True)
        self.wait_healthy()

    def version(self) -> int:
        return int(self.sql("SHOW server_version_num")) // 10000

    def upgrade(self) -> None:
        for node in self.world.lab.nodes:
            node.run(["ln", "-sfn", str(NEW_VERSION), "/usr/pgsql-17"], check=True)
        with self.writing() as writers:
            self.follow("upgrade-database.md", "PostgreSQL")
            writers.wait_more()
        writers.expect_none_lost()
        expect(self.version() == 17, "the new version serves")
        self.wait_healthy()

    def lose_and_rebuild(self, destroy: Callable[[], None]) -> None:
        """`destroy` runs while there is no cluster, and leaves empty storage."""
        with self.writing() as writers:
            archived = writers.acknowledged[0]
            self.holdfast("restore", "--to", "latest", "--into", "/srv/spare/x", "--dry-run")   # Archives the log.
            for node in self.world.lab.nodes:
                node.run(f"rm -rf {NODE_STATE}", check=True)
            for node in self.world.lab.nodes:
                self.world.lab.power_off(node.name)
        for node in self.world.lab.nodes:
            self.world.lab.power_on(node.name)
        self.shipped.mount()
        destroy()
        listed, = self.holdfast("backup", "--list", "--file", f"{FOLDER}/demo/cluster.yaml")["instances"]
        expect(listed["from_ms"] < listed["to_ms"] and listed["verified_ok"], f"no cluster is needed: {listed}")
        getattr(self.world, "form_cluster", self.cluster.init)()
        output = self.follow("restore.md", "Rebuild a lost cluster")
        expect("ca.crt" in output and output.count("holdfast-guard setup") == 2,
               "without encryption, the restore and the takeover name the remaining steps")
        self.wait_healthy()
        expect(self.rows() >= archived, "every archived row is restored")
        with self.writing() as writers:
            self.holdfast("mark", "rebuilt")
        writers.expect_none_lost()

    def spoil_restores(self, node: str, data: str) -> None:
        """The configuration, which a restore keeps, comes to need a file that no earlier backup has."""
        if self.instance.kind == "postgresql":
            script = f"touch {data}/core.extra; echo \"include 'core.extra'\" >> {data}/postgresql.conf"
        else:
            script = (f"install -d -o mysql {data}/spool; printf '[mysqld]\\ntmpdir = {data}/spool\\n' "
                      f">> {data}/my.cnf; chown mysql {data}/my.cnf")
        self.world.in_node(node, script)

    def expect_reverted(self, *argv: str) -> None:
        """Runs a command whose new data does not start, under a writing client."""
        with self.writing() as writers:
            done = self.cluster.attempt(NODE, *argv, "--yes", timeout=COMMAND_S)
            print(done.err, flush=True)
            operation = self.holdfast("operation", "list")["operations"][0]
            expect(done.rc == 1 and operation["state"] == "undone", f"the operation is undone: {operation}")
            expect(operation["reason"]["code"] == "engine-start-failed" and operation["detail"] in done.err,
                   f"the command names the cause: {operation}")
            writers.wait_more()
        writers.expect_none_lost()
        self.wait_healthy()
