"""Makes a local MinIO server distant and old, for bench/backup."""

import asyncio
import multiprocessing
import os
import shutil
import socket
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path

LINKS = 50_000      # to one file


async def _forward(reader: asyncio.StreamReader, writer: asyncio.StreamWriter, delay_s: float) -> None:
    def deliver(block: bytes) -> None:
        if not writer.is_closing():
            writer.write(block)
    loop = asyncio.get_running_loop()
    with suppress(OSError):
        while data := await reader.read(1 << 20):
            loop.call_later(delay_s, deliver, data)
            await writer.drain()
    await asyncio.sleep(delay_s)
    writer.close()


async def _serve(listener: socket.socket, port: int, round_trip_s: float) -> None:
    async def connect(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        writer.get_extra_info("socket").setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        await asyncio.sleep(round_trip_s)       # TCP's handshake
        responses, requests = await asyncio.open_connection("localhost", port, limit=1 << 20)
        await asyncio.gather(_forward(reader, requests, round_trip_s / 2),
                             _forward(responses, writer, round_trip_s / 2))
    await (await asyncio.start_server(connect, sock=listener, limit=1 << 20)).serve_forever()


def delay(own_port: int, port: int, round_trip_ms: int) -> None:
    """Forwards connections on loopback, with a delay and without a limit on bandwidth."""
    with socket.create_server(("127.0.0.1", own_port)) as listener:
        multiprocessing.get_context("fork").Process(
            target=lambda: asyncio.run(_serve(listener, port, round_trip_ms / 1000)), daemon=True).start()


def fill(sample: Path, objects: Iterable[Path]) -> None:
    """Copies a small object in MinIO's data directory, where it is a directory with one file that lacks its name."""
    source = sample / "xl.meta"
    for number, path in enumerate(objects):
        path.mkdir(parents=True)
        if number % LINKS:
            os.link(source, path / "xl.meta")
        else:
            source = Path(shutil.copy(source, path))
