"""Tests the local socket of an event loop, and the reuse of greenlets. test_loop_scenarios.py covers both transports."""

import asyncio
import weakref
from contextvars import ContextVar
from typing import Any, cast

import pytest
from greenlet import getcurrent

from peerster import EventLoop, PeersterError, aio
from peerster.testing import StartNetwork


def test_both_clients_use_the_socket(create_network: StartNetwork) -> None:
    async def run(address: str, name: str) -> Any:
        async with await aio.Network.open(address, name) as network, aio.EventLoop(network) as loop:
            await loop.run_for(1)
            return loop._source

    with create_network(nodes=2) as network, EventLoop(network) as loop:
        assert cast(Any, loop._source)._is_local
        assert asyncio.run(run(network.address, network.name))._is_local


def test_a_message_may_be_larger_than_the_buffers_of_the_socket(create_network: StartNetwork) -> None:
    texts, received = [f"{index:8192}" for index in range(200)], []
    with create_network(nodes=1) as network, EventLoop(network) as loop:
        loop.call_later(1, lambda: network["n1"].send_batch(texts))
        loop.start(lambda app: app.on_message(lambda message: received.append(message.text)))
        loop.run_for(2)
    assert received == texts


def test_the_end_of_the_stream_ends_a_wait_on_the_socket(create_network: StartNetwork) -> None:
    with create_network(nodes=1) as network, EventLoop(network) as loop:
        loop.call_later(1, cast(Any, loop._source)._reader._call.cancel)
        with pytest.raises(PeersterError):
            loop.run_for()


def test_a_handler_inherits_nothing_from_the_previous_handler_on_its_greenlet(create_network: StartNetwork) -> None:
    variable, greenlets, seen = ContextVar("variable", default="unset"), [], []

    class Handler:
        def __call__(self) -> None:
            greenlets.append(getcurrent())
            seen.append((variable.get(), getattr(getcurrent(), "local", "unset")))
            variable.set("set")
            cast(Any, getcurrent()).local = "set"

    handler = Handler()
    reference = weakref.ref(handler)
    with create_network(nodes=1) as network, EventLoop(network) as loop:
        loop.call_later(1, handler)
        loop.call_later(2, handler)
        del handler
        loop.run_for(3)
    assert greenlets[0] is greenlets[1]
    assert seen == [("unset", "unset")] * 2
    assert reference() is None
