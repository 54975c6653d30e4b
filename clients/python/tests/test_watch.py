"""A watch delivers every message once and in order, whatever happens to its connection and its node."""

from __future__ import annotations

import itertools
import threading
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta
from typing import TypeVar

import grpc
import pytest

from peerster import Node, PeersterError
from peerster._resume import Resume
from peerster.testing import StartNetwork, StartNode
from peerster.v1 import node_pb2 as pb
from peerster.v1 import node_pb2_grpc

from .proxy import Proxy

CUTS = 20
Out = TypeVar("Out")


def test_a_watch_that_is_cut_again_and_again_delivers_everything_once_and_in_order(alice: Node) -> None:
    proxy = Proxy(alice.address)
    watched = Node(proxy.address)
    got: list[str] = []
    with watched.watch(timeout=60) as watch:
        for number in range(1, 3 * CUTS + 1):
            alice.send(f"text {number}")
            if number % 3 == 0:
                got.extend(message.text for message in itertools.islice(watch, 2))
                proxy.cut()
        got.extend(message.text for message in itertools.islice(watch, 3 * CUTS - len(got)))
    assert got == [f"text {number}" for number in range(1, 3 * CUTS + 1)]
    watched.close()
    proxy.close()


def test_a_watch_begins_now_or_with_the_oldest_message(create_network: StartNetwork) -> None:
    node = create_network(nodes=1)["n1"]
    node.send("before")
    with node.watch() as late, node.watch("beginning") as early:
        node.send("after")
        assert next(late).text == "after"
        assert [next(early).text, next(early).text] == ["before", "after"]


def test_a_watch_begins_after_a_message(alice: Node) -> None:
    sent = alice.send("before")
    alice.send("after")
    with alice.watch(sent.resume_token) as watch:
        assert next(watch).text == "after"


def test_an_emulated_network_runs_for_a_reader_and_no_further(create_network: StartNetwork) -> None:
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


def test_the_limit_of_a_read_is_one_of_the_network(create_network: StartNetwork) -> None:
    network = create_network(nodes=2)
    with network["n2"].watch(timeout=3_600) as inbox:
        with pytest.raises(PeersterError, match="nothing came within 3600 s"):
            next(inbox)
        assert network.advance(0) == 3_600
        network["n1"].send("hello")
        assert next(inbox).text == "hello"
    with network["n2"].watch(timeout=0.1) as inbox:
        network.crash("n2")
        with pytest.raises(PeersterError, match="TIMED_OUT"):
            next(inbox)


def test_whoever_waits_in_vain_is_told_and_can_wait_on(alice: Node) -> None:
    with alice.watch(timeout=0.05) as watch:
        events = alice.events(pb.EVENT_KIND_CLIENT, timeout=timedelta(milliseconds=50))
        for waiting in (watch, events):
            with pytest.raises(PeersterError, match="nothing came within 0.05 s") as refused:
                next(waiting)
            assert refused.value.reason == "TIMED_OUT"
        alice.send("hello")
        assert wait_on(watch).text == "hello"
        assert wait_on(events).event.text == "hello"
        events.close()


def test_a_watch_of_a_node_that_is_gone_ends_its_wait_too(alice: Node) -> None:
    proxy = Proxy(alice.address)
    with Node(proxy.address) as node, node.watch(timeout=0.2) as watch:
        proxy.close()
        with pytest.raises(PeersterError, match="TIMED_OUT"):
            next(watch)


def wait_on(stream: Iterator[Out]) -> Out:
    """What comes next, however often the wait for it ends."""
    while True:
        try:
            return next(stream)
        except PeersterError as error:
            assert error.reason == "TIMED_OUT"


