"""Tests graphs as topologies, and the errors for arguments that have the wrong shape."""

from __future__ import annotations

from typing import Any

import networkx as nx
import pytest

import peerster
from peerster import ExternalProgram, Network, Node, PeersterError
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
