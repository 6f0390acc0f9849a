"""The record of a run: one JSON line for each finished job, with the result and time of each of its tests."""

import hashlib
import json
import subprocess
from contextlib import suppress
from dataclasses import asdict
from pathlib import Path

from .job import SOURCE, Job, Result


def source_version() -> str:
    """A hash of the contents of all files that git tracks or would add."""
    listed = subprocess.run(["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"], cwd=SOURCE,
                            capture_output=True, text=True, check=False).stdout
    digest = hashlib.sha256()
    for name in sorted(listed.split("\0")):
        if (SOURCE / name).is_file():
            digest.update(name.encode() + (SOURCE / name).read_bytes())
    return digest.hexdigest()[:12]


class Record:
    def __init__(self, path: Path, source: str) -> None:
        self.path, self.source = path, source
        self.entries = {}
        for line in path.read_text(encoding="utf-8").splitlines() if path.exists() else []:
            with suppress(ValueError):      # An interruption can leave half a line.
                entry = json.loads(line)
                self.entries[entry["job"]] = entry

    def results(self, job: Job) -> list[Result]:
        return [Result(**test) for test in self.entries[job.name]["tests"]]

    def is_outdated(self, job: Job) -> bool:
        return bool(self.entries[job.name]["source"] != self.source)

    def is_done(self, job: Job) -> bool:
        """Resuming is no retry: a failure stands until the sources change."""
        if job.name not in self.entries:
            return False
        results = {test.result for test in self.results(job)}
        return not self.is_outdated(job) if "failed" in results else "passed" in results

    def forget(self, jobs: list[Job]) -> None:
        for job in jobs:
            self.entries.pop(job.name, None)
        new = self.path.with_suffix(".new")
        new.write_text("".join(json.dumps(entry) + "\n" for entry in self.entries.values()), encoding="utf-8")
        new.replace(self.path)

    def add(self, job: Job, results: list[Result]) -> None:
        entry = {"job": job.name, "source": self.source, "command": job.argv, "tests": [asdict(r) for r in results]}
        self.entries[job.name] = entry
        with self.path.open("a", encoding="utf-8") as file:
            file.write(json.dumps(entry) + "\n")
