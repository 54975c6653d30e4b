"""Tests EventLoop.hold."""

import asyncio
import re
from collections.abc import Iterator
from typing import Any

import pytest

from peerster import Application, EventLoop, Message, PeersterError, aio
from peerster.testing import StartAioNetwork, StartNetwork, describe_failure


class Pair:
    """Sends from n1, and records what the application of n2 receives."""

    def __init__(self, create_network: StartNetwork, *, storage: bool = False) -> None:
        self.network = create_network(nodes=2, delay=0.001, storage=storage)
        self.loop = EventLoop(self.network)
        self.received: list[str] = []
        self.loop.start(self.start, "n2")

    def start(self, app: Application) -> None:
        self.received.clear()
        app.on_message(lambda message: self.received.append(message.text))

    def hold(self, *texts: str) -> Any:
        return self.loop.hold(lambda receiver, message: receiver == "n2" and message.text in texts)

    def send(self, *texts: str, **options: Any) -> None:
        for text in texts:
            self.network["n1"].send(text, **options)
            self.loop.run_for(1)

    def run(self) -> list[str]:
        self.loop.run_for(1)
        return self.received


@pytest.fixture
def pair(create_network: StartNetwork) -> Iterator[Pair]:
    with (pair := Pair(create_network)).loop:
        yield pair


def test_consecutive_held_messages_are_one_line_of_the_timeline(pair: Pair) -> None:
    for _ in range(2):
        with pair.hold("a", "b", "d", "e"):
            pair.send(*"abcde", destination="n2", best_effort=True)
        pair.run()
    [*_, (_, report)] = describe_failure(pair.network)
    held = "holds messages from n1, starting with:"
    assert re.findall("the test ((?:holds|releases) .*)", report) == 2 * [
        f"{held} a",
        f"{held} d",
        "releases 4 messages from n1",
    ]


def test_only_messages_with_a_guaranteed_order_wait_behind_a_held_message(pair: Pair) -> None:
    with pair.hold("broadcast 1", "private 1", "datagram 1"):
        pair.send("broadcast 1", "broadcast 2")
        pair.send("private 0", "private 1", "private 2", destination="n2")
        pair.send("datagram 1", "datagram 2", destination="n2", best_effort=True)
        assert pair.received == ["private 0", "datagram 2"]
    assert pair.run()[2:] == ["broadcast 1", "broadcast 2", "private 1", "private 2", "datagram 1"]


def test_a_message_waits_for_all_of_its_holds_and_for_earlier_messages(pair: Pair) -> None:
    first, second, third = pair.hold("a"), pair.hold("a"), pair.hold("b")
    pair.send("a", "b")
    for hold in third, first, first:
        hold.release()
        assert pair.run() == []
    second.release()
    assert pair.run() == ["a", "b"]


def test_a_new_message_does_not_overtake_a_released_message(pair: Pair) -> None:
    with pair.hold("a"):
        pair.network["n2"].send("a")
        pair.run()
    pair.network["n2"].send("b")
    assert pair.run() == ["a", "b"]


@pytest.mark.parametrize(("storage", "order"), [(True, ["old", "new"]), (False, ["new", "old"])])
def test_broadcasts_overtake_across_a_restart_only_without_storage(
    create_network: StartNetwork, storage: bool, order: list[str]
) -> None:
    pair = Pair(create_network, storage=storage)
    with pair.loop:
        with pair.hold("old"):
            pair.send("old")
            pair.network.restart("n1")
            pair.run()
            pair.send("new")
        assert pair.run() == order


def test_an_application_catches_up_only_after_its_held_messages(pair: Pair) -> None:
    def start(app: Application) -> None:
        pair.start(app)
        app.on_caught_up(lambda: pair.received.append("caught up"))

    pair.send("a")
    pair.network.kill("n2")
    with pair.loop.hold(lambda receiver, message: True):
        pair.loop.start(start, "n1")
        pair.loop.run_for(20)
        assert pair.received == []
    assert pair.run() == ["a", "caught up"]


@pytest.mark.slow
def test_releasing_many_messages_is_no_livelock(pair: Pair) -> None:
    texts = [str(number) for number in range(6000)]
    with pair.hold("0"):
        for start in range(0, len(texts), 1000):
            pair.network["n2"].send_batch(texts[start : start + 1000])
            pair.run()
    assert pair.run() == texts


def test_an_error_names_the_handler_of_a_released_message(create_network: StartNetwork) -> None:
    def receive(message: Message) -> None:
        raise LookupError

    with EventLoop(network := create_network(nodes=1)) as loop:
        loop.start(lambda app: app.on_message(receive))
        with loop.hold(lambda *_: True):
            network["n1"].send("a")
            loop.run_for(1)
        with pytest.raises(PeersterError, match="the message handler receive of n1 failed"):
            loop.run_for(1)


def test_the_predicate_and_the_handler_can_be_coroutine_functions(peerster_aio_network: StartAioNetwork) -> None:
    received = []

    async def receive(message: Message) -> None:
        received.append(message.origin)

    async def is_from_n1(receiver: str, message: Message) -> bool:
        return message.origin == "n1"

    async def main() -> None:
        async with await peerster_aio_network(nodes=2) as network, aio.EventLoop(network) as loop:
            await loop.start(lambda app: app.on_message(receive), "n1")
            with loop.hold(is_from_n1):
                for node in network:
                    await node.send("a")
                await loop.run_for(1)
            await loop.run_for(1)

    asyncio.run(main())
    assert received == ["n2", "n1"]
