"""Running servers survive the upgrade from version 0.1.0 to the delegated control group, and the downgrade."""

from support import rolling
from support.systemd_world import DELEGATED
from support.world import PATIENT, expect

CLUSTER = "released-systemd"
RELEASE = "759ceb88"
UNDELEGATED = "/holdfast.slice"


def _expect_adopted(world, program, pid, parent):
    world.cluster.wait_members(3)
    running = world.shell("db1", f"readlink /proc/{world.pid('db1', 'holdfastd')}/exe")
    expect(running == program, f"db1 runs {program}: {running}")
    world.cluster.wait_online("msgbox", "db1")
    expect(world.cluster.postmaster("msgbox") == pid, "the same server runs")
    expect(world.cgroup("db1", pid) == f"{parent}/msgbox", f"the server is in {parent}")


def _move_away(world, pid):
    world.cluster.run("db1", "move", "msgbox", "db3")
    world.shell("db1", f"test ! -e /proc/{pid}")
    expect(not world.serves("db1", "msgbox"), "db1 has stopped the instance")


def test_systemd_upgrade_and_downgrade(world):
    released = rolling.release(RELEASE)
    for node in world.lab.nodes:
        node.show(released, "/usr/local")
    world.on_all("systemctl daemon-reload")
    world.cluster.init()
    world.cluster.apply(PATIENT + world.yaml)
    world.wait_home()
    with world.rows("msgbox"):
        pid = world.cluster.postmaster("msgbox")
        # dpkg does not know the installation in /usr/local, so the test restarts the daemon as an upgrade would.
        world.install_package("db1")
        world.shell("db1", "umount --lazy /usr/local; /var/lib/dpkg/info/holdfast.postinst configure 0.1.0")
        _expect_adopted(world, "/usr/sbin/holdfastd", pid, UNDELEGATED)
        world.shell("db1", "systemctl set-property --runtime holdfast.slice MemoryMax=900M")
        world.wait_measured("db1", "msgbox")
        _move_away(world, pid)

        world.cluster.run("db1", "move", "msgbox", "db1")
        pid = world.cluster.postmaster("msgbox")
        expect(world.cgroup("db1", pid) == f"{DELEGATED}/msgbox", "the next start uses the delegated subtree")

        world.shell("db1", "/var/lib/dpkg/info/holdfast.prerm upgrade 0.1.0")
        world.node("db1").show(released, "/usr/local")
        world.shell("db1", "systemctl daemon-reload; systemctl restart holdfastd")
        _expect_adopted(world, "/usr/local/sbin/holdfastd", pid, UNDELEGATED)
        _move_away(world, pid)
