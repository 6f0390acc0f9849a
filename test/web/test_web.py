#!/usr/bin/python3
"""test_web.py HOLDFAST-WEB [TEST...]: health addresses, API, settings and limits, as clients meet them.

Skips (77) without root: it runs in a network of its own. With a real cluster: test/lab/scenarios/web.py.
"""

import hashlib
import http.client
import json
import os
import random
import re
import select
import socket
import ssl
import subprocess
import sys
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import jsonschema

sys.dont_write_bytecode = True
from certificates import issue  # noqa: E402
from double import SESSION, Daemon, WebTest, refusal, wait_until  # noqa: E402
from patroni_checks import PatroniChecks  # noqa: E402, F401

INSIDE = "HF_TEST_WEB_INSIDE"
SKIP = 77
SCHEMA = Path("/usr/share/openapi-specification/schemas/v3.0/schema.json")
REPOSITORY = Path(__file__).resolve().parents[2]


def closed(peers):
    looks = select.poll()
    for peer in peers:
        looks.register(peer, select.POLLRDHUP)
    return len(looks.poll(0))


class Health(WebTest):
    PATHS = ("/instances/msgbox/primary", "/instances/main/primary", "/instances/main/health", "/health",
             "/readiness", "/liveness")

    def becomes(self, *statuses):
        wait_until(lambda: tuple(map(self.health, self.PATHS)) == statuses, statuses)

    def test_follows_the_daemon(self):
        self.start()
        self.becomes(200, 503, 200, 200, 200, 200)
        self.daemon.serve(msgbox=("recovering", "db1", False), main=("offline", None, False))
        self.becomes(503, 503, 503, 503, 200, 200)
        self.assertEqual(self.ask("/health").json["such_as"], ["msgbox"], "what is off on purpose is no trouble")
        self.daemon.serve("no quorum")
        self.becomes(503, 503, 503, 503, 503, 200)

    def test_follows_the_verdict(self):
        self.start()
        data = self.daemon.answers["serving"][0]["data"]
        for severity, status in (("critical", 503), ("warning", 200)):
            data["health"] = {"severity": severity}
            data["instances"]["main"]["health"] = {"severity": severity, "available": status == 200}
            self.becomes(200, 503, status, status, 200, 200)
            self.assertEqual(self.ask("/health").json["health"], {"severity": severity})

    def test_replica_and_its_lag_limit(self):
        lag = {"bytes": 1024, "apply_bytes": 1024, "ms": 0, "apply_ms": 84000}
        self.daemon.answers["serving"][0]["data"]["instances"]["main"]["replicas"] = [{"name": "standby", "lag": lag}]
        self.start()
        self.becomes(200, 503, 200, 200, 200, 200)
        expected = {"": 200, "lag=2kB": 200, "lag=2047": 503, "lag=2min": 200, "lag=83s": 503, "lag=1GB&lag=1s": 503,
                    "lag=": 400, "lag=-1": 400, "lag=1.5s": 400, "tag_a=b": 200, "lag=99999999999999999999GB": 400}
        self.assertEqual({query: self.health(f"/instances/main/replica?{query}") for query in expected}, expected)
        self.assertEqual(self.health("/instances/msgbox/replica"), 503)
        lag["apply_ms"] = None
        wait_until(lambda: self.health("/instances/main/replica?lag=1h") == 503, "an unknown lag exceeds the limit")

    def test_a_daemon_that_hangs_or_goes_serves_nothing(self):
        self.start()
        self.becomes(200, 503, 200, 200, 200, 200)
        self.daemon.awake.clear()
        self.becomes(*[503] * 6)
        self.daemon.awake.set()
        self.becomes(200, 503, 200, 200, 200, 200)
        self.daemon.end()
        self.becomes(*[503] * 6)
        self.assertEqual(self.ask("/api/v1/status").json["error"]["code"], "no-daemon")
        self.daemon = Daemon(self.at / "control.sock")
        self.becomes(200, 503, 200, 200, 200, 200)

    def test_methods_and_names(self):
        self.start()
        self.becomes(200, 503, 200, 200, 200, 200)
        peer = self.connect(tls=False)
        peer.sendall(b"HEAD /liveness HTTP/1.1\r\n\r\nOPTIONS /instances/msgbox/read-write/ HTTP/1.0\r\n\r\n")
        head, second, body = peer.makefile("rb").read().split(b"\r\n\r\n")
        self.assertTrue(head.startswith(b"HTTP/1.1 200") and second.startswith(b"HTTP/1.0 200"), "HEAD has no body")
        self.assertEqual(json.loads(body)["owner"], "db1")
        self.assertEqual([self.health(p) for p in ("/instances/msgbx/primary", "/primary", "/", "/api/v1/status")],
                         [404] * 4)
        self.assertEqual(self.ask("/health", "POST").status, 405)
        self.daemon.serve(only=("online", "db1", True))
        wait_until(lambda: self.health("/primary") == 200, "the only instance needs no name")

    def test_many_requests_are_few_questions(self):
        self.start()
        self.assertEqual(self.daemon.asked, [], "at rest it asks nothing")
        peer = self.connect(tls=False)
        peer.sendall(b"GET /liveness HTTP/1.1\r\n\r\n" * 999 + b"GET /liveness HTTP/1.0\r\n\r\n")
        self.assertEqual(peer.makefile("rb").read().count(b"HTTP/1."), 1000)
        self.assertLess(self.daemon.count("serving"), 500)


