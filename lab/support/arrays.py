"""A world with two arrays: an instance on the one, and its copy on the other.

Good: all has power, one of the two is the primary and the other a safe copy, each on its own node. Which of them
leads is left as it is: a scenario asks pair().
"""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any, NamedTuple

from . import REPOSITORY, database
from .client import RowClient
from .evidence import keep
from .world import PAUSE_MS, ROWS, World, expect, wait_until

YAML = REPOSITORY / "test/lab/arrays.yaml"
SOON_S = 90
LOGIN = "/etc/holdfast/copies.login"
SWITCH = "/etc/holdfast/switch.conf"
FENCING = f"fencing: [{{agent: fence_lab, options_file: {SWITCH}}}]\n"       # of native nodes: no reservations
RULE = "host replication copier 10.77.0.0/24 scram-sha-256"
GRANT = "GRANT EXECUTE ON FUNCTION pg_ls_dir(text), pg_stat_file(text, boolean), pg_read_binary_file(text) TO copier"
REWIND_GRANT = ("GRANT EXECUTE ON FUNCTION pg_ls_dir(text, boolean, boolean), "
                "pg_read_binary_file(text, bigint, bigint, boolean) TO copier")
INSTANCE = """  {one.name}:
    engine: {{type: postgresql, data: /srv/{one.name}/data{follows}}}
    disks: [{{device: {device}, mount: /srv/{one.name}}}]
    address: {one.address}
    owners: {{preferred: [{one.home}, db3]}}
    failure: {{failovers: unlimited, restarts: unlimited}}
"""


class Member(NamedTuple):
    name: str
    lun: int
    array: str
    home: str
    address: str


ROOT = Member("orders", 1, "array", "db1", "10.77.0.121")
MEMBERS = (ROOT, Member("orders-copy", 2, "array2", "db2", "10.77.0.122"))


def _on_disk(world: World, name: str, command: str) -> str:
    owner = world.cluster.wait_online(name)["owner"]
    return str(world.in_node(owner, f"cd /srv/{name} && {command}").out.strip())


def allow_rewind(world: World, sql: Callable[[str], str], *names: str) -> None:
    """Give the replication login the access that pg_rewind needs, and add the link that was_rewound checks."""
    for name in names:
        _on_disk(world, name, f"echo '{RULE.replace('replication', 'postgres')}' >> data/pg_hba.conf && "
                              "kill -HUP $(head -1 data/postmaster.pid) && ln -f data/global/1262 link && sync -f .")
    sql(f"{GRANT}; {REWIND_GRANT}")


def was_rewound(world: World, name: str) -> bool:
    """A full copy would have replaced the linked file."""
    return _on_disk(world, name, "find link -samefile data/global/1262") == "link"


