#!/usr/bin/python3
"""The tables of the program against the program itself, its help and its man pages.

    test_man.py HOLDFAST HOLDFASTD TABLES PAGES

Every verb, option, exit code and key stands in the pages, as a reader sees them; the pages please man and
groff; and what the tables say a verb takes is what it takes, and nothing else.
"""

import json
import re
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

HOLDFAST = HOLDFASTD = TABLES = PAGES = FOLDER = None
# Invalid options for the commands that would otherwise wait for a daemon.
ENDLESS = {"wait": ["--for", "nothing"], "logs": ["--since", "never"]}


def shown(page):
    """A page as a wide terminal shows it, one blank between words."""
    done = subprocess.run(["man", "-P", "cat", "-E", "UTF-8", "-l", str(PAGES / page)], check=True,
                          capture_output=True, text=True, timeout=60,
                          env={"PATH": "/usr/bin:/bin", "MANWIDTH": "400", "LC_ALL": "C.UTF-8",
                               "MAN_KEEP_FORMATTING": ""})
    return " ".join(re.sub(".\b", "", done.stdout).split())


def run(*args):
    return subprocess.run([HOLDFAST, *args], capture_output=True, text=True, timeout=60, cwd=FOLDER,
                          stdin=subprocess.DEVNULL, check=False,
                          env={"HOLDFAST_SOCKET": f"{FOLDER}/none", "PATH": "/usr/bin"})


class Man(unittest.TestCase):
    def test_verbs(self):
        overview = shown("holdfast.1")
        for verb in TABLES["verbs"]:
            page = shown(f"holdfast-{verb['name']}.1")
            usage = f"{verb['name']} {verb['arguments']}".strip()
            self.assertEqual(f"{usage} {verb['summary']}. See holdfast-{verb['name']}(1)." in overview,
                             not verb["alias_of"], verb["name"])
            self.assertIn(f"NAME holdfast-{verb['name']} - {verb['summary']} SYNOPSIS holdfast "
                          f"{usage} DESCRIPTION", page)
            for option in verb["options"]:
                names = ", ".join(one for one in (option["name"], option["letter"]) if one)
                value = f" {option['value']}" if option["value"] else ""
                text = " ".join(option["text"].split())
                self.assertIn(f" {names}{value} {text}.", page)
            for row in TABLES["exits"]:
                self.assertIn(f" {row['number']} {row['meaning']}.", page)
            self.assertIn("SEE ALSO holdfast(1), holdfastd(8), cluster.yaml(5)", page)

    def test_daemon(self):
        page = shown("holdfastd.8")
        told = subprocess.run([HOLDFASTD, "--help"], check=True, capture_output=True, text=True,
                              timeout=60).stdout
        self.assertGreaterEqual(len(TABLES["daemon"]), 4)
        for row in TABLES["daemon"]:
            self.assertIn(f" {row['name']} {row['value']} {row['text']} (default: {row['default']}).", page)
            self.assertRegex(told, f"(?m)^  {row['name']} {row['value']} +"
                                   f"{re.escape(row['text'])} \\({re.escape(row['default'])}\\)$")

    def test_keys(self):
        page = shown("cluster.yaml.5")
        self.assertGreater(len(TABLES["keys"]), 70)
        for key in TABLES["keys"]:
            default = "required" if key["required"] else key["default"]
            begin = f" {key['path']} {key['doc']}. {key['value']}"
            self.assertIn(begin, page)
            self.assertIn(default, page[page.index(begin):page.index(begin) + len(begin) + 90])
        for setting in TABLES["settings"].split(", "):
            self.assertIn(setting, page)

    def test_keys_are_those_of_the_parser(self):
        """Each row of the tables that the parser reads by has its place on the page."""
        source = Path(__file__).parent.parent.parent / "src/config"
        rows = [name for path in sorted(source.glob("schema_*.c"))
                for name in re.findall(r'\{\.name = "([a-z_]+)"', path.read_text())]
        shown_keys = [key["path"].split(".")[-1] for key in TABLES["keys"]]
        older = re.findall(r"(?m) (marks)\.([a-z]+)$", (source / "../../pages/prose/cluster.yaml.txt").read_text())
        shown_keys += {part for path in older for part in path}
        self.assertEqual(set(shown_keys), set(rows))
        self.assertGreaterEqual(len(shown_keys), len(rows))

    def test_generated_reference_is_current(self):
        root = Path(__file__).resolve().parents[2]
        with tempfile.TemporaryDirectory() as directory:
            subprocess.run([root / "pages/reference.py", PAGES / "tables.json", directory], check=True, timeout=60)
            generated = {str(page.relative_to(directory)): page.read_bytes() for page in Path(directory).glob("*/*")}
        self.assertLessEqual({"reference/commands.md", "reference/services.md"}, set(generated))
        stale = [name for name, text in generated.items() if text != (root / "docs" / name).read_bytes()]
        self.assertEqual(stale, [], "run tools/update-reference")

    def test_no_warning(self):
        every = sorted(PAGES.glob("*.[158]"))
        self.assertEqual(len(every), len(TABLES["verbs"]) + 5)
        for page in every:
            for command in (["man", "--warnings", "-P", "cat", "-E", "UTF-8", "-l", str(page)],
                            ["groff", "-ww", "-Tutf8", "-man", "-z", str(page)]):
                done = subprocess.run(command, capture_output=True, text=True, timeout=60,
                                      check=False, env={"PATH": "/usr/bin:/bin", "MANWIDTH": "78",
                                                        "LC_ALL": "C.UTF-8"})
                self.assertEqual((done.returncode, done.stderr), (0, ""), f"{command}")

    def test_index(self):
        """apropos finds each page by name and title."""
        for page in sorted(PAGES.glob("*.[158]")):
            done = subprocess.run(["lexgrog", str(page)], capture_output=True, text=True, timeout=60,
                                  check=False)
            self.assertRegex(done.stdout, f'^{page}: "{re.escape(page.stem)} - .+"\n$')


