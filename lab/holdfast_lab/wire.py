"""A cable with a delay between two new interfaces in the lab's namespace.

It is a veth pair with netem, or two taps joined by wirefilter if the kernel lacks netem.
Failures: NetworkError names the command that failed, or the package to install.
"""

import json
import os
import shutil
import subprocess
from contextlib import suppress

from . import network, places, processes
from .waiting import wait_until

QUEUE = 20000                   # packets; holds the largest TCP windows of several connections
START_S = 30


def create(name: str, ends: tuple[str, str], rtt_ms: int) -> None:
    """The round trip must be even, because wirefilter delays by whole milliseconds."""
    network.ip(name, [f"link add {ends[0]} type veth peer name {ends[1]}"])
    try:
        for end in ends:
            network.call(["tc", "-n", places.namespace(name), "qdisc", "add", "dev", end, "root", "netem",
                          "delay", f"{rtt_ms // 2}ms", "limit", str(QUEUE)])
    except network.NetworkError:
        network.ip(name, [f"link delete {ends[0]}"])
        _start_wirefilter(name, ends, rtt_ms // 2)
    network.ip(name, [f"link set {end} txqueuelen {QUEUE}" for end in ends])


def _start_wirefilter(name: str, ends: tuple[str, str], delay_ms: int) -> None:
    if not shutil.which("wirefilter"):
        raise network.NetworkError("this kernel has no netem: install vde-wirefilter to delay packets")
    folder = places.run_folder(name) / f"wire.{ends[0]}"
    folder.mkdir()
    for end in ends:            # wirefilter splits its argument at the first colon, so each URL goes into a file
        (folder / end).write_text(f"tap://{end}\n")
    log = folder / "log"
    argv = ["nice", "-n", "-15", "wirefilter", "-v", ":".join(str(folder / end) for end in ends), "-d", str(delay_ms)]
    # wirefilter exits at the end of its input. A FIFO that it holds open for writing has none.
    os.mkfifo(folder / "input")
    with open(folder / "input", "r+b", buffering=0) as silence, log.open("wb") as output:
        process = subprocess.Popen(network.client_argv(name, argv), stdin=silence, stdout=output, stderr=output,
                                   start_new_session=True)
    (folder / "process.json").write_text(json.dumps(processes.identify(process.pid)))
    wait_until(lambda: "starting" in log.read_text() or process.poll() is not None, START_S, "start of wirefilter")
    if process.poll() is not None:
        raise network.NetworkError(f"wirefilter exited: {log.read_text()[-400:]}")


def delete(name: str, ends: tuple[str, str]) -> None:
    if not clean(name, ends[0]):
        network.ip(name, [f"link delete {ends[0]}"])


def clean(name: str, first_end: str = "*") -> bool:
    """Ends wirefilter, whose taps go with it. Returns whether there was one."""
    folders = list(places.run_folder(name).glob(f"wire.{first_end}"))
    for folder in folders:
        with suppress(FileNotFoundError, ValueError):
            processes.kill_and_wait(json.loads((folder / "process.json").read_text()))
        shutil.rmtree(folder)
    return bool(folders)
