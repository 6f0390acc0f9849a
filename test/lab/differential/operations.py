"""Operations after which the data must be what the client committed. Each returns False if Holdfast refused it."""

from contextlib import contextmanager

from support.marks import NOT_ARCHIVED, REFUSED, SERVED_S, Writers
from support.world import expect, wait_until, wall_ms

from .workload import compare

REST_S = 0.02


@contextmanager
def _under_load(pair):
    """A second client commits throughout, and keeps its own record of acknowledged rows."""
    pair.sql("DELETE FROM steps")
    with Writers(pair.lab, (pair.instance,), 1, REST_S) as writers:
        writers.wait_more()
        yield
        pair.wait_serving()
    writers.expect_none_lost()


def switchover(run):
    pair = run.pair
    old, new = pair.members()[:2]
    if not new["owner"]:       # Commits wait for the rebuild, so there is no load.
        expect(pair.holdfast("promote", new["name"]).rc == REFUSED, "a stopped replica is not promoted")
        return False
    with _under_load(pair):
        began_ms = wall_ms()
        done = pair.holdfast("promote", new["name"])
    expect(pair.primary["name"] == {0: new, REFUSED: old}.get(done.rc, {}).get("name"),
           f"the exit code says which member is the primary: {done}")
    if done.rc:
        print(f"    {' '.join(done.err.split())}", flush=True)
        return False
    pair.changed_ms = began_ms
    return True


def lose_disk(run):
    pair = run.pair
    old = pair.primary["name"]
    with _under_load(pair):
        pair.lab.destroy(pair.disks[old])
        pair.changed_ms = wall_ms()
        wait_until(lambda: pair.primary["name"] != old, SERVED_S, "the replica is promoted")
    expect(not pair.wait_replica(), "the former primary stays stopped while its disk is lost")
    pair.lab.renew(pair.disks[old])
    wait_until(lambda: pair.replica["safe"], SERVED_S, "the former primary rejoins automatically")
    return True


def lose_node(run):
    with _under_load(run.pair):
        run.pair.power_cycle(run.pair.primary)
    return True


def move(run):
    pair = run.pair
    free, = {node.name for node in pair.lab.nodes} - {one["owner"] for one in pair.members()}
    with _under_load(pair):
        pair.must("move", pair.primary["name"], free)
    return True


def _restore(pair, name, query, acknowledged):
    """A restore point that is listed as archived must restore, with the data of its time."""
    if not pair.archive.listed(name, pair.name)["shipped"]:
        return False
    report = pair.archive.restore(name, "--query", f"{pair.instance.sums.partition(':')[0]}:{query}")
    compare(f"restore point {name}", report["instances"][0]["answers"][1]["rows"], acknowledged)
    return True


def restore(run):
    """Creates a restore point and commits more. Restores it, or one from before earlier promotions."""
    name = f"round{run.round}"
    run.pair.wait_base_backup()
    done = run.pair.holdfast("mark", name)
    expect(done.rc in (0, REFUSED, NOT_ARCHIVED), f"mark succeeds or says that the archive is unusable: {done}")
    point = (name, run.workload.query(), run.workload.acknowledged)
    run.workload.write()
    if done.rc:
        print(f"    {' '.join(done.err.split())}", flush=True)
        return False
    run.points.append(point)
    return _restore(run.pair, *run.draw.choice([point, run.draw.choice(run.points)]))
