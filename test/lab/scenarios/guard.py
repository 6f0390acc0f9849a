"""holdfast-guard under a real systemd, on a server beside a real cluster and its holdfast-web."""

import os

from holdfast_lab import network
from support import REPOSITORY, database
from support.guard_host import SLEEPS, GuardHost
from support.web import address, api_token, start_web, stop_web
from support.world import expect, wait_until

CLUSTER = "native"
SOON_S = 90
ADDRESS = "10.77.0.101"
YAML = f"""instances:
  msgbox:
    engine: {{type: postgresql, version: 15, data: /srv/msgbox/data}}
    disks: [{{device: DEVICE, mount: /srv/msgbox, type: ext4}}]
    address: {ADDRESS}
    owners: {{preferred: [db2, db3]}}
"""
GUARD = """cluster: demo
nodes: NODES
certificates: /mnt/nodes.pem
token_file: /mnt/token
spread: 200ms
units:
  worker: {needs: msgbox, rule: recycle}
  inbox: {needs: msgbox, rule: pause, after: worker}
"""
# Ends without its database, and is given up at once.
WORKER = (f"ExecStart={database.BIN}/psql -X -h {ADDRESS} -U postgres -c 'SELECT pg_sleep(3000)'\nRestart=always\n"
          "StandardError=null\n[Unit]\nStartLimitIntervalSec=1h\nStartLimitBurst=1")


def _set_up(world, host):
    """As the man page says."""
    host.put("nodes.pem", "".join(node.run(["cat", "/var/lib/holdfast-web/certificate.pem"]).out
                                  for node in world.lab.nodes))
    host.put("token", api_token(world.node("db1"), "root", "--role", "view") + "\n", 0o600)
    host.put("guard.yaml", GUARD.replace("NODES", str([address(node.name) for node in world.lab.nodes])))
    host.start(worker=WORKER, inbox=SLEEPS)
    done = host.guard("check")
    expect(done.returncode == 0 and "warning" not in done.stdout, f"check is content: {done}")
    host.systemctl("start", "holdfast-guard")
    host.said("instance msgbox: serves on db2")


def _works_again(world, host, times):
    host.said("worker.service: recycled", times)
    wait_until(lambda: not host.frozen("inbox"), SOON_S, "the inbox is thawed")
    sleepers = "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep'"
    wait_until(lambda: database.sql(world.lab, ADDRESS, sleepers) != "0", SOON_S, "the worker works")


def _outages(world, host):
    world.cluster.run("db1", "offline", "msgbox")
    wait_until(lambda: host.frozen("inbox"), SOON_S, "the inbox is frozen")
    wait_until(lambda: host.show("worker", "ActiveState") == "failed", SOON_S, "systemd gives the worker up")
    world.cluster.run("db1", "online", "msgbox")
    _works_again(world, host, 1)

    wait_until(lambda: {unit["state"] for unit in host.status()["units"]} == {"free"}, SOON_S, "nothing is owed")
    host.systemctl("stop", "holdfast-guard")        # a restart in place, which no guard sees
    before = world.cluster.instance("msgbox")
    world.in_node(before["owner"], "kill -QUIT $(head -1 /srv/msgbox/data/postmaster.pid)")
    wait_until(lambda: world.cluster.instance("msgbox")["attempt"] == 1, SOON_S, "it is restarted")
    expect(world.cluster.wait_online("msgbox")["generation"] == before["generation"], "in place")
    host.systemctl("start", "holdfast-guard")
    _works_again(world, host, 2)

    world.lab.power_off(before["owner"])
    host.said(f"node {address(before['owner'])}:5412: not trusted: it does not answer")
    _works_again(world, host, 3)
    done = host.guard("status")
    expect(done.returncode == 0 and f"online on {world.cluster.owner('msgbox')}" in done.stdout, f"it tells: {done}")


def test_guard_follows_the_cluster(world):
    device = world.lab.device(1)
    database.prepare(world.node("db2"), device, "/srv/msgbox")
    world.cluster.apply(world.yaml + YAML.replace("DEVICE", device))
    start_web(world.lab)
    world.cluster.wait_online("msgbox", "db2", SOON_S)
    build = os.environ.get("HOLDFAST_BUILD", REPOSITORY / "build")
    host = GuardHost(f"{build}/src/guard/holdfast-guard", network.client_argv(world.lab.name, []))
    try:
        _set_up(world, host)
        _outages(world, host)
    finally:
        print(host.read("log"), flush=True)
        host.end()
        for node in world.lab.nodes:
            if node.state()["power"] != "on":
                world.lab.power_on(node.name)
        stop_web(world.lab)
