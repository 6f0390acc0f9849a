"""What `status` promises and advises while a replicated instance has a fault."""

from scenarios import replicated_mariadb
from support import faults
from support.replicated import DATA, DEADLINE_S, Replicated
from support.world import expect, wait_until

CLUSTER = "replicated"
ON_KERNELS = ("reboot_with_a_full_root_disk",)


def _warnings(orders, code):
    return [one for one in orders.cluster.status()["warnings"] if one["code"] == code]


def _wait_unreachable(orders, node):
    wait_until(lambda: any(f"orders@{node}" in one["text"] for one in _warnings(orders, "replica-unreachable")),
               DEADLINE_S, "the replica is reported as unreachable")


def test_next_primary_with_a_blocked_port(world):
    """Commits wait for both replicas, so either one may win."""
    orders = Replicated(world, more="    replicas: {preferred: 2, commit: all}\n").begin()
    primary, blocked = orders.wait_healthy(), orders.cluster.instance("orders")["next"]
    with faults.filtered(world.lab, blocked, "tcp dport 5432 drop"):
        _wait_unreachable(orders, blocked)
        wait_until(lambda: orders.cluster.instance("orders")["next"] != blocked, DEADLINE_S, "the target changes")
        orders.kill(primary)
        expect(orders.wait_healthy(1, but=primary) != blocked, "the other replica is elected")
    orders.wait_healthy()
    wait_until(lambda: not _warnings(orders, "replica-unreachable"), DEADLINE_S, "the warning ends")


def test_only_replica_with_a_blocked_port_mariadb(world):
    orders = replicated_mariadb.begin(world)
    replica, = set(orders.members()) - {orders.wait_healthy()}
    with faults.filtered(world.lab, replica, "tcp dport 3306 drop"):
        _wait_unreachable(orders, replica)
        expect(orders.cluster.attempt("db1", "plan").rc == 8, "plan promises no failover")
    wait_until(lambda: not _warnings(orders, "replica-unreachable"), DEADLINE_S, "the warning ends")
    replicated_mariadb._sql(world, replica, "SET sql_log_bin = 0; UPDATE mysql.global_priv "
                            "SET priv = JSON_SET(priv, '$.account_locked', true) WHERE user = 'holdfast_replication'; "
                            "FLUSH PRIVILEGES")
    wait_until(lambda: any("locked" in one.get("detail", "") for one in _warnings(orders, "replica-unreachable")),
               DEADLINE_S, "a refused login is reported with its cause")


def test_next_primary_with_a_wrong_certificate(world):
    """The server keeps a certificate that it has loaded, although the file is right again."""
    orders = Replicated(world, more="    tls: required\n").begin()
    node = orders.cluster.instance("orders")["next"]
    pem, reload = f"/run/holdfast/orders@{node}/tls.pem", f"kill -HUP $(head -1 {DATA}/postmaster.pid)"
    served = "openssl s_client -starttls postgres -connect $(hostname):5432 </dev/null 2>&1 | grep -q stranger"
    world.in_node(node, f"cp {pem} /tmp/good.pem && openssl req -x509 -nodes -subj /CN=stranger -keyout - >/tmp/bad.pem"
                        f" && cat /tmp/bad.pem >{pem} && {reload}; until {served}; do :; done; cat /tmp/good.pem >{pem}")
    _wait_unreachable(orders, node)
    wait_until(lambda: "certificate" in _warnings(orders, "replica-unreachable")[0].get("detail", ""), DEADLINE_S,
               "the warning has the cause")
    wait_until(lambda: orders.cluster.instance("orders")["next"] != node, DEADLINE_S, "the target changes")
    world.in_node(node, reload)
    wait_until(lambda: not _warnings(orders, "replica-unreachable"), DEADLINE_S, "the warning ends")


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


def test_reboot_with_a_full_root_disk(world):
    orders = Replicated(world).begin()
    node = max(set(orders.members()) - {orders.wait_healthy()})
    fill = "fallocate -l $(($(stat -f -c '%f * %S' /var) - (1 << 20))) /var/big; dd if=/dev/zero of=/var/rest bs=4k"
    world.in_node(node, fill, check=False, timeout=120)
    world.in_node(node, "systemctl stop holdfastd corosync; dd if=/dev/zero bs=4k >>/var/rest; sync", timeout=120)
    world.lab.reset(node)
    world.cluster.wait_members(3, DEADLINE_S)
    orders.wait_healthy()
    wait_until(lambda: any(one.get("node") == node and "full" in one["text"] for one in orders.cluster.status()["warnings"]),
               DEADLINE_S, "status names the full disk")
    world.in_node(node, "rm /var/big /var/rest")
