"""A TCP proxy that can drop or blackhole its connections."""

import socket
import threading
import time
from collections.abc import Callable


class Proxy:
    def __init__(self, target: str, host: str = "127.0.0.1", delay: float = 0) -> None:
        """Each new connection waits for ``delay`` seconds before it is forwarded."""
        self._delay = delay
        self.before_forwarding: Callable[[], None] = lambda: None
        """Called before each piece of data is forwarded in either direction, for example to delay it."""
        self.set_target(target)
        self._listener = socket.create_server((host, 0))
        self._open: set[socket.socket] = set()
        self._blackholed: set[socket.socket] = set()
        self._lock = threading.Lock()
        threading.Thread(target=self._accept, daemon=True).start()

    @property
    def address(self) -> str:
        host, port = self._listener.getsockname()
        return f"{host}:{port}"

    def set_target(self, target: str) -> None:
        """Sets the destination for new connections."""
        host, port = target.rsplit(":", 1)
        self._target = (host, int(port))

    def disconnect(self) -> None:
        """Closes all open connections."""
        with self._lock:
            ended, self._open = self._open, set()
        for each in ended:
            _close_socket(each)

    def blackhole(self) -> None:
        """Discards all further data on the open connections without notifying either end."""
        with self._lock:
            self._blackholed |= self._open

    def close(self) -> None:
        _close_socket(self._listener)  # After only close(), a pending accept would take one more connection.
        self.disconnect()

    def _accept(self) -> None:
        while True:
            try:
                client, _ = self._listener.accept()
            except OSError:
                return
            time.sleep(self._delay)
            try:
                server = socket.create_connection(self._target)
            except OSError:
                _close_socket(client)
                continue
            for end in (client, server):  # Once a socket is listed as open, another thread can close it.
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            with self._lock:
                self._open |= {client, server}
            for source, sink in ((client, server), (server, client)):
                threading.Thread(target=self._pump, args=(source, sink), daemon=True).start()

    def _pump(self, source: socket.socket, sink: socket.socket) -> None:
        try:
            while data := source.recv(65_536):
                self.before_forwarding()
                if source not in self._blackholed:
                    sink.sendall(data)
        except OSError:
            pass
        _close_socket(source)
        _close_socket(sink)


def _close_socket(end: socket.socket) -> None:
    try:
        end.shutdown(socket.SHUT_RDWR)
    except OSError:
        pass
    end.close()
