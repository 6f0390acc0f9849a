"""The inputs of a job. Its result stays valid while they are unchanged.

They are its command and settings, the programs that were built for it, and the files of this checkout that it uses.
A job uses the files that its command and `Job.reads` name. A test program adds its directory, its imports and the paths
that it names.
"""

import ast
import hashlib
import os
import re
import subprocess
from collections.abc import Iterator
from contextlib import suppress
from fnmatch import filter as matching
from pathlib import Path

from .job import SOURCE, Job
from .passes import file_hash

# The built programs stand for src. Jobs declare what a tool reads, and which of the runner's imports they use.
NOT_FOLLOWED = ("src/", "tools/", "test/lab/run")
PATH_FUNCTIONS = ("join", "joinpath", "Path", "glob", "rglob")
SETTING = re.compile(r"HF_\w+|HOLDFAST_\w+|SEED|ROUNDS|OPERATIONS|PARTITIONS")       # variables that tests read
WORD = re.compile(r"[\w.*/-]+")
COMMENT = re.compile(r"/\* .*?\*/|^\s*(?:# |// )[^\n]*", re.S | re.M)


def _is_path(node: ast.AST) -> bool:
    if isinstance(node, ast.Call):
        return getattr(node.func, "attr", getattr(node.func, "id", "")) in PATH_FUNCTIONS
    return isinstance(node, ast.BinOp) and isinstance(node.op, ast.Div)


def _parts(node: ast.AST) -> list[str]:
    """The literal parts of an expression such as `SOURCE / "docs" / "index.md"`."""
    if isinstance(node, ast.Constant):
        return [node.value] if isinstance(node.value, str) else []
    if isinstance(node, ast.BinOp) and _is_path(node):
        return _parts(node.left) + _parts(node.right)
    return [part for one in node.args for part in _parts(one)] if isinstance(node, ast.Call) and _is_path(node) else []


def _words(text: str) -> list[str]:
    return [word for word in WORD.findall(text) if "/" in word or "." in word]


def _named_by_python(node: ast.AST) -> Iterator[str]:
    if isinstance(node, ast.Import | ast.ImportFrom):
        module = getattr(node, "module", None) or ""
        up = "../" * (getattr(node, "level", 0) - 1)
        for alias in node.names:
            names = f"{module}.{alias.name}".strip(".").split(".")
            for stem in ("/".join(names[:count]) for count in range(1, len(names) + 1)):
                yield from (f"{up}{stem}.py", f"{up}{stem}/__init__.py")
    elif isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant):
        return      # documentation
    elif isinstance(node, ast.Assign | ast.Expr) and ast.unparse(node).startswith("sys.path"):
        return      # Only the imported files of these directories count.
    elif _is_path(node) and (parts := _parts(node)) and all(map(WORD.fullmatch, parts)):
        # In `node.directory / "console"`, the word is not the directory of that name in the checkout.
        rooted = re.search(r"\b[A-Z_]{3,}\b|__file__", ast.unparse(node))
        yield from ["/".join(parts)] if rooted else _words("/".join(parts))
    elif isinstance(node, ast.Constant) and isinstance(node.value, str):
        yield from _words(node.value)
    else:
        for child in ast.iter_child_nodes(node):
            yield from _named_by_python(child)


class Checkout:
    """The files that git tracks or would add, at one moment."""

    def __init__(self, root: Path = SOURCE) -> None:
        self.root = root
        listed = subprocess.run(["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"], cwd=root,
                                capture_output=True, text=True, check=False).stdout
        self.files = {name for name in listed.split("\0") if name}
        self.directories = {str(above) for name in self.files for above in Path(name).parents} - {"."}
        self._expanded: dict[str, list[str]] = {}
        self._named: dict[tuple[str, str], set[str]] = {}

    def _expand(self, path: str) -> list[str]:
        if path not in self._expanded:
            pattern = f"{path}/*" if path in self.directories else path
            found = matching(self.files, pattern) if "*" in pattern else {path} & self.files
            self._expanded[path] = [name for name in found if pattern == path or not name.endswith("/README.md")]
        return self._expanded[path]

    def _paths_in(self, name: str) -> set[str]:
        """The files, directories and patterns that a program names. Other files name none."""
        words: list[str] = []
        with suppress(OSError, UnicodeDecodeError, SyntaxError):
            text = (self.root / name).read_text(encoding="utf-8")
            if name.endswith(".py") or re.match(r"#!.*python", text):
                words = list(_named_by_python(ast.parse(text)))
            elif name.endswith((".c", ".h", ".js", ".mjs")) or text.startswith("#!"):
                words = _words(re.sub(r"\$\w+/", " ./", COMMENT.sub("", text)))
        found = set()
        for word in {word.lstrip("/") for word in words if re.search(r"\w", word)}:
            starts = Path(name).parents[:1] if "*" in word and "/" not in word else Path(name).parents
            near = {os.path.normpath(start / word) for start in starts}
            if word.endswith(".py") and not near & self.files:      # a module in any directory of sys.path
                near = set(self._expand(f"*/{word}"))
            found |= near
        return {path for path in found if self._expand(path)}

    def _is_test(self, path: str) -> bool:
        """Such a program can read any file in its directory."""
        return path in self.files and not path.startswith(NOT_FOLLOWED) and not path.endswith((".txt", ".md"))

    def used_by(self, job: Job) -> set[str]:
        words = WORD.findall(" ".join([*job.argv, *map(" ".join, job.prepare)]))
        arguments = [os.path.relpath(job.cwd / word, self.root) for word in words if "/" in word]
        paths = [*arguments, *job.reads]
        paths += {os.path.dirname(path) for path in arguments if self._is_test(path)}
        for path in paths:
            if path in self.files and not path.startswith(NOT_FOLLOWED):
                version = path, file_hash(self.root / path)
                if version not in self._named:
                    self._named[version] = self._paths_in(path)
                paths += self._named[version].difference(paths)
        return {name for path in paths for name in self._expand(path)}

    def fingerprint(self, job: Job) -> str:
        """Empty without git, so that no result is reused."""
        built = [file for directory, targets in job.targets.items() for target in targets for file in
                 (sorted((directory / "stage").rglob("*")) if target == "--stage" else [directory / target])
                 if "/share/man/" not in str(file)]
        files = [*built, *map(self.root.joinpath, sorted(self.used_by(job)))]
        settings = sorted(item for item in os.environ.items() if SETTING.fullmatch(item[0]))
        inputs = [job.argv, job.env, settings, [(str(file), file_hash(file)) for file in files]]
        return hashlib.sha256(repr(inputs).encode()).hexdigest()[:16] if self.files else ""
