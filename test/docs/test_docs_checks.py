#!/usr/bin/python3
"""Each check of tools/docs-checks fails when it should: a small tree, where all pass, gets one fault."""

import contextlib
import io
import subprocess
import sys
import tempfile
import unittest
from importlib.machinery import SourceFileLoader
from importlib.util import module_from_spec, spec_from_loader
from pathlib import Path

sys.dont_write_bytecode = True
TOOL = Path(__file__).resolve().parents[2] / "tools" / "docs-checks"
loader = SourceFileLoader("docs_checks", str(TOOL))
docs_checks = module_from_spec(spec_from_loader("docs_checks", loader))
loader.exec_module(docs_checks)

GOOD = {
    "README.md": """# Product
See [the limits](docs/reference/commands.md#what-it-cant-do), or [elsewhere](https://example.com/none).

| for | read |
| --- | --- |
| all | [the manual](docs/index.md) |
""",
    "docs/index.md": "[a](reference/commands.md) [b](reference/cluster-yaml.md) [c](reference/validation.md)\n"
                     "[e](reference/codes.md)\n",
    "docs/reference/codes.md": "\n## Warning codes\n| `no-disk`, `stays` | A disk is missing. |\n"
                               "\n## Reason codes\n| `retry`, `node-lost` | Unlike `stays`. |\n",
    "src/core/reason.h": 'X(RETRY, "retry", "") X(NODE_LOST, "node-lost", "")\n',
    "src/base/warnings.def": 'HF_WARNING(NO_DISK, "no-disk")\n',
    "CONTRIBUTING.md": """There are 2 planted faults.
Begin with `core/state.c`, `src/core/{state,event}.h`, `state.c`, `verb_X.c`, `lab/run db1`.
""",
    "docs/reference/commands.md": """# CLI

| Command | |
| --- | --- |
| `move INSTANCE \\| all` | move it |
| `help` | |

`--force`, `-f`: also then.

| 0 | done |
| 12 | not |

## What it can't do

```
db1# holdfast move a --force        # and `holdfast-move` is a page
$ usermod -aG holdfast anna
```
""",
    "docs/reference/cluster-yaml.md": """# Keys
`timings.token` is short, `timings: {token: 1s}` long, `network.mtu` no key; `passwd:` is elsewhere.

```yaml
instances:
  any_name:
    engine: {type: a, settings: {work_mem: 8MB}}
    failback: {window: x}
```

| key | value |
| --- | --- |
| `timings.token` | duration |
| `instances` | map |
| `engine.type` | word |
| `engine.settings` | map |
| `failback` | {window: ...} |
""",
    "docs/reference/validation.md": """There are 2 checks of validate.

| network | holds when |
| --- | --- |
| `mtu`, `link` | they are alike |
""",
    "src/cli/verbs.def": """
#define FORCE { \\
        "--force", "-f", NULL, "anyway"}
    VERB("move", .options = OPTIONS(FORCE))
    VERB("help")
""",
    "src/cli/exits.h": '    X(OK, 0, "done") \\\n    X(DRILL_FAILED, 12, "not")\n',
    "src/cli/verb_move.c": "",
    "src/core/state.c": "",
    "src/core/state.h": "",
    "src/core/event.h": "",
    "src/validate/rules_network.c": """
    {"network.mtu", "It is the same", "why", "do", mtu},
    {"network.link", "It is up", "why", "do", link},
    {"other.service", "other"},
""",
    "src/base/planted.h": '#define HF_PLANTS_LIST(X) \\\n    X(ONE, 500, "one") \\\n'
                          '    X(GIVEN_UP, 0, \\\n      "two")\n',
    "sim/sick.c": "if (HF_PLANTED(ONE) || HF_PLANTED(GIVEN_UP))\n",
    "lab/run": "",
    "test/lab/run": "",
}


