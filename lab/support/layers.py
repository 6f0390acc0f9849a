"""A cluster with every storage layout, so that one fault tests them all.

Each instance has its data on /srv/NAME and its WAL on the nested mount /srv/NAME/wal. The array also serves NFS.
"""

from collections.abc import Iterator
from contextlib import ExitStack, contextmanager

from . import database
from .client import RowClient, wait_rows
from .evidence import keep
from .systemd_world import SystemdWorld
from .world import World, expect, wait_until

SOON_S = 300
KEY = "/etc/holdfast/disks.key"
SWITCH = "/etc/holdfast/switch.conf"
FILER = "10.77.2.2"
GROUP_LUNS, SPARE_LUN = (1, 2), 3
ADDRESSES = {"lvm": "10.77.0.131", "parts": "10.77.0.132", "crypt": "10.77.0.133", "files": "10.77.0.134"}
SETTINGS = "shared_buffers = 8MB\nmax_connections = 20\nmin_wal_size = 32MB\nmax_wal_size = 32MB\n"
RESERVED = ("lvm", "parts", "crypt")

# A node has one processor, which lvm and dmeventd would monopolize at their default priority.
LVM_CONF = "activation { process_priority = 0 monitoring = 0 reserved_memory = 1024 }\n"
SHELL = f"""set -e
[ -e /run/udev/control ] || export DM_DISABLE_UDEV=1
encrypt() {{
    cryptsetup -q luksFormat --pbkdf pbkdf2 --pbkdf-force-iterations 1000 --luks2-keyslots-size 1m $1 {KEY}
    cryptsetup open --key-file {KEY} $1 $2
}}
fill() {{
    mkdir -p /mnt/new
    mkfs.ext4 -q -b 4096 $1; mount $1 /mnt/new; mkdir /mnt/new/wal
    mkfs.ext4 -q -b 4096 $2; mount $2 /mnt/new/wal
    unpack /mnt/new /mnt/new/wal
    umount -R /mnt/new
}}
unpack() {{
    tar -xzm -b 512 -C $1; mv $1/data/pg_wal $2; ln -s ../wal/pg_wal $1/data/pg_wal
}}
"""
# Without udev, a service creates the persistent names of the partitions.
LINKS = """for name in $LUN2-part1 $LUN4-part1 $LUN4-part2; do
    until device=$(realpath -qe ${name%-part*})${name##*-part} && [ -b $device ]; do sleep 0.2; done
    ln -sf ../../${device#/dev/} $name
done
exec sleep infinity
"""
CREATE = {
    "lvm": """vgcreate vg-lvm $LUN1 $LUN2-part1
              lvcreate -n data -L 64m -i 2 vg-lvm; lvcreate -n wal -L 96m vg-lvm $LUN1
              fill /dev/vg-lvm/data /dev/vg-lvm/wal; vgchange -an vg-lvm""",
    "parts": "encrypt $LUN4-part2 new; fill $LUN4-part1 /dev/mapper/new; cryptsetup close new",
    "crypt": """encrypt $LUN5 outer; vgcreate inside /dev/mapper/outer; lvcreate -n data -L 96m inside
                vgcreate below $LUN6; lvcreate -n wal -L 128m below; encrypt /dev/below/wal new
                fill /dev/inside/data /dev/mapper/new
                cryptsetup close new; vgchange -an inside below; cryptsetup close outer""",
    "files": """mkdir -p /srv/export /var/lib/nfs/v4recovery; mount -t tmpfs -o mode=755 export /srv/export
                mkdir -p /srv/export/files/wal /srv/export/wal; unpack /srv/export/files /srv/export/wal
                ln -s wal /srv/export/link
                modprobe nfsd; mount -t nfsd nfsd /proc/fs/nfsd; touch /var/lib/nfs/etab
                exportfs -i -o rw,sync,fsid=0,root_squash,no_subtree_check 10.77.2.0/24:/srv/export
                rpc.mountd -N 2 -N 3; rpc.nfsd -N 3 --lease-time 10 --grace-time 10 4""",
}
# The nested mount comes first on purpose. Nodes list the export /link under the name of its target.
DISKS = {
    "lvm": ("/dev/mapper/vg--lvm-wal, mount: /srv/lvm/wal", "/dev/vg-lvm/data, mount: /srv/lvm"),
    "parts": (f"$LUN4-part2, mount: /srv/parts/wal, key_file: {KEY}", "$LUN4-part1, mount: /srv/parts"),
    "crypt": (f"/dev/below/wal, mount: /srv/crypt/wal, key_file: {KEY}", "/dev/inside/data, mount: /srv/crypt",
              f"$LUN5, key_file: {KEY}"),
    "files": (f"{FILER}:/link, mount: /srv/files/wal, type: nfs", f"{FILER}:/files, mount: /srv/files, type: nfs"),
}
INSTANCE = """  {name}:
    engine: {{type: postgresql, data: /srv/{name}/data}}
    disks: [{disks}]
    address: {address}
    start_timeout: 3min
    owners: {{preferred: [db1, db3]}}
    failure: {{failovers: unlimited, restarts: unlimited}}
"""


