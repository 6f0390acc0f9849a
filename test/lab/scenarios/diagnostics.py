"""history --since, config edit, wait, logs, report, and repeated alerts for Alertmanager."""

import base64
import io
import json
import sys
import tarfile
import tempfile
from pathlib import Path

from support import REPOSITORY
from support.replicated import DEADLINE_S, Replicated
from support.world import expect, wait_until

CLUSTER = "replicated"
NODES = ("db1", "db2", "db3")
MACHINE = "10.77.9.1"
DRAFTS = "/root/drafts"
REFUSED, USAGE, TIMED_OUT, BAD_FILE = 1, 2, 6, 7
SECRET = "s3same"
ROUTING_KEY = SECRET.ljust(32, "0")
ALERTS = f"""alerts:
  webhook: http://me:{SECRET}-url@127.0.0.1:9/hooks/{SECRET}-url-path
  header: "X-Key: {SECRET}-header"
  format: pagerduty
  routing_key: {ROUTING_KEY}
"""


class WithSecrets(Replicated):
    def yaml(self):
        settings = f"app.secret: {SECRET}-old, app.link: 'host=a password={SECRET}-link', logging_collector: 'on'"
        return super().yaml().replace("engine: {", f"engine: {{settings: {{{settings}}}, ")


def _exits(world, code, command, node="db1"):
    done = world.cluster.attempt(node, *command.split())
    expect(done.rc == code, f"{command} exits with {code}: {done}")


def _ask(world, node, command):
    return json.loads(world.cluster.run(node, *command.split(), "--json", timeout=DEADLINE_S))


def test_history_outlasts_the_replicated_state(world):
    world.in_node("db3", "systemctl stop holdfastd", timeout=DEADLINE_S)
    _exits(world, 0, "wait db3 --for down")
    before = [one for one in _ask(world, "db1", "history --since 30d")["records"] if one["kind"] != "token-made"]
    world.in_node("db1", "for i in $(seq 300); do holdfast drain -y db2 && holdfast resume db2 || exit; done",
                  timeout=600)
    world.in_node("db3", "systemctl start holdfastd")
    _exits(world, 0, "wait --for quorate", "db3")
    world.in_node("db1", "systemctl restart holdfastd", timeout=DEADLINE_S)
    _exits(world, 0, "wait db1")
    history = _ask(world, "db1", "history --since 30d")
    records = history["records"]
    lost = [one for one in before if one not in records]
    expect(history["complete_since_ms"] == 0 and not lost, f"old events are kept: {lost}")
    drains = [one["index"] for one in records
              if one["index"] > before[-1]["index"] and one["kind"] == "node-flags" and one["node"] == "db2"]
    expect(len(drains) == 600 and drains == sorted(set(drains)), f"each event once, in order: {drains}")
    since_s = records[-300]["time_ms"] // 1000
    later = [one for one in records if one["time_ms"] >= since_s * 1000]
    expect(_ask(world, "db1", f"history --since @{since_s}")["records"][:len(later)] == later, "a time selects")
    expect(len(_ask(world, "db1", "history --since 1h -n 3")["records"]) == 3, "-n limits the events")
    expect(_ask(world, "db3", "history --since 30d")["complete_since_ms"] > before[-1]["time_ms"], "db3 has a gap")
    _exits(world, USAGE, "history --since 03/04/2026")


def _edit(world, code, script, arguments=""):
    """Returns the text of the drafts that are left."""
    world.node("db1").put(script, "/root/editor")
    done = world.in_node("db1", f"mkdir -p {DRAFTS}; TMPDIR={DRAFTS} EDITOR='sh /root/editor' holdfast config edit -y "
                         + arguments, check=False, timeout=DEADLINE_S)
    expect(done.rc == code, f"editing with `{script}` exits with {code}: {done}")
    return world.in_node("db1", f"find {DRAFTS} -type f -perm 600 -exec cat {{}} +").out


