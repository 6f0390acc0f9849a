"""Shared by the network layout scenarios: three instances on one node, so that each fault tests every layout.

`listed` has several virtual IP addresses, `plain` has none and is behind HAProxy, and an agent moves that of `routed`.
"""

import subprocess
from contextlib import contextmanager
from pathlib import Path

from support import database
from support.client import RowClient, wait_rows
from support.cluster import CA_FILE
from support.layouts import Router
from support.web import start_web
from support.world import expect, wait_until

NODES = ("db1", "db2", "db3")
FOUR, SIX, ROUTED, BALANCER = "10.77.0.101", "fd77::101", "10.99.0.100", "10.77.0.1"
WAIT_S = 180
PSQL = [f"{database.BIN}/psql", "-XAt", "-U", "postgres"]


class TableClient(RowClient):
    """Two clients of one database need separate tables."""

    def _command(self, pause_ms, gap_ms):
        return [*super()._command(pause_ms, gap_ms), "--table", "rows6" if ":" in self.address else "rows4"]


class Layouts:
    def __init__(self, world, *more):
        self.world, self.lab, self.cluster = world, world.lab, world.cluster
        self.listed = [FOUR, SIX, *more]
        self.addresses = {"plain": "none", "listed": str(self.listed),
                          "routed": f"{{ip: {ROUTED}, agent: lab/route, settings: {{destination: {ROUTED}}}}}"}
        self.private = False
        self.router = Router(world)
        for lun, name in enumerate(self.addresses, 1):
            database.prepare(self.lab["db1"], self.lab.device(lun), f"/srv/{name}", subnet="all")

    def instance(self, name, lun, address, engine=""):
        return (f"  {name}:\n    engine: {{type: postgresql, data: /srv/{name}/data{engine}}}\n"
                f"    disks: [{{device: {self.lab.device(lun)}, mount: /srv/{name}}}]\n    address: {address}\n"
                "    owners: {preferred: [db1, db2, db3]}\n    failure: {failovers: unlimited}\n"
                + ("    network_name: listed.example\n" if name == "listed" else ""))

    def yaml(self):
        def node(name):
            private = f", private: {self.world.address(name, 'private')}" if self.private else ""
            return f"  {name}: {{public: {self.world.address(name)}{private}}}\n"
        return (f"cluster: demo\n{self.world.fencing}quarantine: {{failures: 0}}\n"
                "names: {hosts: /etc/cluster.hosts}\n"
                "timings: {token: 3s, patience: 3s, disk_silence: 10s, watchdog: 5min}\n"
                f"nodes:\n{''.join(map(node, NODES))}instances:\n"
                + "".join(self.instance(name, lun, address)
                          for lun, (name, address) in enumerate(self.addresses.items(), 1)))

    def refused(self, text, naming, code=1):
        done = self.cluster.attempt("db1", "apply", "-", "--yes", stdin=text)
        expect(done.rc == code and naming in done.err, f"apply refuses the file and names {naming}: {done}")

    @contextmanager
    def serving(self):
        """Clients write through every kind of address. No acknowledged row may be lost or duplicated."""
        with self.router.running():
            self.cluster.apply(self.yaml(), "db1", "--yes")
            self.gather("db1")
            start_web(self.lab)
            conf = Path(self.world.folder, "haproxy.cfg")
            conf.write_text(self.cluster.run("db1", "databases", "--haproxy"))
            self.lab.client_run(["haproxy", "-c", "-q", "-f", conf]).check_returncode()
            conf.write_text(self.cluster.run("db1", "databases", "--haproxy", "--instance", "plain"))
            haproxy = self.lab.client_popen(["haproxy", "-db", "-q", "-f", conf], stderr=subprocess.DEVNULL)
            self.world.clients = {address: TableClient(self.lab, address, self.world.folder, 250, rest_ms=2000)
                                  for address in (FOUR, SIX, ROUTED, BALANCER)}
            self.verify("start")
            yield
            for address, client in self.world.clients.items():
                found = client.finish()
                expect(found["lost"] == 0 and found["doubled"] == 0, f"{address}: no row is lost or doubled: {found}")
            haproxy.terminate()
            haproxy.wait()

    def gather(self, node):
        for name in self.addresses:
            self.cluster.wait_online(name, None, WAIT_S)
            wait_until(lambda n=name: self.cluster.owner(n) == node or
                       self.cluster.attempt(node, "move", n, node).rc == 0,
                       WAIT_S, f"{name} moves to {node}")

    def holders(self, address):
        return [n for n in self.cluster.members() if f" {address}/" in self.lab[n].run("ip -br addr").out]

    def runners(self, name):
        mounted = ["grep", "-q", f" /srv/{name} ", "/proc/mounts"]
        return [n for n in self.cluster.members() if self.lab[n].run(mounted, check=False).rc == 0]

    def verify(self, stage):
        """Clients write again, and only the owner has an instance's disk and addresses."""
        wait_rows(self.world.clients.values(), 3, WAIT_S)
        for name, addresses in (("listed", self.listed), ("routed", [ROUTED]), ("plain", [])):
            def alone(name=name, addresses=addresses):
                owner = [self.cluster.wait_online(name, None, WAIT_S)["owner"]]
                return self.runners(name) == owner and all(self.holders(a) == owner for a in addresses)
            wait_until(alone, WAIT_S, f"{stage}: only the owner runs {name}")
            status = self.cluster.instance(name)
            expect((status["addresses"], status["address"]) == (addresses, next(iter(addresses), None)), f"{status}")
        other = next(n for n in self.cluster.members() if n != self.cluster.owner("listed"))
        for address in self.listed[2:]:         # on networks that only the nodes have
            self.lab[other].run([*PSQL, "-h", address, "-c", "SELECT txid_current()"], timeout=WAIT_S)
        uri = self.cluster.run(other, "databases", "--instance", "plain", "--libpq").strip()
        uri = uri.replace(CA_FILE, self.cluster.fetch_ca(self.world.folder))
        uri += f"&connect_timeout={WAIT_S}"       # a login can take longer than 5 s on a busy host
        done = self.lab.client_run([*PSQL, uri, "-c", "SELECT inet_server_addr()"], capture_output=True, text=True)
        expect(done.stdout.strip() == self.world.address(self.cluster.owner("plain")), f"{stage}: {done}")
        print(f"  verified: {stage}", flush=True)

    def wait_left(self, node):
        wait_until(lambda: (now := self.cluster.status()) and
                   all(i["phase"] == "online" and i["owner"] != node for i in now["instances"]),
                   WAIT_S, f"all instances fail over from {node}")

    def power_cut(self):
        """The new owner also resets a waiting client of the second address."""
        waiting = self.lab.client_popen([*PSQL, "-h", SIX, "-c", "SELECT pg_sleep(3600)"], stderr=subprocess.DEVNULL)
        query = "SELECT client_port FROM pg_stat_activity WHERE wait_event = 'PgSleep'"
        port = int(wait_until(lambda: database.sql(self.lab, FOUR, query), WAIT_S, "the client waits"))
        shared = "od -An -tu2 /run/holdfast/.clients/listed@1"
        wait_until(lambda: str(port) in self.lab["db2"].run(shared, check=False).out.split(),
                   WAIT_S, "db2 knows the client")
        self.lab.power_off("db1")
        self.wait_left("db1")
        expect(waiting.wait(WAIT_S) == 2, "the waiting client loses its connection")
        self.verify("power cut")
        self.lab.power_on("db1")
        self.cluster.wait_members(3, WAIT_S)

    def move(self):
        former = self.cluster.owner("routed")
        self.router.calls.clear()
        self.gather("db1")
        self.verify("move")
        expect(self.router.calls == [("stop", former), ("start", "db1")], f"stop precedes start: {self.router.calls}")

    def freeze(self):
        self.lab.freeze("db1")
        self.wait_left("db1")
        wait_rows(self.world.clients.values(), 3, WAIT_S)
        if self.lab["db1"].state()["frozen"]:       # a fence agent has reset a native node
            self.lab.thaw("db1")
        self.cluster.wait_members(3, WAIT_S)
        self.verify("frozen owner")

    def cold_start(self):
        for node in NODES:
            self.lab.power_off(node)
        for node in NODES:
            self.lab.power_on(node, wait=False)
        self.cluster.wait_members(3, WAIT_S)
        self.verify("cold start")

    def survive_faults(self):
        self.power_cut()
        self.move()
        self.freeze()
        self.cold_start()

    def generations(self):
        return [(i["generation"], i["attempt"]) for i in self.cluster.status()["instances"]]

    def wait_links(self, private, public=True):
        wait_until(lambda: self.cluster.status("db1")["nodes"][2]["links"] == {"private": private, "public": public},
                   WAIT_S, f"the links from db1 to db3 are private={private}, public={public}")

    def set_private(self, private):
        before, self.private = self.generations(), private
        self.cluster.apply(self.yaml(), "db1", "--yes")
        self.wait_links(private or None)
        self.verify("private network " + ("added" if private else "removed"))
        expect(self.generations() == before, "no instance was restarted")
