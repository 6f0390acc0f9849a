"""PgBouncer holds the clients while a database moves, is never left paused, and does not lengthen a takeover."""

import json
import subprocess
from contextlib import contextmanager

from support import database
from support.answers import expect_refusal, mentions, wait_warning
from support.pooler import ENVIRONMENT, PASSFILE, PASSWORD, Load, PooledClient, Pooler, put_password, stated
from support.world import expect, wait_until

CLUSTER = "native"
ADDRESS, DATA = "10.77.0.131", "/srv/shop/data"
TO_SHOP = f"host={ADDRESS} dbname=postgres"
ODD, ODDER = "Shop-EU.1", 'a "b"; c'
WAIT_S = 90
DRY_RUN = "patch --dry-run --command true"      # without a command apt reads all lists of this machine
FAILING_RUN = "patch start --command false"
INSTANCE = """instances:
  shop:
    engine: {{type: postgresql, version: 15, data: /srv/shop/data}}
    disks: [{{device: {device}, mount: /srv/shop, type: ext4}}]
    address: 10.77.0.131
    owners: {{preferred: [db1, db2, db3]}}
    failback: {failback}
    failure: {{failovers: unlimited, restarts: unlimited}}
"""


def _state(world, poolers, failback="never", more=""):
    world.cluster.apply(world.yaml + (stated(poolers, more) if poolers else "") +
                        INSTANCE.format(device=world.lab.device(5), failback=failback), "db3", "--yes")


def _serve(world, poolers, **how):
    database.prepare(world.lab["db1"], world.lab.device(5), "/srv/shop")
    put_password(world.lab)
    _state(world, poolers, **how)
    world.cluster.wait_phase("shop", "online", "db1", WAIT_S, node="db3")       # which gets the commands


def _other(world):
    return "db2" if world.cluster.instance("shop", "db3")["owner"] == "db1" else "db1"


def _move(world, *options):
    return world.cluster.run("db3", "move", "shop", _other(world), *options)


def _wait_report(world, count, planned=True, name="shop", node="db3"):
    """Wait until `why` reports that so many poolers were paused and resumed, or (unplanned) made to reconnect."""
    def reported():
        report = world.cluster.ask(node, "why", name).get("poolers")
        return (report and report["count"] == count and ("longest_wait_ms" in report) == planned and
                (report["resumed"] or not planned) and report)
    return wait_until(reported, WAIT_S, f"why {name} on {node} reports {count} poolers")


def _warnings(world, code):
    return [w for w in world.cluster.status("db3")["warnings"] if w["code"] == code]


def _resumed(pooler):
    wait_until(lambda: not pooler.paused(), WAIT_S, f"{pooler.label} is resumed")


