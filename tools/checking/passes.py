"""A cache of linter passes, shared by all checkouts. Failures are not stored.

A pass is an empty file. Its name is a hash of the linter's version and configuration, and of everything that the
linter reads. The hash covers the raw text of included files, because comments (NOLINT) and macros affect the result.
"""

import functools
import hashlib
import os
import re
import subprocess
from collections.abc import Callable, Iterable
from contextlib import suppress
from pathlib import Path

SOURCE = Path(__file__).resolve().parents[2]
CACHE = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache", "holdfast-lint")
BATCH = 200


@functools.cache
def version(program: str) -> str:
    try:
        text = subprocess.run([program, "--version"], cwd=SOURCE, capture_output=True, text=True).stdout
    except FileNotFoundError:
        return "not installed"
    return re.sub(r"Host CPU.*", "", text)


@functools.cache
def _hash(path: Path, _changed_ns: int) -> str:
    return hashlib.sha256(path.read_bytes()).hexdigest()


def file_hash(path: Path) -> str:
    return _hash(path, path.stat().st_ctime_ns) if path.is_file() else ""


def _entry(argv: list[str], name: str, inputs: Iterable[str | Path]) -> Path:
    contents = [file_hash(path) for path in map(SOURCE.joinpath, inputs)]
    key = repr([version(argv[0]), argv, name, contents]).replace(f"{SOURCE}/", "")
    return CACHE / hashlib.sha256(key.encode()).hexdigest()


def unless_passed(lint: Callable[[list[str]], list[str]], argv: list[str], inputs: dict[str, list[str]]) -> list[str]:
    """Calls `lint` with the files that have no stored pass, and returns its findings.

    `argv` is the linter and its settings. `inputs` maps each file to the other files that affect its result.
    """
    def entry(name: str) -> Path:
        return _entry(argv, name, [name, *inputs[name]])

    entries = {name: entry(name) for name in inputs}
    pending = [name for name in inputs if not os.path.exists(entries[name])]
    findings = []
    for batch in (pending[at:at + BATCH] for at in range(0, len(pending), BATCH)):
        if found := lint(batch):
            findings += found
            continue
        with suppress(OSError):     # The cache is optional.
            CACHE.mkdir(parents=True, exist_ok=True)
            for name in batch:
                if entry(name) == entries[name]:    # Otherwise a file was edited while the linter ran.
                    entries[name].touch()
    return findings


def configuration(name: str, *files: str) -> list[str]:
    """The configuration files that exist in the directories above a file."""
    return [str(above / file) for above in Path(name).parents for file in files if (SOURCE / above / file).exists()]


@functools.cache
def _includes(name: str) -> list[str]:
    words = re.findall(r'^\s*#\s*include\s*["<](.+?)[">]', (SOURCE / name).read_text(encoding="utf-8"), re.M)
    places = (os.path.normpath(Path(root, word)) for word in words for root in (os.path.dirname(name), "src"))
    return [place for place in places if (SOURCE / place).is_file()]


def project_headers(name: str) -> list[str]:
    """The headers that cppcheck reads: those of every #if branch, but no system headers."""
    found = [name]
    for file in found:
        found += [header for header in _includes(file) if header not in found]
    return found[1:]
