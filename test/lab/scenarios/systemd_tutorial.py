"""A reader follows the replicated tutorial from bare machines to production."""

from support import transcript
from support.production import FAILOVER, PAGE, production
from support.reader import Reader, copy_packages
from support.systemd_world import package
from support.world import expect

CLUSTER = "released-systemd"
# All nodes check the bucket at once, and must start rclone several times within the 15 s of a validation.
ALONE = ("systemd_tutorial",)


def _follow(reader, steps):
    failure = reader.follow(steps)
    expect(not failure, f"{PAGE.name}: {failure}")


def test_systemd_tutorial(world):
    steps = transcript.steps(PAGE.read_text(encoding="utf-8"))
    off, on = steps.index(FAILOVER), steps.index("power on db1 --wait")
    world.undo_preparation()
    copy_packages(world.lab, package())
    with production(world) as site:
        reader = Reader(world.lab, site.own)
        _follow(reader, steps[:off])
        site.expect_ready(reader.saved["password"], reader.saved["key"])
        _follow(reader, steps[off:on])
        site.expect_failover("db1")
        _follow(reader, steps[on:])
        world.shell("db1", "systemctl is-active holdfast-web")
