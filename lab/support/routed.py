"""An application server whose holdfast-guard routes the instance `orders`, set up as in docs/how-to/connect.md."""

import os
from collections.abc import Iterator
from contextlib import contextmanager

from holdfast_lab import Lab, network

from . import REPOSITORY, web
from .guard_host import GuardHost
from .world import expect

LOCAL = "127.0.0.1"


@contextmanager
def routed(lab: Lab, *options: str) -> Iterator[GuardHost]:
    build = os.environ.get("HOLDFAST_BUILD", REPOSITORY / "build")
    web.start_web(lab)
    host = GuardHost(f"{build}/src/guard/holdfast-guard", network.client_argv(lab.name, []))
    try:
        nodes = ",".join(node.address() for node in lab.nodes)
        done = host.guard("setup", "orders", "--nodes", nodes, *options,
                          stdin=web.api_token(lab["db1"], "root", "--role", "view"))
        expect(done.returncode == 0, f"setup succeeds: {done}")
        yield host
    except BaseException:
        print(host.read("log"), flush=True)
        raise
    finally:
        host.end()
        web.stop_web(lab)
