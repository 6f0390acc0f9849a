"""Certificates are renewed, replaced and introduced while the database serves."""

import shutil
import time
from datetime import datetime, timezone
from pathlib import Path

from support.mysqld import Mysqld
from support.replicated import ADDRESS, DATA, DEADLINE_S
from support.tls import Authority, Secured
from support.web import start_web, stop_web
from support.world import expect, wait_until

CLUSTER = "replicated"
CONSOLE = 5412
NODES = ["10.77.0.11", "10.77.0.12", "10.77.0.13"]
OWN = "certificate: {file: /etc/company/server.crt, key: /etc/company/server.key, ca: /etc/company/company.crt}"


def _replica(orders):
    return next(node for node in sorted(orders.members()) if node != orders.primary())


def _wait_renewed(orders, node, port=0):
    before = wait_until(lambda: orders.presented(node, "-serial", port), DEADLINE_S, "a certificate")
    wait_until(lambda: orders.presented(node, "-serial", port) not in (before, ""), DEADLINE_S, "a new certificate")


def _console_verifies(orders, node):
    return not orders.lab.client_run(["curl", "-so", "/dev/null", "--noproxy", "*", "--cacert", orders.ca,
                                      f"https://{orders.lab[node].address()}:{CONSOLE}/"], timeout=30).returncode


def _renewal(world, engine):
    """The certificates last for 30 s, and a node is off for longer than that."""
    orders = Secured(world, engine).create("tls: required", "timings: {certificate_lifetime: 30s}\n")
    primary, replica = orders.primary(), _replica(orders)
    start_web(world.lab, [primary])
    wait_until(lambda: _console_verifies(orders, primary), DEADLINE_S, "the console has an issued certificate")
    server = wait_until(lambda: orders.members()[primary]["server"], DEADLINE_S, "status describes the server")
    expect(all(map(str.isdigit, server["version"].split("."))) and server["certificate_expires_ms"],
           f"status has the version and the certificate's expiry: {server}")
    with orders.load():
        end = datetime.strptime(orders.presented(replica, "-enddate"), "notAfter=%b %d %H:%M:%S %Y GMT")
        world.lab.power_off(replica)
        _wait_renewed(orders, primary)
        _wait_renewed(orders, primary, CONSOLE)
        wait_until(lambda: time.time() > end.replace(tzinfo=timezone.utc).timestamp(), DEADLINE_S,
                   "the certificate of the node that is off has expired")
        world.lab.power_on(replica)
        world.cluster.wait_members(3)
        orders.wait_verification("full")
        _wait_renewed(orders, replica)
    expect(_console_verifies(orders, primary), "the renewed certificate of the console is valid")
    orders.run("move", "orders", replica, "--yes")
    orders.wait_served()
    expect("tls-incomplete" not in orders.warnings(), "status has no complaint")
    stop_web(world.lab)


def test_tls_renewal_postgresql(world):
    _renewal(world, "postgresql")


def test_tls_renewal_mariadb(world):
    _renewal(world, "mariadb")


def _new_cluster_key(world, engine):
    """Clients keep their CA certificate, also for a node that has not seen the renewal."""
    orders = Secured(world, engine).create()
    old = shutil.copy(orders.ca, f"{orders.ca}.old")
    issuer, replica = orders.presented(orders.primary(), "-issuer"), _replica(orders)
    with orders.load():
        orders.run("key", "renew")
        wait_until(lambda: all(orders.presented(node, "-issuer") != issuer for node in orders.members()), DEADLINE_S,
                   "a new authority has issued the certificates")
    world.lab[replica].run("rm /etc/corosync/holdfast-chain.pem && sync -f /etc")
    _reboot(world, orders, replica)
    orders.wait_verification("full")
    orders.run("move", "orders", replica, "--yes")
    for orders.ca in (old, world.cluster.fetch_ca(world.folder)):
        orders.wait_served()
    files = {node.run("cat /etc/holdfast/ca.crt").out for node in world.lab.nodes}
    expect(len(files) == 1, f"all nodes have the same CA certificate: {files}")
    for node in world.lab.nodes:
        node.run("rm /etc/corosync/holdfast-chain.pem")
    root = files.pop()
    wait_until(lambda: all(world.lab[node].run("cat /run/holdfast/orders@*/tls.pem").out.endswith(root)
                           for node in orders.members()), DEADLINE_S, "the servers' chains end with the new authority")
    orders.wait_served()