class Verbs(unittest.TestCase):
    def test_help(self):
        whole = run("help", "--all").stdout
        for verb in TABLES["verbs"]:
            self.assertEqual(re.findall(f"(?m)^  {verb['name']} +(.*)$", whole),
                             [] if verb["alias_of"] else [verb["summary"]])
            told = run("help", verb["name"])
            self.assertEqual((told.returncode, told.stderr), (0, ""))
            self.assertEqual(run(verb["name"], "--help").stdout, told.stdout)
            flat = " ".join(told.stdout.split())
            for option in verb["options"]:
                names = ", ".join(one for one in (option["name"], option["letter"]) if one)
                value = f" {option['value']}" if option["value"] else ""
                self.assertIn(f"{names}{value} {option['text']}", flat)
            self.assertLessEqual(max(map(len, told.stdout.splitlines()[1:])), 100)

    def test_short_help_has_a_first_step_and_the_everyday_commands(self):
        short = run("--help").stdout
        self.assertEqual((run().stdout, run("help").stdout), (short, short))
        first, _, rest = short.partition("\nEveryday commands:\n")
        self.assertIn("\n  holdfast setup ", first)
        names = re.findall(r"(?m)^  (\S+)", rest)
        self.assertLessEqual({"status", "switchover", "rebuild", "backup", "restore", "apply"}, set(names))
        self.assertLessEqual(len(names), 16)
        self.assertIn("holdfast help --all", rest)

    def test_aliases_have_the_options_of_their_commands(self):
        verbs = {verb["name"]: verb for verb in TABLES["verbs"]}
        aliases = {name: verb["alias_of"] for name, verb in verbs.items() if verb["alias_of"]}
        self.assertEqual(aliases, {"recopy": "rebuild", "reinit": "rebuild", "mark": "restore-point",
                                   "marks": "restore-points"})
        for alias, command in aliases.items():
            for field in ("arguments", "options", "words"):
                self.assertEqual(verbs[alias][field], verbs[command][field], alias)
            self.assertIn(f"`{alias}`", shown(f"holdfast-{command}.1").partition("Also accepted: ")[2])

    def test_help_groups_commands_by_task(self):
        whole = run("help", "--all").stdout
        for row in TABLES["exits"]:
            self.assertIn(f" {row['number']}  {row['meaning']}\n", whole)
        sections = {title: re.findall(r"(?m)^  (\S+)", body)
                    for title, body in re.findall(r"(?m)^(\w.*):\n((?:  [a-z].*\n)+)", whole)}
        self.assertEqual([(title, name) for title, names in sections.items() for name in names],
                         [(verb["task"], verb["name"]) for verb in TABLES["verbs"] if not verb["alias_of"]])
        self.assertFalse([names for names in sections.values() if {"upgrade", "upgrade-check"} <= set(names)])
        self.assertIn("restore", sections["Back up and restore"])

    def test_help_has_the_examples_of_the_man_page(self):
        for name in (verb["name"] for verb in TABLES["verbs"]):
            examples = run("help", name).stdout.partition("\nExamples:\n")[2].partition("\n\n")[0]
            self.assertIn(f"holdfast {name}", examples)
            self.assertIn(" ".join(["EXAMPLES", *examples.split()]), shown(f"holdfast-{name}.1"))

    def test_force_lists_the_same_checks_as_the_manual(self):
        manual = (Path(__file__).resolve().parents[2] / "docs/how-to/automate.md").read_text()
        above = re.search(r"## Confirmation of risky changes\n\n(.*)", manual)[1]
        rows = re.findall(r"(?m)^\| `--force` \| (.*) \| (.*) \|$", manual.replace("Those listed above", above))
        same = {verb["name"]: verb["alias_of"] or verb["name"] for verb in TABLES["verbs"]} | {"switchover": "move"}
        helps = {same[verb["name"]]: option["text"] for verb in TABLES["verbs"] for option in verb["options"]
                 if option["name"] == "--force"}
        for check in ("than a majority", "not expected to start", "cannot be paused", "working directory", "by a repair",
                      "disk is missing", "learn of the removal", "replaced"):
            documented = {same[name] for names, text in rows if check in text
                          for name in re.findall(r"`([a-z-]+)[^`]*`", names)}
            self.assertTrue(documented, check)
            self.assertEqual({name for name, text in helps.items() if check in text}, documented, check)

    def test_takes_what_the_table_says(self):
        """Every option of any verb, given to every verb: taken, exactly when its table has it."""
        every = {name: option["value"] for verb in TABLES["verbs"] for option in verb["options"]
                 for name in (option["name"], option["letter"]) if name and name.startswith("-")}
        self.assertGreaterEqual(len(every), 35)
        for verb in TABLES["verbs"]:
            own = {name: option["value"] for option in verb["options"]
                   for name in (option["name"], option["letter"]) if name}
            for name in every:
                if name not in own and name.startswith("--") and any(one.startswith(name) for one in own):
                    continue    # short for one of its own
                value = own.get(name, every[name])
                invalid = ENDLESS.get(verb["name"], [])
                done = run(verb["name"], name, *(["1"] if value else []), *invalid)
                refused = re.search("(unknown|no) option '|not a valid option|unknown command '-", done.stderr)
                self.assertEqual(bool(refused), name not in own,
                                 f"{verb['name']} {name}: {done.stderr}")
                if refused:
                    self.assertEqual(done.returncode, 2)

    def test_wants_a_value_when_the_table_says(self):
        for verb in TABLES["verbs"]:
            for option in verb["options"]:
                if option["name"].startswith("--") and option["value"]:
                    done = run(verb["name"], option["name"])
                    self.assertEqual(done.returncode, 2)
                    self.assertRegex(done.stderr, option["name"] + " (requires|wants) a ")

    def test_every_long_option_of_the_parser_is_some_verbs(self):
        source = Path(__file__).parent.parent.parent / "src/cli"
        known = {name for verb in TABLES["verbs"] for option in verb["options"]
                 for name in [option["name"]]}
        for name in ("options.c", "setup/options.c", "verbs/place.c"):
            for option in re.findall(r'\{"([a-z-]+)", (?:no|required)_argument',
                                     (source / name).read_text()):
                self.assertIn(f"--{option}", known, name)


if __name__ == "__main__":
    PAGES = Path(sys.argv.pop(4))
    TABLES = json.loads(Path(sys.argv.pop(3)).read_text(encoding="utf-8"))
    HOLDFASTD = str(Path(sys.argv.pop(2)).resolve())
    HOLDFAST = str(Path(sys.argv.pop(1)).resolve())
    with tempfile.TemporaryDirectory() as FOLDER:
        unittest.main(verbosity=2)
