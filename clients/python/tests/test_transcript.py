"""Runs the transcript in test/clients/README.md. The functions are numbered after its steps."""

from datetime import timedelta

import pytest

from peerster import (
    EngineName,
    MessageKind,
    Network,
    Node,
    NodeState,
    ObstacleKind,
    PeersterError,
    RumorQuery,
    SearchEndReason,
)
from peerster.testing import StartNetwork

from .proxy import Proxy

CONTENT = bytes(place % 251 for place in range(20_000))
METAHASH = "1804cd34f9d6cc735b70b634786f9d5a42243d0da1ecd5f1e681d718a370899e"
SETTINGS = {"antiEntropy": timedelta(seconds=1), "searchTimeout": timedelta(seconds=3)}


def test_transcript(peerster_network: StartNetwork, engine: EngineName) -> None:
    network = peerster_network("line", nodes=5, engine=engine, seed=7, settings=SETTINGS, max_output_lines=2_000)
    step_1_create(network)
    step_2_add_a_peer(network)
    steps_3_and_4_send_watch_resume(network)
    steps_5_and_6_await(network)
    steps_7_to_9_private_message(network)
    step_10_share(network["n5"])
    step_11_search(network["n1"])
    step_12_download(network["n1"])
    fault_id = steps_13_and_14_partition(network)
    steps_15_and_16_explain(network, fault_id)
    step_17_heal(network, fault_id)
    steps_18_to_20_crash_and_restart(network)
    step_21_output(network)
    step_22_errors(network)
    step_23_report(network)
    step_24_delete(network)


def step_1_create(network: Network) -> None:
    info = network.info()
    assert [(each.name, each.state) for each in info.nodes] == [(f"n{number}", NodeState.UP) for number in range(1, 6)]
    assert [(each.a, each.b) for each in info.links] == [("n1", "n2"), ("n2", "n3"), ("n3", "n4"), ("n4", "n5")]


def step_2_add_a_peer(network: Network) -> None:
    address = network["n5"].gossip_address
    added = network["n3"].add_peer(address)
    assert (added.address, added.configured) == (address, True)
    peers = [each.address for each in network["n3"].peers()]
    assert address in peers
    assert len(peers) == 3


def steps_3_and_4_send_watch_resume(network: Network) -> None:
    proxy = Proxy(network.address)
    watched = Node(proxy.address, node="n5", network=network.name)
    with watched.watch(timeout=60) as watch:
        sent = network["n1"].send("hello")
        assert (sent.origin, sent.id) == ("n1", 1)
        assert network["n5"].await_rumors({"n1": 1}) == {"n1": 1}
        message = next(watch)
        assert (message.origin, message.id, message.text) == ("n1", 1, "hello")
        proxy.disconnect()
        assert network["n1"].send("while cut").id == 2
        network["n5"].await_rumors({"n1": 2})
        message = next(watch)
        assert (message.origin, message.id, message.text) == ("n1", 2, "while cut")
    watched.close()
    proxy.close()


def steps_5_and_6_await(network: Network) -> None:
    assert network["n5"].send("hello back").id == 1
    assert network.await_converged() == {"n1": 2, "n5": 1}
    assert network["n1"].version_vector() == {"n1": 2, "n5": 1}
    with pytest.raises(PeersterError) as late:
        network["n1"].await_rumors({"n9": 1}, timeout=0.1)
    assert (late.value.reason, late.value.metadata["missingOriginCount"]) == ("TIMED_OUT", "1")


def steps_7_to_9_private_message(network: Network) -> None:
    [peer] = network["n1"].peers()
    assert [(each.destination, each.next_hop) for each in network["n1"].routes()] == [("n5", peer.address)]
    with network["n5"].watch(kind=MessageKind.PRIVATE) as watch:
        assert network["n1"].send("for you alone", destination="n5").id == 0
        network.advance(0.1)
        message = next(watch)
        assert (message.origin, message.text) == ("n1", "for you alone")
    assert [each.text for each in network["n5"].messages(conversation="n1")] == ["for you alone"]
    assert network["n3"].messages(kind=MessageKind.PRIVATE) == []
    with pytest.raises(PeersterError) as no_route:
        network["n1"].send("undeliverable", destination="n9")
    assert no_route.value.reason == "NO_ROUTE"


