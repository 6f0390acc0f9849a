"""The kernels a lab can run, and the node's program they start.

    stock   user-mode-linux of Debian 13 (Linux 6.12). It intercepts system calls with ptrace.
    fast    user-mode-linux of Debian 14 (testing) with `seccomp=on`, which needs Linux 6.16 or later.

Each is unpacked into the cache with its own libc; nothing is installed. The kernel names its loader by a
relative path (./ld.so), so it must be started in its own directory.

prepare() uses the first kernel in HOLDFAST_LAB_KERNEL (default: fast,stock) that can be downloaded and boots.
It raises PrepareFailed if there is none.
"""

import fcntl
import hashlib
import os
import shutil
import subprocess
import tempfile
import time
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from . import places
from .initramfs import write_initramfs

TRIAL_BOOT_S = 60
MIRROR = "http://deb.debian.org/debian"
KEYRING = "/usr/share/keyrings/debian-archive-keyring.gpg"
LOADER = "lib/x86_64-linux-gnu/ld-linux-x86-64.so.2"
KEEP_S = 7 * 24 * 3600
SUITES = {"fast": "forky", "stock": "trixie"}
# Debian 13's libuv maps an io_uring. User-Mode Linux reports "Bad page map" and panics when such a process forks.
NO_IO_URING = "sysctl.kernel.io_uring_disabled=2"


class PrepareFailed(Exception):
    """This kernel cannot be had, or does not run here."""


@dataclass
class Kernel:
    """How to start a kernel."""
    kind: str                  # fast or stock
    release: str
    program: list              # argv before the kernel's arguments
    folder: str                # where it must be started
    arguments: list
    modules: str


def say(text):
    print(f"lab: {text}", flush=True)


def apt_configuration(work, suite):
    """Signatures are checked. A mirror that is some weeks behind is good enough for the lab's kernel."""
    for sub in ("lists/partial", "archives/partial"):
        (work / sub).mkdir(parents=True)
    (work / "status").touch()
    (work / "sources.list").write_text(f"deb [signed-by={KEYRING}] {MIRROR} {suite} main\n")
    conf = work / "apt.conf"
    conf.write_text(f'''Dir::State "{work}"; Dir::State::lists "{work}/lists";
Dir::State::status "{work}/status"; Dir::Cache "{work}"; Dir::Cache::archives "{work}/archives";
Dir::Etc::sourcelist "{work}/sources.list"; Dir::Etc::sourceparts "/dev/null";
Dir::Etc::preferencesparts "/dev/null"; APT::Architecture "amd64"; Acquire::Languages "none";
APT::Sandbox::User "root"; Acquire::Check-Valid-Until "false";
''')
    return conf


def _checked(argv, **options):
    done = subprocess.run(argv, capture_output=True, text=True, check=False, **options)
    if done.returncode != 0:
        raise PrepareFailed(f"{argv[0]}: {(done.stderr or done.stdout).strip()[-400:]}")
    return done.stdout


def _download(work, suite):
    env = dict(os.environ, APT_CONFIG=str(apt_configuration(work, suite)))
    say(f"downloading user-mode-linux from Debian {suite}")
    _checked(["apt-get", "-q", "update", "--error-on=any"], env=env)
    _checked(["apt-get", "-q", "download", "user-mode-linux", "libc6"], env=env, cwd=work)
    for package in work.glob("*.deb"):
        _checked(["dpkg-deb", "-x", str(package), str(work / "root")])


def _use_own_loader(program):
    """Let the program find its loader as ./ld.so instead of at the system's path."""
    data = bytearray(program.read_bytes())
    old, new = b"/lib64/ld-linux-x86-64.so.2\0", b"./ld.so\0"
    at = data.find(old)
    if at < 0:
        raise PrepareFailed("unexpected loader path in its program")
    data[at:at + len(old)] = new.ljust(len(old), b"\0")
    program.write_bytes(data)


def _assemble(work, folder):
    root = work / "root/usr"
    folder.mkdir()
    shutil.copy(root / "bin/linux.uml", folder / "linux")
    _use_own_loader(folder / "linux")
    shutil.copy(root / LOADER, folder / "ld.so")
    shutil.copy(root / "lib/x86_64-linux-gnu/libc.so.6", folder / "libc.so.6")
    shutil.move(root / "lib/uml/modules", folder / "modules")


def _describe(kind: str, folder: Path) -> Kernel:
    release = next((folder / "modules").iterdir()).name
    return Kernel(kind, release, ["/usr/bin/env", f"LD_LIBRARY_PATH={folder}", "./linux"], str(folder),
                  [NO_IO_URING, *(["seccomp=on"] if kind == "fast" else [])], str(folder / "modules" / release))


