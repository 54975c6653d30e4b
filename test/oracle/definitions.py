"""Computes the expected outputs of one run, in the order of the sections of the reference page."""

import math
from typing import Any

from peerster.v1 import node_pb2
from peerster.v1alpha import network_pb2

from .comparison import Between
from .costs import expected_costs, expected_lower_bounds
from .evidence import Evidence
from .generator import ANY_ORDER, METERED, METRIC
from .membership import Membership
from .run_trace import RunTrace
from .stats import distribution, mean, percentile

CURVE_ENTRIES = 60
STABLE_WINDOW_MS = 5000


def expected_report(evidence: Evidence, trace: RunTrace, membership: Membership | None, metric_step: int) -> Any:
    """Returns the `report` of a run without its `graph`.

    Args:
        metric_step: Time between the samples of a custom metric, which the report may choose.
    """
    keys = evidence.network.keys
    latencies = _latencies(evidence, trace)
    return {
        "engine": "emulated",
        "seed": keys["seed"],
        "order": "any" if keys["strategy"] == ANY_ORDER else None,
        **_counts(evidence, trace),
        **latencies,
        "stable": _stable_pairs(evidence, trace),
        **expected_costs(evidence, len(trace.deliveries)),
        "lowerBounds": expected_lower_bounds(evidence, trace, time_to_100=latencies["coverage"][-1]["ms"]),
        "membership": membership and membership.figures(),
        "customMetrics": _custom_metrics(evidence, trace, metric_step),
    }


def _counts(evidence: Evidence, trace: RunTrace) -> dict[str, Any]:
    lacks = [message not in trace.possessions[node] for message in trace.publications for node in evidence.running]
    return {
        "durationMs": evidence.network.duration_ms,
        "nodes": len(evidence.running),
        "rumors": len(trace.publications),
        "deliveries": len(trace.deliveries),
        "residue": mean(lacks) if lacks else 0,
        # Peerster nodes accept each message once and in order, whatever their strategy is.
        "outOfOrder": {"count": 0, "examples": []},
    }


def _latencies(evidence: Evidence, trace: RunTrace) -> dict[str, Any]:
    by_message: dict[str, list[float]] = {message: [] for message in trace.publications}
    for (message, _), delivery in trace.deliveries.items():
        by_message[message].append(delivery.latency)
    for message, publication in trace.publications.items():
        receivers = set(evidence.running) - {publication.node}
        by_message[message] += [math.inf for node in receivers if (message, node) not in trace.deliveries]
    expected = [latency for latencies in by_message.values() for latency in latencies]
    highest = [max(latencies, default=0) for latencies in by_message.values()]
    deliveries = trace.deliveries.values()
    first_publication = min((publication.at for publication in trace.publications.values()), default=0)
    last_delivery = max((delivery.at - first_publication for delivery in deliveries), default=math.inf)
    return {
        "coverage": [{"fraction": p / 100, "ms": percentile(expected, p)} for p in (10, 50, 90, 95, 99, 100)],
        "deliveryRatio": len(deliveries) / len(expected) if expected else None,
        "meanDelay": mean([delivery.latency for delivery in deliveries]),
        "lastDelivery": last_delivery,
        "completion": math.inf if math.inf in expected else last_delivery,
        "propagation": [{"fraction": p / 100, "ms": percentile(highest, p)} for p in (0, 50, 95, 99, 100)],
        "curve": _coverage_curve(expected),
        "maxHops": max((delivery.hops for delivery in deliveries), default=0),
    }


def _stable_pairs(evidence: Evidence, trace: RunTrace) -> dict[str, Any] | None:
    if not any(event.HasField("change") for _, event in evidence.events):
        return None
    latencies = []
    for message, publication in trace.publications.items():
        if round(evidence.network.end_ms - publication.at, 3) < STABLE_WINDOW_MS:
            continue
        for node in set(evidence.names) - {publication.node}:
            if trace.uptime_after(node, publication.at) >= STABLE_WINDOW_MS:
                delivery = trace.deliveries.get((message, node))
                latencies.append(delivery.latency if delivery and delivery.latency <= STABLE_WINDOW_MS else math.inf)
    return {
        "window": STABLE_WINDOW_MS,
        "pairs": len(latencies),
        "delivered": mean([latency < math.inf for latency in latencies]),
        "median": percentile(latencies, 50),
    }


def _coverage_curve(latencies: list[float]) -> dict[str, Any]:
    finite = [latency for latency in latencies if latency < math.inf]
    if not finite:
        return {"step": 0, "fractions": []}
    step = max(finite) / CURVE_ENTRIES

    def fraction_within(ms: float) -> float:
        return sum(latency <= ms for latency in finite) / len(latencies)

    # A latency that equals a multiple of the step may round to either side of it, unless it is the highest one.
    times = [entry * step for entry in range(1, CURVE_ENTRIES)]
    fractions = [Between(fraction_within(ms - 1e-9), fraction_within(ms + 1e-9)) for ms in times]
    return {"step": step, "fractions": [*fractions, len(finite) / len(latencies)]}


