"""Collects the raw facts about a run, none of which pass through the recorder.

A network runs twice, and the digests prove that both runs are identical. The command line supplies the packet
captures. A server supplies the nodes' trace events and logs, and the changes of nodes, links, faults and members.
"""

from dataclasses import dataclass
from pathlib import Path

from google.protobuf.duration_pb2 import Duration

from peerster.v1 import node_pb2
from peerster.v1alpha import network_pb2

from .capture import Packet, read_capture
from .generator import Network
from .program import Server

Link = frozenset[str]

_TRACE_KINDS = [
    node_pb2.EVENT_KIND_CLIENT,
    node_pb2.EVENT_KIND_RUMOR,
    node_pb2.EVENT_KIND_RELEASED,
    node_pb2.EVENT_KIND_GAP,
]

# The changes after which a node is not running.
STOPS = (network_pb2.NODE_CHANGE_CRASHED, network_pb2.NODE_CHANGE_PAUSED, network_pb2.NODE_CHANGE_REMOVED)


@dataclass(frozen=True)
class Evidence:
    """The facts about one run. Times are in milliseconds on the network's clock, which includes the warm-up."""

    network: Network
    settings: dict[str, float]
    initial_nodes: list[str]
    initial_links: set[Link]
    # All nodes that ever existed, in the order of their creation.
    names: list[str]
    events: list[tuple[float, network_pb2.NetworkEvent]]
    # The logs and the counters of the nodes that are running at the end.
    logs: dict[str, node_pb2.ListMessagesResponse]
    counters: dict[str, list[node_pb2.PacketCount]]
    sent: list[Packet]
    received: list[Packet]

    @property
    def running(self) -> list[str]:
        return list(self.logs)

    def name_of(self, peer: str) -> str:
        """Returns the name of the node with a peer address, whose port is the index of the node."""
        return self.names[int(peer.split(":")[1])]


def to_ms(duration: Duration) -> float:
    return round(duration.seconds * 1000 + duration.nanos / 1e6, 3)


def collect(server: Server, network: Network, captures: Path) -> tuple[Evidence, network_pb2.GetReportResponse]:
    """Runs a network on the server. Returns the evidence, and the report that is to be checked against it."""
    with server.create(network):
        start = server.get_network()
        # The first watch turns the event log on.
        _read_events(server)
        server.advance(network.end_ms)
        events = _read_events(server)
        response = server.get_report()
        logs, counters = {}, {}
        for node in server.get_network().nodes:
            if node.state != network_pb2.NODE_STATE_UP:
                continue
            metadata = (*server.auth, ("peerster-node", node.name))
            logs[node.name] = server.nodes.ListMessages(node_pb2.ListMessagesRequest(page_size=1000), metadata=metadata)
            state = server.nodes.GetNode(node_pb2.GetNodeRequest(), metadata=metadata)
            counters[node.name] = list(state.node.counters.packets)
    initial_nodes = [node.name for node in start.nodes]
    evidence = Evidence(
        network=network,
        settings={setting.name: setting.value for setting in start.settings},
        initial_nodes=initial_nodes,
        initial_links={frozenset((link.a, link.b)) for link in start.links},
        names=initial_nodes + [event.node for event in events if event.change == network_pb2.NODE_CHANGE_ADDED],
        events=[(to_ms(event.time), event) for event in events],
        logs=logs,
        counters=counters,
        sent=read_capture(next(captures.glob("*.sent.pcap"))),
        received=read_capture(next(captures.glob("*.received.pcap"))),
    )
    return evidence, response


def _read_events(server: Server) -> list[network_pb2.NetworkEvent]:
    event_filter = network_pb2.NetworkEventFilter(trace_kinds=_TRACE_KINDS)
    request = network_pb2.WatchNetworkRequest(from_beginning=True, filter=event_filter)
    watch = server.networks.WatchNetwork(request, metadata=server.auth)
    events: list[network_pb2.NetworkEvent] = []
    for response in watch:
        # An empty batch marks the end of the past events.
        if response.HasField("batch") and not response.batch.events:
            break
        events += response.batch.events
    watch.cancel()
    assert [event.offset for event in events] == list(range(1, len(events) + 1)), "the event log has overflowed"
    return events
