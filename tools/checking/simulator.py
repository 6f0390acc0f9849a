"""The simulator's jobs."""

import secrets
from collections.abc import Iterator

from .builds import BUILD
from .job import SOURCE, Job


def jobs(full: bool) -> Iterator[Job]:
    def job(name: str, program: str, *arguments: object) -> Job:
        return Job(f"sim/{name}", [str(BUILD / "sim" / program), *map(str, arguments)],
                   targets={BUILD: [f"sim/{program}"]})

    if full:
        first = secrets.randbelow(2 ** 31)
        yield job("planted-faults", "planted")
        yield job("fresh-seeds", "sim", "--seeds", 10000, "--first", first, "--jobs", 1)
        yield job("fresh-replica-seeds", "copies", "--seeds", 5000, "--first", first)
        yield job("fresh-replicated-seeds", "copies", "--replicated", "--seeds", 5000, "--first", first)
        yield job("fresh-standby-seeds", "copies", "--standby", "--seeds", 5000, "--first", first)
        yield job("fresh-zone-seeds", "copies", "--replicated", "--seeds", 3000, "--first", 10 ** 12 + first)
        yield job("fresh-single-ack-seeds", "copies", "--replicated", "--seeds", 3000, "--first", 2 * 10 ** 12 + first)
        yield job("fresh-module-seeds", "modules", "--seeds", 3000, "--first", first)
        yield job("operation-seeds", "copies", "--operations", "--seeds", 2000, "--first", first)
        yield job("replica-fault-orders", "copies", "--orders", "--every", 7)
        yield job("replicated-fault-pairs", "copies", "--replicated", "--orders", "--every", 7)
        yield job("interrupted-prefixes", "worlds", "prefixes")
        yield job("small-worlds", "worlds", "small", 2)
        yield Job("sim/model", ["sim/model/check"], counted=True)
    yield job("fixed-seeds", "sim", "--seeds", 1000, "--first", 1, "--jobs", 1)
    yield job("fixed-replica-seeds", "copies", "--seeds", 500)
    yield job("fixed-replicated-seeds", "copies", "--replicated", "--seeds", 1000)
    yield job("operations", "copies", "--operations")
    yield job("replicated-stories", "copies", "--replicated", "--stories")
    yield job("fixed-standby-seeds", "copies", "--standby", "--seeds", 500)
    yield job("standby-stories", "copies", "--standby", "--stories")
    yield job("interrupted-site-switchovers", "copies", "--standby", "--orders")
    yield job("zones", "copies", "--zones")
    yield job("single-ack", "copies", "--single-ack")
    yield job("placement-stories", "copies", "--placement")
    yield job("fixed-module-seeds", "modules", "--seeds", 300)
    yield job("cases", "cases", *sorted(path.relative_to(SOURCE) for path in SOURCE.glob("sim/cases/*.case")))
    yield Job("sim/published-result", ["tools/verified", "check"])
    yield Job("sim/core-purity", ["sh", "-c", 'test/core_purity.sh "$0"/src/core/libholdfast-core.a.p/*.o', str(BUILD)],
              targets={BUILD: ["src/core/libholdfast-core.a"]})
    for story in sorted(SOURCE.glob("test/golden/*.txt")):
        yield job(f"golden/{story.stem}", "golden", story.relative_to(SOURCE))
