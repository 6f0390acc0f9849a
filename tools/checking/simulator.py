"""The simulator's jobs. Each job has the files that it reads among its arguments."""

import sys
from collections.abc import Iterator

from .builds import BUILD
from .job import SOURCE, Job

PAGE = "docs/internals/verification.md"
PLANTED_PARTS = 4
# The first seeds of the replicated generator's other kinds of cluster (sim/replicated.h, sim/placement.h).
ZONES, SINGLE_ACK, PLACEMENT = 10 ** 12, 2 * 10 ** 12, 10 ** 14

# Name, command, first seed, seeds in `make check-full`, and seeds in about a minute.
GENERATORS = [
    ("shared", ["sim"], 0, 10000, 12000),
    ("replica", ["copies"], 0, 5000, 20000),
    ("replicated", ["copies", "--replicated"], 0, 10000, 12000),
    ("zone", ["copies", "--replicated"], ZONES, 3000, 7000),
    ("single-ack", ["copies", "--replicated"], SINGLE_ACK, 5000, 8000),
    ("placement", ["copies", "--replicated"], PLACEMENT, 2000, 8000),
    ("standby", ["copies", "--standby"], 0, 10000, 15000),
    ("pair", ["copies", "--pair"], 0, 10000, 6000),
    ("hurried", ["copies", "--hurried"], 0, 5000, 8000),
    ("operation", ["copies", "--operations"], 0, 2000, 8000),
    ("module", ["modules"], 0, 3000, 3000),
]


def job(name: str, program: str, *arguments: object, counted: bool = False) -> Job:
    return Job(f"sim/{name}", [str(BUILD / "sim" / program), *map(str, arguments)], counted=counted,
               targets={BUILD: [f"sim/{program}"]})


def files(pattern: str) -> list[str]:
    return sorted(str(path.relative_to(SOURCE)) for path in SOURCE.glob(pattern))


def case_tests(name: str, tests: str, *programs: str) -> Job:
    paths = [f"sim/{program}" for program in programs]
    argv = [sys.executable, "test/check/test_sim_cases.py", tests, *(str(BUILD / path) for path in paths)]
    return Job(f"sim/{name}", argv, targets={BUILD: paths})


def slow_jobs() -> Iterator[Job]:
    for part in range(1, PLANTED_PARTS + 1):
        yield job(f"planted-faults/{part}", "planted", "--known", "sim/planted.txt", "part", part, PLANTED_PARTS)
    yield job("planted-faults/without-a-fault", "planted", "clean")
    yield job("planted-faults/cases", "planted", "cases", *files("sim/cases/*.case"), counted=True)
    yield case_tests("planted-faults/case-reports", "Planted", "planted")
    yield case_tests("case-format", "Cases", "cases", "sim", "copies", "modules")
    for name, (program, *options), first, seeds, _ in GENERATORS:
        yield job(f"more-{name}-seeds", program, *options, "--seeds", seeds, "--first", first + 1001)
    yield job("more-story-seeds", "copies", "--stories", 4, "--first", 1)
    yield job("replica-fault-orders", "copies", "--orders", "--every", 7)
    yield job("replicated-fault-pairs", "copies", "--replicated", "--orders", "--every", 7)
    yield job("interrupted-prefixes", "worlds", "prefixes")
    yield job("small-worlds", "worlds", "small", 2)
    yield Job("sim/model", ["sim/model/check", "--model", *files("sim/model/*.pml")], counted=True)
    yield Job("sim/current-result", ["tools/verified", "current", PAGE], counted=True, reads=["src/core"])


def jobs(full: bool) -> Iterator[Job]:
    if full:
        yield from slow_jobs()
    yield job("fixed-seeds", "sim", "--seeds", 1000, "--first", 1, "--jobs", 1)
    yield job("fixed-replica-seeds", "copies", "--seeds", 500)
    yield job("fixed-replicated-seeds", "copies", "--replicated", "--seeds", 1000)
    yield job("fixed-hurried-seeds", "copies", "--hurried", "--seeds", 1000)
    yield job("operations", "copies", "--operations")
    yield job("restores", "copies", "--restores")
    yield job("replicated-stories", "copies", "--replicated", "--stories")
    yield job("fixed-standby-seeds", "copies", "--standby", "--seeds", 500)
    yield job("fixed-pair-seeds", "copies", "--pair", "--seeds", 300)
    yield job("standby-stories", "copies", "--standby", "--stories")
    yield job("interrupted-site-switchovers", "copies", "--standby", "--orders")
    yield job("zones", "copies", "--zones")
    yield job("single-ack", "copies", "--single-ack")
    yield job("placement-stories", "copies", "--placement")
    yield job("fixed-module-seeds", "modules", "--seeds", 300)
    yield job("cases", "cases", *files("sim/cases/*.case"), counted=True)
    yield Job("sim/published-result", ["tools/verified", "check", PAGE], counted=True)
    yield Job("sim/core-purity", ["sh", "-c", '"$1" "$0"/src/core/libholdfast-core.a.p/*.o', str(BUILD),
                                  "test/core_purity.sh"], targets={BUILD: ["src/core/libholdfast-core.a"]})
    for story in sorted(SOURCE.glob("test/golden/*.txt")):
        yield job(f"golden/{story.stem}", "golden", story.relative_to(SOURCE))


def fresh(seed: int) -> Iterator[Job]:
    """Jobs of about a minute each. A violation prints a saved case, and how to make it a test."""
    start = seed * 2 ** 15 % (ZONES - 2 ** 15)     # Consecutive seeds give ranges that do not overlap.
    for name, (program, *options), first, _, seeds in GENERATORS:
        yield job(f"fresh-{name}-seeds", program, *options, "--seeds", seeds, "--first", first + start)
    yield job("fresh-story-seeds", "copies", "--stories", 6, "--first", start)
