"""What clients, guards and removed nodes can do after a cluster is rebuilt from an encrypted bucket."""

import json
import subprocess
from pathlib import Path

from support import web
from support.bucket import ADDRESS, CREDENTIALS, EXPORT_OPTIONS, KEY, URL, Bucket
from support.life_cycle import COMMAND_S, NODE, NODE_STATE, LifeCycle
from support.marks import SERVED_S, Instance, Shipped
from support.replicated import DATA
from support.routed import LOCAL, routed
from support.tls import Secured
from support.world import expect, wait_until

CLUSTER = "replicated"
NODES = ("db1", "db2", "db3")
PAGER, PAGED = "/usr/sbin/page-dba", "/var/tmp/paged"
EXPOSED = "backup-key-exposed"
PROMPT_S = 25       # less than the delay after a failed save


def _saved(world):
    return world.in_node("db1", f"holdfast export {EXPORT_OPTIONS}", check=False).out


def _authority(bucket, key):
    """The saved record, or None if this key does not open it."""
    (bucket.directory / "key").write_text(key)
    done = subprocess.run(["age", "-d", "-i", bucket.directory / "key"], capture_output=True, check=False,
                          input=bucket.rclone("cat", bucket.remote("authority.age")))
    return json.loads(done.stdout) if done.returncode == 0 else None


def _wait_authority(world, bucket, key, what):
    def current():
        ca = world.in_node("db1", "cat /etc/holdfast/ca.crt").out.strip()
        saved = (_authority(bucket, key) or {}).get("authority", "")
        return saved.partition("END PRIVATE KEY-----\n")[2].startswith(ca)
    wait_until(current, PROMPT_S, what)


def _wait_trusted(orders, node):
    argv = ["curl", "-s", "--noproxy", "*", "--cacert", orders.ca, f"https://{web.address(node)}:{web.PORT}/liveness"]
    wait_until(lambda: orders.lab.client_run(argv, capture_output=True).returncode == 0, SERVED_S,
               f"the first CA certificate verifies the console on {node}")


def _token_status(world, token):
    return web.fetch(world.lab, "db1", "/api/v1/status", token).status


def _paged(world):
    return "".join(world.in_node(node, f"cat {PAGED}/*", check=False).out for node in NODES)


def _lose(world, life):
    life.holdfast("restore", "--to", "latest", "--into", "/srv/spare/x", "--dry-run")       # Archives the log.
    for node in world.lab.nodes:
        node.run("systemctl stop holdfast-web")
    for node in world.lab.nodes:
        node.run(f"rm -rf {NODE_STATE} /etc/holdfast/ca.crt /var/lib/holdfast-web/* "
                 f"{PAGED}/* && sync -f /var/lib/holdfast /etc", check=True)
    for node in world.lab.nodes:
        world.lab.power_off(node.name)
    for node in world.lab.nodes:
        world.lab.power_on(node.name)
        node.run(f"rm -rf {DATA} {DATA}.*", check=True)


def _rebuild(world, life, orders, guard):
    world.form_cluster()
    expect(world.in_node("db1", "cat /etc/corosync/holdfast-chain.pem", check=False).rc, "nothing is inherited yet")
    life.follow("restore.md", "Get the saved configuration",
                more={"s3://backups/holdfast": URL, "https://s3.example.com:9000": f"http://{ADDRESS}"})
    world.in_node(NODE, "holdfast apply cluster.yaml --yes", timeout=COMMAND_S)
    report, = life.holdfast("restore", "--to", "latest", "--in-place", "--yes")["instances"]
    expect(report["trust_inherited"] and [one["code"] for one in report["warnings"]] == ["backup-pending"], str(report))
    orders.wait_served()
    for node in NODES:
        _wait_trusted(orders, node)
    orders.wait_verification("full")
    wait_until(lambda: guard.guard("status").returncode == 0, SERVED_S, "the guard accepts the rebuilt cluster")
    orders.run("move", "orders")
    primary = web.address(orders.wait_healthy())
    wait_until(lambda: orders.ask("SELECT host(inet_server_addr())", host=LOCAL).stdout.strip() == primary, SERVED_S,
               "the guard follows a switchover, and the client verifies through it")
    expect(orders.ask("SELECT v FROM t").stdout.strip() == "kept", "the row is restored")
    warnings = wait_until(lambda: [one for one in world.cluster.status()["warnings"] if "--take-over" in one["text"]],
                          SERVED_S, "status names the next step")
    expect(all(one.get("expected") for one in warnings), f"the wait for the takeover is expected: {warnings}")
    report, = life.holdfast("backup", "--take-over", "--yes")["instances"]
    expect(report["trust_inherited"] and not report["warnings"], f"the takeover reports the trust: {report}")
    life.wait_healthy()
    paged = _paged(world)
    print(f"  alerts during the rebuild: {paged or 'none'}", flush=True)
    expect("--take-over" not in paged and "shipping-fails" not in paged, "no alert reports the wait")


