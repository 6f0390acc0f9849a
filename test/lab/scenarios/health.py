"""What counts as a failure of an instance that runs, and of a node; and what is none."""

import contextlib
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

from support.answers import mentions, wait_no_warning, wait_warning
from support.world import INSTANCES, expect, wait_until, wall_ms

from . import phrases

CLUSTER = "quick"
# One must overload a node's only processor. The other injects an ext4 error through /sys.
ON_KERNELS = ("busy_engine_is_left_alone", "read_only_file_system")
ALONE = ("busy_engine_is_left_alone",)   # what they measure depends on who else runs; see test/lab/run
TIMEOUT_S = 3
BUSY_S = 20
SOON_S = 60
FAILURE = "    failure: {failovers: unlimited, restarts: unlimited}\n"
# Not the room that Holdfast kept back, and gives to the next engine.
FILL = "kill -0 {engine} && cd /srv/msgbox && {{ fallocate -l 2G big; dd if=/dev/zero bs=4k >>big.rest; sync -f .; }}"
MAX_CONNECTIONS = 12


def _apply(world, level, more="", beside=""):
    health = f"    health: {{level: {level}, timeout: {TIMEOUT_S}s{more}}}\n"
    world.cluster.apply(world.yaml.replace(FAILURE, FAILURE + health + beside, 1))


def _last(world, name, code):
    """The index of the latest record with this reason; the history keeps only so many."""
    node = world.cluster.any_member()
    records = world.cluster.ask(node, "history", "--instance", name)["records"]
    return max((r["index"] for r in records if r["reason"] and r["reason"]["code"] == code), default=0)


def _wait_history(world, name, code, after):
    wait_until(lambda: _last(world, name, code) > after, SOON_S, f"{name}: {code} in history")


def _wait_new_engine(world, before):
    """Until it takes statements: its first file is there earlier."""
    def look():
        try:
            return world.cluster.postmaster("msgbox") != before and bool(world.sql("msgbox", "SELECT 1"))
        except (subprocess.CalledProcessError, ValueError, RuntimeError):
            return False  # its file is not there yet, or half written, or it starts up
    wait_until(look, SOON_S, "a new engine")


def test_hung_postmaster(world):
    """It accepts and does not answer, while the sessions it has go on: dead all the same."""
    _apply(world, 3)
    seen = _last(world, "msgbox", "engine-silent")
    with world.rows("msgbox"):
        before = world.cluster.postmaster("msgbox")
        world.in_node("db1", ["kill", "-STOP", str(before)])
        _wait_history(world, "msgbox", "engine-silent", seen)
        world.cluster.wait_online("msgbox", "db1", SOON_S)
        _wait_new_engine(world, before)


def _crash_and_hold(world):
    """A process of the server is killed; the one that then recovers is stopped, and returned."""
    world.sql("msgbox", "CHECKPOINT")
    world.sql("msgbox", "CREATE TABLE crash AS SELECT generate_series(1, 1000000)")
    children = f"-P {world.cluster.postmaster('msgbox')}"
    done = world.in_node("db1", f"pkill -KILL {children} -f ': walwriter'; "
                                f"until pkill -STOP {children} -f ': startup'; do :; done; "
                                f"pgrep {children} -f ': startup'", timeout=SOON_S)
    return int(done.out)


@contextlib.contextmanager
def _creeping(world, pid):
    """The stopped process runs in short spells meanwhile, and stands still afterwards."""
    enough = f"/run/enough.{pid}"
    spells = f"until [ -e {enough} ]; do kill -CONT {pid}; sleep 0.004; kill -STOP {pid}; sleep 0.25; done; rm {enough}"
    with ThreadPoolExecutor(1) as beside:
        running = beside.submit(world.in_node, "db1", spells, timeout=2 * SOON_S)
        try:
            yield
        finally:
            world.in_node("db1", ["touch", enough])
        running.result()


