"""holdfast-web on a real cluster: sessions and roles, health addresses, and that the cluster does not need it."""

import json
import subprocess
from contextlib import contextmanager

from support import rolling
from support.web import PORT, address, api_token, fetch, login_link, start_web, stop_web
from support.world import INSTANCES, expect, wait_until

from .roles import PEOPLE, _as, _people

CLUSTER = "quick"
ON_KERNELS = ("web_in_its_sandbox",)
SOON_S = 90
NODES = ("db1", "db2", "db3")
PRIMARY = "/instances/msgbox/primary"
CROWD = """
import socket, sys
crowd = [socket.create_connection((sys.argv[1], 5412)) for _ in range(1000)]
print("there", flush=True)
sys.stdin.read()
"""
GROUP = "/sys/fs/cgroup/own-systemd"
SYSTEMD = f"""#!/bin/sh -e
if [ -z "$container" ]; then
    echo $$ >{GROUP}/cgroup.procs
    container=lab exec unshare --mount --pid --fork --mount-proc --cgroup "$0"
fi
mount -t tmpfs run /mnt
mkdir /mnt/holdfast /mnt/units
mount --bind /run/holdfast /mnt/holdfast
mount -n --move /mnt /run
umount -l /sys/fs/cgroup
mount -t cgroup2 own /sys/fs/cgroup
cp /usr/local/lib/systemd/system/holdfast-web.service /run/units
printf '[Unit]\\nDefaultDependencies=no\\n' | tee /run/units/sysinit.target >/run/units/basic.target
SYSTEMD_UNIT_PATH=/run/units SYSTEMD_GENERATOR_PATH=/none exec /lib/systemd/systemd --system --log-target=kmsg \\
    --unit=holdfast-web.service
"""


@contextmanager
def _web(world):
    start_web(world.lab)
    try:
        yield lambda node, path, *more, **named: fetch(world.lab, node, path, *more, **named)
    finally:
        stop_web(world.lab)


def _primaries(ask, nodes=NODES):
    return [node for node in nodes if ask(node, PRIMARY).status == 200]


@contextmanager
def _events(world, node, session):
    url = f"https://{address(node)}:{PORT}/api/v1/events"
    client = world.lab.client_popen(["curl", "-skN", "--noproxy", "*", "--max-time", "300", "-H",
                                     f"Authorization: Bearer {session}", url], stdout=subprocess.PIPE, text=True)
    try:
        events = (json.loads(line[6:]) for line in client.stdout if line.startswith("data: "))
        expect(next(events)["event"] == "subscribed", "the stream begins")
        yield events
    finally:
        client.kill()
        client.wait()


def _operations_follow_roles(ask, sessions):
    restart = {"kind": "restart", "instance": "main", "pending": True, "follow": True}
    for role, verb, body, status in (
            ("view", "operation-start", restart, 403), ("view", "operation-abort", {"operation": 1}, 403),
            ("operate", "recopy", {"instance": "main"}, 403), ("view", "operations", {"operation": 1 << 30}, 404),
            ("administer", "operation-start", {"kind": "restore", "instance": "main", "text": "{}"}, 400)):
        answer = ask("db1", f"/api/v1/{verb}", sessions[role], body)
        expect(answer.status == status, f"{role}: {verb}: {answer}")
    answer = ask("db1", "/api/v1/operation-start", sessions["operate"], restart, ["-H", "Accept: text/event-stream"])
    last = [json.loads(line[6:]) for line in answer.text.splitlines() if line.startswith("data: ")][-1]
    done = last["data"]["operation"]
    expect((done["state"], done["by"]) == ("done", "otto"), f"an operator starts and follows a restart: {answer}")
    seen = ask("db1", f"/api/v1/operations?operation={done['id']}&follow", sessions["view"]).json()["data"]["operation"]
    expect("messages" in done and "messages" not in seen, f"a viewer gets no output of the jobs: {seen}")


def _first_login_shows_the_lasting_fingerprint(node):
    file = "/var/lib/holdfast-web/certificate.pem"
    printed = node.run(f"systemctl stop holdfast-web && rm {file} && systemctl start holdfast-web && "
                       "holdfast web login 2>&1", timeout=SOON_S).out
    wait_until(lambda: "Holdfast-CA" in node.run(f"openssl x509 -noout -issuer -in {file}").out, SOON_S,
               "the cluster issues the certificate")
    issued = node.run(f"openssl x509 -noout -fingerprint -sha256 -in {file}").out.partition("=")[2].strip()
    expect(issued and issued in printed, f"login prints {issued}: {printed}")


