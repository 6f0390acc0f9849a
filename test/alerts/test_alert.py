"""holdfast-alert against a receiver on loopback, and a sendmail and commands of the test's own."""

import email
import email.policy
import json
import os
import socket
import subprocess
import sys
import tempfile
import time
import unittest
from pathlib import Path

PROGRAM = sys.argv.pop(1)
DEADLINE_S = 60
SECRET = "s3same"
ODD = "\"дб\" 漢字 'x' $(touch y) `z` \\ =?UTF-8?Q?a?=\r\nBcc: other@example.org\n.\n" + "é" * 150
LETTER = {"id": "demo-7-over", "trouble": "demo-7", "kind": "over", "severity": "ok", "cluster": "demo", "node": "db1",
          "code": "node-down", "title": ODD, "since_ms": 1700000000000, "time_ms": 1700000090000, "what": [ODD],
          "done": ["moved"], "todo": ["look"], "dropped": 3}


def wait_until(condition):
    until = time.monotonic() + DEADLINE_S
    while not condition():
        assert time.monotonic() < until, "it never came true"
        time.sleep(0.02)


class Case(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.at = Path(folder.name)
        self.at.chmod(0o755)

    def carry(self, way, **order):
        done = subprocess.run([PROGRAM, way], input=json.dumps({"letter": LETTER, **order}).encode(), check=True,
                              stdout=subprocess.PIPE, env={"PATH": str(self.at)}, timeout=DEADLINE_S)
        answer = json.loads(done.stdout)
        self.assertNotIn(SECRET, answer["text"])
        return answer["ok"], answer["text"]

    def fails(self, words, way, **order):
        ok, text = self.carry(way, **order)
        self.assertFalse(ok, text)
        self.assertIn(words, text)


class Webhook(Case):
    def listen(self, *tls):
        receiver = subprocess.Popen([sys.executable, "-IS", Path(__file__).with_name("receiver.py"), "127.0.0.1", "0",
                                     self.at, *tls], stderr=subprocess.DEVNULL)
        self.addCleanup(receiver.wait)
        self.addCleanup(receiver.kill)
        wait_until((self.at / "port").exists)
        return f"http{'s' if tls else ''}://127.0.0.1:{(self.at / 'port').read_text()}/{SECRET}"

    def taken(self):
        return [json.loads(line) for line in (self.at / "taken").read_text().splitlines()]

    def test_it_gets_json_with_all_four_parts(self):
        self.assertEqual(self.carry("webhook", url=self.listen(), header=f"Key: {SECRET}"),
                         (True, "the webhook returned HTTP 200"))
        got, = self.taken()
        self.assertLessEqual(LETTER.items(), got["body"].items())
        self.assertLessEqual({"Key": SECRET, "Idempotency-Key": "demo-7-over",
                              "Content-Type": "application/json"}.items(), got["headers"].items())
        for words in ("What happened", "Started", "2023-11-1", "1 min 30 s", "What was done\n  moved",
                      "What to do\n  look", "were discarded: 3"):
            self.assertIn(words, got["body"]["text"])

    def test_only_2xx_counts(self):
        url = self.listen()
        for answer, words in (("500", "500"), ("401", "check the credentials"), ("307", "not followed")):
            (self.at / "answer").write_text(answer)
            self.fails(words, "webhook", url=url)
        (self.at / "answer").write_text("hold")
        self.fails("timed out", "webhook", url=url, wait_ms=200)

    def test_nobody_listens(self):
        with socket.socket() as closed:
            closed.bind(("127.0.0.1", 0))
            self.fails("onnect", "webhook", url=f"http://me:{SECRET}@127.0.0.1:{closed.getsockname()[1]}/{SECRET}")

    def test_a_look_finds_what_is_wrong_with_ca_file(self):
        path = self.at / "ca.pem"
        self.fails("No such file", "webhook", look=True, ca_file=str(path))
        path.write_text("text\n")
        path.chmod(0o644)
        self.fails("no PEM certificate", "webhook", look=True, ca_file=str(path))
        path.write_text("-----BEGIN CERTIFICATE-----\n")
        self.assertTrue(self.carry("webhook", look=True, ca_file=str(path), url=self.listen())[0])
        self.assertFalse((self.at / "taken").exists() and self.taken())

    def test_what_stays_offline_is_not_called_over(self):
        letter = {**LETTER, "severity": "warning", "offline": ["a"], "title": "a is still not served: offline"}
        self.assertTrue(self.carry("webhook", url=self.listen(), letter=letter)[0])
        self.assertEqual(self.taken()[0]["body"]["subject"], "[demo] a is still not served: offline")

    def test_a_certificate_must_be_signed_and_the_hosts(self):
        cert, key = str(self.at / "cert"), self.at / "key"
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                        "-subj", "/CN=test", "-addext", "subjectAltName=IP:127.0.0.1", "-out", cert, "-keyout", key],
                       check=True, capture_output=True)
        os.chmod(cert, 0o644)
        url = self.listen(cert, key)
        self.fails("cert", "webhook", url=url)
        self.fails("cert", "webhook", url=url.replace("127.0.0.1", "localhost"), ca_file=cert)
        self.fails("ca_file", "webhook", url=url, ca_file=cert + ".none")
        self.assertTrue(self.carry("webhook", url=url, ca_file=cert)[0])
        if os.geteuid() == 0:
            os.chmod(cert, 0o600)
            self.fails("not world-readable", "webhook", url=url, ca_file=cert)
        self.assertEqual(len(self.taken()), 1)


