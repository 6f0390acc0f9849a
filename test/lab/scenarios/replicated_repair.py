"""PostgreSQL fails over and regains its redundancy after changes that lock out Holdfast or a member."""

from support.replicated import DATA, DEADLINE_S, Replicated
from support.world import expect, wait_until

CLUSTER = "replicated"


def _wait_reported(world, text):
    wait_until(lambda: text in str((world.cluster.status() or {}).get("warnings")), DEADLINE_S, f"a warning: {text}")


def test_failover_after_hardening(world):
    """Local logins need a password, the replication login has expired, and root has left an unreadable file."""
    orders = Replicated(world).begin()
    primary = orders.primary()
    psql = f"runuser -u postgres -- psql -w -h /run/holdfast/orders@{primary} -c"
    refused = world.in_node(primary, f"{psql} 'ALTER ROLE postgres NOSUPERUSER'", check=False)
    expect("must remain a superuser" in refused.err, f"the role that a promotion needs is protected: {refused}")
    with orders.rows() as client:
        world.lab[primary].run(f"sed -i '1i local all all scram-sha-256' {DATA}/pg_hba.conf")
        orders.sql("ALTER ROLE postgres PASSWORD 'secret'; SELECT pg_reload_conf()")
        for node in world.lab.nodes:
            wait_until(lambda name=node.name: "local all all scram" in world.in_node(
                name, f"cat {DATA}/pg_hba.conf").out, DEADLINE_S, "the rule reaches every member")
            node.run(f"install -m 600 {DATA}/pg_hba.conf {DATA}/pg_hba.conf.bak; sync -f {DATA}")
        _wait_reported(world, "pg_hba.conf.bak")
        orders.sql("ALTER ROLE holdfast_replication VALID UNTIL '2001-01-01'")
        world.lab.power_off(primary)
        successor = orders.wait_healthy(1, but=primary)
        client.wait_rows(30, DEADLINE_S)
        world.lab[successor].run(f"rm {DATA}/pg_hba.conf.bak")
        world.lab.power_on(primary)
        orders.wait_healthy()


def test_failover_with_full_run(world):
    """Both replicas have to rewrite their settings: to vote, to follow, and for the new commit rule."""
    orders = Replicated(world).begin()
    primary = orders.primary()
    replicas = [node for node in world.lab.nodes if node.name != primary]
    with orders.rows() as client:
        try:
            for node in replicas:
                node.run("mount -o remount,size=16M /run")
                expect("No space left" in node.run("cp /dev/zero /run/filler 2>&1", check=False).out, "/run is full")
            world.lab.power_off(primary)
            orders.wait_healthy(1, but=primary)
            client.wait_rows(30, DEADLINE_S)
        finally:
            for node in replicas:
                node.run("rm -f /run/filler && mount -o remount,size=50% /run")


def test_member_fetches_corrected_settings(world):
    """A member that cannot start recovers after the setting is corrected on the primary."""
    orders = Replicated(world).begin()
    replica = next(node for node in orders.members() if node != orders.primary())
    orders.sql("ALTER SYSTEM SET log_filename = '%Y/%m/pg.log'")
    orders.sql("ALTER SYSTEM SET logging_collector = on")
    wait_until(lambda: "logging_collector" in world.in_node(replica, f"cat {DATA}/postgresql.auto.conf").out
               and "config-undo" not in world.in_node(replica, f"ls {DATA}").out, DEADLINE_S, "the settings arrive")
    orders.kill(replica)
    wait_until(lambda: "could not open log file" in str(orders.members()[replica]), DEADLINE_S, "the start fails")
    orders.sql("ALTER SYSTEM RESET log_filename")
    orders.wait_healthy()
    expect(orders.sql("SHOW logging_collector", replica) == "on", "the member has the primary's settings")


def test_lock_out_is_reported(world):
    """Holdfast cannot log in without the database postgres."""
    orders = Replicated(world).begin()
    primary = orders.primary()
    psql = f"runuser -u postgres -- psql -h /run/holdfast/orders@{primary} template1 -c"
    world.in_node(primary, f"{psql} 'DROP DATABASE postgres WITH (FORCE)'", timeout=DEADLINE_S)
    _wait_reported(world, "failover is impossible")
    world.in_node(primary, f"{psql} 'CREATE DATABASE postgres'", timeout=DEADLINE_S)
    expect(orders.wait_healthy() == primary, "the primary keeps running")


def test_overridden_commit_rule_is_reported(world):
    """The required replica keeps leaving and joining the rule, which must not hide the cause."""
    orders = Replicated(world).begin()
    orders.sql("ALTER SYSTEM SET synchronous_standby_names = ''")
    orders.sql("SELECT pg_reload_conf()")
    wait_until(lambda: not any(one["synchronized"] for one in orders.members().values()), DEADLINE_S,
               "no replica counts as synchronized")
    for _ in range(2):
        rule = world.cluster.status()["cluster"]["decisions"]
        wait_until(lambda rule=rule: world.cluster.status()["cluster"]["decisions"] > rule, DEADLINE_S, "a decision")
        _wait_reported(world, "synchronous_standby_names overrides")
    orders.sql("ALTER SYSTEM RESET synchronous_standby_names")
    orders.sql("SELECT pg_reload_conf()")
    orders.wait_healthy()
