"""Alerts: a receiver on the machine, and in each node a sendmail and a command that keep what they get."""

import email
import email.policy
import json
import sys
import tempfile
from contextlib import contextmanager, suppress
from pathlib import Path

from support import REPOSITORY
from support.answers import mentions, wait_no_warning, wait_warning
from support.cluster import TOLERANT, YAML
from support.world import PATIENT, DeadlineMissed, expect, wait_until

from . import phrases

CLUSTER = "quick"
# With a fence agent, the alert lists other steps.
ON_KERNELS = ("alerts_tell_a_power_cut_once",)
MACHINE = "10.77.9.1"
NODES = ("db1", "db2", "db3")
SECRET = "s3same"
KEPT = "/var/tmp/alerts"
COMMAND = "/usr/sbin/page-dba"
BOOK = "/var/lib/holdfast/alerts.json"
SOON_S = 120
FILE_ERROR = 7
KEEP = f"""#!/bin/sh
file=$(mktemp {KEPT}/WAY.$(id -un).XXXXXX) && cat > "$file" && sync "$file" {KEPT}
"""
STATED = f"""alerts:
  webhook: http://{MACHINE}:PORT/hooks/{SECRET}
  header: "Authorization: Bearer {SECRET}"
  mail: [dba@example.org, on-call@example.org]
  command: {COMMAND}
"""


class Told:
    """What came, but for what was amiss before the scenario began."""

    def __init__(self, world, folder):
        self.world, self.folder, self.before = world, folder, set()

    def answer(self, status):
        (self.folder / "next").write_text(status, encoding="utf-8")
        (self.folder / "next").rename(self.folder / "answer")

    def hooks(self):
        lines = (self.folder / "taken").read_text(encoding="utf-8").split("\n")[:-1]
        return [body for body in (json.loads(line)["body"] for line in lines) if body["trouble"] not in self.before]

    def wait(self, code, kind):
        return wait_until(lambda: next((m for m in self.hooks() if (m["code"], m["kind"]) == (code, kind)), None),
                          SOON_S, f"the webhook is told: {code}, {kind}")

    def _kept(self, way):
        script = f'for f in {KEPT}/{way}.nobody.*; do [ ! -e "$f" ] || {{ cat "$f"; printf "\\f"; }}; done'
        return [text for node in NODES for text in self.world.in_node(node, script).out.split("\f")[:-1]]

    def expect_the_same_by_each_way(self):
        """Once nothing waits, and nothing is left to tell of the ways themselves."""
        def calm():
            now = self.world.cluster.ask("db1", "alerts")
            codes = [t["code"] for t in now["troubles"] + now["untold"]]
            return not now["waiting"] and "alerts-wait" not in codes

        def taken():
            """A message that sets out while the ways are read has come by only some of them."""
            hooks = self.hooks()
            found = calm() and (hooks, self._kept("mail"), self._kept("command"))
            return found and calm() and self.hooks() == hooks and found
        hooks, letters, commands = wait_until(taken, SOON_S, "nothing waits")
        ids = sorted(m["id"] for m in hooks)
        mails = [email.message_from_string(text, policy=email.policy.default) for text in letters]
        for way, got in (("mail", [m["Message-ID"].strip("<>").split("@")[0] for m in mails]),
                         ("command", [json.loads(text)["id"] for text in commands])):
            got = sorted(one for one in got if one.rsplit("-", 1)[0] not in self.before)
            expect(got == ids and len(set(ids)) == len(ids), f"each once, by {way} as by webhook: {got}, {ids}")


def _apply(world, text):
    """So long a text is taken when the nodes have told of their versions."""
    world.node("db1").put(text, YAML)
    wait_until(lambda: world.cluster.attempt("db1", "apply", "--dry-run", YAML).rc != FILE_ERROR, SOON_S,
               "all nodes are known to have alerts")
    world.cluster.apply(text)
    wait_until(lambda: all(world.in_node(node, "test -e /var/lib/holdfast/alerts.json", check=False).rc == 0
                           for node in NODES), SOON_S, "all nodes keep the book")


def _leave_aside(world, told):
    """What earlier scenarios have left is a trouble of its own."""
    status = world.cluster.status("db1")
    if status["warnings"] or any(i["restarts"] for i in status["instances"]):
        with suppress(DeadlineMissed):
            wait_until(lambda: world.cluster.ask("db1", "alerts")["troubles"], 30, "it is told")
    told.before = {t["trouble"] for t in world.cluster.ask("db1", "alerts")["troubles"]}


