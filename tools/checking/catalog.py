"""The jobs of `make check` and `make check-full`."""

import json
import os
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

from holdfast_lab import host

from . import scenarios, simulator, soak
from .builds import BUILD, PRODUCT, SANITIZED, in_lab
from .job import SLOTS, SOURCE, Job
from .servers import install

MEMORY_CHECKS = {"MALLOC_PERTURB_": "165", "ASAN_OPTIONS": "allocator_may_return_null=1",
                 "UBSAN_OPTIONS": "print_stacktrace=1"}
EVERYTHING = ["*"]
# What these programs read through paths that they compute, or as a compiler's input.
FURTHER_INPUTS = {"engine": EVERYTHING, "check": ["tools", "test/lab"], "docs_commands": EVERYTHING}


def linters(selectors: list[str]) -> list[Job]:
    """The jobs of `make lint`. The last one checks that the linters find planted faults."""
    return select([Job("lint/new-files", ["tools/lint"], counted=True, targets={BUILD: PRODUCT}, reads=EVERYTHING),
                   Job("lint/source", ["tools/static-checks"], counted=True, reads=EVERYTHING),
                   Job("lint/self-test", ["/usr/bin/python3", "test/lint/test_lint.py"], reads=[".clang-tidy"])],
                  selectors)


def static(full: bool) -> Iterator[Job]:
    yield Job("static/docs", ["tools/docs-checks"], counted=True, targets={BUILD: PRODUCT}, reads=EVERYTHING)
    yield Job("static/lab-node", ["gcc", "-std=c17", "-D_GNU_SOURCE", "-O2", "-Wall", "-Wextra", "-Werror",
                                  "-o", str(BUILD / "lab-node"), *map(str, sorted(SOURCE.glob("lab/node/*.c")))])
    if full:
        yield Job("static/all-targets", ["ninja", "-C", str(BUILD)], targets={BUILD: ["all"]},
                  reads=["*.c", "*.h", "*.def", "*meson.build"])
        yield Job("static/site", ["tools/build-docs"], reads=["*.md", "docs", "mkdocs.yml"])


def meson_tests(build: Path, full: bool) -> Iterator[tuple[Job, bool]]:
    """Each with whether it is a C program."""
    tests, targets = (json.loads((build / f"meson-info/intro-{what}.json").read_text(encoding="utf-8"))
                      for what in ("tests", "targets"))
    files = {target["id"]: target["filename"] for target in targets}
    sources = {target["id"]: [os.path.relpath(file, SOURCE) for part in target["target_sources"]
                              for file in part.get("sources", [])] for target in targets}
    # A namespace that another job creates would otherwise inherit a test's mounts and keep them busy.
    isolated = [] if host.why_no_namespaces() else ["unshare", "--mount"]
    for test in sorted(tests, key=lambda t: -t["priority"]):
        suites = {suite.partition(":")[2] for suite in test["suite"]}
        if full or "full" not in suites:
            needed = [os.path.relpath(file, build) for target in test["depends"] for file in files[target]]
            compiled = Path(test["cmd"][0]).is_relative_to(build)
            yield Job(f"{'unit' if compiled else 'programs'}/{test['name']}", isolated + test["cmd"],
                      {**test["env"], **MEMORY_CHECKS},
                      Path(test["workdir"] or build), test["timeout"], needs="host" if "host" in suites else "",
                      targets={build: needed if compiled else PRODUCT + needed},
                      reads=[file for target in test["depends"] for file in sources[target] if file.startswith("test/")]
                      + FURTHER_INPUTS.get(test["name"], [])), compiled


def unit(full: bool) -> Iterator[Job]:
    yield from (job for job, compiled in meson_tests(SANITIZED, full) if compiled)
    for job, compiled in meson_tests(BUILD, full):
        if not compiled:
            yield job
        elif full and not job.needs:
            yield replace(job, name=job.name.replace("unit/", "optimized/"))


def without_cluster(server: str) -> Iterator[Job]:
    """The tests of the module, of restores and of logical replication, with another PostgreSQL version."""
    bindir, prepare = f"/var/cache/holdfast-engines/{server}/bin", install(server)
    yield Job(f"engine-versions/{server}/module", ["test/postgresql/test_module.py", bindir], prepare=prepare)
    programs = [str(BUILD / path) for path in ("src/cli/holdfast", "src/ship/holdfast-ship")]
    yield Job(f"engine-versions/{server}/restore", ["test/postgresql/test_restore.py", *programs, bindir],
              targets={BUILD: PRODUCT}, prepare=prepare)
    for program in ("test/test_driver_postgresql_module", "test/test_driver_postgresql_logical"):
        yield Job(f"engine-versions/{server}/{Path(program).name}", [str(BUILD / program)],
                  {"HF_POSTGRESQL_BINDIR": bindir}, needs="host", targets={BUILD: [program]}, prepare=prepare)


