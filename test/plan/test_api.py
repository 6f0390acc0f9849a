#!/usr/bin/python3
"""What `holdfast api` answers, and what of it reaches the daemon.

    test_api.py HOLDFAST

The daemon is that of test_admit.py: what counts is whether the action itself was sent, and that
the command line, asked the same, judges the same.
"""

import copy
import json
import os
import shutil
import re
import subprocess
import sys
import unittest
from pathlib import Path

import test_admit
import test_admit_tried
from test_admit import NODES, NOT_CONFIRMED, OK, RULE, SURVIVE, cluster_yaml

ROOMY = cluster_yaml(capacity=200)
WINDOW = '{window: "02:00-04:00"}'


def status_of(role="administer", current=True, warnings=(), **where):
    status = test_admit.status_of(**where)
    status["cluster"].update(current=current, quorate=current, config_version=7, votes=3)
    for one in status["instances"]:
        one["phase"] = "online" if one["owner"] else "offline"
    return {**status, "self": {"name": "db1"}, "you": {"name": "anna", "role": role}, "warnings": list(warnings)}


class Daemon(test_admit.Daemon):
    def __init__(self, folder, status=None, against=None, records=(), **options):
        self.against, self.records = against or {}, list(records)
        super().__init__(folder, status=status or status_of(), **options)

    def __exit__(self, *why):
        super().__exit__(*why)
        os.unlink(self.path)

    def lines(self, request):
        if "edits" in request and request["edits"] != self.status["cluster"]["config_version"]:
            self.asked.pop()
            return [{"ok": False, "error": {"code": "config-conflict", "text": "wrong"}}]
        if request["verb"] == "why":
            return [{"ok": True, "data": {"nodes": [
                {"node": node, "role": "not", "reason": {"code": code, "text": f"{node}: {code}"}}
                for node, code in self.against.items()]}}]
        if request["verb"] == "history":
            return [{"ok": True, "data": {"records": self.records}}]
        return [{"event": "accepted"}] * bool(request.get("follow")) + super().lines(request)

    def acted(self):
        """Only apply has a dry run in the daemon."""
        return [one for one in self.asked if one["verb"] not in ("export", "status", "facts", "why", "history")
                and not (one["verb"] == "apply" and one.get("dry_run"))]


def lines_of(path, text, program=()):
    done = subprocess.run([*(program or [test_admit.HOLDFAST]), "api"], input=text, capture_output=True,
                          timeout=test_admit.DEADLINE_S, env=test_admit.environment(path), cwd="/")
    assert (done.returncode, done.stderr) == (0, b""), done
    return [json.loads(line) for line in done.stdout.splitlines()]


class Case(test_admit.Case):
    def daemon(self, **options):
        return Daemon(self.folder, **options)

    def api(self, request, **options):
        with self.daemon(**options) as daemon:
            *self.events, last = lines_of(daemon.path, json.dumps(request).encode() + b"\n")
            self.acted = daemon.acted()
        return last

    def data(self, request, **options):
        last = self.api(request, **options)
        self.assertTrue(last["ok"], last)
        return last["data"]

    def refused(self, code, request, **options):
        last = self.api(request, **options)
        self.assertEqual((last.get("error", {}).get("code"), self.acted), (code, []), last)
        return last["error"]

    def dry(self, verb, fields, **options):
        data = self.data({"verb": verb, "dry_run": True, **fields}, **options)
        self.assertEqual(self.acted, [])
        self.clients = [(one["instance"], one["what"], one["from"], one["to"]) for one in data["clients"]]
        return data