@contextmanager
def _alerts(world, timings=""):
    with tempfile.TemporaryDirectory(dir=world.folder) as name:
        folder = Path(name)
        (folder / "taken").touch()
        receiver = world.lab.client_popen([sys.executable, "-IS", REPOSITORY / "test/alerts/receiver.py", MACHINE, "0",
                                           folder])
        try:
            for node in world.lab.nodes:
                node.put(KEEP.replace("WAY", "mail"), "/usr/sbin/sendmail", 0o755)
                node.put(KEEP.replace("WAY", "command"), COMMAND, 0o755)
                node.run(f"rm -rf {KEPT} && mkdir -p -m 1777 {KEPT} && sync -f / {KEPT}")
            wait_until((folder / "port").exists, SOON_S, "the receiver listens")
            cluster = timings + world.yaml.replace(TOLERANT, "") if timings else world.yaml
            _apply(world, STATED.replace("PORT", (folder / "port").read_text(encoding="utf-8")) + cluster)
            told = Told(world, folder)
            _leave_aside(world, told)
            yield told
            world.cluster.apply(world.yaml)
            wait_until(lambda: all(world.in_node(node, "test -e /var/lib/holdfast/alerts.json", check=False).rc
                                   for node in NODES), SOON_S, "without alerts nothing of them is left")
        finally:
            receiver.kill()
            receiver.wait()


def _waits(world, node):
    status = world.cluster.status(node)
    return next((w["text"] for w in status["warnings"] if w["code"] == "alerts-wait"), None) if status else None


def _restart(world, node):
    world.in_node(node, ["systemctl", "restart", "holdfastd"], timeout=60)
    wait_until(lambda: world.cluster.status(node), SOON_S, f"holdfastd answers on {node}")


def _restart_while_it_carries(world, told, node):
    """The receiver has the message, and has not said so."""
    old = world.pid(node, "holdfastd")
    count = ["grep", "-acF", "-e", phrases.EXIT_WAITS_FOR_ALERT, "-e", phrases.EXIT_REQUESTED, "/var/log/holdfastd.log"]
    before = world.in_node(node, count, check=False).out
    world.in_node(node, f"kill {old}")
    wait_until(lambda: world.in_node(node, count, check=False).out != before, SOON_S, "it knows that it is to end")
    told.answer("200")
    wait_until(lambda: world.pid(node, "holdfastd") not in (0, old), SOON_S, f"{node} has a new daemon")
    world.cluster.wait_members(2)


def _test_says_what_came_of_it(world, told):
    told.answer("503")
    text = world.cluster.attempt("db3", "alerts", "test")
    expect(text.rc == 1 and all(word in text.out for word in ("503", "sendmail", "page-dba")) and
           SECRET not in text.out, f"the text names each channel and no secret: {text}")
    told.before.add(json.loads(world.in_node("db3", f"grep -h '\"kind\":\"test\"' {KEPT}/command.*").out)["trouble"])
    done = world.cluster.attempt("db2", "alerts", "test", "--json")
    ways = {one["way"]: one for one in json.loads(done.out)["ways"]}
    expect({way: one["ok"] for way, one in ways.items()} == {"webhook": False, "mail": True, "command": True} and
           done.rc == 1 and "503" in ways["webhook"]["text"] and SECRET not in done.out,
           f"only the webhook fails: {done}")
    told.before.add(json.loads(world.in_node("db2", f"grep -h '\"kind\":\"test\"' {KEPT}/command.*").out)["trouble"])
    told.answer("200")
    look = "grep -c libcurl /proc/$(systemctl pid holdfastd)/maps"
    expect(world.in_node("db2", look, check=False).out.strip() == "0", "the daemon has no library for HTTP")


def test_alerts_tell_a_power_cut_once(world):
    """Of the coordinator, which runs msgbox; the node that tells it gets a new daemon meanwhile."""
    if world.cluster.status("db1")["cluster"]["coordinator"] != "db1":
        world.allow_slow_restarts()
        for node in NODES[1:]:
            _restart(world, node)
            world.cluster.wait_members(3)
    with _alerts(world, PATIENT) as told:
        _test_says_what_came_of_it(world, told)
        told.answer("hold")
        world.lab.power_off("db1")
        first = told.wait("node-down", "trouble")
        _restart_while_it_carries(world, told, "db2")
        print("    " + first["text"].replace("\n", "\n    "), flush=True)
        expect(first["nodes"] == ["db1"] and "msgbox" in first["instances"] and first["todo"] and
               first["since_ms"] < first["time_ms"] and mentions(first["done"][0], "msgbox", "db1 -> db3") and
               "holdfast why msgbox" in str(first["todo"]), f"it says all of it: {first}")
        wait_until(lambda: not (now := world.cluster.ask("db3", "alerts"))["waiting"] and
                   first["trouble"] in [t["trouble"] for t in now["troubles"]], SOON_S, "all ways have it")
        expect(first["title"] in world.cluster.run("db3", "alerts"), "it is shown as open")
        world.lab.power_on("db1")
        world.cluster.wait_members(3)
        over = told.wait("node-down", "over")
        expect(over["trouble"] == first["trouble"] and over["node"] == "db1", f"another node tells its end: {over}")
        told.expect_the_same_by_each_way()
        expect(len(told.hooks()) == 2, f"and that is all: {[m['subject'] for m in told.hooks()]}")