def test_tls_new_cluster_key_postgresql(world):
    _new_cluster_key(world, "postgresql")


def test_tls_new_cluster_key_mariadb(world):
    _new_cluster_key(world, "mariadb")


def test_tls_switch_postgresql(world):
    """An instance without TLS keeps that default, and switches in both directions without a client error."""
    orders = Secured(world, "postgresql").create("tls: off")
    world.cluster.apply(orders.configure())
    expect("tls: off" in orders.run("export") and orders.verification() == {"plain"}, "it stays without TLS")
    with orders.load("plain"):
        world.cluster.apply(orders.configure("tls: on"))
        orders.wait_verification("full")
    with orders.load():
        world.cluster.apply(orders.configure("tls: required"))
        orders.wait_served("plain", served=False)
        orders.admin(orders.primary(), f"COPY (SELECT 'host all all all trust') TO PROGRAM "
                                       f"'cat - pg_hba.conf > {DATA}/new && mv {DATA}/new pg_hba.conf'")
        orders.admin(orders.primary(), "SELECT pg_reload_conf()")
        orders.wait_served("plain", served=False)
    orders.admin(orders.primary(), "ALTER SYSTEM SET ssl = off")
    orders.admin(orders.primary(), "SELECT pg_reload_conf()")
    wait_until(lambda: "ssl" not in world.lab[orders.primary()].run(f"cat {DATA}/postgresql.auto.conf").out,
               DEADLINE_S, "the setting that locks all clients out is reset")
    orders.wait_served()
    orders.wait_verification("full")
    orders.admin(orders.primary(), "ALTER SYSTEM SET ssl_ciphers = 'ECDHE-RSA-AES256-GCM-SHA384:AES128-SHA:!MD5'")
    orders.admin(orders.primary(), "SELECT pg_reload_conf()")
    wait_until(lambda: "ECDSA" in orders.warnings().get("tls-incomplete", ""), DEADLINE_S, "status names the ciphers")
    verdict = world.cluster.attempt("db1", "validate", timeout=300).out
    expect("ECDSA" in verdict, f"the cluster is not ready for production: {verdict}")
    world.cluster.apply(orders.configure("tls: on"))
    orders.wait_served("plain")
    with orders.load("plain"):
        world.cluster.apply(orders.configure("tls: off"))
        wait_until(lambda: orders.admin(orders.primary(), "SHOW ssl") == "off", DEADLINE_S, "the primary has no TLS")
        wait_until(lambda: orders.verification() <= {"plain", "nothing"}, DEADLINE_S, "the replicas do not verify")


def test_tls_switch_mysql(world):
    """MySQL loads its first certificate and its renewals without a restart."""
    orders = Mysqld(world, "mysql-8.4", "    tls: off\n").begin()
    before = {node: member["generation"] for node, member in orders.members().items()}
    orders.more = "    tls: on\ntimings: {certificate_lifetime: 30s}\n"
    world.cluster.apply(orders.yaml())
    verifies = ("SELECT ssl_verify_server_certificate, service_state FROM performance_schema."
                "replication_connection_configuration JOIN performance_schema.replication_connection_status")
    wait_until(lambda: all(orders.admin(node, verifies).split() == ["YES", "ON"] for node in orders.replicas()),
               DEADLINE_S, "the replicas verify the primary")
    expiry = "SHOW GLOBAL STATUS LIKE 'Ssl_server_not_after'"
    first = orders.admin(orders.wait_healthy(), expiry)
    wait_until(lambda: orders.admin(orders.primary(), expiry) != first, DEADLINE_S, "the certificate is renewed")
    expect({node: member["generation"] for node, member in orders.members().items()} == before, "nothing has restarted")
    expect("ssl_cert" not in orders.run("status"), "no restart is pending")


