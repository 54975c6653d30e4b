"""Tests for ``Node``."""

import asyncio
import socket
import threading
import warnings
from contextlib import closing
from datetime import timedelta
from pathlib import Path
from typing import Any

import grpc
import pytest

from peerster import Node, PeersterError, SearchEndReason, aio
from peerster._hosts import are_different_machines, host_of
from peerster.errors import describe_timeout, translate_errors
from peerster.testing import StartNetwork, StartNode
from peerster.v1 import node_pb2 as pb

from .proxy import Proxy


def test_start_accepts_nodes_and_addresses_as_peers(alice: Node, peerster_node: StartNode) -> None:
    address = alice.gossip_address
    assert [each.address for each in peerster_node(peers=alice).peers()] == [address]
    assert [each.address for each in peerster_node(peers=[alice, "127.0.0.1:9"]).peers()] == [address, "127.0.0.1:9"]


def test_send_batch_publishes_all_messages_or_none(peerster_node: StartNode) -> None:
    alice = peerster_node("alice")
    with pytest.raises(PeersterError) as raised:
        alice.send_batch(["valid", ""])
    assert (raised.value.reason, raised.value.metadata["index"]) == ("INVALID_TEXT", "1")
    with pytest.raises(TypeError):
        alice.send_batch("text")
    sent = alice.send_batch(f"message {number}" for number in range(3))
    assert (sent.first_id, sent.last.id) == (1, 3)
    assert [message.text for message in alice.messages()] == ["message 0", "message 1", "message 2"]


def test_default_strategy_is_tree_and_start_failure_includes_the_output(peerster_node: StartNode) -> None:
    flags = ["--set=coin=0.3"]
    with pytest.raises(
        PeersterError, match="setting coin applies only to the mongering strategy, but nodes use tree by default"
    ):
        peerster_node(flags=flags)
    node = peerster_node(strategy="mongering", flags=flags)
    assert node.info().settings["coin"] == 0.3


def test_timeout_message_states_whether_a_retry_is_safe() -> None:
    with socket.create_server(("127.0.0.1", 0)) as silent, Node(f"127.0.0.1:{silent.getsockname()[1]}") as node:
        with pytest.raises(PeersterError) as caught:
            node._call(node.rpc.RemovePeer, pb.RemovePeerRequest(), timeout=0.05)
    warning = "the call may still take effect"
    assert caught.value.code == grpc.StatusCode.DEADLINE_EXCEEDED
    assert caught.value.message == f"RemovePeer timed out after 0.05 s; {warning}: it is safe to retry"
    assert describe_timeout("GetNode", 30.0) == "GetNode timed out after 30 s"
    assert describe_timeout("SendMessage", None).endswith(
        f"{warning}: a retry publishes a duplicate unless both calls use the same request_id"
    )
    assert describe_timeout("AddFaults", 30.0).endswith(
        f"{warning}: check whether it did before retrying, because the call is not idempotent"
    )


def test_peers_can_be_added_listed_and_removed(create_network: StartNetwork) -> None:
    node = create_network("line", nodes=3)["n1"]
    [neighbor] = node.peers()
    added = node.add_peer("n3")
    assert [each.address for each in node.peers()] == [neighbor.address, added.address]
    node.remove_peer(added.address)
    assert node.peers() == [neighbor]


def test_messages_reads_all_pages(create_network: StartNetwork) -> None:
    node = create_network(nodes=1)["n1"]
    texts = [f"{number:04}" * 2_000 for number in range(150)]  # Pages are limited to about 1 MiB.
    for text in texts:
        node.send(text)
    assert [each.text for each in node.messages()] == texts
    # The iterator has not fetched the last page yet, so it also finds a message that is sent in the meantime.
    messages = node.iter_messages()
    first = next(messages)
    node.send("late")
    assert [each.text for each in (first, *messages)] == [*texts, "late"]


def test_shared_local_file_can_be_read_back(alice: Node, tmp_path: Path) -> None:
    path = tmp_path / "notes.txt"
    path.write_bytes(b"x" * 9_000)
    shared = alice.share(path)
    assert (shared.name, shared.chunk_count) == ("notes.txt", 2)
    assert b"".join(alice.read_file(shared.metahash)) == b"x" * 9_000
    with pytest.raises(ValueError, match="a name"):
        alice.share(b"bytes")