def _warned(world, node, code):
    return [w for w in world.cluster.status(node)["warnings"] if w["code"] == code]


def test_alerts_tell_a_cable_and_a_broken_way_but_no_drain(world):
    with _alerts(world) as told:
        world.in_node("db3", f"chmod 644 {COMMAND}")
        done = world.cluster.attempt("db1", "apply", _with_sender(world))
        expect(done.rc == 0 and "holdfast alerts test" in done.out, f"apply points to the test: {done}")
        warned = wait_until(lambda: _warned(world, "db1", "alerts-way"), SOON_S, "db1 warns of db3's command")
        expect([w["node"] for w in warned] == ["db3"], f"and of no other: {warned}")
        alert = told.wait("alerts-way", "trouble")
        expect(alert["nodes"] == ["db3"] and "command" in alert["title"], f"the alert names node and channel: {alert}")
        world.in_node("db3", f"chmod 755 {COMMAND}")
        world.cluster.run("db1", "drain", "db3")
        wait_until(lambda: any(t["severity"] == "planned" and "root" in t["title"]
                               for t in world.cluster.ask("db2", "alerts")["troubles"]),
                   SOON_S, "the drain is shown as planned, and whose it is")
        print("    " + world.cluster.run("db2", "alerts").replace("\n", "\n    "), flush=True)
        world.cluster.run("db1", "resume", "db3")
        world.in_node("db3", f"rm {BOOK} && mkdir {BOOK}")
        world.lab.cut("db2", "private")
        try:
            cut = told.wait("link-down", "trouble")
            expect(told.wait("alerts-not-kept", "trouble")["nodes"] == ["db3"], "that db3 keeps nothing is told")
        finally:
            world.in_node("db3", f"rmdir {BOOK}")
            world.lab.heal("db2", "private")
        expect(cut["nodes"] == ["db2"], f"it is db2's cable: {cut}")
        told.wait("link-down", "over")
        wait_until(lambda: not _warned(world, "db1", "alerts-way"), SOON_S, "what is mended is warned of no more")
        print(f"    {[m['subject'] for m in told.hooks()]}", flush=True)
        codes = sorted(m["code"] for m in told.hooks() if m["kind"] != "over")
        expect(codes == ["alerts-not-kept", "alerts-way", "link-down"], f"and that is all: {codes}")


def _with_sender(world):
    """Another configuration of the same ways: each node looks at them anew."""
    world.in_node("db1", f"sed -i 's/^alerts:$/&\\n  from: holdfast@example.org/' {YAML}")
    return YAML


def test_alerts_wait_while_the_way_is_down(world):
    """Quorum is lost and comes back meanwhile, and the one node that knows gets a new daemon."""
    with _alerts(world) as told:
        told.answer("500")
        for node in NODES[1:]:
            world.lab.power_off(node)
        wait_until(lambda: any(m["code"] == "no-quorum" for m in world.cluster.ask("db1", "alerts")["waiting"]) and
                   _waits(world, "db1"), SOON_S, "db1 warns that it could not tell it")
        wait_until(lambda: all(m["ways"] == ["webhook"] for m in world.cluster.ask("db1", "alerts")["waiting"]
                               if m["code"] == "no-quorum"), SOON_S, "the other ways go on")
        warning = wait_warning(world, "db1", "alerts-wait", "500")
        expect(SECRET not in str(warning), f"the warning hides the secret: {warning}")
        _restart(world, "db1")
        for node in NODES[1:]:
            world.lab.power_on(node, wait=False)
        world.cluster.wait_members(3, SOON_S)
        wait_until(lambda: any(m["kind"] == "over" for m in world.cluster.ask("db3", "alerts")["waiting"]) and
                   _waits(world, "db3"), SOON_S, "its end waits too, as every node knows")
        wait_until(lambda: any(m["code"] == "alerts-wait" and m["ways"] == ["webhook"]
                               for m in world.cluster.ask("db3", "alerts")["waiting"]),
                   SOON_S, "the other ways have told that the webhook fails")
        print("    " + world.cluster.run("db3", "alerts").replace("\n", "\n    "), flush=True)
        told.answer("200")
        told.wait("no-quorum", "over")
        got = [(m["kind"], m["severity"]) for m in told.hooks() if m["code"] == "no-quorum"]
        expect(got == [("trouble", "critical"), ("over", "ok")], f"both come, in order: {got}")
        told.expect_the_same_by_each_way()
        print(f"    {[m['subject'] for m in told.hooks()]}", flush=True)
        wait_no_warning(world, "db2", "alerts-wait")
