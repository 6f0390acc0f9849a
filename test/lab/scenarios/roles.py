"""Who may do what: each cell of the table in docs/how-to/tls.md is tried. HF_UPDATE=1 writes the table."""

import json
import os
import re

from support import REPOSITORY
from support.answers import findings, has_line, mentions, wait_warning
from support.cluster import YAML
from support.world import INSTANCES, expect, wait_until

CLUSTER = "quick"
PAGE = REPOSITORY / "docs/how-to/tls.md"
BEGIN, END = "<!-- who may do what -->\n", "<!-- end of who may do what -->\n"
FILE = "/etc/holdfast/roles"
ROLES = "view: hf-view\noperate: hf-operate\nadminister: hf-administer\n"
PEOPLE = {"no role": "nora", "view": "vera", "operate": "otto", "administer": "adam"}
NOT_PERMITTED = 4
SOON_S = 60
OPEN = "/tmp/cluster.yaml"
SECRET = "s3same"

# Its name in the table, and the commands in their order.
ROWS = (
    ("`status`, `why`, `history`, `demand`", ("status", "why main", "history", "demand")),
    ("`export`, `config history`, `config show`", ("export", "config history", "config show VERSION")),
    ("`plan`, `databases`, `upgrade-check`, `alerts`", ("plan", "databases", "upgrade-check db3", "alerts")),
    ("`switchover`, `move`", ("move main db3 --yes", "move main db2 --yes")),
    ("`offline`, `online`", ("offline main --yes", "online main --yes")),
    ("`drain`, `resume`", ("drain db3 --yes", "resume db3")),
    ("`restart`, `maintenance`", ("restart main --dry-run", "maintenance off")),
    ("`promote`, `demote`, `restore-point`", ("promote main", "demote main", "mark x")),
    ("`promote --lose`, `rebuild`", ("promote main --lose all", "recopy main --yes")),
    ("`alerts test`", ("alerts test",)),
    ("`validate`, `disks`, of all nodes", ("validate --only storage.mount-owner", "disks")),
    ("`validate FILE`, of all nodes", (f"validate {OPEN} --only storage.mount-owner",)),
    ("`apply`, `config rollback`", (f"apply {OPEN} --yes", "config rollback VERSION --dry-run")),
    ("`token`, `node add`", ("token --ttl 1", "node add db4 --ttl 1")),
    ("`node remove`, `confirm-fenced`", ("node remove db2 --yes", "confirm-fenced db3 --yes")),
    ("`key renew`", ("key renew",)),
)
# Of who may, and is told something else than "done".
ENDS = {"plan": (0, 8), "upgrade-check": (0, 14), "node remove": (1,), "confirm-fenced": (1,),
        "config rollback": (0, 7), "alerts test": (1,), "promote": (1,), "demote": (1,), "recopy": (1,),
        "mark": (1,)}
# What programs ask on the socket and no row above has: the least who may.
REQUESTS = {'{"verb":"trial","instance":"none"}': "administer", '{"verb":"facts","text":""}': "administer",
            '{"verb":"apply","text":"","dry_run":true}': "administer", '{"verb":"versions"}': "view",
            '{"verb":"facts","storage_only":true}': "operate"}
SPEAK = """
import socket, sys
peer = socket.socket(socket.AF_UNIX)
peer.connect("/run/holdfast/control.sock")
peer.sendall(sys.argv[1].encode() + b"\\n")
print(next(line for line in peer.makefile() if line.startswith('{"ok"')))
"""


def _people(world):
    world.in_node("db1", "id nora || { useradd -M nora; " + "".join(
        f"groupadd hf-{role}; useradd -M -G hf-{role} {name}; " for role, name in list(PEOPLE.items())[1:]) + "}")
    world.node("db1").put(ROLES, FILE)


def _as(world, name, *argv):
    become = ["setpriv", f"--reuid={name}", f"--regid={name}", "--init-groups", "--"]
    return world.in_node("db1", [*become, *argv], check=False, timeout=120)


