#!/usr/bin/python3
"""test_guard.py HOLDFAST-GUARD: in its own unit under a real systemd; the nodes are played, on loopback.

Skips (77) without root, systemd or cgroup v2.
"""

import http.server
import json
import queue
import re
import ssl
import subprocess
import sys
import tempfile
import threading
import time
import unittest
from pathlib import Path

sys.dont_write_bytecode = True
ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "lab"))

from holdfast_lab import wait_until                                             # noqa: E402
from support.guard_host import DEADLINE_S, SLEEPS, GuardHost, is_possible       # noqa: E402

NEEDY = ("ExecStart=/bin/sh -c 'test -e /mnt/up && exec sleep infinity'\nRestart=always\n"
         "[Unit]\nStartLimitIntervalSec=1h")
OWN = "rule: pause, pause: [/mnt/note, pause, '$HOME', 'a b;%n'], resume: [/mnt/note, resume]"
NOTE = '#!/bin/sh\ntest ! -e "/mnt/no-$1" && echo "$(id -un) $# $*" >>/mnt/notes\n'


def soon(look, what):
    return wait_until(look, DEADLINE_S, what)


def certificate(name, subject=""):
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                    "-subj", f"{subject}/CN={name}", "-addext", "subjectAltName=IP:127.0.0.1",
                    "-keyout", f"{KEYS}/{name}.key", "-out", f"{KEYS}/{name}.pem"], check=True, capture_output=True)


