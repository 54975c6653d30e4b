"""Tests graphs as topologies, and the errors for arguments that have the wrong shape."""

from datetime import timedelta
from typing import Any

import networkx as nx
import pytest

import peerster
from peerster import ExternalProgram, Network, Node, PeersterError, faults
from peerster.testing import StartNetwork

pytestmark = pytest.mark.filterwarnings("error::UserWarning")


def links(network: Network) -> list[list[str]]:
    return sorted(sorted([link.a, link.b]) for link in network.info().links)


def test_graph_keeps_its_isolated_nodes_and_the_order_of_its_nodes(create_network: StartNetwork) -> None:
    graph = nx.Graph()
    graph.add_nodes_from([2, "alone", (0, 1), 0, '<Zürich> & "Bob\'s"'])
    graph.add_edges_from([(0, 2), ((0, 1), '<Zürich> & "Bob\'s"')], weight=3)
    network = create_network(graph)
    assert [node.name for node in network] == [str(label) for label in graph]
    assert links(network) == [["(0, 1)", '<Zürich> & "Bob\'s"'], ["0", "2"]]
    network["2"].await_message(network["0"].send("hello"))


def measure_latency(network: Network, text: str = "hello") -> float | None:
    sent = network["a"].send(text)
    network.await_converged()
    return network.arrivals(sent)[-1].latency


@pytest.mark.parametrize(
    "attributes", [{"delay_ms": 200}, {"delay_ms": timedelta(seconds=0.2)}, {"Latency (s)": 0.2, "delay_ms": None}]
)
def test_edge_attribute_delays_only_its_link(create_network: StartNetwork, attributes: dict[str, Any]) -> None:
    graph = nx.Graph([("a", "b", {"weight": 3, **attributes}), ("b", "c")])
    assert measure_latency(create_network(graph, delay=0)) == pytest.approx(0.2)


def test_edge_defaults_and_bandwidths_apply(create_network: StartNetwork) -> None:
    graph = nx.Graph([("a", "b", {"bandwidth_mbps": 0.08})], edge_default={"delay_ms": 200})
    assert measure_latency(create_network(graph, delay=0), "x" * 1_000) == pytest.approx(0.3, abs=0.03)


def test_unclear_edge_attribute_is_reported(create_network: StartNetwork) -> None:
    with pytest.warns(UserWarning, match='read from "delay", in ms'):
        create_network(nx.Graph([("a", "b", {"delay": 0.2})]))
    with pytest.warns(UserWarning, match="ignored link attributes: delay_ms"):  # NaN is a value that was not measured.
        create_network(nx.Graph([("a", "b", {"delay_ms": float("nan")})]))
    for value in (-1, "<slow>"):
        with pytest.raises(PeersterError, match=f'invalid link delay_ms "{value}"'):
            create_network(nx.Graph([("a", "b", {"delay_ms": value})]))


def test_between_must_be_a_pair_and_excludes_at() -> None:
    wrong: Any
    for wrong in ("ab", ["n1"], ("n1", "n2", "n3")):
        with pytest.raises(TypeError, match="must be a pair"):
            faults.loss(1, between=wrong)
    with pytest.raises(ValueError, match="at cannot be combined with between"):
        faults.loss(1, at="n1", between=("n1", "n2"))


def test_move_refuses_a_missing_coordinate(create_network: StartNetwork) -> None:
    missing: Any = None
    with pytest.raises(TypeError, match=r"invalid position \(1, None\)"):
        create_network(nodes=1, radio_range=10).move("n1", 1, missing)


def test_parallel_edges_become_one_link(create_network: StartNetwork) -> None:
    assert links(create_network(nx.MultiGraph([("a", "b"), ("b", "a")]))) == [["a", "b"]]


@pytest.mark.parametrize(
    ("graph", "message"),
    [
        (nx.DiGraph([(1, 2)]), "to_undirected"),
        (nx.Graph([(1, 2), (2, 2)]), "links node 2 to itself"),
        (nx.Graph([(1, "1")]), "nodes 1 and '1' have the same name"),
        (nx.Graph(), "at least one node"),
        (nx.Graph([("a\nb", "c")]), "invalid node name"),
        (nx.Graph([(" a", "c")]), "invalid node name"),
    ],
)
def test_graph_that_is_not_a_network_is_rejected(create_network: StartNetwork, graph: Any, message: str) -> None:
    with pytest.raises((ValueError, PeersterError), match=message):
        create_network(graph)


def test_set_of_links_gives_the_same_order_in_every_process(create_network: StartNetwork) -> None:
    names = list("abcdefghi")
    topology: Any = {frozenset(pair) for pair in zip(names, names[1:], strict=False)}
    assert [node.name for node in create_network(topology)] == names


@pytest.mark.parametrize(
    "topology", [["n1", "n2"], ("n1", "n2"), {"n1": ["n2"]}, [{"a": "n1", "b": "n2"}], [("a", "b", "c")], 5]
)
def test_topology_of_the_wrong_shape_is_rejected(topology: Any) -> None:
    with pytest.raises(TypeError, match="a list of links such as"):
        Network.start(topology)


def test_string_is_not_split_into_a_list_of_characters(create_network: StartNetwork) -> None:
    network = create_network()
    for call in (
        lambda: ExternalProgram(build="make"),
        lambda: Node.start(flags="--course"),
        lambda: Network.start(file=__file__, files="graph.txt"),
        lambda: network.events(trace_kinds="rumor"),
        lambda: peerster.check_delivery(network, "hello"),
        lambda: peerster.sweep("ring.yaml", {"fanOut": "12"}),
    ):
        with pytest.raises(TypeError, match="must be a list"):
            call()
