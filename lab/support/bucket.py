"""Backups in a bucket: a MinIO server in the lab's networks, and the files that the nodes need for it.

    with Bucket(world) as bucket:
        world.cluster.apply(bucket.shipping("keep: 1h") + instances)
        bucket.freeze()

The server listens in the management network, which is never cut and has no route out of the lab.
"""

import os
import secrets
import shutil
import signal
import subprocess
import tempfile
import threading
import unittest
from pathlib import Path
from typing import Any

from . import REPOSITORY
from .marks import SERVED_S
from .world import expect, wait_until

MINIO = "/var/cache/holdfast-engines/minio/bin/minio"
ADDRESS = "10.77.9.1:9000"
BUCKET, PREFIX = "backups", "lab/site"
URL = f"s3://{BUCKET}/{PREFIX}"
CREDENTIALS, KEY, RCLONE_CONFIG = "/etc/holdfast/backup.credentials", "/etc/holdfast/backup.key", "/root/rclone.conf"
EXPORT_OPTIONS = f"--from {URL} --endpoint http://{ADDRESS} --credentials {CREDENTIALS} --key {KEY}"
ACCESS_KEY = "holdfast-lab"
ENVIRONMENT = {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin"}     # without the host's proxies and credentials
AGE_HEADER = b"age-encryption.org/v1\n"
SCAN_S = 0.05


def _install() -> None:
    done = subprocess.run([REPOSITORY / "tools/install-engine", "minio"], capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise unittest.SkipTest(f"cannot install the S3 server: {done.stderr[-500:]}")


class Bucket:
    """While it is open, it also watches all command lines on the host for the secrets."""

    def __init__(self, world: Any, with_files: bool = True) -> None:
        """with_files: the nodes get the key and the credentials."""
        _install()
        self.world, self.with_files = world, with_files
        self.directory = Path(tempfile.mkdtemp(dir=world.folder))
        self.secret = secrets.token_hex(20)
        self.key = subprocess.run(["age-keygen"], capture_output=True, text=True, check=True).stdout
        self.secrets: tuple[str, ...] = (self.secret, self.key.split()[-1])
        self.config = (f"[lab]\ntype = s3\nprovider = Minio\nendpoint = http://{ADDRESS}\nenv_auth = false\n"
                       f"access_key_id = {ACCESS_KEY}\nsecret_access_key = {self.secret}\n")
        self.server: subprocess.Popen[bytes] | None = None
        self.exposed: set[str] = set()
        self.closed = threading.Event()
        self.watcher = threading.Thread(target=self._watch, daemon=True)

    def __enter__(self) -> "Bucket":
        (self.directory / "rclone.conf").write_text(self.config)
        self.start()
        self.rclone("mkdir", f"lab:{BUCKET}")
        if self.with_files:
            self.distribute()
        self.watcher.start()
        return self

    def __exit__(self, failure: object, *_: object) -> None:
        self.closed.set()
        self.watcher.join()
        try:
            if not failure:
                expect(not self.exposed, f"no command line has a secret: {self.exposed}")
        finally:
            self.stop()
            shutil.rmtree(self.directory)

    def distribute(self) -> None:
        credentials = f"[default]\naws_access_key_id = {ACCESS_KEY}\naws_secret_access_key = {self.secret}\n"
        for node in self.world.lab.nodes:
            for text, path in ((credentials, CREDENTIALS), (self.key, KEY), (self.config, RCLONE_CONFIG)):
                node.put(text, path, 0o600)

    @staticmethod
    def shipping(more: str = "") -> str:
        return (f"shipping: {{folder: '{URL}', endpoint: 'http://{ADDRESS}', credentials: {CREDENTIALS}, "
                f"encryption_key: {KEY}{', ' if more else ''}{more}}}\n")

    # -- the server

    def start(self) -> None:
        """In its own session, because a frozen process gets SIGHUP if its process group loses its parent."""
        environment = {**ENVIRONMENT, "HOME": str(self.directory), "MINIO_ROOT_USER": ACCESS_KEY,
                       "MINIO_ROOT_PASSWORD": self.secret, "MINIO_UPDATE": "off", "MINIO_CALLHOME_ENABLE": "off",
                       "MINIO_BROWSER": "off"}
        with (self.directory / "log").open("ab") as log:
            self.server = self.world.lab.client_popen(
                [MINIO, "server", "--quiet", "--address", ADDRESS, str(self.directory / "data")], env=environment,
                stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)
        wait_until(lambda: self._rclone("lsd", "lab:").returncode == 0, SERVED_S, "the S3 server answers")

    def stop(self) -> None:
        assert self.server
        self.server.kill()
        self.server.wait()

    def freeze(self) -> None:
        """The kernel still accepts connections, but nothing answers."""
        assert self.server
        self.server.send_signal(signal.SIGSTOP)

    def thaw(self) -> None:
        assert self.server
        self.server.send_signal(signal.SIGCONT)

    def has_partial_upload(self) -> bool:
        return any("part.1" in files for _, _, files in os.walk(self.directory / "data/.minio.sys/multipart"))

    # -- the objects, by their paths below the cluster's directory

    def _rclone(self, *argv: str, data: bytes = b"") -> Any:
        options = [f"--config={self.directory}/rclone.conf", "--retries=1", "--low-level-retries=1"]
        return self.world.lab.client_run(["rclone", *options, *argv], env=ENVIRONMENT, input=data,
                                         capture_output=True, timeout=SERVED_S)

    def rclone(self, *argv: str, data: bytes = b"") -> bytes:
        done = self._rclone(*argv, data=data)
        expect(done.returncode == 0, f"rclone {argv} succeeds: {done.stderr}")
        return bytes(done.stdout)

    def remote(self, path: str = "") -> str:
        return f"lab:{BUCKET}/{PREFIX}/{self.world.cluster.name}/{path}"

    def names(self, path: str) -> list[str]:
        return sorted(name.rstrip("/") for name in self.rclone("lsf", self.remote(path)).decode().splitlines())

    def write(self, path: str, data: bytes) -> None:
        self.rclone("rcat", self.remote(path), data=data)

    # -- secrets

    def _watch(self) -> None:
        while not self.closed.wait(SCAN_S):
            for pid in filter(str.isdigit, os.listdir("/proc")):
                try:
                    with open(f"/proc/{pid}/cmdline", encoding="utf-8", errors="replace") as file:
                        line = file.read()
                except OSError:
                    continue
                if any(secret in line for secret in self.secrets):
                    self.exposed.add(line.replace("\0", " "))

    def expect_no_secret_in(self, node: str, paths: str) -> None:
        done = self.world.lab[node].run(f"grep -rlFs -D skip -f - {paths}", check=False, timeout=SERVED_S,
                                        stdin="\n".join(self.secrets).encode())
        expect(not done.out, f"no file on {node} has a secret: {done.out}")

    def expect_encrypted(self, text: str) -> None:
        """Every object is an age file or a JSON document, and none has this text or a secret."""
        copy = Path(tempfile.mkdtemp(dir=self.directory))
        self.rclone("copy", f"lab:{BUCKET}", str(copy))
        files = [path for path in copy.rglob("*") if path.is_file()]
        expect(any(path.parent.name == "log" for path in files), f"the bucket has log files: {files}")
        for path in files:
            data = path.read_bytes()
            expect(path.suffix == ".json" or data.startswith(AGE_HEADER), f"{path.relative_to(copy)} is encrypted")
            expect(not any(word.encode() in data for word in (text, *self.secrets)),
                   f"{path.relative_to(copy)} has no row and no secret")
