"""Stand-ins for the database servers of three nodes, on loopback in a network namespace of the test's own."""

import os
import socket
import socketserver
import subprocess
import sys
import threading
from contextlib import contextmanager

HOSTS = {"db1": "127.0.0.11", "db2": "127.0.0.12", "db3": "127.0.0.13"}
PORT = 5432
DEADLINE_S = 90
INSIDE = "HOLDFAST_TEST_NAMESPACE"


def enter_namespace():
    """Runs this program again in a new network namespace."""
    if os.geteuid() != 0 or not os.path.exists("/usr/sbin/haproxy"):
        print("skipped: needs root and haproxy")
        sys.exit(77)
    if INSIDE not in os.environ:
        os.execvpe("unshare", ["unshare", "--net", "sh", "-c", 'ip link set lo up; exec "$@"', "sh", sys.executable,
                               *sys.argv], {**os.environ, INSIDE: "1"})


@contextmanager
def powered_off(node):
    """The node's packets vanish."""
    rules = f"table ip off {{ chain in {{ type filter hook input priority 0; ip daddr {HOSTS[node]} drop; }}; }}"
    subprocess.run(["nft", "-f", "-"], input=rules, text=True, check=True)
    try:
        yield
    finally:
        subprocess.run(["nft", "delete", "table", "ip", "off"], check=True)


class Reply(socketserver.BaseRequestHandler):
    def handle(self):
        while self.request.recv(1):
            self.request.sendall(self.server.name.encode())


class Server(socketserver.ThreadingTCPServer):
    """Answers each byte with the name of its node."""
    allow_reuse_address = daemon_threads = True

    def __init__(self, name, port=PORT, handler=Reply):
        super().__init__((HOSTS[name], port), handler)
        self.name = name
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def handle_error(self, *_):
        pass

    def end(self):
        self.shutdown()
        self.server_close()


class Session:
    """A client without timeouts of its own: reaching the deadline is an error of the test."""

    def __init__(self, port):
        self.socket = socket.create_connection(("127.0.0.1", port), DEADLINE_S)

    def node(self):
        """The node that answers, or "" if the session was ended."""
        try:
            self.socket.sendall(b"?")
            return self.socket.recv(3).decode()
        except ConnectionError:
            return ""

    def close(self):
        self.socket.close()


def reached(port):
    """The node that a new connection reaches, or ""."""
    try:
        session = Session(port)
    except ConnectionError:
        return ""
    with session.socket:
        return session.node()
