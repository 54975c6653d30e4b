"""Converts a list of links or a networkx graph to the topology of a request. networkx is never imported."""

import re
from collections.abc import Iterable, Mapping
from datetime import timedelta
from typing import Any, Protocol, runtime_checkable

from peerster import _requests as to
from peerster.v1alpha import network_pb2 as pb


@runtime_checkable
class Graph(Protocol):
    """The part of ``networkx.Graph`` that describes a topology."""

    @property
    def nodes(self) -> Any: ...

    @property
    def edges(self) -> Any: ...

    def is_directed(self) -> bool: ...


Topology = str | Iterable[tuple[str, str]] | Graph
"""The name of a topology, a list of links, or an undirected networkx graph."""

_LINK_PROPERTY = re.compile(r"(link[ _-]?)?(delay|latency|bandwidth|speed)", re.IGNORECASE)
"""Matches the start of the edge attributes that may describe a link. The server interprets their names and units."""

_ADVICE = 'pass a name such as "ring", a list of links such as [("a", "b"), ("b", "c")], or a networkx graph'


def edge_list(links: object) -> pb.EdgeList:
    """Raises TypeError unless ``links`` is a collection of pairs of nodes."""
    if isinstance(links, dict | bytes) or not isinstance(links, Iterable):
        raise TypeError(f"invalid topology of type {type(links).__name__}: {_ADVICE}")
    pairs = [_pair(link) for link in links]
    # The order of the links affects a run, and the order of a set differs between Python processes.
    return pb.EdgeList(links=to.links(sorted(pairs) if isinstance(links, set | frozenset) else pairs))


def _pair(link: object) -> tuple[str, str]:
    # A string or a dictionary of length 2 can be unpacked too.
    ends = list(link) if isinstance(link, Iterable) and not isinstance(link, str | bytes | Mapping) else []
    if len(ends) != 2:
        raise TypeError(f"invalid link {link!r} in the topology: must be a pair of node names; {_ADVICE}")
    a, b = map(to.name, ends)
    return (b, a) if isinstance(link, set | frozenset) and b < a else (a, b)


def graphml(graph: Graph) -> str:
    """Returns the graph as GraphML, which unlike an edge list keeps isolated nodes and the order of the nodes.

    The server merges parallel edges. Raises ValueError if no network corresponds to the graph.
    """
    from xml.sax.saxutils import escape, quoteattr  # This import is slow, because it loads urllib.request.

    if graph.is_directed():
        raise ValueError("the graph is directed, but links carry packets both ways: pass graph.to_undirected()")
    labels: dict[str, object] = {}
    for label in graph.nodes:
        if (name := str(label)) in labels:
            raise ValueError(f"the graph's nodes {labels[name]!r} and {label!r} have the same name: relabel one node")
        labels[name] = label
    ids = {label: quoteattr(name) for name, label in labels.items()}
    elements = [f"<node id={each}/>" for each in ids.values()]
    defaults = getattr(graph, "graph", {}).get("edge_default", {})  # networkx.read_graphml stores defaults here.
    for a, b, attributes in graph.edges(data=True):
        if a == b:
            raise ValueError(
                f"the graph links node {a!r} to itself: call graph.remove_edges_from(list(nx.selfloop_edges(graph)))"
            )
        data = "".join(
            f"<data key={quoteattr(str(key))}>{escape(_format_property(value))}</data>"
            for key, value in {**defaults, **attributes}.items()
            if value is not None and _LINK_PROPERTY.match(str(key))
        )
        elements.append(f"<edge source={ids[a]} target={ids[b]}>{data}</edge>")
    return f'<graphml><graph edgedefault="undirected">{"".join(elements)}</graph></graphml>'


def _format_property(value: object) -> str:
    return f"{value / timedelta(milliseconds=1)} ms" if isinstance(value, timedelta) else str(value)