class Api(WebTest):
    def test_fields_arrive_as_their_types(self):
        self.start()
        for path, method, body, got in (
                ("history?count=7&instance=a%26b", "GET", None, {"count": 7, "instance": "a&b"}),
                ("export?for_now=TRUE&node=007", "GET", None, {"for_now": True, "node": "007"}),
                ("history?count=many", "GET", None, {"count": "many"}),
                ("token", "POST", b'\xef\xbb\xbf{"node": "db4"}', {"node": "db4"}),
                ("status/", "POST", None, {}),
                ("logout", "POST", {}, {"token": SESSION})):
            answer = self.ask("/api/v1/" + path, method, body)
            self.assertEqual(answer.json["data"]["got"], {"verb": re.split("[?/]", path)[0], **got})
            self.assertEqual(self.daemon.asked[-1][0], SESSION, "in the person's name")

    def test_actions_and_plans_are_judged_by_the_command_line(self):
        self.start()
        for verb in ("move", "online", "offline", "drain", "resume", "remove", "apply", "plan"):
            self.assertEqual(self.ask(f"/api/v1/{verb}", "POST", {"x": "$(y) 'z'"}).json["data"],
                             {"by": "program", "session": SESSION, "got": {"verb": verb, "x": "$(y) 'z'"}})
        self.assertEqual(self.ask("/api/v1/plan?lost=a,b").json["data"]["got"]["lost"], ["a", "b"])
        self.assertEqual(self.ask("/api/v1/move", "POST", {}, session="other").status, 401)

    def test_what_is_refused(self):
        self.start()
        for status, path, method, body in (
                (405, "move?instance=a", "GET", None), (405, "status", "DELETE", None), (404, "session", "POST", {}),
                (404, "web-token", "POST", {}), (404, "subscribe", "POST", {}), (400, "status", "POST", "{"),
                (400, "status", "POST", []), (400, "status", "POST", {"verb": "renew-key"}),
                (400, "status?verb=renew-key", "GET", None), (400, "why?instance=a%00b", "GET", None),
                (400, "why?instance=%ff", "GET", None), (400, "why?instance=a&instance=b", "GET", None),
                (400, "offline?instance=a", "POST", {}), (400, "events?instance=a", "GET", None)):
            self.assertEqual(self.ask("/api/v1/" + path, method, body).status, status, path)
        self.assertIn("See /api/v1/openapi.json ", self.ask("/api/v1/session", "POST", {}).json["error"]["hint"])
        for path in ("status", "events", "peers", "plan"):
            for session in (None, 'a"b'):
                self.assertEqual(self.ask("/api/v1/" + path, session=session).status, 401, path)
        self.assertEqual(self.daemon.asked, [], "none of it reached the daemon")
        self.assertEqual(self.ask("/api/v1/status", session="other").status, 401)
        self.assertEqual(self.daemon.count("status"), 0)
        self.assertEqual(self.ask("/api/v1/login", "POST", {"token": "t"}, session=None).status, 200)

    def test_a_line_break_behind_the_token_does_nothing(self):
        self.start()
        peer = self.connect()
        peer.sendall(f"POST /api/v1/logout HTTP/1.0\r\nAuthorization: Bearer {SESSION}\n\r\n"
                     'Content-Length: 14\r\n\r\n{"user":"bob"}'.encode())
        self.assertIn(b"line break", peer.makefile("rb").read())
        self.assertEqual(self.daemon.asked, [])
        self.assertIn("quotes", self.ask("/api/v1/status", session=f'"{SESSION}"').json["error"]["text"])

    def test_plain_words_to_the_port_with_tls(self):
        self.start()
        with socket.create_connection(("127.0.0.1", 5412)) as peer:
            peer.sendall(b"GET /health HTTP/1.1\r\nHost: db1\r\n\r\n")
            self.assertIn(b"https://", peer.makefile("rb").read())

    def test_answers_keep_their_code_and_events(self):
        self.start()
        for code, status in (("not-permitted", 403), ("unknown-instance", 404), ("no-quorum", 409), ("busy", 503)):
            self.daemon.answers["why"] = [refusal(code)]
            answer = self.ask("/api/v1/why")
            self.assertEqual((answer.status, answer.json), (status, refusal(code)))
        events = [{"event": "facts", "facts": "x" * 3000000}, {"event": "facts"}]
        self.daemon.answers["facts"] = [*events, {"ok": True, "data": {"heard": 2}}]
        self.assertEqual(self.ask("/api/v1/facts", "POST").json, {"events": events, "ok": True, "data": {"heard": 2}})

    def test_only_pages_of_nodes_may_ask(self):
        self.start('name: "{node}.Example.com"')
        for origin in ("https://db2.example.com:5412", "https://10.0.0.12:5412", "https://db2:5412"):
            wait_until(lambda o=origin: self.ask("/api/v1/token", "OPTIONS", session=None, Origin=o).status == 200,
                       origin)
            self.assertEqual(self.ask("/api/v1/token", "POST", Origin=origin).headers["Access-Control-Allow-Origin"],
                             origin)
        self.assertEqual(self.ask("/api/v1/token", "POST", Origin="https://127.0.0.1:5412").status, 200, "its own")
        before = self.daemon.count("token")
        for origin in ("https://db2.example.com.other.test:5412", "http://10.0.0.12:5412", "https://10.0.0.12",
                       "null", ""):
            answer = self.ask("/api/v1/token", "POST", Origin=origin)
            self.assertEqual((answer.status, answer.headers["Access-Control-Allow-Origin"]), (403, None), origin)
        self.assertEqual(self.daemon.count("token"), before)

    def test_files_and_their_policy(self):
        self.start('name: {db2: "https://two.example.com:443/"}')
        wait_until(lambda: self.health("/liveness") == 200, "it has heard of the nodes")
        page = self.ask("/", session=None)
        policy = page.headers["Content-Security-Policy"]
        self.assertEqual(page.body, b"<title>console</title>")
        self.assertTrue(policy.endswith("connect-src 'self' https://10.0.0.11:5412 https://two.example.com"), policy)
        self.assertNotIn("unsafe", policy)
        self.assertEqual([(p["name"], p["self"]) for p in self.ask("/api/v1/peers").json["data"]["peers"]],
                         [("db1", True), ("db2", False)])
        for path in ("/../secret.json", "/%2e%2e/secret.json", "/a/..%2f..%2fsecret.json", f"/{self.at}/secret.json",
                     "/index.html%00.js", "/<b>.html"):
            answer = self.ask(path)
            self.assertEqual((answer.status, answer.headers["Content-Type"]), (404, "application/json"), path)

    def test_the_description_is_valid_and_whole(self):
        self.start()
        described = self.ask("/api/v1/openapi.json", session=None).json
        jsonschema.Draft4Validator(json.loads(SCHEMA.read_text())).validate(described)
        table = (REPOSITORY / "src/daemon/control/verbs.def").read_text()
        verbs = set(re.findall(r'VERB\(\w+, "([a-z-]+)", \w+, (?:READS|ACTS)', table))
        self.assertEqual({path[1:] for path in described["paths"]}, verbs | {"plan", "events", "peers"})
        for path, methods in described["paths"].items():
            for method in ("get", "post"):
                self.assertEqual(self.send("/api/v1" + path, method.upper()).status, 200 if method in methods else 405)

    def test_events_reach_all_until_their_session_ends(self):
        self.start()
        self.daemon.sessions.add("other")
        streams = [self.send("/api/v1/events", session=session) for session in (SESSION, "other")]
        self.assertEqual(len(self.daemon.subscribers), 1)
        self.daemon.subscribers[0].say({"event": "node", "name": "a\nb"})
        for stream in streams:
            self.assertEqual(stream.headers["Content-Type"], "text/event-stream")
            lines = (line for line in stream if line.startswith(b"data: "))
            self.assertEqual([json.loads(next(lines)[6:]).get("name") for _ in range(2)], [None, "a\nb"])
        self.daemon.sessions.remove("other")
        self.assertRegex(streams[1].read(), rb'(?s): alive\n.*data: {"event":"ended","error":{"code":"no-session"')
        self.assertFalse(streams[0].isclosed())
        self.daemon.hang_up()
        streams[0].read()

    def test_metrics_may_take_a_session(self):
        self.start()
        self.assertEqual(self.health("/metrics"), 200)
        self.start("metrics: login")
        self.assertEqual([self.health("/metrics"), self.ask("/metrics", session=None).status,
                          self.ask("/metrics").status], [403, 401, 200])


