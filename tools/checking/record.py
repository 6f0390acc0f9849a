"""The record of a run: one JSON line for each finished job, with the result and time of each of its tests."""

import hashlib
import json
import secrets
import subprocess
from contextlib import suppress
from dataclasses import asdict
from pathlib import Path

from .job import SOURCE, Job, Result

UNKNOWN = f"unknown-{secrets.token_hex(4)}"


def source_version() -> str:
    """A hash of the contents of all files that git tracks or would add. Without git, no two runs share a version."""
    listed = subprocess.run(["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"], cwd=SOURCE,
                            capture_output=True, text=True, check=False).stdout
    if not listed:
        return UNKNOWN
    digest = hashlib.sha256()
    for name in sorted(listed.split("\0")):
        if (SOURCE / name).is_file():
            digest.update(name.encode() + (SOURCE / name).read_bytes())
    return digest.hexdigest()[:12]


class Record:
    """Holds only the results of this version of the sources."""

    def __init__(self, path: Path, source: str) -> None:
        self.path, self.source = path, source
        self.entries = {}
        for line in path.read_text(encoding="utf-8").splitlines() if path.exists() else []:
            with suppress(ValueError):      # An interruption can leave half a line.
                entry = json.loads(line)
                if entry["source"] == source:
                    self.entries[entry["job"]] = entry

    def results(self, job: Job) -> list[Result]:
        return [Result(**test) for test in self.entries[job.name]["tests"]]

    def has(self, job: Job) -> bool:
        return job.name in self.entries

    def is_done(self, job: Job) -> bool:
        """Resuming is no retry: a failure stands until the sources change. Only a skipped job runs again."""
        return self.has(job) and any(test.result != "skipped" for test in self.results(job))

    def forget(self, jobs: list[Job]) -> None:
        for job in jobs:
            self.entries.pop(job.name, None)
        self._rewrite()

    def invalidate(self, jobs: list[Job]) -> None:
        """Keeps the results in the file, but no later run counts them."""
        for job in filter(self.has, jobs):
            self.entries[job.name]["source"] = "mixed"
        self._rewrite()

    def _rewrite(self) -> None:
        new = self.path.with_suffix(".new")
        new.write_text("".join(json.dumps(entry) + "\n" for entry in self.entries.values()), encoding="utf-8")
        new.replace(self.path)

    def add(self, job: Job, results: list[Result]) -> None:
        entry = {"job": job.name, "source": self.source, "command": job.argv, "tests": [asdict(r) for r in results]}
        self.entries[job.name] = entry
        with self.path.open("a", encoding="utf-8") as file:
            file.write(json.dumps(entry) + "\n")