def test_tls_switch_mariadb(world):
    """The servers need a restart, and replication continues before, between and after the restarts."""
    orders = Secured(world, "mariadb").create("tls: off")
    primary, replica = orders.primary(), _replica(orders)
    with orders.load("plain"):
        world.cluster.apply(orders.configure("tls: required"), "db1", "--yes")
        wait_until(lambda: "ssl_cert" in orders.run("status"), DEADLINE_S, "status lists the pending restart")
        wait_until(lambda: "without TLS" in orders.warnings().get("tls-incomplete", ""), DEADLINE_S, "status warns")
        orders.run("restart", f"orders@{replica}", "--force")
        orders.wait_healthy()
        wait_until(lambda: not orders.members()[replica]["unverified"], DEADLINE_S, "the primary verifies the replica")
    orders.run("move", "orders", replica, "--yes")
    orders.wait_served()
    orders.wait_verification("full")
    expect(orders.ask("SELECT 1", "plain").returncode and orders.primary() != primary, "the switch is complete")
    orders.run("maintenance", "on", "orders")
    wait_until(lambda: all(option in world.lab[replica].run("cat /run/holdfast/orders*/manual.cnf", check=False).out
                           for option in ("tls.pem", "require")), DEADLINE_S, "a manual start keeps TLS")
    orders.run("maintenance", "off", "orders")


def _own_certificate(world, engine):
    company, orders = Authority(world.folder), Secured(world, engine).create()
    for node in world.lab.nodes:
        node.run("rm -rf /etc/company")
    company.install(world, "first", [ADDRESS], nodes=("db1", "db3"), days_left=5)
    refused = world.cluster.attempt("db1", "apply", "-", stdin=orders.configure(OWN))
    expect(refused.rc and "db2" in refused.err and "/etc/company" in refused.err, f"apply names db2: {refused.err}")
    company.install(world, "first", [ADDRESS], days_left=5)
    with orders.load("encrypted"):
        world.cluster.apply(orders.configure(OWN), "db1", "--yes")
        orders.wait_verification("ca")          # the certificate does not name the nodes
    orders.ca = str(company.file)
    expect("/etc/company/company.crt" in orders.run("databases", "--jdbc"), "the strings name the company's CA")
    wait_until(lambda: "certificate-expires" in orders.warnings(), DEADLINE_S, "status warns of the expiry")
    with orders.load():
        company.install(world, "second", [ADDRESS, *NODES])
        orders.wait_verification("full")
        wait_until(lambda: "certificate-expires" not in orders.warnings(), DEADLINE_S, "the warning ends")
    _bad_files_change_nothing(world, orders, company)
    _member_without_good_files(world, orders, company)


def _stranger(world, orders):
    directory = Path(world.folder, f"stranger-{orders.engine}")
    directory.mkdir(exist_ok=True)
    return Authority(str(directory))


def _wait_warning(orders, *parts):
    wait_until(lambda: all(part in orders.warnings().get("tls-incomplete", "") for part in parts), DEADLINE_S,
               f"status warns with {parts}")


def _repair(world, orders, company):
    company.install(world, "good", [ADDRESS, *NODES])
    wait_until(lambda: all("good" in orders.presented(node, "-subject") for node in orders.members())
               and "tls-incomplete" not in orders.warnings(), DEADLINE_S, "the good files are loaded")


def _reboot(world, orders, node):
    generation = orders.members()[node]["generation"]
    world.lab[node].sync()
    world.lab.reset(node)
    wait_until(lambda: orders.members().get(node, {}).get("generation", 0) > generation, DEADLINE_S,
               "the member is restarted")
    world.cluster.wait_members(3)
    orders.wait_healthy()


def _bad_files_change_nothing(world, orders, company):
    """Each node keeps its last good certificate, also through a reboot."""
    primary, replica = orders.primary(), _replica(orders)
    with orders.load():
        company.install(world, "misnamed", ["192.0.2.1"], nodes=(primary,))
        _wait_warning(orders, primary, f"not valid for {ADDRESS}")
    expect(orders.verification() == {"full"}, "the replicas still verify the address")
    expect(world.cluster.attempt("db1", "status", "--check").rc, "status is not green")
    _repair(world, orders, company)
    _stranger(world, orders).install(world, "foreign", [ADDRESS, *NODES], nodes=(replica,))
    _reboot(world, orders, replica)
    orders.run("recopy", f"orders@{replica}", "--yes", "--force")
    _wait_warning(orders, replica, "lacks the authority")
    expect(orders.verification() == {"full"}, "the member with the wrong files still verifies the primary")
    world.lab[replica].run(": > /etc/company/server.crt")
    _reboot(world, orders, replica)
    _wait_warning(orders, replica, "server.crt")
    orders.run("move", "orders", replica, "--yes")
    orders.wait_served()
    expect(orders.verification() == {"full"}, "the replicas verify the member with the damaged file")
    _repair(world, orders, company)


