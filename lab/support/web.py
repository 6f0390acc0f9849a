"""holdfast-web in the lab's nodes, and its clients."""

import json
import subprocess
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any

from holdfast_lab import Lab, network, wait_until
from holdfast_lab.door import open_doors

PORT, PLAIN_PORT = 5412, 5411
START_S = 60


@dataclass
class Answer:
    status: int         # 0: none came
    text: str

    def json(self) -> Any:
        return json.loads(self.text)


def address(node: str) -> str:
    return f"10.77.0.{10 + int(node[2:])}"


def fetch(lab: Lab, node: str, path: str, session: str = "", body: Any = None, options: Iterable[str] = ()) -> Answer:
    """From the lab's client. The API is asked with TLS, all else without."""
    host = lab[node].address()
    url = f"https://{host}:{PORT}" if path.startswith("/api/") else f"http://{host}:{PLAIN_PORT}"
    argv = ["curl", "-sk", "--noproxy", "*", "--connect-timeout", "5", "--max-time", "180", "-w", "\n%{http_code}",
            *options, url + path]
    argv += ["-H", f"Authorization: Bearer {session}"] if session else []
    argv += [] if body is None else ["--data-binary", "@-"]
    client = lab.client_popen(argv, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
    text, _, status = client.communicate(json.dumps(body))[0].rpartition("\n")
    return Answer(int(status or 0), text)


def start_web(lab: Lab, nodes: Iterable[str] = ()) -> None:
    """Enabled, so that it is back after a power cut. Without names: on all nodes."""
    names = list(nodes) or [node.name for node in lab.nodes]
    for name in names:
        lab[name].run("{ id holdfast-web || useradd --system --user-group --no-create-home holdfast-web; } && "
                      "systemctl enable --now holdfast-web && sync -f /", check=True, timeout=START_S)
    for name in names:
        wait_until(lambda n=name: fetch(lab, n, "/liveness").status, START_S, f"holdfast-web answers on {name}")


def open_to_this_machine(lab: Lab) -> None:
    """Before start_web: links and pages then name ports of this machine's loopback, which lead to the nodes."""
    names = [node.name for node in lab.nodes]
    ports = open_doors(network.client_argv(lab.name, []), str(lab.folder), list(map(address, names)), PORT)
    hosts = json.dumps({name: f"127.0.0.1:{port}" for name, port in zip(names, ports)})
    for node in lab.nodes:
        node.put(f"name: {hosts}\n", "/etc/holdfast/web.yaml")


def stop_web(lab: Lab) -> None:
    for node in lab.nodes:
        if node.answers():
            node.run("systemctl disable --now holdfast-web", check=False, timeout=START_S)


def _as_user(node: Any, user: str, *argv: str) -> str:
    become = [] if user == "root" else ["setpriv", f"--reuid={user}", f"--regid={user}", "--init-groups", "--"]
    return str(node.run([*become, "holdfast", "web", *argv], check=True, timeout=START_S).out).strip()


def login_link(node: Any, user: str = "root", *options: str) -> str:
    return _as_user(node, user, "login", *options)


def api_token(node: Any, user: str = "root", *options: str) -> str:
    return _as_user(node, user, "token", *options)