@unittest.skipUnless(os.geteuid() == 0, "only what is root's is run")
class Programs(Case):
    def program(self, name, script):
        (self.at / "out").mkdir(exist_ok=True)
        (self.at / "out").chmod(0o777)
        (self.at / name).write_text(f"#!/bin/sh\nPATH=/usr/bin:/bin; cd {self.at}/out\n{script}\n")
        (self.at / name).chmod(0o755)
        return str(self.at / name)

    def out(self, name):
        return (self.at / "out" / name).read_bytes()

    def test_a_mail_has_its_text_as_text(self):
        self.program("sendmail", 'echo "$(id -un) $*" > args; cat > mail')
        self.assertEqual(self.carry("mail", to="a@example.org, root", **{"from": "hf@example.org"}),
                         (True, "sendmail accepted the alert"))
        self.assertEqual(self.out("args"), b"nobody -oi -f hf@example.org -- a@example.org root\n")
        head = self.out("mail").split(b"\n\n")[0]
        self.assertTrue(head.isascii() and max(map(len, head.split(b"\n"))) <= 78, head)
        mail = email.message_from_bytes(self.out("mail"), policy=email.policy.strict)
        wanted = "[demo] resolved: " + ODD.replace("\r", " ").replace("\n", " ")
        self.assertEqual(mail["Subject"], wanted.encode()[:200].decode(errors="ignore") + "...")
        self.assertEqual((mail["Bcc"], mail["To"], mail["Message-ID"], mail["In-Reply-To"]),
                         (None, "a@example.org, root", "<demo-7-over@holdfast.invalid>",
                          "<demo-7-trouble@holdfast.invalid>"))
        self.assertIn(ODD, mail.get_content())

    def test_there_is_no_sendmail(self):
        self.fails("install a mail", "mail", to="root")

    def test_a_command_has_its_text_as_text(self):
        program = self.program("page", 'cat > json; printf %s "$HOLDFAST_ALERT_TEXT" > text; '
                                       'echo "$(id -un) $# $HOLDFAST_ALERT_KIND $HOLDFAST_ALERT_ID" > who')
        self.assertTrue(self.carry("command", program=program)[0])
        self.assertLessEqual(LETTER.items(), json.loads(self.out("json")).items())
        self.assertIn(ODD.encode(), self.out("text"))
        self.assertEqual(self.out("who"), b"nobody 0 over demo-7-over\n")
        self.assertEqual(sorted(os.listdir(self.at / "out")), ["json", "text", "who"])
        self.assertTrue(self.carry("command", program=program, user="root")[0])
        self.assertTrue(self.out("who").startswith(b"root "))

    def test_why_a_command_failed(self):
        program = self.program("page", "seq 1000; printf 'no \\377 signal\\n' >&2; exit 3")
        self.fails("page, run as nobody, exited with status 3: no ? signal", "command", program=program)
        self.fails("user nemo does not exist", "command", program=program, user="nemo")
        self.fails("No such file", "command", program=program + "r")

    def test_a_look_runs_nothing_and_finds_what_would_fail(self):
        self.fails("install a mail", "mail", look=True, to="root")
        program = self.program("sendmail", "touch ran")
        for way in ("command", "mail"):
            self.assertTrue(self.carry(way, look=True, program=program, to="root")[0])
            self.fails("user nemo does not exist", way, look=True, program=program, user="nemo")
        self.fails("No such file", "command", look=True, program=program + "r")
        self.fails("not executable", "command", look=True, program=str(self.at))
        os.chmod(program, 0o744)
        self.fails("not executable for the user nobody", "command", look=True, program=program)
        self.assertEqual(os.listdir(self.at / "out"), [])

    def test_what_others_could_change_is_not_run(self):
        program = self.program("page", "touch ran")
        os.chmod(program, 0o757)
        self.fails("chmod go-w", "command", program=program)
        os.chmod(program, 0o755)
        self.at.chmod(0o777)
        self.fails("chmod go-w", "command", program=program)
        self.assertEqual(os.listdir(self.at / "out"), [])

    def test_one_that_hangs_goes_with_all_that_it_started(self):
        program = self.program("page", "exec 9> lock; flock 9; sleep 600 & wait")
        self.fails("was killed", "command", program=program, wait_ms=500)
        subprocess.run(["flock", "-w", str(DEADLINE_S), self.at / "out/lock", "true"], check=True)


unittest.main(verbosity=2)
