"""What a network does for its user. What it does on more than one engine is in test_transcript.py."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import grpc
import pytest

from peerster import Network, PeersterError, faults
from peerster.testing import StartNetwork


def test_a_wait_in_vain_says_who_lacks_what(create_network: StartNetwork) -> None:
    network = create_network("line", nodes=3)
    network.partition("n1")
    network["n1"].send("hello")
    with pytest.raises(PeersterError, match="n2") as refused:
        network.await_converged(timeout=1)
    assert refused.value.reason == "TIMED_OUT"


def test_a_crashed_node_comes_back_with_what_it_held(create_network: StartNetwork) -> None:
    network = create_network("ring", nodes=4)
    network["n3"].send("before")
    network.crash("n3")
    network["n1"].send("meanwhile")
    network.await_converged()
    network.restart("n3")
    assert network["n3"].status()["n3"] == 1
    network["n3"].await_rumors({"n1": 1})


def test_nodes_spread_along_trees_unless_told_otherwise(create_network: StartNetwork) -> None:
    assert create_network("ring").describe().network.strategy == "tree"
    network = create_network("ring", strategy="mongering", settings={"coin": 0.3})
    assert network.describe().network.strategy == "mongering"
    assert network.add_node("plain", strategy="simple").info().strategy == "simple"


def test_a_paused_node_waits(create_network: StartNetwork) -> None:
    network = create_network("line", nodes=2)
    assert network.pause("n2") == ["n2"]
    network["n1"].send("hello")
    network.advance(1)
    with pytest.raises(PeersterError, match="paused"):
        network["n2"].send("no")
    assert network.resume("n2") == ["n2"]
    network["n2"].await_rumors({"n1": 1})


def test_nodes_and_links_come_and_go(create_network: StartNetwork) -> None:
    network = create_network("line", nodes=2)
    added = network.add_node("late", neighbors=["n2"])
    network["n1"].send("hello")
    added.await_rumors({"n1": 1})
    network.unlink("n2", "late")
    network.link("n1", "late")
    assert network.remove("n2") == ["n2"]
    assert [each.name for each in network.states()] == ["n1", "late"]


def test_faults_of_every_kind_are_taken(create_network: StartNetwork) -> None:
    network = create_network("ring", nodes=4)
    kinds = [
        faults.loss(0.1),
        faults.burst_loss(0.01, 0.2),
        faults.delay(0.01, 0.02, at="n1"),
        faults.duplication(0.1),
        faults.corruption(0.01),
        faults.bandwidth(1_000_000),
        faults.slow("n2", 0.005),
    ]
    ids = network.add_fault(*kinds)
    assert [each.id for each in network.faults()] == ids
    assert sorted(network.heal()) == sorted(ids)


def test_a_network_is_iterated_by_the_names_of_its_nodes(create_network: StartNetwork) -> None:
    network = create_network("line", nodes=3)
    assert list(network) == ["n1", "n2", "n3"]
    assert "n3" in network
    assert "n4" not in network
    with pytest.raises(TypeError, match="by their names"):
        network[0]  # type: ignore[index]


class Notes(grpc.UnaryUnaryClientInterceptor):
    """Notes which methods are called."""

    def __init__(self) -> None:
        self.called: list[str] = []

    def intercept_unary_unary(self, continuation: Any, client_call_details: Any, request: Any) -> Any:
        self.called.append(client_call_details.method.rsplit("/", 1)[-1])
        return continuation(client_call_details, request)


def test_a_network_and_its_nodes_use_a_channel_of_the_callers(create_network: StartNetwork) -> None:
    served, notes = create_network("line", nodes=2), Notes()
    network = Network(served.address, served.name, channel=grpc.intercept_channel(grpc.insecure_channel(served.address), notes))
    network.describe()
    network["n1"].info()
    network.close()
    assert notes.called == ["GetNetwork", "GetNode"]


def test_a_network_file_may_name_others(create_network: StartNetwork, tmp_path: Path) -> None:
    (tmp_path / "edges.txt").write_text("ann bob\n")
    (tmp_path / "pair.yaml").write_text("topology: {file: edges.txt}\n")
    with pytest.raises(PeersterError, match="edges.txt"):
        create_network(file=tmp_path / "pair.yaml")
    assert list(create_network(file=tmp_path / "pair.yaml", files=["edges.txt"])) == ["ann", "bob"]
