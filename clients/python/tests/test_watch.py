"""Tests that a watch yields every message once and in order despite connection and node failures."""

import asyncio
import itertools
import threading
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta
from inspect import signature
from queue import Empty, SimpleQueue
from typing import cast

import grpc
import pytest

from peerster import Application, EventKind, EventLoop, MemberChange, MessageKind, Node, PeersterError, aio
from peerster._resume import Backoff, Deduplicator
from peerster.sync._channel import Stream
from peerster.sync._reader import MAX_READ_AHEAD_BYTES
from peerster.testing import StartNetwork, StartNode
from peerster.v1 import node_pb2 as pb
from peerster.v1 import node_pb2_grpc

from .proxy import Proxy

DISCONNECTS = 20


def test_watch_yields_each_message_once_and_in_order_across_disconnects(alice: Node) -> None:
    proxy = Proxy(alice.address)
    watched = Node(proxy.address)
    got: list[str] = []
    with watched.watch(timeout=60) as watch:
        for number in range(1, 3 * DISCONNECTS + 1):
            alice.send(f"text {number}")
            if number % 3 == 0:
                got.extend(message.text for message in itertools.islice(watch, 2))
                proxy.disconnect()
        got.extend(message.text for message in itertools.islice(watch, 3 * DISCONNECTS - len(got)))
    assert got == [f"text {number}" for number in range(1, 3 * DISCONNECTS + 1)]
    watched.close()
    proxy.close()


def test_watch_starts_now_or_from_the_beginning(create_network: StartNetwork) -> None:
    node = create_network(nodes=1)["n1"]
    node.send("before")
    with node.watch() as late, node.watch(from_beginning=True) as early:
        node.send("after")
        assert next(late).text == "after"
        assert [next(early).text, next(early).text] == ["before", "after"]


def test_watch_starts_after_a_resume_token(alice: Node) -> None:
    sent = alice.send("before")
    alice.send("after")
    with alice.watch(resume_token=sent.resume_token) as watch:
        assert next(watch).text == "after"


def test_watch_advances_virtual_time_deterministically(create_network: StartNetwork) -> None:
    runs = set()
    for _ in range(20):
        ring = create_network("ring", nodes=5, seed=7)
        with ring["n3"].watch() as inbox:
            sent = ring["n1"].send("hello")
            assert next(inbox).text == "hello"
            arrival = ring.advance(0)
            ring["n5"].await_message(sent)
            runs.add((arrival, ring.advance(0)))
        ring.delete()
    assert len(runs) == 1


def test_watch_timeout_is_virtual_time_on_an_emulated_network(create_network: StartNetwork) -> None:
    network = create_network(nodes=2)
    with network["n2"].watch(timeout=3_600) as inbox:
        with pytest.raises(PeersterError, match="nothing was received within 3600 s"):
            next(inbox)
        assert network.advance(0) == 3_600
        network["n1"].send("hello")
        assert next(inbox).text == "hello"
    with network["n2"].watch(timeout=0.1) as inbox:
        network.kill("n2")
        with pytest.raises(PeersterError, match="TIMED_OUT"):
            next(inbox)


@pytest.mark.parametrize("stop", ["kill", "pause", "remove"])
def test_watches_first_yield_what_an_emulated_node_had_streamed(create_network: StartNetwork, stop: str) -> None:
    network = create_network(None, nodes=2, join="n1")
    network.await_converged()
    node = network["n2"]
    with node.watch() as own, network.watch() as every, node.watch_members() as members:
        next(members)
        for value in "ab":
            node.send(value)
            node.update_tags({"value": value})
        getattr(network, stop)(node)
        start = network.advance(0)
        for value in "ab":
            assert next(own).text == next(every).text == value
            assert cast(MemberChange, next(members)).member.tags == {"value": value}
        assert network.advance(0) == start
        with pytest.raises(PeersterError, match="UNKNOWN_NODE" if stop == "remove" else "TIMED_OUT"):
            next(own)


class EndlessCall:
    """A call that always has another response of 1 MiB."""

    def __init__(self) -> None:
        self.reads: SimpleQueue[None] = SimpleQueue()
        self.is_canceled = False

    def __iter__(self) -> Iterator[pb.ReadFileResponse]:
        while not self.is_canceled:
            self.reads.put(None)
            yield pb.ReadFileResponse(data=bytes(1 << 20))

    def cancel(self) -> None:
        self.is_canceled = True

    def trailing_metadata(self) -> None:
        pass


def test_stream_reads_ahead_up_to_its_limit_and_ends_when_it_is_abandoned() -> None:
    call = EndlessCall()
    stream = Stream(call, None)
    for count in MAX_READ_AHEAD_BYTES >> 20, 1:
        for _ in range(count):
            call.reads.get(timeout=30)
        with pytest.raises(Empty):
            call.reads.get(timeout=0.05)
        if count > 1:
            next(stream)
    del stream
    assert call.is_canceled


