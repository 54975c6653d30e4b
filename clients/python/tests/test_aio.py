"""Tests for the asyncio client, from which the synchronous client is generated."""

import asyncio
from datetime import timedelta

import pytest

from peerster import EventKind, PeersterError
from peerster import Node as SyncNode
from peerster.aio import Network, Node


def test_asyncio_client_controls_a_network_and_its_nodes() -> None:
    asyncio.run(drive_a_network())


async def drive_a_network() -> None:
    settings = {"searchTimeout": timedelta(milliseconds=300)}
    async with await Network.start(topology="line", nodes=3, seed=7, settings=settings) as network:
        async with await network["n3"].watch() as watch:
            await network["n1"].send("hello")
            assert await network.await_converged() == {"n1": 1}
            assert (await anext(watch)).text == "hello"
        await network["n3"].send("hello back")
        await network.await_converged()
        file = await network["n3"].share(b"x" * 9_000, "notes.txt")
        search = await network["n1"].search("notes", budget=16)
        assert [match.node async for match in search] == ["n3"]
        download = await network["n1"].download(file.metahash, "copy.txt")
        assert (await download.result()).stored_chunk_count == 2
        assert b"".join([piece async for piece in network["n1"].read_file(file.metahash)]) == b"x" * 9_000
        assert [node.name for node in network] == ["n1", "n2", "n3"]
        assert "n1" in network


def test_waits_run_concurrently(alice: SyncNode) -> None:
    asyncio.run(wait_for_several(alice.address))


async def wait_for_several(address: str) -> None:
    async with Node(address) as node:
        before = (await node.send("before")).id
        numbers = (before + 1, before + 2)
        waits = [asyncio.create_task(node.await_rumors({"alice": number})) for number in numbers]
        for text in ("one", "two"):
            await node.send(text)
        assert [
            each["alice"] >= number for each, number in zip(await asyncio.gather(*waits), numbers, strict=True)
        ] == [True, True]
        with pytest.raises(PeersterError, match="absent"):
            await node.await_rumors({"absent": 2}, timeout=0.05)


def test_stream_remains_usable_after_a_timeout(alice: SyncNode) -> None:
    asyncio.run(wait_twice(alice.address))


async def wait_twice(address: str) -> None:
    async with Node(address) as node, await node.watch(timeout=0.05) as watch:
        events = await node.events(EventKind.CLIENT)
        with pytest.raises(PeersterError, match="TIMED_OUT"):
            await anext(watch)
        with pytest.raises(TimeoutError):
            await asyncio.wait_for(anext(events), 0.05)
        await node.send("hello")
        assert (await anext(events)).text == "hello"
        assert (await anext(watch)).text == "hello"


def test_closing_the_client_fails_pending_calls_without_canceling_their_tasks(alice: SyncNode) -> None:
    asyncio.run(close_while_waiting(alice.address))


async def close_while_waiting(address: str) -> None:
    node = Node(address)
    watch, events = await node.watch(), await node.events()
    waits = [asyncio.ensure_future(each) for each in (anext(watch), anext(events), node.await_rumors({"absent": 2}))]
    await asyncio.sleep(0)  # Let every task start.
    await node.close()
    ends = await asyncio.gather(*waits, node.info(), return_exceptions=True)
    assert [each.reason for each in ends if isinstance(each, PeersterError)] == ["CLIENT_CLOSED"] * 4


def test_closing_a_stream_ends_a_pending_read(alice: SyncNode) -> None:
    asyncio.run(close_a_watch(alice.address))


async def close_a_watch(address: str) -> None:
    async with Node(address) as node:
        for stream in (await node.watch(), await node.events()):
            wait = asyncio.ensure_future(anext(stream, None))
            await asyncio.sleep(0)
            stream.close()
            assert await wait is None
