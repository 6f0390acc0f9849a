"""Workers that commit through real drivers over each route, and the outage that they see during a fault."""

import json
import math
import os
import subprocess
import sys
import threading
from collections.abc import Container, Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from typing import Any

from holdfast_lab import DeadlineMissed, Lab, wait_until
from support.client import wall_ms
from support.cluster import CA_FILE
from support.faults import Fault
from support.replicated import ADDRESS, DEADLINE_S, Replicated
from support.routed import LOCAL, routed

PROGRAMS = Path(__file__).resolve().parent / "driver_workers"
JARS = ":".join(f"/usr/share/java/{name}.jar"
                for name in ("HikariCP", "slf4j-api", "slf4j-nop", "postgresql", "mariadb-java-client"))
JAVA = ["java", "-XX:TieredStopAtLevel=1", "-cp", JARS, str(PROGRAMS / "Workers.java")]
WORKERS = 3
LIMIT_S = 120
GUARD_PORT = 15432
PORTS = {"postgresql": 5432, "mariadb": 3306}
ROUTES = ("virtual IP", "guard", "HAProxy", "printed address", "printed list")
# Name: the command with its user, the field of `holdfast databases --json`, and a string without any setting.
DRIVERS = {
    "postgresql": {
        "psycopg": ([sys.executable, str(PROGRAMS / "workers.py"), "postgres"], "libpq", "postgresql://%s:%d/postgres"),
        "PgJDBC with HikariCP": ([*JAVA, "postgres"], "jdbc", "jdbc:postgresql://%s:%d/postgres"),
        "node-postgres": (["node", str(PROGRAMS / "workers.js"), "postgres"], "javascript", '{"host":"%s","port":%d}'),
    },
    "mariadb": {"MariaDB Connector/J with HikariCP": ([*JAVA, "app"], "jdbc", "jdbc:mariadb://%s:%d/bench")},
}

Outages = dict[tuple[str, str], float]      # seconds by driver and route


class Workers:
    """One driver's process. After each commit, a worker prints its route's index, its own, and when it began."""

    def __init__(self, lab: Lab, command: list[str], strings: dict[str, str], ca: str) -> None:
        self.routes, self.since_ms = list(strings), 0
        self.first_ms: dict[tuple[str, int], int] = {}
        self.process = lab.client_popen([*command, str(WORKERS), *strings.values()], stdout=subprocess.PIPE, text=True,
                                        env={**os.environ, "NODE_EXTRA_CA_CERTS": ca})
        threading.Thread(target=self._read, daemon=True).start()

    def _read(self) -> None:
        for line in self.process.stdout or ():
            route, worker, began_ms, ended_ms = map(int, line.split())
            if began_ms >= self.since_ms:
                self.first_ms.setdefault((self.routes[route], worker), ended_ms)

    def watch(self, since_ms: int) -> None:
        self.since_ms, self.first_ms = since_ms, {}

    def last_ms(self, route: str) -> float:
        return max(self.first_ms.get((route, worker), math.inf) for worker in range(WORKERS))

    def all_commit(self) -> bool:
        return len(self.first_ms) == len(self.routes) * WORKERS


@contextmanager
def ended(process: "subprocess.Popen[Any]") -> Iterator[None]:
    try:
        yield
    finally:
        process.kill()
        process.wait()


def start(stack: ExitStack, orders: Replicated, engine: str, yaml: str,
          omit: Container[tuple[str, str]] = ()) -> dict[str, Workers]:
    """Starts each driver on each route that the instance has, except the pairs in `omit`. They need the table beats."""
    lab, port, ca = orders.lab, PORTS[engine], orders.cluster.fetch_ca(orders.world.folder)
    without = yaml.replace(f"    address: {ADDRESS}\n", "")

    def printed(text: str, option: str) -> str:
        return str(orders.cluster.run("db1", "databases", "--file", "-", option, stdin=text)).replace(CA_FILE, ca)
    stack.enter_context(routed(lab, "--port", str(GUARD_PORT)))
    file = Path(orders.world.folder, "haproxy.cfg")
    file.write_text(printed(without, "--haproxy"), encoding="utf-8")
    stack.enter_context(ended(lab.client_popen(["/usr/sbin/haproxy", "-db", "-q", "-f", str(file)])))
    single, listed = (json.loads(printed(text, "--json"))["databases"][0] for text in (yaml, without))
    drivers = {}
    for name, (command, field, plain) in DRIVERS[engine].items():
        strings = [orders.address and plain % (ADDRESS, port), plain % (LOCAL, GUARD_PORT), plain % (LOCAL, port),
                   orders.address and single[field], listed[field]]
        routes = {route: text for route, text in zip(ROUTES, strings) if text and (name, route) not in omit}
        drivers[name] = Workers(lab, command, routes, ca)
        stack.enter_context(ended(drivers[name].process))
    for name, workers in drivers.items():
        wait_until(workers.all_commit, DEADLINE_S, f"every worker of {name} commits")
    return drivers


def outages(drivers: dict[str, Workers], fault: Fault) -> Outages:
    """The time from the start of the fault until the last worker has committed again."""
    def wait_commits() -> None:
        for workers in drivers.values():
            workers.watch(wall_ms())
        with suppress(DeadlineMissed):      # A worker that an earlier fault has stuck counts as stuck again.
            wait_until(lambda: all(workers.all_commit() for workers in drivers.values()), LIMIT_S, "all workers commit")
    wait_commits()
    began_ms = wall_ms()
    with fault:
        wait_commits()
        return {(name, route): (workers.last_ms(route) - began_ms) / 1000
                for name, workers in drivers.items() for route in workers.routes}
