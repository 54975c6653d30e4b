"""Tests calls through a proxy that recycles its connections, as nginx does after 1,000 requests."""

import asyncio
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from peerster import Node, PeersterError, aio
from peerster.testing import StartNode


@contextmanager
def proxy_for(node: Node, mode: str) -> Iterator[str]:
    command = ["node", str(Path(__file__).with_name("recycling_proxy.mjs")), node.address, mode]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
        assert process.stdout is not None
        try:
            yield f"127.0.0.1:{int(process.stdout.readline())}"
        finally:
            process.kill()


def test_refused_calls_are_repeated(peerster_node: StartNode) -> None:
    node = peerster_node("alice")
    file = node.share(b"content", "name")
    with proxy_for(node, "refuse") as address, Node(address) as client:
        for text in "abc":
            client.send(text)
        assert b"".join(client.read_file(file.metahash)) == b"content"
        with client.watch(from_beginning=True, timeout=30) as watch:
            assert [next(watch).text for _ in range(3)] == list("abc")
    assert [message.text for message in node.messages()] == list("abc")


def test_refused_calls_are_repeated_with_asyncio(peerster_node: StartNode) -> None:
    async def send(address: str) -> list[str]:
        async with aio.Node(address) as client:
            for text in "abc":
                await client.send(text)
            async with await client.watch(from_beginning=True, timeout=30) as watch:
                return [(await anext(watch)).text for _ in range(3)]

    with proxy_for(peerster_node("alice"), "refuse") as address:
        assert asyncio.run(send(address)) == list("abc")


def test_call_that_the_proxy_has_begun_is_not_repeated(peerster_node: StartNode) -> None:
    node = peerster_node("alice")
    with proxy_for(node, "break") as address, Node(address) as client:
        client.info()
        with pytest.raises(PeersterError, match="UNAVAILABLE"):
            client.send("once")
    assert [message.text for message in node.messages()] == ["once"]


def test_watch_that_a_stopping_server_refuses_fails_instead_of_hanging(peerster_node: StartNode) -> None:
    with proxy_for(peerster_node("alice"), "stop") as address, Node(address) as client:
        client.info()
        with pytest.raises(PeersterError, match="UNAVAILABLE"):
            client.watch()
