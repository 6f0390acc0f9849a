"""Runs jobs in parallel within the host's capacity, and ends them on a timeout or an interruption."""

import math
import os
import select
import signal
import subprocess
import threading
import time
from collections.abc import Callable
from concurrent.futures import FIRST_COMPLETED, Future, ThreadPoolExecutor, wait
from contextlib import suppress
from pathlib import Path

from .job import CORES, SLOTS, SOURCE, Job, Result
from .output import Lines, results_of

POLL_S = 0.2
CLEANUP_S = 60                      # between SIGTERM and SIGKILL
END_WITH_PARENT = ["setpriv", "--pdeathsig", "TERM"]


def log_of(directory: Path, job: str) -> Path:
    return directory / f"{job}.log"


def fits(job: Job, running: list[Job]) -> bool:
    return (sum(other.slots for other in running) + job.slots <= SLOTS
            and not (job.needs == "host" and any(other.needs == "host" for other in running))
            and not (job.has_lab and sum(other.has_lab for other in running) >= CORES))


def follow(pid: int, log: Path, timeout_s: float, stop: threading.Event) -> tuple[Lines, bool]:
    """Reads the log until the process exits, without reaping it. Returns the lines and whether it exited."""
    lines: Lines = []
    begin, partial = time.monotonic(), ""
    with open(os.pidfd_open(pid), "rb", buffering=0) as process, log.open(errors="replace") as file:
        while True:
            exited = bool(select.select([process], [], [], POLL_S)[0])
            now = time.monotonic() - begin
            *complete, partial = (partial + file.read()).split("\n")
            lines += [(now, line) for line in complete]
            if exited or now > timeout_s or stop.is_set():
                return [*lines, (now, partial)], exited


def execute(job: Job, log: Path, lab: str, stop: threading.Event) -> list[Result]:
    env = {**os.environ, **job.env, "LAB": lab}
    log.parent.mkdir(parents=True, exist_ok=True)
    with log.open("w") as file, subprocess.Popen(
            [*END_WITH_PARENT, *job.argv], cwd=job.cwd, env=env, stdin=subprocess.DEVNULL, stdout=file,
            stderr=subprocess.STDOUT, start_new_session=True) as process:
        lines, exited = follow(process.pid, log, job.timeout_s, stop)
        if not exited:
            os.killpg(process.pid, signal.SIGTERM)
            follow(process.pid, log, CLEANUP_S, threading.Event())
        with suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)
    if job.has_lab:
        subprocess.run([SOURCE / "lab/down"], env=env, start_new_session=True, check=False)
    seconds = round(lines[-1][0], 2)
    if not exited:
        return [Result(job.name, "failed", seconds, f"timed out after {job.timeout_s:g} s")]
    return results_of(job, process.returncode, lines, seconds)


def run_all(jobs: list[Job], logs: Path, finished: Callable[[Job, list[Result]], None],
            last_start: float = math.inf) -> None:
    """Starts each job as soon as it fits, in the given order, until the monotonic time `last_start`.

    The first jobs start in any case. An interrupted job gets no result.
    """
    waiting, stop = list(jobs), threading.Event()
    running: dict[Future[list[Result]], Job] = {}
    with ThreadPoolExecutor(SLOTS) as pool:
        try:
            while waiting or running:
                for job in list(waiting):
                    if fits(job, list(running.values())):
                        waiting.remove(job)
                        lab = f"check-{os.getpid()}-{len(waiting)}"
                        running[pool.submit(execute, job, log_of(logs, job.name), lab, stop)] = job
                for future in wait(running, return_when=FIRST_COMPLETED).done:
                    finished(running.pop(future), future.result())
                if time.monotonic() > last_start:
                    waiting.clear()
        finally:
            stop.set()
