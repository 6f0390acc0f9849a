"""test_formats.py HOLDFAST-ALERT: each alert format against a loopback model of the service's published API."""

import html
import json
import re
import subprocess
import sys
import threading
import time
import unittest
from datetime import datetime
from http.server import BaseHTTPRequestHandler
from socketserver import TCPServer

PROGRAM = sys.argv.pop(1)
KEY = "0123456789abcdef" * 2
MARKUP = '<!channel> @everyone a&amp;b *c* _d_ [e](f) `g` \\ "h" 漢字😀'
MESSAGE = {"id": "demo-7-trouble", "trouble": "demo-7", "kind": "trouble", "severity": "critical", "cluster": "demo",
           "node": "db1", "code": "node-down", "title": "db2 is down", "since_ms": 1700000000000,
           "time_ms": 1700000009000, "what": [MARKUP], "done": [], "todo": ["Run: holdfast status"]}
EASED = {"kind": "eased", "severity": "warning", "node": "db3"}
OVER = {"kind": "over", "severity": "ok", "node": "db2", "title": "db2 is back"}
CHATS = ("slack", "teams", "discord")


class Services(BaseHTTPRequestHandler):
    """The last part of the path selects the service. An invalid request gets HTTP 400."""

    def slack(self, body):
        """Incoming webhooks: &, < and > are control characters, and longer messages are split."""
        assert 0 < len(body["text"]) <= 4000 and body["mrkdwn"] is False
        assert not re.search("[<>]|&(?!amp;|lt;|gt;)", body["text"])
        self.server.shown.append(html.unescape(body["text"]))
        return 200

    def teams(self, body):
        """Workflows: any request is accepted, but only Adaptive Cards are posted."""
        assert int(self.headers["Content-Length"]) <= 28000
        for attachment in body.get("attachments", []):
            card = attachment["content"]
            assert body["type"] == "message" and attachment["contentType"] == "application/vnd.microsoft.card.adaptive"
            assert card["type"] == "AdaptiveCard" and "1.2" <= card["version"] <= "1.5"
            self.server.shown.append("\n".join(
                run["text"] for block in card["body"] for run in block["inlines"]
                if (block["type"], run["type"]) == ("RichTextBlock", "TextRun")))
        return 202

    def discord(self, body):
        """Execute Webhook: the content is Markdown."""
        assert 0 < len(body["content"]) <= 2000 and body["allowed_mentions"] == {"parse": []}
        self.server.shown.append(re.sub(r"\\(.)|[*_`\[\]]", r"\1", body["content"]))
        return 204

    def pagerduty(self, body):
        """Events API v2: dedup_key identifies an alert."""
        assert body["routing_key"] == KEY and 0 < len(body["dedup_key"]) <= 255
        assert int(self.headers["Content-Length"]) <= 512000
        if body["event_action"] == "resolve":
            self.server.alerts.pop(body["dedup_key"], None)
            return 202
        payload = body["payload"]
        assert body["event_action"] == "trigger" and 0 < len(payload["summary"]) <= 1024 and payload["source"]
        assert payload["severity"] in ("critical", "error", "warning", "info") and seconds(payload["timestamp"])
        self.server.alerts[body["dedup_key"]] = payload["severity"], float("inf")
        self.server.shown.append(payload["custom_details"]["text"])
        return 202

    def alertmanager(self, body):
        """API v2: the labels identify an alert, which fires until endsAt."""
        for alert in body:
            labels, ends = alert["labels"], seconds(alert["endsAt"])
            assert labels["alertname"] and seconds(alert["startsAt"]) <= ends
            for name, value in {**labels, **alert["annotations"]}.items():
                assert re.fullmatch(r"[a-zA-Z_]\w*", name) and isinstance(value, str)
            self.server.alerts[frozenset(labels.items())] = labels["severity"], ends
            if ends > time.time() + 30:  # group_wait
                self.server.shown.append(alert["annotations"]["description"])
        return 200

    def do_POST(self):
        body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        try:
            assert self.headers["Content-Type"] == "application/json"
            self.send_response(getattr(self, self.path.rpartition("/")[2])(body))
        except AttributeError:
            self.send_response(404)
        except (AssertionError, KeyError, TypeError, ValueError):
            self.send_response(400)
        self.end_headers()

    def log_message(self, *_):
        pass


def seconds(timestamp):
    return datetime.strptime(timestamp, "%Y-%m-%dT%H:%M:%S%z").timestamp()


