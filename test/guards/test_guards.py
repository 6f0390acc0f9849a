#!/usr/bin/python3
"""test_guards.py HOLDFAST HOLDFASTD DRIVERS UNIT: guards that an ordinary mistake once passed.

It runs in namespaces of its own, with an empty /run; skips (77) without root.
"""

import json
import os
import pwd
import re
import resource
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time
import unittest
from pathlib import Path

sys.dont_write_bytecode = True
sys.path.insert(0, str(Path(__file__).resolve().parent.parent))

from support_cli import Daemon  # noqa: E402

SOURCE = Path(__file__).resolve().parent.parent.parent
INSIDE = "HF_TEST_GUARDS_INSIDE"
SKIP = 77
DEADLINE_S = 60
EXPOSURE = {"holdfastd": 7.4, "holdfast-web": 1.6}      # of systemd-analyze security: a ratchet, it may only go down
ROLES = Path("/etc/holdfast/roles")
ENGINE = pwd.getpwnam("nobody")
INSTANCE = f"guards-{os.getpid()}"
CLUSTER = """cluster: demo
networks: {{public: {{subnet: 10.77.0.0/24}}, private: {{subnet: 10.77.1.0/24}}}}
nodes: {{db1: {{public: 10.77.0.11, private: 10.77.1.11}}}}
fencing: [{{agent: {at}/agent, options_file: {at}/options}}]
instances: {{}}
"""
HOLDFAST = HOLDFASTD = DRIVERS = UNIT = None


def run(*argv, **more):
    return subprocess.run([str(a) for a in argv], capture_output=True, text=True, timeout=DEADLINE_S, **more)


class InFolder(unittest.TestCase):
    def setUp(self):
        self.at = Path(tempfile.mkdtemp(dir="/run"))    # it goes with the namespace
        self.at.chmod(0o755)


class OtherPeoplesFolders(InFolder):
    """The top of the disk is the engine user's, who puts something else in the place of the data."""

    def drive(self, operation):
        self.addCleanup(self.clean_group)
        return run(DRIVERS, operation, "--instance", INSTANCE, "--engine", "postgresql", "--user", ENGINE.pw_name,
                   "--data", self.at / "top/data", "--port", "5499", "--deadline", "5000", "--no-reserve").stdout

    @staticmethod
    def groups():
        mounts = [line.split() for line in Path("/proc/mounts").read_text(encoding="utf-8").splitlines()]
        return [Path(m[1], "holdfast.slice", INSTANCE) for m in mounts if m[2] == "cgroup2"][:1]

    def clean_group(self):
        for group in self.groups():
            if group.is_dir():
                group.rmdir()

    def setUp(self):
        super().setUp()
        (self.at / "top").mkdir()
        os.chown(self.at / "top", ENGINE.pw_uid, ENGINE.pw_gid)

    def test_a_link_leads_root_nowhere(self):
        for mode in (0o700, 0o755):
            with self.subTest(mode=mode):
                elsewhere = self.at / f"elsewhere-{mode:o}"
                elsewhere.mkdir(mode)
                (elsewhere / "PG_VERSION").write_text("15\n")
                (elsewhere / "postmaster.pid").write_text("somebody else's\n")
                (self.at / "top/data").unlink(missing_ok=True)
                (self.at / "top/data").symlink_to(elsewhere)
                said = self.drive("engine-start")
                self.assertTrue((elsewhere / "postmaster.pid").exists(), said)
                self.assertRegex(said, "cannot read data directory|Permission denied")

    def test_a_pipe_holds_no_inspection_up(self):
        if not self.groups():
            self.skipTest("no cgroup v2")
        (self.at / "top/data").mkdir()
        os.mkfifo(self.at / "top/data/postmaster.pid")
        group = self.groups()[0]
        group.mkdir(parents=True)
        with subprocess.Popen(["sleep", "1000"]) as engine:
            try:
                (group / "cgroup.procs").write_text(str(engine.pid))
                self.assertRegex(self.drive("inspect"), rf"status=OK.*\b{engine.pid}\b")
            finally:
                engine.kill()


