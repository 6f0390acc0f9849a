"""Records every packet on the lab's networks, except the one on which the lab types into the nodes' terminals.

    with Capture(lab) as capture:
        ...
    assert not capture.contains(b"secret")
"""

import base64
import socket
import struct
import threading
from contextlib import suppress

from holdfast_lab import Lab, network

ETH_P_ALL = 3
SO_RCVBUFFORCE = 33
SOL_PACKET, PACKET_STATISTICS = 263, 6
TERMINALS, SOURCE_OFFSET = bytes([10, 77, 9]), 26       # of an IPv4 packet in an Ethernet frame


class Capture:
    def __init__(self, lab: Lab) -> None:
        self.lab = lab
        self.packets: list[bytes] = []
        self.dropped = 0
        self._ready, self._stop = threading.Event(), threading.Event()
        self._thread = threading.Thread(target=self._run, daemon=True)

    def __enter__(self) -> "Capture":
        self._thread.start()
        if not self._ready.wait(30):
            raise RuntimeError("the capture did not start")
        return self

    def __exit__(self, *_: object) -> None:
        self._stop.set()
        self._thread.join()

    def _run(self) -> None:
        network.enter(self.lab.name)
        with socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(ETH_P_ALL)) as raw:
            raw.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 1 << 29)
            raw.settimeout(0.2)
            self._ready.set()
            while not self._stop.is_set():
                with suppress(TimeoutError):
                    packet = raw.recv(1 << 17)
                    if not packet.startswith(TERMINALS, SOURCE_OFFSET):
                        self.packets.append(packet)
            self.dropped = struct.unpack("II", raw.getsockopt(SOL_PACKET, PACKET_STATISTICS, 8))[1]

    def contains(self, secret: bytes) -> bool:
        """As it is, in hexadecimal or in Base64."""
        forms = (secret, secret.hex().encode(), base64.b64encode(secret[:len(secret) // 3 * 3]))
        return any(form in packet for packet in self.packets for form in forms)
