"""The jobs that run the scenarios of test/lab/scenarios. The scenarios of a job share a lab."""

import functools
import json
import subprocess
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import replace
from typing import TypedDict

from .areas import AREAS, area_of
from .builds import in_lab
from .job import SOURCE, Job
from .servers import preparation_of

# These clusters take long to start, so the scenarios of several files share one. Any other file gets a new cluster.
SHARED = ("three",)
SEEDED = ("differential_", "operations_struck_")        # The scenarios that begin with these words read SEED.


class Scenario(TypedDict):
    name: str
    file: str
    cluster: str
    native: bool
    alone: bool


@functools.cache
def listed() -> list[Scenario]:
    found: list[Scenario] = json.loads(subprocess.check_output([SOURCE / "test/lab/run", "--json"]))
    return found


def inputs_of(group: list[Scenario]) -> list[str]:
    """Their files, and what test/lab/run builds their cluster from."""
    files = sorted({one["file"] for one in group})
    return [*(f"test/lab/scenarios/{file}.py" for file in files), "test/lab/*.yaml", "test/lab/scenarios/*_world.py",
            *(["lab/support/systemd_world.py", "debian", "tools/deb"] if area_of(files[0]) == "systemd" else [])]


def job_of(group: list[Scenario], tolerant: bool) -> Job:
    files, tests = sorted({one["file"] for one in group}), [one["name"] for one in group]
    nodes, alone = "native" if group[0]["native"] else "kernels", group[0]["alone"]
    name = f"cluster/{'+'.join(sorted(set(map(area_of, files))))}/{'+'.join(files)}/{nodes}{'-alone' * alone}"
    job = in_lab(name, nodes, "test/lab/run", *(["--tolerant"] if tolerant else []), *tests, alone=alone)
    return replace(job, tests=tests, reads=[*job.reads, *inputs_of(group)],
                   prepare=preparation_of((one["file"], one["name"]) for one in group))


def jobs(full: bool, by_area: bool = True) -> Iterator[Job]:
    """`by_area` keeps the scenarios of different areas in different jobs."""
    groups = defaultdict(list)
    for one in listed():
        if one["file"].startswith("engine_versions"):
            continue
        area = area_of(one["file"])
        if full or one["name"] in AREAS[area][1].split():
            shares_with = one["file"] if one["cluster"] not in SHARED else area if by_area else ""
            groups[one["cluster"], shares_with, one["alone"]].append(one)
    for group in groups.values():
        job = job_of(group, tolerant=not full)
        yield replace(job, env={"ROUNDS": "10"}) if full and job.matches("differential") else job


def fresh(seed: int) -> Iterator[Job]:
    for one in listed():
        if one["name"].startswith(SEEDED):
            job = job_of([one], tolerant=True)
            yield replace(job, name=f"{job.name}/{one['name']}", argv=["env", f"SEED={seed}", "ROUNDS=10", *job.argv])
