"""A Unix domain socket for the synchronous client. ``peerster.aio._socket`` defines the same names."""

import socket
import struct
from contextlib import suppress

_MAX_CHUNK_BYTES = 65_536
_RECEIVE_TIMEOUT = struct.pack("ll", 0, 100_000)
"""A ``timeval`` of 100 ms. If another thread receives a signal, Python runs the handler only after the wait."""


class LocalSocket:
    """A connection. After ``connect``, only ``receive`` reports a failure, as the end of the connection."""

    _socket: socket.socket | None = None

    def connect(self, address: str) -> None:
        self._socket = socket.socket(socket.AF_UNIX)
        self._socket.settimeout(None)  # Python's timeouts need one more system call for each operation.
        self._socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVTIMEO, _RECEIVE_TIMEOUT)
        self._socket.connect(address)

    def send(self, data: bytes) -> None:
        assert self._socket is not None
        try:
            self._socket.sendall(data)
        except BaseException as error:
            self.close()  # Part of the data may have been sent.
            if not _is_socket_error(error):
                raise

    def receive(self) -> bytes:
        """Returns the next bytes, or no bytes at the end of the connection."""
        assert self._socket is not None
        while True:
            try:
                return self._socket.recv(_MAX_CHUNK_BYTES)
            except OSError as error:
                if not _is_socket_error(error):
                    raise
                if not isinstance(error, BlockingIOError):
                    return b""

    def close(self) -> None:
        """Also ends a pending ``receive`` on another thread."""
        if self._socket is not None:
            with suppress(OSError):
                self._socket.shutdown(socket.SHUT_RDWR)
            self._socket.close()


def _is_socket_error(error: BaseException) -> bool:
    """Returns false for the exception of a signal handler. A TimeoutError from such a handler is also an OSError."""
    return isinstance(error, OSError) and error.errno is not None
