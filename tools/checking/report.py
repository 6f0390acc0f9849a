"""Prints progress and the summary, and decides which skips are acceptable."""

import shlex
from collections import Counter
from dataclasses import replace
from fnmatch import fnmatch
from pathlib import Path

from .job import Job, Result

SLOWEST = 10
LOG_LINES = 40
# In CI, any other skip is a failure.
EXPECTED_SKIPS = (
    "unit/test_driver_watchdog:real",       # would arm the host's watchdog
    "*/test_place_samples:*",               # the sample problems are not part of the repository
)


def without_unexpected_skips(results: list[Result]) -> list[Result]:
    return [replace(r, result="failed", reason=f"unexpected skip: {r.reason}")
            if r.result == "skipped" and not any(fnmatch(r.test, known) for known in EXPECTED_SKIPS) else r
            for r in results]


def line_of(result: Result) -> str:
    word = "FAILED" if result.result == "failed" else result.result
    return f"{word:8} {result.seconds:6.1f} s  {result.test}  {result.reason[:600]}".rstrip()


def progress(job: Job, results: list[Result], log: Path) -> None:
    lines = list(map(line_of, results))
    if any(r.result == "failed" for r in results) and log.exists():
        lines += [f"    | {line[:400]}" for line in log.read_text(errors="replace").splitlines()[-LOG_LINES:]]
        lines += [f"    command: {shlex.join(job.argv)}", f"    log: {log}"]
    print("\n".join(lines), flush=True)


def summary(results: list[Result], notes: list[str]) -> int:
    """Returns the exit status."""
    if slow := sorted((r for r in results if r.seconds >= 1), key=lambda r: -r.seconds):
        print("\nSlowest tests:", *map(line_of, slow[:SLOWEST]), sep="\n")
    for kind, title in (("expected", "Expected failures"), ("skipped", "Skipped"), ("failed", "Failed")):
        if some := [line_of(r) for r in results if r.result == kind]:
            print(f"\n{title}:", *some, sep="\n")
    count = Counter(r.result for r in results)
    skipped = f", {count['skipped']} skipped" if count["skipped"] else ""
    expected = [f"Expected failures, not counted below: {count['expected']}"] if count["expected"] else []
    print("", *notes, *expected, f"{count['passed']} passed, {count['failed']} failed{skipped}", sep="\n", flush=True)
    return 1 if count["failed"] or not results else 0
