"""Loop devices: each native node sees the same backing file through a device of its own.

    number = attach(path)       # direct I/O: nothing of it stays in the host's page cache
    vanish(number)              # from now on every read and write of it is an I/O error
    detach(number)

vanish is what makes a power cut true: when the last process of a dead node ends, the kernel unmounts
its file systems and would write what they still held, onto a disk that belongs to another node by
then. A device without a size refuses it all, the file system's own last words included.
Failure: OSError of the kernel. Devices that are still mounted when detached go with their mount.
"""

import errno
import fcntl
import os
import struct
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path

SET_FD, CLR_FD = 0x4C00, 0x4C01
SET_STATUS64, GET_STATUS64 = 0x4C04, 0x4C05
SET_DIRECT_IO = 0x4C08
CTL_GET_FREE = 0x4C82
STATUS_BYTES, LIMIT_AT = 232, 32           # struct loop_info64, its lo_sizelimit
SECTOR = 512                               # the least size there is; 0 means "all of the file"
ATTEMPTS = 100
LOOP_MAJOR = 7
EXT4_SHUTDOWN, NO_LOG_FLUSH = 0x8004587D, 2
FIFREEZE, FITHAW = 0xC0045877, 0xC0045878


@contextmanager
def _opened(path, flags=os.O_RDWR):
    fd = os.open(path, flags | os.O_CLOEXEC)
    try:
        yield fd
    finally:
        os.close(fd)


def _take_free(backing):
    """Somebody else may take a free one first: then the next."""
    for _ in range(ATTEMPTS):
        with _opened("/dev/loop-control") as control:
            number = fcntl.ioctl(control, CTL_GET_FREE)
        with _opened(f"/dev/loop{number}") as device:
            try:
                fcntl.ioctl(device, SET_FD, backing)
            except OSError as error:
                if error.errno == errno.EBUSY:
                    continue
                raise
            fcntl.ioctl(device, SET_DIRECT_IO, 1)
            return number
    raise OSError(errno.EBUSY, "no free loop device")


def attach(path):
    """A device for this file; returns its number."""
    with _opened(path, os.O_RDWR | os.O_DIRECT) as backing:
        return _take_free(backing)


def vanish(number, limit=SECTOR):
    status = bytearray(STATUS_BYTES)
    with _opened(f"/dev/loop{number}") as device:
        fcntl.ioctl(device, GET_STATUS64, status, True)
        struct.pack_into("<Q", status, LIMIT_AT, limit)
        fcntl.ioctl(device, SET_STATUS64, bytes(status))


def thaw(fd: int) -> None:
    """Thaws the file system of an open directory, if it is frozen."""
    try:
        fcntl.ioctl(fd, FITHAW)
    except OSError as error:
        if error.errno != errno.EINVAL:
            raise


@contextmanager
def shutting_down(pid: int, numbers: list[int]) -> Iterator[None]:
    """Afterwards shuts down the ext4 file systems that the process has mounted from these devices.

    ext4 takes a block beyond the end of a vanished device for a lack of memory. It retries a truncation
    forever, which also blocks every sync() on the host.
    """
    with ExitStack() as stack:
        devices, roots = {os.makedev(LOOP_MAJOR, number) for number in numbers}, {}
        mounts: list[str] = []
        with suppress(OSError):
            mounts = Path(f"/proc/{pid}/mountinfo").read_text().splitlines()
        for fields in (line.split() for line in mounts if " - ext4 " in line):
            device = os.makedev(*map(int, fields[2].split(":")))
            if device in devices and device not in roots:
                with suppress(OSError):
                    fd = stack.enter_context(_opened(f"/proc/{pid}/root{fields[4]}", os.O_RDONLY))
                    if os.fstat(fd).st_dev == device:
                        roots[device] = fd
        yield
        for fd in roots.values():
            fcntl.ioctl(fd, EXT4_SHUTDOWN, struct.pack("I", NO_LOG_FLUSH))
            thaw(fd)        # a process that waits for a frozen file system cannot die


def detach(number):
    with _opened(f"/dev/loop{number}") as device:
        try:
            fcntl.ioctl(device, CLR_FD)
        except OSError as error:
            if error.errno != errno.ENXIO:         # it is free already
                raise


def attached_below(folder, name=""):
    """Numbers of all devices whose file is in this folder, and begins with that name; removed or not."""
    found = []
    for entry in Path("/sys/block").glob("loop*/loop/backing_file"):
        try:
            if entry.read_text().startswith(f"{folder}/{name}"):
                found.append(int(entry.parents[1].name[4:]))
        except OSError:
            continue                               # detached meanwhile
    return found