def test_web_roles_and_names(world):
    _people(world)
    with _web(world) as ask:
        db1 = world.node("db1")
        _first_login_shows_the_lasting_fingerprint(db1)
        expect(_as(world, "nora", "holdfast", "web", "login").rc == 4, "no role, no link")
        expect(_as(world, "vera", "holdfast", "web", "token", "--role", "operate").rc == 4, "nor more than one has")
        token = {"token": login_link(db1, "otto").partition("#login=")[2]}
        expect(ask("db2", "/api/v1/login", body=token).status == 401, "a link is its node's")
        otto = ask("db1", "/api/v1/login", body=token).json()["data"]["session"]
        expect(ask("db1", "/api/v1/login", body=token).status == 401, "and for one use")

        sessions = {"view": api_token(db1, "vera"), "operate": otto, "administer": api_token(db1, "adam")}
        asked = (("status", {}), ("resume", {"node": "db3"}), ("apply", {"text": world.yaml, "dry_run": True}))
        for rank, session in enumerate(sessions.values()):
            got = [ask("db1", f"/api/v1/{verb}", session, body).status for verb, body in asked]
            expect(got == [200] * (rank + 1) + [403] * (2 - rank), f"{list(PEOPLE)[rank + 1]}: {got}")
        _operations_follow_roles(ask, sessions)
        wall = api_token(db1, "root", "--role", "view")
        expect(ask("db3", "/api/v1/status", wall).json()["data"]["you"] == {"name": "root", "role": "view"}, "less")
        expect(ask("db3", "/api/v1/token", wall, {}).status == 403, "and on any node no more")
        expect(ask("db2", "/api/v1/status", otto).status == 403, "each node judges by its own users")
        expect(_as(world, "holdfast-web", "holdfast", "drain", "db3", "--yes").rc == 4, "the process may only view")
        expect(world.in_node("db1", f"HOLDFAST_SESSION={wall} holdfast web token", check=False).rc == 4,
               "a session does not prolong itself")

        with world.rows("main"):
            moved = ask("db1", "/api/v1/move", otto, {"instance": "main", "node": "db3", "follow": True})
            expect(moved.status == 200 and world.cluster.owner("main") == "db3", f"it has moved: {moved}")
        wait_until(lambda: any(r.get("by") == "otto" and r["instance"] == "main" and r["node"] == "db3"
                               for r in ask("db2", "/api/v1/history?count=10", wall).json()["data"]["records"]),
                   SOON_S, "history has who did it")
        expect(world.cluster.attempt("db1", "web", "logout", "ottto").rc == 1, "logout fails for an unknown user")
        try:
            world.in_node("db1", "gpasswd -d otto hf-operate")
            expect(ask("db1", "/api/v1/status", otto).status == 403, "who has left the group is out at once")
        finally:
            world.in_node("db1", "gpasswd -a otto hf-operate")


def test_web_through_a_power_cut(world):
    with _web(world) as ask:
        kept, ended = (api_token(world.node("db1")) for _ in range(2))
        wait_until(lambda: _primaries(ask) == ["db1"], SOON_S, "the owner says that it is")
        with world.rows("msgbox"), _events(world, "db2", kept) as events:
            world.lab.power_off("db1")
            heir = next(e["owner"] for e in events
                        if e.get("name") == "msgbox" and e["phase"] == "online" and e["owner"] != "db1")
            wait_until(lambda: _primaries(ask, NODES[1:]) == [heir], SOON_S, "the heir does")
            wait_until(lambda: ask("db3", "/api/v1/why?instance=msgbox", kept).json()["data"]["owner"] == heir, SOON_S,
                       "a session outlives the node that made it")
            wait_until(lambda: world.cluster.status("db2")["cluster"]["votes"] == 2, SOON_S, "corosync has lost it")
            out = ask("db2", "/api/v1/logout", ended, {})
            expect(out.json()["data"]["not_told"] == ["db1"], f"one is ended while that is away: {out}")
            world.lab.power_on("db1")
        for node in NODES:
            wait_until(lambda n=node: (ask(n, "/api/v1/status", kept).status, ask(n, "/api/v1/status", ended).status,
                                       ask(n, "/health").status) == (200, 401, 200), SOON_S, f"{node} knows")
        expect(_primaries(ask) == [heir], "who is back is no owner")
        try:
            world.lab.cut(heir, "private")
            world.in_node("db1", "holdfast web logout root")
            wait_until(lambda: ask(heir, "/api/v1/status", kept).status == 401, SOON_S, "all of a person end")
        finally:
            world.lab.heal(heir, "private")
        for node in NODES:
            wait_until(lambda n=node: '"id":""' in world.in_node(n, "cat /var/lib/holdfast/ended-sessions.json").out,
                       SOON_S, f"{node} has written it down")


