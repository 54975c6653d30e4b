"""Tests for chat.py. Every test requires delivery, because a chat that shows nothing never violates causal order."""

import itertools
import os
import random
from functools import partial
from pathlib import Path

import peerster
import pytest

SUBMISSION = Path(os.environ.get("LAB_SUBMISSION", Path(__file__).parent))
NODES = ["n1", "n2", "n3", "n4"]


@pytest.mark.points(10)
def test_delivery(room):
    for name in NODES:
        room.post(name, count=2)
    room.await_delivery()


@pytest.mark.points(15)
def test_partition(room):
    for side in ["n3"], ["n1", "n2"]:
        room.network.partition(side)
        groups = side, [name for name in NODES if name not in side]
        texts = {name: room.post(name) for name in NODES}
        for group in groups:
            room.await_delivery(group, [texts[name] for name in group])
        if texts["n1"] in room.replicas["n3"].shown:
            fail("n3 shows a post from across a partition: replicas must not share memory or files")
        room.network.heal()
        room.await_delivery()


@pytest.mark.points(15)
def test_causal_order(room):
    # n3 receives the first conversation at once, grouped by origin, and the second in any order, seconds apart.
    for fault in peerster.faults.partition("n3"), peerster.faults.delay(0, 20, at="n3"):
        room.network.add_faults(fault)
        room.converse(["n1", "n2", "n4"] * 2)
        room.run(20)
        room.network.heal()
        room.await_delivery()
    room.network.restart("n3")  # The log repeats the order of arrival.
    room.await_delivery()


@pytest.mark.points(15)
def test_late_question(room):
    # n4 sees a question and then many unrelated posts before it replies. n3 receives everything but the question.
    room.converse(["n1", "n4"])
    room.await_delivery()
    for name in "n2", "n3":
        room.delay(name, "n1")
    for name, count in ("n1", 1), ("n2", 12), ("n4", 12):
        room.post(name, count)
        room.await_delivery(["n4"])
    room.release("n2", "n1")
    room.outlast_timeouts()
    room.delay("n3", "n4")
    room.converse(["n4", "n2"] * 3)
    for origin in "n4", "n1":  # The question arrives last, and unblocks a chain of replies that is out of order.
        room.release("n3", origin)
        room.run(1)
    room.await_delivery()


@pytest.mark.points(15)
def test_random_order(room):
    generator = random.Random(room.network.seed)
    pairs = list(itertools.permutations(NODES, 2))
    for _ in range(24):
        for name, origin in generator.sample(pairs, 6):
            generator.choice([room.delay, room.release])(name, origin)
        room.post(generator.choice(NODES))
        room.run(0.5)
    for name, origin in pairs:
        room.release(name, origin)
    room.await_delivery()


@pytest.mark.points(10)
def test_restart(room):
    for name in "n1", "n3", "n1":
        room.post(name)
        room.await_delivery()
        room.post(name)
        room.network.restart(name)
        room.post(name)
        room.await_delivery()
    room.network.kill("n1")
    room.converse(["n4", "n2", "n4"])
    room.network.restart(NODES)  # Only the logs remain.
    room.await_delivery()


@pytest.mark.points(10)
def test_lost_disk(diskless_room):
    room = diskless_room
    for name, observer in ("n1", "n3"), ("n3", "n2"), ("n1", "n4"):
        others = [each for each in NODES if each != observer]
        room.delay(observer, name)  # The post after the restart overtakes the last post before it.
        room.post(name)
        room.await_delivery(others)
        room.network.restart(name)
        room.post(name)
        room.await_delivery(others)
        room.release(observer, name)
        room.await_delivery()


@pytest.mark.points(10)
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


@pytest.fixture
def diskless_room(peerster_network):
    network = peerster_network("ring", nodes=len(NODES))
    with peerster.EventLoop(network) as loop:
        yield Room(network, loop)


def fail(reason):
    pytest.fail(reason, pytrace=False)


class Room:
    """Runs a chat on every node, and checks all histories after every handler."""

    def __init__(self, network, loop):
        self.network, self.loop = network, loop
        self.causes = {}  # For each text, the texts that must precede it.
        self.posted = {}  # The author of each text whose `post` has returned. A crash during `post` may lose a text.
        self.has_traffic = False
        self.holds = {}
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

    def delay(self, name, origin):
        """Holds the origin's next message to a node until `release`. The origin's later messages wait behind it.

        Network faults rarely separate a reply from its question for long, because nodes forward both messages.
        """
        if (name, origin) not in self.holds:
            matches = itertools.count()
            self.holds[name, origin] = self.loop.hold(
                lambda receiver, message: (receiver, message.origin) == (name, origin) and next(matches) == 0
            )

    def release(self, name, origin):
        if hold := self.holds.pop((name, origin), None):
            hold.release()

    def outlast_timeouts(self):
        """Runs for 11 minutes of virtual time, or less if the chat's timers would take too much real time."""
        handlers = itertools.count()
        self.run(660, until=lambda: next(handlers) > 4000)

    def is_ready(self, name):
        return name in self.replicas and self.replicas[name].is_ready

    def try_post(self, name, count=1):
        if self.is_ready(name):
            self.replicas[name].app.call_later(0, partial(self.replicas[name].post, count))

    def post(self, name, count=1):
        """Posts some texts in one handler, and returns the last text."""
        self.run(60, until=lambda: self.is_ready(name))
        total = len(self.posted) + count
        self.try_post(name, count)
        self.run(60, until=lambda: len(self.posted) >= total)
        if len(self.posted) < total:
            fail(f"delivery: {name} has not finished posting after 60 s")
        return list(self.posted)[-1]

    def converse(self, names):
        """Lets the nodes post in turn, each in reply to the previous post."""
        for name in names:
            self.await_delivery(names, [self.post(name)])

    def await_delivery(self, names=NODES, texts=None):
        """Waits until the nodes show the texts, by default all posts. A node that is down shows nothing."""

        def find_missing():
            shown = {name: replica.shown for name, replica in self.replicas.items()}
            return [(name, text) for name in names for text in texts or self.posted if text not in shown.get(name, [])]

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
        self.room, self.app, self.shown, self.is_ready = room, app, [], False
        app.on_caught_up(lambda: setattr(self, "is_ready", True))
        app.on_message(lambda _: setattr(room, "has_traffic", True))
        self.chat = room.start_chat(app)

    def post(self, count):
        room, name = self.room, self.app.name
        for _ in range(count):
            text = f"post {len(room.causes) + 1} by {name}"
            if len(room.causes) % 8 == 1:
                text += ': a|b, "é";\n'  # Users type any character, including separators.
            room.causes[text] = [*self.chat.history, *(each for each, author in room.posted.items() if author == name)]
            self.chat.post(text)
            room.posted[text] = name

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