def test_streams_remain_usable_after_a_timeout(alice: Node) -> None:
    with alice.watch(timeout=0.05) as watch:
        events = alice.events(EventKind.CLIENT, timeout=timedelta(milliseconds=50))
        for waiting in (watch, events):
            with pytest.raises(PeersterError, match="nothing was received within 0.05 s") as refused:
                next(waiting)
            assert refused.value.reason == "TIMED_OUT"
        alice.send("hello")
        assert next_with_retry(watch).text == "hello"
        assert next_with_retry(events).text == "hello"
        events.close()


def test_watch_times_out_while_the_node_is_unreachable(alice: Node) -> None:
    proxy = Proxy(alice.address)
    with Node(proxy.address) as node, node.watch(timeout=0.2) as watch:
        proxy.close()
        with pytest.raises(PeersterError, match="TIMED_OUT"):
            next(watch)


def next_with_retry[Out](stream: Iterator[Out]) -> Out:
    """Returns the next item, retrying after timeouts."""
    while True:
        try:
            return next(stream)
        except PeersterError as error:
            assert error.reason == "TIMED_OUT"


def test_closing_the_client_fails_pending_calls(alice: Node) -> None:
    waits: list[Callable[[Node], object]] = [
        lambda node: next(node.watch()),
        lambda node: next(node.events()),
        lambda node: node.await_rumors({"absent": 2}),
    ]
    for wait in waits:
        node = Node(alice.address)
        closer = threading.Timer(0.05, node.close)
        closer.start()
        with pytest.raises(PeersterError, match="CLIENT_CLOSED"):
            wait(node)
        closer.join()


def test_closing_a_watch_ends_a_pending_read(alice: Node) -> None:
    watch = alice.watch()
    closer = threading.Timer(0.05, watch.close)
    closer.start()
    assert list(watch) == []
    closer.join()


def test_reading_a_closed_watch_does_not_advance_virtual_time(create_network: StartNetwork) -> None:
    with create_network(nodes=2) as network:
        watch = network["n1"].watch()
        watch.close()
        start = network.advance(0)
        assert list(watch) == []
        assert network.advance(0) == start


@pytest.mark.slow
def test_watch_yields_each_rumor_once_across_disconnects_and_node_restarts(
    peerster_node: StartNode,
) -> None:
    keeper = peerster_node("keeper", cluster="test", membership=False)
    peer = keeper.gossip_address
    node = peerster_node("alice", cluster="test", peers=[peer])
    same_address = [f"--gossip-addr={node.gossip_address}"]  # The peer already knows this address.
    proxy = Proxy(node.address)
    watched = Node(proxy.address)
    got: list[str] = []
    with watched.watch(timeout=60) as watch:
        rumors = (message for message in watch if message.kind is not MessageKind.RESET)
        for number in range(DISCONNECTS):
            keeper.send(f"text {number}")
            if number % 10 == 5:
                assert node.process is not None
                node.process.kill()
                node = peerster_node("alice", cluster="test", peers=[peer], flags=same_address)
                proxy.set_target(node.address)
            got.append(next(rumors).text)
            proxy.disconnect()
        keeper.send("the last")
        assert next(rumors).text == "the last"
    assert got == [f"text {number}" for number in range(DISCONNECTS)]
    watched.close()
    proxy.close()


def test_watch_yields_new_rumors_that_reuse_ids_after_all_nodes_lose_their_memory(create_network: StartNetwork) -> None:
    network = create_network("line", nodes=2)
    with network["n2"].watch(from_beginning=True) as watch:
        for texts in (["a", "b", "c"], ["A", "B"]):
            for text in texts:
                network["n1"].send(text)
            assert [next(watch).text for _ in texts] == texts
            network.kill(["n1", "n2"])
            network.restart(["n1", "n2"], keep_memory=False)
            assert next(watch).kind is MessageKind.RESET


def test_watch_yields_a_reset_if_its_saved_token_belongs_to_a_lost_log(create_network: StartNetwork) -> None:
    network = create_network("line", nodes=2)
    network["n1"].send("a")
    network.await_converged()
    token = network["n2"].messages()[-1].resume_token
    network["n2"].restart()
    with network["n2"].watch(resume_token=token, origin="n1") as watch:
        reset = next(watch)
        assert (reset.kind, next(watch).text) == (MessageKind.RESET, "a")
    with network["n2"].watch(resume_token=reset.resume_token) as watch:
        assert next(watch).text == "a"


def test_watch_yields_each_rumor_once_when_it_fails_over_between_members(peerster_node: StartNode) -> None:
    a = peerster_node("a", flags=["--cluster=test"])
    b = peerster_node("b", flags=["--cluster=test", f"--join={a.gossip_address}"])
    for sender, receiver in ((a, b), (b, a)):
        receiver.await_message(sender.send(b"old", topic="t"))
    proxy = Proxy(a.address)
    with Node(proxy.address) as balanced, balanced.watch(topic="t", timeout=60) as watch:
        for number, member in enumerate((b, a, b)):
            proxy.set_target(member.address)
            proxy.disconnect()
            member.send("other topic", topic="u")
            member.send(bytes([number]), topic="t")
            assert (next(watch).kind, next(watch).data) == (MessageKind.RESET, bytes([number]))
    proxy.close()


