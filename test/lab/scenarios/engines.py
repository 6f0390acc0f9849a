"""Instances that are no database: a systemd unit, an OCF agent. They have no disk, so nothing but a
fence, or time, lets another node take them over."""

from support.answers import expect_refusal, has_line, mentions
from support.world import PATIENT, expect, wait_until

CLUSTER = "quick"
ADDRESS = "10.77.0.103"
PORT = 8123
SOON_S = 60
FENCED_S = 120             # a node without power has had its watchdog's time
UNIT = "keyserver"
DEFINITION = f"exec /usr/bin/python3 -m http.server --bind {ADDRESS} --directory /usr/share/doc {PORT}\nrestart no\n"

UNIT_FILE = f"/etc/systemd/system/{UNIT}.service"

KEYS = f"""
  sso:                                 # a key server: first up, and not beside the busiest
    engine: {{type: service, unit: {UNIT}.service}}
    address: {ADDRESS}
    apart_from: [msgbox]
    start_first: true
    owners: {{preferred: [db2, db3]}}
    health: {{timeout: 10s}}
    failure: {{failovers: unlimited, restarts: unlimited}}
"""
AFTER = "    owners: {preferred: [db2, db3]}\n"

JOBS = """
  jobs:
    engine: {type: ocf, agent: heartbeat/anything, settings: {binfile: /usr/bin/sleep, cmdline_options: "100000"}}
    owners: {preferred: [db2, db3]}
    health: {timeout: 15s}
    failure: {failovers: unlimited, restarts: 1}
"""
NOTE = """
  note:
    engine: {type: ocf, agent: heartbeat/Dummy, settings: {state: /run/note.state}}
    owners: {preferred: [db2, db3]}
    health: {timeout: 15s}
    failure: {failovers: unlimited, restarts: unlimited}
"""
WORN = """
  worn:
    engine: {type: ocf, agent: heartbeat/worn, settings: {OCF_CHECK_LEVEL: 10}}
    owners: {preferred: [db2, db3]}
    health: {timeout: 3s}
    failure: {failovers: unlimited, restarts: unlimited}
"""
WORN_PATH = "/usr/lib/ocf/resource.d/heartbeat/worn"
WORN_AGENT = """#!/bin/sh
case $1 in
start) touch /run/worn.state;;
stop) rm -f /run/worn.state;;
meta-data) echo '<parameters></parameters>';;
monitor)
    [ -e /run/worn.state ] || exit 7
    [ -e /run/worn ] && [ "$OCF_CHECK_LEVEL" = 10 ] || exit 0
    echo asked | dd of=/run/worn oflag=append conv=nocreat,notrunc status=none
    echo 'ocf-exit-reason:one fan is left'
    exit 190;;
esac
"""


def _install(world):
    """For the nodes' own pid 1, and for whoever looks for units where systemd has them."""
    for node in world.lab.nodes:
        node.put(DEFINITION, f"/etc/lab/services/{UNIT}")
        node.put("[Service]\nExecStart=/usr/bin/python3 -m http.server\n", UNIT_FILE)


def _asks(world):
    """Does a client get an answer at the address?"""
    done = world.lab.client_run(
        ["/usr/bin/python3", "-c",
         f"import urllib.request as u; print(u.urlopen('http://{ADDRESS}:{PORT}/', timeout=3).status)"],
        capture_output=True, text=True, timeout=20)
    return done.stdout.strip() == "200"


def _served(world, deadline_s=SOON_S):
    wait_until(lambda: _asks(world), deadline_s, "the key server answers a client")


def _remove(world, *names):
    """What runs is stopped before it is taken out of the file."""
    for name in names:
        world.cluster.attempt("db1", "offline", name)
        world.cluster.wait_phase(name, "offline")


def _codes(world, name):
    records = world.cluster.ask(world.cluster.any_member(), "history", "--instance", name)["records"]
    return [r["reason"]["code"] for r in records if r["reason"]]


def _pid(world, node):
    return world.pid(node, UNIT)