def test_search_can_be_canceled(alice: Node) -> None:
    search = alice.search("nothing")
    search.cancel()
    assert list(search) == []
    assert search.ended is not None
    assert search.ended.reason == SearchEndReason.CANCELED


def test_closed_download_has_no_result(create_network: StartNetwork) -> None:
    network = create_network(nodes=2)
    file = network["n1"].share(b"x" * 1_000_000, "long.txt")
    download = network["n2"].download(file.metahash, "copy.txt", sources=["n1"])
    download.close()
    with pytest.raises(PeersterError, match="the download continues"):
        download.result()


def test_download_without_a_source_is_rejected(alice: Node) -> None:
    with pytest.raises(PeersterError) as refused:
        alice.download("0" * 64, "copy.txt")
    assert refused.value.code == grpc.StatusCode.NOT_FOUND


def test_http_proxy_variable_is_ignored(monkeypatch: pytest.MonkeyPatch, alice: Node) -> None:
    monkeypatch.setenv("http_proxy", "http://127.0.0.1:9")
    for exception in ("no_grpc_proxy", "no_proxy", "NO_PROXY"):
        monkeypatch.delenv(exception, raising=False)
    assert Node(alice.address).info().name == "alice"
    assert asyncio.run(name_of(alice.address)) == "alice"


async def name_of(address: str) -> str:
    node = aio.Node(address)
    info = await node.info()
    await node.close()
    return info.name


def test_unreachable_address_fails_instead_of_hanging() -> None:
    node = Node("127.0.0.1:1")
    with pytest.raises(PeersterError) as refused:
        node.info()
    assert refused.value.code == grpc.StatusCode.UNAVAILABLE
    assert str(refused.value).endswith("check that the server is running")
    node.close()


def test_refused_connection_to_another_machine_names_ui_addr() -> None:
    details, empty = "ipv4:203.0.113.1:1: Connection refused", grpc.aio.Metadata()
    with pytest.raises(PeersterError, match="--ui-addr"), translate_errors():
        raise grpc.aio.AioRpcError(grpc.StatusCode.UNAVAILABLE, empty, empty, details, None)


def test_loopback_address_of_a_node_on_another_host_is_rejected(alice: Node) -> None:
    with Node("203.0.113.1:10000") as remote:
        for call in (remote.add_peer, remote.join):
            with pytest.raises(PeersterError, match="other machines cannot reach: start it with --gossip-addr"):
                call(alice)
    port = alice.address.rpartition(":")[2]
    with Node(f"localhost:{port}") as local, pytest.raises(PeersterError, match="this node's own address"):
        local.add_peer(alice)


@pytest.mark.parametrize(
    ("first", "second", "expected"),
    [
        ("203.0.113.1:1", "ipv4:203.0.113.2:1", True),
        ("203.0.113.1:1", "localhost.:1", True),
        ("203.0.113.1:1", ":1", True),
        ("localhost:1", "ipv4:127.0.0.1:1", False),
        ("[2001:db8::1]:1", "dns:///[2001:db8:0::1]:2", False),
        ("203.0.113.1:1", "unix:/run/peerster", False),
        ("203.0.113.1:1", "invalid..name:1", False),
    ],
)
def test_targets_are_on_different_machines_only_if_their_addresses_differ(
    first: str, second: str, expected: bool
) -> None:
    assert are_different_machines(host_of(first), host_of(second)) == expected


def test_add_peer_accepts_a_node_under_another_name_of_this_machine(
    alice: Node, peerster_node: StartNode, monkeypatch: pytest.MonkeyPatch
) -> None:
    bob = peerster_node("bob")
    resolved = socket.getaddrinfo("127.0.0.1", 0, type=socket.SOCK_DGRAM)
    monkeypatch.setattr(socket, "getaddrinfo", lambda *_, **__: resolved)
    with Node("my-host:1", channel=grpc.insecure_channel(bob.address)) as renamed:
        assert alice.add_peer(renamed).address == bob.gossip_address


