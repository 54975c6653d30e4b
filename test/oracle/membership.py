"""Computes the figures of the section "Membership" by brute force, reconsidering all pairs after each event."""

import math
from collections import Counter, defaultdict
from typing import Any

import networkx

from peerster.v1 import node_pb2
from peerster.v1alpha import network_pb2

from .comparison import Between, OneOf
from .evidence import STOPS, Evidence
from .run_trace import Series
from .stats import mean

# An observing node and a member.
Pair = tuple[str, str]

_MAX_EXAMPLES = 20


class Membership:
    """The member lists of a run, compared with the injected faults."""

    def __init__(self, evidence: Evidence) -> None:
        self.undetected: Series = []

        self._network = evidence.network
        self._margin_ms = 2 * (evidence.settings["linkTimeout"] + evidence.settings["failureDelay"])
        self._existing = set(evidence.initial_nodes)
        self._running = set(evidence.initial_nodes)
        self._links = set(evidence.initial_links)
        # One side of the active partition, or no nodes.
        self._side: list[str] = []
        self._connected = self._find_connected()
        self._last_apart_at: dict[Pair, float] = {}
        self._listed_alive: defaultdict[str, set[str]] = defaultdict(set)
        self._outage_starts: dict[Pair, float] = {}
        self._ended_outages: list[tuple[float, Pair]] = []
        self._detection_times: list[float] = []
        self._false_failures: list[dict[str, Any]] = []
        self._changes: Counter[str] = Counter()
        for at, event in evidence.events:
            payload = event.WhichOneof("payload")
            if payload == "member" and event.member.name != event.node:
                self._change_member(at, event.node, event.member)
            elif payload in ("change", "link", "fault"):
                self._change_network(at, event)
            else:
                continue
            self._update_outages(at)

    def figures(self) -> dict[str, Any]:
        ongoing = [(self._network.end_ms - start, pair) for pair, start in self._outage_starts.items()]
        outages = [(round(ms, 3), pair) for ms, pair in self._ended_outages + ongoing]
        longest = max((ms for ms, _ in outages), default=None)
        slowest = [{"node": node, "member": member} for ms, (node, member) in outages if ms == longest]
        average = mean(self._detection_times)
        return {
            "detectionTime": longest,
            "slowest": OneOf(slowest) if slowest else None,
            # The report rounds this mean to microseconds.
            "meanDetectionTime": Between(average - 0.0005, average + 0.0005) if self._detection_times else None,
            "detections": len(self._detection_times),
            "undetected": len(ongoing),
            "falseFailures": len(self._false_failures),
            "falseFailureExamples": self._false_failures[:_MAX_EXAMPLES],
            "missing": sum(len(self._connected[node] - self._listed_alive[node] - {node}) for node in self._running),
            "changes": dict(self._changes),
        }

    def _change_member(self, at: float, node: str, member: network_pb2.MemberEvent) -> None:
        was_listed = member.name in self._listed_alive[node]
        is_alive = member.state == node_pb2.MEMBER_STATE_ALIVE
        if is_alive:
            self._listed_alive[node].add(member.name)
        else:
            self._listed_alive[node].discard(member.name)
        if at <= self._network.warm_up_ms:
            return
        reason = node_pb2.MemberChangeReason.Name(member.reason).removeprefix("MEMBER_CHANGE_REASON_")
        self._changes[reason.lower().replace("_", "-")] += 1
        if is_alive or not was_listed:
            return
        pair = (node, member.name)
        if pair in self._outage_starts:
            self._detection_times.append(at - self._outage_starts[pair])
            return
        was_connected = at - self._last_apart_at.get(pair, -math.inf) > self._margin_ms
        if member.state == node_pb2.MEMBER_STATE_FAILED and member.name in self._connected[node] and was_connected:
            self._false_failures.append({"at": at - self._network.warm_up_ms, "node": node, "member": member.name})

    def _change_network(self, at: float, event: network_pb2.NetworkEvent) -> None:
        self._last_apart_at.update({(a, b): at for a in self._existing for b in self._existing - self._connected[a]})
        if event.HasField("link"):
            link = {frozenset((event.node, event.link.peer))}
            self._links = self._links | link if event.link.up else self._links - link
        elif event.HasField("fault"):
            # The only fault in a generated timeline is one partition.
            [groups] = [entry["partition"] for entry in self._network.keys["timeline"] if "partition" in entry]
            self._side = groups[0] if event.fault.active else []
        elif event.change in STOPS:
            self._running.discard(event.node)
        else:
            self._running.add(event.node)
            self._existing.add(event.node)
            if event.change == network_pb2.NODE_CHANGE_RESTARTED_WITHOUT_STATE:
                self._listed_alive[event.node].clear()
        self._connected = self._find_connected()

    def _find_connected(self) -> defaultdict[str, set[str]]:
        """Returns the nodes to which each node is connected, including itself if it is running."""
        graph = networkx.Graph()
        graph.add_nodes_from(self._running)
        usable = [tuple(link) for link in self._links if link <= self._running]
        graph.add_edges_from((a, b) for a, b in usable if (a in self._side) == (b in self._side))
        return defaultdict(set, {node: nodes for nodes in networkx.connected_components(graph) for node in nodes})

    def _update_outages(self, at: float) -> None:
        current = {(a, b) for a in self._running for b in self._listed_alive[a] - self._connected[a]}
        for pair, start in self._outage_starts.items():
            if pair not in current and at > max(start, self._network.warm_up_ms):
                self._ended_outages.append((at - start, pair))
        self._outage_starts = {pair: self._outage_starts.get(pair, at) for pair in current}
        self.undetected.append((at, len(current)))