class Operations(WebTest):
    FOLLOW = "/api/v1/operations?operation=7&follow=true"
    BACKUP = {"kind": "backup", "instance": "main"}

    def becomes(self, state, progress=None):
        operation = {"id": 7, "state": state, "progress": progress}
        for verb in ("operations", "operation-start", "operation-abort"):
            self.daemon.answers[verb] = [{"ok": True, "data": {"operation": operation}}]
        return operation

    def stream(self, path=FOLLOW, method="GET", body=None, **more):
        response = self.send(path, method, body, Accept="text/event-stream", **more)
        self.assertEqual((response.status, response.headers["Content-Type"]), (200, "text/event-stream"))
        return (json.loads(line[6:]) for line in response if line.startswith(b"data: "))

    def test_requests_arrive_in_the_name_of_the_session(self):
        self.start()
        for path, method, body, got in (
                ("operations", "GET", None, {}), ("operations?operation=7", "GET", None, {"operation": 7}),
                ("operation-start", "POST", self.BACKUP, self.BACKUP),
                ("operation-abort", "POST", {"operation": 7, "follow": "x"}, {"operation": 7, "follow": "x"})):
            self.assertEqual(self.ask("/api/v1/" + path, method, body).status, 200)
            self.assertEqual(self.daemon.asked[-1], (SESSION, {"verb": path.split("?")[0], **got}))
            self.assertEqual(self.ask("/api/v1/" + path, method, body, session=None).status, 401)

    def test_refusals_are_not_streams(self):
        self.start()
        for code, status in (("not-permitted", 403), ("unknown-operation", 404), ("operation-busy", 409)):
            self.daemon.answers["operation-abort"] = [refusal(code)]
            answer = self.ask("/api/v1/operation-abort", "POST", {"operation": 7, "follow": True},
                              Accept="text/event-stream")
            self.assertEqual((answer.status, answer.json), (status, refusal(code)))

    def test_changes_are_streamed_while_it_runs(self):
        self.start()
        first = self.becomes("running")
        events = self.stream("/api/v1/operation-start", "POST", {**self.BACKUP, "follow": True})
        self.assertEqual(next(events), {"event": "operation", "operation": first})
        wait_until(lambda: self.daemon.count("operations") >= 2, "it is read without a change")
        for state, progress in (("running", "a\nb"), ("undoing", None)):
            operation = self.becomes(state, progress)
            self.assertEqual(next(events)["operation"], operation)
        last = self.becomes("undone")
        self.assertEqual(list(events), [{"ok": True, "data": {"operation": last}}])
        self.assertEqual(self.daemon.count("operation-start"), 1)
        self.assertEqual([asked for asked in self.daemon.asked if asked[1].get("follow")],
                         [(SESSION, {"verb": "operations", "operation": 7, "follow": True})], "the result is reported")

    def test_without_a_stream_the_response_is_the_result(self):
        self.start()
        self.becomes("running")
        with ThreadPoolExecutor() as pool:
            answer = pool.submit(self.ask, self.FOLLOW)
            wait_until(lambda: self.daemon.count("operations") > 12, "it outlasts the deadline of a question")
            last = self.becomes("failed")
            self.assertEqual(answer.result().json, {"ok": True, "data": {"operation": last}})
        self.assertEqual(list(self.stream()), [answer.result().json], "an operation that has ended")

    def test_a_stream_ends_with_its_session_or_the_daemon(self):
        self.start()
        self.becomes("running")
        self.daemon.sessions.add("other")
        own, other = self.stream(), self.stream(session="other")
        self.daemon.sessions.remove("other")
        self.assertEqual(list(other)[-1], refusal("no-session"))
        self.daemon.end()
        self.assertEqual(list(own)[-1]["error"]["code"], "no-daemon")

    def test_followers_are_limited_and_block_nobody(self):
        self.start()
        self.becomes("running")
        peers = [self.connect() for _ in range(16)]
        for peer in peers:
            peer.sendall(f"GET {self.FOLLOW} HTTP/1.1\r\nAuthorization: Bearer {SESSION}\r\n"
                         "Accept: text/event-stream\r\n\r\n".encode())
            self.assertIn(b" 200 ", peer.recv(100))
        self.assertEqual(self.ask("/api/v1/status").status, 200)
        self.assertEqual(self.ask("/api/v1/operation-start", "POST", {**self.BACKUP, "follow": True}).status, 503)
        self.assertEqual(self.daemon.count("operation-start"), 0)
        for peer in peers:
            peer.close()
        wait_until(lambda: self.send(self.FOLLOW, Accept="text/event-stream").status == 200, "a place is free")

    def test_the_description_omits_local_fields(self):
        self.start()
        described = self.ask("/api/v1/openapi.json").json
        start = described["paths"]["/operation-start"]["post"]
        schema = start["requestBody"]["content"]["application/json"]["schema"]
        self.assertEqual(set(schema["required"]), {"kind", "instance"})
        self.assertEqual(set(schema["properties"]),
                         {"kind", "instance", "pending", "force", "anyway", "timeout_s", "follow"})
        self.assertEqual(start["responses"]["200"], {"$ref": "#/components/responses/followed"})
        self.assertIn("text/event-stream", described["components"]["responses"]["followed"]["content"])


