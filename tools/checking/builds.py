"""The two builds that the tests use, and the job that runs the staged product in a lab."""

import os
import shutil
from pathlib import Path

from .job import SLOTS, SOURCE, Job

BUILD = Path(os.environ.get("HOLDFAST_BUILD", SOURCE / "build/check")).resolve()
SANITIZED = BUILD.with_name(BUILD.name + "-sanitized")
FAST_LINKER = ["-Dc_link_args=-fuse-ld=gold"] if shutil.which("ld.gold") else []
# -g1 is enough for stack traces and compiles faster. UBSan's instrumentation causes false conversion warnings.
OPTIONS = {
    BUILD: ["-Dwerror=true", "-Dtests=true", "-Ddebug=false", "-Dc_args=-g1"],
    SANITIZED: ["-Dwerror=true", "-Dtests=true", "-Ddebug=false", "-Doptimization=0", "-Db_sanitize=address,undefined",
                "-Dc_args=-g1 -Wno-conversion -fno-sanitize-recover=all", *FAST_LINKER],
}
PRODUCT = ["--stage", *(f"test/{name}" for name in (
    "hf_client", "hf_mariadb_client", "hf_driver_tool", "hf_large_cluster", "holdfastd_next"))]
KERNEL_SLOTS = 2


def in_lab(name: str, nodes: str, *argv: str, alone: bool = False) -> Job:
    return Job(name, list(argv), slots=SLOTS if alone else KERNEL_SLOTS if nodes == "kernels" else 1, needs=nodes,
               counted=True, targets={BUILD: PRODUCT}, reads=["lab", "package-lock.json"])
