"""A multi-writer quorum store (Attiya, Bar-Noy and Dolev 1995; Lynch and Shvartsman 1997).

An operation has two phases. It asks a majority for their newest entry, and then writes an entry to a majority.
"""

import json
from collections.abc import Callable
from typing import Any

import peerster

RETRY_SECONDS = 0.2

type Entry = list[Any]  # A timestamp and a value.
type Then = Callable[[Entry], None]


class Store:
    def __init__(self, app: peerster.Application, servers: list[str], disk: Any) -> None:
        self.app, self.servers, self.disk = app, servers, disk
        self.phases: dict[int, tuple[dict[str, Entry], Then]] = {}  # The replies so far, by the ID of the request.
        self.newest: dict[str, Entry] = {}  # Includes the writes that the disk has yet to complete.
        app.on_message(self.receive)

    def get(self, key: str, done: Callable[[str | int | None], None]) -> None:
        # Without the write-back, a later read could miss a value that only a minority has.
        self.ask(key, None, lambda entry: self.ask(key, entry, lambda _: done(entry[1])))

    def put(self, key: str, value: str | int, done: Callable[[], None]) -> None:
        def write(newest: Entry) -> None:
            stamp = [newest[0][0] + 1, self.draw_id()]  # Concurrent writes choose the same counter, even on one server.
            self.ask(key, [stamp, value], lambda _: done())

        self.ask(key, None, write)

    def draw_id(self) -> int:
        """Returns a unique number. A counter would repeat after a restart, while old replies can still arrive."""
        return self.app.random.getrandbits(64)

    def ask(self, key: str, entry: Entry | None, then: Then) -> None:
        """Reads from a majority, after writing `entry` if there is one. Calls `then` with the newest entry."""
        phase = self.draw_id()
        replies: dict[str, Entry] = {}
        self.phases[phase] = replies, then

        def send() -> None:
            if phase in self.phases:
                for server in self.servers:
                    if server not in replies:
                        self.send(server, {"id": phase, "key": key, "entry": entry})
                self.app.call_later(RETRY_SECONDS, send)

        send()

    def receive(self, message: peerster.Message) -> None:
        body = json.loads(message.text)
        if "key" in body:
            self.serve(message.origin, body["id"], body["key"], body["entry"])
        elif body["id"] in self.phases:
            replies, then = self.phases[body["id"]]
            replies[message.origin] = body["entry"]
            if len(replies) > len(self.servers) // 2:
                del self.phases[body["id"]]
                then(max(replies.values(), key=lambda entry: entry[0]))

    def serve(self, origin: str, phase: int, key: str, entry: Entry | None) -> None:
        def reply() -> None:
            self.send(origin, {"id": phase, "entry": self.read(key)})

        if entry is None or entry[0] <= self.read(key)[0]:
            reply()
            return
        if key not in self.newest or entry[0] > self.newest[key][0]:
            self.newest[key] = entry
        self.disk.write(key, self.newest[key], reply)

    def read(self, key: str) -> Entry:
        return self.disk.read(key, [[0, 0], None])

    def send(self, server: str, body: dict[str, Any]) -> None:
        self.app.node.send(json.dumps(body), destination=server, best_effort=True)
