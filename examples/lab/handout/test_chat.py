"""Tests for chat.py. Every test requires delivery, because a chat that shows nothing never violates causal order."""

import os
import random
from functools import partial
from pathlib import Path

import peerster
import pytest

SUBMISSION = Path(os.environ.get("LAB_SUBMISSION", Path(__file__).parent))
NODES = ["n1", "n2", "n3"]


def test_delivery(room):
    for name in NODES:
        room.post(name)
    room.await_delivery()


def test_partition(room):
    room.network.partition("n3")
    room.post("n1")
    room.await_delivery(["n1", "n2"])
    if room.replicas["n3"].shown:
        fail("n3 shows a post from across a partition: replicas must not share memory or files")
    room.post("n3")
    room.network.heal()
    room.await_delivery()


def test_causal_order(room):
    # n3 receives the first conversation at once, grouped by origin, and the second in any order, seconds apart.
    for fault in peerster.faults.partition("n3"), peerster.faults.delay(0, 20, at="n3"):
        room.network.add_faults(fault)
        for name in ["n1", "n2"] * 4:
            room.post(name)
            room.await_delivery(["n1", "n2"])
        room.run(20)
        room.network.heal()
        room.await_delivery()


def test_restart(room):
    for name in NODES:
        room.post(name)
        room.await_delivery()
        room.network.restart(name)
        room.post(name)
    room.await_delivery()


def test_random_faults(room):
    generator = random.Random(room.network.seed)
    for _ in range(15):
        room.loop.call_later(generator.uniform(0, 5), partial(room.try_post, generator.choice(NODES)))
    room.network.inject_random_faults(5)
    room.run(6)
    room.post("n1")  # The faults may have prevented all other posts.
    room.await_delivery()


@pytest.fixture
def room(peerster_network):
    network = peerster_network("ring", nodes=len(NODES), storage=True)
    with peerster.EventLoop(network) as loop:
        yield Room(network, loop)


def fail(reason):
    pytest.fail(reason, pytrace=False)


class Room:
    """Runs a chat on every node, and checks all histories after every handler."""

    def __init__(self, network, loop):
        self.network, self.loop = network, loop
        self.causes = {}  # For each text, the texts that must precede it.
        self.posted = []  # The texts for which `post` has returned. A crash during `post` may lose a text.
        self.has_traffic = False
        self.start_chat = peerster.load_application(SUBMISSION / "chat.py", "Chat")
        self.replicas = loop.start(partial(Replica, self))

    def run(self, seconds, until=lambda: False):
        """Runs for some seconds of virtual time, or until a condition holds."""
        expired = []
        timer = self.loop.call_later(seconds, lambda: expired.append(True))

        def is_done():
            for replica in self.replicas.values():
                replica.check()
            return expired or until()

        self.loop.run_until(is_done, timeout=None)
        timer.cancel()

    def try_post(self, name):
        if name in self.replicas and self.replicas[name].is_ready:
            self.replicas[name].app.call_later(0, self.replicas[name].post)

    def post(self, name):
        self.loop.run_until(lambda: name in self.replicas and self.replicas[name].is_ready)
        count = len(self.posted)
        self.try_post(name)
        self.loop.run_until(lambda: len(self.posted) > count)

    def await_delivery(self, names=NODES):
        def find_missing():
            return [(name, text) for name in names for text in self.posted if text not in self.replicas[name].shown]

        self.run(60, until=lambda: not find_missing())
        if missing := find_missing():
            hint = (
                "" if self.has_traffic else "; no message was sent, and replicas share no class attributes or globals"
            )
            fail(f"delivery: {missing[0][0]} does not show {missing[0][1]!r} after 60 s{hint}")
        self.run(1)  # A duplicate can still follow.


class Replica:
    """Observes one instance of the chat, from the start of its node until the node stops."""

    def __init__(self, room, app):
        self.room, self.app, self.chat = room, app, room.start_chat(app)
        self.shown, self.own_posts, self.is_ready = [], [], False
        app.on_caught_up(lambda: setattr(self, "is_ready", True))
        app.on_message(lambda _: setattr(room, "has_traffic", True))

    def post(self):
        text = f"post {len(self.room.causes) + 1} by {self.app.name}"
        self.room.causes[text] = [*self.chat.history, *self.own_posts]
        self.own_posts.append(text)
        self.chat.post(text)
        self.room.posted.append(text)

    def check(self):
        name, history = self.app.name, list(self.chat.history)
        if history[: len(self.shown)] != self.shown:
            fail(f"causal order: {name} changed its history from {self.shown} to {history} instead of appending")
        for text in history[len(self.shown) :]:
            if text in self.shown or text not in self.room.causes:
                fail(f"delivery: {name} shows {text!r}, which is a duplicate or was never posted")
            if missing := [cause for cause in self.room.causes[text] if cause not in self.shown]:
                fail(f"causal order: {name} shows {text!r} before {missing[0]!r}, which its author had seen or written")
            self.shown.append(text)
