"""The Peerster client for asyncio. Result types, enums and errors are shared with ``peerster``.

Example:
    async with await peerster.aio.Network.start(topology="ring", nodes=5) as network:
        await network["n1"].send("hello")
        await network.await_converged()
"""

from peerster.aio.download import Download
from peerster.aio.event_loop import Application, EventLoop, Timer
from peerster.aio.events import EventStream
from peerster.aio.grading import check_delivery, grade, send_from_all
from peerster.aio.network import Network
from peerster.aio.node import Node
from peerster.aio.search import Search
from peerster.aio.sweep import sweep
from peerster.aio.watch import MemberWatch, Watch

__all__ = [
    "Application",
    "Download",
    "EventLoop",
    "EventStream",
    "MemberWatch",
    "Network",
    "Node",
    "Search",
    "Timer",
    "Watch",
    "check_delivery",
    "grade",
    "send_from_all",
    "sweep",
]
