"""An initramfs with one program: a cpio archive ("newc") of /init and the console's device.

Failure: none of its own; what the disk refuses is passed on.
"""

import stat
from pathlib import PurePath


def _member(number, name, mode, data=b"", device=(0, 0)):
    encoded = name.encode() + b"\0"
    fields = [number, mode, 0, 0, 1, 0, len(data), 0, 0, device[0], device[1], len(encoded), 0]
    head = b"070701" + b"".join(b"%08X" % f for f in fields) + encoded
    return head + b"\0" * (-len(head) % 4) + data + b"\0" * (-len(data) % 4)


def write_initramfs(path, program, files=None):
    """Write the archive with `program` as /init, and `files`: {path without the first slash: bytes}."""
    files = files or {}
    folders = sorted({str(folder) for name in files for folder in PurePath(name).parents[:-1]})
    members = [
        _member(1, "dev", stat.S_IFDIR | 0o755),
        _member(2, "dev/console", stat.S_IFCHR | 0o600, device=(5, 1)),
        _member(3, "init", stat.S_IFREG | 0o755, program),
        *(_member(4, folder, stat.S_IFDIR | 0o755) for folder in folders),
        *(_member(5, name, stat.S_IFREG | 0o755, data) for name, data in files.items()),
        _member(0, "TRAILER!!!", 0),
    ]
    path.write_bytes(b"".join(members))