def _may(world, name, commands):
    answers = set()
    for command in commands:
        done = _as(world, name, "holdfast", *command.split())
        ends = next((codes for verb, codes in ENDS.items() if command.startswith(verb)), (0,))
        expect(done.rc in (*ends, NOT_PERMITTED), f"{name}: holdfast {command}: {done}")
        refused = done.rc == NOT_PERMITTED or has_line(done.err, name, "role")      # validate then checks one node
        expect(not refused or "role" in done.err, f"{name} is told what it takes: {done}")
        answers.add(not refused)
    expect(len(answers) == 1, f"{name} may all of {commands}, or none")
    return answers.pop()


def _table(world, version):
    lines = [f"| | {' | '.join(PEOPLE)} |", "| --- " * (len(PEOPLE) + 1) + "|"]
    for title, stated in ROWS:
        commands = [command.replace("VERSION", str(version)) for command in stated]
        lines.append(f"| {title} | " + " | ".join("yes" if _may(world, name, commands) else "no"
                                                  for name in PEOPLE.values()) + " |")
    return "\n".join(lines) + "\n"


def _socket_says_the_same(world):
    for request, least in REQUESTS.items():
        for rank, name in enumerate(PEOPLE.values()):
            answer = json.loads(_as(world, name, "python3", "-IS", "-c", SPEAK, request).out)
            refused = answer.get("error", {}).get("code") == "not-permitted"
            expect(refused == (rank < list(PEOPLE).index(least)), f"{name}: {request}: {answer}")


def _history_names_them(world, since):
    wanted = {("otto", "requested-move"), ("otto", "requested-offline"), ("otto", "requested-online"),
              ("otto", "drained"), ("otto", "resumed"), ("adam", "configured"), ("adam", "token-made"),
              ("adam", "key-begun"), ("sue as root", "drained")}

    def named():
        records = world.cluster.ask("db3", "history", "-n", "200")["records"]
        return {(r.get("by"), (r["reason"] or {}).get("code", r["kind"])) for r in records if r["index"] >= since}
    for command in ("drain db3 --yes", "resume db3"):
        world.in_node("db1", f"SUDO_USER=sue holdfast {command}")
    wait_until(lambda: wanted <= named(), SOON_S, f"another node names who did what: {wanted}")
    expect(not {"nora", "vera"} & {by for by, _ in named()}, "what was refused was not done")


def test_who_may_do_what(world):
    _people(world)
    address = f"    address: {INSTANCES['main']['address']}\n"
    world.node("db1").put(world.yaml.replace(address, address + "    priority: 3\n"), OPEN)
    since = max(r["index"] for r in world.cluster.ask("db1", "history")["records"])
    with world.rows("msgbox"):
        table = _table(world, world.cluster.status("db1")["cluster"]["config_version"])
    _socket_says_the_same(world)
    _history_names_them(world, since)
    before, rest = PAGE.read_text(encoding="utf-8").split(BEGIN)
    stated, after = rest.split(END)
    if os.environ.get("HF_UPDATE"):
        PAGE.write_text(before + BEGIN + table + END + after, encoding="utf-8")
    else:
        expect(table == stated, f"docs/how-to/tls.md says who may do what; it is:\n{table}")


def test_roles_file_with_a_slip(world):
    _people(world)
    try:
        world.node("db1").put(ROLES.replace("operate:", "operator:"), FILE)
        done = _as(world, "otto", "holdfast", "status")
        expect(done.rc == NOT_PERMITTED and f"{FILE}:2" in done.err, f"who is left out is told why: {done}")
        expect(f"{FILE}:2" in _as(world, "vera", "holdfast", "status").out, "the others go on, and see it")
        wait_warning(world, "db2", "roles-file", "db1", f"{FILE}:2")
        world.node("db1").put(ROLES, FILE, 0o666)
        done = _as(world, "adam", "holdfast", "status")
        expect(done.rc == NOT_PERMITTED and "chmod go-w" in done.err, f"everybody's file gives nothing: {done}")
        expect(world.cluster.attempt("db1", "inspect", "roles").rc == 7, "and root is told")
        world.node("db1").put(ROLES, FILE)
        wait_warning(world, "db2", "roles-differ")
    finally:
        world.node("db1").put(ROLES, FILE)