def test_config_edit_loses_nothing(world):
    def meanwhile(change):
        return f"; holdfast export | sed {change} | holdfast apply -y -"

    def sites():
        return [node["site"] for node in world.cluster.status("db1")["nodes"]]
    draft = f"{DRAFTS}/*"
    world.cluster.apply(world.yaml.replace("db1: {", "db1: {site: aaa, ").replace("db3: {", "db3: {site: xxx, "))
    expect(not _edit(world, 0, "true") and not _edit(world, 0, ": > $1"), "a cancelled edit leaves no draft")
    expect("bbb" in _edit(world, BAD_FILE, "sed -i 's/aaa/bbb/; /^#/d' $1; echo 'typo: 1' >> $1"), "invalid: kept")
    expect("bbb" in _edit(world, REFUSED, "sed -i /^typo/d $1; exit 1", draft), "failed editor: kept")
    expect("bbb" in _edit(world, 0, "true", draft + " --dry-run"), "dry run: kept")
    expect("bbb" in _edit(world, REFUSED, "true" + meanwhile("s/xxx/yyy/"), draft), "outdated: kept")
    expect(sites() == ["aaa", None, "yyy"], "only the other change is applied")
    expect(not _edit(world, 0, "true", draft) and sites() == ["bbb", None, "yyy"], "both changes are merged")
    _edit(world, REFUSED, "sed -i s/bbb/ccc/ $1" + meanwhile("s/bbb/ddd/"))
    conflict = _edit(world, BAD_FILE, "true", draft)
    expect("ccc" in conflict and "ddd" in conflict, f"a conflict shows both values: {conflict}")
    _edit(world, 0, "sed -i '/^<<<</d; /^====/,/^>>>>/d' $1", draft)
    expect(sites() == ["ccc", None, "yyy"], "the resolved conflict is applied")
    world.node("db1").put("sed -i 's/not.valid/eee/; s/ccc/not valid/' $1", "/root/editor")
    world.in_node("db1", "echo | EDITOR='sh /root/editor' script -qec 'holdfast config edit -y' /dev/null")
    expect(sites()[0] == "eee", "on a terminal, the editor opens again after an error")


def _report(world, node):
    """Returns the files by name, and the nodes whose logs are missing."""
    result = _ask(world, node, "report /root/report.tar.gz")
    _exits(world, BAD_FILE, "report /root/report.tar.gz", node)
    packed = world.in_node(node, "cd /root; tar -tzf report.tar.gz >&2 && base64 report.tar.gz && rm report.tar.gz").out
    with tarfile.open(fileobj=io.BytesIO(base64.b64decode(packed))) as tar:
        files = {one.name.partition("/")[2]: tar.extractfile(one).read().decode() for one in tar}
    leaks = [(name, line) for name, text in files.items() for line in text.splitlines() if SECRET in line]
    expect(not leaks, f"the report has no secret: {leaks}")
    expect("orders" in files["cluster.yaml"] and "planted" in files[f"{node}/orders@{node}-postgresql.log"],
           f"the report has the configuration and logs: {list(files)}")
    return files, [one["node"] for one in result["missing"] if one["what"] == "logs"]


def _check_wait(world):
    for command in ("wait", "wait orders --for Synchronized", "wait orders@db2 --for synchronized",
                    "move orders db2 --no-wait", "wait orders --on db2"):
        _exits(world, 0, command)
    expect(world.cluster.status("db1")["instances"][0]["owner"] == "db2", "wait returns after the switchover")
    _exits(world, 0, "wait --for healthy")
    for goal in ("orders --for offline", "orders --on db3", "db2 --for drained"):
        _exits(world, TIMED_OUT, f"wait {goal} --timeout 1")
    _exits(world, REFUSED, "wait nothing")
    _exits(world, REFUSED, "wait orders@db1 --on db2")
    _exits(world, USAGE, "wait orders --for drained")


def _check_follow(world, orders):
    log = "/var/log/holdfast/orders@db1-postgresql.log"

    def followed(source):
        entries = map(json.loads, world.in_node("db3", "cat /root/followed").out.split("\n")[:-1])
        return "".join(one["text"] for one in entries if (one["node"], one["source"]) == ("db1", source))

    def step(script, expected):
        world.in_node("db1", script)
        wait_until(lambda: followed(log).split() == expected.split(), DEADLINE_S, f"--follow prints {expected}")
    world.in_node("db1", f"echo a >> {log}")
    pid = world.in_node("db3", ": > /root/followed; setsid holdfast logs orders --follow -n 1 --json "
                               "</dev/null >/root/followed 2>/dev/null & echo $!").out.strip()
    try:
        step("true", "a")
        step(rf"printf 'a\na\nb' >> {log}", "a a a")
        step(f"echo c >> {log}; cp {log} {log}.1; echo d > {log}", "a a a bc d")
        for word in ("first", "second"):
            orders.sql(f"DO $$BEGIN RAISE LOG 'marker %', '{word}'; END$$", "db1")
            wait_until(lambda: f"marker {word}" in followed("logging_collector"), DEADLINE_S, "the collector's line")
        expect(followed("logging_collector").count("marker first") == 1, "no line is repeated")
    finally:
        world.in_node("db3", f"kill {pid}")
    for since, found in (("1h", True), ("2099-01-01", False)):
        logs = _ask(world, "db3", f"logs orders@db1 --since {since}")["logs"]
        expect(("marker first" in logs[-1]["text"]) == found, f"--since {since} selects by time: {logs}")
    _exits(world, USAGE, "logs --since 03/04/2026")


