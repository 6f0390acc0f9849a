"""The soak test's jobs: fixed rounds for the verdict, and fresh rounds for the search. See drill/README.md."""

import random
from collections.abc import Iterator
from dataclasses import replace

from .builds import in_lab
from .job import Job
from .servers import install

ENGINES = ("postgresql", "mariadb", "mysql")
FRESH_MINUTES = 2.5     # The round in progress then still ends.

# A job is named ENGINE/STORAGE, followed by further options of drill/soak. Its draws are played in order on one
# cluster. Each must give the same verdict every time; a draw that fails only sometimes belongs to the search.
QUICK = ("port-blocked/primary+storm", "stop-corosync/others+lock", "power-cut/replica+bulk+role-settings")
FIXED = {
    "postgresql/replicated": (
        *QUICK, "hung-holdfastd/primary", "drop-one-link/primary", "packet-loss/replica", "rewind-loses-target/primary",
        "rewind-loses-source/primary", "udp-blocked/primary+port-blocked/primary+long", "switch-reboot/primary",
        "unreadable-files/primary", "repeated-freeze/primary", "replication-blocked/others",
        "full-disk/primary+lock+expired-login", "port-blocked/primary+reset/replica+at-once+unattended",
        "switchover/primary+slow-checkpoint", "switchover/primary+slow-replay", "power-cut/primary+slow-replay",
        "freeze/primary+freeze/replica", "freeze/replica+freeze/primary+long", "switchover/primary+slow-link",
        "hung-disk/primary+slow-replay", "hung-server/replica+hung-disk/primary+long",
        "port-blocked/primary+full-disk/replica+report", "full-disk/primary+power-cut/replica+lock"),
    "mariadb/replicated": (
        "udp-blocked/primary+very-long", "partition/primary+stray-files", "end-senders/primary+expired-login",
        "stop-holdfastd/others", "full-disk/primary", "snapshot/replica+float", "cold-start/primary",
        "switch-reboot/primary", "repeated-freeze/primary", "packet-loss/replica",
        "hung-server/replica+hung-disk/primary+long", "replication-blocked/others", "full-disk/replica+bulk",
        "stop-corosync/replica+full-root-disk/primary+at-once+report+long",
        "full-root-disk/primary+power-cut/replica+at-once+storm+expired-login"),
    "mysql/replicated": (
        "kill-server/primary+root-password", "cut-5s/replica+report", "drop-inbound/primary",
        "snapshot-old-role/primary", "hung-server/primary", "drift/replica+power-cut/primary",
        "drift/others+power-cut/primary"),
    "postgresql/replicated/default-limits": (
        "power-cut/primary+hurried", "port-blocked/primary+hurried",
        "slow-rebuild/replica+power-cut/third+at-once+required-1+hurried"),
    "postgresql/replicated/pair/default-limits": (
        "power-cut/replica+long", "freeze/replica+long", "unplug/replica+long",
        "power-cut/replica+port-blocked/primary", "full-root-disk/primary", "power-cut/replica+required-1+hurried"),
    "mariadb/replicated/pair": (
        "udp-blocked/primary+kill-server/primary+long", "replication-blocked/replica+power-cut/primary+required-0",
        "power-cut/replica+storm+required-1+unattended", "hung-holdfastd/primary+kill-server/primary+at-once",
        "stop-holdfastd/replica+udp-blocked/primary+required-1+very-long"),
    "postgresql/replicated/backups": (
        "power-cut/primary+archive-outage", "restore/primary", "restore-behind/replica",
        "rebuild/replica+power-cut/primary+at-once", "switchover/primary+archive-backlog"),
    "mariadb/replicated/backups": (
        "power-cut/primary+archive-outage", "drift/others+power-cut/primary", "restore-behind/replica",
        "switchover/primary+archive-backlog", "power-cut/primary+slow-link"),
    "postgresql/replicated/certificates": (
        "wrong-names/primary", "no-virtual-name/primary+kill-holdfastd/primary",
        "other-authority/replica+kill-holdfastd/replica", "expired-certificate/replica+reset/replica",
        "wrong-key/others+power-cut/primary", "missing-files/primary+reset/primary",
        "empty-files/replica+stop-holdfastd/replica", "empty-ca/others+switchover/primary",
        "other-authority/others+power-cut/primary+at-once", "lapsed-certificate/replica+reset/replica"),
    "mariadb/replicated/certificates": (
        "other-authority/replica+reset/replica", "wrong-names/others+power-cut/primary",
        "expired-certificate/primary+kill-holdfastd/primary", "missing-files/replica+kill-server/replica",
        "lapsed-certificate/replica+switchover/primary"),
    "mysql/replicated/certificates": ("other-authority/others+power-cut/primary", "empty-files/replica+reset/replica"),
    "postgresql/shared/certificates": (
        "wrong-names/primary+kill-server/primary", "missing-files/primary+reset/primary"),
    "postgresql/replicated/zones": ("site-loss/primary", "site-cut-1s/replica"),
    "mariadb/replicated/zones": ("site-isolation/primary", "site-reset/third"),
    "postgresql/replicated/regions": (
        "bulk+region-loss/standby+power-cut/primary", "cannot-connect/active+long+switchover",
        "stop-corosync/active+cannot-connect/active+link-cut/standby+promote+reconnect",
        "dead-holdfastd/leader+long", "dead-holdfastd/leader+region-loss/active+promote+failback",
        "frozen-holdfastd/active+link-cut/standby+promote+reconnect", "region-loss/standby+region-reset/active",
        "switchover+at-once+kill-holdfastd/primary", "switchover+at-offer+link-cut/standby",
        "frozen-holdfastd/leader+long+switchover"),
    "postgresql/shared/default-limits": (
        *["kill-server/primary"] * 6,       # three restarts, two failovers, and the failed state
        "power-cut/primary", "hung-disk/primary", "partition/primary"),
    "mariadb/shared": ("none/primary+lock+bulk", "kill-holdfastd/primary", "drop-outbound/replica", "reset/primary"),
    "mysql/shared": ("switchover/primary", "stuttering-disk/primary", "cut-1s/primary", "kill-corosync/replica"),
}