def _decided(world):
    """History, and what stands in none: who is next in line. Not measured demand, which follows the rows."""
    def lines():
        found = {one["name"]: one["next"] for one in world.cluster.status("db1")["instances"]}
        return all(found.values()) and found
    return wait_until(lines, SOON_S, "each has a next in line"), rolling.newest(world)


def test_web_that_hangs_or_is_crowded(world):
    with _web(world) as ask, world.rows("msgbox"):
        session, pid = api_token(world.node("db1")), world.pid("db2", "holdfast-web")
        expect(world.in_node("db2", f"stat -c %U /proc/{pid}/task").out.strip() == "holdfast-web", "it is not root")
        before = _decided(world)
        crowd = world.lab.client_popen(["python3", "-c", CROWD, address("db1")], stdin=subprocess.PIPE,
                                       stdout=subprocess.PIPE, text=True)
        try:
            expect(crowd.stdout.readline() == "there\n", "a thousand connections are made")
            large = ask("db1", "/api/v1/apply", session, {}, ["-H", "Content-Length: 100000000"])
            expect(large.status == 413, f"100 MB are refused: {large}")
            wait_until(lambda: _primaries(ask) == ["db1"], SOON_S, "a balancer is answered beside them")
        finally:
            crowd.communicate("")
        expect(_decided(world) == before, "the cluster has not noticed")
        with _events(world, "db2", session):
            try:
                world.in_node("db2", f"kill -STOP {pid}")
                world.cluster.run("db2", "move", "msgbox", "db2", "--yes")
            finally:
                world.in_node("db2", f"kill -CONT {pid}")
        wait_until(lambda: _primaries(ask) == ["db2"], SOON_S, "it has moved onto the node of one that hung")


def test_web_in_its_sandbox(world):
    """The lab's nodes have no systemd: here one runs inside db1, for this unit alone."""
    start_web(world.lab, ["db1"])
    stop_web(world.lab)
    world.node("db1").put(SYSTEMD, "/run/own-systemd", 0o755)
    world.in_node("db1", f"mkdir {GROUP}; setsid /run/own-systemd >>/var/log/holdfast-web.log 2>&1 &")
    try:
        wait_until(lambda: fetch(world.lab, "db1", PRIMARY).status == 200, SOON_S, "it answers from there")
        pid = world.in_node("db1", f"cat {GROUP}/system.slice/holdfast-web.service/cgroup.procs").out.split()[0]
        state = world.in_node("db1", f"cat /proc/{pid}/status").out
        expect("Seccomp:\t2" in state and "CapBnd:\t0000000000000000" in state, f"it is confined: {state}")
        session = api_token(world.node("db1"))
        data = f"data: {INSTANCES['msgbox']['data']}"
        sound = world.yaml.replace(data, data + ", settings: {work_mem: 8MB}")
        for verb, body, status in (("plan", {}, 200), ("drain", {"node": "db2", "dry_run": True}, 200),
                                   ("apply", {"text": sound, "dry_run": True}, 200),
                                   ("apply", {"text": sound.replace("work_mem", "work_mme")}, 400)):
            answer = fetch(world.lab, "db1", f"/api/v1/{verb}", session, body)
            expect(answer.status == status, f"{verb} works from there: {answer}")
    finally:
        world.in_node("db1", f"echo 1 >{GROUP}/cgroup.kill")
        wait_until(lambda: world.in_node("db1", f"find {GROUP} -depth -type d -delete", check=False).rc == 0, SOON_S,
                   "that systemd has gone")
