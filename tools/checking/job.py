"""A job is one command that runs one or more tests. It is the unit of scheduling and of resuming."""

import os
from dataclasses import dataclass, field
from pathlib import Path

SOURCE = Path(__file__).resolve().parents[2]
CORES = len(os.sched_getaffinity(0))
SLOTS = 2 * CORES       # Most tests wait more than they compute.

Command = tuple[str, ...]


@dataclass
class Job:
    name: str                       # AREA/TEST
    argv: list[str]
    env: dict[str, str] = field(default_factory=dict)
    cwd: Path = SOURCE
    timeout_s: float = 1800
    slots: int = 1                  # SLOTS: nothing else runs meanwhile
    needs: str = ""                 # "native" or "kernels": a lab of such nodes; "host": mounts and control groups
    counted: bool = False           # The output names each test and ends with `N passed, N failed`.
    tests: list[str] = field(default_factory=list)          # Tests that must appear in that output.
    targets: dict[Path, list[str]] = field(default_factory=dict)    # What to compile first, by build directory.
    prepare: list[Command] = field(default_factory=list)    # Further builds. The job reports a missing product.
    reads: list[str] = field(default_factory=list)          # Files, directories and patterns; see inputs.py.

    @property
    def has_lab(self) -> bool:
        return self.needs in ("native", "kernels")

    def matches(self, selector: str) -> bool:
        """`cluster/replicas/copies` matches `cluster`, `replicas` and `replicas/copies`, and the names of its tests."""
        words = self.name.replace("+", "/")     # `a+b`: the job runs the scenarios of both
        return f"/{selector.strip('/').replace('+', '/')}/" in f"/{words}/" or selector in self.tests


@dataclass
class Result:
    test: str
    result: str                     # passed, failed, skipped or expected (expected.py)
    seconds: float
    reason: str = ""