def _job(name: str, setup: str, *arguments: str) -> Job:
    engine, storage, *flags = setup.split("/")
    job = in_lab(f"soak/{name}", "native", "drill/soak", "--engine", engine, "--storage", storage,
                 *(f"--{flag}" for flag in flags), "--tolerant", "--keep-going", *arguments)
    return replace(job, prepare=install("mysql-8.4") if engine == "mysql" else [])


def _fixed(name: str, setup: str, draws: tuple[str, ...]) -> Job:
    """drill/soak numbers the repetitions of a draw, as in `reset/primary#2`."""
    tests = [f"{draw}#{count + 1}" if (count := draws[:at].count(draw)) else draw for at, draw in enumerate(draws)]
    return replace(_job(name, setup, "--draw", *draws), tests=tests)


def jobs(full: bool) -> Iterator[Job]:
    if not full:
        yield _fixed("fixed", "postgresql/replicated", QUICK)
        return
    for setup, draws in FIXED.items():
        yield _fixed(setup, setup, draws)


def fresh(seed: int) -> Iterator[Job]:
    """A job of about three minutes for each engine and kind of storage, and one for two regions.

    The seed also chooses layouts and options.
    """
    dice = random.Random(seed)
    for engine in ENGINES:
        for storage in ("replicated", "shared"):
            layout = dice.choice(("", "", "/pair", "/zones")) if storage == "replicated" else ""
            backups = dice.choice(("", "/backups")) if storage == "replicated" else ""
            setup = f"{engine}/{storage}{layout}{backups}{dice.choice(('', '', '/default-limits'))}"
            setup += dice.choice(("", "", "/certificates"))
            yield _job(f"fresh/{engine}/{storage}", setup, "--seed", str(dice.randrange(1, 10**9)),
                       "--minutes", str(FRESH_MINUTES))
    yield _job("fresh/postgresql/regions", "postgresql/replicated/regions", "--seed", str(dice.randrange(1, 10**9)),
               "--minutes", str(FRESH_MINUTES))
