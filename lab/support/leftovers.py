"""The state of the nodes that a scenario can change and that World.restore() does not undo."""

from concurrent.futures import ThreadPoolExecutor

from holdfast_lab import Lab

# Device names are left out, because they can change at a boot.
SCRIPT = r"""
cut -d' ' -f2,3 /proc/mounts
ip -o -4 address | awk '{print $2, $4}'
nft list ruleset
cksum /etc/passwd /etc/group /etc/hosts /etc/fstab /srv/*/data/postgresql*.conf /srv/*/data/pg_hba.conf
find /etc/lab /etc/holdfast /etc/systemd/system /dev/mapper /srv/*/data/base/*/PG_VERSION ! -type d
grep -H . /sys/class/net/*/mtu /sys/class/iscsi_session/*/recovery_tmo
grep -hvx 0 /sys/fs/ext4/*/errors_count | sed 's/^/ext4 errors: /'
grep -hvx running /sys/block/sd*/device/state
find /sys/fs/cgroup/system.slice -name cgroup.events -exec grep -l 'populated 1' {} +
"""


def node_state(lab: Lab) -> set[str]:
    """One line for each mount, address, firewall rule, service and so on, such as "db2: /mnt/backup ext4"."""
    def lines(name: str) -> list[str]:
        return [f"{name}: {line}" for line in lab[name].run(SCRIPT, check=False).out.splitlines()]
    with ThreadPoolExecutor() as pool:
        return set().union(*pool.map(lines, [node.name for node in lab.nodes]))
