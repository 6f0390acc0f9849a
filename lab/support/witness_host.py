"""The witness host of the lab: corosync-qnetd in the lab's networks, with certificates of its own.

It listens at 10.77.9.1, in the management network, which is never cut. Its files are in the test's
folder: /etc/corosync of this machine is not touched. The certificates are made by the tools and in
the order of docs/how-to/witness.md.

Failure: a program that refuses raises CalledProcessError with what it said; one that does not listen
in time, DeadlineMissed.
"""

import base64
import os
import signal
import subprocess

from holdfast_lab import wait_until

ADDRESS = "10.77.9.1"
PORT = 5403
DATABASE = "/etc/corosync/qdevice/net/nssdb"
HERE = 'mount --bind "$0" /etc/corosync && exec "$@"'      # with the test's own /etc/corosync
START_S = 20


def _fetch(node, path):
    return base64.b64decode(node.run(["base64", path]).out)


class WitnessHost:
    """One corosync-qnetd; ended with the lab."""

    def __init__(self, lab, folder):
        self.lab = lab
        self.folder = os.path.join(folder, "witness-host")
        self.process = None

    def _argv(self, *argv):
        return ["unshare", "--mount", "sh", "-c", HERE, os.path.join(self.folder, "etc"), *argv]

    def _run(self, *argv):
        done = subprocess.run(self._argv(*argv), capture_output=True, text=True, check=False)
        if done.returncode != 0:
            raise RuntimeError(f"{' '.join(argv)}: exit {done.returncode}\n{done.stdout}{done.stderr}")

    def _file(self, name):
        return os.path.join(self.folder, "etc/qnetd/nssdb", name)

    def start(self):
        """Harmless while it runs."""
        if self.process and self.process.poll() is None:
            self.process.send_signal(signal.SIGCONT)
            return
        os.makedirs(os.path.join(self.folder, "etc/qnetd"), exist_ok=True)
        if not os.path.exists(self._file("qnetd-cacert.crt")):
            self._run("corosync-qnetd-certutil", "-i")
        own = f"lock_file={self.folder}/pid,local_socket_file={self.folder}/sock"
        with open(os.path.join(self.folder, "log"), "ab") as log:
            self.process = self.lab.client_popen(
                self._argv("corosync-qnetd", "-f", "-d", "-4", "-s", "req", "-S", own),
                stdout=log, stderr=log)
        wait_until(self._listens, START_S, "corosync-qnetd listens")

    def _listens(self):
        look = self.lab.client_run(["ss", "-Hltn", f"sport = :{PORT}"], capture_output=True,
                                   text=True)
        return str(PORT) in look.stdout

    def stop(self):
        self.process.kill()
        self.process.wait()

    def freeze(self):
        """It stands still, and its connections with it."""
        self.process.send_signal(signal.SIGSTOP)

    def thaw(self):
        self.process.send_signal(signal.SIGCONT)

    def certify(self, cluster):
        """A certificate for the cluster on every node."""
        first, *others = self.lab.nodes
        tool = "corosync-qdevice-net-certutil"
        with open(self._file("qnetd-cacert.crt"), "rb") as file:
            authority = file.read()
        for node in self.lab.nodes:
            node.put(authority, "/root/qnetd-cacert.crt")
            node.run([tool, "-i", "-c", "/root/qnetd-cacert.crt"], timeout=60)
        first.run([tool, "-r", "-n", cluster], timeout=60)
        with open(self._file("node.crq"), "wb") as file:
            file.write(_fetch(first, f"{DATABASE}/qdevice-net-node.crq"))
        self._run("corosync-qnetd-certutil", "-s", "-c", "/etc/corosync/qnetd/nssdb/node.crq", "-n",
                  cluster)
        with open(self._file(f"cluster-{cluster}.crt"), "rb") as file:
            first.put(file.read(), "/root/cluster.crt")
        first.run([tool, "-M", "-c", "/root/cluster.crt"], timeout=60)
        certificate = _fetch(first, f"{DATABASE}/qdevice-net-node.p12")
        for node in others:
            node.put(certificate, "/root/node.p12")
            node.run([tool, "-m", "-c", "/root/node.p12"], timeout=60)

    def log(self):
        with open(os.path.join(self.folder, "log"), encoding="utf-8", errors="replace") as file:
            return file.read()