def test_secrets_among_the_settings(world):
    _people(world)
    data = f"data: {INSTANCES['msgbox']['data']}"
    stated = world.yaml.replace(data, f"{data}, settings: {{primary_conninfo: 'host=a password={SECRET}'}}")
    stated += f"alerts: {{webhook: 'http://127.0.0.1:9/{SECRET}', header: 'Key: {SECRET}'}}\n"
    world.cluster.apply(stated)
    world.cluster.run("db1", "offline", "msgbox", "--yes")
    world.cluster.run("db1", "online", "msgbox", "--yes")
    node = world.cluster.wait_online("msgbox")["owner"]
    expect(SECRET in world.sql("msgbox", "SHOW primary_conninfo"), "the server has it")
    seen = world.in_node(node, "setpriv --reuid=nobody --regid=nogroup --clear-groups "
                               "cat /proc/[0-9]*/cmdline /run/holdfast/msgbox/*.conf", check=False).out
    expect("cluster_name=msgbox" in seen and SECRET not in seen, "nobody else on its node reads it")
    world.cluster.apply(stated.replace(SECRET, SECRET + "2"))
    for command in ("export", "config history", "history", "status --json", "why msgbox --json", "alerts --json"):
        done = _as(world, "otto", "holdfast", *command.split())
        expect(done.rc == 0 and SECRET not in done.out, f"{command} does not tell an operator: {done}")
    changes = str(json.loads(_as(world, "vera", "holdfast", "config", "history", "--json").out)["versions"][-1])
    expect(mentions(changes, "engine.settings", "alerts.webhook") and SECRET not in changes,
           f"a viewer sees which keys changed: {changes}")
    expect(SECRET in _as(world, "adam", "holdfast", "export").out, "who administers gets a whole file")
    world.node("db1").put(_as(world, "vera", "holdfast", "export").out, YAML)
    done = world.cluster.attempt("db1", "apply", YAML)
    expect(done.rc == 7 and "(hidden)" in done.err, f"the other one is not applied: {done}")
    said = str(findings(world, "db1", "engine.secrets", "warning"))
    expect("msgbox" in said and SECRET not in said, f"validate warns: {said}")
    world.cluster.apply(world.yaml)
    world.cluster.run("db1", "offline", "msgbox", "--yes")


def test_who_knocks_meets_nobody(world):
    """While a token is out."""
    def logged():
        return world.in_node("db1", "cat /var/log/holdfastd.log").out.count(world.node("db2").address("private"))

    before = logged()
    world.cluster.run("db1", "token", "--ttl", "20")
    knock = "exec 3<>/dev/tcp/{}/5410"
    done = world.in_node("db2", ["bash", "-c", knock.format(world.node("db1").address("public"))], check=False)
    expect(done.rc != 0, "nobody listens on the public network")
    again = f"for try in 1 2 3; do ({knock.format(world.node('db1').address('private'))}; read -t 20 <&3); done"
    knocking = world.node("db2").start(["bash", "-c", again])
    try:
        look = "grep -l '^Name:.hf:join' /proc/[0-9]*/status | xargs -r cat"
        wait_until(lambda: re.search(r"^Uid:(\s+65534){4}$", world.in_node("db1", look, check=False).out, re.M),
                   SOON_S, "a process of nobody talks to it")
    finally:
        knocking.close()
    wait_until(lambda: logged() > before, SOON_S, "the log says who knocked")
