"""Older data is served only after `offline` and `online`, and never silently."""

from support.answers import findings, wait_no_warning, wait_warning
from support.world import INSTANCES, expect, wait_until

CLUSTER = "quick"
ON_KERNELS = ("logical_volume_is_reported",)
NAME = "msgbox"
BACKUP = "/srv/msgbox/backup"
DATA = "/srv/msgbox/data"
RESTORE = f"rm -r {DATA}; cp -a {BACKUP} {DATA}"


def _on_disk(world, command):
    node = world.cluster.instance(NAME)["last_owner"]
    device = world.lab.device(INSTANCES[NAME]["lun"])
    world.in_node(node, f"set -e; mount {device} /srv/msgbox; {command}; umount /srv/msgbox", timeout=120)


def _offline(world):
    world.cluster.run("db1", "offline", NAME, "--yes")


def _online_at_terminal(world, answer):
    return world.in_node("db1", f"echo {answer} | script -qec 'holdfast online {NAME}' /dev/null",
                         check=False, timeout=120)


def _count(world, kind, code):
    records = world.cluster.ask("db1", "history", "--instance", NAME, "-n", "500")["records"]
    return sum(r["kind"] == kind and (r["reason"] or {}).get("code") == code for r in records)


def test_older_data_needs_consent(world):
    _offline(world)
    _on_disk(world, f"cp -a {DATA} {BACKUP}")
    expect("older" not in world.cluster.run("db1", "online", NAME), "current data starts without a warning")
    world.sql(NAME, "CREATE TABLE after_backup ()")
    _offline(world)
    _on_disk(world, RESTORE)

    declined = _online_at_terminal(world, "n")
    expect(declined.rc == 1 and "[y/N]" in declined.out, declined)
    expect(_count(world, "phase", "data-older") and not _count(world, "stamp", "data-older-accepted"),
           "the data is refused")
    expect(world.cluster.instance(NAME)["phase"] == "offline", "the instance stays offline")

    expect("older" in world.cluster.run("db1", "online", NAME), "a script gets exit code 0 and a warning")
    expect(not world.sql(NAME, "SELECT to_regclass('after_backup')"), "the restored data is served")
    wait_until(lambda: any(w["code"] == "data-older" for w in world.cluster.status("db3")["warnings"]), 30,
               "the warning")
    wait_no_warning(world, "db1", "disk-in-use")        # A periodic check may have seen the manual mount.
    world.cluster.run("db1", "move", NAME, "--yes")

    _offline(world)
    _on_disk(world, f"{RESTORE}; rm -r {BACKUP} {DATA}/holdfast-stamp")     # as from a tool that omits the file
    confirmed = _online_at_terminal(world, "y")
    expect(confirmed.rc == 0 and _count(world, "stamp", "data-older-accepted") == 2, confirmed)


def test_logical_volume_is_reported(world):
    """The volume is a real device-mapper device, with the kind of UUID that LVM assigns but another name."""
    lun, volume = world.lab.device(INSTANCES[NAME]["lun"]), "/dev/mapper/volume"
    text = world.yaml.replace(lun, volume)
    _offline(world)
    try:
        for node in world.lab.nodes:
            node.run(f'modprobe dm-mod; dmsetup create volume --uuid LVM-test --table '
                     f'"0 $(blockdev --getsz {lun}) linear {lun} 0" && dmsetup mknodes', check=True)
        done = world.cluster.attempt("db1", "apply", "-", "--yes", stdin=text)
        expect(done.rc == 1 and "LVM" in done.err, f"apply refuses the volume: {done}")
        world.cluster.apply(text, "db1", "--force", "--yes")
        wait_warning(world, "db2", "disk-lvm", volume, instance=NAME)
        expect(findings(world, "db1", "storage.shared", "fail"), "validate fails")
        world.cluster.apply(world.yaml, "db1", "--force", "--yes")
        wait_no_warning(world, "db2", "disk-lvm")
    finally:
        for node in world.lab.nodes:
            node.run("dmsetup remove --retry volume; dmsetup mknodes", check=False)