class Talk(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def log_message(self, *_):
        pass

    def do_GET(self):
        node = self.server
        node.asked.append(self.path)
        public = self.path == "/routes"
        good = public or self.headers["Authorization"] == f"Bearer {node.token}"
        self.send_response(200 if good else 401)
        if good and self.path == "/api/v1/events":
            self.end_headers()
            node.listeners.append(events := queue.Queue())
            events.put("subscribed")
            while not node.ended:
                try:
                    self.wfile.write(b'data: {"event":"%s"}\n\n' % events.get(timeout=1).encode())
                except queue.Empty:
                    self.wfile.write(b": alive\n\n")
            return
        body = node.raw or json.dumps({"routes": node.routes()} if public else
                                      {"ok": True, "data": node.status()} if good else
                                      {"ok": False, "error": {"text": "no \x1b[2J session"}}).encode()
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


class Node(http.server.ThreadingHTTPServer):
    def __init__(self, key):
        super().__init__(("127.0.0.1", 0), Talk)
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(f"{KEYS}/{key}.pem", f"{KEYS}/{key}.key")
        self.socket = tls.wrap_socket(self.socket, server_side=True, do_handshake_on_connect=False)
        self.listeners, self.asked, self.ended, self.raw, self.token = [], [], False, b"", "hf1.good"
        self.now = {"name": "demo", "quorate": True, "decisions": 100, "phase": "online", "generation": 1, "attempt": 0}
        self.name = f"127.0.0.1:{self.server_address[1]}"
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def handle_error(self, *_):
        pass

    def status(self):
        now = self.now
        return {"self": {"state": "up" if now["quorate"] else "no quorum"}, "you": {"role": now.get("role", "view")},
                "time_ms": int(time.time() * 1000), "cluster": {**now, "current": now["quorate"]},
                "instances": [{**now, "name": "msgbox", "owner": "db1"},
                              {"name": "main", "phase": "online", "owner": "db2", "generation": 1, "attempt": 0}]}

    def set(self, **changes):
        self.now = {**self.now, "decisions": self.now["decisions"] + 1, **changes}
        for events in self.listeners:
            events.put("instance")

    def end(self):
        self.ended = True
        self.shutdown()
        self.server_close()


class Guarded(unittest.TestCase):
    def setUp(self):
        self.host = GuardHost(PROGRAM)
        self.addCleanup(self.host.end)
        self.addCleanup(lambda: print(self.host.read("log"), self.host.read("systemd.log")[-1500:]))
        self.node = self.another("good")
        self.host.put("nodes.pem", Path(KEYS, "good.pem").read_text())
        self.host.put("token", "\ufeffhf1.good\r\n", 0o600)
        self.host.put("note", NOTE, 0o755)
        self.host.put("notes", "", 0o666)

    def another(self, key):
        node = Node(key)
        self.addCleanup(node.end)
        return node

    def state(self, nodes=(), lost_after="1h", **units):
        self.host.put("guard.yaml", f"cluster: demo\nnodes: {[node.name for node in nodes or [self.node]]}\n"
                      f"certificates: /mnt/nodes.pem\ntoken_file: /mnt/token\nspread: 300ms\nlost_after: {lost_after}\n"
                      "units:\n" + "".join(f"  {name}: {{needs: [main, msgbox], {text}}}\n"
                                           for name, text in units.items()))

    def guard(self, **named):
        self.state(**named)
        self.host.systemctl("start", "holdfast-guard")
        self.host.said("instance msgbox: online")

    def runs(self, *units):
        return [self.host.show(unit, "InvocationID") for unit in units]

    def deeds(self, *words):
        return [line for line in self.host.read("log").splitlines() if line.endswith(words)]

    def test_an_outage(self):
        host = self.host
        host.start(front=SLEEPS + "\n[Unit]\nAfter=inbox.service", inbox=SLEEPS, worker=SLEEPS, needy=NEEDY,
                   own=SLEEPS + "\nUser=nobody")
        self.guard(front="rule: pause", inbox="rule: pause, after: [worker, own]", worker="rule: recycle, after: needy",
                   needy="rule: recycle", own=OWN + ", after: worker")
        confined = host.run("cat", f"/proc/{host.show('holdfast-guard', 'MainPID')}/status").stdout
        self.assertRegex(confined, r"(?s)CapBnd:\t0{16}.*Seccomp:\t2")
        before = self.runs("front", "inbox", "worker")
        self.node.set(phase="recovering", generation=2)
        host.said("own.service: paused")
        self.assertEqual(self.deeds("frozen"), ["front.service: frozen", "inbox.service: frozen"])
        self.assertEqual(list(filter(host.frozen, ("front", "inbox", "worker", "own"))), ["front", "inbox"])
        soon(lambda: host.show("needy", "ActiveState") == "failed", "systemd gives it up")
        host.put("up", "")
        self.assertNotEqual(host.run("systemctl", "restart", "needy").returncode, 0, "a restart alone does not help")
        self.assertRegex(host.guard("status").stdout, r"(?s)instance msgbox: recovering.*unit inbox.service: frozen; 2")
        self.assertEqual(self.runs("front", "inbox", "worker"), before, "nothing before it serves")

        self.node.set(phase="online")
        host.said("front.service: thawed")
        self.assertEqual([line.split(".")[0]
                          for line in self.deeds("thawed", "restarted", "resumed with the configured command")],
                         ["needy", "worker", "own", "inbox", "front"])
        self.assertEqual([a == b for a, b in zip(before, self.runs("front", "inbox", "worker"))], [True, True, False])
        self.assertEqual((host.frozen("front"), host.show("needy", "ActiveState")), (False, "active"))
        self.assertEqual(host.read("notes"), "nobody 3 pause $HOME a b;%n\nnobody 1 resume\n")

        self.node.set(attempt=1)        # over between two looks
        host.said("worker.service: restarted", 2)
        self.assertEqual(len(self.deeds("frozen")), 2)

    def test_what_is_an_administrators(self):
        host = self.host
        java = "ExecStart=/bin/sh -c 'trap \"exit 143\" TERM; touch /mnt/traps; sleep infinity & wait'"
        host.start(stopped=SLEEPS, java=java, iced=SLEEPS, iced2=SLEEPS, thawed=SLEEPS, ended=SLEEPS,
                   watched=SLEEPS + "\nWatchdogSec=1h")
        host.systemctl("freeze", "iced", "iced2")
        self.guard(stopped="rule: recycle", java="rule: recycle", iced="rule: pause", iced2="rule: recycle",
                   thawed="rule: pause", ended="rule: pause", watched="rule: pause", none="rule: pause")
        self.node.set(phase="stopping")
        for text in ("thawed.service: frozen", "ended.service: frozen", "WatchdogSec", "no such unit"):
            host.said(text)
        soon((host.files / "traps").exists, "it takes SIGTERM")
        host.systemctl("thaw", "thawed")
        host.systemctl("stop", "stopped", "java", "ended")
        self.assertEqual(host.show("java", "ActiveState"), "failed")
        self.node.set()
        host.said("thawed.service: no action taken: the unit was resumed (thawed) by")
        self.assertEqual((host.frozen("thawed"), host.frozen("watched")), (False, False))
        self.node.set(phase="online", generation=2)
        host.said("no action taken: the unit was stopped", 3)
        host.said("iced2.service: no action taken: the unit was paused (frozen) by")
        host.systemctl("stop", "holdfast-guard")
        self.assertEqual((host.frozen("iced"), host.frozen("iced2")), (True, True))
        self.assertEqual(self.deeds("restarted", "thawed"), [])

    def test_units_that_die_or_are_tied(self):
        host = self.host
        host.start(base=SLEEPS, tied=SLEEPS + "\n[Unit]\nRequires=base.service\nAfter=base.service", dies=SLEEPS,
                   late=SLEEPS, loops=SLEEPS + "\nRestart=always")
        self.guard(base="rule: recycle", tied="rule: pause", dies="rule: pause", late="rule: pause",
                   loops="rule: pause")
        self.node.set(phase="stopping")
        host.said(": frozen", 4)
        before = self.runs("loops")
        for unit in ("dies", "loops"):
            host.systemctl("kill", "--signal=KILL", unit)
        soon(lambda: host.show("dies", "ActiveState") == "failed" and self.runs("loops") != before, "they have died")
        self.node.set(phase="online", generation=2)
        for text in ("base.service: restarted", "dies.service: restarted", "late.service: thawed"):
            host.said(text)
        host.systemctl("kill", "--signal=KILL", "late")
        host.said("late.service: restarted")
        for unit in ("base", "tied", "dies", "late", "loops"):
            soon(lambda: host.show(unit, "ActiveState") == "active" and not host.frozen(unit), f"{unit} works")

    def test_its_own_end(self):
        host = self.host
        host.start(inbox=SLEEPS, worker=SLEEPS, own=SLEEPS)
        self.guard(inbox="rule: pause", worker="rule: recycle", own=OWN)
        self.node.set(phase="acquiring", generation=2)
        host.said("own.service: paused")
        host.said("inbox.service: frozen")
        self.assertIn("already running", host.guard("release").stderr)
        host.systemctl("kill", "--kill-whom=main", "--signal=KILL", "holdfast-guard")
        host.said("inbox.service: thawed: holdfast-guard is stopping")
        host.said("inbox.service: frozen", 2)
        host.said("own.service: paused", 2)
        host.systemctl("stop", "holdfast-guard")
        self.assertEqual((host.frozen("inbox"), host.read("notes").count("resume")), (False, 2))
        self.assertEqual(host.guard("status").returncode, 3)

        self.node.set(phase="online")       # while no guard runs
        host.systemctl("start", "holdfast-guard")
        host.said("worker.service: restarted")

        self.node.set(phase="stopping")
        host.said("inbox.service: frozen", 3)
        host.said("own.service: paused", 3)
        host.put("guard.yaml", "units: [\n")
        host.systemctl("kill", "--kill-whom=main", "--signal=KILL", "holdfast-guard")
        soon(lambda: host.show("holdfast-guard", "ActiveState") == "failed", "a slip ends it for good")
        self.assertEqual((host.frozen("inbox"), host.read("notes").count("resume")), (False, 3))
        self.assertIn("/mnt/guard.yaml:", host.read("log"))

    def test_a_full_disk_and_commands_that_fail(self):
        host = self.host
        host.start(inbox=SLEEPS, own=SLEEPS, hangs=SLEEPS)
        host.run("sh", "-ec", "mkdir /var/lib/holdfast-guard; mount -t tmpfs -o size=64k small /var/lib/holdfast-guard")
        self.guard(inbox="rule: pause, after: own", own=OWN,
                   hangs="rule: pause, pause: [/bin/sleep, infinity], resume: [/bin/true], timeout: 2s")
        soon(lambda: host.status()["trusted"], "it has written down what it saw")
        done = host.run("env", "PATH=/nonexistent", "/mnt/holdfast-guard", "status")
        self.assertEqual((done.returncode, host.guard("status").returncode), (1, 0))
        self.assertIn("cannot query systemd", done.stdout)
        host.run("dd", "if=/dev/zero", "of=/var/lib/holdfast-guard/full")
        self.node.set(phase="stopping")
        host.said("inbox.service: could not be paused: cannot write the guard's state file")
        self.assertFalse(host.frozen("inbox"))
        soon(lambda: "No space left" in host.guard("status").stdout, "status tells")
        host.run("rm", "/var/lib/holdfast-guard/full")
        for text in ("inbox.service: frozen", "own.service: paused", "hangs.service: could not be paused: Job"):
            host.said(text)
        host.put("no-resume", "")
        self.node.set(phase="online", generation=2)
        for text in ("own.service: could not be resumed", "inbox.service: thawed", "hangs.service: resumed"):
            host.said(text)
        (host.files / "no-resume").unlink()
        host.said("own.service: resumed")

    def test_whom_it_believes(self):
        host, node = self.host, self.node
        host.start(inbox=SLEEPS, worker=SLEEPS)
        forged, other, alone, old, babbles = liars = [self.another(key) for key in ("bad", *["good"] * 4)]
        other.set(name="test", decisions=900)
        alone.set(quorate=False, decisions=900)
        babbles.raw = b"<html>"
        self.guard(nodes=[node, *liars], lost_after="2s", inbox="rule: pause", worker="rule: recycle")
        for liar in liars:
            liar.set(phase="offline", **({"decisions": 99} if liar is old else {}))
        for liar, text in zip(liars, ("the node's certificate", "the node belongs to cluster 'test'",
                                      "the node lacks quorum",
                                      "the node's cluster state is older", "the node returned HTTP status 200")):
            host.said(f"node {liar.name}: not usable: {text}")
        self.assertEqual((forged.asked, self.deeds("frozen", "restarted")), ([], []))

        node.set(phase="stopping")
        host.said("inbox.service: frozen")
        node.set(quorate=False, phase="online", generation=2)
        host.said("inbox.service: thawed: the state of its database instances is unknown")
        self.assertEqual((host.frozen("inbox"), host.guard("status").returncode), (False, 1))
        host.systemctl("restart", "holdfast-guard")
        host.said(f"node {old.name}: not usable: the node's cluster state is older", 2)
        self.assertEqual((len(self.deeds("frozen")), self.deeds("restarted")), (1, []))

        node.token = "hf1.new"              # the cluster is made anew
        node.set(quorate=True, decisions=5)
        host.said("the node rejected the API token (no ?[2J session)")
        host.put("token", node.token, 0o600)
        host.said("worker.service: restarted")

    def test_check(self):
        host = self.host
        host.start(inbox=SLEEPS, watched=SLEEPS + "\nWatchdogSec=1h")
        self.state(inbox=OWN)
        self.assertEqual((host.guard("check").returncode, host.guard("check", "x").returncode), (0, 2))
        self.node.set(role="administer")
        self.state(nodes=[self.node, self.another("bad")], watched="rule: pause", none="rule: recycle",
                   inbox="rule: pause, pause: [/mnt/lost], resume: [/bin/true], user: no-such")
        host.put("guard.yaml", host.read("guard.yaml").replace("[main, msgbox], rule: r", "mian, rule: r"))
        (host.files / "token").chmod(0o644)
        done = host.guard("check", "--json")
        found = json.loads(done.stdout)["findings"]
        self.assertEqual(done.returncode, 9)
        for one, (line, text) in zip(found, [(4, "chmod 600"), (2, "certificate"), (4, "role administer"),
                                             (9, "no instance mian"), (8, "WatchdogSec"), (9, "no unit none"),
                                             (10, "/mnt/lost"), (10, "user no-such does not exist")], strict=True):
            self.assertRegex(one["text"], f"^/mnt/guard.yaml:{line}: .*{text}")
        self.assertEqual(host.guard("check", "--file-only").returncode, 0)
        host.put("guard.yaml", host.read("guard.yaml").replace("recycle", "restart"))
        done = host.guard("check")
        self.assertEqual((done.returncode, done.stdout[:18]), (7, "/mnt/guard.yaml:9:"))

    def test_the_examples_are_sound(self):
        pages = [(ROOT / page).read_text() for page in ("docs/how-to/connect.md", "pages/prose/holdfast-guard.txt")]
        for text in [(ROOT / "examples/guard/bts-host.yaml").read_text(),
                     *(re.search(r"(?ms)^    cluster: .*?\n\n", page)[0] for page in pages)]:
            self.host.put("guard.yaml", text)
            self.assertEqual(self.host.guard("check", "--file-only").stdout, "/mnt/guard.yaml is valid\n")


if __name__ == "__main__":
    PROGRAM = sys.argv.pop(1)
    if not is_possible():
        print("skipped: needs root, systemd and cgroup v2")
        sys.exit(77)
    with tempfile.TemporaryDirectory() as KEYS:
        certificate("good")
        certificate("bad")
        unittest.main(verbosity=2, buffer=True)