class Agents(InFolder):
    def setUp(self):
        super().setUp()
        (self.at / "cluster.yaml").write_text(CLUSTER.format(at=self.at))
        (self.at / "options").write_text("password = *\n[db1]\nplug = 1\n")
        (self.at / "agent").write_text(f"#!/bin/sh\ntouch {self.at}/ran\necho 'wrong password ****'\nexit 1\n")
        (self.at / "agent").chmod(0o755)

    def said(self):
        facts = json.loads(run(HOLDFAST, "inspect", "facts", self.at / "cluster.yaml").stdout)
        return facts["fencing"][0]["nodes"][0]["said"]

    def test_a_password_of_stars(self):
        self.assertEqual(self.said(), "wrong password ****")

    def test_validate_names_all_that_is_not_roots(self):
        os.chown(self.at / "agent", ENGINE.pw_uid, -1)
        self.at.chmod(0o777)
        (self.at / "facts").write_text(run(HOLDFAST, "inspect", "facts", self.at / "cluster.yaml").stdout)
        facts = json.loads((self.at / "facts").read_text())
        facts["node"]["name"] = "db1"
        (self.at / "facts").write_text(json.dumps(facts))
        done = run(HOLDFAST, "validate", self.at / "cluster.yaml", "--facts", self.at / "facts",
                   "--only", "quorum.fence-agents")
        self.assertRegex(" ".join(done.stdout.split()), r"chmod go-w.*chown root.*/usr/local/sbin.* 1 failed")

    def test_only_roots_program_is_run(self):
        (self.at / "options").write_text("[db1]\nplug = 1\n")
        agent = self.at / "agent"
        for what, change, back in (
                ("is not owned by root", lambda: os.chown(agent, ENGINE.pw_uid, -1), lambda: os.chown(agent, 0, -1)),
                ("can write", lambda: agent.chmod(0o757), lambda: agent.chmod(0o755)),
                ("can write", lambda: self.at.chmod(0o777), lambda: self.at.chmod(0o755))):
            with self.subTest(what):
                change()
                self.assertIn(what, self.said())
                self.assertFalse((self.at / "ran").exists())
                back()
        self.said()
        self.assertTrue((self.at / "ran").exists())


class Terminal(InFolder):
    SAID = "a\x9b2J\x1b]0;title\x07\rb"

    def test_what_a_daemon_says_stays_text(self):
        records = [{"index": 1, "time_ms": 1, "kind": "phase", "instance": self.SAID, "text": self.SAID}]
        for options in ((), ("--json",)):
            with self.subTest(options), tempfile.TemporaryDirectory() as folder:
                daemon = Daemon(folder, {"history": {"records": records}})
                out = run(HOLDFAST, "history", *options, env={"HOLDFAST_SOCKET": daemon.path}).stdout
                daemon.close()
                self.assertIn("a?2J?]0;title?", out)
                self.assertNotRegex(out, "[\x00-\x08\x0b-\x1f\x7f-\x9f]")

    def test_facts_of_other_nodes_stay_text(self):
        facts = json.loads((SOURCE / "test/validate/facts.json").read_text(encoding="utf-8"))["facts"]
        files = []
        for node in facts:
            for disk in node["disks"]:
                disk["links"] = [link + self.SAID for link in disk["links"]]
            files += ["--facts", self.at / node["node"]["name"]]
            files[-1].write_text(json.dumps(node, ensure_ascii=False), encoding="utf-8")
        for verb in ("disks", "validate"):
            for options in ((), ("--json",)):
                done = run(HOLDFAST, verb, SOURCE / "test/validate/cluster.yaml", *files, *options)
                self.assertIn("wwn-", done.stdout, done.stderr)
                self.assertNotRegex(done.stdout + done.stderr, "[\x00-\x08\x0b-\x1f\x7f-\x9f]")