@contextmanager
def _client(pooler, name, statements):
    """One that has said this, and stays."""
    client = pooler.lab.client_popen([*pooler.psql(name), "-q", "-t"], env=ENVIRONMENT, text=True,
                                     stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
    try:
        client.stdin.write(statements + " SELECT pg_backend_pid();\n")
        client.stdin.flush()
        yield client.stdout.readline().strip()
    finally:
        client.kill()
        client.communicate()


def test_poolers_hold_every_planned_move(world):
    cluster = world.cluster
    with (Pooler(world.lab, 6432, {ODD: TO_SHOP, "elsewhere": f"host={ADDRESS} port=5433"}) as one,
          Pooler(world.lab, 6433, {"*": TO_SHOP}).encrypted() as two):
        _serve(world, [one, two], failback="immediate")
        with Load(one, ODD) as first, Load(two, ODDER) as second:
            said = cluster.run("db3", "drain", "db1", "--yes")
            wait_until(lambda: (report := _wait_report(world, 2, node="db1"))["longest_wait_ms"] and
                       mentions(said, report["text"]) and mentions(cluster.run("db1", "why", "shop"), report["text"]),
                       WAIT_S, f"the command and why on another node show the same longest wait: {said}")
            cluster.run("db3", "resume", "db1")
            cluster.wait_online("shop", "db1")
            first.wait_work()
            world.in_node("db1", ["systemctl", "stop", "holdfastd"], timeout=WAIT_S)        # no command asks first
            cluster.wait_online("shop", "db2")
            first.wait_work()
            world.in_node("db1", ["systemctl", "start", "holdfastd"])                       # nor for this failback
            cluster.wait_online("shop", "db1", WAIT_S)
            first.wait_work()
            _state(world, [one, two])
            _move(world)
            _wait_report(world, 2)
            first.wait_work()
            second.wait_work()
        expect(not first.errors + second.errors, f"no client got an error: {first.errors + second.errors}")
        rows = int(one.ask(ODD, "SELECT count(*) FROM pooled")[0]["count"])
        expect(rows == first.acknowledged + second.acknowledged, "each acknowledged row is there once")
        expect("PAUSE 'elsewhere'" not in one.log(), "what leads elsewhere is left alone")
        for node in world.lab.nodes:
            found = node.run(["grep", "-rlF", PASSWORD[:6], "/var/log", "/var/lib/holdfast"], check=False).out
            expect(not found, f"the password is in no log and no state: {found}")

        _state(world, [])
        one.admin("SET server_login_retry = '0.1'")         # even so
        with Load(one, ODD) as bare:
            for _ in range(5):
                if "server_login_retry)" not in one.log():
                    _move(world)
        expect(bare.errors, "without `poolers` the same load gets errors")


def test_poolers_resume_what_nobody_uses(world):
    """What `*` has made is not listed while it has no client and no server, as after its pause."""
    with Pooler(world.lab, 6432, {"*": TO_SHOP}) as one:
        _serve(world, [one])
        for name in ("idle", "by_hand"):
            one.ask(name, "SELECT 1")
        one.admin("PAUSE by_hand")
        for _ in range(2):
            _move(world)
            _wait_report(world, 1)
            wait_until(lambda: "idle" not in [row["name"] for row in one.admin("SHOW DATABASES")], WAIT_S,
                       "it is not listed")
        expect(one.log().count("PAUSE 'idle'") == 2 == one.log().count("RESUME 'idle'"), "it was held, and let go")
        one.ask("idle", "SELECT 1")
        expect("RESUME 'by_hand'" not in one.log(), "a pause of one's own stays")


def _forbidden(world, command, finding, *data):
    request = {"verb": "patch", "dry_run": True} if command == DRY_RUN else None
    if command == FAILING_RUN:
        request = {"verb": "patch-start", "commands": "false"}
    error = expect_refusal(world, "db3", command, "pooler", *data, "--anyway", request=request)
    expect(error.get("finding") == finding, f"holdfast {command} is refused for {finding}: {error}")


def _refused(world, verb, finding, *data):
    before = world.cluster.instance("shop", "db3")
    _forbidden(world, "move shop" if verb == "move" else f"drain {before['owner']} --yes", finding, *data)
    after = world.cluster.instance("shop", "db3")
    expect((after["generation"], after["since_ms"]) == (before["generation"], before["since_ms"]), "nothing stops")


def test_poolers_are_paused_for_a_restart(world):
    with Pooler(world.lab, 6432, {"shop": TO_SHOP}) as one:
        _serve(world, [one])
        with Load(one, "shop") as load:
            world.cluster.run("db3", "restart", "shop")
            _wait_report(world, 1)
            load.wait_work()
        expect(not load.errors, f"no client got an error: {load.errors}")
        with _client(one, "shop", "BEGIN;"):
            error = json.loads(world.cluster.attempt("db3", "restart", "shop", "--json").out)["error"]
            expect(error["finding"] == "long-transaction", f"an open transaction prevents the restart: {error}")
            world.cluster.run("db3", "restart", "shop", "--anyway")
        _resumed(one)
        expect(world.cluster.instance("shop", "db3")["attempt"] == 2, "the refused command restarted nothing")


def _patch_report(world, node="db3"):
    """Empty while the node's daemon does not answer."""
    return json.loads(world.cluster.attempt(node, "patch", "report", "--json").out or "{}")


def _wait_patch_failure(world):
    wait_until(lambda: {"state": "failed", "node": "db1"}.items() <= _patch_report(world).items(), 4 * WAIT_S,
               "the patch run fails on db1")


def _reports_failed_login(world, node):
    return any(one["instance"] == "shop" and one["count"] == 0 and finding["code"] == "login" and
               mentions(world.cluster.attempt(node, "patch", "report").out, finding["text"])
               for one in _patch_report(world, node).get("poolers", ()) for finding in one["findings"])


def _patch_run(world):
    """db1 alone has an outdated password, which no look has met yet; and its update fails."""
    cluster = world.cluster
    cluster.run("db3", *DRY_RUN.split())
    begun = cluster.ask("db3", "patch").get("begun_ms")       # an earlier scenario's, if any
    put_password(world.lab, "wrong", ["db1"])
    for command in (DRY_RUN, FAILING_RUN):
        _forbidden(world, command, "login", "db1", PASSFILE)
    expect(cluster.ask("db3", "patch").get("begun_ms") == begun, "nothing was begun")
    cluster.run("db3", *DRY_RUN.split(), "--anyway")
    try:
        cluster.run("db3", "patch", "start", "--anyway", "--reboot", "never", "--command", "[ $HOLDFAST_NODE != db1 ]")
        _wait_patch_failure(world)
        _forbidden(world, "patch resume", "login", PASSFILE)
        pid = world.pid("db1", "holdfastd")
        world.in_node("db1", ["systemctl", "restart", "holdfastd"], timeout=WAIT_S)
        wait_until(lambda: world.pid("db1", "holdfastd") not in (0, pid), WAIT_S, "a new daemon")
        for node in ("db3", "db1"):
            wait_until(lambda: _reports_failed_login(world, node), WAIT_S,
                       f"the report on {node} says who was not held")
        put_password(world.lab)
        cluster.run("db3", "patch", "resume")
        _wait_patch_failure(world)
    finally:
        said = cluster.attempt("db3", "patch", "abort").out
    print(said)
    expect("holdfast move shop db1" in said, f"abort names the way home: {said}")
    cluster.run("db3", "resume", "db1")
    cluster.run("db3", "move", "shop", "db1")
    expect("holdfast move" not in cluster.run("db3", "patch"), "and no longer when it is there")


def test_poolers_that_cannot_be_paused_refuse_a_move(world):
    databases = {"shop": TO_SHOP, "reports": f"{TO_SHOP} pool_mode=session"}
    with (Pooler(world.lab, 6432, databases, "query_wait_timeout = 20") as one,
          Pooler(world.lab, 6433, {"shop": TO_SHOP}) as two):
        _serve(world, [two])
        _patch_run(world)
        _state(world, [one, two])
        _forbidden(world, DRY_RUN, "session", one.label, "reports")
        with _client(one, "reports", ""):
            _refused(world, "drain", "session", one.label, "reports", "pool_mode = transaction")
        with _client(one, "shop", "BEGIN;") as process:
            _refused(world, "move", "long-transaction", one.label, "postgres", f"pg_terminate_backend({process})")
        _resumed(one)
        _resumed(two)
        two.admin("SET min_pool_size = 2")
        two.admin("SET admin_users = 'other, holdfast'")
        _refused(world, "move", "min-pool-size", two.label, "min_pool_size")
        two.admin("SET min_pool_size = 0")

        put_password(world.lab, "wrong", ["db1"])
        _refused(world, "move", "login", PASSFILE)
        said = world.cluster.attempt("db3", "validate", "--only", "pooler-pause").out
        expect(mentions(said, PASSFILE, "reports", "query_wait_timeout"), said)
        put_password(world.lab)
        _state(world, [one], more=", sslmode: require")
        _refused(world, "move", "login", "sslmode")
        _state(world, [one, two])

        two.admin("SET stats_users = holdfast")
        two.admin("SET admin_users = other")
        _refused(world, "move", "rights", two.label, "admin_users")
        two.stop()
        _refused(world, "move", "unreachable", two.label)
        _state(world, [two, one])
        wait_warning(world, "db3", "pooler", two.label, finding="unreachable")

        one.admin("PAUSE reports")
        with Load(one, "shop") as load:
            said = _move(world, "--anyway")
            load.wait_work()
        found = {(finding["pooler"], finding["code"]) for finding in _wait_report(world, 1)["findings"]}
        expect((two.label, "unreachable") in found and two.label in said, f"who was left out: {found} {said}")
        expect(not load.errors, f"the other pooler's clients are held all the same: {load.errors}")
        expect((one.label, "by-hand") in found and "reports" in said, f"a pause by hand is told of: {said}")
        expect(one.paused() == {"reports"}, "and stays")


@contextmanager
def _caught(world, pooler):
    """A move that has paused, and whose stop goes on only afterwards. Yields the node that it leaves."""
    # Clients are let through before the state says that it is online.
    owner, to = world.cluster.wait_phase("shop", "online", deadline_s=WAIT_S, node="db3")["owner"], _other(world)
    writer = database.sql(world.lab, ADDRESS, "SELECT pid FROM pg_stat_activity WHERE backend_type = 'walwriter'")
    world.in_node(owner, ["kill", "-STOP", writer])
    command = world.in_node("db3", f"holdfast move shop {to} >/dev/null 2>&1 </dev/null & echo $!").out.strip()
    world.cluster.wait_phase("shop", "stopping", node="db3")
    expect(pooler.paused() == {"shop"}, "the clients are held")
    world.in_node("db3", ["kill", "-KILL", command])
    yield owner
    if owner in world.cluster.members():
        world.in_node(owner, ["kill", "-CONT", writer], check=False)


def _arrives(world, left):
    wait_until(lambda: (now := world.cluster.instance("shop", "db3"))["phase"] == "online" and now["owner"] != left,
               WAIT_S, f"shop has left {left}")


def test_poolers_never_stay_paused(world):
    with Pooler(world.lab, 6432, {"shop": TO_SHOP}) as pooler:
        _serve(world, [pooler])
        with Load(pooler, "shop") as load:
            with _caught(world, pooler) as owner:           # the daemon that paused dies
                pid = world.pid(owner, "holdfastd")
                world.in_node(owner, ["kill", "-KILL", str(pid)])
                wait_until(lambda: world.pid(owner, "holdfastd") not in (0, pid), WAIT_S, "a new daemon")
            _resumed(pooler)
            load.wait_work()

            with _caught(world, pooler) as owner:           # the new owner's RESUME is refused: another node's is not
                put_password(world.lab, "wrong", [_other(world)])
            _arrives(world, owner)
            _resumed(pooler)
            put_password(world.lab)

            with _caught(world, pooler) as owner:           # every RESUME is lost
                pooler.freeze(True)
            wait_until(lambda: _warnings(world, "pooler-paused"), WAIT_S, "status warns")
            pooler.freeze(False)
            _resumed(pooler)
            wait_until(lambda: not _warnings(world, "pooler-paused"), WAIT_S, "and warns no longer")

            with _caught(world, pooler) as owner:           # it cannot start there, and goes on or back
                target = _other(world)
                world.in_node(target, "rmdir /srv/shop; touch /srv/shop")
            _resumed(pooler)
            expect(world.cluster.wait_online("shop")["owner"] != target, "the move has failed")
            world.in_node(target, "rm /srv/shop")
            load.wait_work()
        expect(not load.errors, f"no client got an error: {load.errors}")
        world.cluster.run("db3", "online", "shop")
        if world.cluster.owner("shop") == "db3":
            wait_until(lambda: world.cluster.attempt("db3", "move", "shop", owner).rc == 0, WAIT_S, "it moves back")
        wait_until(lambda: not world.cluster.instance("shop").get("could_not"), WAIT_S, "every node could run it")

        with _caught(world, pooler) as owner:               # the pooler is restarted
            pooler.stop()
            pooler.start()
        _arrives(world, owner)
        wait_until(lambda: pooler.attempt("shop", "SELECT 1").returncode == 0, WAIT_S, "it leads to the new owner")

        with _caught(world, pooler) as owner:               # the node that paused dies
            world.lab.power_off(owner)
        _resumed(pooler)
        pooler.admin("PAUSE shop")
        world.lab.power_on(owner)
        wait_until(lambda: world.in_node(owner, "test -z \"$(ls /var/lib/holdfast/paused)\"", check=False).rc == 0,
                   WAIT_S, "it learns that its pause is over")
        expect(pooler.paused() == {"shop"}, "and does not end one that was made by hand meanwhile")
        pooler.admin("RESUME shop")


def test_poolers_are_resumed_when_nobody_serves(world):
    with Pooler(world.lab, 6432, {"shop": TO_SHOP}) as pooler:
        _serve(world, [pooler])
        with _caught(world, pooler) as owner:
            world.in_node(owner, f"echo 'shared_buffers = nonsense' >> {DATA}/postgresql.conf")
        _resumed(pooler)
        expect(world.cluster.instance("shop")["phase"] != "online", "it starts nowhere")


def _served_after(pooler, client, fault):
    told = pooler.log().count("RECONNECT 'shop'")
    fault()
    wait_until(lambda: pooler.log().count("RECONNECT 'shop'") > told, WAIT_S, "the pooler is told")
    client.wait_rows(20, 30)                        # less than its own delay


def test_poolers_do_not_lengthen_a_takeover(world):
    with (Pooler(world.lab, 6432, {"shop": TO_SHOP}, "server_login_retry = 2.5\nlog_disconnections = 1") as pooler,
          Pooler(world.lab, 6433, {"shop": TO_SHOP}) as hanging):
        hanging.freeze(True)
        _serve(world, [hanging, pooler])
        _wait_report(world, 1, planned=False)       # the start has shortened the retry delay
        wait_until(lambda: pooler.setting("server_login_retry") == "2.5", WAIT_S, "and given back")
        pooler.admin("SET server_login_retry = 45")
        client = PooledClient(pooler, "shop", world.folder)
        try:
            client.wait_rows(20)
            for _ in range(10):                     # a quick restart may fall between two of its rows
                if "connect failed" not in pooler.log():
                    _served_after(pooler, client,
                                  lambda: world.in_node("db1", f"kill -KILL $(head -1 {DATA}/postmaster.pid)"))
            expect("connect failed" in pooler.log(), "a login has failed, so that there was a delay to end")
            _served_after(pooler, client, lambda: world.lab.power_off("db1"))
        finally:
            rows = client.finish()
        expect(not rows["lost"] and not rows["doubled"], f"no row is lost or doubled: {rows}")
        _wait_report(world, 1, planned=False)


COPY = """    copies: {{required: 1}}
  shop-copy:
    engine: {{type: postgresql, data: /srv/shop-copy/data, follows: shop}}
    disks: [{{device: {device}, mount: /srv/shop-copy}}]
    address: 10.77.0.132
    owners: {{preferred: [db2]}}
"""


def test_poolers_hold_a_planned_promotion(world):
    def safe(name):
        wait_until(lambda: (now := world.cluster.instance(name, "db3")) and now["phase"] == "online" and
                   (now["copy"] or {}).get("safe"), WAIT_S, f"{name} is a safe copy")

    with Pooler(world.lab, 6432, {"shop": TO_SHOP}) as pooler:
        _serve(world, [pooler])
        world.in_node("db1", f"echo 'host replication all 10.77.0.0/24 trust' >> {DATA}/pg_hba.conf")
        database.sql(world.lab, ADDRESS, "SELECT pg_reload_conf()")
        world.in_node("db1", ["mkfs.ext4", "-q", "-F", world.lab.device(6)])
        shop = INSTANCE.format(device=world.lab.device(5), failback="never") + COPY.format(device=world.lab.device(6))
        world.cluster.apply(world.yaml + stated([pooler]) + shop, "db3", "--yes")
        with Load(pooler, "shop") as load:
            for name in ("shop-copy", "shop"):
                safe(name)
                world.cluster.run("db3", "promote", name)
                _wait_report(world, 1, name=name)
                load.wait_work()
            safe("shop-copy")
        expect(not load.errors, f"no client got an error: {load.errors}")

        put_password(world.lab, "wrong")
        _forbidden(world, "promote shop-copy", "login", "db1", PASSFILE)
        world.cluster.run("db3", "promote", "shop-copy", "--anyway")
        safe("shop")
        sited = shop.replace("{required: 1}", "{required: 1, site: 10.77.0.139}")
        world.cluster.apply(world.yaml + stated([pooler]) + sited, "db3", "--yes")
        expect_refusal(world, "db3", "demote shop", "site-behind", "--anyway")
        as_site = f"{database.BIN}/pg_receivewal -h {ADDRESS} -U postgres --slot holdfast_site"
        world.in_node("db3", f"{as_site} --create-slot --if-not-exists && "
                             f"setsid -f {as_site} --no-loop -D $(mktemp -d) >/dev/null 2>&1")
        wait_until(lambda: world.cluster.attempt("db3", "demote", "shop", "--dry-run").rc == 0, WAIT_S, "it follows")
        _forbidden(world, "demote shop", "login", "shop-copy", "db2", PASSFILE)
        put_password(world.lab)
        world.cluster.run("db3", "demote", "shop", "--no-wait")
        wait_until(lambda: world.cluster.instance("shop-copy")["copy"]["role"] != "primary", WAIT_S, "it is demoted")
        _resumed(pooler)
