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
    """Path of a program that the build made. The released version (tools/released) has some of the same names."""
    for path in sorted(build().rglob(name)) if build().is_dir() else []:
        if build() / "released" not in path.parents and path.is_file() and os.access(path, os.X_OK):
            return str(path)
    raise NotBuilt(f"{name} is not in {build()}: run `make build` first")
