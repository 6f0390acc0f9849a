"""Certificates for the other contenders, of the kind that Holdfast issues: P-256 keys, with the node's address."""

import subprocess
import tempfile
from pathlib import Path

from holdfast_lab import Lab

DIRECTORY = "/etc/server-tls"
CA, CERTIFICATE, KEY = (f"{DIRECTORY}/{name}" for name in ("ca.crt", "server.crt", "server.key"))
POSTGRESQL = {"ssl": "on", "ssl_cert_file": CERTIFICATE, "ssl_key_file": KEY}
POSTGRESQL_LINES = "".join(f"{name} = '{value}'\n" for name, value in POSTGRESQL.items())
LIBPQ = {"sslmode": "verify-full", "sslrootcert": CA}


def install(lab: Lab, user: str) -> None:
    with tempfile.TemporaryDirectory() as directory:
        def issue(name: str, subject: str, *options: str) -> None:
            subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
                            "-nodes", "-keyout", f"{name}.key", "-out", f"{name}.crt", "-subj", f"/CN={subject}",
                            *options], cwd=directory, check=True, capture_output=True)
        issue("ca", "Benchmark")
        for node in lab.nodes:
            issue("server", node.address(), "-CA", "ca.crt", "-CAkey", "ca.key", "-addext", "basicConstraints=CA:false",
                  "-addext", f"subjectAltName=IP:{node.address()}")
            node.run(["mkdir", "-p", DIRECTORY])
            for path in (CA, CERTIFICATE, KEY):
                node.put(Path(directory, Path(path).name).read_text(encoding="ascii"), path, 0o600)
            node.run(f"chown -R {user}: {DIRECTORY} && sync -f {DIRECTORY}")
