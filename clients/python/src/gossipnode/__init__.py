"""The easiest way to write a gossip node: handlers in, packets out, and the same program on a UDP socket or in virtual time.

    from gossipnode import Node, RumorMessage, run

    class Gossiper(Node):
        def on_rumor(self, rumor, sender):
            ...

    run(Gossiper)

It needs nothing but Python: copy this directory next to your program to hand both in.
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
