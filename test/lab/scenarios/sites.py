"""A database at two sites, each a cluster of its own: swapped and back, lost and regained, with a delay."""

import unittest

from support import database
from support.client import RowClient
from support.cluster import YAML as YAML_IN_NODE
from support.life_cycle import NEW_VERSION
from support.world import expect, wait_until

from .copies_family import (LOGIN, PASSWORD, REFUSED, RULES, SETTINGS, SOON_S, accept_loss, data_of, refusal,
                            wait_warning)

CLUSTER = "sites"
HERE, THERE = "db1", "db2"
ADDRESS = {HERE: "10.77.0.131", THERE: "10.77.0.132"}
INSTANCE = """  orders:
    engine: {{type: postgresql, data: /srv/orders/data}}
    disks: [{{device: {device}, mount: /srv/orders}}]
    address: {address}
    copies: {{site: {other}, credentials: {login}{more}}}
"""


def _state(world, site, other, lun, more=""):
    wait_until(lambda: (s := world.cluster.status(site)) and s["cluster"]["current"], SOON_S, f"{site} is a cluster")
    world.lab[site].put(f"copier\n{PASSWORD}\n", LOGIN, 0o600)
    world.cluster.apply(world.head(site) + INSTANCE.format(device=world.lab.device(lun), address=ADDRESS[site],
                                                           other=ADDRESS[other], login=LOGIN, more=more), site)


def _wait(world, site, role, phase="online"):
    def look():
        found = world.cluster.instance("orders", site)
        return found if found and (found["copy"]["role"], found["phase"]) == (role, phase) else None
    return wait_until(look, SOON_S, f"orders is {role} and {phase} at {site}")


def _sql(world, site, statement):
    return database.sql(world.lab, ADDRESS[site], statement, timeout=SOON_S)


def _caught_up(world, site, source):
    position = _sql(world, source, "SELECT pg_current_wal_flush_lsn()")
    wait_until(lambda: _sql(world, site, f"SELECT pg_last_wal_replay_lsn() >= '{position}'") == "t", SOON_S,
               f"{site} has all of {source}")


def _swap(world, old, new, one_command=False):
    """Rows are written until the old site stops taking them."""
    client = RowClient(world.lab, ADDRESS[old], world.folder, 10)
    try:
        client.wait_rows(30, SOON_S)
        if one_command:
            world.cluster.run(old, "demote", "orders", "--switchover")
        else:
            world.cluster.run(old, "demote", "orders")
            _wait(world, old, "copy")
            world.cluster.run(new, "promote", "orders")
        _wait(world, new, "primary")
        client.address = ADDRESS[new]
        found = client.check()
    finally:
        client.process.kill()
        client.process.wait()
    expect(found["lost"] == 0 and found["acknowledged"] >= 30, f"a planned swap loses nothing: {found}")
    _sql(world, new, "CREATE TABLE swapped (); DROP TABLE swapped")
    _caught_up(world, old, new)


def _begin(world):
    database.prepare(world.lab[HERE], world.lab.device(1), "/srv/orders", settings=SETTINGS)
    world.lab[THERE].run(["mkfs.ext4", "-q", "-F", world.lab.device(2)])
    _state(world, HERE, THERE, 1)
    wait_until(lambda: world.cluster.instance("orders", HERE)["phase"] == "online", SOON_S, "the first site serves")
    world.in_node(HERE, f"echo '{RULES}' >> /srv/orders/data/pg_hba.conf")
    _sql(world, HERE, "SELECT pg_reload_conf()")
    wait_until(lambda: _sql(world, HERE, "SELECT rolcanlogin AND rolreplication FROM pg_roles "
                            "WHERE rolname = 'copier'") == "t", SOON_S, "Holdfast creates the missing role")
    _state(world, THERE, HERE, 2, ", follows_site: true")
    _wait(world, THERE, "copy")


def _promote_with_loss(world, site):
    accept_loss(world.cluster, site, "orders")
    _wait(world, site, "primary")


def _runs(world, site):
    return bool(world.in_node(site, "cat /sys/fs/cgroup/holdfast.slice/orders/cgroup.procs", check=False).out)


def _delay(world):
    """What was deleted is still read at the other site, which has the log of it all the same."""
    _state(world, THERE, HERE, 2, ", follows_site: true, delay: 1h")
    world.cluster.run(THERE, "offline", "orders")
    world.cluster.run(THERE, "online", "orders")
    wait_until(lambda: world.cluster.instance("orders", THERE)["copy"]["streams"], SOON_S, "it follows again")
    _sql(world, HERE, "DELETE FROM before")
    position = _sql(world, HERE, "SELECT pg_current_wal_flush_lsn()")
    wait_until(lambda: _sql(world, THERE, f"SELECT pg_last_wal_receive_lsn() >= '{position}' AND EXISTS (SELECT FROM "
                            "pg_stat_activity WHERE wait_event = 'RecoveryApplyDelay')") == "t", SOON_S,
               "it has the log, and puts it off")
    expect(_sql(world, THERE, "SELECT count(*) FROM before") == "1", "the deleted row can be read")
    _swap(world, HERE, THERE)
    expect(_sql(world, THERE, "SELECT count(*) FROM before") == "0", "a promotion applies all that was put off")