def _remove(world, orders, bucket):
    if orders.wait_healthy() == "db3":
        orders.run("move", "orders", "db1")
    world.cluster.run("db1", "offline", "orders@db3", "--yes")
    preview = world.cluster.run("db1", "node", "remove", "db3", "--dry-run")
    foreseen = world.cluster.ask("db1", "node", "remove", "db3", "--dry-run")["secrets"]
    secrets = world.cluster.ask("db1", "node", "remove", "db3", "--yes")["secrets"]
    places = [one["where"] for one in secrets]
    expect(places == [KEY, CREDENTIALS, "/etc/corosync/authkey", "/etc/holdfast/web.yaml", DATA],
           f"it names the secrets: {secrets}")
    expect(foreseen == secrets and all(place in preview for place in places), f"so does the dry run: {preview}")
    wait_until(lambda: "db1" in (text := _saved(world)) and "db3" not in text, PROMPT_S, "the removal is saved")
    wait_until(lambda: "db1, db2" in orders.warnings().get(EXPOSED, ""), SERVED_S, "status warns about the backup key")

    before = _authority(bucket, bucket.key)["authority"]
    world.cluster.run("db1", "key", "renew", timeout=COMMAND_S)
    wait_until(lambda: _authority(bucket, bucket.key)["outdated"], PROMPT_S, "the renewal is noted")
    expect(_authority(bucket, bucket.key)["authority"] == before, "the removed node cannot read the new authority")
    for node in ("db1", "db2"):
        world.in_node(node, f"touch {KEY}; systemctl restart holdfastd", timeout=SERVED_S)
        orders.wait_healthy()
    wait_until(lambda: "db1, db2" in orders.warnings().get(EXPOSED, ""), SERVED_S, "the warning survives restarts")
    wait_until(lambda: EXPOSED in _paged(world), SERVED_S, "an alert reports it")


def _join(world, orders):
    world.in_node("db3", "systemctl stop holdfast-web; rm -f /var/lib/holdfast-web/*.pem /etc/corosync/*.pem "
                         f"/var/lib/holdfast/exposed-keys.json; touch {KEY}")
    world.cluster.run("db3", "join", "--node", "db3", "--public", web.address("db3"), "--force",
                      stdin=world.cluster.run("db1", "node", "add", "db3"))
    world.cluster.wait_members(3)
    world.in_node("db3", "systemctl start holdfast-web", timeout=SERVED_S)
    _wait_trusted(orders, "db3")
    orders.wait_served()
    wait_until(lambda: "db1, db2, db3" in orders.warnings().get(EXPOSED, ""), SERVED_S, "the new node has it too")


def _rotate(world, orders, bucket):
    new = subprocess.run(["age-keygen"], capture_output=True, text=True, check=True).stdout
    world.lab["db1"].put(bucket.key + new, KEY, 0o600)
    wait_until(lambda: orders.warnings().get(EXPOSED, "").endswith("on db2, db3"), SERVED_S, "it names the others")
    for node in ("db2", "db3"):
        world.lab[node].put(bucket.key + new, KEY, 0o600)
    wait_until(lambda: EXPOSED not in orders.warnings(), SERVED_S, "the warning clears")
    _wait_authority(world, bucket, new, "the new key protects the new authority")
    expect(not _authority(bucket, bucket.key), "the old key does not open it")


def test_bucket_rebuild_keeps_clients_and_guards(world):
    for node in world.lab.nodes:
        node.put(f"#!/bin/sh\ncat > $(mktemp -p {PAGED})\n", PAGER, 0o755)
        node.run(f"install -d -m 777 {PAGED}", check=True)
    with Bucket(world) as bucket:
        orders = Secured(world, "postgresql")
        life = LifeCycle(world, Shipped(world), Instance("orders", "postgresql", 1, ""))
        life.shipped.instances = (life.instance,)
        orders.create("backup: folder", f"{bucket.shipping()}alerts: {{command: {PAGER}}}\n")
        orders.ask("INSERT INTO t VALUES ('kept')").check_returncode()
        life.wait_healthy()
        world.cluster.run("db1", "key", "renew", timeout=COMMAND_S)
        wait_until(lambda: world.in_node("db1", "cat /etc/holdfast/ca.crt").out != Path(orders.ca).read_text(),
                   SERVED_S, "the authority changes")
        _wait_authority(world, bucket, bucket.key, "the renewed authority is saved")
        with routed(world.lab) as guard:
            admin, revoked = (web.api_token(world.lab["db1"]) for _ in range(2))
            expect(web.fetch(world.lab, "db1", "/api/v1/logout", revoked, {"token": revoked}).status == 200,
                   "a token is revoked")
            wait_until(lambda: _authority(bucket, bucket.key)["revoked"], PROMPT_S, "the logout is saved")
            _lose(world, life)
            _rebuild(world, life, orders, guard)
            expect((_token_status(world, admin), _token_status(world, revoked)) == (200, 401), "the logout holds")
            expect(web.fetch(world.lab, "db1", "/api/v1/drain", admin, {"node": "db2"}).status == 403,
                   "an inherited token can only view")
            _wait_authority(world, bucket, bucket.key, "the rebuilt cluster saves its own authority")
            _remove(world, orders, bucket)
            expect(_token_status(world, admin) == 401, "the key renewal has revoked the inherited token")
            _join(world, orders)
            _rotate(world, orders, bucket)