class Requests(Case):
    def test_other_verbs_are_passed_on(self):
        request = {"verb": "confirm-fenced", "node": "db2", "anything": [1]}
        self.assertEqual(self.data(request), {"text": "confirm-fenced is done"})
        self.assertEqual(self.acted, [request])
        self.assertEqual(self.api(request, errors={"confirm-fenced": "node-is-up"}),
                         {"ok": False, "error": {"code": "node-is-up", "text": "wrong"}})

    def test_no_request(self):
        for text in (b"", b"\n", b"[]\n", b"{", b'{"verb":"\xff"}',
                     b'{"verb":"offline","dry_run":true,"dry_run":false}'):
            self.assertEqual(lines_of("/nonexistent", text)[0]["error"]["code"], "bad-request", text)
        self.assertEqual(lines_of("/nonexistent", b" " * (4 << 20) + b"{}")[0]["error"]["code"], "request-too-large")

    def test_a_slip_in_a_field_does_nothing(self):
        for more in ({"dryrun": True}, {"dry_run": "true"}, {"dry_run": None}, {"yes": 1}, {"edits": 7},
                     {"instance": 5}, {"instance": "a b"}):
            error = self.refused("bad-request", {"verb": "offline", "instance": "main", **more})
            self.assertIn(next(iter(more)), error["text"])
        for edits in (0, "7", None):
            self.refused("bad-request", {"verb": "apply", "text": ROOMY, "edits": edits})
        for more in ({"single": True}, {"brief": 1}, {"lost": "db1"}, {"lost": []}, {"lost": ["db1", "db1"]},
                     {"lost": list(NODES)}, {"lost": [1]}):
            self.refused("bad-request", {"verb": "plan", **more})

    def test_no_daemon(self):
        for request in ({"verb": "status"}, {"verb": "plan"}, {"verb": "apply", "text": ROOMY, "dry_run": True},
                        {"verb": "drain", "node": "db1"}, {"verb": "drain", "node": "db1", "dry_run": True}):
            error = lines_of("/nonexistent", json.dumps(request).encode())[0]["error"]
            self.assertEqual(error["code"], "no-daemon")
            self.assertIn("systemctl start holdfastd", error["hint"])

    def test_the_end_of_the_line_is_enough(self):
        with self.daemon() as daemon, subprocess.Popen(
                [test_admit.HOLDFAST, "api"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0,
                env=test_admit.environment(daemon.path)) as api:
            api.stdin.write(b'{"verb":"export"}\n')
            self.assertEqual(api.wait(test_admit.DEADLINE_S), 0)


class Plan(Case):
    def test_as_the_command_line(self):
        data = self.data({"verb": "plan"})
        with self.daemon() as daemon:
            printed = json.loads(test_admit.holdfast(daemon.path, "plan", "--json")[1])
        self.assertIs(printed.pop("changed"), False)
        self.assertEqual(data, {**printed, "survives_one_failure": True})

    def test_singles_claim_nothing_of_pairs(self):
        text = cluster_yaml("policy: {survive: 2}").replace("capacity:", "site: a, capacity:", 2)
        self.assertIn("site", [one["kind"] for one in self.data({"verb": "plan"}, text=text)["losses"]])
        data = self.data({"verb": "plan", "singles": True}, text=text)
        self.assertEqual([one["kind"] for one in data["losses"]], ["normal", "node", "node", "node"])
        self.assertEqual((data["verdict"]["required"], data["heal"], data["survives_one_failure"]), (1, None, True))

    def test_survives_one_failure(self):
        slip = {"code": "would-not-start", "instance": "main", "node": "db2"}
        for options, survives in (({"status": status_of(down=("db3",))}, False),
                                  ({"status": status_of(drained=("db3",))}, False),
                                  ({"status": status_of(drained=("db3",)), "text": ROOMY}, True),
                                  ({"status": status_of(warnings=[slip]), "text": ROOMY}, False),
                                  ({"status": status_of(current=False)}, None)):
            self.assertIs(self.data({"verb": "plan", "singles": True}, **options)["survives_one_failure"], survives)

    def test_a_witness_that_is_lost_saves_no_pair(self):
        text = "".join(line for line in ROOMY.splitlines(True) if "db3" not in line)
        text += "witness: {disk: /dev/disk/by-id/wwn-0x6001405a11ce00f1}\n"
        for votes, survives in ((3, True), (2, False)):
            status = status_of(warnings=[{"code": "witness-lost"}])
            status["nodes"].pop()
            status["cluster"].update(nodes=2, votes=votes)
            data = self.data({"verb": "plan"}, text=text, status=status)
            self.assertEqual((data["survives_one_failure"], data["verdict"]["holds"]), (survives, survives))

    def test_brief(self):
        losses = self.data({"verb": "plan", "brief": True})["losses"]
        self.assertEqual({(one["kind"], "moves" in one, "utilisation" in one) for one in losses},
                         {("normal", True, False), ("node", True, False), ("pair", False, False)})

    def test_one_loss(self):
        every = {one["name"]: one for one in self.data({"verb": "plan"})["losses"]}
        for lost, name in ((["db2"], "db2"), (["db3", "db1"], "db1+db3")):
            data = self.data({"verb": "plan", "lost": lost})
            self.assertEqual((data["losses"], data["verdict"]), ([every[name]], None))
        self.refused("unknown-node", {"verb": "plan", "lost": ["db9"]})

    def test_a_new_cluster(self):
        self.refused("not-configured", {"verb": "plan"}, text="cluster: prod\n")


class DryRun(Case):
    def test_move(self):
        data = self.dry("move", {"instance": "msgbox"})
        self.assertEqual(self.clients, [("msgbox", "moves", "db1", "db3")])
        self.assertEqual((data["admission"]["effect"], data["clients"][0]["outage_ms"]), ("none", None))
        self.assertEqual(data["text"], "afterwards: any single node failure is tolerated")

    def test_what_goes_along(self):
        text = ROOMY.replace("  archive:\n", "  archive:\n    together_with: [main]\n")
        self.dry("move", {"instance": "main", "node": "db1"}, text=text)
        self.assertEqual(self.clients, [("main", "moves", "db2", "db1"), ("archive", "moves", "db2", "db1")])

    def test_how_long_clients_wait(self):
        """As at its last move, not as at a failover or start since; without one, as a failover would take."""
        def takeover(cause, planned, ms):
            return [{"instance": "msgbox", "from": "db2", "node": "db1", "planned": planned, "reason": {"code": cause}},
                    {"instance": "msgbox", "planned": planned, "outage_ms": ms}]
        status = status_of()
        status["instances"][0]["recovery_ms"] = 2500
        others = takeover("node-lost", False, 9000) + takeover("requested-online", True, 7000)
        for records, ms in ((others, 2500), (takeover("requested-move", True, 400) + others, 400)):
            one = self.dry("move", {"instance": "msgbox"}, status=status, records=records)["clients"][0]
            self.assertEqual(one["outage_ms"], ms)
            self.assertIn(f"about {ms / 1000} s", one["text"])

    def test_offline_and_online(self):
        self.dry("offline", {"instance": "main"})
        self.assertEqual(self.clients, [("main", "stops", "db2", None)])
        self.dry("online", {"instance": "main"}, status=status_of(stopped=("main",)))
        self.assertEqual([one[:3] for one in self.clients], [("main", "starts", None)])
        self.assertEqual((self.dry("online", {"instance": "main"})["admission"]["effect"], self.clients), ("none", []))

    def test_drain(self):
        for text, effect in ((ROOMY, "none"), (cluster_yaml(), "worse"), (cluster_yaml(SURVIVE), "breaks-rule")):
            data = self.dry("drain", {"node": "db1"}, text=text)
            self.assertEqual((data["admission"]["effect"], [one[:3] for one in self.clients]),
                             (effect, [("msgbox", "moves", "db1")]))
            self.assertEqual("reduces the cluster's failure tolerance" in data["text"], effect != "none")

    def test_drain_goes_to_the_next_in_line(self):
        for node in ("db2", "db3"):
            status = status_of()
            status["instances"][0]["next"] = node
            self.dry("drain", {"node": "db1"}, text=ROOMY, status=status)
            self.assertEqual(self.clients, [("msgbox", "moves", "db1", node)])

    def test_the_first_configuration(self):
        self.dry("apply", {"text": ROOMY}, text="cluster: prod\n", status={**status_of(), "instances": []})
        self.assertEqual([one[1] for one in self.clients], ["starts"] * 3)

    def test_what_no_other_node_takes_stays(self):
        text = ROOMY.replace("  msgbox:\n", "  msgbox:\n    owners: {possible: [db1]}\n")
        self.assertIn("msgbox stays on db1", self.dry("drain", {"node": "db1"}, text=text)["text"])
        self.assertEqual(self.clients, [])

    def test_draining_the_last_node_stops_nothing(self):
        status = status_of(drained=("db2", "db3"), homes={"main": "db1", "archive": "db1"})
        text = self.dry("drain", {"node": "db1"}, text=ROOMY, status=status)["text"]
        self.assertIn("afterwards: msgbox, main, archive keep running", text)
        self.assertIn("keeps running", text)
        self.assertNotIn("without a failure", text)
        self.assertEqual(self.clients, [])

    def test_what_nodes_lack_counts_for_the_old_definition_only(self):
        slips = {"data": ("msgbox/data", "msgbox/dta"), "disk": ("ce0001", "ce0009"),
                 "version": ("15, data: /srv/msgbox", "14, data: /srv/msgbox"), "other": ("ity: 99", "ity: 50")}
        for code, mends in (("node-unfit", "data disk version"), ("node-no-disk", "disk"),
                            ("node-no-server", "version")):
            status = status_of(homes={"msgbox": None})
            status["instances"][0]["could_not"] = [{"node": node, "reason": {"code": code}} for node in NODES]
            for slip, (right, wrong) in slips.items():
                with self.subTest(code=code, slip=slip):
                    data = self.dry("apply", {"text": ROOMY}, text=ROOMY.replace(right, wrong), status=status,
                                    errors={"facts": "busy"})
                    self.assertEqual([one[:2] for one in self.clients], [("msgbox", "starts")] * (slip in mends))
                    self.assertEqual("no node for msgbox" in data["text"], slip not in mends)

    def test_resume(self):
        for failback, clients in (("never", []), ("immediate", [("main", "moves", "db2", "db3")]), (WINDOW, [])):
            more = f"    owners: {{preferred: [db3, db2]}}\n    failback: {failback}\n"
            data = self.dry("resume", {"node": "db3"}, text=ROOMY.replace("  main:\n", "  main:\n" + more),
                            status=status_of(drained=("db3",)))
            self.assertEqual((self.clients, "main moves back to db3 during its failback time window" in data["text"]),
                             (clients, failback == WINDOW))

    def test_remove(self):
        self.assertEqual(self.dry("remove", {"node": "db3"})["admission"]["effect"], "worse")

    def test_apply(self):
        text = cluster_yaml(capacity=200, demand={"new": 10}).replace(
            "  msgbox:\n", "  msgbox:\n    owners: {possible: [db3]}\n")
        data = self.dry("apply", {"text": text}, text=ROOMY, errors={"facts": "busy"})
        self.assertEqual([one[:3] for one in self.clients], [("msgbox", "moves", "db1"), ("new", "starts", None)])
        self.assertEqual((data["changes"], data["admission"]["effect"]), (["one"], "worse"))
        self.assertIn("cannot check whether the required software is installed", data["text"])

    def test_what_would_be_refused(self):
        apart = ROOMY.replace("  archive:\n", "  archive:\n    apart_from: [msgbox]\n")
        slip = status_of(warnings=[{"code": "would-not-start", "instance": "msgbox", "node": "db1", "text": "a slip"}])
        move = {"verb": "move", "instance": "msgbox"}
        maintained = status_of()
        next(one for one in maintained["instances"] if one["name"] == "msgbox").update(maintenance=True)
        for code, request, options in (
                *(("in-maintenance", request, {"status": maintained}) for request in (
                    move, {**move, "verb": "online"}, {**move, "verb": "offline"}, {"verb": "drain", "node": "db1"})),
                ("unknown-instance", {**move, "instance": "msgbx"}, {}),
                ("unknown-node", {**move, "node": "db9"}, {}),
                ("unknown-node", {"verb": "resume", "node": "db9"}, {}),
                ("already-there", {**move, "node": "db1"}, {}),
                ("no-capacity", {**move, "node": "db2"}, {}),
                ("kept-apart", {**move, "node": "db2"}, {"text": apart}),
                ("not-possible", move, {"against": {"db3": "not-possible"}}),
                ("node-unfit", move, {"against": {"db3": "node-unfit"}}),
                ("is-offline", move, {"status": status_of(stopped=("msgbox",))}),
                ("no-quorum", move, {"status": status_of(current=False)}),
                ("no-quorum", {"verb": "apply", "text": ROOMY}, {"status": status_of(current=False)}),
                ("not-permitted", move, {"status": status_of(role="view")}),
                ("would-not-start", move, {"status": slip}),
                ("would-not-start", {"verb": "drain", "node": "db1"}, {"status": slip}),
                ("not-permitted", {"verb": "remove", "node": "db3"}, {"status": status_of(role="operate")}),
                ("remove-runs", {"verb": "remove", "node": "db2"}, {}),
                ("remove-elsewhere", {"verb": "remove", "node": "db1"}, {}),
                ("remove-no-quorum", {"verb": "remove", "node": "db3"}, {"status": status_of(down=("db2",))}),
                ("bad-file", {"verb": "apply", "text": "x"}, {"errors": {"apply": "bad-file"}})):
            with self.subTest(code):
                self.refused(code, {**request, "dry_run": True}, **options)
        self.dry("move", {"instance": "msgbox", "force": True}, status=slip, against={"db3": "node-unfit"})


class Doing(Case):
    def test_given_without_what_the_daemon_does_not_know(self):
        request = {"verb": "move", "instance": "msgbox", "node": "db3", "follow": True}
        data = self.data({**request, "yes": True, "dry_run": False})
        self.assertEqual((self.acted, self.events), ([request], [{"event": "accepted"}]))
        self.assertEqual((data["text"], data["admission"]["effect"]), ("move is done", "none"))

    def test_as_the_command_line(self):
        codes = {OK: None, NOT_CONFIRMED: "makes-worse", RULE: "breaks-rule"}
        seen = set()
        for policy in ("", SURVIVE):
            smaller = cluster_yaml(policy, capacity=90)
            for words, request in ((["drain", "db3"], {"verb": "drain", "node": "db3"}),
                                   (["node", "remove", "db3"], {"verb": "remove", "node": "db3"}),
                                   (["apply", self.write(smaller)], {"verb": "apply", "text": smaller})):
                for flag in ("force", "yes", "override_survive"):
                    with self.daemon(text=cluster_yaml(policy)) as daemon:
                        code = codes[test_admit.holdfast(daemon.path, *words, "--" + flag.replace("_", "-"))[0]]
                    error = self.api({**request, flag: True}, text=cluster_yaml(policy)).get("error", {})
                    self.assertEqual((error.get("code"), len(self.acted)), (code, int(not code)), (words, flag))
                    self.assertEqual(bool(error.get("admission", {}).get("worse")), bool(code))
                    seen.add(code)
        self.assertEqual(len(seen), 3)

    def test_edits(self):
        request = {"verb": "apply", "text": ROOMY}
        self.refused("changed-meanwhile", {**request, "edits": 6})
        self.refused("changed-meanwhile", {**request, "edits": 6, "dry_run": True})
        self.data({**request, "edits": 7})
        self.assertEqual(self.acted, [{**request, "edits": 7}])

    def test_keep_secrets(self):
        def text(path, header, settings, host="127.0.0.1"):
            return (f"{ROOMY.rstrip()}\n  app:\n"
                    f"    engine: {{type: ocf, agent: heartbeat/Dummy, settings: {{{settings}}}}}\n"
                    f'alerts: {{webhook: "https://{host}/{path}", header: "Authorization: {header}"}}\n')

        def applied(edited):
            self.data({"verb": "apply", "text": edited, "keep_secrets": True, "yes": True, "force": True},
                      text=text("secret1", "secret2", "password: secret3, token: secret4"))
            return sorted(re.findall(r"secret\d|hidden", self.acted[0]["text"]))
        mask = "(hidden)"
        self.assertEqual(applied(text(mask, mask, f"token: {mask}, a: b, password: '{mask}'")),
                         ["secret1", "secret2", "secret3", "secret4"])
        self.assertEqual(applied(text("secret5", mask, "password: secret6")), ["secret2", "secret5", "secret6"])
        # A secret does not move to another host or setting. The daemon refuses the remaining placeholders.
        self.assertEqual(applied(text(mask, "x", f"pass: {mask}", host="127.0.0.2")), ["hidden", "hidden"])

    def test_changed_during_the_checks(self):
        class Changing(Daemon):
            def lines(self, request):
                lines = super().lines(request)
                self.status["cluster"]["config_version"] += request["verb"] == "apply"
                return lines
        self.daemon = lambda: Changing(self.folder)
        self.refused("changed-meanwhile", {"verb": "apply", "text": ROOMY, "edits": 7})

    def test_nothing_to_change(self):
        self.assertEqual((self.data({"verb": "apply", "text": ROOMY}, changes=()), self.acted), ({"changes": []}, []))


class Tried(Case):
    """What the command line prints of a file is the text of the error; also for nobody, without devices."""

    def sandbox(self):
        if os.geteuid() != 0 or subprocess.run(["unshare", "--mount", "true"], capture_output=True).returncode:
            self.skipTest("needs root, and namespaces")
        os.chmod(self.folder, 0o755)
        for name in ("holdfast", "holdfast-all"):
            shutil.copy(Path(test_admit.HOLDFAST).with_name(name), self.folder)
        return ["unshare", "--mount", "--net", "sh", "-c",
                "mount -t tmpfs -o mode=755 none /dev && mknod -m 666 /dev/null c 1 3 && "
                'exec setpriv --reuid=65534 --regid=65534 --clear-groups --no-new-privs "$@"',
                "sh", f"{self.folder}/holdfast"]

    def check(self, program):
        facts = {name: test_admit_tried.facts_of(name) for name in NODES}
        tried = copy.deepcopy(facts)
        tried["db3"]["examined"]["msgbox"]["lacks"] = [test_admit_tried.GONE]
        status = {**status_of(), "instances": []}
        for settings, nodes, code, said in (("work_mem: 8MB", facts, None, ""),
                                            ("work_mem: 8MB", tried, "would-not-work", test_admit_tried.GONE),
                                            ("work_mme: 8MB", facts, "bad-file", "work_mme")):
            text = test_admit_tried.engine(f"settings: {{{settings}}}")
            request = {"verb": "apply", "text": text, "file_name": "standard input", "yes": True}
            with test_admit_tried.Daemon(self.folder, facts, nodes, text=test_admit_tried.BEFORE,
                                         status=status) as daemon:
                os.chmod(daemon.path, 0o666)
                error = lines_of(daemon.path, json.dumps(request).encode(), program)[-1].get("error", {})
                self.assertEqual((error.get("code"), len(daemon.acted())), (code, int(not code)), error)
                if code:
                    self.assertIn(said, error["text"])
                    self.assertEqual(error["text"], test_admit.holdfast(daemon.path, "apply", "-", text=text)[2])
            os.unlink(daemon.path)

    def test_as_the_caller(self):
        self.check(())

    def test_in_a_sandbox(self):
        self.check(self.sandbox())


if __name__ == "__main__":
    test_admit.HOLDFAST = str(Path(sys.argv.pop(1)).resolve())
    unittest.main(verbosity=2)