class Checks(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.root = Path(folder.name)
        subprocess.run(["git", "init", "-q"], cwd=self.root, check=True)
        for name, text in GOOD.items():
            self.write(name, text)

    def write(self, name, text):
        path = self.root / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text, encoding="utf-8")

    def change(self, name, old, new):
        self.assertIn(old, GOOD[name])
        self.write(name, GOOD[name].replace(old, new))

    def wrong(self):
        """What each failing check says."""
        tree = docs_checks.Tree(self.root)
        told = {name: check(tree) for name, check in docs_checks.checks().items()}
        return {name: lines for name, lines in told.items() if lines}

    def run_tool(self):
        out = io.StringIO()
        with contextlib.redirect_stdout(out):
            status = docs_checks.main(str(self.root))
        return status, out.getvalue().splitlines()

    def test_all_pass(self):
        self.assertEqual(self.wrong(), {})
        status, lines = self.run_tool()
        self.assertEqual((status, lines[-1]), (0, f"{len(docs_checks.checks())} passed, 0 failed"))

    def test_status_of_a_failure(self):
        (self.root / "src/cli/exits.h").unlink()
        status, lines = self.run_tool()
        self.assertEqual((status, lines[-1]), (1, f"{len(docs_checks.checks()) - 1} passed, 1 failed"))
        self.assertIn("  could not be checked: src/ has no exits.h", lines)

    def test_exit_codes(self):
        self.change("docs/reference/commands.md", "| 12 | not |", "| 13 | not |\n| 0 | again |")
        self.assertEqual(self.wrong(), {"exit_codes": [
            "docs/reference/commands.md has no exit code 12", "docs/reference/commands.md: no exit code is 13",
            "docs/reference/commands.md has exit code 0 twice"]})

    def test_verb_not_told(self):
        self.change("src/cli/verbs.def", 'VERB("help")',
                    'VERB("help") VERB("why") {"--all", 0},')
        self.assertEqual(self.wrong(), {"verbs_told": [
            "docs/reference/commands.md does not have --all", "docs/reference/commands.md does not have why"]})

    def test_verb_that_does_not_exist(self):
        self.change("docs/reference/commands.md", "| `help` | |", "| `help`, `fly NODE` | |")
        self.assertEqual(self.wrong(), {"verbs_exist": ["docs/reference/commands.md: no verb is fly"]})

    def test_command_that_does_not_exist(self):
        self.write("CONTRIBUTING.md",
                   "`holdfast fly`\n\n    holdfast move --fast -- --any\n\n`holdfast-web`\n")
        self.assertEqual(self.wrong(), {"verbs_exist": [
            "CONTRIBUTING.md:1: no verb is fly",
            "CONTRIBUTING.md:5: nothing is named holdfast-web",
            "CONTRIBUTING.md:3: no verb has --fast"]})

    def test_keys(self):
        self.write("CONTRIBUTING.md", "`timings.tokens`, `timings: {tokin: 1s}`\n\n"
                                      "```yaml\ninstances:\n  a:\n    engin: {typ: x}\n```\n")
        self.assertEqual(self.wrong(), {"keys": [
            "CONTRIBUTING.md:1: cluster.yaml has no timings.tokens",
            "CONTRIBUTING.md:1: cluster.yaml has no tokin",
            "CONTRIBUTING.md:6: cluster.yaml has no engin",
            "CONTRIBUTING.md:6: cluster.yaml has no typ"]})

    def test_links(self):
        self.write("CONTRIBUTING.md", "[a](docs/NONE.md)\n"
                                      "[b](docs/reference/commands.md#none) [c](#none) "
                                      "[d](docs/reference/commands.md#cli)\n")
        self.assertEqual(self.wrong(), {"links": [
            "CONTRIBUTING.md:1: docs/NONE.md leads nowhere",
            "CONTRIBUTING.md:2: docs/reference/commands.md#none leads nowhere",
            "CONTRIBUTING.md:2: #none leads nowhere"]})

    def test_page_that_no_table_has(self):
        self.write("docs/NEW.md", "# New\n")
        self.assertEqual(self.wrong(), {"table_of_pages": ["docs/index.md does not list docs/NEW.md"]})

    def test_page_for_developers_is_listed_in_contributing(self):
        self.write("docs/internals/new.md", "# New\n")
        self.assertEqual(self.wrong(), {"table_of_pages": ["CONTRIBUTING.md does not list docs/internals/new.md"]})

    def test_message_that_names_a_missing_or_moved_page(self):
        self.write("docs/old.md", "# Moved\n")
        self.write("src/core/state.c", '"see docs/old.md, docs/none.md or docs/index.md"')
        self.assertEqual(self.wrong(), {"named_pages": [f"src/core/state.c: docs/{name}.md is not a page of the manual"
                                                        for name in ("old", "none")]})

    def test_readme_without_the_index(self):
        self.change("README.md", "(docs/index.md)", "")
        self.assertEqual(self.wrong(), {"table_of_pages": ["README.md does not link to docs/index.md"]})

    def test_undocumented_codes(self):
        self.change("src/core/reason.h", '"retry"', '"stays"')
        self.change("src/base/warnings.def", '"no-disk"', '"no-disk") HF_WARNING(NO_SERVER, "no-server"')
        self.assertEqual(self.wrong(), {"codes": ["docs/reference/codes.md has no row for stays",
                                                  "docs/reference/codes.md has no row for no-server"]})

    def test_blocks_in_numbered_steps(self):
        self.write("CONTRIBUTING.md", "1. Edit:\n\n   ```yaml\n   timing: 1\n   ```\n\n"
                                      "   ```\n   holdfast fly\n   ```\n")
        self.assertEqual(self.wrong(), {"keys": ["CONTRIBUTING.md:4: cluster.yaml has no timing"],
                                        "verbs_exist": ["CONTRIBUTING.md:8: no verb is fly"]})

    def test_files(self):
        self.write("CONTRIBUTING.md", "`core/{state,gone}.h`, `gone.c`, `test/gone`, `src/core/g*.c`, "
                                      "`not/ours`, `/etc/none`\n")
        self.assertEqual(self.wrong(), {"files": [f"CONTRIBUTING.md:1: there is no {name}" for name in (
            "core/gone.h", "gone.c", "test/gone", "src/core/g*.c")]})

    def test_file_that_was_only_built(self):
        self.write(".gitignore", "/lab/made.py\n")
        self.write("lab/made.py", "")
        self.write("CONTRIBUTING.md", "`lab/made.py`\n")
        self.assertEqual(self.wrong(), {"files": ["CONTRIBUTING.md:1: there is no lab/made.py"]})

    def test_counts(self):
        self.write("CONTRIBUTING.md", "1,003 planted\nfaults, 2 checks of validate\n")
        self.assertEqual(self.wrong(), {"counts": [
            "CONTRIBUTING.md: 1,003 planted faults, and there are 2",
            "checks of validate are counted more than once: CONTRIBUTING.md, docs/reference/validation.md"]})

    def test_planted_fault_that_is_nowhere(self):
        self.change("sim/sick.c", "HF_PLANTED(ONE)", "HF_PLANTED(ONES)")
        self.assertEqual(self.wrong(), {"planted_faults": ["planted.h: ONE is nowhere in the code"]})

    def test_check_without_a_row(self):
        self.change("docs/reference/validation.md", "`mtu`, ", "")
        self.assertEqual(self.wrong(), {"validate_rows": ["docs/reference/validation.md has no row for network.mtu"]})

    def test_remark_that_would_be_typed(self):
        self.write("CONTRIBUTING.md", "```\n# ls a     # all of it\nls a     all of it\n# ls a     all of it\n```\n")
        self.assertEqual(self.wrong(), {"remarks": ["CONTRIBUTING.md:4: a remark without a #"]})


if __name__ == "__main__":
    unittest.main()
