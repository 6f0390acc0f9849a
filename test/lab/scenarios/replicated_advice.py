"""What `status` promises and advises while a replicated instance has a fault."""

from contextlib import contextmanager

from scenarios import replicated_mariadb
from support import faults
from support.replicated import DATA, DEADLINE_S, Replicated
from support.world import expect, wait_until

CLUSTER = "replicated"


def _warnings(orders, code):
    return [one for one in orders.cluster.status()["warnings"] if one["code"] == code]


def _wait_unreachable(orders, node):
    wait_until(lambda: any(f"orders@{node}" in one["text"] for one in _warnings(orders, "replica-unreachable")),
               DEADLINE_S, "the replica is reported as unreachable")


@contextmanager
def _wrong_certificate(orders, node, reload, protocol, port):
    """The server keeps a certificate that it has loaded, although the file is right again."""
    pem = f"/run/holdfast/orders@{node}/tls.pem"
    served = f"openssl s_client -starttls {protocol} -connect {node}:{port} </dev/null 2>&1 | grep -q stranger"
    orders.world.in_node(node, "openssl req -x509 -nodes -subj /CN=stranger -keyout - >/tmp/bad.pem; "
                               f"cp {pem} /tmp/good.pem; until {served}; do cat /tmp/bad.pem >{pem}; {reload}; done; "
                               f"cat /tmp/good.pem >{pem}")
    wait_until(lambda: any("certificate" in one.get("detail", "") for one in _warnings(orders, "replica-unreachable")),
               DEADLINE_S, "the warning has the cause")
    yield
    orders.world.in_node(node, reload)
    wait_until(lambda: not _warnings(orders, "replica-unreachable"), DEADLINE_S, "the warning ends")


def test_next_primary_with_a_blocked_port(world):
    """Commits wait for both replicas, so either one may win."""
    orders = Replicated(world, more="    replicas: {preferred: 2, commit: all}\n").begin()
    primary, blocked = orders.wait_healthy(), orders.cluster.instance("orders")["next"]
    with faults.filtered(world.lab, blocked, "tcp dport 5432 drop"):
        _wait_unreachable(orders, blocked)
        wait_until(lambda: orders.cluster.instance("orders")["next"] != blocked, DEADLINE_S, "the target changes")
        for options in (["--dry-run"], []):
            refused = orders.cluster.attempt(primary, "move", "orders", blocked, "--json", *options)
            expect("replica-unreachable" in refused.out, f"move {options} to that replica is refused: {refused.out}")
        orders.kill(primary)
        expect(orders.wait_healthy(1, but=primary) != blocked, "the other replica is elected")
    orders.wait_healthy()
    wait_until(lambda: not _warnings(orders, "replica-unreachable"), DEADLINE_S, "the warning ends")


def test_blocked_replica_has_the_most_log(world):
    """Under quorum commit it must be elected, and the other replica is not to blame."""
    orders = Replicated(world).begin()
    primary = orders.wait_healthy()
    blocked, other = sorted(set(orders.members()) - {primary})

    def blames_the_primary():
        warnings = orders.cluster.status(other)["warnings"]
        expect("holdfast offline" not in str(warnings), f"no replica is to be given up: {warnings}")
        return any(one["code"] == "commits-blocked" for one in warnings)
    with faults.port_blocked(world.lab, blocked, 5432):
        _wait_unreachable(orders, blocked)
        expect(not orders.cluster.instance("orders")["can_fail_over"], "status promises no failover")
        expect(orders.cluster.instance("orders")["recovery_ms"] is None, "nor does it estimate the outage")
        with faults.filtered(world.lab, other, "tcp sport 5432 drop"):
            orders.sql("CREATE TABLE latest ()")
            world.lab.power_off(primary)
        wait_until(blames_the_primary, DEADLINE_S, "status names the primary's port")
    orders.wait_healthy(1, but=primary)
    world.lab.power_on(primary)


def test_only_replica_with_a_blocked_port_mariadb(world):
    orders = replicated_mariadb.begin(world)
    replica, = set(orders.members()) - {orders.wait_healthy()}
    with faults.filtered(world.lab, replica, "tcp dport 3306 drop"):
        _wait_unreachable(orders, replica)
        expect(orders.cluster.attempt("db1", "plan").rc == 8, "plan promises no failover")
    wait_until(lambda: not _warnings(orders, "replica-unreachable"), DEADLINE_S, "the warning ends")
    flush = f"mariadb --no-defaults --socket=/run/holdfast/orders@{replica}/mariadb.sock -e 'FLUSH LOCAL SSL'"
    with _wrong_certificate(orders, replica, flush, "mysql", 3306):
        expect(not orders.cluster.instance("orders")["can_fail_over"], "status promises no failover")


