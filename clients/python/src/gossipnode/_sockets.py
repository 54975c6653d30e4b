"""Runs a node in real time, with one UDP socket for gossip and another for client commands."""

import contextlib
import heapq
import selectors
import socket
import time

from ._codec import MalformedError, decode
from ._host import Host
from .command import Command
from .node import Node, RefusedError

RECEIVE_BUFFER_BYTES = 1 << 22
"""Requested size of the socket receive buffer. The operating system may grant less."""

SEND_BUFFER_BYTES = 1 << 18
"""Requested size of the send buffer. On macOS, a datagram must fit in this buffer, which has 9,216 bytes by default."""


class SocketHost(Host):
    """A single-threaded event loop that dispatches datagrams and timers to a node."""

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
            pass  # A failed send is equivalent to packet loss.

    def schedule(self, timer: str, seconds: float | None) -> None:
        if seconds is not None:  # A canceled timer stays in the heap, and `fire` ignores it.
            heapq.heappush(self._deadlines, (self.now + seconds, timer))

    def serve(self, node: Node) -> None:
        """Starts the node and runs the event loop forever."""
        node.on_start()
        with selectors.DefaultSelector() as selector:
            selector.register(self._gossip, selectors.EVENT_READ, self._receive_datagram)
            selector.register(self._ui, selectors.EVENT_READ, self._receive_command)
            while True:
                for key, _ in selector.select(self._time_until_next_timer()):
                    key.data(node)
                now = self.now  # Timers that become due in this loop must not keep the sockets from being read.
                while self._deadlines and self._deadlines[0][0] <= now:
                    self.fire(heapq.heappop(self._deadlines)[1])

    def _time_until_next_timer(self) -> float | None:
        return max(0, self._deadlines[0][0] - self.now) if self._deadlines else None

    def _receive_datagram(self, node: Node) -> None:
        try:
            datagram, (ip, port) = self._gossip.recvfrom(65536)
        except ConnectionResetError:
            return  # Windows reports here that an earlier datagram was sent to a closed port.
        node.receive(datagram, f"{ip}:{port}")

    def _receive_command(self, node: Node) -> None:
        """Handles a client command. The reply is empty on success and contains the error message otherwise."""
        try:
            content, client = self._ui.recvfrom(65536)
        except ConnectionResetError:
            return  # On Windows, an earlier client exited before the reply arrived.
        reason = ""
        try:
            node.handle_command(decode(Command, content))
        except MalformedError:
            reason = "malformed client command"
        except RefusedError as error:
            reason = str(error)
        self._ui.sendto(reason.encode(errors="replace"), client)


def open_socket(address: str, flag: str) -> socket.socket:
    """Binds a UDP socket. Exits the program if the address is unavailable."""
    opened = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    with contextlib.suppress(OSError):  # Some systems reject a large size instead of capping it.
        opened.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, SEND_BUFFER_BYTES)
        opened.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, RECEIVE_BUFFER_BYTES)
    try:
        opened.bind(parse_address(address))
    except OSError as error:
        raise SystemExit(f"Cannot listen on {address}: {error.strerror}. Choose another address with {flag}.") from None
    return opened


def parse_address(text: str) -> tuple[str, int]:
    """Splits `ip:port` into the IP address and the port."""
    ip, port = text.rsplit(":", 1)
    return ip, int(port)
