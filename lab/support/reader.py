"""Types the commands of a tutorial (transcript.py) into the lab's nodes, as a reader would."""

import os
import re
import subprocess
import time
from collections.abc import Iterable, Mapping
from pathlib import Path

from holdfast_lab import Lab

from . import REPOSITORY, database, transcript

COMMAND_S = 300
SETTLED_S = 120
REPEATED = ("holdfast status", "holdfast why", "holdfast history", "holdfast validate", "holdfast plan",
            "holdfast disks", "holdfast databases", "ls ")
# The reader pastes these into commands that match the first pattern. The second finds them in earlier output.
PASTED = {"token": (r"holdfast join ", r"^(hf1-\S+)"),
          "key": (r"install .*backup\.key$", r"^(AGE-SECRET-KEY-\S+)"),
          "password": (r"psql ", r"^Password of \S+ \(shown only once\): (\S+)")}
SCRIPT = "/root/.typed"


def copy_packages(lab: Lab, package: Path) -> None:
    for node in lab.nodes:
        for file in (package, *package.parent.glob("holdfast-postgresql-*.deb")):
            node.put_file(file, f"/root/{file.name}")


class Reader:
    """`own` replaces the page's example values. With `update`, any output is accepted once it stops changing."""

    def __init__(self, lab: Lab, own: Mapping[str, str] | None = None, update: bool = False) -> None:
        self.lab, self.own, self.update = lab, own or {}, update
        self.saved: dict[str, str] = {}
        self.results: list[tuple[transcript.Command, list[str]]] = []

    def _type(self, name: str, text: str) -> tuple[int, list[str]]:
        """The command goes through a file, because a here-document can contain a secret."""
        text = re.sub(r"(postgresql/|version: )15\b", rf"\g<1>{database.version_in(self.lab)}", text)
        for example, value in self.own.items():
            text = text.replace(example, value)
        pasted = [self.saved.get(what, "") for what, (command, _) in PASTED.items() if re.match(command, text)]
        self.lab[name].put(text + "\n", SCRIPT, 0o600)
        done = self.lab[name].run(["sh", SCRIPT], timeout=COMMAND_S, check=False, cwd="/root",
                                  stdin=("".join(pasted) + "\n").encode())
        for what, (_, shown) in PASTED.items():
            if found := re.search(shown, done.out, re.MULTILINE):
                self.saved[what] = found.group(1)
        return done.rc, (done.out + done.err).splitlines()

    def _run(self, command: transcript.Command) -> tuple[int, list[str]]:
        """For `every`, the result is that of db1, or of the first node that failed."""
        names = [node.name for node in self.lab.nodes] if command.node == "every" else [command.node]
        results = [self._type(name, command.text) for name in names]
        return next((result for result in results if result[0]), results[0])

    def _matches(self, command: transcript.Command) -> bool:
        """A command that only reports is repeated until it shows what the page says."""
        end, before = time.monotonic() + SETTLED_S, None
        reports = command.text.startswith(REPEATED)
        while True:
            code, got = self._run(command)
            now, fits = [transcript.plain(line) for line in got], transcript.fits(command.output, got)
            if (now == before if self.update else fits) or not reports or time.monotonic() > end:
                break
            before = now
            time.sleep(3 if self.update else 0.5)
        print("\n".join([f"{command.node}# {command.text}", *got, *([f"(exit code {code})"] if code else [])]),
              flush=True)
        self.results.append((command, command.output if fits else got))
        return self.update or (fits and (reports or code == 0))

    def follow(self, steps: Iterable[transcript.Command | str]) -> str:
        """Stops at the first command that fails or prints something else, and describes it. Returns "" otherwise."""
        for step in steps:
            if isinstance(step, str):
                print(f"(lab/lab {step})", flush=True)
                subprocess.run([REPOSITORY / "lab/lab", *step.split()], check=True, timeout=COMMAND_S,
                               env={**os.environ, "LAB": self.lab.name})
            elif not self._matches(step):
                return "\n  ".join([f"line {step.line + 1}: the page expects success, and this output:", *step.output])
        return ""
