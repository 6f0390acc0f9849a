"""The faults that a round can draw, and what each takes from its node."""

import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from functools import partial

from . import data_faults, sequences
from .cluster import SoakCluster
from .expectation import HUNG_DISK, Harm
from .sessions import POSTGRESQL, SqlError
from .timings import Cause
from support import faults
from support.replicated import DISK

NEXT_SEGMENT = "SET synchronous_commit = local; SELECT pg_logical_emit_message(true, '', ''), pg_switch_wal()"
REACTION_S = 8          # longer than timings.quorum_loss_stop and timings.daemon_grace


@dataclass(frozen=True)
class Kind:
    inject: Callable[[SoakCluster, str], faults.Fault | None]       # None: the fault is already over
    harm: Harm
    cause: Cause                # how the cluster detects it, which determines the time limits
    roles: str = "primary replica"
    hold_s: float = 2           # at least so long, unless the primary changes
    needs: str = ""             # words of plan.setup_of
    gradual: bool = False       # some commits still succeed, so a reported outage can begin before the last one
    dark: bool = False          # no client reaches the node while the fault lasts
    planned: bool = False       # a change of primary needs no alert
    alone: bool = False         # never combined with anything
    leads: bool = False         # drawn only as the first fault, because it needs a healthy cluster
    everywhere: bool = False    # all nodes suffer, and the role only gives the victim a special part
    prelude: Cause = Cause.NONE     # an earlier part of the fault, which the cluster detects differently
    restores: bool = False      # an administrator has asked for the outage, so it needs no alert


def short_cut(seconds: float, cluster: SoakCluster, node: str) -> None:
    with faults.unplugged(cluster.lab, node):
        time.sleep(seconds)


def short_isolation(cluster: SoakCluster, node: str) -> None:
    with faults.site_isolated(cluster.lab, cluster.lab.site_of(node)):
        time.sleep(1)


def site_reset(cluster: SoakCluster, node: str) -> None:
    cluster.lab.power_off_site(cluster.lab.site_of(node))
    cluster.lab.power_on_site(cluster.lab.site_of(node))


@contextmanager
def full_disk(cluster: SoakCluster, node: str, user: str = "") -> Iterator[None]:
    directory = f"{DISK}/filled"
    cluster.lab[node].run(["install", "-d", "-m", "777", directory])
    with faults.disk_full(cluster.lab, node, user or cluster.engine.user, directory):
        if cluster.engine is POSTGRESQL:
            with suppress(SqlError):        # uses up the preallocated WAL segments
                cluster.sql(*[NEXT_SEGMENT] * 5)
        yield


def end_senders(cluster: SoakCluster, _: str) -> None:
    if cluster.engine is POSTGRESQL:
        cluster.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_replication")
        return
    for (sender,) in cluster.sql("SELECT id FROM information_schema.processlist WHERE command LIKE 'Binlog Dump%'"):
        cluster.sql(f"KILL {sender}")