class Formats(unittest.TestCase):
    def setUp(self):
        self.server = TCPServer(("127.0.0.1", 0), Services)
        self.server.shown, self.server.alerts = [], {}
        threading.Thread(target=self.server.serve_forever, args=(0.01,)).start()
        self.addCleanup(self.server.server_close)
        self.addCleanup(self.server.shutdown)

    def deliver(self, path, **order):
        self.server.shown.clear()
        order = {"url": f"http://127.0.0.1:{self.server.server_address[1]}/{path}", "letter": MESSAGE, **order}
        return json.loads(subprocess.check_output([PROGRAM, "webhook"], input=json.dumps(order).encode(), env={},
                                                  timeout=60))

    def send(self, service, **fields):
        """Returns the text that a person sees."""
        result = self.deliver(service, format=service, routing_key=KEY, letter={**MESSAGE, **fields})
        self.assertTrue(result["ok"], (service, result))
        return "\n".join(self.server.shown)

    def firing(self, after_s=0):
        return sorted(severity for severity, ends in self.server.alerts.values() if ends > time.time() + after_s)

    def test_text_arrives_unchanged(self):
        for service in (*CHATS, "pagerduty", "alertmanager"):
            self.assertIn(MARKUP, self.send(service))

    def test_the_largest_message_fits_and_keeps_its_advice(self):
        for service in (*CHATS, "pagerduty"):
            for line in ("&" * 480, "\\" * 480, "😀" * 120, "\x01" * 480):
                self.assertIn("Run: holdfast status", self.send(service, title=line, what=[line] * 10, done=[line] * 5,
                                                                todo=[line] * 4 + MESSAGE["todo"]))

    def test_chats_report_the_resolution(self):
        for service in CHATS:
            self.assertIn("resolved: db2 is back", self.send(service, **OVER))

    def test_an_incident_is_one_alert_until_it_is_resolved(self):
        for service in ("pagerduty", "alertmanager"):
            for fields, expected in (({}, ["critical"]), (EASED, ["warning"]),
                                     ({"trouble": "demo-8"}, ["critical", "warning"]), (OVER, ["critical"]),
                                     ({**OVER, "trouble": "demo-8", "since_ms": 4000000000000}, [])):
                self.send(service, **fields)
                self.assertEqual(self.firing(), expected, (service, fields))

    def test_an_incident_that_gets_worse_notifies_again(self):
        """PagerDuty notifies only for a new dedup_key."""
        for service, worse in (("pagerduty", ["critical"] * 2), ("alertmanager", ["critical"])):
            for fields, expected in (({}, ["critical"]), ({"kind": "worse"}, worse), (EASED, ["warning"]), (OVER, []),
                                     ({}, ["critical"]), ({"kind": "worse"}, worse), (OVER, [])):
                self.send(service, **fields)
                self.assertEqual(self.firing(), expected, (service, fields))

    def test_tests_and_past_incidents_arrive_and_do_not_stay_open(self):
        for service in ("pagerduty", "alertmanager"):
            for fields in ({"kind": "test", "severity": "ok"}, {"kind": "past"}):
                self.assertIn(MARKUP, self.send(service, **fields))
                self.assertEqual(self.firing(after_s=301), [])

    def test_a_repetition_is_the_same_alert(self):
        first = self.send("alertmanager")
        self.deliver("alertmanager", format="alertmanager", letter={"open": [MESSAGE]})
        self.assertEqual((self.server.shown, self.firing()), ([first], ["critical"]))

    def test_a_wrong_format_or_key_is_reported(self):
        for service in ("discord", "pagerduty", "alertmanager"):
            self.assertFalse(self.deliver(service)["ok"])
        self.assertIn("alerts.format: teams", self.deliver("triggers/manual/paths/invoke/teams")["text"])
        self.assertEqual(self.server.shown, [])

    def test_a_refusal_names_the_setting_to_check_but_not_the_key(self):
        for path, service, hint in (("pagerduty", "pagerduty", "alerts.routing_key"), ("", "pagerduty", "/v2/enqueue"),
                                    ("", "alertmanager", "/api/v2/alerts"), ("deleted", "slack", "still exists"),
                                    ("discord", "slack", "alerts.format")):
            result = self.deliver(path, format=service, routing_key="x" * 32)
            self.assertFalse(result["ok"])
            self.assertIn(hint, result["text"])
            self.assertNotIn("x" * 32, str(result))


if __name__ == "__main__":
    unittest.main()
