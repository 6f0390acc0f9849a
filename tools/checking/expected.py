"""The list of expected failures: tests that show a fault of the product that is not fixed yet."""

import re
from dataclasses import dataclass, replace
from pathlib import Path

from .job import SOURCE, Result

LIST = SOURCE / "test/expected-failures.txt"


@dataclass(frozen=True)
class Entry:
    test: str           # a job, JOB:TEST, or only TEST
    message: str        # part of the failure's message
    fault: str

    def names(self, result: Result) -> bool:
        return result.test == self.test or result.test.endswith(f":{self.test}")


def read(path: Path = LIST) -> list[Entry]:
    entries: list[Entry] = []
    for number, line in enumerate(path.read_text(encoding="utf-8-sig").splitlines(), 1):
        if not line.strip() or line.lstrip().startswith("#"):
            continue
        fields = [field.strip() for field in line.split("|")]
        if len(fields) != 3 or not all(fields):
            raise SystemExit(f"{path}:{number}: use the form TEST | TEXT IN ITS FAILURE MESSAGE | SENTENCE")
        if any(entry.test == fields[0] for entry in entries):
            raise SystemExit(f"{path}:{number}: {fields[0]} is listed twice")
        entries.append(Entry(*fields))
    return entries


def judge(result: Result, entries: list[Entry]) -> Result:
    """A listed test must fail, and in the listed way."""
    entry = next((entry for entry in entries if entry.names(result)), None)
    if not entry or result.result == "skipped":
        return result
    if result.result == "passed":
        return replace(result, result="failed", reason=f"passed unexpectedly: remove it from {LIST.name}")
    if re.search(re.escape(entry.message) + r"(?!\d)", result.reason):
        return replace(result, result="expected", reason=entry.fault)
    return replace(result, reason=f'{result.reason} (only a failure with "{entry.message}" is expected)')


def without_a_test(results: list[Result], entries: list[Entry]) -> list[Result]:
    """For the results of all jobs."""
    return [Result(entry.test, "failed", 0, f"{LIST.name} lists this test, but no job ran it")
            for entry in entries if not any(map(entry.names, results))]
