"""One server of a linearizable key-value store. README.md states the requirements."""

from collections.abc import Callable
from typing import Any

import peerster


class Store:
    def __init__(self, app: peerster.Application, servers: list[str], disk: Any) -> None:
        self.app = app
        self.servers = servers  # The names of all servers, including `app.name`.
        self.disk = disk
        app.on_message(self.receive)

    def get(self, key: str, done: Callable[[str | int | None], None]) -> None:
        """Starts a read, which ends with `done(value)`."""
        raise NotImplementedError("implement Store.get")

    def put(self, key: str, value: str | int, done: Callable[[], None]) -> None:
        """Starts a write, which ends with `done()`."""
        raise NotImplementedError("implement Store.put")

    def receive(self, message: peerster.Message) -> None:
        """Handles a message from the server `message.origin`. `message.text` is the payload."""
        raise NotImplementedError("implement Store.receive")