def test_next_primary_with_a_wrong_certificate(world):
    orders = Replicated(world, more="    tls: required\n").begin()
    node = orders.cluster.instance("orders")["next"]
    with _wrong_certificate(orders, node, f"kill -HUP $(head -1 {DATA}/postmaster.pid)", "postgres", 5432):
        wait_until(lambda: orders.cluster.instance("orders")["next"] != node, DEADLINE_S, "the target changes")


def test_promoted_primary_becomes_read_only(world):
    orders = Replicated(world).begin()
    orders.run("move", "orders")
    orders.wait_healthy()
    orders.sql("ALTER SYSTEM SET default_transaction_read_only = on")
    orders.sql("SELECT pg_reload_conf()")
    wait_until(lambda: _warnings(orders, "commits-blocked"), DEADLINE_S, "status reports the blocked commits")
    expect("default_transaction_read_only" in orders.run("why", "orders"), "why names the cause")


def test_dry_run_agrees_with_the_command(world):
    orders = Replicated(world).begin()
    primary = orders.wait_healthy()
    target = orders.cluster.instance("orders")["next"]
    orders.run("maintenance", "on", "orders")
    for options in (["--dry-run"], ["--yes"]):
        refused = orders.cluster.attempt(primary, "promote", f"orders@{target}", "--json", *options)
        expect("in-maintenance" in refused.out, f"promote {options} is refused: {refused.out}")
    orders.run("maintenance", "off", "orders")


def test_hint_states_a_refusal(world):
    orders = Replicated(world).begin()
    primary = orders.wait_healthy()
    stopped, lost = sorted(set(orders.members()) - {primary})
    orders.run("offline", f"orders@{stopped}", "--yes")

    def hint():
        return orders.cluster.attempt(primary, "why", f"orders@{stopped}").out
    expect("holdfast online" in hint() and "would refuse" not in hint(), f"the command is accepted: {hint()}")
    for node in (stopped, lost):
        world.in_node(node, "systemctl stop holdfastd")
    wait_until(lambda: "would refuse" in hint(), DEADLINE_S, "the hint says that a majority is missing")
    world.in_node(stopped, "systemctl start holdfastd")
    wait_until(lambda: "would refuse" not in hint(), DEADLINE_S, "the command is accepted again")
    orders.run("online", f"orders@{stopped}")
    world.in_node(lost, "systemctl start holdfastd")
    orders.wait_healthy()


def test_advice_while_the_last_replica_is_copied(world):
    orders = Replicated(world).begin()
    lost, last = sorted(set(orders.members()) - {orders.wait_healthy()})
    world.lab.power_off(lost)
    orders.wait_healthy(1)

    def shows_progress():
        warnings = _warnings(orders, "commits-wait")
        expect(not any("command" in one for one in warnings), f"no command stops the copy: {warnings}")
        return any("MiB" in one["hint"] for one in warnings)
    with faults.filtered(world.lab, last, "tcp sport 5432 limit rate over 1 mbytes/second drop"):
        orders.run("recopy", f"orders@{last}", "--yes", "--no-wait")
        wait_until(shows_progress, DEADLINE_S, "the advice is to wait, with the progress")
    orders.wait_healthy(1)
    world.lab.power_on(lost)


def test_start_with_a_full_state_disk(world):
    """One file system has the logs and the cluster state. It fills while the node runs, and again while it is down."""
    orders = Replicated(world).begin()
    node = max(set(orders.members()) - {orders.wait_healthy()})
    stop, start = "systemctl stop holdfastd; systemctl stop corosync", "systemctl start corosync holdfastd"
    each, fill = "for d in /var/log /var/lib/holdfast /var/lib/corosync; do", "cat /dev/zero >>/mnt/filler"
    world.in_node(node, f"{stop}; mount -t tmpfs -o size=128M tmpfs /mnt; "
                        f"{each} cp -a --parents $d /mnt; mount --bind /mnt$d $d; done; {start}", timeout=DEADLINE_S)
    orders.wait_healthy()
    world.in_node(node, f"{fill}; {stop}; {fill}; {start}", timeout=DEADLINE_S)
    orders.wait_healthy(deadline_s=40)
    wait_until(lambda: any(one.get("node") == node and "free of 128 MiB" in one["text"]
                           for one in orders.cluster.status()["warnings"]), 40, "status names the full disk")
    world.in_node(node, f"rm /mnt/filler; {stop}; {each} umount -l $d; rm -rf $d; cp -a /mnt$d $d; done; "
                        f"umount -l /mnt; {start}", timeout=DEADLINE_S)
    orders.wait_healthy()
