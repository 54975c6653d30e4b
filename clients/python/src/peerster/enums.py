"""Enums that appear in results and options.

Every member is also a string, so ``Engine.LOCAL == "local"`` is true and options accept either form. ``UNSPECIFIED``
represents a field that is unset or a value that this version of the client does not recognize.
"""

from enum import StrEnum
from typing import Literal

EngineName = Literal["emulated", "local", "processes", "attached"]
"""The string form of an ``Engine``."""

FaultKindName = Literal["partition", "crash", "pause", "loss", "duplication", "delay"]
"""A kind of fault that ``Network.inject_random_faults`` can draw."""

ProgramInterfaceName = Literal["sockets", "stdio", "maelstrom"]
"""The string form of a ``ProgramInterface``."""

StrategyName = Literal["tree", "mongering", "simple"]
"""The name of a built-in dissemination strategy."""


class _StrEnum(StrEnum):
    def __repr__(self) -> str:
        return f"{type(self).__name__}.{self.name}"


class Engine(_StrEnum):
    """The component that runs the nodes of a network."""

    UNSPECIFIED = "unspecified"
    EMULATED = "emulated"
    """Deterministic simulation in virtual time."""
    LOCAL = "local"
    """UDP sockets within the server process."""
    PROCESSES = "processes"
    """One operating system process per node."""
    ATTACHED = "attached"
    """Nodes that are already running (docs/guides/attached-nodes.md)."""


class ProgramInterface(_StrEnum):
    """How the nodes of an external program communicate with their network."""

    UNSPECIFIED = "unspecified"
    SOCKETS = "sockets"
    """UDP sockets, on the processes engine."""
    STDIO = "stdio"
    """JSON Lines on standard input and output, on the emulated engine (docs/reference/stdio-protocol.md)."""
    MAELSTROM = "maelstrom"
    """Maelstrom's protocol, on the processes engine (docs/guides/maelstrom.md)."""


class NodeState(_StrEnum):
    """The lifecycle state of a node in a network."""

    UNSPECIFIED = "unspecified"
    UP = "up"
    """The node is running."""
    PAUSED = "paused"
    """The node handles no packets or timers until it is resumed."""
    DOWN = "down"
    """The node was killed and can be restarted."""
    REMOVED = "removed"
    """The node was permanently removed."""


class NodeChange(_StrEnum):
    """A transition between node states."""

    UNSPECIFIED = "unspecified"
    ADDED = "added"
    """The node joined the network."""
    CRASHED = "crashed"
    """The node was killed or crashed."""
    RESTARTED = "restarted"
    """The node restarted and kept its in-memory state."""
    RESTARTED_WITHOUT_STATE = "restarted_without_state"
    """The node restarted and lost its in-memory state."""
    PAUSED = "paused"
    """The node was paused."""
    RESUMED = "resumed"
    """The node was resumed."""
    REMOVED = "removed"
    """The node was permanently removed."""


class MessageKind(_StrEnum):
    """The delivery mode of a message."""

    UNSPECIFIED = "unspecified"
    RUMOR = "rumor"
    """A message that gossip delivers to every node."""
    SIMPLE = "simple"
    """A message that is broadcast in simple mode, without an ID."""
    PRIVATE = "private"
    """A message that is routed to one destination."""
    GAP = "gap"
    """A notice that the node has skipped rumors. A filter for ``RUMOR`` also matches gaps."""
    RESET = "reset"
    """A notice that a watch continues in a different log, so messages may be repeated or missing.

    The entry passes every filter. It has only a ``resume_token`` and, in ``Network.watch``, a ``node``.
    """
    TRUNCATED = "truncated"
    """A notice to a reader of the whole log that retention has deleted older messages. It has no origin or text."""


class SendStatus(_StrEnum):
    """The status of a private message at its sender."""

    UNSPECIFIED = "unspecified"
    PENDING = "pending"
    """The node keeps sending the message, which may already have arrived."""
    ACKNOWLEDGED = "acknowledged"
    """The destination has stored the message."""
    GIVEN_UP = "given_up"
    """The node no longer sends the message, which may have arrived or may still arrive."""


class GapReason(_StrEnum):
    """The reason why a node skipped rumors."""

    UNSPECIFIED = "unspecified"
    UNAVAILABLE = "unavailable"
    """No reachable neighbor had the rumors any more."""
    DAMAGED = "damaged"
    """The node's record of one message is damaged, and no member has supplied a copy."""