def test_wait_logs_and_report(world):
    orders = WithSecrets(world).begin()
    _check_wait(world)
    _check_follow(world, orders)
    since, plain = (_ask(world, "db1", f"history --instance orders -n 5 {more}") for more in ("--since 1h", ""))
    expect(since["records"] == plain["records"], "--since selects the events of an instance's members")
    world.cluster.apply(ALERTS + orders.yaml().replace("-old", "-new"))
    secrets = " ".join(f"{SECRET}-{kind}" for kind in ("old", "new", "link", "url", "url-path", "header"))
    for node in NODES:
        world.node(node).put(f"planted {secrets} {ROUTING_KEY}\nALTER ROLE a PASSWORD '{SECRET}-sql'\n", "/root/lines")
        world.in_node(node, r"{ seq -f %0200g 6000; printf '\377\0\33\n'; cat /root/lines; }"
                            f" >> /var/log/holdfast/orders@{node}-postgresql.log")
    logs = _ask(world, "db3", "logs orders -n 2")["logs"]
    expect([log["node"] for log in logs] == ["db1", "db1", "db3", "db3", "db2", "db2"]
           and all(log["text"].count("\n") == 2 for log in logs), f"two logs from each node, the owner last: {logs}")
    expect(_ask(world, "db3", "logs orders@db1 --all")["logs"][0]["truncated"], "a large log is cut")
    expect([log["node"] for log in _ask(world, "db3", "logs --node db1")["logs"]] == ["db1"], "--node selects")
    _exits(world, REFUSED, "logs nothing")
    files, missing = _report(world, "db1")
    expect(not missing and all(json.loads(files[f"{node}/facts.json"]) and files[f"{node}/holdfastd.log"]
                               for node in NODES), f"every node is in the report: {missing}")
    for command in ("offline orders --no-wait", "wait orders --for offline", "drain db3 -y", "wait db3 --for drained"):
        _exits(world, 0, command)
    world.in_node("db3", "systemctl stop holdfastd", timeout=DEADLINE_S)
    expect(_report(world, "db1")[1] == ["db3"], "a node that is down is listed as missing")
    expect(_report(world, "db3")[1] == ["db1", "db2"], "without a daemon, the report covers this node")
    expect({log["node"] for log in _ask(world, "db3", "logs orders")["logs"]} == {"db3"}, "so do the logs")
    _exits(world, TIMED_OUT, "wait --timeout 1", "db3")
    world.in_node("db3", "systemctl start holdfastd")
    for node in NODES:
        world.in_node(node, "rm /var/log/holdfast/orders@*")


def test_alertmanager_alert_is_repeated_and_resolved(world):
    def received():
        lines = (folder / "taken").read_text(encoding="utf-8").split("\n")[:-1]
        return [alert for line in lines for alert in json.loads(line)["body"] if alert["labels"]["code"] == "node-down"]
    with tempfile.TemporaryDirectory(dir=world.folder) as name:
        folder = Path(name)
        (folder / "taken").touch()
        receiver = world.lab.client_popen([sys.executable, "-IS", REPOSITORY / "test/alerts/receiver.py", MACHINE, "0",
                                           folder])
        try:
            wait_until((folder / "port").exists, DEADLINE_S, "the receiver listens")
            url = f"http://{MACHINE}:{(folder / 'port').read_text(encoding='utf-8')}/api/v2/alerts"
            world.cluster.apply(f"alerts: {{webhook: '{url}', format: alertmanager}}\n" + world.yaml)
            _exits(world, 0, "alerts test")
            world.lab.power_off("db3")
            wait_until(lambda: len(received()) >= 2, 2 * DEADLINE_S, "the alert is repeated")
            first, second = received()[:2]
            expect({**first, "endsAt": second["endsAt"]} == second, f"only the expiry differs: {first}, {second}")
            world.lab.power_on("db3")
            wait_until(lambda: any(one["labels"] == first["labels"] and one["endsAt"] < first["endsAt"]
                                   for one in received()), DEADLINE_S, "the alert is resolved")
            world.cluster.apply(world.yaml)
        finally:
            receiver.kill()
            receiver.wait()
