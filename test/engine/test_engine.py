#!/usr/bin/python3
"""A new kind of engine is one folder and one row: copies the sources, adds both, builds that and runs it.

The folder is toy/ beside this file, the row is ROW. What the kinds that exist do is tested elsewhere.
"""

import json
import os
import shutil
import signal
import subprocess
import tempfile
import unittest
from pathlib import Path

HERE = Path(__file__).resolve().parent
SOURCE = HERE.parents[1]
COPIED = ("src", "docs", "pages", "sim", "systemd", "debian", "bench", "test", "tools", "console", "monitoring",
          "ansible", "rpm", "meson.build", "meson_options.txt")
TABLE = "src/base/engines.def"
DEADLINE_S = 60

ROW = """HF_ENGINE(TOY, toy,
    .name = "Toy",
    .is = HF_IS_DATABASE | HF_CAN_DEGRADE,
    .port = 7777,
    .user = "nobody",
    .program = "%s/toyd",
    .data_version = {"TOY_VERSION"},
    .boot_unit = "toy.service",
    .durable = {"keep_promises"},
    .alike = {{"the colour", "paint it"}},
    .limits = {{"the colour", "red", 1}},
    .host_name_max = 2,
    .replaces = {.provider = "toys", .type = "box", .data = "/srv/toys",
                 .parameters = {{"door", .key = "engine.port"}, {"care", .key = "health.level", .usual = "2"}}},
    .dotnet.text = "Toy=%%h;[Box=%%q]",
    .libpq.why = "libpq does not speak to toys",
    .jdbc.text = "jdbc:toy://%%a/%%e?patience=5")

"""

PROGRAM = """#!/bin/sh
[ "$1" = --version ] && echo "toyd 7.2" && exit
exec sleep 1000000
"""

YAML = """
cluster: toys
networks: {{public: {{subnet: 127.0.0.0/24}}}}
nodes: {{db1: {{public: 127.0.0.11}}, db2: {{public: 127.0.0.12}}}}
instances:
  box:
    engine: {{type: toy{engine}, settings: {{blocks: 100{settings}}}}}
    disks: [{{device: /dev/disk/by-id/toy, mount: {mount}}}]
    address: 127.0.0.101
    databases: [{{name: "red cars"}}]
    degraded: {{settings: {{{degraded}}}}}
"""


def fields(line: str) -> dict[str, str]:
    """Of a reply that hf_driver_tool shows: NAME=value ..."""
    return dict(word.split("=", 1) for word in line.split(' text="')[0].split())


