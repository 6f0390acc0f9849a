"""Who is compared: Holdfast, Pacemaker in two settings, and the floor, where nobody manages anything.

Each runs the same instance on the same shared disk, under the same address, in a lab of its
own that is made new for it. A contender has

    set_up()            from bare nodes to an instance that serves
    owner()             name of the node that runs it
    move(owner, other)  the planned move, as an administrator would ask for it
    wait_whole()        all nodes are members again, the instance serves, nothing is left to do
    run(kind, folder)   one measured fault of a kind, and everything whole again

Failure: DeadlineMissed says what did not come true; CommandFailed what a command said.
"""

from dataclasses import dataclass

from . import tls
from measure import measure
from support import database
from support.marks import ID
from holdfast_lab import Lab, wait_until

SERVES_S = 240
WATCH_S = 15                   # how long a fault that need not be noticed is given
BIN = "/usr/lib/postgresql/15/bin"
SETTINGS = """
shared_buffers = 64MB
max_connections = 40
recovery_init_sync_method = syncfs
"""
MARIADB = """set -e
install -d -o mysql -g mysql -m 700 {data}
mariadb-install-db --no-defaults --user=mysql --datadir={data} --skip-test-db
printf '%s;\\n' 'CREATE DATABASE hf' 'FLUSH PRIVILEGES' 'CREATE USER app' 'GRANT ALL ON *.* TO app' |
    runuser -u mysql -- mariadbd --no-defaults --datadir={data} --bootstrap
"""


@dataclass
class Instance:
    """What is made highly available."""
    name: str = "msgbox"
    lun: int = 1
    mount: str = "/srv/msgbox"
    data: str = "/srv/msgbox/data"
    address: str = "10.77.0.101"
    engine: str = "postgresql"
    settings: str = SETTINGS       # for MariaDB: NAME=VALUE, separated by blanks

    def sql(self, lab: Lab, statement: str, timeout_s: int) -> str:
        if self.engine == "postgresql":
            return str(database.sql(lab, self.address, statement, timeout=timeout_s))
        done = lab.client_run(["mariadb", "--no-defaults", "-NB", "-h", self.address, "-u", "app", "hf"],
                              input=statement, capture_output=True, text=True, timeout=timeout_s)
        if done.returncode != 0:
            raise RuntimeError(f"{self.address}: {done.stderr.strip()}")
        return str(done.stdout).strip()


class Contender:
    """What all have in common: the lab, the instance, and how to see that it serves."""

    def __init__(self, lab, instance):
        self.lab, self.instance = lab, instance

    def prepare_disk(self, certificates=False):
        """With `certificates`, PostgreSQL offers TLS, as it does under Holdfast."""
        i, node = self.instance, self.lab["db1"]
        if certificates:
            tls.install(self.lab, "postgres")
        database.prepare(node, self.lab.device(i.lun), i.mount,
                         settings=i.settings + tls.POSTGRESQL_LINES * certificates)
        if i.engine == "mariadb":
            node.run(f"mount {self.lab.device(i.lun)} {i.mount} && rm -r {i.data}")
            self.install_mariadb()
            node.run(["umount", i.mount])

    def install_mariadb(self) -> None:
        for node in self.lab.nodes:
            node.run(f"getent passwd mysql || {{ groupadd -g {ID} mysql && useradd -u {ID} -g mysql -M mysql; }}")
        self.lab["db1"].run(MARIADB.format(data=self.instance.data), timeout=SERVES_S)

    def serves(self):
        try:
            return self.instance.sql(self.lab, "SELECT 1", 5) == "1"
        except Exception:                     # whatever it is: it does not serve
            return False

    def wait_serves(self):
        wait_until(self.serves, SERVES_S, f"{self.instance.name} serves")

    def set_up(self):
        raise NotImplementedError

    def wait_whole(self):
        raise NotImplementedError

    def owner(self):
        raise NotImplementedError

    def move(self, owner, other):
        raise NotImplementedError

    # -- faults

    def _fault(self, kind):
        """What breaks it, with everything looked up that the fault itself must not wait for."""
        lab, owner = self.lab, self.owner()
        other = next(n.name for n in lab.nodes if n.name != owner)
        if kind == "kill":
            node = lab[owner]
            pid = node.run(["head", "-1", f"{self.instance.data}/postmaster.pid"]).out.strip()
            return lambda: node.run(["kill", "-9", pid])
        return {"power": lambda: lab.power_off(owner),
                "move": lambda: self.move(owner, other),
                "frozen": lambda: lab.freeze(owner),
                "private": lambda: lab.cut(owner, "private"),
                "isolated": lambda: lab.cut(owner, "all"),
                "disk": lambda: lab.cut(owner, "storage")}[kind]

    def run(self, kind, folder):
        self.wait_whole()
        watch_s = WATCH_S if kind == "private" else 0
        _, run = measure(self.lab, self.instance.address, folder, self._fault(kind), SERVES_S, watch_s)
        self.repair()
        self.wait_whole()
        return run

    def repair(self):
        """Power, networks and disks back, whatever was done to them."""
        for node in self.lab.nodes:
            if node.state()["frozen"]:
                self.lab.thaw(node.name)
            self.lab.heal(node.name, "all")
            self.lab.power_on(node.name)
