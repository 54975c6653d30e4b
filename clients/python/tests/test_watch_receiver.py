"""Tests that a watch's receiver works independently of reads, and that skipping a poll does not change a run."""

import asyncio
import gc
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from itertools import pairwise
from typing import Any
from unittest.mock import Mock

import grpc
import pytest

from peerster import MemberSnapshot, MessageKind, Network, Node, PeersterError, aio
from peerster.sync._reader import MAX_READ_AHEAD_BYTES
from peerster.testing import StartNetwork
from peerster.v1 import node_pb2 as pb
from peerster.v1 import node_pb2_grpc

from .proxy import Proxy


def wait_until(condition: Callable[[], object]) -> None:
    deadline = time.monotonic() + 30
    while not condition():
        assert time.monotonic() < deadline
        time.sleep(0.005)


def count_calls(node: Node, method: str) -> Mock:
    counter = Mock(wraps=getattr(node.rpc, method))
    setattr(node.rpc, method, counter)
    return counter


def test_watch_resubscribes_in_real_time_without_a_read(alice: Node) -> None:
    with closing(Proxy(alice.address)) as proxy, Node(proxy.address) as node, node.watch(timeout=0) as watch:
        calls = count_calls(node, "WatchRumors")
        proxy.disconnect()
        wait_until(lambda: calls.called and "subscribed" in repr(watch))
        with pytest.raises(PeersterError, match="nothing was received within 0 s$"):
            next(watch)