def _custom_metrics(evidence: Evidence, trace: RunTrace, step: int) -> dict[str, Any]:
    network = evidence.network
    if network.keys["strategy"] != METERED or not trace.publications:
        return {}
    changes = [(at, e) for at, e in evidence.events if e.HasField("change") or e.trace.text]

    def values_at(time: float) -> list[float]:
        values: dict[str, float] = {}
        down: set[str] = set()
        for event in (event for at, event in changes if at <= time):
            if event.trace.accepted or event.trace.kind == node_pb2.EVENT_KIND_CLIENT:
                values[event.node] = trace.identities[event.trace.text].id
            elif event.change in (network_pb2.NODE_CHANGE_CRASHED, network_pb2.NODE_CHANGE_REMOVED):
                down.add(event.node)
            elif event.change == network_pb2.NODE_CHANGE_RESTARTED:
                down.discard(event.node)
            elif event.change == network_pb2.NODE_CHANGE_RESTARTED_WITHOUT_STATE:
                down.discard(event.node)
                values.pop(event.node, None)
        return sorted(value for node, value in values.items() if node not in down)

    times = range(0, network.duration_ms + 1, step)
    curve = [{"ms": ms, **distribution(values_at(network.warm_up_ms + ms))} for ms in times]
    return {METRIC: {"values": values_at(network.end_ms), "curve": curve}}


def expected_delivery_rows(evidence: Evidence, trace: RunTrace, strategy: str) -> list[dict[str, Any]]:
    rows = []
    for message, (published_at, publisher) in trace.publications.items():
        origin, epoch, rumor_id = trace.identities[message]
        shared = {"seed": evidence.network.keys["seed"], "engine": "emulated", "strategy": strategy}
        shared |= {"origin": origin, "epoch": epoch or None, "id": rumor_id, "published_ms": published_at}
        own = {"from": None, "accepted_ms": published_at, "latency_ms": None, "hops": 0}
        rows.append({**shared, "node": publisher, **own, "uptime_ms": trace.uptime_after(publisher, published_at)})
        for node in evidence.names:
            if delivery := trace.deliveries.get((message, node)):
                cells = {"from": delivery.sender, "accepted_ms": delivery.at, "latency_ms": delivery.latency}
                cells["uptime_ms"] = trace.uptime_after(node, published_at)
                rows.append({**shared, "node": node, **cells, "hops": delivery.hops})
    return rows


def expected_counters(evidence: Evidence, trace: RunTrace, node: str) -> dict[str, int]:
    """Returns the sums of the packet counters of GetNode, which start again if a node loses its memory."""
    index, since = evidence.names.index(node), trace.reset_at.get(node, -1)
    # Within one instant, packets arrive before a node restarts.
    sent = [packet for packet in evidence.sent if packet.sender == index and packet.at >= since]
    received = [packet for packet in evidence.received if packet.receiver == index and packet.at > since]
    return {
        "packets_out": len(sent),
        "bytes_out": sum(packet.size for packet in sent),
        "packets_in": len(received),
        "bytes_in": sum(packet.size for packet in received),
    }


def expected_report_message(report: Any) -> dict[str, Any]:
    """Returns the field `report` of GetReport, given the JSON report whose figures it repeats."""
    cost, bounds, membership = report["perDelivery"], report["lowerBounds"], report.get("membership")
    return {
        "seed": report["seed"],
        "engine": network_pb2.NETWORK_ENGINE_EMULATED,
        "time": report["durationMs"],
        "up_node_count": report["nodes"],
        "rumor_count": report["rumors"],
        "delivery_count": report["deliveries"],
        "coverage": [{"fraction": point["fraction"], "time": point.get("ms")} for point in report["coverage"]],
        "residue": report["residue"],
        "max_hops": report["maxHops"],
        "packets": [
            {"kind": total["kind"], "packet_count": total["packets"], "total_bytes": total["bytes"]}
            for total in report["traffic"]
        ],
        "lost_packet_count": report["packetsLost"],
        "max_packets_per_node": report["load"]["packets"]["max"],
        "rumors_per_delivery": or_infinity(cost["rumors"]),
        "packets_per_delivery": or_infinity(cost["packets"]),
        "bytes_per_delivery": or_infinity(cost["bytes"]),
        "bytes_with_headers_per_delivery": or_infinity(cost["bytesWithHeaders"]),
        "redundancy": or_infinity(report["redundancy"]),
        "lower_bound_time": bounds["ms"],
        "lower_bound_hops": bounds["hops"],
        "lower_bound_payloads": bounds["payloads"],
        "stable": (stable := report.get("stable"))
        and {
            "pair_count": stable["pairs"],
            "delivered_fraction": stable["delivered"],
            "median_latency": stable["median"],
        },
        "membership": membership
        and {
            "detection_time": membership.get("detectionTime"),
            "detection_count": membership["detections"],
            "undetected_count": membership["undetected"],
            "false_failure_count": membership["falseFailures"],
            "missing_count": membership["missing"],
        },
    }


def or_infinity(value: float | None) -> float:
    """Reads a number from JSON, in which infinity is null or absent."""
    return math.inf if value is None else value