class Settings(WebTest):
    def certificate(self):
        return self.connect().getpeercert(binary_form=True)

    def test_slips_are_named(self):
        for text, said in (("\nprot: 1", 'web.yaml:2:1: unknown key "prot"'), ("port: 70000", ":1:7: port must be"),
                           ("port: 1\nport: 2", ':2:1: key "port" appears twice'), ("port: 5411", "the same"),
                           ("name: {node}.example.com", "needs quotes"),
                           ("name: db1.example.com", ":1:7: name must be"),
                           ("\tport: 1", "with a tab"), (b"# K\xf6ln\n", "UTF-8"),
                           ("port: off\nmetrics: login", "which is off"),
                           ("listen: db1", "not an IP address"), ("port=5412", ":1:1: must be a map"),
                           ("key: /k", "no certificate"), ("certificate: /none", "/none: No such file"),
                           ("certificate: /etc/passwd", "not a PEM certificate"),
                           ("certificate: /etc/shadow", "chgrp holdfast-web")):
            self.assertIn(said, self.refuses(text))

    def test_yaml_that_cluster_yaml_does_not_allow(self):
        for text in ("# comment\n", "---\n", "port: !!int 5412\n---\nignored", "{\n\tport: 5412}",
                     "name: {db1: &host db.example.com, db2: *host}"):
            self.start(text)
            self.assertEqual(self.health("/metrics"), 200, text)

    def test_files_as_people_save_them(self):
        for encoding in ("utf-8-sig", "utf-16"):
            self.start("# ours\r\n\r\nplain_port: Off\r\nlisten: '127.0.0.1'\r\n".encode(encoding))
            self.assertEqual(self.ask("/api/v1/status").status, 200)
            self.assertRaises(ConnectionRefusedError, self.connect, tls=False)

    def test_its_own_certificate_is_kept_and_can_be_trusted(self):
        self.start()
        first = self.certificate()
        trusting = ssl.create_default_context(cafile=self.at / "certificate.pem")
        with socket.create_connection(("127.0.0.1", 5412)) as peer:
            trusting.wrap_socket(peer, server_hostname="127.0.0.1").close()
        self.assertEqual((self.at / "key.pem").stat().st_mode & 0o777, 0o600)
        self.start()
        self.assertEqual(self.certificate(), first)
        (self.at / "key.pem").write_text("")            # a power cut, a full disk
        self.start()
        self.assertNotEqual(self.certificate(), first)
        self.start('name: "{node}.example.com"')
        self.assertIn(b".example.com", named := self.certificate())
        self.start('name: "{node}.example.com"')
        self.assertEqual(self.certificate(), named)

    def test_the_address_of_another_node(self):
        self.launch("listen: 10.0.0.12")
        web, self.web = self.web, None
        self.assertIn("does not have", self.log())
        self.assertEqual(web.wait(), 1, "it may come yet: so it is started again")

    def test_the_administrators_certificate(self):
        for name in "ab":
            subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                            "-subj", "/CN=db1", "-keyout", f"{name}.key", "-out", f"{name}.crt"], cwd=self.at,
                           check=True, capture_output=True)
            (self.at / f"{name}.key").chmod(0o644)
        self.assertIn("does not match", self.refuses(f"certificate: {self.at}/a.crt\nkey: {self.at}/b.key"))
        self.assertIn("no private key", self.refuses(f"certificate: {self.at}/a.crt"))
        self.start(f"certificate: {self.at}/a.crt\nkey: {self.at}/a.key")
        self.assertEqual(self.certificate(), ssl.PEM_cert_to_DER_cert((self.at / "a.crt").read_text()))


