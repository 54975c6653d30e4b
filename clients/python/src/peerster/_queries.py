"""Queries for ``Network.explain``."""

from dataclasses import dataclass

from peerster import _requests as to
from peerster._requests import NodeRef
from peerster.v1alpha import network_pb2 as pb


@dataclass(frozen=True)
class RumorQuery:
    """Asks why a rumor has not reached a node.

    Attributes:
        origin: Origin of the rumor.
        id: ID of the rumor.
        node: The node that is missing the rumor.
    """

    origin: NodeRef
    id: int
    node: NodeRef


@dataclass(frozen=True)
class PrivateMessageQuery:
    """Asks what happened to recent private messages. ``Explanation.deliveries`` has each message's path and outcome.

    Attributes:
        origin: Includes only messages that this node sent.
        destination: Includes only messages to this node.
        text: Includes only messages with this payload.
    """

    origin: NodeRef = ""
    destination: NodeRef = ""
    text: str = ""


@dataclass(frozen=True)
class DownloadQuery:
    """Asks why downloads have stalled or failed. ``Explanation.deliveries`` has one entry per download and source.

    Attributes:
        node: The node that downloads the file.
        metahash: Identifier of the file. Defaults to all of the node's downloads.
    """

    node: NodeRef
    metahash: str = ""


Query = RumorQuery | PrivateMessageQuery | DownloadQuery


def build_explain_request(network: str, query: Query | None) -> pb.ExplainRequest:
    match query:
        case None:
            return pb.ExplainRequest(network=network)
        case RumorQuery(origin, id, node):
            rumor = to.build(pb.RumorAtNode, origin=to.name(origin), id=id, node=to.name(node))
            return pb.ExplainRequest(network=network, rumor=rumor)
        case PrivateMessageQuery(origin, destination, text):
            message = to.build(
                pb.PrivateMessageQuery, origin=to.name(origin), destination=to.name(destination), text=text
            )
            return pb.ExplainRequest(network=network, private_message=message)
        case DownloadQuery(node, metahash):
            return pb.ExplainRequest(
                network=network, download=to.build(pb.DownloadQuery, node=to.name(node), metahash=metahash)
            )
    raise TypeError(f"invalid query {query!r}: must be a RumorQuery, a PrivateMessageQuery or a DownloadQuery")