def test_assumption_16_recovery_in_place(world):
    """After a crash of one of its processes: left alone while it advances, ended when it stands still."""
    _apply(world, 3, beside="    recovery: {within: unlimited}\n")      # a target would leave too little to replay
    before, seen = world.cluster.postmaster("msgbox"), _last(world, "msgbox", "engine-silent")
    startup = _crash_and_hold(world)
    try:
        with _creeping(world, startup):     # also during the looks, which may take longer than the timeout
            since = wall_ms()
            wait_until(lambda: wall_ms() > since + 3 * TIMEOUT_S * 1000, SOON_S, "three timeouts have passed")
            wait_warning(world, "db3", "engine-recovers", instance="msgbox", node="db1")
            why = world.cluster.ask("db3", "why", "msgbox")
            expect(_last(world, "msgbox", "engine-silent") == seen and world.cluster.postmaster("msgbox") == before,
                   "three timeouts later it is still left alone")
        expect(mentions(why["condition"], "msgbox", "db1"), f"why reports the recovery: {why}")
        _wait_history(world, "msgbox", "engine-silent", seen)
    finally:
        world.in_node("db1", ["kill", "-CONT", str(startup)], check=False)
        _wait_new_engine(world, before)
        world.sql("msgbox", "DROP TABLE crash")
    wait_no_warning(world, "db3", "engine-recovers")


def test_busy_engine_is_left_alone(world):
    """As much load as the node takes, for many times the timeout: slow is not dead."""
    _apply(world, 4)
    before = world.cluster.postmaster("msgbox")
    address = INSTANCES["msgbox"]["address"]
    bench = ["/usr/lib/postgresql/15/bin/pgbench", "-h", address, "-U", "postgres", "-n"]
    for arguments in (["-i", "-s", "2", "postgres"], ["-c", "24", "-j", "2", "-T", str(BUSY_S), "postgres"]):
        with world.lab.client_popen(bench + arguments, stdout=subprocess.PIPE,
                                    stderr=subprocess.STDOUT, text=True) as run:
            out, _ = run.communicate(timeout=180)
            expect(run.returncode == 0, f"pgbench ends well: {out[-300:]}")
    expect(world.cluster.postmaster("msgbox") == before, "the engine was left alone")
    expect(world.cluster.owner("msgbox") == "db1", "and where it was")


def test_full_disk(world):
    """It is started anew once, and then left to serve what it can; it goes nowhere."""
    _apply(world, 3)
    seen, first = _last(world, "msgbox", "disk-full"), world.cluster.postmaster("msgbox")

    def noticed():
        """Again and again: a test write that was under way, or a checkpoint, gives room back."""
        if _last(world, "msgbox", "disk-full") > seen:
            return True
        world.in_node("db1", FILL.format(engine=first), check=False, timeout=120)
        return False

    def critical(code, first_command="true"):
        world.in_node("db1", f"{first_command}; " + FILL.format(engine=engine), check=False, timeout=120)
        status = world.cluster.status("db3")
        return status["health"]["severity"] == "critical" and any(one["code"] == code for one in status["warnings"])

    try:
        wait_until(noticed, SOON_S, "msgbox: disk-full in history")
        world.cluster.wait_online("msgbox", "db1", SOON_S)
        engine = world.cluster.postmaster("msgbox")
        # A new connection may want a file of its own (pg_internal.init), and is refused then.
        expect(world.serves("db1", "msgbox"), "it is left to serve what it can")
        world.in_node("db1", "rm -f /srv/msgbox/big*; sync -f /srv/msgbox")
        world.sql("msgbox", "SELECT 1")
        wait_until(lambda: critical("commits-blocked"), SOON_S, "a full disk makes the health verdict critical")
        wait_until(lambda: critical("connections-fail", "rm -f /srv/msgbox/data/global/pg_internal.init"), SOON_S,
                   "refused connections are reported")
        time.sleep(2 * TIMEOUT_S)       # A failure would cause a restart within this time.
        expect(world.cluster.postmaster("msgbox") == engine, "it is not started anew again")
    finally:
        world.in_node("db1", "rm -f /srv/msgbox/big*; sync -f /srv/msgbox")
    for code in ("connections-fail", "commits-blocked"):
        wait_no_warning(world, "db3", code)
    with world.rows("msgbox"):
        expect(world.cluster.owner("msgbox") == "db1", "it stayed")


