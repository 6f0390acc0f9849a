"""The record of a run: one JSON line for each finished job, with the result and time of each of its tests."""

import json
from contextlib import suppress
from dataclasses import asdict
from pathlib import Path

from .job import Job, Result


class Record:
    """Holds the latest result of each job, with the fingerprint of the inputs that it had (inputs.py)."""

    def __init__(self, path: Path) -> None:
        self.path = path
        self.entries = {}
        for line in path.read_text(encoding="utf-8").splitlines() if path.exists() else []:
            with suppress(ValueError):      # An interruption can leave half a line.
                entry = json.loads(line)
                self.entries[entry["job"]] = entry

    def results(self, job: Job) -> list[Result]:
        return [Result(**test) for test in self.entries.get(job.name, {}).get("tests", [])]

    def is_valid(self, job: Job, inputs: str) -> bool:
        return bool(inputs) and self.entries.get(job.name, {}).get("inputs") == inputs

    def is_done(self, job: Job, inputs: str) -> bool:
        """Resuming is no retry: a failure stands until the job's inputs change. Only a skipped job runs again."""
        return self.is_valid(job, inputs) and any(test.result != "skipped" for test in self.results(job))

    def forget(self, jobs: list[Job]) -> None:
        for job in jobs:
            self.entries.pop(job.name, None)
        new = self.path.with_suffix(".new")
        new.write_text("".join(json.dumps(entry) + "\n" for entry in self.entries.values()), encoding="utf-8")
        new.replace(self.path)

    def add(self, job: Job, inputs: str, results: list[Result]) -> None:
        entry = {"job": job.name, "inputs": inputs, "command": job.argv, "tests": [asdict(r) for r in results]}
        self.entries[job.name] = entry
        with self.path.open("a", encoding="utf-8") as file:
            file.write(json.dumps(entry) + "\n")