class LayersWorld(World):
    """Between scenarios, all nodes are up and all instances are online on any node."""

    names: tuple[str, ...] = tuple(ADDRESSES)

    def expand(self, text: str) -> str:
        for lun in range(1, 7):
            text = text.replace(f"$LUN{lun}", self.lab.device(lun))
        return text

    def shell(self, node: str, script: str, stdin: bytes = b"") -> str:
        return str(self.lab[node].run(SHELL + self.expand(script), stdin=stdin, check=True, timeout=SOON_S).out)

    def instance_yaml(self, name: str, address: str, *disks: str) -> str:
        listed = ", ".join(f"{{device: {disk}}}" for disk in disks)
        return self.expand(INSTANCE.format(name=name, address=address, disks=listed))

    def _lab_up(self) -> None:
        self.lab.up(self.size, luns=6, lun_size="320M", install=self.install, paths=self.paths)

    def bring_up(self, bare: bool = False) -> None:
        self.yaml = (self.yaml.partition("instances:")[0]
                     + f"fencing: [reservation, {{agent: fence_lab, options_file: {SWITCH}}}]\ninstances:\n"
                     + "".join(self.instance_yaml(name, ADDRESSES[name], *DISKS[name]) for name in self.names))
        self._lab_up()
        try:
            self._create_storage()
            self.cluster.init()
            self.cluster.apply(self.yaml, "db1", "--yes")
            self.restore()
            for node in self.lab.nodes:
                node.sync()
        except BaseException:
            keep(self.lab, "bring-up")
            self.lab.down()
            raise

    def _create_storage(self) -> None:
        self.shell("db1", r"""echo , | sfdisk -q --no-reread --no-tell-kernel $LUN2
                              printf ',128M\n,128M\n' | sfdisk -q --no-reread --no-tell-kernel $LUN4""")
        reread = "partx -u" if self.paths == 1 else "kpartx -s -u -p -part"
        for node in self.lab.nodes:
            node.put(LVM_CONF, "/etc/lvm/lvm.conf")
            node.run(["mkdir", "-p", "/etc/holdfast"], check=True)
            node.put("not a secret", KEY, 0o600)
            node.put("".join(f"[{one.name}]\nplug={one.name}\n" for one in self.lab.nodes), SWITCH, 0o600)
            if self.paths == 1 and not self.lab.has_systemd:
                node.put(self.expand(LINKS), "/etc/lab/partitions.sh")
                node.put("exec /bin/sh /etc/lab/partitions.sh\n", "/etc/lab/services/partitions")
                node.run("systemctl enable --now partitions", check=True)
            self.shell(node.name, f"""for lun in $LUN2 $LUN4; do blockdev --flushbufs $lun
                                          {reread} $(realpath $lun); done
                                      until [ -e $LUN2-part1 -a -e $LUN4-part2 ]; do sleep 0.1; done""")
        archive = database.archive(SETTINGS, self.lab.has_systemd)
        for name in self.names:
            self.shell("array" if name == "files" else "db1", CREATE[name], archive)

    def restore(self) -> None:
        self._power_and_networks()
        self.cluster.wait_members(self.size, SOON_S)
        for name in self.names:
            self.cluster.wait_online(name, None, SOON_S)

    def move(self, node: str, *names: str) -> None:
        """A node that has just booted refuses an instance until it has found the disks."""
        def moved(name: str) -> bool:
            return bool(self.cluster.owner(name) == node
                        or self.cluster.attempt(node, "move", name, node, "--yes", timeout=SOON_S).rc == 0)
        for name in names:
            wait_until(lambda n=name: moved(n), SOON_S, f"{name} moves to {node}")
            self.cluster.wait_online(name, node, SOON_S)

    def wait_left(self, node: str, *names: str) -> None:
        def left() -> bool:
            status = self.cluster.status()
            return bool(status) and all(one["phase"] == "online" and one["owner"] != node
                                        for one in status["instances"] if one["name"] in names)
        wait_until(left, SOON_S, f"{names} are online on another node than {node}")
        self.wait_commits()

    def wait_commits(self) -> None:
        wait_rows(self.clients.values(), 10, SOON_S)

    def wait_inactive(self, node: str) -> None:
        script = "cat /sys/block/*/dm/uuid /proc/mounts | grep -E '^(LVM|CRYPT)-| /srv/' || true"
        wait_until(lambda: not self.shell(node, script), SOON_S, f"{node} has no mappings and no mounts")

    def is_reserved(self, node: str, lun: int) -> bool:
        """Whether the node holds the reservation. The first command can get a unit attention."""
        out = self.shell(node, f"sg_persist -n -r $LUN{lun} || sg_persist -n -r $LUN{lun}")
        key = out.partition("Key=")[2].split()
        return bool(key) and int(key[0], 16) >> 32 & 0xffff == int(node[2:])

    @contextmanager
    def load(self, *names: str) -> Iterator[None]:
        """Runs a client on each instance, and then checks that no acknowledged row was lost or duplicated."""
        results = []
        with ExitStack() as stack:
            self.clients = {}
            for name in names:
                self.clients[name] = RowClient(self.lab, ADDRESSES[name], self.folder, 50, rest_ms=4 * self.rest_ms)
                stack.callback(lambda client: results.append(client.finish()), self.clients[name])
            self.wait_commits()
            yield
            self.wait_commits()
        expect(all(one["lost"] == one["doubled"] == 0 for one in results), f"no row is lost or duplicated: {results}")


class SystemdLayersWorld(LayersWorld, SystemdWorld):
    """With the udev rules and units of lvm2, which activate volume groups at boot."""

    names = ("lvm", "crypt")

    def _lab_up(self) -> None:
        self.lab.up(self.size, luns=6, lun_size="320M", with_systemd=True)

    def _create_storage(self) -> None:
        for node in self.cluster.members():
            self.install_package(node)
        super()._create_storage()