def _trial_boot(kernel):
    """Boot it to the node's program, which finds no identity, says so and powers off."""
    with tempfile.TemporaryDirectory(prefix="holdfast-lab-") as work:
        argv = kernel.program + ["mem=128M", f"uml_dir={work}", "umid=trial", "noreboot", "quiet",
                                 f"initrd={initramfs()}", "con=null", "con0=null,fd:1",
                                 "console=tty0", *kernel.arguments]
        try:
            done = subprocess.run(argv, cwd=kernel.folder, stdin=subprocess.DEVNULL,
                                  capture_output=True, timeout=TRIAL_BOOT_S, check=False,
                                  start_new_session=True)
        except subprocess.TimeoutExpired as late:
            raise PrepareFailed(f"no boot in {TRIAL_BOOT_S} s") from late
    if b"no identity" not in done.stdout:
        raise PrepareFailed(f"does not boot here: {done.stdout[-300:]!r}")


def _fetch(suite: str) -> Path:
    folder = places.cache() / f"kernel-{suite}"
    if not folder.exists():
        with tempfile.TemporaryDirectory(prefix="fetch-", dir=places.cache()) as work:
            _download(Path(work), suite)
            _assemble(Path(work), Path(work) / "kernel")
            (Path(work) / "kernel").rename(folder)
    return folder


def _build(path, finish):
    """Compile the node's program; finish(program, result) makes of it what is kept at `path`."""
    sources = sorted((places.repository() / "lab/node").glob("*.c"))
    say("building the node's program")
    places.cache().mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(prefix="node-", dir=places.cache()) as work:
        program, result = Path(work) / "init", Path(work) / "result"
        _checked(["gcc", "-std=c17", "-D_GNU_SOURCE", "-static", "-O2", "-Wall", "-Wextra",
                  "-o", str(program), *map(str, sources)])
        finish(program, result)
        result.rename(path)


def _built(suffix):
    """Where something made of the node's program is, or belongs: named after its sources."""
    sources = sorted((places.repository() / "lab/node").glob("*.[ch]"))
    digest = hashlib.sha256(b"".join(s.read_bytes() for s in sources)).hexdigest()[:16]
    return places.cache() / f"node-{digest}.{suffix}"


def initramfs():
    """The initramfs with the node's program, built when its sources changed."""
    path = _built("cpio")
    if not path.exists():
        _build(path, lambda program, result: write_initramfs(result, program.read_bytes()))
        _remove_old_builds(path)
    return path


def node_program():
    """The same program as a file, for nodes that are namespaces on the host's kernel."""
    path = _built("program")
    if not path.exists():
        _build(path, lambda program, result: program.rename(result))
        _remove_old_builds(path)
    return path


def native():
    """The host's own kernel."""
    return Kernel("native", os.uname().release, [], "/", [], "")


def _remove_old_builds(current):
    """Remove what was built from other sources over a week ago. Another checkout may still use a newer build."""
    for old in (*places.cache().glob("node-*.*"), *places.cache().glob("proved-*")):
        with suppress(FileNotFoundError):
            if current.stem not in old.name and old.stat().st_mtime < time.time() - KEEP_S:
                old.unlink()


def _proved(kernel):
    """Boot it once for each pair of kernel and node's program."""
    mark = places.cache() / f"proved-{SUITES[kernel.kind]}-{kernel.release}-{initramfs().stem}"
    if not mark.exists():
        say(f"trial boot of the {kernel.kind} kernel {kernel.release}")
        _trial_boot(kernel)
        mark.touch()
    return kernel


def prepare(retry=True):
    """The kernel to use. With retry=False a failed fetch of an earlier time is not tried again."""
    places.cache().mkdir(parents=True, exist_ok=True)
    with open(places.cache() / "lock", "w", encoding="ascii") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        return _choose(retry)


def _choose(retry):
    wanted = os.environ.get("HOLDFAST_LAB_KERNEL") or "fast,stock"
    kinds = wanted.split(",")
    if not set(kinds) <= set(SUITES):
        raise ValueError(f"HOLDFAST_LAB_KERNEL={wanted}: use fast, stock, or both separated by a comma")
    if os.uname().machine != "x86_64":
        raise PrepareFailed("the lab kernels run only on x86-64")
    reasons = []
    for kind in kinds:
        failed = places.cache() / f"failed-{SUITES[kind]}"
        if retry or not failed.exists():
            try:
                kernel = _proved(_describe(kind, _fetch(SUITES[kind])))
                failed.unlink(missing_ok=True)
                return kernel
            except (PrepareFailed, OSError) as reason:
                say(f"{kind} kernel: {reason}")
                failed.write_text(f"{reason}\n")
        reasons.append(f"{kind} kernel: {' '.join(failed.read_text().split())}")
    raise PrepareFailed("; ".join(reasons) + " (lab/prepare tries again)")
