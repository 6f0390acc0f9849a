"""Holdfast's units, control groups and resource limits on systemd nodes."""

from concurrent.futures import ThreadPoolExecutor

from support.answers import findings, history_end, records, wait_record
from support.systemd_world import DELEGATED, SLOW_S
from support.world import expect, wait_until

from . import mariadb

CLUSTER = "systemd"
SERVICE = """  {name}:
    engine: {{type: service, unit: {name}.service}}
    owners: {{preferred: [db2, db3]}}
    health: {{timeout: 5s}}
"""
# systemd answers no request while a generator runs.
SLOW_RELOAD = """mkdir -p /run/systemd/system-generators; cd /run/systemd/system-generators
printf '#!/bin/sh\\nexec sleep 30\\n' >slow; chmod +x slow; systemctl daemon-reload; rm slow"""
# Runs as an OCF agent, which inherits the same system call filter as a database server.
TRACER = """#!/usr/bin/python3 -IS
import ctypes, os, sys
if sys.argv[1] == "meta-data":
    print("<parameters></parameters>")
elif sys.argv[1] == "start":
    with open("/run/traced", "w") as result:
        print(ctypes.CDLL(None).ptrace(0, 0, 0, 0), file=result)    # PTRACE_TRACEME
elif sys.argv[1] == "monitor":
    sys.exit(0 if os.path.exists("/run/traced") else 7)
"""


def test_systemd_readiness_and_priorities(world):
    world.allow_slow_restarts()
    world.shell("db3", "systemctl restart holdfastd; holdfast status --json")
    lines = world.journal("db3", f"_PID={world.pid('db3', 'holdfastd')}")
    expect("6" in {line["PRIORITY"] for line in lines}, f"a normal start is logged at level info: {lines}")

    world.shell("db3", "systemctl stop holdfastd; mv /etc/holdfast/node /root")
    started = world.in_node("db3", "systemctl start holdfastd", check=False)
    world.shell("db3", "mv /root/node /etc/holdfast; systemctl restart holdfastd")
    expect(started.rc != 0, "systemctl reports a failed start")
    errors = [line["MESSAGE"] for line in world.journal("db3", "-t holdfastd -p err")]
    expect(any("/etc/holdfast/node" in error for error in errors), f"the cause is logged as an error: {errors}")


def test_systemd_corosync_drop_in(world):
    pid = world.pid("db3", "corosync")
    expect(world.shell("db3", f"cat /proc/{pid}/oom_score_adj") == "-900", "the OOM killer avoids Corosync")
    world.shell("db3", f"kill -KILL {pid}")
    wait_until(lambda: world.pid("db3", "corosync") not in (0, pid), SLOW_S, "systemd restarts Corosync")
    world.cluster.wait_members(3)


def test_systemd_delegated_cgroup(world):
    world.allow_slow_restarts()
    pid = world.cluster.postmaster("msgbox")
    expect(world.cgroup("db1", pid) == f"{DELEGATED}/msgbox", "the server runs in the delegated subtree")
    expect(world.show("db1", "holdfast.slice", "ActiveState") == "active", "systemd knows that the slice is in use")
    with world.rows("msgbox"):
        for command in ("set-property --runtime holdfast.slice MemoryMax=900M", "daemon-reexec", "restart holdfastd",
                        "restart holdfast-instances", "kill --kill-who=main --signal=KILL holdfast-instances"):
            world.shell("db1", f"systemctl {command}")
            wait_until(lambda: world.show("db1", "holdfast-instances", "SubState") == "running", 60,
                       f"the delegated unit runs after {command}")
            world.wait_measured("db1", "msgbox")
            expect(world.cluster.postmaster("msgbox") == pid, f"the server survives {command}")
    world.shell("db1", f"test -e /sys/fs/cgroup{DELEGATED}/msgbox/memory.current; systemctl revert holdfast.slice")


