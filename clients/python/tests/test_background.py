"""Tests that foreground waits advance virtual time and that background readers do not."""

import asyncio
from concurrent.futures import ThreadPoolExecutor, wait

import grpc
import pytest

from peerster import PeersterError, aio
from peerster.testing import StartNetwork
from peerster.v1 import node_pb2 as pb
from peerster.v1 import node_pb2_grpc

STALL_SECONDS = 0.4


@pytest.fixture(autouse=True)
def short_stall_timeout(monkeypatch: pytest.MonkeyPatch) -> None:
    for client in ("sync", "aio"):
        monkeypatch.setattr(f"peerster.{client}.watch.STALL_TIMEOUT_SECONDS", STALL_SECONDS)


@pytest.mark.slow
def test_idle_threads_neither_fail_nor_advance_the_clock(create_network: StartNetwork) -> None:
    network = create_network("line", nodes=3, membership=True)
    network.await_converged()
    start, node = network.advance(0), network["n2"]
    node._default_timeout = 0.01
    with ThreadPoolExecutor() as pool, node.watch() as one, network.watch() as every, node.watch_members() as members:
        next(members)
        reads = [pool.submit(one.__next__), pool.submit(every.__next__)]
        change = pool.submit(members.__next__)
        assert not wait(reads, 2 * STALL_SECONDS).done
        assert not change.done()
        assert network.advance(0) == start
        network["n1"].send("hello")
        network["n1"].update_tags({"role": "db"})
        network.advance(10)
        assert [read.result(10).text for read in reads] == ["hello", "hello"]
        assert change.result(10)


def test_advance_time_overrides_the_thread(create_network: StartNetwork) -> None:
    network = create_network(nodes=2)
    with network["n2"].watch(advance_time=False, timeout=0.05) as watch:
        with pytest.raises(PeersterError, match="does not advance virtual time"):
            next(watch)
    assert network.advance(0) == 0
    with ThreadPoolExecutor() as pool, network["n2"].watch(advance_time=True) as watch:
        with pytest.raises(PeersterError, match="(?s)60 s of virtual time.*advance_time=False"):
            pool.submit(next, watch).result(10)


def test_asyncio_loop_fails_if_its_message_needs_the_clock(create_network: StartNetwork) -> None:
    network = create_network("line", nodes=2, delay=0.02)

    async def read() -> None:
        async with aio.Node(network.address, node="n2", network=network.name) as node, await node.watch() as watch:
            network["n1"].send("hello")
            with pytest.raises(PeersterError, match=r"rumor 1 from n1 is on its way to n2.*anext\(watch\)"):
                async for _ in watch:
                    break
            assert (await anext(watch)).text == "hello"

    asyncio.run(asyncio.wait_for(read(), 20))


def test_generated_stubs_advance_virtual_time_as_the_guide_describes(create_network: StartNetwork) -> None:
    """Follows "Advance virtual time" in docs/guides/generate-stubs.md."""
    network = create_network("line", nodes=3, delay=0.02)
    n1, n3 = ((("peerster-network", network.name), ("peerster-node", name)) for name in ("n1", "n3"))
    with grpc.insecure_channel(network.address) as channel:
        stub = node_pb2_grpc.NodeServiceStub(channel)
        stream = stub.WatchRumors(pb.WatchRumorsRequest(), metadata=n3, timeout=20)
        first = next(stream)
        assert first.subscribed.virtual_time
        stub.SendMessage(pb.SendMessageRequest(text="hello"), metadata=n1)
        request = pb.ListMessagesRequest(page_token=first.resume_token)
        request.wait_timeout.FromSeconds(60)
        assert stub.ListMessages(request, metadata=n3).messages
        assert next(stream).batch.messages[0].text == "hello"
