"""Disks that are there and cannot be written: full, and read-only."""

from .scenario import scenario

MOUNT = "/srv/msgbox"
FILL = f"dd if=/dev/zero of={MOUNT}/big bs=1M; sync -f {MOUNT}"
FREE = f"rm -f {MOUNT}/big; sync -f {MOUNT}"
# An error makes ext4 read-only, as a damaged file system would.
FAIL = (f"mount -o remount,errors=remount-ro {MOUNT} && disk=$(awk '$2 == \"{MOUNT}\" {{print $1}}' /proc/mounts) && "
        "echo 1 > /sys/fs/ext4/$(basename $(readlink -f $disk))/trigger_fs_error")


@scenario("disk-full", "The disk of the database is full",
          "the instance does not fail over, and recovers when space is freed")
def disk_full(trial):
    node = trial.active

    def told():
        return trial.in_node(node, "cat /var/log/holdfastd.log").out.count("the disk is full")
    before = told()
    try:
        trial.fault(f"the disk of {trial.scenario.instance} was filled",
                    lambda: trial.world.in_node(node, FILL, check=False, timeout=120))
        trial.wait(lambda: told() > before, f"the log of {node} reports the full disk")
        trial.seen.append("the log reports the full disk")
    finally:
        trial.in_node(node, FREE)
    trial.served_again(trial.scenario.instance)


@scenario("disk-read-only", "The file system of the database became read-only",
          "the instance fails over immediately, because the fault is local to the node")
def disk_read_only(trial):
    trial.fault(f"the file system had an error on {trial.active}",
                lambda: trial.in_node(trial.active, FAIL))
    trial.moves()
    trial.gone(trial.active, trial.scenario.instance, 60)
