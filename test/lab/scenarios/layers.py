"""LVM, partitions, LUKS, NFS and nested mounts, on nodes without udev."""

from support.answers import findings
from support.layers import GROUP_LUNS, KEY, RESERVED, SOON_S, SPARE_LUN
from support.world import expect, wait_until

from . import phrases

CLUSTER = "layers"
# A pvmove holds up the disk heartbeat. If a second lab also starves the owner for 4 s, the instance fails over.
ALONE = ("volume_group_changes_online",)


def _power_cut(world):
    """Of the node with the LVM instance. Returns the next owner."""
    owner = world.cluster.owner("lvm")
    world.lab.power_off(owner)
    world.wait_left(owner, *world.names)
    world.restore()
    return world.cluster.owner("lvm")


def _wait_watched(world, name):
    """Until another node has found the disk heartbeat through the layers."""
    instance = world.cluster.instance(name)
    line = phrases.WATCHING_GENERATION.format(instance["generation"])
    line = line.replace("db1", instance["owner"]).replace("msgbox", name)
    script = "journalctl -u holdfastd -o cat" if world.lab.has_systemd else "cat /var/log/holdfastd.log"
    wait_until(lambda: any(line in world.in_node(node, script, check=False).out for node in world.cluster.members()),
               SOON_S, f"the heartbeat of {name} is watched")


def _throttle_pvmove(world, percent):
    for node in world.cluster.members():
        world.shell(node, f"modprobe dm-mirror; echo {percent} >/sys/module/dm_mirror/parameters/raid1_resync_throttle")


def _detect_ms(world, name):
    """Without the failover delay, which depends on each instance's last recovery."""
    owner = world.cluster.owner(name)
    instance = wait_until(lambda: (one := world.cluster.instance(name, owner))["recovery"] and one,
                          SOON_S, "an estimate")
    return instance["recovery"]["detect_ms"] - instance["patience_ms"]


def test_layouts_are_validated(world):
    world.cluster.run("db2", "validate", "--only", "storage")
    expect(_detect_ms(world, "lvm") < min(_detect_ms(world, "crypt"), _detect_ms(world, "files")),
           "status shows the longer detection time without a disk heartbeat")
    world.cluster.run("db2", "plan")

    def refused(text, word):
        done = world.cluster.attempt("db1", "apply", "-", "--yes", "--dry-run", stdin=text)
        expect(done.rc == 1 and word in done.err, f"apply refuses the layout and names {word}: {done}")

    def with_disk(disk):
        return world.yaml + world.instance_yaml("other", "10.77.0.140", f"{disk}, mount: /srv/other")

    owner = world.cluster.owner("lvm")
    world.shell(owner, """lvcreate -n other -L 4m vg-lvm
                          modprobe loop; truncate -s 16M /tmp/local
                          vgcreate mixed $LUN3 $(losetup -f --show /tmp/local)
                          lvcreate -an -Zn -n data -L 4m mixed""")
    refused(with_disk("/dev/vg-lvm/other"), "/dev/vg-lvm/other")
    refused(with_disk("$LUN1"), "/dev/vg-lvm/data")
    refused(with_disk("/dev/mixed/data"), "1 of 2")
    refused(with_disk("10.77.2.2:/absent"), "/absent")
    world.shell(owner, "lvremove -y vg-lvm/other; vgremove -y mixed; pvremove $LUN3; losetup -D")
    world.shell("db3", "mkfs.ext4 -qF $LUN3; mkdir -p /srv/forgotten; mount $LUN3 /srv/forgotten")
    refused(with_disk("$LUN3"), "/srv/forgotten on db3")
    world.shell("db3", "umount /srv/forgotten; wipefs -qa $LUN3")

    world.lab["db2"].put("wrong", KEY, 0o600)
    expect(findings(world, "db1", "storage.layers", "fail"), "a wrong key is found before a failover")
    world.lab["db2"].put("not a secret", KEY, 0o600)

    world.cluster.run("db1", "offline", "lvm", "--yes")
    world.cluster.run("db1", "validate", "--storage", "--instance", "lvm", "--only", "storage.try-fenced")
    world.cluster.run("db1", "online", "lvm")


def test_layouts_survive_a_move_and_a_power_cut(world):
    with world.load(*world.names):
        world.move("db2", *world.names)
        world.shell("db1", "vgchange -aay; vgchange -ay; test ! -e /dev/vg-lvm/data")
        world.wait_inactive("db1")
        expect(all(world.is_reserved("db2", lun) for lun in GROUP_LUNS), "the owner reserves every LUN of the group")
        for name in {"lvm", "parts"}.intersection(world.names):
            _wait_watched(world, name)
        _power_cut(world)
        world.wait_inactive("db2")


def test_layouts_survive_a_frozen_owner(world):
    """The owner of the NFS instance is powered off. The owner of the others resumes with its mappings and mounts."""
    reserved = [name for name in world.names if name in RESERVED]
    others = [name for name in world.names if name not in RESERVED]
    world.move("db1", *reserved)
    world.move("db2", *others)
    with world.load(*world.names):
        world.lab.freeze("db1")
        world.wait_left("db1", *reserved)
        world.lab.thaw("db1")
        world.restore()
        for lun in GROUP_LUNS:
            world.shell("db1", f"! dd if=/dev/zero of=$LUN{lun} bs=4k seek=81919 count=1 oflag=direct")
        world.wait_inactive("db1")
        world.move("db1", *reserved)
        if others:
            world.lab.freeze("db2")
            world.wait_left("db2", *others)
            expect(not world.lab["db2"].state()["frozen"], "NFS is mounted only after the frozen node was powered off")
            world.restore()


