"""Two emulated machines on one cable, and Linux's NVMe target.

    db1    Debian 12's kernel, which has no ioctl that reads keys
    db2    the kernel of Debian unstable; it also is the array, which it reaches over TCP as db1 does

Each is a host of its own to the array. The cable is a pair of sockets: nothing listens on this computer.
"""

import os
import re
import select
import shutil
import socket
import subprocess
import time
from contextlib import ExitStack, contextmanager
from pathlib import Path

import kernels
from holdfast_lab import wait_until
from holdfast_lab.initramfs import write_initramfs

PATIENCE_S = 300
HOUR_S = 3600       # the kernels' own patience with a path: one that is silent has to be found by our code
DISK, PLAIN_DISK = "/dev/nvme0n1", "/dev/nvme0n2"       # with reservations, and without
SUBSYSTEM = "nqn.2014-08.org.example:array"
TARGET = "/sys/kernel/config/nvmet"
PORTS = (1, 2)

INIT = b"""#!/bin/busybox sh
/bin/busybox --install -s /bin
export PATH=/sbin:/bin
mkdir -p /proc /sys /tmp /run /etc /mnt
mount -t proc proc /proc; mount -t sysfs sysfs /sys; mount -t devtmpfs dev /dev; mount -t tmpfs tmp /tmp
for module in /modules/*; do insmod $module; done
exec </dev/ttyS1 >/dev/ttyS1 2>&1
stty raw -echo
echo "ended 0"
while read -r line; do eval "$line" </dev/null; printf '\\nended %s\\n' $?; done
"""


def with_libraries(programs):
    """{path in the machine: bytes} of {name: program}."""
    files = {"bin/busybox": Path(shutil.which("busybox")).read_bytes()}
    for name, program in programs.items():
        files[f"sbin/{name}"] = Path(program).read_bytes()
        for library in re.findall(r"/(\S+) \(0x", kernels.output("ldd", program)):
            files[library] = Path("/", library).read_bytes()
    return files


class Machine:
    """Its shell is on its second serial port, what its kernel says in a file."""

    def __init__(self, number, suite, files, cable, work):
        kernel = kernels.fetch(suite)
        self.number, self.log = number, work / f"db{number}.log"
        modules = {f"modules/{path.name}": path.read_bytes() for path in (kernel / "modules").iterdir()}
        write_initramfs(work / f"db{number}.cpio", INIT, files | modules)
        self.process = subprocess.Popen(
            ["setpriv", "--pdeathsig", "KILL", "qemu-system-x86_64", "-accel", "tcg", "-m", "640", "-nodefaults",
             "-display", "none", "-no-reboot", "-kernel", kernel / "vmlinuz", "-initrd", work / f"db{number}.cpio",
             "-append", "console=ttyS0 quiet panic=-1 mitigations=off cryptomgr.notests no_timer_check tsc=unstable",
             "-serial", f"file:{self.log}", "-serial", "stdio", "-netdev", f"socket,id=cable,fd={cable.fileno()}",
             "-device", f"virtio-net-pci,netdev=cable,romfile=,mac=52:54:00:00:00:0{number}"],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0, pass_fds=[cable.fileno()])

    def end(self):
        self.process.kill()
        self.process.communicate()

    def answer(self):
        said, end = b"", time.monotonic() + PATIENCE_S
        while not (ended := re.search(rb"ended (\d+)\n$", said)):
            ready = select.select([self.process.stdout], [], [], max(0, end - time.monotonic()))[0]
            more = os.read(self.process.stdout.fileno(), 65536) if ready else b""
            if not more:
                self.process.kill()
                raise TimeoutError(f"db{self.number} does not answer: {said!r} {self.log.read_text()[-2000:]}")
            said += more
        return int(ended[1]), said[:ended.start()].decode(errors="replace").strip()

    def run(self, line, check=True):
        self.process.stdin.write(line.encode() + b"\n")
        status, said = self.answer()
        assert status == 0 or not check, f"db{self.number}: {line}: {said}"
        return said

    def await_file(self, path):
        wait_until(lambda: self.run(f"ls -d {path}", check=False) == path, PATIENCE_S, f"{path} on db{self.number}")

    def connect(self, port):
        host = f"00000000-0000-4000-8000-00000000000{self.number}"
        self.run(f"echo transport=tcp,traddr=10.0.{port}.9,trsvcid=4420,nqn={SUBSYSTEM},hostid={host},"
                 f"hostnqn=nqn.2014-08.org.nvmexpress:uuid:{host},reconnect_delay=1,keep_alive_tmo={HOUR_S} "
                 ">/dev/nvme-fabrics")

    def paths(self):
        """The state of each."""
        return self.run("cat /sys/class/nvme/nvme*/state").split()


def make_array(machine):
    subsystem = f"{TARGET}/subsystems/{SUBSYSTEM}"
    machine.run(f"mount -t configfs none /sys/kernel/config && mkdir {subsystem} && "
                f"echo 1 >{subsystem}/attr_allow_any_host")
    for port in PORTS:
        machine.run(f"ip address add 10.0.{port}.9/24 dev eth0 && mkdir {TARGET}/ports/{port} && cd "
                    f"{TARGET}/ports/{port} && echo tcp >addr_trtype && echo ipv4 >addr_adrfam && echo 10.0.{port}.9 "
                    f">addr_traddr && echo 4420 >addr_trsvcid && ln -s {subsystem} subsystems/ && cd /")


def add_disk(machines, device, reservations):
    """One after the other, so that each has the same name on both."""
    number = device[-1]
    folder = f"{TARGET}/subsystems/{SUBSYSTEM}/namespaces/{number}"
    machines[1].run(f"truncate -s 64M /tmp/disk{number} && mkdir {folder} && cd {folder} && "
                    f"echo -n /tmp/disk{number} >device_path && echo 1 >buffered_io && "
                    f"echo {reservations:d} >resv_enable && echo 1 >enable && cd /")
    for machine in machines:
        machine.run("echo 1 >/sys/class/nvme/nvme0/rescan_controller")      # a new host may miss the array's notice
        machine.await_file(device)


@contextmanager
def booted(programs, work):
    """db1 and db2, each with these programs and two paths to the array."""
    files = with_libraries(programs)
    with ExitStack() as stack:
        machines = []
        for number, suite, cable in zip((1, 2), ("bookworm", "sid"), socket.socketpair(), strict=True):
            with cable:
                machines.append(Machine(number, suite, files, cable, work))
            stack.callback(machines[-1].end)
        for machine in machines:
            machine.answer()
            machine.run("ip link set lo up && ip link set eth0 up")
            machine.run(f"echo {HOUR_S} >/sys/module/nvme_core/parameters/io_timeout")
        make_array(machines[1])
        for port in PORTS:
            machines[0].run(f"ip address add 10.0.{port}.1/24 dev eth0")
        for machine in machines:
            machine.connect(PORTS[0])
        add_disk(machines, DISK, True)
        add_disk(machines, PLAIN_DISK, False)
        for machine in machines:
            machine.connect(PORTS[1])
            machine.await_file("/sys/block/nvme0c1n1")
            machine.await_file("/sys/block/nvme0c1n2")
        yield machines
