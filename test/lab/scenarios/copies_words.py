"""What people are told of a copy in a cluster that runs: validate, the drill, and a loss typed back."""

import json

from support.world import expect, wait_until

from .copies_family import NOT_CONFIRMED, SOON_S, Family, data_of

CLUSTER = "native"


def _codes(status):
    return {warning["code"] for warning in status["warnings"]}


def _nothing_fails(family):
    done = family.attempt("validate", "--only", "engine,network.virtual-address", "--json")
    found = {check["id"] for check in data_of(done)["checks"] if check["result"] in ("fail", "warning")}
    expect(data_of(done)["summary"]["pass"] and found == {"engine.access"},
           f"only the lab's trust rule is reported: {done.out}")


def _wait_plan(family, promotion, replica):
    expected = [{"instance": "orders", "promotion": promotion, "copy": replica}]
    wait_until(lambda: data_of(family.attempt("plan", "--json"))["arrays"] == expected, SOON_S,
               f"the plan has {expected}")


def _safe_column(family):
    """The words in the replica's row of the status table, after name, role and primary."""
    rows = [line.split() for line in family.run("status").splitlines()]
    return next([word for word in row[3:] if word.islower()] for row in rows
                if row[:1] == ["orders-copy"] and row[2:3] == ["orders"])


def test_copies_are_drilled_and_their_loss_is_told(world):
    family = Family(world).begin().load_module()
    _nothing_fails(family)
    _wait_plan(family, "itself", "orders-copy")
    mentions = family.run("databases").count("orders-copy")
    done = family.attempt("drill", "--live", "orders", "--confirm", "orders", "--json", timeout=400)
    steps = json.loads(done.out)["scenarios"]
    expect([(s["name"], s["verdict"]) for s in steps[:2]] == [("swap", "passed"), ("swap-back", "passed")] and
           done.rc == 0 and steps[-1]["lost"] == 0, f"it is swapped with its copy and back: {done}")
    family.wait_safe("orders-copy")
    wait_until(lambda: (now := world.cluster.status()) and _codes(now) <= {"engine-ended"}, SOON_S,
               "no warning is left except engine-ended")
    expect(family.attempt("offline", "orders-copy").rc == NOT_CONFIRMED, "a required copy is not stopped unasked")
    family.run("offline", "orders-copy", "--yes")
    family.sql("CREATE TABLE lost ()")
    world.lab.destroy(family.lun("orders"))
    family.wait("orders", "is given up", phase="stranded")
    loss = world.cluster.ask("db1", "promote", "orders-copy", "--dry-run")
    refused = family.attempt("promote", "orders-copy", "--lose", "nothing")
    expect(loss["seconds"] and refused.rc == NOT_CONFIRMED and "--lose '" in refused.err,
           f"another figure is refused: {refused}")
    family.run("promote", "orders-copy", "--lose", refused.err.split("--lose '")[1].split("'")[0])
    expect(family.sql("SELECT to_regclass('lost') IS NULL") == "t", "it serves, without that commit")
    expect(family.run("databases").count("orders-copy") > mentions,
           "databases adds a note about the promoted replica")
    world.lab.renew(family.lun("orders"))
    _nothing_fails(family)
    for name in ("orders", "orders-copy"):      # see "Remove the former primary" in the manual
        family.run("offline", name, "--yes")
    refused = family.attempt("apply", "-", "--yes", stdin=family.yaml(["orders"]).replace("required: 1", ""))
    expect(refused.rc != 0 and "holdfast-promote" in refused.err, f"the way on is named: {refused}")
    family.copies = ""
    world.cluster.apply(family.yaml(["orders-copy"]).replace(family.address_of("orders-copy"), family.address), "db1",
                        "--yes")
    family.run("online", "orders-copy", "--yes")
    family.sql("CREATE TABLE alone ()")


def test_copy_that_cannot_run_is_not_counted_on(world):
    """One that is required stays safe, for commits wait; but nothing could be promoted."""
    family = Family(world).begin()
    running = _safe_column(family)
    world.lab.destroy(family.lun("orders-copy"))
    family.wait("orders-copy", "is given up", phase="stranded", safe=True)
    wait_until(lambda: len(_safe_column(family)) > len(running), SOON_S, "the status table qualifies its answer")
    _wait_plan(family, "none", None)
