"""An application server whose holdfast-guard routes the instance `orders`, set up as in docs/how-to/route.md."""

import os
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager

from holdfast_lab import Lab, network, wait_until

from . import REPOSITORY, web
from .cluster import Cluster
from .guard_host import GuardHost
from .world import expect

LOCAL = "127.0.0.1"


def _wait_issued(lab: Lab) -> None:
    """At its first start, holdfast-web has a self-signed certificate for a moment. The guard must not pin that one."""
    with tempfile.TemporaryDirectory() as directory:
        verify = ["--no-insecure", "--cacert", Cluster(lab).fetch_ca(directory)]
        wait_until(lambda: all(web.fetch(lab, node.name, "/api/", options=verify).status for node in lab.nodes),
                   web.START_S, "holdfast-web has a certificate from the cluster's CA on every node")


@contextmanager
def routed(lab: Lab, *options: str) -> Iterator[GuardHost]:
    build = os.environ.get("HOLDFAST_BUILD", REPOSITORY / "build")
    web.start_web(lab)
    _wait_issued(lab)
    host = GuardHost(f"{build}/src/guard/holdfast-guard", network.client_argv(lab.name, []))
    try:
        nodes = ",".join(node.address() for node in lab.nodes)
        done = host.guard("setup", "orders", "--nodes", nodes, "--trust-nodes", *options,
                          stdin=web.api_token(lab["db1"], "root", "--role", "view"))
        expect(done.returncode == 0, f"setup succeeds: {done}")
        yield host
    except BaseException:
        print(host.read("log"), flush=True)
        raise
    finally:
        host.end()
        web.stop_web(lab)
