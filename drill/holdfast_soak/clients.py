"""The application: clients that insert numbered rows and record each success, with the time of time.time()."""

import itertools
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress

from .sessions import Engine, ReadOnly, Session, SqlError
from support.replicated import ADDRESS
from support.writers import Commit


class Clients:
    """The `timeline` of a commit numbers the server processes, in the order of their first commits.

    In zones there is no virtual IP address. A client of ADDRESS then tries `hosts` in turn, as with a list of hosts.
    A client of a node's name connects to the address that `locate` returns for that node.
    """

    def __init__(self, lab: str, engine: Engine, locate: Callable[[str], str]) -> None:
        self.lab, self.engine, self.locate, self.hosts = lab, engine, locate, [ADDRESS]
        self.ca: str | None = None          # the file with which they verify the servers
        self.commits: list[Commit] = []
        self.served: list[Commit] = []      # those through the virtual IP address
        self.error = ""                     # the latest there
        self._rows = itertools.count(1)
        self._servers: dict[object, int] = {}
        self._lock = threading.Lock()

    @contextmanager
    def writing(self, addresses: list[str], pause_s: float = 0.1, timeout_s: float | None = None) -> Iterator[None]:
        stop = threading.Event()
        for address in addresses:
            threading.Thread(target=self._write, args=(address, pause_s, timeout_s, stop), daemon=True).start()
        try:
            yield
        finally:
            stop.set()

    def _write(self, address: str, pause_s: float, timeout_s: float | None, stop: threading.Event) -> None:
        # A session with a node outlives a short freeze, so that a late acknowledgement by an old primary is seen.
        silence_s = 2 if address == ADDRESS else 10
        hosts = itertools.cycle(self.hosts)
        while not stop.wait(pause_s):
            try:
                host = next(hosts) if address == ADDRESS else self.locate(address)
                with Session(self.lab, self.engine, host, "app", silence_s, self.ca) as session:
                    server = session.sql(self.engine.identity, timeout_s)[0]
                    while not stop.is_set():
                        with suppress(*(() if address == ADDRESS else (ReadOnly,))):
                            self._insert(session, address, server, timeout_s)
                        stop.wait(pause_s)
            except SqlError as error:
                if address == ADDRESS:
                    self.error = f"{time.strftime('%T')} {' '.join(str(error).split())}"

    def _insert(self, session: Session, address: str, server: tuple[str, ...], timeout_s: float | None) -> None:
        row, sent = self.next_row(), time.time()
        session.sql(f"INSERT INTO written VALUES ({row}, repeat(md5('{row}'), 6))", timeout_s)
        self._record(row, server, sent, address == ADDRESS)

    def next_row(self) -> int:
        return next(self._rows)

    def commit(self, session: Session, row: int, statement: str) -> None:
        """Runs a statement that creates this row in another way."""
        server, sent = session.sql(self.engine.identity)[0], time.time()
        session.sql(statement)
        self._record(row, server, sent, False)

    def _record(self, row: int, server: tuple[str, ...], sent: float, served: bool) -> None:
        with self._lock:
            timeline = self._servers.setdefault(server, len(self._servers))
            self.commits.append(Commit(row, server[0].strip(), timeline, sent, time.time()))
            if served:
                self.served.append(self.commits[-1])

    def serving(self, since: float) -> str | None:
        """The primary's node, if the last three commits through the virtual IP address began after `since`."""
        latest = self.served[-3:]
        return latest[-1].node if sum(commit.sent > since for commit in latest) == 3 else None