ANY = "primary replica others"
EACH = "primary replica third"
FAULTS = {
    "none": Kind(lambda c, n: None, Harm.NONE, Cause.NONE, "", 10),
    "power-cut": Kind(lambda c, n: faults.powered_off(c.lab, n), Harm.ALL, Cause.NODE, f"{ANY} third", dark=True),
    "reset": Kind(lambda c, n: c.lab.reset(n), Harm.ALL, Cause.REBOOT, "primary replica all"),
    "freeze": Kind(lambda c, n: faults.node_frozen(c.lab, n), Harm.ALL, Cause.NODE, dark=True),

    "unplug": Kind(lambda c, n: faults.unplugged(c.lab, n), Harm.ALL, Cause.NODE, dark=True),
    "cut-1s": Kind(partial(short_cut, 1), Harm.ALL, Cause.NODE),
    "cut-5s": Kind(partial(short_cut, 5), Harm.ALL, Cause.NODE, "replica", 0),
    "partition": Kind(lambda c, n: faults.partitioned(c.lab, n), Harm.ALL, Cause.NODE),
    "drop-inbound": Kind(lambda c, n: faults.one_way(c.lab, c.layout.others(n), [n]), Harm.ALL, Cause.LINK),
    "drop-outbound": Kind(lambda c, n: faults.one_way(c.lab, [n], c.layout.others(n)), Harm.ALL, Cause.LINK),
    "drop-one-link": Kind(lambda c, n: faults.one_way(c.lab, [n], c.layout.others(n)[:1]), Harm.ALL, Cause.LINK,
                          "primary", REACTION_S, gradual=True, alone=True),
    "packet-loss": Kind(lambda c, n: faults.packet_loss(c.lab, n, 30), Harm.ALL, Cause.LINK, hold_s=REACTION_S,
                        gradual=True),
    "port-blocked": Kind(lambda c, n: faults.port_blocked(c.lab, n, c.engine.port), Harm.SERVER, Cause.STALL,
                         needs="replicated"),
    "replication-blocked": Kind(sequences.replication_blocked, Harm.REPLICATION, Cause.STALL, "replica others",
                                needs="replicated"),
    "end-senders": Kind(end_senders, Harm.REPLICATION, Cause.RECONNECT, "primary", needs="replicated"),

    "site-loss": Kind(lambda c, n: faults.site_lost(c.lab, c.lab.site_of(n)), Harm.ALL, Cause.NODE, EACH,
                      needs="zones", dark=True),
    "site-isolation": Kind(lambda c, n: faults.site_isolated(c.lab, c.lab.site_of(n)), Harm.ALL, Cause.NODE, EACH,
                           needs="zones"),
    "site-reset": Kind(site_reset, Harm.ALL, Cause.REBOOT, EACH, needs="zones"),
    "site-cut-1s": Kind(short_isolation, Harm.ALL, Cause.NODE, EACH, needs="zones"),

    "hung-disk": Kind(lambda c, n: faults.disk_hung(c.lab, n, c.mount), HUNG_DISK, Cause.STALL),
    "stuttering-disk": Kind(lambda c, n: faults.disk_stuttering(c.lab, n, 0.4, c.mount), Harm.SERVER, Cause.STALL,
                            hold_s=4, gradual=True),
    "full-disk": Kind(full_disk, Harm.SERVER, Cause.STALL, hold_s=4, needs="replicated", gradual=True),
    "full-root-disk": Kind(partial(full_disk, user="root"), Harm.ALL, Cause.STALL, "primary", 4, "replicated",
                           gradual=True),
    "unreadable-files": Kind(lambda c, n: faults.files_unreadable(c.lab, n, c.data), Harm.SERVER, Cause.STALL,
                             "primary", REACTION_S, "postgresql replicated", gradual=True),

    "kill-server": Kind(lambda c, n: faults.kill(c.lab, n, c.engine.program), Harm.SERVER, Cause.EXIT),
    "hung-server": Kind(lambda c, n: faults.hung(c.lab, n, c.engine.program), Harm.SERVER, Cause.STALL),
    "kill-holdfastd": Kind(lambda c, n: faults.kill(c.lab, n, "holdfastd"), Harm.MANAGER, Cause.DAEMON, ANY),
    "hung-holdfastd": Kind(lambda c, n: faults.hung(c.lab, n, "holdfastd"), Harm.MANAGER, Cause.DAEMON,
                           hold_s=REACTION_S),
    "stop-holdfastd": Kind(lambda c, n: faults.service_stopped(c.lab, n, "holdfastd"), Harm.MANAGER | Harm.STANDBY,
                           Cause.DAEMON, ANY, REACTION_S, planned=True),
    "kill-corosync": Kind(lambda c, n: faults.kill(c.lab, n, "corosync"), Harm.VOTE, Cause.NODE, ANY),
    "stop-corosync": Kind(lambda c, n: faults.service_stopped(c.lab, n, "corosync"), Harm.VOTE, Cause.NODE, ANY,
                          REACTION_S),
    "udp-blocked": Kind(lambda c, n: faults.udp_blocked(c.lab, n), Harm.VOTE, Cause.NODE, ANY, REACTION_S),

    "switchover": Kind(sequences.switchover, Harm.SERVER, Cause.REQUEST, "primary", planned=True, alone=True),
    "cold-start": Kind(sequences.cold_start, Harm.ALL, Cause.COLD_START, hold_s=0, alone=True, everywhere=True),
    "switch-reboot": Kind(sequences.switch_reboot, Harm.ALL, Cause.REBOOT, "primary", 0, "replicated", alone=True,
                          everywhere=True),
    "repeated-freeze": Kind(sequences.repeated_freeze, Harm.ALL, Cause.REBUILD, "primary", 0, "replicated",
                            alone=True, everywhere=True),
    "snapshot": Kind(sequences.restore_snapshot, Harm.ALL, Cause.REBOOT, needs="replicated", alone=True,
                     prelude=Cause.STALL),
    "snapshot-old-role": Kind(partial(sequences.restore_snapshot, old_role=True), Harm.ALL, Cause.REBOOT, "primary",
                              needs="replicated", planned=True, alone=True, prelude=Cause.STALL),
    "rewind-loses-target": Kind(sequences.rewind_loses_target, Harm.ALL, Cause.LINK, "primary",
                                needs="postgresql replicated", alone=True),
    "rewind-loses-source": Kind(sequences.rewind_loses_source, Harm.ALL, Cause.REBUILD, "primary",
                                needs="postgresql replicated", alone=True),

    "restore": Kind(data_faults.restore, Harm.SERVER, Cause.RESTORE, "primary", 0, "backups", planned=True, leads=True,
                    restores=True),
    "restore-behind": Kind(data_faults.restore_behind, Harm.ALL, Cause.RESTORE, "replica", 0, "backups one-site",
                           planned=True, alone=True, everywhere=True, restores=True),
    "rebuild": Kind(data_faults.rebuild, Harm.SERVER, Cause.REBUILD, "replica", needs="replicated", leads=True),
    "slow-rebuild": Kind(data_faults.slow_rebuild, Harm.SERVER, Cause.REBUILD, "replica", needs="postgresql replicated",
                         leads=True),
    "drift": Kind(data_faults.drift, Harm.NONE, Cause.REBUILD, "replica", needs="binlog replicated", leads=True),
}
