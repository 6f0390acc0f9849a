"""What the scenarios with copies share: an instance and those that follow it, on native nodes."""

import json
from contextlib import contextmanager

from support import database
from support.client import RowClient
from support.world import expect, wait_until

SOON_S = 90
LOGIN = "/etc/holdfast/copies.login"
PASSWORD = "it's: a \\ secret"
# The source's rules: as an administrator would write them.
RULES = "host replication copier 10.77.0.0/24 scram-sha-256"
SETTINGS = database.SETTINGS + "max_wal_size = 48MB\nmin_wal_size = 32MB\n"
MEMBER = """  {name}:
    engine: {{type: postgresql, data: /srv/{name}/data{follows}}}
    disks: [{{device: {device}, mount: /srv/{name}}}]
    address: {address}
    owners: {{preferred: [{node}]}}
    failure: {{failovers: unlimited, restarts: unlimited}}
{more}"""
REFUSED, NOT_CONFIRMED = 1, 10      # exit codes
CONTROL = """import socket, sys
with socket.socket(socket.AF_UNIX) as daemon:
    daemon.connect("/run/holdfast/control.sock")
    daemon.sendall(sys.argv[1].encode() + b"\\n")
    print(daemon.makefile().readline())
"""


def refusal(world, node, verb, **fields):
    """The error code of a control request, or None if it is accepted. The command line does not print the code."""
    request = json.dumps({"verb": verb, **fields})
    return json.loads(world.in_node(node, ["python3", "-c", CONTROL, request]).out).get("error", {}).get("code")


def accept_loss(cluster, node, name):
    """Promote with the loss that the dry run reports. The figure can change between the two commands."""
    def promoted():
        expect(cluster.attempt(node, "promote", name).rc != 0, "the promotion needs --lose")
        dry = cluster.attempt(node, "promote", name, "--dry-run", "--json")
        loss = dry.rc == 0 and data_of(dry)["lose"]
        return loss and cluster.attempt(node, "promote", name, "--lose", loss).rc == 0
    wait_until(promoted, SOON_S, "the reported loss is accepted")


def data_of(done):
    answer = json.loads(done.out)
    return answer.get("data", answer)


def wait_warning(cluster, node, code, name, *identifiers):
    """Wait for a warning about an instance that mentions these settings, commands or objects."""
    def found():
        return next((w for w in (cluster.status(node) or {}).get("warnings", [])
                     if (w["code"], w.get("instance")) == (code, name) and
                     all(one in json.dumps(w) for one in identifiers)), None)
    return wait_until(found, SOON_S, f"the warning {code} for {name} {identifiers}")


class Family:
    """orders on db1, orders-copy on db2, and perhaps a third on db3; each on a disk of its own."""

    names = ("orders", "orders-copy", "orders-late")

    def __init__(self, world, count=2, copies="required: 1", more=("", "", ""), first=1):
        self.world, self.cluster, self.lab = world, world.cluster, world.lab
        self.members, self.copies, self.more, self.first = self.names[:count], copies, more, first
        self.address = self.address_of("orders")

    def lun(self, name):
        return self.first + self.names.index(name)

    def address_of(self, name):
        return f"10.77.0.{120 + self.lun(name)}"

    def yaml(self, members=None):
        text = self.world.yaml + "instances:\n"
        for n, name in enumerate(self.members if members is None else members):
            own = f"    copies: {{credentials: {LOGIN}, {self.copies}}}\n" if n == 0 and self.copies else ""
            text += MEMBER.format(name=name, follows=", follows: orders" if n else "", node=f"db{n + 1}",
                                  device=self.lab.device(self.lun(name)), address=self.address_of(name),
                                  more=own + self.more[n])
        return text

    def blank(self, name):
        self.lab.nodes[0].run(["mkfs.ext4", "-q", "-F", self.lab.device(self.lun(name))])

    def put_login(self, password=PASSWORD):
        for node in self.lab.nodes:
            node.put(f"copier\n{password}\n", LOGIN, 0o600)

    def begin_alone(self):
        """The source serves, and has never had a copy."""
        database.prepare(self.lab.nodes[0], self.lab.device(self.lun("orders")), "/srv/orders", settings=SETTINGS)
        for name in self.members[1:]:
            self.blank(name)
        self.put_login()
        copies, self.copies = self.copies, ""
        self.cluster.apply(self.yaml(self.members[:1]))
        self.copies = copies
        owner = self.cluster.wait_online("orders")["owner"]
        self.world.in_node(owner, f"echo '{RULES}' >> /srv/orders/data/pg_hba.conf; sync -f /srv/orders")
        self.sql(f"CREATE ROLE copier REPLICATION LOGIN PASSWORD $${PASSWORD}$$; SELECT pg_reload_conf()")
        return self

    def begin(self):
        self.begin_alone()
        self.cluster.apply(self.yaml())
        self.wait_safe("orders-copy")
        return self

    def load_module(self):
        """The primary has run since before it had a replica, so it lacks holdfast_commit."""
        self.wait_warning("copy-unprotected", "orders", "holdfast_commit")
        self.run("restart", "orders")
        self.wait_safe("orders-copy")
        return self

    def sql(self, statement, name="orders", timeout=SOON_S):
        return database.sql(self.lab, self.address_of(name), statement, timeout=timeout)

    def of(self, name):
        instance = wait_until(lambda: self.cluster.instance(name), SOON_S, f"a status with {name}")
        return {**instance, **(instance["copy"] or {})}

    def wait(self, name, what, **fields):
        def look():
            found = self.of(name)
            return found if all(found.get(key) == value for key, value in fields.items()) else None
        return wait_until(look, SOON_S, f"{name} {what}")

    def wait_safe(self, name):
        return self.wait(name, "is safe", safe=True, phase="online")

    def wait_leads(self, name):
        return self.wait(name, "is the primary", role="primary", phase="online")

    def run(self, *argv, **options):
        return self.cluster.run(self.cluster.any_member(), *argv, **options)

    def attempt(self, *argv, **options):
        return self.cluster.attempt(self.cluster.any_member(), *argv, **options)

    def refusal(self, verb, **fields):
        return refusal(self.world, self.cluster.any_member(), verb, **fields)

    def wait_warning(self, code, name, *identifiers, node=None):
        return wait_warning(self.cluster, node, code, name, *identifiers)

    def promote_with_loss(self, name):
        accept_loss(self.cluster, self.cluster.any_member(), name)
        self.wait_leads(name)

    @contextmanager
    def rows(self):
        client = RowClient(self.lab, self.address, self.world.folder, 10)
        try:
            client.wait_rows(30, SOON_S)
            yield client
            client.wait_rows(30, SOON_S)
        finally:
            found = client.finish()
        expect(found["lost"] == 0 and found["doubled"] == 0, f"no row is lost or doubled: {found}")

    def signal_copy(self, name, signal):
        """Its receiver alone: the server answers, and gets nothing."""
        owner = self.of(name)["owner"]

        def stopped():      # one that is half a second late is cut off, and another comes
            pid = self.sql("SELECT pid FROM pg_stat_wal_receiver WHERE status = 'streaming'", name)
            return pid and self.world.in_node(owner, ["kill", "-STOP", pid], check=False).rc == 0 and pid
        if signal == "STOP":
            self.stopped = wait_until(stopped, SOON_S, f"the receiver of {name} is stopped")
        else:
            self.world.in_node(owner, ["kill", f"-{signal}", self.stopped])

    def waits_for_copy(self):
        return self.sql("SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'SyncRep'") != "0"
