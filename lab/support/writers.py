"""A client that tries to commit on every node all the time, so it finds a primary without the cluster manager.

    with Writers(lab) as writers:
        lab.power_off("db1")
        writers.wait_commits(but="db1")
        writers.verify()

A commit counts as acknowledged if the server reports success without a warning. No row is sent twice.
"""

import itertools
import threading
import time
from collections.abc import Mapping, Sequence
from contextlib import closing, suppress
from typing import Any, NamedTuple

import psycopg2  # type: ignore[import]

from . import database
from .world import expect
from holdfast_lab import Lab, network, wait_until

TABLE = "CREATE TABLE written (id bigint PRIMARY KEY)"
INSERT = ("INSERT INTO written VALUES (%s) "
          "RETURNING left(pg_walfile_name(pg_current_wal_lsn()), 8), host(inet_server_addr())")
# A connection outlives a short freeze, so that a late acknowledgement by the old primary is seen.
CONNECTION = ("user=postgres dbname=postgres application_name=writer sslmode=disable gssencmode=disable "
              "connect_timeout=2 keepalives_idle=1 keepalives_interval=1 tcp_user_timeout=10000 "
              "options='-c synchronous_commit=on -c log_min_messages=fatal'")
READ_ONLY = "25006"
RECONNECT_S = 0.02
DEADLINE_S = 90


class Commit(NamedTuple):
    row: int
    node: str
    timeline: int
    sent: float
    acknowledged: float


def find_second_writer(commits: Sequence[Commit]) -> tuple[Commit, Commit] | None:
    """Finds a timeline with two primaries, or a commit that began after a later timeline had acknowledged one."""
    first: dict[int, Commit] = {}
    last: dict[int, Commit] = {}
    for commit in sorted(commits, key=lambda commit: commit.acknowledged):
        if first.setdefault(commit.timeline, commit).node != commit.node:
            return first[commit.timeline], commit
        last[commit.timeline] = commit
    return next(((last[old], first[new]) for old, new in itertools.combinations(sorted(first), 2)
                 if last[old].sent > first[new].acknowledged), None)


class Writers:
    """One thread for each of `nodes` (default: all), and for each named connection string in `routes`.

    The caller creates TABLE first. Times are those of time.monotonic().
    """

    def __init__(self, lab: Lab, pause_s: float = 0.01, nodes: Sequence[str] = (),
                 routes: Mapping[str, str] | None = None) -> None:
        self.lab, self.pause_s = lab, pause_s
        self._nodes = {lab[node].address(): node for node in nodes or [node.name for node in lab.nodes]}
        self._strings = {node: f"hostaddr={address} {CONNECTION}" for address, node in self._nodes.items()}
        self._strings |= routes or {}
        self.commits: list[Commit] = []
        self.warned: list[int] = []
        self._by_thread: dict[str, list[Commit]] = {name: [] for name in self._strings}
        self._answered = dict.fromkeys(self._strings, 0.0)
        self._rows = itertools.count(time.time_ns() // 1000)
        self._stop = threading.Event()

    def __enter__(self) -> "Writers":
        for name in self._strings:
            threading.Thread(target=self._run, args=(name,), daemon=True).start()
        return self

    def __exit__(self, *_: object) -> None:
        self._stop.set()

    def _run(self, name: str) -> None:
        network.enter(self.lab.name)
        while not self._stop.wait(RECONNECT_S):
            with suppress(psycopg2.Error), closing(psycopg2.connect(self._strings[name])) as connection:
                connection.autocommit = True
                while not self._stop.is_set():
                    self._insert(name, connection)
                    self._answered[name] = time.monotonic()
                    self._stop.wait(self.pause_s)

    def _insert(self, name: str, connection: Any) -> None:
        row, sent, cursor = next(self._rows), time.monotonic(), connection.cursor()
        connection.notices.clear()
        try:
            cursor.execute(INSERT, (row,))
        except psycopg2.Error as error:
            if error.pgcode == READ_ONLY:
                return
            raise
        if connection.notices:
            self.warned.append(row)
        else:
            timeline, address = cursor.fetchone()
            commit = Commit(row, self._nodes[address], int(timeline, 16), sent, time.monotonic())
            self.commits.append(commit)
            self._by_thread[name].append(commit)

    def wait_connected(self) -> None:
        since = time.monotonic()
        wait_until(lambda: min(self._answered.values()) > since, DEADLINE_S, "every server answers its client")

    def wait_commits(self, count: int = 10, but: str | None = None) -> str:
        """Waits for commits that begin after this call, on any node except `but`. Returns the node."""
        since, known = time.monotonic(), len(self.commits)

        def enough() -> str | None:
            nodes = [commit.node for commit in self.commits[known:] if commit.sent > since and commit.node != but]
            return nodes[-1] if len(nodes) >= count else None
        return str(wait_until(enough, DEADLINE_S, f"commits on a node other than {but}" if but else "commits"))

    def wait_route(self, route: str) -> None:
        since, commits = time.monotonic(), self._by_thread[route]
        wait_until(lambda: commits and commits[-1].sent > since, DEADLINE_S, f"a commit through {route}")

    def outage_ms(self, since: float, route: str | None = None) -> int:
        """The longest gap between two acknowledgements that ended after `since`."""
        times = sorted(commit.acknowledged for commit in (self._by_thread[route] if route else self.commits))
        return round(1000 * max(end - start for start, end in itertools.pairwise(times) if end > since))

    def verify(self) -> int:
        """Checks that the primary has all acknowledged rows and that it was the only writer. Returns their number."""
        commits = self.commits[:]
        present = set(database.sql(self.lab, self.lab[commits[-1].node].address(), "TABLE written").split())
        lost = [commit for commit in commits if str(commit.row) not in present]
        expect(not lost, f"{len(lost)} acknowledged commits are lost, first {lost[:1]}")
        both = find_second_writer(commits)
        expect(not both, f"two servers acknowledged commits: {both}")
        return len(commits)