class ArraysWorld(World):
    """Native nodes have no arrays: there each of the two disks stands for one."""

    native = False
    copies = "required: 1"
    disk_size = "512M"

    def stated(self, with_copy: bool = True) -> str:
        root, copy = (INSTANCE.format(one=one, device=self.lab.device(one.lun),
                                      follows="" if one is ROOT else f", follows: {ROOT.name}") for one in MEMBERS)
        more = f"    copies: {{credentials: {LOGIN}, {self.copies}}}\n{copy}" if with_copy else ""
        return f"{self.yaml}{FENCING if self.native else ''}instances:\n{root}{more}"

    def bring_up(self, bare: bool = False) -> None:
        arrays = 1 if self.native else 2
        self.lab.up(self.size, luns=2 // arrays, lun_size=self.disk_size, install=self.install, on_host=self.native,
                    arrays=arrays)
        try:
            self._set_up()
        except BaseException:
            keep(self.lab, "bring-up")
            self.lab.down()
            raise

    def _set_up(self) -> None:
        switch = "".join(f"[{node.name}]\nplug={node.name}\n" for node in self.lab.nodes)
        for node in self.lab.nodes:
            node.put("copier\nsecret\n", LOGIN, 0o600)
            node.put(switch, SWITCH, 0o600)
        database.prepare(self.lab[ROOT.home], self.lab.device(ROOT.lun), f"/srv/{ROOT.name}")
        self._format(MEMBERS[1])
        self.cluster.init()
        self.cluster.apply(self.stated(with_copy=False))
        owner = self.cluster.wait_online(ROOT.name)["owner"]
        self.in_node(owner, f"echo '{RULE}' >> /srv/{ROOT.name}/data/pg_hba.conf")
        self.ask("CREATE ROLE copier REPLICATION LOGIN PASSWORD 'secret'; SELECT pg_reload_conf()")
        self.cluster.apply(self.stated())
        self.wait_safe(MEMBERS[1])
        for node in self.lab.nodes:
            node.sync()

    def restore(self) -> None:
        if not self.native:
            for one in MEMBERS:
                self.lab.power_on(one.array)
        if not self._looks_whole():
            self._power_and_networks()
            self.cluster.wait_members(self.size, SOON_S)
        source, copy = self.pair()
        for one in (source, copy):
            if self.wait(one, "is online", phase="online")["owner"] != one.home:
                self._until_taken("move", one.name, one.home, "--force")
                self.wait(one, "is at home", phase="online", owner=one.home)
        self.wait_safe(copy)

    def _until_taken(self, *argv: str) -> None:
        """Refused until the nodes have found their disks again."""
        wait_until(lambda: self.cluster.attempt("db3", *argv).rc == 0, SOON_S, f"holdfast {' '.join(argv)} is taken")

    # -- the arrays

    def destroy(self, one: Member) -> None:
        if self.native:
            self.lab.destroy(one.lun)
        else:
            self.lab.destroy_array(one.array)

    def renew(self, one: Member) -> None:
        """Bring a destroyed disk back. A native disk still has its data; a new array needs a file system."""
        self.wait(one, "is let go", role="kept", owner=None)
        if self.native:
            self.lab.renew(one.lun)
            return
        self.lab.power_on(one.array)
        self.wait(one, "tries to rejoin on the blank disk", role="copy")
        self._until_taken("offline", one.name, "--yes")
        self.wait(one, "is stopped", owner=None)
        self._format(one)
        self._until_taken("online", one.name)

    def _format(self, one: Member) -> None:
        argv = ["mkfs.ext4", "-q", "-F", self.lab.device(one.lun)]
        # The node that last tried to start the member holds the reservation.
        wait_until(lambda: any(self.in_node(node, argv, check=False, timeout=SOON_S).rc == 0
                               for node in ("db3", "db2", "db1")), SOON_S,
                   f"a file system for {one.name}")

    # -- looks

    def ask(self, statement: str) -> str:
        answer: str = database.sql(self.lab, ROOT.address, statement, timeout=SOON_S)
        return answer

    def of(self, one: Member) -> dict[str, Any]:
        instance = wait_until(lambda: self.cluster.instance(one.name), SOON_S, f"a status with {one.name}")
        return {**instance, **(instance["copy"] or {})}

    def pair(self) -> tuple[Member, Member]:
        """Who leads, and the other."""
        first, second = MEMBERS
        return (first, second) if self.of(first)["role"] == "primary" else (second, first)

    def wait(self, one: Member, what: str, **fields: object) -> dict[str, Any]:
        def look() -> dict[str, Any] | None:
            now = self.of(one)
            return now if fields.items() <= now.items() else None
        found: dict[str, Any] = wait_until(look, SOON_S, f"{one.name} {what}")
        return found

    def wait_safe(self, one: Member) -> None:
        self.wait(one, "is a safe copy", safe=True, phase="online")

    def wait_leads(self, one: Member) -> None:
        self.wait(one, "is the primary", role="primary", phase="online")

    def receiver(self, copy: Member) -> str:
        """Process id, on its node."""
        find = ["pgrep", "-f", "^postgres.*walreceiver"]
        pid: str = wait_until(lambda: self.in_node(copy.home, find, check=False).out.strip(), SOON_S,
                              f"{copy.name} has a receiver")
        return pid

    @contextmanager
    def load(self) -> Iterator[RowClient]:
        """A client at the source's address; no row may be lost or doubled."""
        client = RowClient(self.lab, ROOT.address, self.folder, PAUSE_MS, rest_ms=self.rest_ms)
        self.clients = {ROOT.name: client}
        try:
            client.wait_rows(ROWS, SOON_S)
            yield client
            client.wait_rows(ROWS, SOON_S)
        finally:
            found = client.finish()
        expect(found["lost"] == 0 and found["doubled"] == 0, f"no row is lost or doubled: {found}")