class PeerDialect(_StrEnum):
    """The packet encoding that a peer uses."""

    UNSPECIFIED = "unspecified"
    COURSE = "course"
    """The encoding of the EPFL course (CS-438)."""
    REFERENCE = "reference"
    """The encoding of the reference implementation, ageapps/Peerster."""
    PEERSTER = "peerster"
    """The course encoding with Peerster's extensions."""


class PeerReachability(_StrEnum):
    """Whether a peer responds, as far as the node's existing traffic shows."""

    UNSPECIFIED = "unspecified"
    REACHABLE = "reachable"
    """The peer has sent a packet, and its silence since then is not unusual."""
    UNREACHABLE = "unreachable"
    """The peer has not responded to a rumor, or has been silent for much longer than usual."""
    UNKNOWN = "unknown"
    """There is not enough traffic to decide."""


class MemberState(_StrEnum):
    """The state of a cluster member, as seen by one node.

    The values are ``ALIVE`` (reachable), ``FAILED`` (crashed or partitioned) and ``LEFT`` (announced its departure).
    By default, a crashed member becomes ``FAILED`` after about 3.5 seconds.
    """

    UNSPECIFIED = "unspecified"
    ALIVE = "alive"
    """A path of working member links connects the node to the member."""
    FAILED = "failed"
    """The member has crashed or is on the other side of a partition."""
    LEFT = "left"
    """The member announced that it is leaving the cluster."""


class MemberChangeReason(_StrEnum):
    """The reason for a change to a cluster member.

    The values are ``JOINED`` (new member), ``RECOVERED`` (reachable again), ``RESTARTED`` (new epoch), ``UPDATED`` (new
    tags or address), ``UNREACHABLE`` (failed), ``LEFT`` (graceful shutdown), ``NAME_CONFLICT`` (left because an older
    member has its name) and ``FORGOTTEN`` (removed from the list).
    """

    UNSPECIFIED = "unspecified"
    JOINED = "joined"
    """The node learned of a new member."""
    RECOVERED = "recovered"
    """A failed member became reachable again without a restart."""
    RESTARTED = "restarted"
    """The member is running with a new epoch."""
    UPDATED = "updated"
    """The member's tags or address changed."""
    UNREACHABLE = "unreachable"
    """The member failed because no path of working member links leads to it any more."""
    LEFT = "left"
    """The member shut down gracefully."""
    NAME_CONFLICT = "name_conflict"
    """The member left because an older member has the same name."""
    FORGOTTEN = "forgotten"
    """The node removed a failed or departed member from its list."""


class SyncMode(_StrEnum):
    """The point at which a node treats a message as stored."""

    UNSPECIFIED = "unspecified"
    ALWAYS = "always"
    """After the message is synced to disk. The message survives a power failure."""
    INTERVAL = "interval"
    """After the message is written. A power failure can lose the last 100 ms."""


class SearchEndReason(_StrEnum):
    """Why a file search ended."""

    UNSPECIFIED = "unspecified"
    FOUND = "found"
    """The search found two full matches."""
    EXHAUSTED = "exhausted"
    """Replies stopped arriving before the search found two full matches."""
    CANCELED = "canceled"
    """A client canceled the search."""


class EventKind(_StrEnum):
    """The type of an event in a node's trace."""

    UNSPECIFIED = "unspecified"
    CLIENT = "client"
    """The node accepted a message from a client."""
    SIMPLE = "simple"
    """The node received a simple message."""
    RUMOR = "rumor"
    """The node received a rumor, which may be a duplicate."""
    STATUS = "status"
    """The node received a Status packet."""
    MONGERING = "mongering"
    """The node sent a rumor."""
    COIN = "coin"
    """The node flipped a coin to decide whether to continue mongering."""
    IN_SYNC = "in_sync"
    """A peer has the same rumors as the node."""
    PEER_DISCOVERED = "peer_discovered"
    """The node discovered a peer."""
    PEER_REMOVED = "peer_removed"
    """A peer was removed or evicted."""
    COLLISION = "collision"
    """A rumor arrived with a known origin and ID but a different text."""
    DROPPED = "dropped"
    """The node dropped a packet."""
    RELEASED = "released"
    """The node accepted a buffered rumor after its predecessors arrived."""
    ROUTE = "route"
    """The node updated its route to an origin."""
    PRIVATE = "private"
    """The node received a private message addressed to it."""
    DOWNLOADING = "downloading"
    """The node requested a chunk or a metafile for the first time."""
    RECONSTRUCTED = "reconstructed"
    """A download completed."""
    DOWNLOAD_FAILED = "download_failed"
    """A download failed or was canceled."""
    FOUND = "found"
    """A search found a file, or additional chunks of a file."""
    SEARCH_FINISHED = "search_finished"
    """A search found two full matches."""
    SEARCH_ENDED = "search_ended"
    """A search stopped sending requests."""
    NAME_CONFLICT = "name_conflict"
    """Another node publishes rumors under this node's name."""
    ROUTE_REPAIR = "route_repair"
    """The node started or ended the discovery of a route, or parked or gave up private messages."""
    GAP = "gap"
    """The node skipped rumors of an origin."""
    MEMBER = "member"
    """A member of the cluster changed."""
    JOIN_REFUSED = "join_refused"
    """The node could not join its cluster."""


