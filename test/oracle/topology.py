"""Computes the figures of the section "Topology" with NetworkX."""

from collections import Counter
from typing import Any

import networkx

from .evidence import Evidence
from .stats import mean


def expected_graph(evidence: Evidence) -> dict[str, Any]:
    graph = networkx.Graph()
    graph.add_nodes_from(evidence.initial_nodes)
    graph.add_edges_from(tuple(link) for link in evidence.initial_links)
    degrees = [degree for _, degree in graph.degree]
    component_sizes = [len(component) for component in networkx.connected_components(graph)]
    distances = [list(lengths.values()) for _, lengths in networkx.all_pairs_shortest_path_length(graph)]
    between_pairs = [distance for from_node in distances for distance in from_node if distance > 0]
    measures = {
        "diameter": max(map(max, distances)),
        "radius": min(map(max, distances)),
        "meanDistance": mean(between_pairs) if between_pairs else 0,
        "clustering": networkx.average_clustering(graph),
    }
    return {
        "nodes": len(degrees),
        "links": len(evidence.initial_links),
        "degree": {
            "min": min(degrees),
            "mean": mean(degrees),
            "max": max(degrees),
            "distribution": [list(entry) for entry in sorted(Counter(degrees).items())],
        },
        "components": len(component_sizes),
        "largestComponent": max(component_sizes),
        **{name: {"value": value, "isExact": True} for name, value in measures.items()},
    }