class Renewal(WebTest):
    """The files that web.yaml names are replaced while the service runs."""
    NAMES = "DNS:db1.example.com,DNS:*.example.org,IP:127.0.0.1"

    def setUp(self):
        super().setUp()
        issue(self.at, "root", names=None)
        self.issuer = issue(self.at, "issuer", "root", names=None)
        self.settings = f"certificate: {self.at}/served.pem"
        self.first = self.new("first")
        self.put(self.first, self.issuer, self.key("first"))
        self.start(self.settings)

    def new(self, name, names=NAMES, **more):
        return issue(self.at, name, "issuer", names, **more)

    def key(self, name):
        return (self.at / f"{name}.key").read_text()

    def put(self, *parts):
        (self.at / "next.pem").write_text("".join(parts))
        (self.at / "next.pem").rename(self.at / "served.pem")

    def presents(self, certificate):
        return self.connect().getpeercert(binary_form=True) == ssl.PEM_cert_to_DER_cert(certificate)

    def expect_kept(self, reason, *parts):
        before = len(self.log())
        self.put(*parts)
        wait_until(lambda: reason in self.log()[before:], f"the log says '{reason}'")
        self.assertTrue(self.presents(self.first), reason)

    def test_a_bad_certificate_is_not_loaded(self):
        for reason, options in (("has expired", {"seconds": (-7200, -3600)}),
                                ("not yet valid", {"seconds": (3600, 7200)}),
                                ("purpose", {"more": "extendedKeyUsage = clientAuth\n"}),
                                ("for db1.example.com", {"names": "DNS:*.example.org,IP:127.0.0.1"}),
                                ("for *.example.org", {"names": "DNS:db1.example.com,IP:127.0.0.1"}),
                                ("for 127.0.0.1", {"names": "DNS:db1.example.com,DNS:*.example.org"})):
            self.expect_kept(reason, self.new("second", **options), self.issuer, self.key("second"))
        good, key = self.new("second", names=self.NAMES.replace("db1.", "*.") + ",DNS:more"), self.key("second")
        self.expect_kept("does not match", good, self.issuer, self.key("first"))
        self.expect_kept("not a PEM certificate", key, good, self.issuer[:200])
        self.expect_kept("no intermediate", key, good)
        self.expect_kept("issuer", key, good, (self.at / "root.pem").read_text())
        self.put(good, self.issuer, key)
        wait_until(lambda: self.presents(good), "the good certificate is loaded")

    def test_the_last_good_one_outlasts_a_restart(self):
        self.assertEqual((self.at / "last-good.pem").stat().st_mode & 0o777, 0o600)
        self.put("")
        self.start(self.settings)
        self.assertTrue(self.presents(self.first))
        announced = json.loads((self.at / "address").read_text())["fingerprint"]
        self.assertEqual(announced, hashlib.sha256(ssl.PEM_cert_to_DER_cert(self.first)).digest().hex(":").upper())
        self.assertIn("No such file", self.refuses("certificate: /none"))
        self.start()
        self.assertFalse((self.at / "last-good.pem").exists())

    def test_names_can_be_dropped_on_purpose(self):
        fewer = self.new("second", names="DNS:db1.example.com")
        self.expect_kept("not valid for", fewer, self.issuer, self.key("second"))
        (self.at / "last-good.pem").unlink()
        wait_until(lambda: self.presents(fewer), "the certificate is loaded")

    def test_a_certificate_is_loaded_once_it_is_valid(self):
        early = self.new("second", seconds=(8, 7200))
        self.expect_kept("not yet valid", early, self.issuer, self.key("second"))
        wait_until(lambda: self.presents(early), "the certificate is loaded")