def test_owner_that_loses_the_nfs_server(world):
    world.cluster.apply(world.yaml + "    stop_timeout: 10s\n    health: {timeout: 15s}\n", "db1", "--yes")
    owner = world.cluster.owner("files")
    with world.load("files"):
        world.lab.cut(owner, "storage")
        world.wait_left(owner, *world.names)
        world.restore()
    world.cluster.apply(world.yaml, "db1", "--yes")


def test_layouts_survive_a_cold_start(world):
    with world.load(*world.names):
        for node in world.lab.nodes:
            world.lab.power_off(node.name)
        world.restore()


def test_volume_group_changes_online(world):
    world.allow_slow_restarts()
    owner = world.cluster.owner("lvm")
    generation = world.cluster.instance("lvm")["generation"]
    standby = "db2" if owner != "db2" else "db1"
    _throttle_pvmove(world, 50)
    with world.load("lvm"):
        # An open device keeps the standby's mapping, which the pvmove makes stale.
        holder = world.shell(standby, "lvchange -qq -ay -K vg-lvm/wal; "
                                      "sleep 900 </dev/vg-lvm/wal >/dev/null 2>&1 & echo $!")
        world.shell(owner, "vgextend vg-lvm $LUN3")
        wait_until(lambda: world.is_reserved(owner, SPARE_LUN), SOON_S, "the new LUN is reserved")
        world.shell(owner, """lvextend -L +8m vg-lvm/wal $LUN3; resize2fs /dev/vg-lvm/wal
                              pvmove -i 1 -n wal $LUN1 $LUN3
                              lvcreate -s -n backup -L 32m vg-lvm/data $LUN1
                              mkdir -p /mnt/backup; mount -o ro /dev/vg-lvm/backup /mnt/backup
                              systemctl restart holdfastd""")
        world.restore()
        world.wait_commits()
        expect(world.cluster.instance("lvm")["generation"] == generation, "the instance was not interrupted")
        done = world.cluster.attempt(owner, "move", "lvm", standby, "--yes", timeout=SOON_S)
        expect(done.rc != 0, f"a node that cannot remove its stale mapping does not start the instance: {done}")
        owner = world.cluster.wait_online("lvm", None, SOON_S)["owner"]
        world.shell(standby, f"kill {holder}")
        world.cluster.run(owner, "online", "lvm")
        world.move(standby, "lvm")
        world.shell(owner, "! grep -s vg--lvm /sys/block/*/dm/name /proc/mounts | grep .")

        _wait_watched(world, "lvm")

        _throttle_pvmove(world, 1)
        world.shell(standby, "pvmove -b -i 600 -n wal $LUN3 $LUN1 >/dev/null 2>&1")
        world.wait_commits()
        world.shell(standby, "dmsetup table vg--lvm-pvmove0 | grep mirror")
        world.lab.power_off(standby)
        world.wait_left(standby, "lvm")
        owner = world.cluster.owner("lvm")
        world.shell(owner, "dmsetup table vg--lvm-pvmove0")     # The start did not wait for the copy.
        _throttle_pvmove(world, 50)
        world.restore()
        wait_until(lambda: "pvmove" not in world.shell(owner, "dmsetup ls"), SOON_S,
                   "the new owner finishes the pvmove")
        world.shell(owner, "e2fsck -fn /dev/vg-lvm/backup; lvremove -y vg-lvm/backup; vgreduce vg-lvm $LUN3")
        wait_until(lambda: not world.is_reserved(owner, SPARE_LUN), SOON_S, "the removed LUN is released")

        # No other node has time to notice this change.
        world.shell(owner, "vgextend vg-lvm $LUN3; lvextend -L +4m vg-lvm/wal $LUN3")
        owner = _power_cut(world)
        expect(world.is_reserved(owner, SPARE_LUN), "the takeover finds and reserves the new LUN")
        world.shell(owner, "lvreduce -fy -L -4m vg-lvm/wal; vgreduce vg-lvm $LUN3; pvremove $LUN3")
    world.cluster.apply(world.yaml)


def test_system_id_and_partition_table_follow_the_owner(world):
    world.move("db1", "lvm", "parts")
    for node in world.lab.nodes:
        node.put('global { system_id_source = "uname" }\n', "/etc/lvm/lvmlocal.conf")
    world.shell("db1", """vgchange -y --systemid db1 vg-lvm
                          echo ,160M | sfdisk -q --no-reread --no-tell-kernel -N 2 $LUN4""")
    with world.load("lvm", "parts"):
        world.move("db2", "lvm", "parts")
    expect(world.shell("db2", "vgs --noheadings -o systemid vg-lvm").strip() == "db2", "the owner has the system ID")
    expect(int(world.shell("db2", "blockdev --getsize64 $LUN4-part2")) == 160 << 20, "the partition table was reloaded")
