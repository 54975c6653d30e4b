"""What a node does for its user."""

from __future__ import annotations

import asyncio
import socket
from pathlib import Path

import grpc
import pytest

from peerster import Node, PeersterError, aio
from peerster.errors import no_answer_from
from peerster.testing import StartNetwork, StartNode
from peerster.v1 import node_pb2 as pb


def test_a_node_starts_with_others_as_its_peers(alice: Node, peerster_node: StartNode) -> None:
    address = alice.info().gossip_address
    for peers, addresses in ((alice, [address]), ([alice, "127.0.0.1:9"], [address, "127.0.0.1:9"])):
        assert [each.address for each in peerster_node(peers=peers).peers()] == addresses


def test_a_node_spreads_along_trees_unless_told_otherwise_and_one_that_does_not_start_says_why(peerster_node: StartNode) -> None:
    flags = ["-set=coin=0.3"]
    with pytest.raises(PeersterError, match="setting coin applies only to the mongering strategy, but nodes use tree by default"):
        peerster_node(flags=flags)
    node = peerster_node(strategy="mongering", flags=flags)
    assert {each.name: each.value for each in node.info().settings}["coin"] == 0.3


def test_a_call_that_runs_out_of_time_says_whether_it_may_still_be_carried_out() -> None:
    with socket.create_server(("127.0.0.1", 0)) as silent, Node(f"127.0.0.1:{silent.getsockname()[1]}") as node:
        with pytest.raises(PeersterError) as caught:
            node._call(node._rpc.RemovePeer, pb.RemovePeerRequest(), timeout=0.05)
    open = "it may still be carried out"
    assert caught.value.code == grpc.StatusCode.DEADLINE_EXCEEDED
    assert caught.value.message == f"RemovePeer had no answer within 0.05 s; {open}: repeating it is safe"
    assert no_answer_from("GetNode", 30.0) == "GetNode had no answer within 30 s"
    assert no_answer_from("SendMessage", None).endswith(f"{open}: a repeat publishes the text again, unless both have the same request id")
    assert no_answer_from("AddFaults", 30.0).endswith(f"{open}: see first whether it was, for a repeat does it again")


def test_peers_are_added_listed_and_removed(create_network: StartNetwork) -> None:
    node = create_network("line", nodes=3)["n1"]
    [neighbor] = node.peers()
    added = node.add_peer("n3")
    assert [each.address for each in node.peers()] == [neighbor.address, added.address]
    node.remove_peer(added.address)
    assert node.peers() == [neighbor]


def test_a_list_of_messages_is_read_over_all_its_pages(create_network: StartNetwork) -> None:
    node = create_network(nodes=1)["n1"]
    texts = [f"{number:04}" * 2_000 for number in range(150)]  # a page ends at about 1 MiB
    for text in texts:
        node.send(text)
    assert [each.text for each in node.messages()] == texts


def test_a_file_is_shared_by_its_path_here_and_read_again(alice: Node, tmp_path: Path) -> None:
    path = tmp_path / "notes.txt"
    path.write_bytes(b"x" * 9_000)
    shared = alice.share(path)
    assert (shared.name, shared.chunk_count) == ("notes.txt", 2)
    assert b"".join(alice.read(shared.metahash)) == b"x" * 9_000
    with pytest.raises(ValueError, match="a name"):
        alice.share(b"bytes")


def test_a_search_is_canceled(alice: Node) -> None:
    search = alice.search("nothing")
    search.cancel()
    assert list(search) == []
    assert search.ended is not None
    assert search.ended.reason == pb.SEARCH_END_REASON_CANCELED


def test_a_download_that_nobody_follows_any_more_has_no_result(create_network: StartNetwork) -> None:
    network = create_network(nodes=2)
    file = network["n1"].share(b"x" * 1_000_000, "long.txt")
    download = network["n2"].download(file.metahash, "copy.txt", sources=["n1"])
    download.close()
    with pytest.raises(PeersterError, match="the node goes on"):
        download.result()


def test_a_download_that_nobody_has_is_refused(alice: Node) -> None:
    with pytest.raises(PeersterError) as refused:
        alice.download("0" * 64, "copy.txt")
    assert refused.value.code == grpc.StatusCode.NOT_FOUND


def test_a_proxy_of_the_web_is_not_asked_for_nodes(monkeypatch: pytest.MonkeyPatch, alice: Node) -> None:
    monkeypatch.setenv("http_proxy", "http://127.0.0.1:9")
    for exception in ("no_proxy", "NO_PROXY"):
        monkeypatch.delenv(exception, raising=False)
    assert Node(alice.address).info().name == "alice"
    assert asyncio.run(name_of(alice.address)) == "alice"


async def name_of(address: str) -> str:
    node = aio.Node(address)
    info = await node.info()
    await node.close()
    return info.name


def test_nobody_at_an_address_is_an_error_and_no_hang() -> None:
    node = Node("127.0.0.1:1")
    with pytest.raises(PeersterError) as refused:
        node.info()
    assert refused.value.code == grpc.StatusCode.UNAVAILABLE
    node.close()


def test_a_call_of_a_client_that_is_closed_is_an_error_as_any_other(alice: Node) -> None:
    node = Node(alice.address)
    node.close()
    calls = (node.info, node.watch, node.events, lambda: node.share(b"text", "name"), lambda: list(node.read("00")))
    for call in calls:
        with pytest.raises(PeersterError, match="CLIENT_CLOSED"):
            call()
    node.close()
