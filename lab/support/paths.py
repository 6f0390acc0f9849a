"""Where the build put the project's programs.

Failure: NotBuilt says which program is missing and what builds it.
"""

import functools
import os
from pathlib import Path

from . import REPOSITORY


class NotBuilt(Exception):
    """A program of the project is not there."""


def build():
    """The build folder; HOLDFAST_BUILD names another one."""
    return Path(os.environ.get("HOLDFAST_BUILD", REPOSITORY / "build"))


@functools.cache
def program(name):
    """Path of a compiled program. Other builds nested in this one (check, demo, released) are not searched."""
    for directory in ("src", "test", "sim", "demo"):
        for path in sorted((build() / directory).rglob(name)):
            if path.is_file() and os.access(path, os.X_OK):
                return str(path)
    raise NotBuilt(f"{name} is not in {build()}: run `make lab` first")