def _fail_over_past(world, orders, bad):
    """Clients verify the primary again without an administrator, even if that member has to win the election."""
    primary = orders.primary()
    world.lab.power_off(primary)
    orders.wait_healthy(len(orders.members(bad)) - 2, but=primary)
    world.lab.power_on(primary)
    world.cluster.wait_members(3)
    orders.wait_served()
    expect(orders.verification() == {"full"} and orders.primary() != bad, "the primary has a good certificate")


def _expect_refused_move(world, node, bad, *more):
    for argv in (["move", "orders", bad], ["promote", f"orders@{bad}"], *more):
        refused = world.cluster.attempt(node, *argv, "--yes", "--json")
        expect(refused.rc and "certificate-rejected" in refused.out + refused.err, f"{argv} is refused: {refused}")


def _set_power(world, orders, node, on, asked):
    (world.lab.power_on if on else world.lab.power_off)(node)
    wait_until(lambda: (orders.members(asked)[node]["phase"] == "online") == on, DEADLINE_S,
               f"the member is {'back' if on else 'lost'}")


def _moves_are_refused(world, orders, bad):
    """Also on a node that has only just joined, and while a node is down."""
    third, = orders.members().keys() - {orders.primary(), bad}
    world.lab[third].sync()
    _set_power(world, orders, third, False, bad)
    _set_power(world, orders, third, True, bad)
    _expect_refused_move(world, third, bad)
    orders.wait_healthy()
    world.lab[third].sync()
    _set_power(world, orders, third, False, bad)
    _expect_refused_move(world, bad, bad, ["move", "orders"])
    _set_power(world, orders, third, True, bad)
    orders.wait_healthy()


def _member_without_good_files(world, orders, company):
    replica = _replica(orders)
    company.install(world, "brief", [ADDRESS, *NODES], nodes=(replica,), days_left=30 / 86400)
    _wait_warning(orders, replica, "has expired", "reject this server")
    expect(orders.verification() == {"full"}, "the member with the expired certificate replicates")
    _fail_over_past(world, orders, replica)
    _repair(world, orders, company)
    if not orders.is_postgresql:            # Two members cannot tell which authority is the right one.
        return
    primary = orders.primary()
    company.install(world, "brief", [ADDRESS, *NODES], nodes=(primary,), days_left=30 / 86400)
    _wait_warning(orders, primary, "has expired")
    orders.wait_served()
    expect(orders.primary() != primary, "a primary whose certificate has expired is switched over")
    replica = primary
    _stranger(world, orders).install(world, "foreign", [ADDRESS, *NODES], nodes=(replica,))
    _wait_warning(orders, f"clients with that file reject {replica}")
    _reboot(world, orders, replica)
    _wait_warning(orders, f"clients with that file reject {replica}")
    expect(orders.verification() == {"full"}, "a member with another authority verifies the primary")
    _fail_over_past(world, orders, replica)
    _expect_refused_move(world, "db1", replica)
    _moves_are_refused(world, orders, replica)
    orders.run("move", "orders", replica, "--yes", "--force")
    expect(orders.verification() == {"full"}, "the replicas verify a primary with another authority")
    _repair(world, orders, company)
    orders.wait_served()


def test_tls_own_certificate_postgresql(world):
    _own_certificate(world, "postgresql")


def test_tls_own_certificate_mariadb(world):
    _own_certificate(world, "mariadb")


