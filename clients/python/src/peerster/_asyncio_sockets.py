"""Stand-ins for the sockets and servers that asyncio hands to a program."""

import asyncio
import socket
from dataclasses import dataclass, field
from typing import Any


@dataclass
class SocketView:
    """Describes an endpoint, like asyncio's ``TransportSocket``. Socket options are stored but have no effect."""

    type: socket.SocketKind
    address: tuple[str, int]
    peer: tuple[str, int] | None = None
    family: socket.AddressFamily = socket.AF_INET
    proto: int = 0
    _options: dict[tuple[int, int], Any] = field(default_factory=dict)

    def getsockname(self) -> tuple[str, int]:
        return self.address

    def getpeername(self) -> tuple[str, int]:
        if self.peer is None:
            raise OSError("the endpoint is not connected")
        return self.peer

    def setsockopt(self, level: int, option: int, value: Any, length: int = 0) -> None:
        self._options[level, option] = value

    def getsockopt(self, level: int, option: int, length: int = 0) -> Any:
        return self._options.get((level, option), bytes(length) if length else 0)


class IdleServer(asyncio.AbstractServer):
    """A stream server that never receives a connection, because no application can open one."""

    def __init__(self, loop: asyncio.AbstractEventLoop, address: Any, is_serving: bool) -> None:
        self._loop, self._is_serving, self._closed = loop, is_serving, asyncio.Event()
        self.sockets: tuple[SocketView, ...] = (SocketView(socket.SOCK_STREAM, address),)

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
