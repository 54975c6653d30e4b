"""A library for writing gossip nodes that run unchanged on a UDP socket or in virtual time.

Example:
    from gossipnode import Node, run

    class Gossiper(Node):
        def on_rumor(self, rumor, sender):
            self.send(self.random_peer(sender), rumor)

    run(Gossiper)

The library depends only on the standard library, so you can copy this directory next to your program and submit both.
See docs/guides/node-libraries.md.
"""

from ._host import Timer
from ._run import run
from .command import Command
from .node import Node, RefusedError
from .packets import (
    DataReply,
    DataRequest,
    PeerStatus,
    PrivateMessage,
    RumorMessage,
    SearchReply,
    SearchRequest,
    SearchResult,
    SimpleMessage,
    StatusPacket,
)

__all__ = [
    "Command",
    "DataReply",
    "DataRequest",
    "Node",
    "PeerStatus",
    "PrivateMessage",
    "RefusedError",
    "RumorMessage",
    "SearchReply",
    "SearchRequest",
    "SearchResult",
    "SimpleMessage",
    "StatusPacket",
    "Timer",
    "run",
]
