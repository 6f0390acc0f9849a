"""What people are told of a copy in a cluster that runs: validate, the drill, and a loss typed back."""

import json

from support.world import expect, wait_until

from .copies_family import SOON_S, Family

CLUSTER = "native"
PASSING = {"commits-wait", "copy-cut-off", "copy-amiss"}    # a required copy is safe also while it seeks its source


def _codes(status):
    return {warning["code"] for warning in status["warnings"]}


def _nothing_fails(family):
    done = family.attempt("validate", "--only", "engine,network.virtual-address")
    expect(" 0 failed, 0 with warnings" in done.out, f"a family fails no check: {done.out}")


def test_copies_are_drilled_and_their_loss_is_told(world):
    family = Family(world).begin()
    _nothing_fails(family)
    expect("orders: orders-copy is promoted by itself" in family.attempt("plan").out, "the plan knows the copy")
    expect("promoted" not in family.run("databases"), "the copy's address is for reading")
    done = family.attempt("drill", "--live", "orders", "--confirm", "orders", "--json", timeout=400)
    steps = json.loads(done.out)["scenarios"]
    expect([(s["name"], s["verdict"]) for s in steps[:2]] == [("swap", "passed"), ("swap-back", "passed")] and
           done.rc == 0 and steps[-1]["lost"] == 0, f"it is swapped with its copy and back: {done}")
    family.wait_safe("orders-copy")
    status = wait_until(lambda: (now := world.cluster.status()) and not _codes(now) & PASSING and now, SOON_S,
                        f"no warning of {PASSING}")
    codes = _codes(status)
    expect(codes <= {"engine-ended"}, f"nothing else is warned of: {codes}")
    expect(family.attempt("offline", "orders-copy").rc == 10, "a required copy is not stopped unasked")
    family.run("offline", "orders-copy", "--yes")
    family.sql("CREATE TABLE lost ()")
    world.lab.destroy(family.lun("orders"))
    family.wait("orders", "is given up", phase="stranded")
    loss = world.cluster.ask("db1", "promote", "orders-copy", "--dry-run")["lose"]
    refused = family.attempt("promote", "orders-copy", "--lose", "nothing")
    expect(loss.startswith("up to ") and refused.rc == 10 and "--lose 'up to " in refused.err,
           f"another figure is refused: {refused}")
    family.run("promote", "orders-copy", "--lose", refused.err.split("--lose '")[1].split("'")[0])
    expect(family.sql("SELECT to_regclass('lost') IS NULL") == "t", "it serves, without that commit")
    expect("orders-copy is promoted: the address of orders leads to it" in family.run("databases"),
           "who looks for an address for reading is told")
    world.lab.renew(family.lun("orders"))
    _nothing_fails(family)
    family.run("offline", "orders-copy", "--yes")       # it alone is kept, as holdfast-promote(1) says
    refused = family.attempt("apply", "-", "--yes", stdin=family.yaml(["orders"]).replace("required: 1", ""))
    expect("To keep only orders-copy" in refused.err, f"the way on is named: {refused}")
    family.copies = ""
    world.cluster.apply(family.yaml(["orders-copy"]).replace(family.address_of("orders-copy"), family.address), "db1",
                        "--yes")
    family.run("online", "orders-copy", "--yes")
    family.sql("CREATE TABLE alone ()")


def test_copy_that_cannot_run_is_not_counted_on(world):
    """One that is required stays safe, for commits wait; but nothing could be promoted."""
    family = Family(world).begin()
    world.lab.destroy(family.lun("orders-copy"))
    family.wait("orders-copy", "is given up", phase="stranded", safe=True)
    expect("yes, but not running" in family.run("status"), "status says both")
    planned = family.attempt("plan").out
    expect("orders: it has no copy that runs now" in planned, f"the plan promises nothing: {planned}")