class Alone(InFolder):
    """A daemon that is alone."""

    def setUp(self):
        super().setUp()
        (self.at / "node").write_text("cluster: demo\nname: db1\nid: 1\npublic: 10.77.0.11\nprivate: 10.77.1.11\n")
        self.path = str(self.at / "socket")
        for program in (HOLDFASTD, HOLDFAST, f"{HOLDFAST}-all"):    # side by side, and for every user
            if os.path.exists(program):
                shutil.copy(program, self.at)
        log = self.enterContext(open(self.at / "log", "wb"))
        daemon = subprocess.Popen([self.at / "holdfastd", "--state", self.at / "state", "--node", self.at / "node",
                                   "--watchdog", "", "--socket", self.path], stderr=log)
        self.addCleanup(daemon.wait)
        self.addCleanup(daemon.kill)
        until = time.monotonic() + DEADLINE_S
        while run(HOLDFAST, "history", env={"HOLDFAST_SOCKET": self.path}).returncode:
            self.assertLess(time.monotonic(), until)


class Socket(Alone):
    def connect_as(self, uid):
        """The kernel tells the daemon who has connected."""
        peer = socket.socket(socket.AF_UNIX)
        self.addCleanup(peer.close)
        groups = os.getgroups()
        os.setgroups([ENGINE.pw_gid])
        os.seteuid(uid)
        try:
            peer.connect(self.path)
        finally:
            os.seteuid(0)
            os.setgroups(groups)
        peer.settimeout(DEADLINE_S)
        return peer

    @staticmethod
    def ask(peer):
        try:
            peer.sendall(b'{"verb":"history"}\n')
        except BrokenPipeError:
            pass
        answer = json.loads(peer.makefile().readline())
        return "ok" if answer["ok"] else answer["error"]["code"]

    def test_one_user_crowds_nobody_out(self):
        resource.setrlimit(resource.RLIMIT_NOFILE, (1024, resource.getrlimit(resource.RLIMIT_NOFILE)[1]))
        answers = [self.ask(self.connect_as(4001)) for _ in range(100)]
        self.assertEqual(set(answers), {"ok", "too-many-connections"})
        self.assertEqual(self.ask(self.connect_as(4002)), "ok")

    def test_the_journal_is_roots_alone(self):
        modes = {path.name: path.stat().st_mode & 0o77 for path in (self.at / "state").glob("journal.db*")}
        self.assertIn("journal.db", modes)
        self.assertEqual(set(modes.values()), {0}, modes)


