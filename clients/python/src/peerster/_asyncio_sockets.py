"""Stand-ins for the selector of an asyncio loop, and for the stream servers that asyncio hands to a program."""

import asyncio
import selectors
import socket
from dataclasses import dataclass, field
from typing import Any

from peerster._udp import Host, unsupported


class Selector(selectors._BaseSelectorImpl):
    """Reports the virtual sockets that are ready, and never waits."""

    _register = (
        selectors._BaseSelectorImpl.register
    )  # Inside an application, the inherited method rejects these sockets.

    def __init__(self, host: Host) -> None:
        super().__init__()
        self._host = host

    def register(self, fileobj: Any, events: int, data: Any = None) -> selectors.SelectorKey:
        if (fileobj if isinstance(fileobj, int) else fileobj.fileno()) not in self._host.sockets:
            unsupported("add_reader, add_writer and sock_* on anything but its UDP sockets", "use a task or a queue")()
        self._host.loop.call_soon(bool)  # Wakes the loop, because the socket may already be ready.
        return self._register(fileobj, events, data)

    def select(self, timeout: float | None = None) -> list[tuple[selectors.SelectorKey, int]]:
        keys = self._fd_to_key.values()  # type: ignore[attr-defined]
        return [(key, events) for key in keys if (events := key.events & self._host.poll(key.fd))]


@dataclass
class SocketView:
    """Describes a server's socket, like asyncio's ``TransportSocket``. Socket options are stored but have no effect."""

    address: tuple[str, int]
    type: socket.SocketKind = socket.SOCK_STREAM
    family: socket.AddressFamily = socket.AF_INET
    proto: int = 0
    _options: dict[tuple[int, int], Any] = field(default_factory=dict)

    def getsockname(self) -> tuple[str, int]:
        return self.address

    def setsockopt(self, level: int, option: int, value: Any, length: int = 0) -> None:
        self._options[level, option] = value

    def getsockopt(self, level: int, option: int, length: int = 0) -> Any:
        return self._options.get((level, option), bytes(length) if length else 0)


class IdleServer(asyncio.AbstractServer):
    """A stream server that never receives a connection, because no application can open one."""

    def __init__(self, loop: asyncio.AbstractEventLoop, address: Any, is_serving: bool) -> None:
        self._loop, self._is_serving, self._closed = loop, is_serving, asyncio.Event()
        self.sockets: tuple[SocketView, ...] = (SocketView(address),)

    def get_loop(self) -> asyncio.AbstractEventLoop:
        return self._loop

    def is_serving(self) -> bool:
        return self._is_serving

    async def start_serving(self) -> None:
        self._is_serving = True

    async def serve_forever(self) -> None:
        await self.start_serving()
        try:
            await self._closed.wait()
        finally:
            self.close()
        raise asyncio.CancelledError  # asyncio's own server also ends this call in this way.

    def close(self) -> None:
        self._is_serving, self.sockets = False, ()
        self._closed.set()

    async def wait_closed(self) -> None:
        await self._closed.wait()

    def close_clients(self) -> None:
        """Does nothing, because there are no clients."""

    abort_clients = close_clients
