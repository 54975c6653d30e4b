"""Replays the nodes' trace events into the terms of the reference page: publications, deliveries and possession.

A message is identified by its text, which is unique in a generated network.
"""

import math
from collections import defaultdict
from typing import NamedTuple

from peerster.v1 import node_pb2
from peerster.v1alpha import network_pb2

from .evidence import STOPS, Evidence
from .generator import ANY_ORDER

# The values that a count took, each with the time at which it did so.
Series = list[tuple[float, int]]


class Publication(NamedTuple):
    at: float
    node: str


class Delivery(NamedTuple):
    at: float
    latency: float
    sender: str
    hops: int


class Identity(NamedTuple):
    origin: str
    epoch: str
    id: int


class RunTrace:
    """What happened to each message in a run."""

    def __init__(self, evidence: Evidence) -> None:
        self.publications: dict[str, Publication] = {}
        self.identities: dict[str, Identity] = {}
        # Keyed by message and node.
        self.deliveries: dict[tuple[str, str], Delivery] = {}
        # The messages that each node has.
        self.possessions: defaultdict[str, set[str]] = defaultdict(set)
        self.joined_at: defaultdict[str, float] = defaultdict(float)
        # The last time at which each node restarted without its memory.
        self.reset_at: dict[str, float] = {}
        self.pending: Series = []

        self._evidence = evidence
        self._running = set(evidence.initial_nodes)
        # The hops of each node's latest copy, keyed by message and node.
        self._hops: dict[tuple[str, str], int] = {}
        # The last ID that each node has skipped, keyed by origin and epoch.
        self._skipped: defaultdict[str, dict[tuple[str, str], int]] = defaultdict(dict)
        self._find_identities()
        for index, (at, event) in enumerate(evidence.events):
            if event.HasField("change"):
                self._change_node(at, event, index)
            elif event.HasField("trace"):
                self._trace(at, event.node, event.trace)
            else:
                continue
            self.pending.append((at, sum(len(self.publications) - len(self.possessions[n]) for n in self._running)))

    def uptime_after(self, node: str, time: float) -> float:
        """Returns how long a node kept running after a time. Changes at that very time have already happened."""
        changes = [
            (at, e.change in STOPS) for at, e in self._evidence.events if e.node == node and e.HasField("change")
        ]
        stops = [node not in self._evidence.initial_nodes, *(is_stop for at, is_stop in changes if at <= time)]
        if stops[-1]:
            return 0
        return next((round(at - time, 3) for at, is_stop in changes if is_stop and at > time), math.inf)

    def _find_identities(self) -> None:
        """Assigns an ID to each published message. A node accepts its own messages in the order of publication."""
        texts: defaultdict[str, list[str]] = defaultdict(list)
        for _, event in self._evidence.events:
            identity = Identity(event.accepted.origin, event.accepted.epoch, event.accepted.id)
            if event.trace.kind == node_pb2.EVENT_KIND_CLIENT:
                texts[event.node].append(event.trace.text)
            elif event.HasField("accepted") and identity.origin == event.node:
                if identity not in self.identities.values():
                    self.identities[texts[event.node].pop(0)] = identity

    def _change_node(self, at: float, event: network_pb2.NetworkEvent, index: int) -> None:
        node = event.node
        if event.change in STOPS:
            self._running.discard(node)
            return
        self._running.add(node)
        if event.change == network_pb2.NODE_CHANGE_ADDED:
            self.joined_at[node] = at
        if event.change == network_pb2.NODE_CHANGE_RESTARTED_WITHOUT_STATE:
            self.reset_at[node] = at
            self._skipped[node].clear()
            has_disk = "storage" in self._evidence.network.keys
            self.possessions[node] = {
                m for m in self.possessions[node] if has_disk and self._is_on_disk(m, node, index)
            }

    def _is_on_disk(self, message: str, node: str, restart_index: int) -> bool:
        """Returns whether a message survived a restart. A crash loses the messages that were not yet written."""
        origin, epoch, rumor_id = self.identities[message]
        for _, event in self._evidence.events[restart_index:]:
            trace = event.trace
            if event.node != node:
                continue
            if trace.text == message and trace.accepted:
                return False
            if (trace.origin, trace.epoch) == (origin, epoch) and trace.gap.first_id <= rumor_id <= trace.gap.last_id:
                return False
        log = self._evidence.logs[node]
        return log.truncated or any(entry.text == message for entry in log.messages)

    def _trace(self, at: float, node: str, trace: node_pb2.TraceEvent) -> None:
        message = trace.text
        if trace.kind == node_pb2.EVENT_KIND_GAP:
            self._skipped[node][trace.origin, trace.epoch] = trace.gap.last_id
        elif not message:
            return
        elif trace.kind == node_pb2.EVENT_KIND_CLIENT:
            self.publications[message] = Publication(at, node)
            self.possessions[node].add(message)
            self._hops[message, node] = 0
        else:
            self._receive(at, node, trace)

    def _receive(self, at: float, node: str, trace: node_pb2.TraceEvent) -> None:
        message, sender = trace.text, self._evidence.name_of(trace.peer)
        is_accepted = trace.accepted
        if self._evidence.network.keys.get("strategy") == ANY_ORDER:
            is_skipped = trace.id <= self._skipped[node].get((trace.origin, trace.epoch), 0)
            is_accepted = message not in self.possessions[node] and not is_skipped
        if not is_accepted:
            return
        self.possessions[node].add(message)
        hops = self._hops[message, node] = self._hops[message, sender] + 1
        publication = self.publications[message]
        if node != publication.node:
            latency = round(at - max(publication.at, self.joined_at[node]), 3)
            self.deliveries.setdefault((message, node), Delivery(at, latency, sender, hops))