class Toy(unittest.TestCase):
    folder: Path
    build: Path

    @classmethod
    def setUpClass(cls) -> None:
        temporary = tempfile.TemporaryDirectory()
        cls.addClassCleanup(temporary.cleanup)
        cls.folder = Path(temporary.name)
        cls.folder.chmod(0o755)
        cls.mount, cls.data = cls.folder / "srv", cls.folder / "srv/data"
        cls.data.mkdir(parents=True)
        (cls.data / "toyd").write_text(PROGRAM)
        (cls.data / "toyd").chmod(0o755)
        (cls.data / "TOY_VERSION").write_text("7\n")
        cls.make(cls.folder / "source")

    @classmethod
    def make(cls, source: Path) -> None:
        source.mkdir()
        for name in COPIED:
            copy = shutil.copytree if (SOURCE / name).is_dir() else shutil.copy
            copy(SOURCE / name, source / name)
        shutil.copytree(HERE / "toy", source / "src/driver/engines/toy")
        rows, end, rest = (source / TABLE).read_text().partition("#undef HF_ENGINE")
        (source / TABLE).write_text(rows + ROW % cls.data + end + rest)
        cls.build = source / "build"
        for argv in (["meson", "setup", cls.build, source, "--buildtype=plain"],
                     ["ninja", "-C", cls.build, "src/cli/holdfast", "test/hf_driver_tool"]):
            done = subprocess.run(["nice", *argv], capture_output=True, text=True, check=False)
            assert done.returncode == 0, done.stdout[-4000:] + done.stderr[-4000:]

    def holdfast(self, *args: str, engine: str | None = None, settings: str = "",
                 degraded: str = "blocks: 50") -> tuple[int, str, str]:
        """Of a file with such an instance."""
        path = self.folder / "cluster.yaml"
        path.write_text(YAML.format(engine=f", data: {self.data}" if engine is None else engine,
                                    mount=self.mount, settings=settings, degraded=degraded))
        done = subprocess.run([self.build / "src/cli/holdfast", *args, path], capture_output=True,
                              text=True, timeout=DEADLINE_S, check=False,
                              env={"HOLDFAST_SOCKET": "/nonexistent", "PATH": "/usr/bin"})
        return done.returncode, done.stdout, done.stderr

    def refused(self, **changes: str) -> str:
        code, _, err = self.holdfast("databases", "--file", **changes)
        self.assertNotEqual(code, 0)
        return err

    def test_clients_find_it(self) -> None:
        code, out, err = self.holdfast("databases", "--json", "--file")
        self.assertEqual(code, 0, err)
        found = json.loads(out)["databases"][0]
        self.assertEqual((found["engine"], found["port"]), ("toy", 7777))
        self.assertEqual(found["jdbc"], "jdbc:toy://127.0.0.101:7777/red%20cars?patience=5")
        self.assertEqual(found["dotnet"], 'Toy=127.0.0.101;Box="red cars"')
        self.assertEqual((found["libpq"], found["odbc"]), (None, None))
        self.assertIn("jdbc:toy://", self.holdfast("databases", "--file")[1])
        self.assertIn("libpq does not speak to toys", self.holdfast("databases", "--libpq", "--file")[2])

    def test_file_takes_the_keys_of_a_database(self) -> None:
        self.assertIn("engine.data is missing", self.refused(engine=""))
        self.assertIn('"unit" applies only to engine type service', self.refused(engine=", unit: a.service"))
        code, _, err = self.holdfast("databases", "--file",
                                     engine=f", data: {self.data}, version: 7, port: 7000, user: toys")
        self.assertEqual(code, 0, err)

    def test_degraded_profile_is_checked(self) -> None:
        self.assertIn("colours is not in engine.settings", self.refused(degraded="colours: 3"))
        self.assertIn("blocks must be a number or a size", self.refused(degraded="blocks: few"))

    def validate(self, **changes: str) -> dict[str, set[str]]:
        """What it says of this node, by check: the facts are those that it reads itself."""
        code, out, err = self.holdfast("inspect", "facts")
        self.assertEqual(code, 0, err)
        facts = json.loads(out)
        facts["node"].update(name="db1", hostname="db1")
        facts["examined"] = {"box": {"states": ["the colour is dark red"]}}
        facts["units"] = [*facts.get("units", []), "toy.service"]
        path = self.folder / "facts.json"
        path.write_text(json.dumps(facts))
        other = self.folder / "other.json"
        other.write_text(json.dumps(facts).replace("db1", "db2").replace("dark red", "blue"))
        answer = json.loads(self.holdfast("validate", "--json", "--facts", str(path), "--facts", str(other),
                                          **changes)[1])
        return {check["id"]: {seen["text"] for seen in check["seen"]} for check in answer["checks"]}

    def test_validate_knows_it(self) -> None:
        seen = self.validate(settings=", keep_promises: off")
        self.assertIn("instance box: 7.2", seen["engine.installed"])
        self.assertIn("the data of instance box has version 7, and the server has version 7",
                      seen["engine.data-version"])
        self.assertIn("instance box: keep_promises is off", seen["engine.durable"])
        self.assertIn("the user nobody of instance box exists", seen["identity.engine-user"])
        self.assertIn("toy.service starts at boot and can conflict with instance box, which also runs Toy",
                      seen["system.engine-unit"])
        self.assertLessEqual({"instance box: the colour is blue, but db1 has dark red", "instance box: paint it"},
                             seen["engine.alike"])
        self.assertIn("instance box: the host name db1 has 3 characters; Toy allows up to 2", seen["engine.limits"])
        self.assertIn("(dark red) does not support failover clustering", "".join(seen["engine.limits"]))

    def test_import_knows_its_agent(self) -> None:
        cib = ('<cib><configuration><resources><primitive id="b" class="ocf" provider="toys" type="box">'
               '<instance_attributes><nvpair name="door" value="7"/></instance_attributes>'
               "</primitive></resources></configuration></cib>")
        done = subprocess.run([self.build / "src/cli/holdfast", "import", "pacemaker", "-", os.devnull], input=cib,
                              capture_output=True, text=True, timeout=DEADLINE_S, check=False)
        self.assertIn("engine: {type: toy, data: /srv/toys, port: 7}  # b\n", done.stdout)
        self.assertIn("\n    health: {level: 2}\n", done.stdout)

    def drive(self, operation: str) -> list[dict[str, str]]:
        done = subprocess.run(self.operation(operation), capture_output=True, text=True,
                              timeout=DEADLINE_S, check=False)
        return [fields(line) for line in done.stdout.splitlines()]

    def operation(self, name: str) -> list[str]:
        return [str(self.build / "test/hf_driver_tool"), name, "--engine", "toy", "--instance", "box",
                "--data", str(self.data), "--interval", "50"]

    def test_driver_runs_it(self) -> None:
        begun, serves = self.drive("engine-start")
        pid = int(begun["pid"])
        self.addCleanup(self.drive, "engine-stop")
        self.assertEqual((begun["more"], serves["more"], serves["status"]), ("1", "0", "OK"))
        self.assertEqual(self.drive("inspect")[0]["engine_pid"], str(pid))
        with subprocess.Popen(self.operation("engine-probe"), stdout=subprocess.PIPE, text=True) as probe:
            assert probe.stdout
            self.assertEqual(fields(probe.stdout.readline())["status"], "OK")
            os.kill(pid, signal.SIGKILL)
            self.assertEqual(fields(probe.stdout.read().splitlines()[-1])["status"], "ENGINE_EXIT")
        self.assertEqual(self.drive("inspect")[0]["engine_running"], "0")
        again = self.drive("engine-start")[0]["pid"]
        self.assertEqual(self.drive("engine-stop")[0]["status"], "OK")
        self.assertEqual(self.drive("inspect")[0]["engine_running"], "0", again)


if __name__ == "__main__":
    unittest.main()
