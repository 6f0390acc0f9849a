"""The real holdfast-web on loopback, and in the place of holdfastd a double that does as a test tells it."""

import http.client
import json
import os
import pwd
import shutil
import socket
import socketserver
import ssl
import subprocess
import tempfile
import threading
import time
import unittest
from pathlib import Path

DEADLINE_S = 90
SESSION = "hf1.good.session"
NOBODY = pwd.getpwnam("nobody")
LOOSE = ssl.create_default_context()
LOOSE.check_hostname, LOOSE.verify_mode = False, ssl.CERT_NONE
# In the place of `holdfast api`: tells what it got.
PROGRAM = """#!/bin/sh
read -r line
printf '{"ok":true,"data":{"by":"program","session":"%s","got":%s}}\\n' "$HOLDFAST_SESSION" "$line"
"""


def wait_until(look, what):
    until = time.monotonic() + DEADLINE_S
    while not (found := look()):
        assert time.monotonic() < until, f"not in time: {what}"
        time.sleep(0.02)
    return found


def refusal(code):
    return {"ok": False, "error": {"code": code, "text": "no"}}


class Talk(socketserver.StreamRequestHandler):
    def say(self, message):
        self.wfile.write(json.dumps(message, separators=(",", ":")).encode() + b"\n")

    def handle(self):
        daemon, who = self.server, None
        daemon.peers.append(self.connection)
        try:
            for line in self.rfile:
                request = json.loads(line)
                daemon.awake.wait()
                daemon.asked.append((who, request))
                if request["verb"] == "session":
                    who = request["token"]
                    self.say({"ok": True, "data": {}} if who in daemon.sessions else refusal("no-session"))
                    if who not in daemon.sessions:
                        return
                elif request["verb"] == "subscribe":
                    daemon.subscribers.append(self)
                    self.say({"event": "subscribed"})
                else:
                    for answer in daemon.answers.get(request["verb"]) or [{"ok": True, "data": {"got": request}}]:
                        self.say(answer)
        except OSError:
            pass


class Daemon(socketserver.ThreadingUnixStreamServer):
    daemon_threads, block_on_close, request_queue_size = True, False, 64

    def __init__(self, path):
        path.unlink(missing_ok=True)
        super().__init__(str(path), Talk)
        path.chmod(0o666)
        self.asked, self.subscribers, self.peers, self.sessions, self.answers = [], [], [], {SESSION}, {}
        self.awake = threading.Event()
        self.awake.set()
        self.serve()
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def serve(self, state="up", **instances):
        instances = instances or {"msgbox": ("online", "db1", True), "main": ("online", "db2", False)}
        self.answers["serving"] = [{"ok": True, "data": {
            "self": {"name": "db1", "state": state}, "nodes": {"db1": "10.0.0.11", "db2": "10.0.0.12"},
            "instances": {name: {"phase": phase, "owner": owner, "wanted": phase != "offline", "here": here}
                          for name, (phase, owner, here) in instances.items()}}}]

    def count(self, verb):
        return sum(request["verb"] == verb for _, request in self.asked)

    def hang_up(self):
        for peer in self.peers:
            try:
                peer.shutdown(socket.SHUT_RDWR)
            except OSError:
                pass

    def end(self):
        self.awake.set()
        self.shutdown()
        self.server_close()
        self.hang_up()


class Answer:
    def __init__(self, response):
        self.status, self.headers, self.body = response.status, response.headers, response.read()

    @property
    def json(self):
        return json.loads(self.body)


class WebTest(unittest.TestCase):
    """Runs in a network of its own, so the usual ports are free."""
    program = None

    def setUp(self):
        self.at = Path(tempfile.mkdtemp(prefix="holdfast-web-"))
        self.addCleanup(shutil.rmtree, self.at)
        os.chown(self.at, NOBODY.pw_uid, NOBODY.pw_gid)
        shutil.copy(self.program, self.at / "holdfast-web")
        (self.at / "holdfast").write_text(PROGRAM)
        (self.at / "holdfast").chmod(0o755)
        (self.at / "console").mkdir()
        (self.at / "console/index.html").write_text("<title>console</title>")
        (self.at / "secret.json").write_text("not the console's")
        self.daemon, self.web = Daemon(self.at / "control.sock"), None
        self.addCleanup(lambda: self.daemon.end())
        self.addCleanup(self.stop)

    def launch(self, settings):
        self.stop()
        (self.at / "web.yaml").write_bytes(settings if isinstance(settings, bytes) else settings.encode())
        places = {"settings": "web.yaml", "state": "", "run": "", "socket": "control.sock", "program": "holdfast",
                  "console": "console"}
        (self.at / "address").unlink(missing_ok=True)
        with open(self.at / "log", "w") as log:
            options = [f"--{name}={self.at / place}" for name, place in places.items()]
            self.web = subprocess.Popen([self.at / "holdfast-web", *options],
                                        user=NOBODY.pw_uid, group=NOBODY.pw_gid, extra_groups=[], stderr=log)
        wait_until(lambda: self.web.poll() is not None or "started on" in self.log(), "it starts, or ends")

    def start(self, settings=""):
        self.launch(settings)
        self.assertIsNone(self.web.poll(), self.log())

    def refuses(self, settings):
        self.launch(settings)
        web, self.web = self.web, None
        if web.poll() is None:
            web.kill()
        self.assertEqual(web.wait(), 78, settings)
        return self.log()

    def log(self):
        return (self.at / "log").read_text(errors="replace")

    def stop(self):
        web, self.web = self.web, None
        if web:
            lived = web.poll() is None
            web.kill()
            web.wait()
            self.assertTrue(lived, self.log())

    def connect(self, tls=True, source="127.0.0.1"):
        peer = socket.create_connection(("127.0.0.1", 5412 if tls else 5411), DEADLINE_S, (source, 0))
        peer = LOOSE.wrap_socket(peer) if tls else peer
        self.addCleanup(peer.close)
        return peer

    def send(self, path, method="GET", body=None, session=SESSION, tls=True, source="127.0.0.1", **headers):
        client = http.client.HTTPConnection("127.0.0.1", 5412 if tls else 5411)
        client.sock = self.connect(tls, source)
        headers |= {"Authorization": f"Bearer {session}"} if session else {}
        client.request(method, path, json.dumps(body) if isinstance(body, (dict, list)) else body, headers)
        response = client.getresponse()
        self.addCleanup(response.close)
        return response

    def ask(self, path, method="GET", body=None, **more):
        return Answer(self.send(path, method, body, **more))

    def health(self, path):
        return self.ask(path, tls=False, session=None).status

    def descriptors(self):
        return len(os.listdir(f"/proc/{self.web.pid}/fd"))
