"""Makes certificates for the tests of holdfast-web and holdfast-guard, as NAME.pem and NAME.key in a directory."""

import base64
import hashlib
import subprocess
from datetime import datetime, timedelta, timezone
from pathlib import Path

CONFIG = ("[ca]\ndefault_ca = own\n[own]\ndatabase = index\nnew_certs_dir = .\nrand_serial = yes\ndefault_md = sha256\n"
          "policy = any\nx509_extensions = extensions\n[any]\ncommonName = supplied\n[extensions]\n")


def _openssl(directory, *words):
    return subprocess.run(["openssl", *words], cwd=directory, check=True, capture_output=True).stdout


def issue(directory, name, issuer=None, names="IP:127.0.0.1", key=None, seconds=(-3600, 86400), more=""):
    """With names=None it makes a CA certificate. `key` reuses the key and the subject of another certificate."""
    key = key or name
    if not Path(directory, f"{key}.key").exists():
        _openssl(directory, "ecparam", "-genkey", "-noout", "-name", "P-256", "-out", f"{key}.key")
    Path(directory, "index").write_text("")
    Path(directory, "ca.cnf").write_text(CONFIG + more + (f"subjectAltName = {names}\n" if names else
                                                          "basicConstraints = critical,CA:true\n"))
    start, end = (f"{datetime.now(timezone.utc) + timedelta(seconds=one):%Y%m%d%H%M%SZ}" for one in seconds)
    _openssl(directory, "req", "-new", "-key", f"{key}.key", "-subj", f"/CN={key}", "-out", "request")
    _openssl(directory, "ca", "-batch", "-notext", "-config", "ca.cnf", "-in", "request", "-out", f"{name}.pem",
             "-startdate", start, "-enddate", end, "-keyfile", f"{issuer or key}.key",
             *(["-cert", f"{issuer}.pem"] if issuer else ["-selfsign"]))
    return Path(directory, f"{name}.pem").read_text()


def pin(directory, name):
    key = _openssl(directory, "pkey", "-pubout", "-outform", "DER", "-in", f"{name}.key")
    return base64.b64encode(hashlib.sha256(key).digest()[:18]).decode()