def test_read_only_file_system(world):
    """An error makes ext4 read-only: that is of this node, so it moves at once.

    Who writes first is told EIO, whoever comes after him EROFS.
    """
    _apply(world, 3)
    world.in_node("db1", "mount -o remount,errors=remount-ro /srv/msgbox && "
                         "disk=$(awk '$2 == \"/srv/msgbox\" {print $1}' /proc/mounts) && "
                         "echo 1 > /sys/fs/ext4/$(basename $(readlink -f $disk))/trigger_fs_error")
    world.cluster.wait_online("msgbox", "db3", SOON_S)
    why = world.cluster.why("msgbox")
    expect(why["because"]["code"] in ("read-only", "disk-lost"), f"it says why: {why['because']}")
    world.wait_gone("db1", "msgbox", SOON_S)


def test_exhausted_connections(world):
    """At level 3 that is nothing; at level 4 the instance is started anew."""
    def holder():
        return world.lab.client_popen(
            ["psql", "-h", INSTANCES["msgbox"]["address"], "-U", "postgres", "-c", "SELECT pg_sleep(3600)"],
            stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

    def all_taken():
        """One is turned away when it comes together with the looks at a server that has just started."""
        holders[:] = [one if one.poll() is None else holder() for one in holders]
        taken = "SELECT count(*) FROM pg_stat_activity WHERE query = 'SELECT pg_sleep(3600)'"
        with contextlib.suppress(RuntimeError):
            return int(world.sql("msgbox", taken)) == len(holders)
        return False

    world.sql("msgbox", f"ALTER SYSTEM SET max_connections = {MAX_CONNECTIONS}")
    _apply(world, 3)
    _new_engine(world)
    holders = [holder() for _ in range(MAX_CONNECTIONS - 3)]
    try:
        wait_until(all_taken, SOON_S, "the connections are taken")
        seen = _last(world, "msgbox", "exhausted")
        engine = world.cluster.postmaster("msgbox")
        _apply(world, 4)
        _wait_history(world, "msgbox", "exhausted", seen)
        world.cluster.wait_online("msgbox", "db1", SOON_S)
        _wait_new_engine(world, engine)
    finally:
        for one in holders:
            one.kill()
            one.wait()
        world.sql("msgbox", "ALTER SYSTEM RESET max_connections")
        _new_engine(world)


def _new_engine(world):
    before = world.cluster.postmaster("msgbox")
    world.in_node("db1", ["kill", "-9", str(before)])
    world.cluster.wait_online("msgbox", "db1", SOON_S)
    _wait_new_engine(world, before)


def test_checks_of_the_file(world):
    """A query that gives the wrong answer counts at level 5 only."""
    checks = ', checks: [{name: stuck, query: "SELECT count(*) FROM stuck", expect: "0"}]'
    world.sql("msgbox", "DROP TABLE IF EXISTS stuck; CREATE TABLE stuck ()")
    _apply(world, 5, checks)
    engine = world.cluster.postmaster("msgbox")
    seen = _last(world, "msgbox", "check-failed")
    world.sql("msgbox", "INSERT INTO stuck DEFAULT VALUES")
    _wait_history(world, "msgbox", "check-failed", seen)
    _apply(world, 4, checks)
    world.cluster.wait_online("msgbox", None, SOON_S)
    _wait_new_engine(world, engine)
    world.sql("msgbox", "DROP TABLE stuck")


def test_quarantine(world):
    """A node that is lost three times carries nothing until it is resumed."""
    world.cluster.apply(world.yaml.replace("quarantine: {failures: 0}", "quarantine: {failures: 3}"))
    for node in world.cluster.status()["nodes"]:  # what earlier scenarios did to it
        if node["quarantined"]:
            world.cluster.run("db1", "resume", node["name"])
    for count in range(3):
        expect(not _node(world, "db3")["quarantined"], f"db3 is in service after {count} losses")
        world.lab.power_off("db3")
        world.cluster.wait_members(2)
        world.lab.power_on("db3")
        world.cluster.wait_members(3)
        if _node(world, "db3")["quarantined"]:
            break
    wait_until(lambda: _node(world, "db3")["quarantined"], SOON_S, "db3 is quarantined")
    world.lab.power_off("db1")
    world.cluster.wait_phase("msgbox", "online", "db2", SOON_S)
    world.lab.power_on("db1")
    world.cluster.wait_members(3)
    world.cluster.run("db1", "resume", "db3")
    expect(not _node(world, "db3")["quarantined"], "db3 is back in service")
    world.cluster.run("db1", "move", "msgbox", "db3")
    world.cluster.wait_online("msgbox", "db3", SOON_S)


def _node(world, name):
    status = wait_until(world.cluster.status, SOON_S, "a member that answers")
    return next(n for n in status["nodes"] if n["name"] == name)


def test_public_link_down(world):
    """The owner's cable is pulled: the instance goes to a node that has the public network."""
    with world.rows("msgbox") as clients:
        since = wall_ms()
        world.lab.cut("db1", "public", how="link")
        world.cluster.wait_online("msgbox", "db3", SOON_S)
        clients["msgbox"].wait_outage(since)
        why = world.cluster.why("msgbox")
        expect(why["because"]["code"] == "network-lost", f"it says why: {why['because']}")
        expect(world.cluster.owner("main") == "db2", "main stayed")
        world.lab.heal("db1", "public")
        world.cluster.wait_members(3)


def test_public_network_silent(world):
    """A link, and nobody on it answers: the same. When that is so on all nodes, nothing moves."""
    def logged(node):
        return world.in_node(node, ["grep", "-acF", phrases.NETWORK_SILENT, "/var/log/holdfastd.log"], check=False).out

    before = {name: logged(name) for name in ("db1", "db2", "db3")}
    for name in before:
        world.lab.cut(name, "public")
    for name in before:
        wait_until(lambda n=name: logged(n) != before[n], SOON_S, f"{name} notices")
    for name, home in (("msgbox", "db1"), ("main", "db2")):
        expect(world.cluster.owner(name) == home, f"{name} stayed on {home}")
    world.lab.heal("db3", "public")
    world.lab.heal("db2", "public")
    world.cluster.wait_online("msgbox", "db3", SOON_S)
    world.lab.heal("db1", "public")
    world.cluster.wait_members(3)
    with world.rows("msgbox"):
        expect(world.cluster.owner("main") == "db2", "main stayed")


KNOWN = "od -An -v -tu2 -w18 -j6 /run/holdfast/.clients/msgbox"  # a line each, its port last
WAITING = "SELECT client_port FROM pg_stat_activity WHERE query = 'SELECT pg_sleep(3600)'"


def _known(world, node):
    """Ports of the clients that this node would tell of a takeover."""
    return [line.split()[-1] for line in world.in_node(node, KNOWN, check=False).out.splitlines()]


def test_waiting_client_is_told(world):
    """A client that waits for an answer at the power cut has its reset with the takeover."""
    waits = world.lab.client_popen(
        ["psql", "-h", INSTANCES["msgbox"]["address"], "-U", "postgres", "-c",
         "SELECT pg_sleep(3600)"], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    try:
        port = wait_until(lambda: world.sql("msgbox", WAITING), SOON_S, "the client waits for an answer")
        for node in ("db2", "db3"):
            wait_until(lambda n=node: port in _known(world, n), SOON_S, f"{node} knows of the client")
        since = wall_ms()
        world.lab.power_off("db1")
        out, _ = waits.communicate(timeout=SOON_S)
        told = wall_ms()
        expect(waits.returncode != 0, f"psql fails: {out}")
        expect("server closed the connection" in out or "reset by peer" in out,
               f"it was told, and did not time out: {out}")
        world.cluster.wait_online("msgbox", "db3", SOON_S)
        why = world.cluster.why("msgbox")
        print(f"  told {told - since} ms after the cut; phases: {why.get('phases')}", flush=True)
    finally:
        waits.kill()
        waits.wait()
    world.lab.power_on("db1")
    world.cluster.wait_members(3)