@pytest.mark.slow
def test_add_peer_uses_the_last_known_address_only_if_the_node_is_down(alice: Node, peerster_node: StartNode) -> None:
    bob = peerster_node("bob")
    with closing(Proxy(bob.address)) as proxy, Node(proxy.address) as moved:
        moved._gossip_address = "127.0.0.1:9"
        assert alice.add_peer(moved).address == bob.gossip_address
        proxy.blackhole()
        assert alice.add_peer(moved).address == bob.gossip_address
    for stop in (bob.kill, bob.close):
        stop()
        assert alice.add_peer(bob).address == bob.gossip_address


def test_new_client_does_not_inherit_the_backoff_of_another_client(alice: Node) -> None:
    with closing(Proxy("127.0.0.1:1")) as proxy, Node(proxy.address) as old:
        with pytest.raises(PeersterError, match="UNAVAILABLE"):
            old.info()
        proxy.set_target(alice.address)
        with Node(proxy.address) as new:
            assert new.info().name == alice.name


def test_calls_on_a_closed_client_raise_client_closed(alice: Node) -> None:
    node = Node(alice.address)
    node.close()
    calls = (
        node.info,
        node.watch,
        node.events,
        lambda: node.share(b"text", "name"),
        lambda: list(node.read_file("00")),
    )
    for call in calls:
        with pytest.raises(PeersterError, match="CLIENT_CLOSED"):
            call()
    node.close()


def test_send_rejects_an_empty_destination(alice: Node) -> None:
    with pytest.raises(ValueError, match="the destination is empty"):
        alice.send("secret", destination="")
    with pytest.raises(TypeError, match="invalid node"):
        alice.send("secret", destination=[])  # type: ignore[arg-type]


@pytest.mark.slow
def test_close_returns_if_grpc_waits_for_an_interrupted_call(monkeypatch: pytest.MonkeyPatch) -> None:
    node, released = Node("127.0.0.1:1"), threading.Event()
    monkeypatch.setattr(node._channel, "close", released.wait)
    node.close()
    released.set()


@pytest.mark.parametrize(
    "engine", ["emulated", *(pytest.param(e, marks=pytest.mark.slow) for e in ("local", "processes"))]
)
def test_shutdown_fails_if_no_peer_takes_a_message(peerster_network: StartNetwork, engine: Any) -> None:
    network = peerster_network(nodes=2, engine=engine, settings={"drainTimeout": timedelta(milliseconds=300)})
    network.partition(["n1"], ["n2"])
    network["n1"].send("hello")
    with pytest.raises(PeersterError) as raised:
        network["n1"].shutdown()
    assert raised.value.reason == "HANDOVER_FAILED"
    raised.match("again can create a duplicate.* for broadcasts.* best_effort for private messages")


def test_shutdown_of_an_isolated_node_succeeds_after_min_replicas(peerster_network: StartNetwork) -> None:
    network = peerster_network("ring", nodes=3, seed=1)
    network["n1"].send("hello", min_replicas=2)
    network.partition(["n1"], ["n2", "n3"])
    with pytest.warns(UserWarning, match="lost unless another node has them") as caught:
        network["n1"].shutdown()
    assert [each.filename for each in caught] == [__file__]


@pytest.mark.parametrize(
    "engine", ["emulated", *(pytest.param(e, marks=pytest.mark.extended) for e in ("local", "processes"))]
)
def test_shutdown_fails_if_it_loses_a_parked_message(peerster_network: StartNetwork, engine: Any) -> None:
    network = peerster_network("line", nodes=3, engine=engine)
    network["n1"].send("delivered", destination="n3", min_replicas=2)
    with warnings.catch_warnings():
        warnings.simplefilter("error")
        network["n3"].shutdown()
    with network["n1"].events("route_repair", timeout=30) as events:
        network["n1"].send("parked", destination="n3")
        if engine == "emulated":
            network.advance(30)
        next(event for event in events if event.reason == "parked")
    with pytest.raises(PeersterError, match=r'HANDOVER_FAILED.*private messages to "n3".*give-up'):
        network["n1"].shutdown()
