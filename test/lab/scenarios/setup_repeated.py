"""Commands report whether they changed something, their dry runs predict it, and set-up can be repeated."""

import json

from support.world import expect

CLUSTER = "quick"


def _result(world, node, *argv, stdin=""):
    done = world.cluster.attempt(node, *argv, "--json", stdin=stdin)
    return done.rc, json.loads(done.out)


def _expect(world, changes, node, *argv, stdin=""):
    code, result = _result(world, node, *argv, "--dry-run", stdin=stdin)
    expect((code, result["changed"], result.get("would_change")) == (0, False, changes), f"dry run of {argv}: {result}")
    code, result = _result(world, node, *argv, stdin=stdin)
    expect((code, result["changed"]) == (0, changes), f"{argv}: {result}")
    return result


def _identity(world, name):
    return "--node", name, "--public", world.node(name).address(), "--private", world.node(name).address("private")


def test_setup_can_be_repeated(world):
    init = ("init", "--cluster", world.cluster.name, *_identity(world, "db1"))
    join = ("join", *_identity(world, "db3"))
    for node, argv in (("db1", init), ("db3", join), ("db1", ("node", "add", "db2")),
                       ("db1", ("node", "remove", "db9")), ("db2", ("move", "msgbox", "db1"))):
        code, result = _result(world, node, *argv)
        expect(code == 1 and result["error"]["code"] and not result["changed"], f"{argv} is refused: {result}")
        _expect(world, False, node, *argv, "--if-needed")
    for argv in ((*init, "--cluster", "other"), (*init, "--node", "db7"), init[:-2]):
        expect(_result(world, "db1", *argv, "--if-needed")[0] == 1, f"{argv} is not the same setup")

    world.in_node("db3", "systemctl stop holdfastd")
    _expect(world, True, "db3", *join, "--if-needed")
    world.cluster.wait_members(3)

    world.cluster.run("db1", "drain", "db3", "--yes")      # Without reservations, a failover target cannot be removed.
    _expect(world, True, "db1", "node", "remove", "db3", "--if-needed", "--yes")
    token = _expect(world, True, "db1", "node", "add", "db3", "--if-needed")["token"]
    for changes in (True, False):
        _expect(world, changes, "db3", *join, "--if-needed", stdin=token)


def test_operations_report_changes(world):
    for argv in (("offline", "main", "--yes"), ("online", "main", "--yes"), ("drain", "db3", "--yes"),
                 ("resume", "db3"), ("move", "main", "db1", "--if-needed", "--yes")):
        for changes in (True, False):
            _expect(world, changes, "db2", *argv)
    _expect(world, False, "db2", "online", "main", "--no-wait")
    for argv in (("confirm-fenced", "db3", "--yes"), ("patch", "abort"), ("move", "main", "db1"), ("drain", "db9")):
        predicted, actual = (_result(world, "db2", *argv, *more)[1]["error"]["code"] for more in (["--dry-run"], []))
        expect(predicted == actual, f"the dry run of {argv} predicts {actual}: {predicted}")
