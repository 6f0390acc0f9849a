"""A primary with one required replica and a log archive, and the commands that an administrator would use on it."""

from scenarios import marks_copies
from support import database
from support.arrays import GRANT
from support.marks import SERVED_S, SETTINGS, Shipped
from support.world import expect, wait_until

UNLIMITED = "    failure: {failovers: unlimited, restarts: unlimited}\n"


class Pair:
    substitutes = {}        # for the operations that do not apply

    def __init__(self, world, instance, settings=(), copies=""):
        self.world, self.lab, self.cluster, self.instance = world, world.lab, world.cluster, instance
        self.kind, self.name = instance.kind, instance.name
        self.disks = {self.name: instance.disk, f"{self.name}-copy": marks_copies.place_of_copy(instance)[0]}
        self.changed_ms = 0     # Of the last promotion or new tablespace: restore points need a later base backup.
        self.archive = Shipped(world, instance)
        self.archive.mount()
        marks_copies.prepare(world, self.archive)
        self.yaml = (marks_copies.configuration(world, self.archive).replace("    owners:", UNLIMITED + "    owners:")
                     .replace(SETTINGS[self.kind], ", ".join([SETTINGS[self.kind], *settings]))
                     .replace("required: 1", "required: 1" + copies))
        self.cluster.apply(self.yaml)
        self.repair()
        if self.kind == "postgresql":
            self.sql(GRANT)

    def members(self):
        """The status of the primary and of the other member."""
        def both():
            found = [{**one, **one["copy"]} for one in (self.cluster.status() or {}).get("instances", [])]
            return sorted(found, key=lambda one: one["name"] != one["leader"])
        return wait_until(both, SERVED_S, "a node reports the instances")

    @property
    def primary(self):
        return self.members()[0]

    @property
    def replica(self):
        return self.members()[1]

    def holdfast(self, *argv):
        return self.cluster.attempt(self.cluster.any_member(), *argv, timeout=2 * SERVED_S)

    def must(self, *argv):
        return self.cluster.run(self.cluster.any_member(), *argv, timeout=2 * SERVED_S)

    def _client(self, where):
        if self.kind != "postgresql":
            return ["mariadb", "--no-defaults", "--default-character-set=utf8mb4", "-NB", *where, "hf"]
        return [f"{database.BIN}/psql", "-qAtX", "-F", "\t", "-v", "ON_ERROR_STOP=1", "-U", "postgres", *where]

    def attempt(self, script, address=None):
        login = ["-u", "app", "--connect-timeout=3"] if self.kind != "postgresql" else ["-d", "connect_timeout=3"]
        return self.lab.client_run(self._client(["-h", address or self.instance.address, *login]), input=script,
                                   capture_output=True, encoding="utf-8", timeout=SERVED_S)

    def sql(self, script):
        """As an application, through the virtual IP address."""
        done = self.attempt(script)
        expect(done.returncode == 0, f"the primary runs {script}: {done.stderr}")
        return [line.split("\t") for line in done.stdout.splitlines()]

    def admin_client(self, member):
        directory = f"/run/holdfast/{member['name']}"
        return self._client(["-h", directory] if self.kind == "postgresql" else [f"-S{directory}/{self.kind}.sock"])

    def admin(self, member, script):
        """As the database administrator, on the member's node."""
        return self.lab[member["owner"]].run(self.admin_client(member), stdin=script.encode(), timeout=SERVED_S).out

    def power_cycle(self, member):
        """The node stays off until the cluster has noticed."""
        node = member["owner"]
        self.lab.power_off(node)
        wait_until(lambda: all(one["owner"] != node for one in self.members()), SERVED_S, f"{node} is declared lost")
        self.lab.power_on(node)
        self.archive.mount(node)
        self.cluster.wait_members(3)

    def wait_serving(self):
        wait_until(lambda: self.primary["phase"] == "online" and self.attempt("SELECT 1").returncode == 0, SERVED_S,
                   "the primary accepts clients")

    def wait_base_backup(self):
        wait_until(lambda: any((one["base_ms"] or 0) > self.changed_ms and not one["fault"]
                               for one in self.archive.shipping().get("instances", [])),
                   SERVED_S, "a base backup covers the current primary")

    def wait_replica(self):
        """Until the replica is synchronized or needs a rebuild. Returns whether it is synchronized."""
        def settled():
            one = self.replica
            stopped = (one["role"] == "kept" or one["phase"] == "stranded") and not one["owner"]
            return one if stopped or (one["safe"] and one["streams"] and one["phase"] == "online") else None
        return wait_until(settled, SERVED_S, "the replica is synchronized or stopped")["safe"]

    def rebuild(self):
        self.must("offline", self.replica["name"], "--yes")     # Releases commits that wait for the replica.
        self.must("recopy", self.replica["name"], "--yes")
        expect(self.wait_replica(), "the rebuilt replica is synchronized")

    def repair(self):
        self.wait_serving()
        if not self.wait_replica():
            self.rebuild()
        self.cluster.wait_settled()