class Roles(Alone):
    """The user nobody, whose own group is holdfast here."""

    def setUp(self):
        self.addCleanup(ROLES.unlink, missing_ok=True)
        super().setUp()

    def nobody(self, *argv, path=None):
        return run(self.at / "holdfast", *argv, env={"HOLDFAST_SOCKET": path or self.path}, stdin=subprocess.DEVNULL,
                   user=ENGINE.pw_uid, group=ENGINE.pw_gid, extra_groups=[], cwd="/")

    def warnings(self):
        status = json.loads(run(HOLDFAST, "status", "--json", env={"HOLDFAST_SOCKET": self.path}).stdout)
        return {warning["code"]: warning["text"] for warning in status["warnings"]}

    def test_a_fault_raises_nobody(self):
        self.assertIn("with the role administer", self.nobody("inspect", "roles").stdout)
        for text, mode in (("viewer: holdfast", 0o644), ("view: holdfast root", 0o644), ("view: holdfast", 0o666)):
            with self.subTest(text):
                ROLES.write_text(text)
                ROLES.chmod(mode)
                done = self.nobody("history")
                self.assertEqual(done.returncode, 4)
                self.assertRegex(done.stderr, "no role on db1; .*the group holdfast (has no|loses its default) role")
                self.assertIn("on db1", self.warnings()["roles-file"])

    def test_a_login_has_the_groups_of_the_user_database(self):
        """The user daemon is not in the group there; its process is."""
        for login, code in ((2 ** 32 - 1, 0), (pwd.getpwnam("daemon").pw_uid, 4)):
            done = run("sh", "-c", f"printf {login} > /proc/self/loginuid || exit {SKIP}; exec setpriv --reuid=daemon "
                       f"--regid=1 --groups={ENGINE.pw_gid} {self.at}/holdfast history",
                       env={"HOLDFAST_SOCKET": self.path, "PATH": "/usr/bin"})
            if done.returncode == SKIP:
                self.skipTest("the loginuid cannot be set")
            self.assertEqual(done.returncode, code, done.stderr)

    def test_who_cannot_read_the_file_says_so(self):
        ROLES.write_text("view: holdfast")
        ROLES.chmod(0o600)
        done = self.nobody("inspect", "roles")
        self.assertIn("Permission denied for", done.stderr)
        self.assertEqual(done.stdout.strip(), "You are nobody, with the role view.")

    def test_a_change_is_logged_and_a_missing_group_told(self):
        ROLES.write_text("view: root, hf-no-such-group")
        until = time.monotonic() + DEADLINE_S
        while "roles-group" not in self.warnings():
            self.assertLess(time.monotonic(), until)
        self.assertRegex(self.warnings()["roles-group"], "on db1, .*not exist: hf-no-such-group$")
        self.assertIn("view: root, view: hf-no-such-group", (self.at / "log").read_text())

    def test_refusals_come_first(self):
        for role, commands in (("view", ("drill --live main", "move main", "offline main", "drain db2")),
                               ("operate", ("validate --storage", "node remove db2", "node add db2",
                                            "confirm-fenced db2", "validate --power db2",
                                            "databases set a --instance b"))):
            ROLES.write_text(f"{role}: holdfast")
            for command in commands:
                with self.subTest(command):
                    done = self.nobody(*command.split())
                    self.assertEqual((done.returncode, done.stdout), (4, ""), done.stderr)
                    self.assertRegex(done.stderr, r"\A[^\n]*\b(role|root)\b[^\n]*\n  [^\n]*sudo[^\n]*\n\Z")

    def test_validate_says_last_that_it_was_alone(self):
        ROLES.write_text("view: root\nx")
        done = self.nobody("validate", "--only", "storage.mount-owner")
        self.assertRegex(done.stdout, r"; only this node was checked\n\Z", done.stderr)


class Scripted(InFolder):
    def test_hidden_secrets_are_no_difference(self):
        text = CLUSTER.format(at=self.at).replace(
            "instances: {}", "instances: {a: {engine: {type: ocf, agent: x/y, settings: {b: 1, pwd: VALUE}}}}")
        (self.at / "file").write_text(text.replace("VALUE", "s3same"))
        for shown, hidden, code in (("(hidden)", True, 0), ("0ld", False, 13)):
            with self.subTest(shown), tempfile.TemporaryDirectory() as folder:
                daemon = Daemon(folder, {"export": {"text": text.replace("VALUE", shown), "hidden": hidden}})
                done = run(HOLDFAST, "config", "diff", self.at / "file", "--json", env={"HOLDFAST_SOCKET": daemon.path})
                daemon.close()
                self.assertEqual(done.returncode, code, done.stderr)
                self.assertNotRegex(done.stdout, "s3same|0ld")

    def test_an_older_daemon_still_makes_a_token(self):
        answers = iter(({"ok": False, "error": {"code": "bad-request", "text": "'token' has no field 'node'"}},
                        {"ok": True, "data": {"token": "T1", "ttl_s": 60}}))
        daemon = Daemon(self.at, {"status": {}, "token": lambda send: send([next(answers)]), "one more": None})
        done = run(HOLDFAST, "node", "add", "db4", env={"HOLDFAST_SOCKET": daemon.path})
        daemon.close()
        self.assertEqual(done.stdout, "T1\n")
        self.assertIn("valid for any node name", done.stderr)

    def test_a_renewal_says_what_it_waits_for_and_that_it_goes_on(self):
        ended = threading.Event()

        def wait(send):
            send([{"event": "waiting", "text": "waiting for db3"}] * 2)
            ended.wait(DEADLINE_S)
        daemon = Daemon(self.at, {"renew-key": wait})
        self.addCleanup(daemon.close)
        self.addCleanup(ended.set)
        with subprocess.Popen([HOLDFAST, "key", "renew"], env={"HOLDFAST_SOCKET": daemon.path}, text=True,
                              stderr=subprocess.PIPE) as verb:
            self.assertEqual(verb.stderr.readline(), "waiting for db3\n")
            verb.send_signal(signal.SIGINT)
            self.assertRegex(verb.stderr.read(), r"\A\n.*continues in the background")
        self.assertEqual(verb.returncode, -signal.SIGINT)


