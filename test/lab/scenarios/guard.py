"""holdfast-guard under a real systemd, on a server beside a real cluster and its holdfast-web."""

import json
import os

from holdfast_lab import network
from support import REPOSITORY, database
from support.answers import has_line
from support.guard_host import SLEEPS, GuardHost
from support.tls import Authority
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
# Ends without its database, and is given up at once. The reload in `setup` allows it one more start.
WORKER = (f"ExecStart={database.BIN}/psql -X -h {ADDRESS} -U postgres -c 'SELECT pg_sleep(3000)'\nRestart=always\n"
          "Environment=PGCONNECT_TIMEOUT=2\nStandardError=null\n[Unit]\nStartLimitIntervalSec=1h\nStartLimitBurst=1")


def _wait_status(host, key, **fields):
    """Wait until a list in the guard's status has an entry with these fields."""
    def listed():
        status = json.loads(host.guard("status", "--json").stdout or "{}")
        return any(fields.items() <= one.items() for one in status.get(key, ()))
    wait_until(listed, SOON_S, f"the guard's {key} include {fields}")


def _set_up(world, host):
    """As the man page says."""
    token = api_token(world.node("db1"), "root", "--role", "view")
    host.put("guard.yaml", GUARD.replace("NODES", str([address(node.name) for node in world.lab.nodes])))
    host.start(worker=WORKER, inbox=SLEEPS)
    done = host.guard("setup", stdin=token)
    expect(done.returncode == 0, f"setup succeeds just after the first start of holdfast-web: {done}")
    host.put("nodes.pem", world.in_node("db1", "cat /etc/holdfast/ca.crt").out)     # This verifies the nodes too.
    done = host.guard("check", "--json")
    expect(done.returncode == 0 and not json.loads(done.stdout)["findings"], f"check is content: {done}")
    _wait_status(host, "instances", name="msgbox", serves=True, owner="db2")


def _console_warning(world):
    return next((one for one in world.cluster.status()["warnings"] if one["code"] == "tls-incomplete"), None)


def _certificates(world, host):
    """db2 has the self-signed certificate of 0.2.0, and db3 a company's that is renewed badly. The CA changes twice."""
    world.in_node("db2", "cd /var/lib/holdfast-web && openssl req -x509 -key key.pem -days 800 -subj /CN=db2 "
                         f"-addext subjectAltName=IP:{address('db2')} -out old.pem && chmod 644 old.pem && "
                         "cp -p old.pem new.pem && mv new.pem certificate.pem")
    company, node = Authority(world.folder), world.node("db3")
    company.install(world, "db3", [address("db3")], ("db3",))
    node.run("cd /etc/company && cat company.crt >>server.crt")
    node.put("certificate: /etc/company/server.crt\nkey: /etc/company/server.key\n", "/etc/holdfast/web.yaml", 0o644)
    node.run("systemctl restart holdfast-web")
    wait_until(lambda: node.run("ls /var/lib/holdfast-web/last-good.pem", check=False).rc == 0, SOON_S, "it is loaded")
    company.install(world, "db3", ["10.77.0.99"], ("db3",))
    node.run("cd /etc/company && cat company.crt >>server.crt")
    wait_until(lambda: address("db3") in (_console_warning(world) or {}).get("text", ""), SOON_S, "status warns")
    expect(_console_warning(world)["node"] == "db3", "the warning names the node")

    retired = host.read("nodes.pem")
    host.run("rm", "/mnt/nodes.pem")
    for _ in range(2):
        world.cluster.run("db1", "key", "renew")
    done = host.guard("setup", stdin=api_token(world.node("db1"), "root", "--role", "view"))
    expect(done.returncode == 0, f"setup verifies all nodes just after the renewal: {done}")
    expect(retired not in host.read("nodes.pem"), "the retired CA is not trusted")
    expect(world.in_node("db2", "cat /var/lib/holdfast-web/old.pem").out in host.read("nodes.pem"), "db2's is stored")
    issued = world.in_node("db1", "cat /var/lib/holdfast-web/certificate.pem").out

    company.install(world, "db3", [address("db3")], ("db3",))
    node.run("cd /etc/company && cat company.crt >>server.crt")
    wait_until(lambda: not _console_warning(world), SOON_S, "the warning ends")
    expect(host.guard("check").returncode == 0, "the guard trusts the renewed certificate")
    world.in_node("db1", "holdfast-web --renew 0")
    expect(world.in_node("db1", "cat /var/lib/holdfast-web/certificate.pem").out == issued, "nothing is issued again")
    node.run("rm /etc/holdfast/web.yaml")
    world.in_node("db2", "rm /var/lib/holdfast-web/certificate.pem")


def _works_again(world, host, old_pid):
    """Return the worker's new pid. Its start limit lets only the guard restart it."""
    wait_until(lambda: host.show("worker", "MainPID") not in ("0", old_pid), SOON_S, "the guard restarts the worker")
    wait_until(lambda: not host.frozen("inbox"), SOON_S, "the inbox is thawed")
    sleepers = "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep'"
    wait_until(lambda: database.sql(world.lab, ADDRESS, sleepers) != "0", SOON_S, "the worker works")
    return host.show("worker", "MainPID")


def _outages(world, host):
    pid = host.show("worker", "MainPID")
    world.cluster.run("db1", "offline", "msgbox")
    wait_until(lambda: host.frozen("inbox"), SOON_S, "the inbox is frozen")
    wait_until(lambda: host.show("worker", "ActiveState") == "failed", SOON_S, "systemd gives the worker up")
    world.cluster.run("db1", "online", "msgbox")
    pid = _works_again(world, host, pid)

    wait_until(lambda: {unit["state"] for unit in host.status()["units"]} == {"free"}, SOON_S, "nothing is owed")
    host.systemctl("stop", "holdfast-guard")        # a restart in place, which no guard sees
    before = world.cluster.instance("msgbox")
    world.in_node(before["owner"], "kill -QUIT $(head -1 /srv/msgbox/data/postmaster.pid)")
    wait_until(lambda: world.cluster.instance("msgbox")["attempt"] == 1, SOON_S, "it is restarted")
    expect(world.cluster.wait_online("msgbox")["generation"] == before["generation"], "in place")
    host.systemctl("start", "holdfast-guard")
    pid = _works_again(world, host, pid)

    world.lab.power_off(before["owner"])
    _wait_status(host, "nodes", name=f"{address(before['owner'])}:5412", trusted=False)
    owner = world.cluster.wait_online("msgbox")["owner"]
    _wait_status(host, "instances", name="msgbox", phase="online", owner=owner)
    _works_again(world, host, pid)
    done = host.guard("status")
    expect(done.returncode == 0 and has_line(done.stdout, "msgbox", owner), f"it tells: {done}")
    world.lab.power_on(before["owner"])
    world.cluster.wait_members(3)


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
        _certificates(world, host)
    finally:
        print(host.read("log"), flush=True)
        host.end()
        for node in world.lab.nodes:
            if node.state()["power"] != "on":
                world.lab.power_on(node.name)
        stop_web(world.lab)
