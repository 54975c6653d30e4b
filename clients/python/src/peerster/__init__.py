"""Python client for Peerster gossip nodes and networks.

Example:
    import peerster

    with peerster.Network.start(topology="line", nodes=5) as network:
        network["n1"].send("hello")
        network.await_converged()
        print(network["n5"].messages())

``peerster.aio`` provides the same API for asyncio. The package also installs pytest fixtures (``peerster_node`` and
``peerster_network``). Result types are defined in ``peerster.models`` and enums in ``peerster.enums``.
"""

from peerster import faults
from peerster._asyncio_loop import asyncio_application
from peerster._creation import ExternalProgram, ProgramLimits
from peerster._hold import Hold
from peerster._loading import load_application
from peerster._queries import DownloadQuery, PrivateMessageQuery, RumorQuery
from peerster.enums import (
    DeliveryStatus,
    Engine,
    EngineName,
    EventKind,
    FaultKind,
    FaultKindName,
    GapReason,
    MemberChangeReason,
    MemberState,
    MessageKind,
    NetworkEventKind,
    NodeChange,
    NodeState,
    ObstacleKind,
    Outcome,
    PeerDialect,
    PeerReachability,
    ProgramInterface,
    ProgramInterfaceName,
    SearchEndReason,
    SendStatus,
    StrategyName,
    SyncMode,
)
from peerster.errors import ErrorReason, PeersterError
from peerster.history import History, UndecidedError
from peerster.models import (
    Member,
    MemberChange,
    MemberSnapshot,
    Message,
    NetworkInfo,
    NodeInfo,
    NodeStatus,
    Peer,
    RunResult,
    SentBatch,
    SentMessage,
)
from peerster.sync.download import Download
from peerster.sync.event_loop import Application, EventLoop, Timer
from peerster.sync.events import EventStream
from peerster.sync.grading import check_delivery, grade, send_from_all
from peerster.sync.network import Network
from peerster.sync.node import Node
from peerster.sync.search import Search
from peerster.sync.sweep import sweep
from peerster.sync.watch import MemberWatch, Watch

__version__ = "1.3.0"  # `npm version` copies this value from package.json, and pyproject.toml reads it from here.

__all__ = [
    "Application",
    "DeliveryStatus",
    "Download",
    "DownloadQuery",
    "Engine",
    "EngineName",
    "FaultKindName",
    "ErrorReason",
    "EventKind",
    "EventLoop",
    "EventStream",
    "ExternalProgram",
    "FaultKind",
    "GapReason",
    "History",
    "Hold",
    "SendStatus",
    "Member",
    "MemberChange",
    "MemberChangeReason",
    "MemberSnapshot",
    "MemberState",
    "MemberWatch",
    "Message",
    "MessageKind",
    "Network",
    "NetworkEventKind",
    "NetworkInfo",
    "Node",
    "NodeChange",
    "NodeInfo",
    "NodeState",
    "NodeStatus",
    "ObstacleKind",
    "Outcome",
    "Peer",
    "PeerDialect",
    "PeerReachability",
    "PeersterError",
    "PrivateMessageQuery",
    "ProgramInterface",
    "ProgramInterfaceName",
    "ProgramLimits",
    "RumorQuery",
    "RunResult",
    "Search",
    "SearchEndReason",
    "SentBatch",
    "SentMessage",
    "StrategyName",
    "SyncMode",
    "Timer",
    "UndecidedError",
    "Watch",
    "asyncio_application",
    "check_delivery",
    "faults",
    "grade",
    "load_application",
    "send_from_all",
    "sweep",
]