def test_tls_from_the_servers_configuration_postgresql(world):
    """With `tls: off`, the administrator sets up TLS by hand. `tls: on` then keeps that certificate."""
    company, orders = Authority(world.folder), Secured(world, "postgresql").create("tls: off")
    primary, replica = orders.primary(), _replica(orders)
    company.install(world, "by-hand", [ADDRESS, *NODES])
    world.lab[primary].run(f"install -o postgres -m 600 /etc/company/server.crt /etc/company/server.key {DATA}")
    wait_until(lambda: not world.lab[replica].run(f"test -e {DATA}/server.crt", check=False).rc, DEADLINE_S,
               "the replica has the certificate")
    expect(world.lab[replica].run(f"test -e {DATA}/server.key", check=False).rc, "the key is not sent in clear text")
    orders.admin(primary, "ALTER SYSTEM SET ssl_key_file = 'server.key'")
    orders.admin(primary, "SELECT pg_reload_conf()")
    _wait_warning(orders, "private key server.key in clear text")
    orders.admin(primary, "ALTER SYSTEM SET ssl = on")
    orders.admin(primary, "SELECT pg_reload_conf()")
    orders.wait_verification("nothing")
    wait_until(lambda: "by-hand" in orders.presented(replica, "-subject"), DEADLINE_S, "the replica offers TLS")
    world.lab[primary].run(f"sed -i 's/^host replication,/hostssl replication,/' {DATA}/pg_hba.conf")
    wait_until(lambda: "hostnossl" in world.lab[primary].run(f"cat {DATA}/pg_hba.conf").out, DEADLINE_S,
               "Holdfast keeps the requirement")
    orders.ca = str(company.file)
    with orders.load():
        world.cluster.apply(orders.configure("tls: on"))
        wait_until(lambda: "tls-incomplete" in orders.warnings(), DEADLINE_S, "status says that nothing is verified")
        wait_until(lambda: "sslmode=require" in orders.admin(replica, "SHOW primary_conninfo"), DEADLINE_S,
                   "the replicas insist on encryption")
        world.cluster.apply(orders.configure("certificate: {ca: /etc/company/company.crt}"))
        orders.wait_verification("full")
    wait_until(lambda: '"minimum":3' in world.lab[replica].run("cat /var/lib/holdfast/tls-minimums").out, DEADLINE_S,
               "every member has reported a certificate that replicas can verify")
    company.install(world, "misnamed", [ADDRESS], nodes=(primary,))
    world.lab[primary].run(f"install -o postgres -m 600 /etc/company/server.crt /etc/company/server.key {DATA}")
    orders.admin(primary, "SELECT pg_reload_conf()")
    _wait_warning(orders, "replicas cannot connect")
    expect("sslmode=verify-full" in orders.admin(replica, "SHOW primary_conninfo"), "the replica verifies no less")
    world.cluster.apply(orders.configure("tls: off"))
    orders.wait_verification("nothing")


def test_tls_from_the_servers_configuration_mariadb(world):
    """A replica inherits the certificate and require_secure_transport from the primary's my.cnf."""
    company, orders = Authority(world.folder), Secured(world, "mariadb").create()
    primary, replica = orders.primary(), _replica(orders)
    company.install(world, "by-hand", [ADDRESS, *NODES])
    world.lab[primary].run(f"printf '[mysqld]\\nssl_cert = /etc/company/server.crt\\nrequire_secure_transport = on\\n"
                           f"ssl_key = /etc/company/server.key\\n' >> {DATA}/my.cnf")
    wait_until(lambda: '"minimum":3' in world.lab[replica].run("cat /var/lib/holdfast/tls-minimums").out, DEADLINE_S,
               "every member has reported a certificate that replicas can verify")
    orders.run("restart", f"orders@{primary}", "--force")
    _wait_warning(orders, "set certificate.ca", "replicas cannot connect")
    world.cluster.apply(orders.configure("certificate: {ca: /etc/company/company.crt}"), "db1", "--yes")
    orders.wait_verification("full")
    wait_until(lambda: "ssl_cert" in orders.run("status"), DEADLINE_S, "status names the difference")
    orders.run("recopy", f"orders@{replica}", "--yes", "--force")
    orders.wait_healthy()
    orders.run("move", "orders", replica, "--yes")
    orders.ca = str(company.file)
    orders.wait_served()
    expect(orders.ask("SELECT 1", "plain").returncode, "the new primary requires TLS too")
