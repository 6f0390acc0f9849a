"""`holdfast patch` with apt, and a repository of one toy package. apt and dpkg work on each node's own files."""

import contextlib
import json
import subprocess

from support import REPOSITORY
from support.answers import control, expect_refusal, history_end, mentions, wait_no_warning, wait_record, wait_warning
from support.world import expect, wait_until

CLUSTER = "native"
RUN_S = 600
TOY, SHELF = "holdfast-test-toy", "/var/tmp/toy"
CONF = "/etc/apt/apt.conf.d/99toy"
APT = f"""Dir::Etc::SourceList "{SHELF}/sources.list"; Dir::Etc::SourceParts "/nonexistent";
Dir::State::Lists "{SHELF}/lists"; Dir::Cache "{SHELF}/cache"; APT::Sandbox::User "root";
#clear DPkg::Pre-Install-Pkgs;
#clear DPkg::Post-Invoke;
#clear APT::Update::Post-Invoke-Success;
"""
PUBLISH = f"""set -e; mkdir -p {SHELF}/made/DEBIAN {SHELF}/lists/partial {SHELF}/cache/archives/partial; cd {SHELF}
printf 'Package: {TOY}\\nVersion: %s\\nArchitecture: all\\nMaintainer: nobody\\nDescription: toy\\n' $1 \\
    > made/DEBIAN/control
printf '#!/bin/sh\\n%s\\n' "$2" > made/DEBIAN/postinst; chmod 755 made/DEBIAN/postinst
mkdir -p repo; dpkg-deb -Znone --build made repo/toy.deb; cd repo
(cat ../made/DEBIAN/control; echo Filename: ./toy.deb; stat -c 'Size: %s' toy.deb
 echo SHA256: $(sha256sum < toy.deb | cut -c-64)) > Packages
rm -f ../lists/*Packages*; echo 'deb [trusted=yes] file:{SHELF}/repo ./' > ../sources.list
"""
HELD = f"touch {SHELF}/held; while [ -e {SHELF}/hold ]; do sleep 0.1; done"
GOOD = f"echo $HOLDFAST_NODE >> {SHELF}/ran; {HELD}; systemctl restart holdfastd; touch /run/reboot-required"
INSTANCES = (REPOSITORY / "test/lab/cluster.yaml").read_text(encoding="utf-8").partition("instances:")[2]
NODES = ("db1", "db2", "db3")
USAGE, NOT_CONFIRMED = 2, 10


def _publish(world, version, postinst):
    for node in NODES:
        world.in_node(node, ["sh", "-c", PUBLISH, "publish", str(version), postinst])


@contextlib.contextmanager
def _toy(world):
    for node in NODES:
        for path in ("/etc/apt", "/var/lib/dpkg", "/var/lib/apt", "/var/cache", "/var/tmp", "/var/log"):
            kind = world.in_node(node, ["stat", "--file-system", "--format=%T", path]).out.strip()
            expect(kind == "overlayfs", f"{path} of {node} is its own, not this machine's: {kind}")
    world.cluster.prepare_disks()
    world.cluster.apply(f"{world.yaml}alerts: {{command: /usr/bin/true}}\ninstances:{INSTANCES}", "db1", "--yes")
    try:
        _publish(world, 1, "")
        for node in NODES:
            world.node(node).put(APT, CONF)
            world.in_node(node, ["dpkg", "--install", f"{SHELF}/repo/toy.deb"], timeout=RUN_S)
        world.cluster.wait_online("msgbox", "db1")
        world.cluster.wait_online("main", "db2")
        yield
    finally:
        world.cluster.attempt("db2", "patch", "abort")
    for node in NODES:
        world.in_node(node, f"dpkg --purge {TOY}; rm -r {SHELF} {CONF}", timeout=RUN_S)
    here = subprocess.run(["dpkg-query", "--show", TOY], capture_output=True, check=False)
    expect(here.returncode != 0, "this machine's packages are as they were")


def _run(world):
    """As a member has it: db1 if it is one, for that gets the commands, and another may not have heard of the last."""
    return wait_until(lambda: _ask_members(world), RUN_S, "a member tells of the run")


def _ask_members(world):
    for node in NODES:
        with contextlib.suppress(Exception):
            run = json.loads(world.cluster.attempt(node, "patch", "status", "--json").out)
            if run["current"]:
                return run
    return None


def _ended(world):
    return wait_until(lambda: (run := _run(world)) and run["state"] != "running" and run, RUN_S, "the end of the run")