def test_systemd_slow_reload(world):
    """db2 runs a service, and db3 must find out that a new service does not run there."""
    world.on_all("cd /etc/systemd/system; "
                 "printf '[Service]\\nExecStart=/bin/sleep infinity\\n' | tee old.service new.service")
    with_old = world.yaml + SERVICE.format(name="old")
    world.cluster.apply(with_old)
    world.cluster.wait_online("old", "db2")
    since, pid, boots = history_end(world), world.pid("db2", "old"), world.node("db3").boots()
    with ThreadPoolExecutor() as pool:
        reloads = [pool.submit(world.shell, node, SLOW_RELOAD) for node in ("db2", "db3")]
        for node in ("db2", "db3"):
            wait_until(lambda n=node: world.shell(n, "pgrep -fx 'sleep 30' || true"), SLOW_S, f"{node} reloads")
        world.cluster.apply(with_old + SERVICE.format(name="new"))
        for reload in reloads:
            reload.result()
    world.cluster.wait_online("new", "db2")
    expect(world.pid("db2", "old") == pid and world.node("db3").boots() == boots, "nothing was restarted")
    failures = [one for one in records(world, "db1", since) if one["kind"] in ("restart", "exclude")]
    expect(not failures, f"the reload does not count as a failure: {failures}")
    for name in ("old", "new"):
        world.cluster.run("db1", "offline", name)


def test_systemd_allows_ptrace(world):
    world.on_all("mkdir -p /usr/lib/ocf/resource.d/lab")
    for node in world.lab.nodes:
        node.put(TRACER, "/usr/lib/ocf/resource.d/lab/tracer", 0o755)
    world.cluster.apply(world.yaml + "  tracer: {engine: {type: ocf, agent: lab/tracer}, health: {timeout: 30s}}\n")
    owner = world.cluster.wait_online("tracer")["owner"]
    expect(world.shell(owner, "cat /run/traced") == "0", "a server can use ptrace to write a crash dump")
    world.cluster.run("db1", "offline", "tracer")


def test_systemd_mariadb_limits(world):
    world.cluster.run("db1", "offline", "main")
    mariadb.prepare(world, world.lab.device(2))
    world.cluster.apply(mariadb.stated(world, world.lab.device(2)))
    world.cluster.wait_online(mariadb.INSTANCE, "db2", SLOW_S)
    limits = world.shell("db2", f"prlimit --pid {mariadb.engine(world, 'db2')} --nofile --memlock --noheadings -o SOFT")
    expect(limits.split() == [world.show("db2", "mariadb", "LimitNOFILESoft"), "unlimited"],
           f"the server has the limits of mariadb.service: {limits}")
    with mariadb.rows(world):
        world.cluster.run("db1", "move", mariadb.INSTANCE, "db3")
    world.cluster.run("db1", "offline", mariadb.INSTANCE)


def test_systemd_logout_of_the_database_user(world):
    """logind deletes the shared memory of a user with a UID above 999 when that user logs out."""
    world.mixed = True      # the UID stays changed
    for name in ("main", "msgbox"):
        world.cluster.run("db1", "offline", name)
    world.on_all("usermod --uid 2000 postgres; rm -rf /run/holdfast/msgbox")
    world.shell("db1", f"mount {world.lab.device(1)} /mnt; chown -R postgres /mnt/data; umount /mnt")
    # Nodes expect the previous UID until the start. Once they notice the change, the start needs confirmation.
    world.cluster.run("db1", "online", "msgbox", "--yes")
    owner = world.cluster.wait_online("msgbox")["owner"]
    expect(findings(world, "db2", "identity.remove-ipc", "fail"), "validate reports the risk")
    since = history_end(world)
    with world.rows("msgbox"):
        world.shell(owner, "systemd-run --wait --uid=postgres --property=PAMName=login true")
        wait_record(world, "db2", since, None, kind="restart", instance="msgbox")
        world.cluster.wait_online("msgbox")