def _online_after_a_promotion(world):
    """The former primary must not accept a single commit."""
    def starts():
        return world.in_node(THERE, "grep -c 'starting PostgreSQL' /var/log/holdfast/orders-postgresql.log").out

    world.cluster.run(THERE, "offline", "orders")
    before = starts()
    _promote_with_loss(world, HERE)
    expect(world.cluster.attempt(THERE, "online", "orders").rc == REFUSED, "online fails")
    _wait(world, THERE, "kept", "offline")
    expect(starts() == before, "its server was never started")
    wait_until(lambda: "other-site-serves" in world.cluster.attempt(THERE, "promote", "orders", "--dry-run",
                                                                    "--json").out, 30, "it cannot be promoted again")


def test_site_is_lost_and_regained(world):
    _begin(world)
    _swap(world, HERE, THERE)
    _swap(world, THERE, HERE, one_command=True)
    world.cluster.run(HERE, "demote", "orders")
    wait_until(lambda: (dry := world.cluster.attempt(THERE, "promote", "orders", "--dry-run", "--json")).rc == 0 and
               data_of(dry)["lose"] is None, SOON_S, "the other site has heard of the demotion")
    world.cluster.run(HERE, "promote", "orders")        # taken back: what the other site has heard is not so any more
    refused = world.cluster.attempt(THERE, "promote", "orders")
    expect(refused.rc == REFUSED and refusal(world, THERE, "promote", instance="orders") == "other-site-serves" and
           "demote" in refused.err, f"not while the other site serves: {refused}")
    _sql(world, HERE, "CREATE TABLE before AS SELECT 1")
    _caught_up(world, THERE, HERE)
    expect(_runs(world, HERE), "a server that runs is seen")
    world.lab.power_off(HERE)
    _promote_with_loss(world, THERE)
    _sql(world, THERE, "CREATE TABLE meanwhile AS SELECT * FROM before")
    world.lab.cut(THERE, "public")
    world.lab.power_on(HERE)
    wait_warning(world.cluster, HERE, "site-unheard", "orders")
    _wait(world, HERE, "primary", "recovering")
    expect(not _runs(world, HERE), "no server is started without an answer")
    refused = world.cluster.attempt(THERE, "demote", "orders")      # the first site has nothing of meanwhile
    expect(refused.rc == REFUSED and refusal(world, THERE, "demote", instance="orders") == "site-behind",
           f"not while nobody could take its place: {refused}")
    world.cluster.run(THERE, "demote", "orders", "--anyway")
    world.lab.heal(THERE, "public")
    wait_warning(world.cluster, HERE, "site-unheard", "orders", "demoted")
    expect(not _runs(world, HERE), "nor while the site that has served since is a copy")
    _promote_with_loss(world, THERE)
    kept = _wait(world, HERE, "kept", "offline")
    expect(kept["reason"]["code"] == "other-site-serves", f"it is superseded: {kept['reason']}")
    world.cluster.run(HERE, "recopy", "orders", "--yes")
    _wait(world, HERE, "copy")
    _swap(world, THERE, HERE)
    expect(_sql(world, HERE, "SELECT count(*) FROM meanwhile") == "1", "the first site has all that the other took")
    history = world.cluster.run(HERE, "history")
    records = world.cluster.ask(HERE, "history")["records"]
    expect(any(r["reason"] and r["reason"]["code"] == "site-promoted" for r in records) and " days" not in history,
           f"a promotion is timed from its command: {history}")
    expect(world.cluster.instance("orders", HERE)["copy"]["wanted"] == 0, "it misses no safe copy")
    _delay(world)
    _online_after_a_promotion(world)


def test_site_follows_an_upgrade(world):
    if not NEW_VERSION.exists():
        raise unittest.SkipTest(f"{NEW_VERSION} is not installed")
    _begin(world)
    upgrade = ("upgrade", "orders", "--to", "17", "--bindir", f"{NEW_VERSION}/bin", "--copy", "--yes")
    expect(world.cluster.attempt(THERE, *upgrade).rc == REFUSED, "a standby is not upgraded")
    world.cluster.run(HERE, *upgrade, timeout=5 * SOON_S)
    _wait(world, THERE, "kept", "offline")
    wait_until(lambda: refusal(world, THERE, "promote", instance="orders") == "other-site-serves", SOON_S,
               "the old data is not promoted beside the upgraded primary")
    text = world.in_node(THERE, ["cat", YAML_IN_NODE]).out
    world.cluster.apply(text.replace("engine: {", f"engine: {{version: 17, bindir: {NEW_VERSION}/bin, "), THERE)
    world.cluster.run(THERE, "recopy", "orders", "--yes")
    _wait(world, THERE, "copy")
    _swap(world, HERE, THERE, one_command=True)
    expect(_sql(world, THERE, "SHOW server_version_num").startswith("17"), "the other site has the new version")