def test_key_server(world):
    """Up before what needs it, kept apart, restarted, moved, and taken over when its node is gone."""
    yaml = world.yaml + KEYS
    yaml = yaml.replace(AFTER, AFTER + "    after: [sso]\n", 1)
    expect("after: [sso]" in yaml, "main waits for sso")
    _install(world)
    world.in_node("db3", ["rm", UNIT_FILE])
    world.node("db1").put(yaml, "/root/cluster.yaml")
    refused = world.cluster.attempt("db1", "apply", "/root/cluster.yaml")
    expect(refused.rc == 1 and has_line(refused.err, "db3", "sso", f"{UNIT}.service")
           and "db2:" not in refused.err, f"what a node lacks is named: {refused}")
    expect(world.cluster.instance("sso") is None, "and nothing was changed")
    _install(world)
    world.cluster.apply(yaml)
    world.cluster.wait_online("sso", "db2")
    _served(world)

    expect_refusal(world, "db1", "move sso db1", "kept-apart", "msgbox")

    first = _pid(world, "db2")
    world.in_node("db2", ["kill", "-9", str(first)])
    wait_until(lambda: _pid(world, "db2") not in (0, first), SOON_S, "it is started again in place")
    wait_until(lambda: "engine-exited" in _codes(world, "sso"), SOON_S, "history says why")
    world.cluster.wait_online("sso", "db2")
    _served(world)

    world.cluster.run("db1", "offline", "main")
    world.cluster.run("db1", "offline", "sso")
    world.cluster.wait_phase("sso", "offline")
    world.cluster.wait_phase("main", "offline")
    expect(not _asks(world) and _pid(world, "db2") == 0, "nothing of it is left")
    world.cluster.run("db1", "online", "main", "--no-wait")
    wait_until(lambda: world.cluster.instance("main")["reason"]["code"] == "waits-for", SOON_S,
               "main waits for sso")
    world.cluster.run("db1", "online", "sso")
    world.cluster.wait_online("main")

    world.cluster.run("db1", "move", "sso", "db3")
    world.cluster.wait_online("sso", "db3")
    _served(world)
    world.lab.power_off("db3")
    world.cluster.wait_online("sso", "db2", FENCED_S)
    _served(world)
    world.lab.power_on("db3")
    world.cluster.wait_members(3)
    _remove(world, "sso")


def test_daemon_adopts_a_service(world):
    """A new holdfastd finds the unit and the agent's server running, and leaves them alone."""
    _install(world)
    world.cluster.apply(world.yaml.replace("quarantine:", PATIENT + "quarantine:", 1) + KEYS + JOBS)
    world.cluster.wait_online("sso", "db2")
    world.cluster.wait_online("jobs", "db2")
    keys, sleeps = _pid(world, "db2"), _agents_server(world, "db2")
    world.in_node("db2", ["kill", "-9", str(world.pid("db2", "holdfastd"))])
    wait_until(lambda: _agents_server(world, "db2") and world.cluster.status("db2"), SOON_S,
               "holdfastd is back")
    world.cluster.wait_members(3)
    world.cluster.wait_online("sso", "db2")
    world.cluster.wait_online("jobs", "db2")
    expect((_pid(world, "db2"), _agents_server(world, "db2")) == (keys, sleeps), "the same processes")
    _remove(world, "sso", "jobs")


def _agents_server(world, node):
    """Process id of what the agent started, 0 = none."""
    done = world.in_node(node, ["pgrep", "-f", "^/usr/bin/sleep 100000"], check=False)
    return int(done.out.split()[0]) if done.out.split() else 0


def test_assumption_20_degraded_agent_is_left_alone(world):
    """Its monitor says 190: status and why tell, and nothing is restarted."""
    def warned():
        return [w["text"] for w in world.cluster.ask("db1", "status")["warnings"] if w["code"] == "engine-ailing"]

    def monitors():
        return len(world.in_node("db2", ["cat", "/run/worn"]).out.split())

    for node in world.lab.nodes:
        node.put(WORN_AGENT, WORN_PATH)
        world.in_node(node.name, ["chmod", "755", WORN_PATH])
    world.cluster.apply(world.yaml + WORN)
    world.cluster.wait_online("worn", "db2")
    world.in_node("db2", ["touch", "/run/worn"])
    wait_until(lambda: monitors() > 4, SOON_S, "it has said so for longer than the timeout")
    expect("engine-silent" not in _codes(world, "worn"), "that is no failure")
    text = wait_until(warned, SOON_S, "status warns")[0]
    expect(mentions(text, "190", "one fan is left"), text)
    expect("one fan is left" in " ".join(world.cluster.attempt("db1", "why", "worn").out.split()), "why tells")
    world.in_node("db2", ["rm", "/run/worn"])
    wait_until(lambda: not warned(), SOON_S, "the warning goes")
    _remove(world, "worn")


def test_ocf_agent(world):
    """Started, moved, restarted in place, and failed over when it does not start any more."""
    world.cluster.apply(world.yaml + JOBS + NOTE)
    for name in ("jobs", "note"):
        world.cluster.wait_online(name, "db2")

    first = _agents_server(world, "db2")
    expect(first, "the agent's server runs")
    world.in_node("db2", ["kill", "-9", str(first)])
    wait_until(lambda: _agents_server(world, "db2") not in (0, first), SOON_S, "it is started again")
    world.cluster.wait_online("jobs", "db2")

    world.in_node("db2", ["rm", "/run/note.state"])  # it has no process: only its agent can tell
    wait_until(lambda: "engine-exited" in _codes(world, "note"), SOON_S, "the agent said so")
    world.cluster.wait_online("note", "db2")

    world.cluster.run("db1", "move", "note", "db3")
    world.cluster.wait_online("note", "db3")
    expect(world.in_node("db2", ["test", "-e", "/run/note.state"], check=False).rc != 0,
           "nothing of it is left on db2")

    second = _agents_server(world, "db2")
    world.in_node("db2", ["kill", "-9", str(second)])  # the one restart in place is used up
    world.cluster.wait_online("jobs", "db3")
    expect(_agents_server(world, "db2") == 0 and _agents_server(world, "db3"), "it runs on db3 only")
    _remove(world, "jobs", "note")