def engine_versions() -> Iterator[Job]:
    for scenario in scenarios.listed():
        if scenario["file"].startswith("engine_versions"):
            engine, *version = scenario["name"].partition("version_")[2].split("_")
            shared = scenario["file"] == "engine_versions"
            server = f"{engine}-{'.'.join(version)}"
            yield replace(scenarios.job_of([scenario], tolerant=True),
                          name=f"engine-versions/{server}{'' if shared else '/replicated'}")
            if engine == "postgresql" and shared:
                yield from without_cluster(server)
            if engine == "mysql" and shared:
                for program in ("test/test_driver_mariadb_stop", "test/test_driver_mariadb_outside"):
                    yield Job(f"engine-versions/{server}/{Path(program).name}", [str(BUILD / program)],
                              {"HF_MYSQL_BINDIR": f"/var/cache/holdfast-engines/{server}/bin"}, needs="host",
                              targets={BUILD: [program]}, prepare=install(server))


def end_to_end(full: bool) -> Iterator[Job]:
    if not full:
        yield in_lab("console/smoke", "native", "test/console/run", "--only", "now", "--only", "move_by_dragging")
        return
    yield in_lab("console/all", "native", "test/console/run")
    yield in_lab("lab/native", "native", "lab/selftest-native")
    yield in_lab("lab/kernels", "kernels", "lab/selftest")
    yield in_lab("drivers/array", "kernels", "/usr/bin/python3", "test/tool/driver_lab.py",
                 str(BUILD / "test/hf_driver_tool"))
    yield replace(in_lab("guide/commands", "kernels", "test/guide/run"), counted=False)
    yield replace(in_lab("demo/readme", "kernels", "demo/run", "--check", alone=True), counted=False,
                  env={"HOLDFAST_LAB_KERNEL": "stock,fast"})
    yield replace(in_lab("demo/fallbacks", "native", "test/demo/test_fallbacks.py", alone=True), counted=False,
                  targets={BUILD: [*PRODUCT, "sim/golden"]})
    replicated = ("--storage", "replicated")
    yield replace(in_lab("guide/replicated", "native", "test/guide/run", *replicated), counted=False,
                  prepare=install("minio"))
    yield replace(in_lab("demo/replicated", "native", "demo/run", "--check", *replicated, alone=True), counted=False)
    packages = str(BUILD.with_name(BUILD.name + "-deb"))
    yield replace(in_lab("package/deb", "kernels", "sh", "-c", 'exec test/deb/run "$0"/holdfast_*.deb', packages),
                  prepare=[("tools/deb", packages)], reads=EVERYTHING)
    rpms = str(BUILD.with_name(BUILD.name + "-rpm"))
    yield Job("package/rpm", ["test/rpm/run", rpms], needs="host", prepare=[("tools/rpm", rpms)], reads=EVERYTHING)


def select(found: list[Job], selectors: list[str]) -> list[Job]:
    return [job for job in found if not selectors or any(map(job.matches, selectors))]


def fresh(seed: int, selectors: list[str]) -> list[Job]:
    """The jobs of `make search` for one seed."""
    return select([job for part in (simulator, soak, scenarios) for job in part.fresh(seed)], selectors)


def jobs(full: bool, selectors: list[str]) -> list[Job]:
    found = [job for part in (static, simulator.jobs, unit, end_to_end, soak.jobs) for job in part(full)]
    found += scenarios.jobs(full, by_area=full or bool(selectors))
    if full:
        found = linters([]) + found
    if any(word.startswith("engine-versions") for word in selectors):       # Only on request: it downloads servers.
        found += engine_versions()
    if selectors:                   # Only on request: they download Debian 11 and 13.
        found += [Job(f"builds/{entry}", ["tools/build-matrix", entry], {"HOLDFAST_BUILD": str(BUILD)},
                      timeout_s=3600, slots=SLOTS, reads=EVERYTHING)
                  for entry in ("debian11", "gcc14", "clang", "arm64")]
    if "nvme" in selectors:         # Only on request: it downloads an emulator and two kernels.
        found.append(Job("nvme/target", ["test/nvme/run"], slots=SLOTS, counted=True,
                         targets={BUILD: [*PRODUCT, "test/hf_nvme_tool"]},
                         prepare=[("tools/install-packages", "test/nvme/packages")]))
    # Only a few labs and one host test can run at a time, so they start first. The other jobs fill the gaps.
    return sorted(select(found, selectors), key=lambda job: ("kernels", "host", "native", "").index(job.needs))