def test_who_waits_while_the_client_is_closed_gets_an_error(alice: Node) -> None:
    waits: list[Callable[[Node], object]] = [
        lambda node: next(node.watch()),
        lambda node: next(node.events()),
        lambda node: node.await_rumors({"nobody": 2}),
    ]
    for wait in waits:
        node = Node(alice.address)
        closer = threading.Timer(0.05, node.close)
        closer.start()
        with pytest.raises(PeersterError, match="CLIENT_CLOSED"):
            wait(node)
        closer.join()


def test_a_watch_that_is_closed_while_it_waits_ends(alice: Node) -> None:
    watch = alice.watch()
    closer = threading.Timer(0.05, watch.close)
    closer.start()
    assert list(watch) == []
    closer.join()


def test_a_watch_that_is_cut_again_and_again_while_its_node_is_killed_and_restarted_tells_every_rumor_that_another_holds_once(
    peerster_node: StartNode,
) -> None:
    keeper = peerster_node("keeper")
    peer = keeper.info().gossip_address
    node = peerster_node("alice", peers=[peer])
    back = [f"-gossipAddr={node.info().gossip_address}"]  # as one that its peers know already
    proxy = Proxy(node.address)
    watched = Node(proxy.address)
    got: list[str] = []
    with watched.watch(timeout=60) as watch:
        for number in range(CUTS):
            keeper.send(f"text {number}")
            if number % 10 == 5:
                assert node.process is not None
                node.process.kill()
                node = peerster_node("alice", peers=[peer], flags=back)
                proxy.lead_to(node.address)
            got.append(next(watch).text)
            proxy.cut()
        keeper.send("the last")
        assert next(watch).text == "the last"
    assert got == [f"text {number}" for number in range(CUTS)]
    watched.close()
    proxy.close()


def test_what_is_new_after_all_nodes_have_lost_their_memory_is_read_though_its_ids_are_old(create_network: StartNetwork) -> None:
    network = create_network("line", nodes=2)
    with network["n2"].watch("beginning") as watch:
        for texts in (["a", "b", "c"], ["A", "B"]):
            for text in texts:
                network["n1"].send(text)
            assert [next(watch).text for _ in texts] == texts
            network.crash(["n1", "n2"])
            network.restart(["n1", "n2"], keep_memory=False)


class Unanswering(node_pb2_grpc.NodeServiceServicer):
    """Ends the first stream, leaves the second without an answer, and goes on in the third."""

    def __init__(self) -> None:
        self.streams = 0
        self.over = threading.Event()

    def GetVersionVector(self, request: pb.GetVersionVectorRequest, context: grpc.ServicerContext) -> pb.GetVersionVectorResponse:
        return pb.GetVersionVectorResponse()

    def WatchRumors(self, request: pb.WatchRumorsRequest, context: grpc.ServicerContext) -> Iterator[pb.WatchRumorsResponse]:
        self.streams += 1
        if self.streams == 2:
            self.over.wait()
        yield pb.WatchRumorsResponse(subscribed=pb.Subscribed(), resume_token="1")
        if self.streams == 1:
            context.abort(grpc.StatusCode.UNAVAILABLE, "the server ends")
        yield pb.WatchRumorsResponse(batch=pb.MessageBatch(messages=[pb.NodeMessage(origin="n1", id=1, text="at last")]), resume_token="2")


def test_a_watch_whose_new_stream_gets_no_answer_begins_another_one(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("peerster.sync.watch.ANSWER_SECONDS", 0.2)
    server, service = grpc.server(ThreadPoolExecutor()), Unanswering()  # type: ignore[abstract]
    node_pb2_grpc.add_NodeServiceServicer_to_server(service, server)
    port = server.add_insecure_port("127.0.0.1:0")
    server.start()
    with Node(f"127.0.0.1:{port}") as node, node.watch() as watch:
        assert next(watch).text == "at last"
    service.over.set()
    server.stop(None)


def test_a_watch_tries_again_each_second_however_long_it_is_cut() -> None:
    resume = Resume("now", None)
    assert [resume.next_pause() for _ in range(20)][-1] == 1
