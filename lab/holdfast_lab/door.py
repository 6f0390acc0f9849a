"""A door into a lab: ports on this machine's loopback that lead to its nodes, for a browser outside.

The ports are opened here. Who serves them runs inside the lab's networks, and ends when the lab has gone.
"""

import asyncio
import contextlib
import os
import socket
import subprocess
import sys
from collections.abc import Sequence

FIRST_PORT = 5421
LOOK_S = 1
CONNECT_S = 3


def open_doors(inside: Sequence[str], folder: str, addresses: Sequence[str], port: int) -> list[int]:
    """A port for each address. inside: what runs a command in the lab; folder: is there as long as that is."""
    doors = [_listen(FIRST_PORT + n) for n in range(len(addresses))]
    ways = [f"{door.fileno()}={address}" for door, address in zip(doors, addresses)]
    try:
        subprocess.run(["setsid", "--fork", *inside, sys.executable, "-I", __file__, folder, str(port), *ways],
                       check=True, pass_fds=[door.fileno() for door in doors], stdin=subprocess.DEVNULL,
                       stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        return [door.getsockname()[1] for door in doors]
    finally:
        for door in doors:
            door.close()


def _listen(wanted: int) -> socket.socket:
    try:
        return socket.create_server(("127.0.0.1", wanted))
    except OSError:
        return socket.create_server(("127.0.0.1", 0))


async def _copy(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    with contextlib.closing(writer), contextlib.suppress(OSError):
        while data := await reader.read(65536):
            writer.write(data)
            await writer.drain()


async def _serve(door: socket.socket, address: str, port: int) -> asyncio.AbstractServer:
    async def lead(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with contextlib.closing(writer), contextlib.suppress(OSError, asyncio.TimeoutError):
            from_node, to_node = await asyncio.wait_for(asyncio.open_connection(address, port), CONNECT_S)
            await asyncio.gather(_copy(reader, to_node), _copy(from_node, writer))
    return await asyncio.start_server(lead, sock=door)


async def _main(folder: str, port: str, *ways: str) -> None:
    """The folder is held open: one of the same name that a later lab has is another."""
    own = os.open(folder, os.O_RDONLY)
    for fd, address in (way.split("=") for way in ways):
        await _serve(socket.socket(fileno=int(fd)), address, int(port))
    while os.readlink(f"/proc/self/fd/{own}") == os.path.realpath(folder):
        await asyncio.sleep(LOOK_S)


if __name__ == "__main__":
    asyncio.run(_main(*sys.argv[1:]))
