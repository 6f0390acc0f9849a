"""`disks`, `setup` and `import pacemaker` on storage that existed before Holdfast."""

import json

from support import REPOSITORY, database
from support.layers import KEY, SOON_S
from support.world import expect, wait_until

CLUSTER = "migration"
SAMPLES = REPOSITORY / "test/import"
ADDRESSES = ("10.77.0.131", "10.77.0.132")
DATA, WAL = "/dev/vg-lvm/data", "/dev/vg-lvm/wal"
# Writes a row, and leaves the group as a stopped LVM-activate resource does: inactive, with its last owner's system ID.
PREVIOUS_USE = f"""vgchange -ay vg-lvm; mount {DATA} /mnt/new; mount {WAL} /mnt/new/wal; cd /
echo 'CREATE TABLE kept AS SELECT 7 AS n' |
    setpriv --reuid postgres --regid postgres --clear-groups {database.BIN}/postgres --single -D /mnt/new/data postgres
umount -R /mnt/new; vgchange -an vg-lvm; vgchange -y --systemid db1 vg-lvm"""


def _luns(world):
    """LUNs 1 to 4 as db2 lists them."""
    def listed():
        answer = json.loads(world.cluster.run("db2", "disks", "--json", timeout=SOON_S))
        return all(node["looked_at"] for node in answer["nodes"]) and {one["device"]: one for one in answer["disks"]}
    disks = wait_until(listed, SOON_S, "both nodes report their disks")
    return [disks[world.lab.device(lun)] for lun in range(1, 5)]


def _check_discovery(world):
    luns = _luns(world)
    physical, blank, encrypted = world.expand("$LUN2-part1 $LUN4-part1 $LUN4-part2").split()
    group = {DATA: "ext4", WAL: "ext4"}
    found = [{one["device"]: one["content"] for one in lun["volumes"]} for lun in luns]
    expect(found == [group, {physical: "LVM2_member", **group}, {}, {blank: "", encrypted: "crypto_LUKS"}],
           f"disks lists the inactive volumes: {luns}")
    expect([lun["free"] for lun in luns] == [False, False, True, False], f"only the blank LUN is free: {luns}")
    answers = f"instances: a b\nb.key_file: {KEY}\nfile: /root/setup.yaml\napply: no\n"
    out = world.cluster.run("db2", "setup", "--force", "--answers", "-", stdin=answers, timeout=SOON_S)
    expect(f"device: {DATA}" in out and f"device: {encrypted}" in out, f"setup proposes the existing volumes: {out}")


def test_pacemaker_group_runs_on_its_data(world):
    for node in world.cluster.members():
        world.shell(node, """echo 'global { system_id_source = "uname" }' >>/etc/lvm/lvm.conf""")
    world.shell("db1", PREVIOUS_USE)
    _check_discovery(world)

    world.node("db1").put((SAMPLES / "lvm.corosync.conf").read_text(), "/root/corosync.conf")
    text = world.cluster.run("db1", "import", "pacemaker", "-", "/root/corosync.conf",
                             stdin=(SAMPLES / "lvm.xml").read_text())
    timings = "".join(line for line in world.yaml.splitlines(keepends=True) if line.startswith("timings:"))
    world.cluster.run("db1", "apply", "-", "--yes", stdin=timings + text, timeout=SOON_S)
    world.cluster.wait_online("lvm", None, SOON_S)
    for node in ("db1", "db2"):
        world.move(node, "lvm")
        for address in ADDRESSES:
            expect(database.sql(world.lab, address, "SELECT n FROM kept") == "7", f"{node} serves the row at {address}")
    users = [{one["instance"] for one in (lun, *lun["volumes"])} for lun in _luns(world)]
    expect(users == [{"lvm"}, {"lvm"}, {None}, {None}], f"disks shows the instance on both LUNs: {users}")