class Limits(WebTest):
    def test_a_thousand_connections_keep_nobody_out(self):
        self.start()
        balancer = self.connect(tls=False, source="127.0.0.2")
        crowd = [self.connect(tls=False) for _ in range(1000)]
        self.assertIn(self.health("/liveness"), (200, 503))
        self.assertLess(self.descriptors(), 160)
        wait_until(lambda: closed(crowd) >= 1000 - 128, "those too many are closed")
        balancer.close()
        for last in range(3, 9):
            crowd += [self.connect(tls=False, source=f"127.0.0.{last}") for _ in range(120)]
        self.assertEqual(self.ask("/api/v1/status", source="127.0.0.2").status, 200)
        self.assertLess(self.descriptors(), 540)

    def test_a_body_of_100_mb_is_refused_by_its_length(self):
        self.start()
        peer = self.connect()
        peer.sendall(b"POST /api/v1/apply HTTP/1.1\r\nContent-Length: 100000000\r\n\r\n")
        self.assertIn(b" 413 ", peer.recv(100))
        for head, piece in ((b"POST /api/v1/apply HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n",
                             b"10000\r\n" + b"x" * 0x10000 + b"\r\n"), (b"GET /", b"x" * 0x10000),
                            (b"GET /api/v1/events HTTP/1.1\r\nAuthorization: Bearer " + SESSION.encode() + b"\r\n\r\n",
                             b"x" * 0x10000)):
            peer = self.connect()
            with self.assertRaises(OSError, msg=head):
                peer.sendall(head)
                for _ in range(1600):
                    peer.sendall(piece)

    def test_many_large_bodies_do_not_add_up(self):
        self.start()
        peers = [self.connect() for _ in range(24)]
        for peer in peers:
            try:
                peer.sendall(b"POST /api/v1/apply HTTP/1.1\r\nContent-Length: 4000001\r\n\r\n" + b" " * 4000000)
            except OSError:
                pass
        wait_until(lambda: closed(peers) >= 24 - 16, "64 MiB are held at most")

    def test_who_sends_or_reads_slowly_is_closed(self):
        self.start()
        silent, dripping = self.connect(), self.connect(tls=False)
        dripping.sendall(b"GET /health HTTP/1.1\r\nX: ")
        reader, quick = self.send("/api/v1/events"), self.send("/api/v1/events")
        lines = (line for line in quick if line.startswith(b"data: "))
        for number in range(400):
            self.daemon.subscribers[0].say({"event": "node", "name": number, "text": "x" * 100000})
            self.assertEqual(next(e["name"] for e in (json.loads(line[6:]) for line in lines) if "name" in e), number)
        with self.assertRaises(http.client.IncompleteRead):
            for _ in range(400):
                reader.read(100000)

        def drip():
            try:
                dripping.send(b"x")
            except OSError:
                return True
            return False
        wait_until(drip, "a request that never ends")
        wait_until(lambda: closed([silent]), "one that never begins")

    def test_who_goes_leaves_nothing(self):
        self.start()
        before = self.descriptors()
        self.daemon.awake.clear()
        peers = [self.connect() for _ in range(30)]
        for peer in peers:
            peer.sendall(f"GET /api/v1/status HTTP/1.1\r\nAuthorization: Bearer {SESSION}\r\n\r\n".encode())
        wait_until(lambda: self.daemon.peers, "the daemon is asked")
        self.assertLessEqual(len(self.daemon.peers), 9, "the others wait their turn")
        for peer in peers:
            peer.close()
        self.daemon.awake.set()
        wait_until(lambda: self.descriptors() == before, "all are closed")

    def test_guessing_is_slowed(self):
        self.start()
        peer = self.connect()
        peer.sendall(b"GET /api/v1/status HTTP/1.1\r\nAuthorization: Bearer guess\r\n\r\n" * 2000 +
                     b"GET / HTTP/1.0\r\n\r\n")
        self.assertIn(b" 429 ", peer.makefile("rb").read())
        self.assertEqual(self.ask("/api/v1/status", source="127.0.0.2").status, 200)

    def test_damaged_requests(self):
        """Through libevent as well; test/fuzz has what follows it, guided by coverage."""
        self.start()
        draw = random.Random(1)
        bearer = f"Authorization: Bearer {SESSION}\r\n".encode()
        sound = [b"GET /instances/msgbox/primary?x=%41 HTTP/1.1\r\nHost: a\r\nOrigin: https://db2:5412\r\n\r\n",
                 b"POST /api/v1/why?count=1 HTTP/1.1\r\n" + bearer + b'Content-Length: 16\r\n\r\n{"instance":"a"}',
                 b"POST /api/v1/token HTTP/1.1\r\n" + bearer + b"Expect: 100-continue\r\nTransfer-Encoding: chunked\r\n"
                 b"\r\n2\r\n{}\r\n0\r\n\r\n", b"GET /api/v1/events HTTP/1.0\r\n" + bearer + b"\r\n",
                 b"HEAD http://a/index.html HTTP/1.1\r\nConnection: close\r\n\r\n", b"GET /metrics HTTP/1.1\r\n\r\n"]
        for number in range(1500):
            request = bytearray(b"".join(draw.choices(sound, k=draw.randint(1, 3))))
            for _ in range(draw.randint(0, 3)):
                at = draw.randrange(len(request))
                piece = draw.choice([b"\0", b"%", b"\r\n", b"\xff", b" ", b"-1", b"/" * 900])
                request[at:at + draw.randint(0, 3)] = piece
            with self.connect(tls=number % 3 > 0) as peer:
                try:
                    peer.sendall(request)
                    select.select([peer], [], [], draw.choice([0, 0.002]))
                except OSError:
                    pass
        wait_until(lambda: self.ask("/api/v1/status").status == 200, "it serves on")


def main():
    if os.geteuid() != 0:
        print("root is needed")
        return SKIP
    if INSIDE not in os.environ:
        return subprocess.run(["unshare", "--net", "sh", "-c", 'ip link set lo up; ulimit -n 4096; exec "$@"', "sh",
                               sys.executable, *sys.argv], env={**os.environ, INSIDE: "1"}, check=False).returncode
    WebTest.program = sys.argv[1]
    return not unittest.main(argv=sys.argv[:1] + sys.argv[2:], exit=False).result.wasSuccessful()


if __name__ == "__main__":
    sys.exit(main())