def step_10_share(node: Node) -> None:
    file = node.share(CONTENT, "notes.txt")
    assert (file.name, file.size_bytes, file.chunk_count, file.stored_chunk_count) == ("notes.txt", 20_000, 3, 3)
    assert file.metahash == METAHASH
    assert [each.metahash for each in node.files()] == [METAHASH]


def step_11_search(node: Node) -> None:
    search = node.search("notes", budget=16)
    [match] = search
    assert (match.file_name, match.node, match.metahash) == ("notes.txt", "n5", METAHASH)
    assert (list(match.chunks), match.chunk_count) == ([1, 2, 3], 3)
    assert search.ended is not None
    assert (search.ended.reason, search.ended.full_match_count) == (SearchEndReason.EXHAUSTED, 1)


def step_12_download(node: Node) -> None:
    file = node.download(METAHASH, "copy.txt").result()
    assert (file.name, file.size_bytes, file.stored_chunk_count) == ("copy.txt", 20_000, 3)
    assert b"".join(node.read_file(METAHASH)) == CONTENT
    assert [each.name for each in node.files()] == ["copy.txt"]


def steps_13_and_14_partition(network: Network) -> str:
    fault_id = network.partition("n1..n2")
    assert [each.id for each in network.info().faults] == [fault_id]
    assert network["n1"].send("left").id == 3
    assert network["n5"].send("right").id == 2
    for node in network.nodes[:2]:
        node.await_rumors({"n1": 3}, timeout=60)
    for node in network.nodes[2:]:
        node.await_rumors({"n5": 2}, timeout=60)
    network.advance(0.5)
    assert network["n3"].version_vector() == {"n1": 2, "n5": 2}
    return fault_id


def steps_15_and_16_explain(network: Network, fault_id: str) -> None:
    rumor = network.explain(RumorQuery("n1", 3, "n5"))
    assert not rumor.converged
    [missing] = rumor.missing
    assert (missing.node, missing.origin, missing.first_id, missing.last_id, sorted(missing.replicas)) == (
        "n5",
        "n1",
        3,
        3,
        ["n1", "n2"],
    )
    assert (ObstacleKind.LINK_FAILURE, fault_id) in [(each.kind, each.fault_id) for each in missing.obstacles]
    whole = network.explain()
    assert (whole.converged, whole.missing_range_count) == (False, 5)


def step_17_heal(network: Network, fault_id: str) -> None:
    assert network.heal(fault_id) == [fault_id]
    assert network.info().faults == []
    assert network.await_converged() == {"n1": 3, "n5": 2}
    assert network.explain().converged


def steps_18_to_20_crash_and_restart(network: Network) -> None:
    with network["n4"].watch(from_beginning=True) as watch:
        assert sorted(next(watch).text for _ in range(5)) == ["hello", "hello back", "left", "right", "while cut"]
        network.kill("n4")
        with pytest.raises(PeersterError) as down:
            network["n4"].info()
        assert down.value.reason == "CLOSED"
        assert [each.state for each in network.node_statuses() if each.name == "n4"] == [NodeState.DOWN]
        assert network["n1"].send("without n4").id == 4
        network["n5"].await_rumors({"n1": 4})
        network.restart("n4")
        network["n4"].await_rumors({"n1": 4, "n5": 2})
        assert next(watch).kind is MessageKind.RESET
        assert next(watch).text == "without n4"  # The watch does not repeat the other rumors.
        assert len(network["n4"].messages(kind=MessageKind.RUMOR)) == 6
    assert network.await_converged() == {"n1": 4, "n5": 2}


def step_21_output(network: Network) -> None:
    lines = network.output("n5")
    assert "CLIENT MESSAGE hello back" in lines
    private = [line for line in lines if line.startswith("PRIVATE origin n1 hop-limit ")]
    assert [line.endswith(" contents for you alone") for line in private] == [True]
    assert len(network.output("n5", 2)) == 2


def step_22_errors(network: Network) -> None:
    with pytest.raises(PeersterError) as unknown:
        network["n9"].info()
    assert unknown.value.reason == "UNKNOWN_NODE"
    with pytest.raises(PeersterError) as long:
        network["n1"].send("x" * 8_193)
    assert (long.value.reason, long.value.metadata) == ("TEXT_TOO_LONG", {"limit": "8192"})


def step_23_report(network: Network) -> None:
    report = network.report()
    assert (report.rumor_count, report.up_node_count, report.seed) == (6, 5, 7)


def step_24_delete(network: Network) -> None:
    network.delete()
    with pytest.raises(PeersterError, match="UNKNOWN_NETWORK"):
        network.info()
