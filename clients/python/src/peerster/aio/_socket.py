"""A Unix domain socket for the asyncio client. ``peerster.sync._socket`` defines the same names."""

import asyncio

_MAX_CHUNK_BYTES = 65_536


class LocalSocket:
    """A connection. After ``connect``, only ``receive`` reports a failure, as the end of the connection."""

    _writer: asyncio.StreamWriter | None = None

    async def connect(self, address: str) -> None:
        self._reader, self._writer = await asyncio.open_unix_connection(address)

    def send(self, data: bytes) -> None:
        if self._writer is not None and not self._writer.is_closing():
            self._writer.write(data)

    async def receive(self) -> bytes:
        """Returns the next bytes, or no bytes at the end of the connection."""
        try:
            return await self._reader.read(_MAX_CHUNK_BYTES)
        except ConnectionError:
            return b""

    def close(self) -> None:
        """Also ends a pending ``receive``."""
        if self._writer is not None:
            self._writer.transport.abort()
