"""A replicated grow-only counter (G-Counter). Each node increments it three times, at random moments."""

import peerster


class Counter:
    def __init__(self, app: peerster.Application) -> None:
        self.app = app
        self.counts: dict[tuple[str, str | None], int] = {}  # By origin and epoch.
        self.key = next((member.name, member.epoch) for member in app.node.members() if member.local)
        app.on_message(self.receive, topic="counter")
        for _ in range(3):
            app.call_later(app.random.uniform(0, 5), self.increment)

    @property
    def value(self) -> int:
        return sum(self.counts.values())

    def increment(self) -> None:
        count = self.counts[self.key] = self.counts.get(self.key, 0) + 1
        self.app.node.send(str(count), topic="counter")

    def receive(self, message: peerster.Message) -> None:
        if message.text:
            key = (message.origin, message.epoch)
            self.counts[key] = max(self.counts.get(key, 0), int(message.text))
