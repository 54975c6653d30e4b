"""A submission for test_store_lab.py: a correct store that, unlike the lab's solution, has a leader and a log (Raft)."""

import json
from collections.abc import Callable
from typing import Any

import peerster


class Store:
    def __init__(self, app: peerster.Application, servers: list[str], disk: Any) -> None:
        self.app, self.servers, self.disk = app, servers, disk
        self.peers = [each for each in servers if each != app.name]
        self.term, self.vote, self.log = disk.read("state", [0, None, [[0, None]]])
        self.saved = json.dumps([self.term, self.vote, self.log])
        self.votes: set[str] = set()
        self.next: dict[str, int] = {}  # Empty unless this server leads.
        self.match: dict[str, int] = {}
        self.leader: str | None = None
        self.commit = 0
        self.values: dict[str, Any] = {}
        self.waiting: dict[int, Callable[[Any], None]] = {}
        self.timer = app.call_later(app.random.uniform(0.5, 1), self.campaign)
        app.on_message(lambda message: self.receive(message.origin, *json.loads(message.text)))
        app.call_every(0.2, self.replicate)

    def get(self, key: str, done: Callable[[Any], None]) -> None:
        self.submit([key], done)

    def put(self, key: str, value: Any, done: Callable[[], None]) -> None:
        self.submit([key, value], lambda _: done())

    def submit(self, operation: list[Any], done: Callable[[Any], None]) -> None:
        self.waiting[number := self.app.random.getrandbits(48)] = done

        def retry() -> None:
            if number in self.waiting:
                if self.leader:
                    self.send(self.leader, "submit", [number, *operation])
                self.app.call_later(0.3, retry)

        retry()

    def send(self, server: str, kind: str, *fields: Any) -> None:
        """Sends a message as soon as the disk has the current state."""
        payload, state = json.dumps([kind, self.term, *fields]), json.dumps([self.term, self.vote, self.log])

        def transmit() -> None:
            self.saved = state
            self.app.node.send(payload, destination=server, best_effort=True)

        if state == self.saved:
            transmit()
        else:
            self.disk.write("state", json.loads(state), transmit)

    def restart_timer(self) -> None:
        self.timer.cancel()
        self.timer = self.app.call_later(self.app.random.uniform(0.5, 1), self.campaign)

    def campaign(self) -> None:
        self.restart_timer()
        if not self.next:
            self.term, self.vote, self.votes, self.leader = self.term + 1, self.app.name, {self.app.name}, None
            for peer in self.peers:
                self.send(peer, "ask", [self.log[-1][0], len(self.log)])

    def replicate(self) -> None:
        for peer, start in self.next.items():
            self.send(peer, "append", start, self.log[start - 1][0], self.log[start : start + 30], self.commit)

    def receive(self, origin: str, kind: str, term: int, *fields: Any) -> None:
        if term > self.term:
            self.term, self.vote, self.votes, self.next, self.leader = term, None, set(), {}, None
        if term == self.term or kind == "submit":
            getattr(self, f"on_{kind}")(origin, *fields)

    def on_submit(self, _: str, command: list[Any]) -> None:
        if self.next and all(each[1] != command for each in self.log):
            self.log.append([self.term, command])
            self.replicate()

    def on_ask(self, origin: str, last: list[int]) -> None:
        if self.vote in (None, origin) and last >= [self.log[-1][0], len(self.log)]:
            self.vote = origin
            self.restart_timer()
            self.send(origin, "vote")

    def on_vote(self, origin: str) -> None:
        self.votes.add(origin)
        if not self.next and len(self.votes) > len(self.servers) // 2:
            self.next, self.match = dict.fromkeys(self.peers, len(self.log)), dict.fromkeys(self.peers, 0)
            self.leader = self.app.name
            self.log.append([self.term, None])
            self.replicate()

    def on_append(self, origin: str, start: int, previous_term: int, entries: list[Any], commit: int) -> None:
        self.leader = origin
        self.restart_timer()
        if start > len(self.log) or self.log[start - 1][0] != previous_term:
            self.send(origin, "rejected", self.commit + 1)
            return
        for index, entry in enumerate(entries, start):
            if self.log[index : index + 1] != [entry]:
                self.log[index:] = [entry]
        self.apply(min(commit, start + len(entries) - 1))
        if entries:
            self.send(origin, "accepted", start + len(entries) - 1)

    def on_rejected(self, origin: str, start: int) -> None:
        if self.next:
            self.next[origin] = start

    def on_accepted(self, origin: str, index: int) -> None:
        if self.next:  # The leader has saved each entry before sending it.
            self.match[origin], self.next[origin] = max(self.match[origin], index), index + 1
            index = sorted(self.match.values())[-(len(self.servers) // 2)]
            if index > self.commit and self.log[index][0] == self.term:
                self.apply(index)
                self.replicate()

    def apply(self, commit: int) -> None:
        while self.commit < commit:
            self.commit += 1
            if command := self.log[self.commit][1]:
                number, key, *value = command
                if value:
                    self.values[key] = value[0]
                if done := self.waiting.pop(number, None):
                    done(self.values.get(key))
