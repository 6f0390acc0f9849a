"""A database is served from its instance's disks, whatever its own files say, or not at all."""

import json

from support.answers import expect_refusal, wait_warning
from support.world import expect

CLUSTER = "quick"
DATA = "/srv/msgbox/data"
ELSEWHERE = "/var/lib/elsewhere"      # on the node's own disk
SPACES = "/var/lib/spaces"            # the same
BIN = "/usr/lib/postgresql/15/bin"
SERVED_S = 90

# As with Debian's own file: it names another, complete database, where clients would be let in.
OTHER = f"""
set -e
rm -rf {ELSEWHERE}
install -d -o postgres -m 700 {ELSEWHERE}
su postgres -c '{BIN}/initdb -D {ELSEWHERE} -A trust --no-sync --no-instructions' >/dev/null
cp -p {DATA}/pg_hba.conf {ELSEWHERE}
echo "data_directory = '{ELSEWHERE}'" >> {DATA}/postgresql.conf
"""


def _restart(world):
    world.cluster.run("db1", "offline", "msgbox")
    world.cluster.wait_phase("msgbox", "offline")
    world.cluster.run("db1", "online", "msgbox")
    world.cluster.wait_online("msgbox", "db1", SERVED_S)


def test_file_that_names_other_data(world):
    world.in_node("db1", ["sh", "-c", OTHER], timeout=120)
    try:
        with world.rows("msgbox") as clients:
            _restart(world)
            clients["msgbox"].wait_rows(50)
            expect(world.sql("msgbox", "SHOW data_directory") == DATA, "the instance's data is served")
            world.lab.power_off("db1")
            world.cluster.wait_online("msgbox", "db3", SERVED_S)
            clients["msgbox"].wait_rows(50)
    finally:
        owner = world.cluster.owner("msgbox")
        world.in_node(owner, ["sed", "-i", "/^data_directory/d", f"{DATA}/postgresql.conf"])
        world.lab.power_on("db1")
        world.cluster.wait_members(3)


def _places(world):
    done = world.cluster.attempt("db2", "validate", "--json", "--only", "engine.places")
    seen = json.loads(done.out)["checks"][0]["seen"]
    return [s for s in seen if s["result"] == "fail"]


def _other_yaml(world, was, becomes):
    expect(was in world.yaml, f"the file has {was}")
    return world.yaml.replace(was, becomes)


def test_of_one_node(world):
    """What only one node has: told of while it serves, refused by apply, and no takeover waits for it."""
    fast, kept, key = f"{SPACES}/fast", f"{SPACES}/kept", "/etc/msgbox.key"
    world.in_node("db1", ["install", "-d", "-o", "postgres", "-m", "700", fast, kept])
    world.in_node("db1", ["install", "-o", "postgres", "-m", "600", "/run/holdfast/msgbox/tls.pem", key])
    world.sql("msgbox", f"CREATE TABLESPACE fast LOCATION '{fast}'")
    world.sql("msgbox", f"CREATE TABLESPACE kept LOCATION '{kept}'")
    world.sql("msgbox", "CREATE TABLE quick (n int) TABLESPACE kept")

    before = world.cluster.run("db1", "export")
    engine = "data: /srv/msgbox/data}"
    bad = _other_yaml(world, engine, engine.replace("}", f", settings: {{ssl_key_file: {key}}}}}"))
    done = world.cluster.attempt("db1", "apply", "-", stdin=bad)
    expect(done.rc != 0 and all(part in done.err for part in ("db2: ", "db3: ", f"{key}: No such file")),
           f"refused with its reason: {done}")
    bad = _other_yaml(world, "mount: /srv/msgbox", "options: noatme, mount: /srv/msgbox")
    done = world.cluster.attempt("db1", "validate", "-", "--only", "storage.mount-options", stdin=bad)
    expect(done.rc != 0 and "Unknown parameter 'noatme'" in done.out, f"each node tried them: {done}")
    expect(world.cluster.run("db1", "export") == before, "nothing was changed")

    expect_refusal(world, "db2", "drain db1 --yes", "data-elsewhere", kept)
    expect(world.serves("db1", "msgbox"), "msgbox still runs on db1")
    told = wait_warning(world, "db2", "data-elsewhere", "msgbox", kept)
    expect(told["node"] == "db1" and "SET TABLESPACE" in told["hint"], f"where, and what to do: {told}")
    seen = _places(world)
    expect(len(seen) == 1 and seen[0]["node"] == "db1" and kept in seen[0]["text"],
           f"validate says the same, and nothing of the other one: {seen}")

    world.sql("msgbox", "DROP TABLE quick")
    world.sql("msgbox", "DROP TABLESPACE kept")
    world.lab["db1"].sync()      # the server does not: its link would be back after the power cut
    with world.rows("msgbox") as clients:
        clients["msgbox"].wait_rows(50)
        world.lab.power_off("db1")
        try:
            world.cluster.wait_online("msgbox", "db3", SERVED_S)
            clients["msgbox"].wait_rows(50)
            world.sql("msgbox", "CREATE TEMP TABLE now (n int) TABLESPACE fast")
        finally:
            world.lab.power_on("db1")
            world.cluster.wait_members(3)
    world.sql("msgbox", "DROP TABLESPACE fast")
    world.in_node("db1", ["rm", "-r", key, SPACES])
    world.in_node("db3", ["rm", "-r", SPACES])