def _has(world, node, name):
    return world.in_node(node, ["test", "-e", f"{SHELF}/{name}"], check=False).rc == 0


def _held(world, node):
    wait_until(lambda: _has(world, node, "held") or _run(world)["state"] != "running", RUN_S, f"{node} is updated")
    expect(_has(world, node, "held"), f"the update has begun: {_run(world)}")


def _refused(world, words, code, *data):
    """The command line refuses before it sends the request."""
    done = world.cluster.attempt("db2", *words.split())
    expect(done.rc == code and mentions(done.err, *data), f"holdfast {words}: {done}")


def _in_session(world, role, verb, **fields):
    token = world.cluster.run("db1", "web", "token", "--role", role).strip()
    return control(world, "db1", {"verb": "session", "token": token}, {"verb": verb, **fields})


def _who_may(world):
    """While a run with a command of its own waits for its window."""
    for role, verb, fields, code in (("administer", "patch-start", {"commands": "true"}, "not-permitted"),
                                     ("administer", "patch-start", {"commands": "a\x1bb"}, "bad-request"),
                                     ("administer", "patch-start", {}, "patch-open"),
                                     ("operate", "patch-resume", {}, "not-permitted"),
                                     ("view", "patch-abort", {}, "not-permitted")):
        answer = _in_session(world, role, verb, **fields)
        expect(not answer["ok"] and answer["error"]["code"] == code, f"{role}, {verb} {fields}: {answer}")
    expect(_in_session(world, "operate", "patch-pause")["ok"], "who operates may pause")
    run = _in_session(world, "view", "patch")["data"]
    expect(run["paused"] and run["terms"]["command"] == "(hidden)", f"who views sees no command: {run}")


def test_patch_night(world):
    """Each node reboots, its package restarts holdfastd, and the coordinator and who began the run are lost."""
    with _toy(world), world.rows():
        _publish(world, 2, GOOD)
        boots = [world.node(node).boots() for node in NODES]
        since = history_end(world)
        expect(mentions(world.cluster.run("db1", "patch", "--dry-run"), "msgbox", *NODES), "the text lists the plan")
        verdicts = json.loads(world.cluster.run("db1", "patch", "--dry-run", "--json"))["nodes"]
        expect((verdicts[0]["node"], verdicts[0]["code"]) == ("db3", 0) and mentions(verdicts[0]["reboot"], "2", "3"),
               f"db3 is first, and a reboot leaves 2 of 3 votes: {verdicts}")
        expect([{"instance": "msgbox", "to": "db3"}] in [one["moves"] for one in verdicts], f"msgbox moves: {verdicts}")
        world.in_node("db3", ["touch", f"{SHELF}/hold"])
        world.cluster.run("db1", "patch", "start", "--before", f"echo before >> {SHELF}/ran",
                          "--after", f"echo after >> {SHELF}/ran")
        _held(world, "db3")
        shown = wait_until(lambda: (run := world.cluster.status("db2").get("patch")) and
                           (run["node"], run["step"]) == ("db3", "updating") and run, RUN_S, "db2 reports the update")
        expect(mentions(world.cluster.run("db2", "status"), shown["text"]), "status shows it")
        expect_refusal(world, "db2", "resume db3", "patch-holds", "db3")
        expect_refusal(world, "db2", "patch start", "patch-open")
        coordinator = world.cluster.status()["cluster"]["coordinator"]      # whose daemon was the first to start
        if coordinator != "db1":
            pid = world.pid(coordinator, "holdfastd")
            world.in_node(coordinator, ["systemctl", "restart", "holdfastd"], timeout=RUN_S)
            wait_until(lambda: world.pid(coordinator, "holdfastd") not in (0, pid) and
                       (status := world.cluster.status(coordinator)) and status["cluster"]["current"], RUN_S,
                       f"{coordinator} is a member again")
        world.lab.power_off("db1")
        world.cluster.wait_online("msgbox", "db2")
        world.in_node("db3", ["rm", f"{SHELF}/hold"])
        wait_until(lambda: (run := _run(world))["node"] == "db3" and run["step"] == "rebooting" and
                   "db1" in run["text"], RUN_S, "the reboot waits for the node that is lost")
        world.lab.power_on("db1")
        run = _ended(world)
        expect(run["state"] == "done", f"it is done: {run}")
        wait_until(lambda: all(node["packages"] for node in _run(world)["nodes"]), RUN_S, "all tell their packages")
        for node, before in zip(_run(world)["nodes"], boots):
            name = node["name"]
            expect(node["packages"] == [{"name": TOY, "before": "1", "after": "2"}], f"its packages: {node}")
            expect(node["rebooted"] and node["served"] and not node["drained"], f"rebooted and tried: {node}")
            expect(world.node(name).boots() >= before + 1 + (name == "db1"), f"{name} was rebooted")
            ran = world.in_node(name, ["cat", f"{SHELF}/ran"]).out.split()
            expect(ran == ["before", name, "after"], f"each once, in this order: {ran}")
        homes = {one["name"]: one["owner"] for one in run["instances"] if one["outages"] >= 2 and one["outage_ms"]}
        expect(homes == {"msgbox": "db1", "main": "db2"}, f"all were away, and are at home: {run['instances']}")
        report = world.cluster.run("db1", "patch", "report")
        expect(report.count(f"{TOY} 1 -> 2") == 3, report)
        print(report)
        wait_record(world, "db1", since, "patch-done")


