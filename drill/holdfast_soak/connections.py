"""Records in the background how the replicas connect, and whether a client that verifies accepts each server."""

import re
import time
from collections.abc import Callable, Iterator
from contextlib import suppress
from functools import partial

from .cluster import MONITOR, SoakCluster
from .history import VERIFIED, History, Link, Rejection
from .sessions import CONNECT_S, POSTGRESQL, Rejected, Session, SqlError
from support import faults
from support.replicated import ADDRESS

SAMPLE_S = 0.25
SESSION_SAMPLES = 8     # Only a new session sees the server's present certificate.
# A replica's setting, its present connection, and the unencrypted connections of a primary's replicas.
POSTGRESQL_LINKS = """
SELECT current_setting('primary_conninfo'), NULL WHERE pg_is_in_recovery()
UNION ALL SELECT conninfo, NULL FROM pg_stat_wal_receiver
UNION ALL SELECT NULL, host(client_addr) FROM pg_stat_replication JOIN pg_stat_ssl USING (pid) WHERE NOT ssl"""


def of_conninfo(conninfo: str) -> tuple[str, str]:
    """The upstream host, and what the replica checks. The last value of a keyword counts."""
    values = dict(re.findall(r"(\w+)='?([^\s']*)", conninfo))
    return values.get("host", ""), values.get("sslmode", "prefer")


def of_replica_status(row: dict[str, object]) -> tuple[str, str]:
    """The same for MariaDB and MySQL, in PostgreSQL's words."""
    values = {name.partition("_")[2]: str(value) for name, value in row.items()
              if name.startswith(("Master_", "Source_"))}
    return values["Host"], ("disable" if values["SSL_Allowed"] != "Yes" else "prefer" if not values["SSL_CA_File"]
                            else "verify-ca" if values["SSL_Verify_Server_Cert"] != "Yes" else VERIFIED)


def can_connect(row: dict[str, object]) -> bool:
    """A replica that only applies its relay log has to name a host, but has no login and no receiver."""
    return any(row.get(f"{source}_User") or row.get(f"{replica}_IO_Running", "No") != "No"
               for source, replica in (("Master", "Slave"), ("Source", "Replica")))


class Connections:
    def __init__(self, cluster: SoakCluster, history: History, note: Callable[[str], None]) -> None:
        self.cluster, self.history, self.note = cluster, history, note
        self._nodes = {str(cluster.lab[node].address()): node for node in cluster.layout.members}
        self._noted: set[tuple[str, ...]] = set()

    def running(self) -> faults.Fault:
        """Each address has a thread, so that a hung server does not hide the others."""
        layout = self.cluster.layout
        addresses = [*([] if layout.shared else self._nodes), *([] if layout.sites else [ADDRESS])]
        return faults.together(*(faults.repeated(partial(self._visit, address)) for address in addresses))

    def _note_once(self, *words: str) -> None:
        if words not in self._noted:
            self._noted.add(words)
            self.note(" ".join(words))

    def _open(self, address: str) -> Session:
        session = partial(Session, self.cluster.lab.name, self.cluster.engine, address, MONITOR, CONNECT_S)
        try:
            return session(self.cluster.ca)
        except Rejected as error:
            server, why = self._nodes.get(address, address), " ".join(str(error).split())
            self.history.rejections.append(Rejection(time.time(), server, why))
            self._note_once("a client rejects", server, why)
            return session()

    def _links(self, session: Session, node: str) -> Iterator[tuple[str, str, str]]:
        """Each with the replica, its upstream host and the mode."""
        if self.cluster.engine is not POSTGRESQL:
            for row in filter(can_connect, session.named("SHOW REPLICA STATUS", CONNECT_S)):
                yield node, *of_replica_status(row)
            return
        for conninfo, client in session.sql(POSTGRESQL_LINKS, CONNECT_S):
            if conninfo:
                yield node, *of_conninfo(conninfo)
            elif client:
                yield self._nodes.get(client, client), node, "disable"

    def _visit(self, address: str) -> None:
        node = self._nodes.get(address)
        with suppress(SqlError), self._open(address) as session:
            for _ in range(SESSION_SAMPLES):
                for replica, host, mode in self._links(session, node) if node else ():
                    link = Link(time.time(), replica, self._nodes.get(host, host), mode)
                    self.history.links.append(link)
                    self._note_once(replica, "replicates from", link.upstream, "with", mode)
                time.sleep(SAMPLE_S)
        time.sleep(SAMPLE_S)
