"""A causally ordered chat with vector clocks (Birman, Schiper and Stephenson 1991)."""

import json
from collections import Counter

import peerster


class Chat:
    def __init__(self, app: peerster.Application) -> None:
        self.app = app
        self.history: list[str] = []
        self.clock: Counter[str] = Counter()  # The number of shown posts, by origin and epoch.
        self.pending: list[tuple[str, Counter[str], str]] = []
        app.on_message(self.receive)

    def post(self, text: str) -> None:
        self.app.node.send(json.dumps({"text": text, "after": self.clock}))

    def receive(self, message: peerster.Message) -> None:
        post, author = json.loads(message.text), f"{message.origin}@{message.epoch}"
        self.pending.append((author, Counter({**post["after"], author: message.id - 1}), post["text"]))
        while ready := next((each for each in self.pending if each[1] <= self.clock), None):
            self.pending.remove(ready)
            author, _, text = ready
            self.clock[author] += 1
            self.history.append(text)