def _failed(world, code):
    run = _ended(world)
    expect((run["state"], run["node"], run["reason"]["code"]) == ("failed", "db3", code), f"it stops at db3: {run}")
    steps = [(node["step"], node["drained"]) for node in run["nodes"]]
    expect(steps[:2] == [("waiting", False)] * 2 and steps[2][1], f"db3 alone is touched, and drained: {steps}")
    return run


def test_patch_stops_at_a_broken_package(world):
    """Then the power goes amid the next try; then an update leaves the node without its database server."""
    with _toy(world), world.rows():
        _refused(world, "patch start --window 25:00-04:00", USAGE, "--window", "01:00-04:00")
        expect_refusal(world, "db2", "patch pause", "patch-none")
        world.cluster.run("db2", "drain", "db3", "--yes")
        _refused(world, "patch start", NOT_CONFIRMED, "holdfast resume db3", "db1", "db2", "--yes")
        _refused(world, "patch resume --command true", USAGE, "holdfast patch abort", "holdfast resume NODE")
        world.cluster.run("db1", "resume", "db3")

        hour = int(world.in_node("db1", ["date", "+%H"]).out)
        closed = f"{(hour + 3) % 24:02}:00-{(hour + 4) % 24:02}:00"
        said = world.cluster.run("db1", "patch", "start", "--window", closed, "--command", "false")
        run = _run(world)
        expect((run["terms"]["window"], run["terms"]["command"], run["node"]) == (closed, "false", None) and
               mentions(said, closed, "false"), f"the run waits for its window: {run} {said}")
        _who_may(world)
        run = world.cluster.ask("db1", "patch", "abort")
        expect((run["state"], run["node"]) == ("aborted", None), f"no node was begun outside the window: {run}")

        _publish(world, 2, "echo the toy is broken; exit 1")
        world.cluster.run("db1", "patch", "start")
        expect(TOY in _failed(world, "patch-update-failed")["detail"], "it names the package")
        done = world.cluster.attempt("db1", "patch", "report")
        print(done.out)
        expect(done.rc == 1 and "1 -> 2 (half-configured)" in done.out and "holdfast patch resume" in done.out, done)
        wait_warning(world, "db1", "patch-failed", node="db3")
        wait_until(lambda: any(one["code"] == "patch-failed" for key in ("troubles", "untold")
                               for one in world.cluster.ask("db1", "alerts")[key]), RUN_S, "it is an alert")

        _publish(world, 3, HELD)
        world.in_node("db3", ["touch", f"{SHELF}/hold"])
        world.cluster.run("db1", "patch", "resume")
        _held(world, "db3")
        world.lab.power_off("db3")
        world.lab.power_on("db3")
        _failed(world, "patch-cut-off")

        server = "/usr/lib/postgresql/15/bin/postgres"
        world.in_node("db3", ["rm", f"{SHELF}/hold"])
        _publish(world, 4, f"mv {server} {server}.away")
        try:
            world.cluster.run("db1", "patch", "resume")
            expect("validate" in _failed(world, "patch-check-failed")["detail"], "validate finds it")
        finally:
            world.in_node("db3", ["mv", f"{server}.away", server], check=False)
        said = world.cluster.run("db1", "patch", "abort")
        expect(mentions(said, "holdfast resume db3") and not world.cluster.status("db1").get("patch"),
               f"the run is over, and db3 stays drained: {said}")
        wait_warning(world, "db1", "node-drained", "holdfast patch status", node="db3")
        wait_no_warning(world, "db1", "patch-failed")
        for node in ("db1", "db2"):
            version = world.in_node(node, ["dpkg-query", "--show", TOY]).out.split()[1]
            expect(version == "1", f"{node} was not touched: {version}")
