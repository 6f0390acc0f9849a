"""Five nodes in three zones (2+2+1), 2 ms apart, lose a zone while clients commit.

psycopg connects as an application would: through holdfast-guard, and with the printed list of hosts.
It also tries every member directly, and so would find a cut-off primary that still acknowledges commits.
"""

import json
import time

from support import faults
from support.replicated import DEADLINE_S
from support.routed import LOCAL, routed
from support.world import expect, wait_until
from support.writers import TABLE, Writers
from support.zones import Zoned

CLUSTER = "zones"
ROUTES = ("guard", "list")
PARTIAL_S = 40  # includes several attempts of the excluded zone to rejoin


def _wait_routes(writers):
    for route in ROUTES:
        writers.wait_route(route)


def _survive(orders, writers, fault, site):
    """No command is given: commits resume during the fault, and the site rejoins after it."""
    lab, old = orders.lab, orders.wait_healthy()
    writers.wait_connected()
    _wait_routes(writers)
    with orders.load():
        since = time.monotonic()
        with fault(lab, site):
            new = writers.wait_commits()
            _wait_routes(writers)
            expect(lab.site_of(new) != site, f"{new} acknowledges commits that cannot have left its site")
            expect(new == old or lab.site_of(old) == site, f"the primary moved from {old} to {new} without need")
            survivor = next(node.name for node in lab.nodes if lab.site_of(node.name) != site)
            wait_until(lambda: sum(node["state"] == "up" for node in orders.cluster.status(survivor)["nodes"])
                       == len(lab.nodes) - len(lab.site_nodes(site)), DEADLINE_S, "the site has left the cluster")
            writers.wait_commits()
            writers.verify()
            waits = {route: writers.outage_ms(since, route) for route in ROUTES}
    orders.cluster.wait_members(len(lab.nodes), DEADLINE_S)
    expect(orders.wait_healthy() == new, "the return of the site causes no failover")
    print(f"  {fault.__name__} {site}: primary {old}, then {new}; longest waits in ms: {waits}", flush=True)


def _lose_each_zone(world, fault, voter=None):
    """Each zone fails while it has the primary. Then the zone of a synchronized replica fails, and the voter's."""
    orders = Zoned(world, voter).begin()
    orders.sql(TABLE, orders.primary())
    strings = (f"host={LOCAL} user=postgres", orders.printed("--libpq") + "&user=postgres")
    with routed(world.lab), Writers(world.lab, 0.02, orders.nodes, dict(zip(ROUTES, strings))) as writers:
        for site in (site for site in world.sites if site != voter):
            orders.move_to(site)
            _survive(orders, writers, fault, site)
        for site in [orders.synchronized_sites()[0], *filter(None, [voter])]:
            _survive(orders, writers, fault, site)
        writers.wait_commits()
        rows = writers.verify()
        last = max(commit.row for commit in writers.commits[:])
        query = f"SELECT count(*), sum(id) FROM written WHERE id <= {last}"
        wait_until(lambda: len({orders.sql(query, node) for node in orders.nodes}) == 1, DEADLINE_S,
                   f"all members have the same {rows} or more rows")


def test_zones_lost(world):
    _lose_each_zone(world, faults.site_lost)


def test_zones_lost_with_voter(world):
    _lose_each_zone(world, faults.site_lost, voter="c")


def test_zones_isolated(world):
    _lose_each_zone(world, faults.site_isolated)


def test_zones_isolated_with_voter(world):
    _lose_each_zone(world, faults.site_isolated, voter="c")


def test_zones_partial_link(world):
    """Zones a and b lose their link, and c reaches both. Commits resume before the link is repaired."""
    orders, lab = Zoned(world).begin(), world.lab
    orders.sql(TABLE, orders.primary())
    a, b = ([node.name for node in lab.nodes if lab.site_of(node.name) == site] for site in "ab")
    with Writers(lab, 0.02, orders.nodes) as writers:
        for site in "ab":
            orders.move_to(site)
            writers.wait_commits()
            since = time.monotonic()
            with faults.one_way(lab, a, b), faults.one_way(lab, b, a):
                while time.monotonic() < since + PARTIAL_S:
                    primary = writers.wait_commits(50)
                ignored = world.in_node("db5", "ip rule show priority 2").out
                expect(ignored, "the node that reaches both zones ignores one of them")
                hints = [one.get("hint", "") for one in orders.cluster.status("db5")["warnings"]]
                expect(any("repair the network between db" in hint for hint in hints), f"status names a link: {hints}")
            orders.cluster.wait_members(len(lab.nodes), DEADLINE_S)
            orders.wait_healthy()
            expect(not world.in_node("db5", "ip rule show priority 2").out, "no node is ignored after the repair")
            writers.wait_commits()
            print(f"  primary at {site}, then {primary}; longest wait {writers.outage_ms(since)} ms; "
                  f"{writers.verify()} rows", flush=True)


def test_zones_validate(world):
    Zoned(world).begin()
    done = world.cluster.attempt("db1", "validate", "--json", timeout=300)
    failed = [check for check in json.loads(done.out)["checks"] if check["result"] == "fail"]
    expect(not failed, f"validate accepts routed zones: {failed}")
