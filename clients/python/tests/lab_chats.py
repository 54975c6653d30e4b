"""Submissions for test_lab.py: three correct chats, typical mistakes, and chats for a lab on reliable broadcast."""

import json
from typing import NamedTuple

import peerster

NODES = ["n1", "n2", "n3", "n4"]


class Post(NamedTuple):
    text: str
    causes: list[str]
    author: str
    time: float


class ListsCauses:
    """A correct chat that sends the texts of all causes with each post."""

    def __init__(self, app: peerster.Application) -> None:
        self.app = app
        self.history: list[str] = []
        self.written: list[str] = []
        self.pending: list[Post] = []
        app.on_message(lambda message: self.receive(Post(*json.loads(message.text))))

    def post(self, text: str) -> None:
        self.send(json.dumps(Post(text, self.causes() + self.written[-1:], self.app.name, self.app.time())))
        self.written.append(text)

    def causes(self) -> list[str]:
        return self.history

    def send(self, payload: str) -> None:
        self.app.node.send(payload)

    def receive(self, post: Post) -> None:
        self.pending.append(post)
        self.show_ready()

    def is_ready(self, post: Post) -> bool:
        return set(post.causes) <= set(self.history)

    def show_ready(self) -> None:
        while post := next(filter(self.is_ready, self.pending), None):
            self.show(post)

    def show(self, post: Post) -> None:
        self.pending.remove(post)
        self.history.append(post.text)


class SendsHistory:
    """A correct chat that shows its own posts at once, and never waits because each message has the whole history."""

    def __init__(self, app: peerster.Application) -> None:
        self.app = app
        self.history: list[str] = []
        app.on_message(self.receive)

    def post(self, text: str) -> None:
        self.history.append(text)
        self.send()

    def send(self) -> None:
        self.app.node.send(json.dumps(self.history))

    def receive(self, message: peerster.Message) -> None:
        self.history += [text for text in json.loads(message.text) if text not in self.history]


class PollsFrontier:
    """A correct chat that sends only the direct causes of a post, uses a binary topic, and shows posts from a timer."""

    def __init__(self, app: peerster.Application) -> None:
        self.app = app
        self.history: list[str] = []
        self.graph: dict[str, list[str]] = {}
        app.on_message(lambda message: self.graph.update(json.loads(message.data or b"")), topic="chat")
        app.call_every(0.5, self.show_ready)

    def post(self, text: str) -> None:
        self.show_ready()
        self.graph[text] = sorted(set(self.history).difference(*(self.graph[each] for each in self.history)))
        self.app.node.send(json.dumps({text: self.graph[text]}).encode(), topic="chat")

    def show_ready(self) -> None:
        shown = set(self.history)
        while ready := [text for text, causes in self.graph.items() if text not in shown and shown.issuperset(causes)]:
            self.history += ready
            shown.update(ready)


class ListsLastCause(ListsCauses):
    def causes(self) -> list[str]:
        return self.history[-1:]


class ListsTenCauses(ListsCauses):
    def causes(self) -> list[str]:
        return self.history[-10:]


class SleepsAndSorts(ListsCauses):
    def receive(self, post: Post) -> None:
        self.pending = sorted([*self.pending, post], key=lambda each: each.time)
        self.app.call_later(10, lambda: self.show(self.pending[0]))


class CountsCauses(ListsCauses):
    """Uses one number instead of a vector clock."""

    def is_ready(self, post: Post) -> bool:
        return len(set(post.causes)) <= len(self.history)


class GivesUpWaiting(ListsCauses):
    def is_ready(self, post: Post) -> bool:
        return super().is_ready(post) or self.app.time() > post.time + 300


class ScansPendingOnce(ListsCauses):
    def show_ready(self) -> None:
        for post in filter(self.is_ready, [self.pending[-1], *self.pending[:-1]]):
            self.show(post)


class LimitsPending(ListsCauses):
    def show_ready(self) -> None:
        super().show_ready()
        del self.pending[16:]


class TrustsTheLog(ListsCauses):
    """Assumes that the log is in causal order after a restart."""

    def __init__(self, app: peerster.Application) -> None:
        super().__init__(app)
        self.is_replaying = True
        app.on_caught_up(lambda: setattr(self, "is_replaying", False))

    def is_ready(self, post: Post) -> bool:
        return self.is_replaying or super().is_ready(post)


class IgnoresEpochs(ListsCauses):
    """Assumes that the posts of one author arrive in order, even across a restart."""

    def causes(self) -> list[str]:
        return [text for text in self.history if not text.endswith(self.app.name)]


class SplitsAtCommas(ListsCauses):
    def causes(self) -> list[str]:
        return ",".join(self.history).split(",") if self.history else []


class SendsLater(ListsCauses):
    def send(self, payload: str) -> None:
        self.app.call_later(0.01, lambda: self.app.node.send(payload))


class WaitsForMajority(ListsCauses):
    """Repeats each post as an acknowledgment, and shows the post when three replicas have sent it."""

    def receive(self, post: Post) -> None:
        if post not in self.pending and post.author != self.app.name:
            self.send(json.dumps(post))
        super().receive(post)

    def is_ready(self, post: Post) -> bool:
        return post.text not in self.history and self.pending.count(post) >= 3 and super().is_ready(post)


class SendsPrivately(SendsHistory):
    is_best_effort = False

    def send(self) -> None:
        for name in NODES:
            if name != self.app.name:
                self.app.node.send(json.dumps(self.history), destination=name, best_effort=self.is_best_effort)


class SendsDatagramsOnce(SendsPrivately):
    is_best_effort = True


class RepeatsDatagrams(SendsDatagramsOnce):
    def __init__(self, app: peerster.Application) -> None:
        super().__init__(app)
        app.call_every(1, self.send)
