"""The soak test's jobs."""

import secrets
from collections.abc import Iterator
from dataclasses import replace

from .builds import in_lab
from .job import Job
from .servers import install


def jobs(full: bool) -> Iterator[Job]:
    def job(name: str, *arguments: str) -> Job:
        return replace(in_lab(f"soak/{name}", "native", "drill/soak", *arguments, alone=full), counted=False,
                       prepare=install("mysql-8.4") if "mysql" in arguments else ())

    if not full:
        yield job("fixed", "--tolerant", "--draw", "port-blocked/primary+storm", "stop-corosync/others+lock",
                  "power-cut/replica+bulk+role-settings")
        return
    yield job("pair/mariadb", "--engine", "mariadb", "--pair", "--rounds", "15",
              "--seed", str(secrets.randbelow(10 ** 6)))
    for engine in ("postgresql", "mariadb", "mysql"):
        yield job(f"unobserved/{engine}", "--engine", engine, "--draw", "hung-server/replica+hung-disk/primary+long")
        yield job(f"zones/{engine}", "--engine", engine, "--zones", "--rounds", "12",
                  "--seed", str(secrets.randbelow(10 ** 6)))
        for storage, rounds in (("replicated", "25"), ("shared", "10")):
            yield job(f"{storage}/{engine}", "--engine", engine, "--storage", storage, "--rounds", rounds,
                      "--seed", str(secrets.randbelow(10 ** 6)))