@pytest.mark.slow
def test_restart_ends_the_backoff(create_network: StartNetwork, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("peerster._resume.INITIAL_BACKOFF_SECONDS", 3_600)
    network = create_network(nodes=1, engine="local")
    with Node.start("alice") as alice:
        for node, restart in (alice, alice.restart), (network["n1"], lambda: network.restart("n1")):
            with node.watch(timeout=30) as watch:
                restart()
                assert next(watch).kind is MessageKind.RESET


def test_a_loop_of_zero_timeouts_lets_the_asyncio_receiver_resume(alice: Node) -> None:
    async def poll(proxy: Proxy) -> str:
        async with aio.Node(proxy.address) as node, await node.watch(timeout=0) as watch:
            proxy.disconnect()
            alice.send("hello")
            while True:
                with suppress(PeersterError):
                    return (await anext(watch)).text

    with closing(Proxy(alice.address, delay=0.05)) as proxy:
        assert asyncio.run(asyncio.wait_for(poll(proxy), 30)) == "hello"


def test_watch_resubscribes_in_virtual_time_only_for_a_read(create_network: StartNetwork) -> None:
    node = create_network(nodes=1)["n1"]
    with node.watch(timeout=0) as watch:
        calls = count_calls(node, "WatchRumors")
        for count in 1, 2:
            node.restart()
            wait_until(lambda: "reconnecting" in repr(watch))
            time.sleep(0.1)  # Exceeds the backoff.
            assert calls.call_count == count - 1
            assert next(watch).kind is MessageKind.RESET


def test_foreground_wait_reconnects_before_it_advances_virtual_time(create_network: StartNetwork) -> None:
    network = create_network(None, nodes=2, join="n1")
    network.await_converged()
    with closing(Proxy(network.address)) as proxy, Network.open(proxy.address, network.name) as remote:
        every, members = remote.watch(timeout=0.01), remote["n2"].watch_members(timeout=0)
        next(members)
        proxy.disconnect()
        wait_until(lambda: "reconnecting" in repr(every) and "reconnecting" in repr(members))
        network["n1"].send("hello", destination="n2", best_effort=True)
        assert isinstance(next(members), MemberSnapshot)
        assert next(every).text == "hello"
        proxy.close()
        with pytest.raises(PeersterError, match="nothing was received within 0.01 s"):
            next(every)


def test_foreground_wait_keeps_its_default_timeout_without_a_server(
    create_network: StartNetwork, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("peerster.sync.watch.DEFAULT_VIRTUAL_TIMEOUT_SECONDS", 0.01)
    network = create_network(None, nodes=1, join="n1")
    with closing(Proxy(network.address)) as proxy, Network.open(proxy.address, network.name) as remote:
        members = remote["n1"].watch_members()
        next(members)
        watches: list[Iterator[object]] = [remote["n1"].watch(), remote.watch(), members]
        proxy.close()
        for watch in watches:
            with pytest.raises(PeersterError, match="nothing was received within 0.01 s"):
                next(watch)


def test_network_watch_filters_by_conversation(create_network: StartNetwork) -> None:
    network = create_network(nodes=2)
    with network.watch(conversation="n2") as watch:
        network["n1"].send("public")
        network["n1"].send("private", destination="n2")
        assert next(watch).text == "private"


def test_readers_find_messages_by_text(create_network: StartNetwork) -> None:
    network = create_network(nodes=2)
    with network.watch(text_contains="LUNCH") as everywhere, network["n2"].watch(text_contains="LUNCH") as at_n2:
        for payload in ("dinner", b"lunch", "Lunch at noon?"):
            network["n1"].send(payload)
        assert next(everywhere).text == next(at_n2).text == "Lunch at noon?"
    assert [message.text for message in network["n2"].messages(text_contains="lunch")] == ["Lunch at noon?"]


class FlappingService(node_pb2_grpc.NodeServiceServicer):
    """Fails every stream directly after its first response."""

    def __init__(self) -> None:
        self.start_times: list[float] = []

    def WatchMembers(self, request: object, context: grpc.ServicerContext) -> Iterator[pb.WatchMembersResponse]:
        self.start_times.append(time.monotonic())
        yield pb.WatchMembersResponse(snapshot=pb.MemberSnapshot())
        time.sleep(0.01)  # gRPC would discard the response if the error overtook it.
        context.abort(grpc.StatusCode.UNAVAILABLE, "try again")


def test_backoff_grows_while_subscriptions_fail_at_once() -> None:
    server, service = grpc.server(ThreadPoolExecutor()), FlappingService()  # type: ignore[abstract]
    node_pb2_grpc.add_NodeServiceServicer_to_server(service, server)
    port = server.add_insecure_port("127.0.0.1:0")
    server.start()
    with Node(f"127.0.0.1:{port}") as node, node.watch_members() as watch:
        while len(service.start_times) < 4:
            next(watch)
    server.stop(None)
    gaps = [later - earlier for earlier, later in pairwise(service.start_times)]
    assert all(gap >= least for gap, least in zip(gaps, (0.05, 0.1, 0.2), strict=False))


def fill_buffer(node: Node, watch: Any) -> int:
    """Publishes more than a watch buffers, and returns the number of messages."""
    for _ in range(6):
        node.send_batch([bytes(8_192)] * 256)
    receiver = watch._subscription
    wait_until(lambda: receiver._received_bytes - receiver._consumed_bytes >= MAX_READ_AHEAD_BYTES)
    return 6 * 256


@pytest.mark.parametrize("end", ["close", "close the client", "abandon"])
@pytest.mark.parametrize("state", ["subscribed", "down", pytest.param("full", marks=pytest.mark.slow)])
def test_receiver_ends_with_its_watch(create_network: StartNetwork, state: str, end: str) -> None:
    network = create_network(nodes=1)
    before = set(threading.enumerate())
    watch = network["n1"].watch()
    (receiver,) = (thread for thread in set(threading.enumerate()) - before if thread.name == "peerster-reader")
    if state == "down":
        network.kill("n1")
        wait_until(lambda: "reconnecting" in repr(watch))  # noqa: F821
    elif state == "full":
        fill_buffer(network["n1"], watch)
    if end == "close":
        watch.close()
        assert list(watch) == []
    elif end == "close the client":
        network.close()
        with pytest.raises(PeersterError, match="CLIENT_CLOSED"):
            next(watch)
    else:
        del watch
        gc.collect()
    wait_until(lambda: not receiver.is_alive())


def test_reading_messages_that_have_arrived_makes_no_poll(create_network: StartNetwork) -> None:
    node = create_network(nodes=1)["n1"]
    with node.watch() as watch:
        for number in range(20):
            node.send(str(number))
        polls = count_calls(node, "ListMessages")
        assert [next(watch).text for _ in range(20)] == [str(number) for number in range(20)]
        assert polls.with_call.call_count < 10


@pytest.mark.parametrize("kind", ["node", "best effort", "members", "network"])
def test_a_poll_that_returns_at_once_does_not_change_the_run(create_network: StartNetwork, kind: str) -> None:
    def run(polls: bool) -> object:
        network = create_network(None, nodes=3, join="n1", delay=0, seed=1)
        network.await_converged()
        n1, n2, _ = network
        watch: Any = network.watch() if kind == "network" else n1.watch_members() if kind == "members" else n1.watch()
        if kind == "members":
            next(watch)
            n1.update_tags({"role": "db"})
        elif kind == "best effort":
            n2.send("first", destination=n1, best_effort=True)
            network.advance(0)
        n1.send("second")  # Its packets are due at this instant, so any step of the simulation would deliver them.
        wait_until(lambda: watch._subscription.is_ready)
        watch._needs_poll = lambda: polls
        next(watch)
        return network.report(), [node.version_vector() for node in network]

    assert run(polls=True) == run(polls=False)


@pytest.mark.slow
def test_watch_drains_the_backed_up_stream_of_a_paused_node_without_advancing_time(
    create_network: StartNetwork,
) -> None:
    network = create_network(nodes=1)
    with network["n1"].watch() as watch:
        count = fill_buffer(network["n1"], watch)
        network.pause("n1")
        start = network.advance(0)
        assert [next(watch).id for _ in range(count)] == list(range(1, count + 1))
        assert network.advance(0) == start


class RevokingService(node_pb2_grpc.NodeServiceServicer):
    """Fails every stream permanently after its first response."""

    def __init__(self) -> None:
        self.is_revoked = threading.Event()

    def WatchMembers(self, request: object, context: grpc.ServicerContext) -> Iterator[pb.WatchMembersResponse]:
        yield pb.WatchMembersResponse(snapshot=pb.MemberSnapshot())
        self.is_revoked.wait()
        context.abort(grpc.StatusCode.PERMISSION_DENIED, "revoked")


def test_failed_watch_reports_that_its_client_is_closed() -> None:
    server, service = grpc.server(ThreadPoolExecutor()), RevokingService()  # type: ignore[abstract]
    node_pb2_grpc.add_NodeServiceServicer_to_server(service, server)
    port = server.add_insecure_port("127.0.0.1:0")
    server.start()
    with Node(f"127.0.0.1:{port}") as node:
        watch = node.watch_members()
        service.is_revoked.set()
        with pytest.raises(PeersterError, match="revoked"):
            list(watch)
    server.stop(None)
    with pytest.raises(PeersterError) as failure:
        next(watch)
    assert failure.value.reason == "CLIENT_CLOSED"
