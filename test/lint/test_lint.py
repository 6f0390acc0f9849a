#!/usr/bin/python3
"""tools/lint in a small repository of its own: it finds a fault of each kind, and leaves old files alone."""

import json
import os
import re
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path
from unittest import mock

LINT = Path(__file__).resolve().parents[2] / "tools" / "lint"
MODULES = LINT.parents[1] / "node_modules"
NO_PYTHON = ["python_lint: no new file to look at", "python_types: no new file to look at"]
NO_JAVASCRIPT = ["javascript_lint: no new file to look at", "javascript_types: no new file to look at"]

PROGRAM = "#!/usr/bin/python3\n"
LONG = "# " + "long " * 30 + "line\n"
OLD = "import os\ndef ask(what, twice=None):\n    return what\n" + LONG
GREETING = '"""A greeting."""\n\n\ndef greet(name: str) -> str:\n    return "hello " + name\n'
UNTYPED = "def greet(name):\n    return name\n"

GREETING_JS = """class Greeting {
    #word = "hello";

    /** @param {string} name */
    show(name) {
        document.title = `${this.#word} ${name}`;
    }
}

/** @param {string} name */
export function greet(name) {
    new Greeting().show(name);
}
"""


class Lint(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.build = tempfile.TemporaryDirectory()
        cls.addClassCleanup(cls.build.cleanup)

    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.tree = Path(folder.name)
        self.write("old/before.py", OLD)
        self.write("tools/lint-before", "# old\nold/before.py\ntools/lint\n")
        install = f"#!/bin/sh\ntouch asked; ln -sfn '{MODULES}' node_modules\n"
        self.write("tools/install-javascript", install).chmod(0o755)
        shutil.copy(LINT, self.tree / "tools")
        self.write("tools/checking/passes.py", (LINT.parent / "checking/passes.py").read_text())
        self.write(".gitignore", "/tools/checking\n")
        self.cache = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.enterContext(mock.patch.dict(os.environ, XDG_CACHE_HOME=str(self.cache)))
        self.git("init", "--quiet")
        self.git("add", ".")

    def write(self, name, text):
        path = self.tree / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        return path

    def git(self, *argv):
        subprocess.run(["git", *argv], cwd=self.tree, check=True, stdout=subprocess.DEVNULL)

    def assert_says(self, *wanted):
        """All lines but the last one, each from its beginning; the last one, and the status, fit."""
        done = subprocess.run(["/usr/bin/python3", "tools/lint"], cwd=self.tree, text=True,
                              capture_output=True, env={**os.environ, "HOLDFAST_BUILD": self.build.name})
        *lines, last = done.stdout.splitlines()
        self.assertEqual(len(lines), len(wanted), done)
        for line, start in zip(lines, wanted):
            self.assertTrue(re.match(start, line), f"{start!r} is not how {line!r} begins")
        failed = sum(line.endswith(": wrong") for line in lines)
        self.assertEqual(last, f"{sum(line.endswith(': ok') for line in lines)} passed, {failed} failed")
        self.assertEqual(done.returncode, 1 if failed else 0)

    def test_nothing_new(self):
        self.assert_says("before: ok", *NO_PYTHON, *NO_JAVASCRIPT)
        self.assertFalse((self.tree / "asked").exists(), "the packages for JavaScript are not needed")

    def test_good_files(self):
        """Two programs and a module, one that uses an old file; a test needs no types."""
        self.write("new/greeting.py", GREETING)
        self.write("new/run", PROGRAM + "import greeting\n\nprint(greeting.greet('a'))\n")
        self.write("new/stop", PROGRAM + "from before import ask\n\n\ndef a() -> str:\n    return ask(1)\n")
        self.write("test/greeting.py", UNTYPED)
        self.assert_says("before: ok", "python_lint: ok", "python_types: ok", *NO_JAVASCRIPT)

    def test_python_faults(self):
        self.write("new/greeting.py", GREETING + LONG)
        self.write("new/run", PROGRAM + "import os\nimport greeting\n\ngreeting.greet(3)\n")
        self.write("new/stop", PROGRAM + "from before import ask\n\nask(1, 2, 3)\n")
        self.write("new/untyped.py", UNTYPED)
        self.write("test/a.py", "a = (\n")
        self.assert_says("before: ok",
                         "python_lint: wrong",
                         r"  new/greeting\.py:6: E501 line too long",
                         r"  new/run:2: F401 'os' imported but unused",
                         r"  test/a\.py:1: E999 SyntaxError",
                         "python_types: wrong",
                         r"  new/untyped\.py:1: no-untyped-def Function is missing a type",
                         r"  new/run:5: arg-type Argument 1 to",
                         r"  new/stop:4: call-arg Too many arguments",
                         *NO_JAVASCRIPT)

    def test_a_moved_old_file_is_left_alone(self):
        (self.tree / "new").mkdir()
        self.git("mv", "old/before.py", "new/before.py")
        nothing = [*NO_PYTHON, *NO_JAVASCRIPT]
        self.assert_says("before: wrong",
                         r"  tools/lint-before:2: gone old/before\.py .*\(new/before\.py\?\)", *nothing)
        self.write("tools/lint-before", "new/before.py\ntools/lint\n")
        self.assert_says("before: ok", *nothing)

    def test_a_renamed_old_file_is_left_alone_by_its_new_name(self):
        self.git("mv", "old/before.py", "old/earlier.py")
        self.assert_says("before: wrong", r"  tools/lint-before:2: gone old/before\.py .* write its new name",
                         "python_lint: wrong", r"  old/earlier\.py:1: F401",
                         r"  old/earlier\.py:2: E302", r"  old/earlier\.py:4: E501",
                         "python_types: wrong", r"  old/earlier\.py:2: no-untyped-def", *NO_JAVASCRIPT)
        self.write("tools/lint-before", "old/earlier.py\ntools/lint\n")
        self.assert_says("before: ok", *NO_PYTHON, *NO_JAVASCRIPT)

    def test_follow_moves(self):
        """A moved file stays exempt; a new file that takes the name of a deleted one does not."""
        self.write("old/deleted.py", GREETING)
        listed = self.write("tools/lint-before", "# old\nold/before.py\nold/deleted.py\ntools/lint\n")
        self.git("add", ".")
        self.git("-c", "user.name=test", "-c", "user.email=test@example.org", "commit", "-m", "start")
        self.write("new/deleted.py", "import os\n")
        self.git("mv", "old/before.py", "new/renamed.py")
        self.git("rm", "old/deleted.py")
        self.git("add", ".")
        subprocess.run(["tools/lint", "--follow-moves"], cwd=self.tree, check=True)
        self.assertEqual(listed.read_text(), "# old\nnew/renamed.py\ntools/lint\n")
        self.assert_says("before: ok", "python_lint: wrong", r"  new/deleted\.py:1: F401",
                         "python_types: ok", *NO_JAVASCRIPT)

    def test_the_list_lets_no_new_file_through(self):
        """Not one with the name of an old one that is still there, and not by a line more."""
        self.write("new/before.py", "import os\n")
        names = [f"old/{number}.py" for number in range(2000)]
        for name in names:
            self.write(name, OLD)
        self.write("tools/lint-before", "\n".join(["old/before.py", "tools/lint", *names]))
        self.assert_says("before: wrong", "  tools/lint-before:2002: grown",
                         "python_lint: wrong", r"  new/before\.py:1: F401",
                         "python_types: ok", *NO_JAVASCRIPT)

    def test_without_a_history(self):
        shutil.rmtree(self.tree / ".git")
        self.write("build/made.py", LONG)
        self.write("new/a.py", "import os\n")
        self.assert_says("before: ok", "python_lint: wrong", r"  new/a\.py:1: F401",
                         "python_types: ok", *NO_JAVASCRIPT)

    def test_c(self):
        leak = "#include <stdlib.h>\nint leak(void) { char *p = malloc(1); return p != NULL; }\n"
        shutil.copy(LINT.parents[1] / ".clang-tidy", self.tree)
        self.write("tools/lint-before", "old/before.py\nold.c\ntools/lint\n")
        self.write("old.c", leak)
        self.write("new.c", "int one(void) { return 1; }\n")
        Path(self.build.name, "compile_commands.json").write_text(json.dumps(
            [{"directory": str(self.tree), "file": name, "command": f"cc -c {name}"} for name in ("old.c", "new.c")]))
        self.assert_says("before: ok", "c_lint: ok", *NO_PYTHON, *NO_JAVASCRIPT)
        self.write("new.c", leak)
        done = subprocess.run(["tools/lint"], cwd=self.tree, text=True, capture_output=True,
                              env={**os.environ, "HOLDFAST_BUILD": self.build.name})
        self.assertEqual(done.returncode, 1)
        self.assertRegex(done.stdout, r"new\.c:2:.*clang-analyzer-unix\.Malloc")

    def tool(self, *argv):
        return subprocess.run(argv, cwd=self.tree, text=True, capture_output=True,
                              env={**os.environ, "HOLDFAST_BUILD": self.build.name}).stdout

    def spy(self, program, version=""):
        """Wraps a linter, and returns a file that gets one line for each run."""
        real, wrapper, runs = Path("/usr/bin", program).resolve(), self.cache / program, self.cache / "runs"
        if not wrapper.exists():
            (self.cache / "clang").symlink_to(real.with_name("clang"))
            os.environ["PATH"] = f"{self.cache}:{os.environ['PATH']}"
        wrapper.write_text(f'#!/bin/sh\n[ "$1" = --version ] && echo {version} || echo >>{runs}\nexec {real} "$@"\n')
        wrapper.chmod(0o755)
        runs.write_text("")
        return runs

    def division(self):
        """A source whose correctness depends on a header that it includes indirectly."""
        shutil.copy(LINT.parents[1] / ".clang-tidy", self.tree)
        self.write("src/a/a.c", '#include "b/outer.h"\nint share(int all) { return all / PARTS; }\n')
        self.write("src/b/outer.h", '#include "inner.h"\n')
        Path(self.build.name, "compile_commands.json").write_text(json.dumps(
            [{"directory": str(self.tree), "file": "src/a/a.c", "command": "ccache cc -Isrc -c src/a/a.c"}]))
        return self.write("src/b/inner.h", "#define PARTS 2\n")

    def assert_cached_until_a_header_changes(self, program, finding, *argv):
        self.division()
        runs = self.spy(program)
        self.assertIn(" 0 failed", self.tool(*argv))
        self.tree = shutil.copytree(self.tree, self.cache / "another checkout")
        header = self.division()
        self.assertIn(" 0 failed", self.tool(*argv))
        self.assertEqual(runs.read_text(), "\n", "another checkout reuses the pass")
        header.write_text("#define PARTS 0\n")
        self.assertIn(finding, self.tool(*argv))
        self.assertIn(finding, self.tool(*argv), "a failure is not cached")
        self.division()
        self.spy(program, "newer")
        self.assertIn(" 0 failed", self.tool(*argv))
        self.assertEqual(runs.read_text(), "\n", "another version runs again")

    def test_warm_clang_tidy_finds_an_error_in_a_header(self):
        self.assert_cached_until_a_header_changes("clang-tidy", "core.DivideZero", "tools/lint", "src/a/a.c")

    def test_warm_cppcheck_finds_an_error_in_a_header(self):
        for name in ("static-checks", "cppcheck.h", "cppcheck-suppressions"):
            shutil.copy(LINT.with_name(name), self.tree / "tools")
        self.assert_cached_until_a_header_changes("cppcheck", "zerodiv", "tools/static-checks", "cppcheck")

    def test_warm_run_sees_comments_and_configuration(self):
        header, text = self.division(), "#define PARTS 2\n#define UNUSED(x) x * 2 // NOLINT\n"
        header.write_text(text)
        self.assertIn("c_lint: ok", self.tool("tools/lint"))
        header.write_text(text.replace("NOLINT", "double"))
        self.assertIn("bugprone-macro-parentheses", self.tool("tools/lint"))
        header.write_text(text)
        self.write(".clang-tidy", "{Checks: llvm-header-guard, WarningsAsErrors: '*'}")
        self.assertIn("llvm-header-guard", self.tool("tools/lint"))

    def test_warm_mypy_sees_an_imported_module(self):
        self.write("lib/greeting.py", GREETING)
        self.write("lib/between.py", "from greeting import greet\n")
        self.write("new/run", PROGRAM + "from between import greet\n\ngreet('a')\n")
        self.assertIn("python_types: ok", self.tool("tools/lint", "new"))
        self.write("lib/greeting.py", GREETING.replace("name: str", "name: bytes"))
        self.assertIn("new/run:4: arg-type", self.tool("tools/lint", "new"))

    @unittest.skipUnless(MODULES.exists(), "needs eslint and tsc: tools/install-javascript")
    def test_javascript(self):
        self.write("new/good.js", GREETING_JS)
        nothing = ["before: ok", *NO_PYTHON]
        self.assert_says(*nothing, "javascript_lint: ok", "javascript_types: ok")
        self.assertTrue((self.tree / "asked").exists())
        self.write("new/a.js", 'import { greet } from "./good.js";\n\nconst a = greet(3);\n')
        self.write("new/b.js", "export function f(a) { return a.innerHTML; }\n")
        self.write("test/a.js", "let a = ;\n")
        self.assert_says(*nothing,
                         "javascript_lint: wrong",
                         r"  new/a\.js:3: no-unused-vars 'a' is assigned",
                         r"  new/b\.js:1: no-restricted-properties 'innerHTML'",
                         r"  test/a\.js:1: syntax Parsing error",
                         "javascript_types: wrong",
                         r"  new/a\.js:3: TS2345 Argument of type",
                         r"  new/b\.js:1: TS7006 Parameter 'a'")


if __name__ == "__main__":
    unittest.main(verbosity=2)
