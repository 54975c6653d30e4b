"""Computes the figures of the sections "Traffic and cost" and "Lower bounds"."""

import math
from collections import defaultdict
from typing import Any

import networkx

from .capture import HEADER_BYTES, Packet
from .comparison import Between
from .evidence import STOPS, Evidence, Link, to_ms
from .run_trace import RunTrace
from .stats import distribution

_STRATEGY_KINDS = {"rumor", "bundle", "tree", "strategy_message"}


def expected_costs(evidence: Evidence, deliveries: int) -> dict[str, Any]:
    warm_up_ms = evidence.network.warm_up_ms
    packets = [packet for packet in evidence.sent if packet.at > warm_up_ms]
    by_node = [[packet for packet in packets if evidence.names[packet.sender] == node] for node in evidence.running]

    def per_delivery(amount: float) -> float:
        return amount / deliveries if deliveries else math.inf

    def cost_of(part: list[Packet]) -> dict[str, float]:
        totals = {**_total(part), "bytesWithHeaders": _size_with_headers(part)}
        return {name: per_delivery(amount) for name, amount in totals.items()}

    copies = sum(len(packet.messages) for packet in packets)
    bytes_per_second = 1000 * sum(map(_size_with_headers, by_node)) / _running_ms(evidence)
    return {
        "traffic": [
            {"kind": kind, **_total([packet for packet in packets if packet.kind == kind])}
            for kind in sorted({packet.kind for packet in packets})
        ],
        "warmUpTraffic": _total([packet for packet in evidence.sent if packet.at <= warm_up_ms]),
        "packetsLost": _count_lost(evidence),
        "perDelivery": {
            "rumors": per_delivery(copies),
            **cost_of(packets),
            "strategy": cost_of([packet for packet in packets if packet.kind in _STRATEGY_KINDS]),
        },
        "redundancy": per_delivery(copies) - 1,
        "load": {
            "packets": distribution([len(sent) for sent in by_node]),
            "bytes": distribution([_size_with_headers(sent) for sent in by_node]),
            "bytesPerSecond": Between(bytes_per_second - 0.5, bytes_per_second + 0.5),
        },
    }


def _total(packets: list[Packet]) -> dict[str, int]:
    return {"packets": len(packets), "bytes": sum(packet.size for packet in packets)}


def _size_with_headers(packets: list[Packet]) -> int:
    return sum(packet.size + HEADER_BYTES for packet in packets)


def _running_ms(evidence: Evidence) -> float:
    """Returns the total time after the warm-up for which the nodes that are running at the end have run."""
    started_at: dict[str, float] = dict.fromkeys(evidence.initial_nodes, evidence.network.warm_up_ms)
    total = 0.0
    for at, event in evidence.events:
        if not event.HasField("change") or event.node not in evidence.running:
            continue
        if event.change in STOPS:
            total += at - started_at.pop(event.node, at)
        else:
            started_at[event.node] = at
    return total + sum(evidence.network.end_ms - started_at[node] for node in evidence.running)


def _count_lost(evidence: Evidence) -> Between:
    """Counts the packets that were dropped when they were sent, or whose link was removed while they were in flight."""
    # The time and the event offset of each removal of a link.
    removals: defaultdict[Link, list[tuple[float, int]]] = defaultdict(list)
    for at, event in evidence.events:
        if event.HasField("link") and not event.link.up:
            removals[frozenset((event.node, event.link.peer))].append((at, event.offset))
    lost = doomed = 0
    for at, event in evidence.events:
        if not event.HasField("packet") or at <= evidence.network.warm_up_ms:
            continue
        link, arrival = frozenset((event.node, event.packet.receiver)), round(at + to_ms(event.packet.delay), 3)
        is_cut = any(offset > event.offset and time < arrival for time, offset in removals[link])
        if event.packet.lost or (is_cut and arrival <= evidence.network.end_ms):
            lost += 1
        elif is_cut:
            doomed += 1
    # A packet that would have arrived after the end may or may not have been dropped yet.
    return Between(lost, lost + doomed)


def expected_lower_bounds(evidence: Evidence, trace: RunTrace, time_to_100: float) -> dict[str, Any]:
    graph = networkx.Graph()
    graph.add_nodes_from(evidence.names)
    graph.add_edges_from(tuple(link) for link in evidence.initial_links)
    link_changes = [(event.node, event.link.peer) for _, event in evidence.events if event.HasField("link")]
    graph.add_edges_from(link_changes)
    last_messages = {publication.node: message for message, publication in trace.publications.items()}
    to_reached, to_running = [0], [0]
    for publisher, message in last_messages.items():
        for node, distance in networkx.shortest_path_length(graph, publisher).items():
            to_reached += [distance] if (message, node) in trace.deliveries else []
            to_running += [distance] if node in evidence.running else []
    # A bound need not be tight, but on fixed links it must at least allow for the minimum delay of each hop.
    min_delay = float(evidence.network.keys["links"]["delay"].removesuffix(" ms").split("-")[0])
    publishers = [publication.node for publication in trace.publications.values()]
    return {
        "ms": Between(0 if link_changes else min_delay * max(to_running), time_to_100),
        "hops": max(to_reached),
        "payloads": sum(len(set(evidence.running) - {publisher}) for publisher in publishers),
    }