class NetworkEventKind(_StrEnum):
    """The type of an event in a network."""

    UNSPECIFIED = "unspecified"
    PACKET = "packet"
    """A node sent a packet."""
    ACCEPTED = "accepted"
    """A node accepted a new rumor."""
    NODE = "node"
    """A node changed state."""
    LINK = "link"
    """A link was added or removed."""
    FAULT = "fault"
    """A fault was injected or healed."""
    TRACE = "trace"
    """A node recorded an event in its trace."""
    MEMBER = "member"
    """A member changed in a node's member list."""
    MOVE = "move"
    """A node was placed or started to travel. A watch gets these events only if its ``kinds`` name them."""


class FaultKind(_StrEnum):
    """The type of a fault. See ``peerster.faults``."""

    UNSPECIFIED = "unspecified"
    LOSS = "loss"
    """Independent packet loss."""
    BURST_LOSS = "burst_loss"
    """Packet loss in bursts."""
    DELAY = "delay"
    """Additional latency."""
    DUPLICATION = "duplication"
    """Duplicated packets."""
    CORRUPTION = "corruption"
    """Packets with a flipped bit."""
    BANDWIDTH = "bandwidth"
    """A bandwidth limit."""
    LINK_FAILURE = "link_failure"
    """Loss of all packets, for example in a partition."""
    SLOW = "slow"
    """Slow packet processing at a node."""
    MTU = "mtu"
    """Loss of the packets that exceed a size."""


class DeliveryStatus(_StrEnum):
    """The outcome of a private message or a download."""

    UNSPECIFIED = "unspecified"
    ARRIVED = "arrived"
    """The message reached its destination, or the download is complete."""
    IN_FLIGHT = "in_flight"
    """The packet is still traveling, or the download is making progress."""
    NO_ROUTE = "no_route"
    """The last node of the path had no route."""
    ROUTING_LOOP = "routing_loop"
    """The packet returned to a node that had already forwarded it."""
    HOP_LIMIT = "hop_limit"
    """The destination is farther away than the hop limit allows."""
    LINK_FAILURE = "link_failure"
    """The packet was sent on a link that was removed or that dropped all packets."""
    PACKET_LOSS = "packet_loss"
    """The packet was lost on a link that drops some packets."""
    NODE_DOWN = "node_down"
    """The packet was sent to a node that was down, or the downloading node is down."""
    NODE_PAUSED = "node_paused"
    """The packet is waiting for a paused node, or the downloading node is paused."""
    FILE_NOT_FOUND = "file_not_found"
    """The source does not have the file or the requested part of it."""
    FAILED = "failed"
    """The download was canceled, or it failed because of a corrupt file or a disk error."""


class ObstacleKind(_StrEnum):
    """Why a rumor has not reached a node."""

    UNSPECIFIED = "unspecified"
    NODE_DOWN = "node_down"
    """The node is down."""
    NODE_PAUSED = "node_paused"
    """The node is paused."""
    NO_REPLICA = "no_replica"
    """No running node has the rumor."""
    NO_PATH = "no_path"
    """The node is unreachable from every running node that has the rumor."""
    LINK_FAILURE = "link_failure"
    """A fault drops all packets on a link that could deliver the rumor."""
    PACKET_LOSS = "packet_loss"
    """A fault drops some packets on a link that could deliver the rumor."""
    WAITING = "waiting"
    """A neighbor has the rumor and will send it no later than its next anti-entropy round."""
    IN_FLIGHT = "in_flight"
    """A packet is carrying the rumor to the node, or the rumor has not yet reached the node's neighbors."""


class Outcome(_StrEnum):
    """The outcome of a run (docs/concepts/outcomes.md)."""

    UNSPECIFIED = "UNSPECIFIED"
    PASS = "PASS"
    """All assertions and protocol requirements held."""
    FAIL = "FAIL"
    """An assertion or a protocol requirement was violated."""
    INVALID = "INVALID"
    """The result is unreliable, for example because the machine was overloaded."""