class Build(unittest.TestCase):
    def test_programs_are_hardened(self):
        beside = [Path(HOLDFAST).parents[1] / name for name in ("cli/holdfast-all", "alert/holdfast-alert")]
        web = Path(HOLDFASTD).parent.parent / "web/holdfast-web"
        for program in (HOLDFAST, HOLDFASTD, web, *filter(Path.exists, beside)):
            with self.subTest(program):
                head = run("readelf", "-W", "--file-header", "--segments", "--dynamic", "--dyn-syms", program).stdout
                for sign in (r"Type: +DYN", "GNU_RELRO", "BIND_NOW", r"GNU_STACK .* RW +0x", "__stack_chk_fail"):
                    self.assertRegex(head, sign)
                if "__asan_" not in head:
                    self.assertIn("printf_chk", head)

    def test_the_sandbox_gets_no_wider(self):
        for name, stated in EXPOSURE.items():
            said = run("systemd-analyze", "security", "--offline=true", Path(UNIT).with_stem(name)).stdout
            exposure = float(re.search(r"Overall exposure level for \S+ ([\d.]+)", said)[1])
            self.assertEqual(exposure, stated, "if it is less now, say so here and in docs/how-to/tls.md")


def come_inside():
    """The group holdfast is nobody's here, and no file gives roles."""
    subprocess.run(["mount", "-t", "tmpfs", "run", "/run"], check=True)
    if not ROLES.parent.is_dir():
        os.makedirs("/run/etc/upper/holdfast")
        subprocess.run(["mount", "-t", "overlay", "-o", "lowerdir=/run/etc/upper:/etc", "etc", "/etc"], check=True)
    Path("/run/group").write_text(f"root:x:0:\nholdfast:x:{ENGINE.pw_gid}:\n", encoding="ascii")
    subprocess.run(["mount", "--bind", "/run/group", "/etc/group"], check=True)
    for folder in filter(os.path.isdir, ("/etc/holdfast", "/var/log")):
        subprocess.run(["mount", "-t", "tmpfs", "-o", "mode=755", "empty", folder], check=True)


def main():
    global HOLDFAST, HOLDFASTD, DRIVERS, UNIT
    if os.geteuid() != 0 or not shutil.which("unshare"):
        print("root is needed")
        return SKIP
    if INSIDE not in os.environ:
        return subprocess.run(["unshare", "--mount", "--net", sys.executable, *sys.argv],
                              env={**os.environ, INSIDE: "1"}, check=False).returncode
    come_inside()
    HOLDFAST, HOLDFASTD, DRIVERS, UNIT = (os.path.abspath(sys.argv.pop(1)) for _ in range(4))
    unittest.main(verbosity=2)
    return 0


if __name__ == "__main__":
    sys.exit(main())