@pytest.mark.parametrize(
    ("from_beginning", "log", "expected"),
    [
        (True, "1 2 3 reset 1 2 reset 1 2 3 4", "1 2 3 reset reset 4"),
        (True, "1 2-3 4 reset 1 2 3 4 5 reset 1 2-3 4 5", "1 2-3 4 reset 2 3 5 reset"),
        (True, "1 2 reset 1-4 5", "1 2 reset 3-4 5"),
        (True, "3 4 reset 7 8 reset 1 2 3 4 5 6 7 8", "3 4 reset 7 8 reset 1 2 5 6"),
        (False, "3 4 reset 1 2 3 4 5", "3 4 reset 5"),
    ],
)
def test_deduplicator_drops_only_delivered_rumors(from_beginning: bool, log: str, expected: str) -> None:
    seen, delivered = Deduplicator(from_beginning), []
    for word in log.split():
        first, _, last = word.partition("-")
        entry = pb.NodeMessage(origin="a", epoch="e", kind=pb.MESSAGE_KIND_RESET)
        if last:
            entry.kind, entry.gap.first_id, entry.gap.last_id = pb.MESSAGE_KIND_GAP, int(first), int(last)
        elif word != "reset":
            entry.kind, entry.id = pb.MESSAGE_KIND_RUMOR, int(word)
        if seen.add(entry):
            delivered.append(f"{entry.gap.first_id}-{entry.gap.last_id}" if last else word)
    assert " ".join(delivered) == expected


class FlakyService(node_pb2_grpc.NodeServiceServicer):
    """Aborts the first stream, never responds to the second, and delivers a message on the third."""

    def __init__(self) -> None:
        self.streams = 0
        self.over = threading.Event()

    def WatchRumors(
        self, request: pb.WatchRumorsRequest, context: grpc.ServicerContext
    ) -> Iterator[pb.WatchRumorsResponse]:
        self.streams += 1
        if self.streams == 2:
            self.over.wait()
        yield pb.WatchRumorsResponse(subscribed=pb.Subscribed(), resume_token="1")
        if self.streams == 1:
            context.abort(grpc.StatusCode.UNAVAILABLE, "the server is shutting down")
        yield pb.WatchRumorsResponse(
            batch=pb.MessageBatch(messages=[pb.NodeMessage(origin="n1", id=1, text="at last")]), resume_token="2"
        )


def read_first_text(address: str) -> str:
    with Node(address) as node, node.watch() as watch:
        return next(watch).text


async def read_first_text_with_asyncio(address: str) -> str:
    async with aio.Node(address) as node, await node.watch() as watch:
        return (await anext(watch)).text


@pytest.mark.parametrize("client", ["sync", "aio"])
def test_watch_retries_a_subscription_that_gets_no_response(monkeypatch: pytest.MonkeyPatch, client: str) -> None:
    monkeypatch.setattr(f"peerster.{client}._subscription.RESUBSCRIBE_TIMEOUT_SECONDS", 0.2)
    server, service = grpc.server(ThreadPoolExecutor()), FlakyService()  # type: ignore[abstract]
    node_pb2_grpc.add_NodeServiceServicer_to_server(service, server)
    address = f"127.0.0.1:{server.add_insecure_port('127.0.0.1:0')}"
    server.start()
    text = read_first_text(address) if client == "sync" else asyncio.run(read_first_text_with_asyncio(address))
    assert text == "at last"
    service.over.set()
    server.stop(None)


def test_reconnect_backoff_is_capped_at_one_second() -> None:
    backoff = Backoff()
    assert [backoff.next_delay() for _ in range(20)][-1] == 1


def test_readers_of_the_beginning_learn_of_truncation() -> None:
    kinds: list[MessageKind] = []

    def application(app: Application) -> None:
        app.on_message(lambda message: kinds.append(message.kind), topic="other")

    with Node.start("a", cluster="c", flags=["--set=maxLogEntries=10"]) as node, EventLoop(node) as loop:
        for _ in range(40):
            node.send("x")
        assert node.messages()[0].kind is MessageKind.TRUNCATED
        with node.watch(from_beginning=True) as watch:
            assert next(watch).kind is MessageKind.TRUNCATED
        loop.start(application)
        loop.run_until(lambda: kinds == [MessageKind.TRUNCATED])


def test_watch_waits_for_each_best_effort_message(create_network: StartNetwork) -> None:
    network = create_network(None, nodes=2, join="n1")
    network.await_converged()
    with network["n2"].watch(timeout=10) as watch:
        for _ in range(2):
            network["n1"].send(b"\x00", destination="n2", best_effort=True)
            message = next(watch)
            assert (message.data, message.best_effort, message.offset) == (b"\x00", True, 0)
        with pytest.raises(PeersterError, match="nothing was received"):
            next(watch)


@pytest.mark.parametrize("method", [aio.Node.messages, aio.Node.watch, aio.Network.watch])
def test_reader_has_an_argument_for_each_field_of_the_filter(method: Callable[..., object]) -> None:
    assert set(pb.MessageFilter.DESCRIPTOR.fields_by_name) <= set(signature(method).parameters)
