"""A node on a UDP socket, with a second one for its client."""

from __future__ import annotations

import heapq
import selectors
import socket
import time

from ._codec import MalformedError, decode
from ._host import Host
from .command import Command
from .node import Node, RefusedError

BUFFER = 1 << 22
"""Bytes that the system is asked to keep while the node is busy; it may give less."""


class SocketHost(Host):
    """Sends datagrams, and calls the node with what comes and when its timers end: one after the other."""

    def __init__(self, address: str, ui_port: int) -> None:
        super().__init__()
        self._gossip = open_socket(address, "-gossipAddr")
        self._ui = open_socket(f"127.0.0.1:{ui_port}", "-UIPort")
        self.address = "{}:{}".format(*self._gossip.getsockname())
        self._deadlines: list[tuple[float, str]] = []

    @property
    def now(self) -> float:
        return time.monotonic()

    def send(self, datagram: bytes, to: str) -> None:
        try:
            self._gossip.sendto(datagram, parse_address(to))
        except OSError:
            pass  # as good as lost on its way

    def schedule(self, timer: str, seconds: float | None) -> None:
        if seconds is not None:  # a canceled timer fires and calls nothing
            heapq.heappush(self._deadlines, (self.now + seconds, timer))

    def serve(self, node: Node) -> None:
        """Starts the node and runs it for ever."""
        node.on_start()
        with selectors.DefaultSelector() as selector:
            selector.register(self._gossip, selectors.EVENT_READ, self._take_datagram)
            selector.register(self._ui, selectors.EVENT_READ, self._take_command)
            while True:
                for key, _ in selector.select(self._wait()):
                    key.data(node)
                while self._deadlines and self._deadlines[0][0] <= self.now:
                    self.fire(heapq.heappop(self._deadlines)[1])

    def _wait(self) -> float | None:
        return max(0, self._deadlines[0][0] - self.now) if self._deadlines else None

    def _take_datagram(self, node: Node) -> None:
        datagram, (ip, port) = self._gossip.recvfrom(65536)
        node.receive(datagram, f"{ip}:{port}")

    def _take_command(self, node: Node) -> None:
        """Answers a client with nothing, or with the reason why the node refuses."""
        content, client = self._ui.recvfrom(65536)
        reason = ""
        try:
            node.obey(decode(Command, content))
        except MalformedError:
            reason = "this is no command of a client"
        except RefusedError as error:
            reason = str(error)
        self._ui.sendto(reason.encode(), client)


def open_socket(address: str, flag: str) -> socket.socket:
    """A UDP socket at this address. Ends the program where there is none to have."""
    opened = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    opened.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, BUFFER)
    try:
        opened.bind(parse_address(address))
    except OSError as error:
        raise SystemExit(f"{address} cannot be opened: {error.strerror}. Choose another one with {flag}.") from None
    return opened


def parse_address(text: str) -> tuple[str, int]:
    """IP and port of `ip:port`."""
    ip, port = text.rsplit(":", 1)
    return ip, int(port)
