"""Result types returned by the client.

The types are frozen dataclasses that mirror the messages in docs/reference/api.md. Durations are seconds, timestamps are
timezone-aware datetimes in UTC, and a version vector maps each origin to the highest ID up to which a node has every
rumor. Its keys are node names, or ``name@epoch`` if a name has several epochs.
"""

# A dataclass would evaluate its annotations at once, and so keep freezegun's fake `datetime` if the clock is frozen then.
from __future__ import annotations

from dataclasses import dataclass, field
from datetime import datetime, timedelta

from peerster.enums import (
    DeliveryStatus,
    Engine,
    EventKind,
    FaultKind,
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
    SearchEndReason,
    SendStatus,
    SyncMode,
)


@dataclass(frozen=True)
class Gap:
    """A range of one origin's rumors that a node has skipped and will never deliver.

    Attributes:
        first_id: First skipped ID.
        last_id: Last skipped ID.
        reason: Reason why the rumors were skipped.
    """

    first_id: int
    last_id: int
    reason: GapReason


@dataclass(frozen=True)
class Message:
    """A message in a node's log.

    Attributes:
        kind: Delivery mode.
        origin: Name of the node that published the message.
        id: Sequence number within the origin, starting at 1. 0 for simple and private messages.
        text: Payload of a text message. Empty for a binary message, a gap and a reset.
        data: Payload of a binary message, otherwise None.
        topic: Topic of the message. Empty if it has none.
        gap: Skipped rumors of ``origin`` if ``kind`` is ``GAP``, otherwise None.
        received_from: Address of the peer that first delivered the message. Empty if this node published it.
        accept_time: Time at which this node accepted the message.
        offset: Position in this node's log, starting at 1. 0 for a best-effort message.
        destination: Recipient of a private message. Empty for other messages.
        resume_token: Opaque token that resumes a watch after this message.
        node: Name of the node that accepted the message. Set only by ``Network.watch``.
        epoch: Sequence that ``id`` belongs to. It changes whenever the origin starts. None in the course mode.
        best_effort: Whether this is a private message that was sent with ``best_effort``. It is not in the log.
        send_status: Status of a private message that this node has sent. Set only by ``Node.messages``, and not in the
            course mode.
    """

    kind: MessageKind
    origin: str
    id: int
    text: str
    gap: Gap | None
    received_from: str
    accept_time: datetime | None
    offset: int
    destination: str
    resume_token: str
    node: str
    epoch: str | None
    data: bytes | None = None
    topic: str = ""
    best_effort: bool = False
    send_status: SendStatus | None = field(default=None, compare=False)

    def __repr__(self) -> str:
        node = f", node={self.node!r}" if self.node else ""
        destination = f", destination={self.destination!r}" if self.destination else ""
        if self.kind in (MessageKind.RESET, MessageKind.TRUNCATED):
            return f"Message(kind={self.kind!r}{node})"
        header = f"kind={self.kind!r}, origin={self.origin!r}, id={self.id}"
        if self.gap is not None:
            return f"Message({header}, gap={self.gap!r}{node})"
        topic = f", topic={self.topic!r}" if self.topic else ""
        payload = f"text={self.text!r}" if self.data is None else f"data={self.data!r}"
        best_effort = ", best_effort=True" if self.best_effort else ""
        return f"Message({header}{topic}, {payload}{destination}{best_effort}{node})"


@dataclass(frozen=True)
class SentMessage:
    """The result of ``Node.send``. Pass it to ``Node.await_message`` to wait for delivery.

    Attributes:
        origin: Name of the node that published the message.
        id: Sequence number of the rumor. 0 for simple and private messages.
        resume_token: Opaque token that resumes a watch on the sending node after this message.
        epoch: Epoch in which the node published the rumor. None in the course mode.
    """

    origin: str
    id: int
    resume_token: str
    epoch: str | None = None


@dataclass(frozen=True)
class SentBatch:
    """The result of ``Node.send_batch``.

    Attributes:
        origin: Name of the node that published the messages.
        first_id: Sequence number of the first rumor. The other rumors follow consecutively. 0 in simple mode.
        last_id: Sequence number of the last rumor. 0 in simple mode.
        resume_token: Opaque token that resumes a watch on the sending node after the last message.
        epoch: Epoch in which the node published the rumors. None in the course mode.
    """

    origin: str
    first_id: int
    last_id: int
    resume_token: str
    epoch: str | None = None

    @property
    def last(self) -> SentMessage:
        """The last message. Pass it to ``Node.await_message`` to wait for the whole batch."""
        return SentMessage(self.origin, self.last_id, self.resume_token, self.epoch)


@dataclass(frozen=True)
class Peer:
    """A node to which another node sends packets directly.

    Attributes:
        address: Gossip address of the peer.
        configured: True if a user added the peer, false if the node discovered it from a packet.
        last_heard_time: Time of the last packet from the peer. None if no packet has arrived.
        dialect: Packet encoding of the peer. UNSPECIFIED until the peer has sent a Status packet.
        name: Name that the peer has announced. Empty if the name is unknown.
        reachability: Whether the peer responds, as far as the existing traffic shows.
        stopped: True if the peer has finished a graceful stop and has not returned.
    """

    address: str
    configured: bool
    last_heard_time: datetime | None
    dialect: PeerDialect
    name: str
    reachability: PeerReachability
    stopped: bool = False


@dataclass(frozen=True)
class Member:
    """A member of a cluster, as seen by one node.

    Attributes:
        name: Name of the member.
        epoch: The member's epoch, which changes at every start.
        address: Gossip address of the member.
        state: Current state of the member.
        reason: Reason for the last change of the member's state or epoch.
        change_time: Time at which the node saw that change.
        tags: The member's tags.
        neighbors: Names of the members to which this member has a member link. Empty unless the member is alive.
        local: True if the member is the node that was asked.
    """

    name: str
    epoch: str
    address: str
    state: MemberState
    reason: MemberChangeReason
    change_time: datetime | None
    tags: dict[str, str]
    neighbors: list[str]
    local: bool


@dataclass(frozen=True)
class MemberSnapshot:
    """The complete list of a cluster's members, which replaces everything that a watch has yielded before.

    Attributes:
        members: All members, ordered by name.
        missed_change_count: Number of changes that this snapshot replaces because the reader fell behind.
    """

    members: list[Member]
    missed_change_count: int


@dataclass(frozen=True)
class MemberChange:
    """A change to one member of a cluster.

    Attributes:
        member: The member after the change. If ``reason`` is ``FORGOTTEN``, the removed member.
        reason: Reason for the change.
        time: Time at which the node saw the change.
    """

    member: Member
    reason: MemberChangeReason
    time: datetime | None


@dataclass(frozen=True)
class MembershipSummary:
    """A summary of a node's view of its cluster. The member counts include the node itself.

    Attributes:
        joined: True if the node has reached a seed node or needs none.
        alive_count: Number of members that are alive.
        failed_count: Number of members that have failed and have not been forgotten yet.
        left_count: Number of members that have left and have not been forgotten yet.
        neighbor_count: Number of members to which the node has a working member link.
        tags: The node's own tags.
    """

    joined: bool
    alive_count: int
    failed_count: int
    left_count: int
    neighbor_count: int
    tags: dict[str, str]


@dataclass(frozen=True)
class Route:
    """An entry in a node's routing table.

    Attributes:
        destination: Name of the destination node.
        next_hop: Address of the peer to which packets for the destination are sent.
        rumor_id: ID of the rumor that established the route. 0 if another packet established it.
    """

    destination: str
    next_hop: str
    rumor_id: int


@dataclass(frozen=True)
class PacketCount:
    """A node's traffic for one packet type.

    Attributes:
        kind: Packet type, for example ``"rumor"`` or ``"status"``.
        packets_in: Number of valid packets received.
        bytes_in: Total size of the received packets.
        packets_out: Number of packets sent.
        bytes_out: Total size of the sent packets.
    """

    kind: str
    packets_in: int
    bytes_in: int
    packets_out: int
    bytes_out: int


@dataclass(frozen=True)
class DropCount:
    """The number of packets that a node dropped for one reason.

    Attributes:
        reason: Reason, for example ``"malformed"``. See docs/reference/protocol.md for the list.
        count: Number of dropped packets.
    """

    reason: str
    count: int


@dataclass(frozen=True)
class Counters:
    """A node's traffic counters since it started.

    Attributes:
        packets: Traffic by packet type.
        drops: Dropped packets by reason.
        send_error_count: Number of packets that the socket failed to send.
        receive_buffer_error_count: Machine-wide number of UDP receive buffer overflows. None if the system does not
            report it.
    """

    packets: list[PacketCount]
    drops: list[DropCount]
    send_error_count: int
    receive_buffer_error_count: int | None


@dataclass(frozen=True)
class Storage:
    """A node's persistent storage.

    Attributes:
        data_directory: Directory that contains the log.
        sync_mode: When the node considers a message stored.
        full: True while the disk is full.
        stalled: True while a write has been pending for more than 5 seconds.
    """

    data_directory: str
    sync_mode: SyncMode
    full: bool
    stalled: bool


@dataclass(frozen=True)
class ReplicationStall:
    """An origin on which a node stays behind a peer without progress.

    Attributes:
        origin: Name of the node that published the rumors.
        epoch: Epoch in which the rumors were published. None in the course mode.
        peer: Gossip address of the peer that is furthest ahead.
        last_id: Highest ID that the node has reached.
        peer_last_id: Highest ID that the peer has reached.
        duration: Seconds for which the node has been behind without progress.
        cause: Likely cause, for example ``"not-received"``. See docs/guides/monitoring.md.
        description: Human-readable explanation of the cause.
    """

    origin: str
    epoch: str | None
    peer: str
    last_id: int
    peer_last_id: int
    duration: float
    cause: str
    description: str


@dataclass(frozen=True)
class UnconfirmedPrivateMessages:
    """The confirmations that a node is waiting for. Without them, the node sends its private messages again.

    Attributes:
        next_hops: Addresses of the neighbors that have yet to confirm a message as its next hop.
        destinations: Names of the nodes that have yet to confirm a message as its destination.
    """

    next_hops: list[str]
    destinations: list[str]


@dataclass(frozen=True)
class NodeInfo:
    """A node's identity, settings and counters.

    Attributes:
        name: Name of the node, which is the origin of its messages.
        incarnation: Identifier of the log. It changes when the node starts without its previous log.
        gossip_address: Address at which peers reach the node.
        ui_address: Address of the node's own gRPC API. Empty if the node has none.
        cluster: Name of the node's cluster. Empty if the node belongs to no cluster.
        course: True if the node is in the course mode.
        version: Version of Peerster.
        commit: Git commit from which the node was built. Empty if it is unknown.
        strategy: Dissemination strategy: ``"tree"``, ``"mongering"``, ``"simple"`` or the path of a custom strategy.
        settings: Protocol settings by name (docs/reference/settings.md). A duration is a ``timedelta``.
        start_time: Time at which the node started.
        counters: Traffic counters.
        resume_token: Opaque token that resumes a watch after the last message in the log.
        oldest_offset: Offset of the oldest message that the log retains.
        storage: Persistent storage. None if the log is only in memory.
        stalls: Origins on which the node stays behind a peer without progress.
        membership: Summary of the node's view of its cluster. None if the node runs without membership.
        encrypted: True if the node encrypts its gossip traffic with a cluster key.
        current_time: Current time on the node's clock, which is virtual in an emulated network.
        newest_offset: Offset of the newest message in the log, or 0 if there is none.
        backlog_count: Number of the node's own messages that no reachable peer is known to have.
        backlog_full: True while publishing waits because the backlog has reached its limit.
        unconfirmed_private_messages: Private messages that the node may still retransmit. None if there are none.
    """

    name: str
    incarnation: str
    gossip_address: str
    ui_address: str
    cluster: str
    course: bool
    version: str
    commit: str
    strategy: str
    settings: dict[str, float | timedelta]
    start_time: datetime | None
    counters: Counters
    resume_token: str
    oldest_offset: int
    storage: Storage | None
    stalls: list[ReplicationStall]
    membership: MembershipSummary | None
    encrypted: bool
    current_time: datetime | None
    newest_offset: int
    backlog_count: int
    backlog_full: bool
    unconfirmed_private_messages: UnconfirmedPrivateMessages | None


@dataclass(frozen=True)
class File:
    """A file that a node shares or downloads.

    Attributes:
        name: Base name of the file.
        metahash: Identifier of the file, as 64 hexadecimal digits.
        size_bytes: Size of the file. 0 until the size is known.
        chunk_count: Number of 8 KiB chunks in the file.
        stored_chunk_count: Number of chunks that the node has.
    """

    name: str
    metahash: str
    size_bytes: int
    chunk_count: int
    stored_chunk_count: int


@dataclass(frozen=True)
class SearchMatch:
    """A file that a search found on another node.

    Attributes:
        file_name: Name of the file on that node.
        metahash: Identifier of the file, as 64 hexadecimal digits.
        node: Name of the node that has the file.
        chunks: Indexes of the chunks that the node has, starting at 1.
        chunk_count: Number of chunks in the whole file.
    """

    file_name: str
    metahash: str
    node: str
    chunks: list[int]
    chunk_count: int


@dataclass(frozen=True)
class SearchEnded:
    """The final state of a search.

    Attributes:
        reason: Why the search ended.
        full_match_count: Number of complete copies found.
    """

    reason: SearchEndReason
    full_match_count: int


@dataclass(frozen=True)
class DownloadSource:
    """A node from which a download requests chunks.

    Attributes:
        name: Name of the node.
        block_count: Number of chunks and metafiles received from the node.
        unresponsive: True if the node has stopped responding.
    """

    name: str
    block_count: int
    unresponsive: bool


@dataclass(frozen=True)
class DownloadProgress:
    """A progress update for a download.

    Attributes:
        stored_chunk_count: Number of chunks received.
        chunk_count: Number of chunks in the file. 0 until the metafile arrives.
        received_bytes: Number of bytes received.
        bytes_per_second: Transfer rate since the previous update.
        sources: Nodes from which chunks are requested.
    """

    stored_chunk_count: int
    chunk_count: int
    received_bytes: int
    bytes_per_second: float
    sources: list[DownloadSource]


@dataclass(frozen=True)
class TraceEvent:
    """An event in a node's trace. Fields that do not apply to the event's kind are empty, 0 or None.

    Attributes:
        kind: Type of the event.
        time: Time of the event.
        peer: Address of the peer involved.
        origin: Origin of the message. For DOWNLOADING and FOUND, the node that has the file.
        id: ID of the rumor, or the random ID of a best-effort message.
        text: Payload of a text message.
        data: Payload of a binary message, otherwise None.
        topic: Topic of the message.
        accepted: For RUMOR, true if the rumor was new and the node accepted it.
        heads: For COIN, true if mongering continues.
        version_vector: For STATUS, the received version vector.
        reason: For DROPPED, the reason.
        size_bytes: For DROPPED, the size of the packet.
        destination: For CLIENT, the recipient of a private message.
        hop_limit: For PRIVATE, the remaining hop limit.
        file_name: Name of the file involved.
        metahash: Identifier of the file involved.
        chunk: For DOWNLOADING, the chunk index starting at 1, or 0 for the metafile.
        found: For FOUND, the match.
        search_id: For SEARCH_FINISHED and SEARCH_ENDED, the ID of the search.
        search_end_reason: For SEARCH_ENDED, the reason.
        gap: Skipped rumors. Set for ``GAP`` events.
        epoch: Epoch in which the rumor was published. None in the course mode.
        best_effort: For CLIENT, PRIVATE and DROPPED, true if the event is about a best-effort message.
    """

    kind: EventKind
    time: datetime | None
    peer: str
    origin: str
    id: int
    text: str
    data: bytes | None
    topic: str
    gap: Gap | None
    accepted: bool
    heads: bool
    version_vector: dict[str, int]
    reason: str
    size_bytes: int
    destination: str
    hop_limit: int
    file_name: str
    metahash: str
    chunk: int
    found: SearchMatch | None
    search_id: int
    search_end_reason: SearchEndReason
    epoch: str | None
    best_effort: bool = False


@dataclass(frozen=True)
class Position:
    """A point in the plane, in the unit of the network's radio range.

    Attributes:
        x: First coordinate.
        y: Second coordinate.
    """

    x: float
    y: float


@dataclass(frozen=True)
class NodeStatus:
    """The state and addresses of a node in a network.

    Attributes:
        name: Name of the node.
        state: Lifecycle state.
        gossip_address: Address at which peers reach the node.
        ui_address: Address of the node's own gRPC API. Empty if the node has none.
        link_count: Number of links to other nodes.
        failure: Reason why the node is down, if its program exited by itself or could not restart. Empty otherwise.
        position: Current position. None unless ``Network.move`` or ``mobility`` has placed the node.
    """

    name: str
    state: NodeState
    gossip_address: str
    ui_address: str
    link_count: int
    failure: str
    position: Position | None = None


@dataclass(frozen=True)
class Link:
    """An undirected link between two nodes.

    Attributes:
        a: Name of one endpoint.
        b: Name of the other endpoint.
    """

    a: str
    b: str


@dataclass(frozen=True)
class ActiveFault:
    """A fault that has been injected and not yet healed.

    Attributes:
        id: Identifier to pass to ``Network.heal``.
        kind: Type of the fault.
        description: Human-readable summary, for example ``"loss of 20% on all links"``.
        duration: Seconds after which the fault heals automatically. None if it lasts until it is healed.
    """

    id: str
    kind: FaultKind
    description: str
    duration: float | None


@dataclass(frozen=True)
class Recording:
    """The end of a recorded run.

    Attributes:
        end_time: Network time at which the recording ends, in seconds.
        digest: Digest of the original run. May be empty.
    """

    end_time: float
    digest: str


@dataclass(frozen=True)
class Verdict:
    """The result of a run at the time when ``peerster network run`` would end it.

    Attributes:
        time: Network time of the verdict, in seconds.
        result: The outcome at that time, and the reasons for it.
    """

    time: float
    result: RunResult


@dataclass(frozen=True)
class NetworkInfo:
    """A snapshot of a network.

    Attributes:
        name: Name of the network, unique within its server.
        engine: Engine that runs the nodes.
        seed: Seed for all randomness.
        time: Seconds of network time since creation.
        create_time: Wall-clock time of creation.
        node_count: Number of nodes, excluding removed nodes.
        up_node_count: Number of running nodes.
        link_count: Number of links.
        active_fault_count: Number of active faults.
        scheduled_action_count: Number of timeline actions that have not run yet.
        speed: Seconds of network time per real second. 0 if time advances only while a call waits.
        failure: Description of the first scheduled action that failed. Empty if none has failed.
        strategy: Default dissemination strategy of the nodes.
        cluster: Name of the cluster that all nodes belong to. Empty if they belong to no cluster.
        course: True if the nodes are in the course mode.
        join: Names of the seed nodes, if the network is a self-organizing cluster.
        membership: True if the nodes keep member lists and detect failures.
        encrypted: True if the nodes encrypt their datagrams.
        nodes: The first 1,000 nodes. ``Network.node_statuses`` returns all nodes.
        links: The first 10,000 links.
        faults: Active faults.
        settings: Protocol settings by name (docs/reference/settings.md). A duration is a ``timedelta``.
        radio_range: Distance up to which placed nodes are linked. None if the nodes cannot move.
        topology: Generator of the initial links, for example "ring". Empty if the links were not generated.
        end_time: Network time at which the run ends, in seconds. None unless the web UI gave the run an end.
        recording: The run that the network repeats. None unless the network was opened from a replay link.
        mobility_range: Range of the network file's ``mobility``. None unless that key gives the nodes positions.
        verdict: Result of a network file without ``end``. None unless the web UI created the network and its run is
            complete.
        warm_up_end_time: Network time from which the network file's times count, in seconds. None without a warm-up.
    """

    name: str
    engine: Engine
    seed: int
    time: float
    create_time: datetime | None
    node_count: int
    up_node_count: int
    link_count: int
    active_fault_count: int
    scheduled_action_count: int
    speed: float
    failure: str
    strategy: str
    cluster: str
    course: bool
    join: list[str]
    membership: bool
    encrypted: bool
    nodes: list[NodeStatus]
    links: list[Link]
    faults: list[ActiveFault]
    settings: dict[str, float | timedelta]
    radio_range: float | None = None
    topology: str = ""
    end_time: float | None = None
    recording: Recording | None = None
    mobility_range: float | None = None
    verdict: Verdict | None = None
    warm_up_end_time: float | None = None


@dataclass(frozen=True)
class PacketEvent:
    """A packet that a node sent.

    Attributes:
        receiver: Name of the node to which the packet was sent.
        kind: Packet type, for example ``"rumor"`` or ``"status"``.
        size_bytes: Size of the packet, excluding IP and UDP headers.
        lost: True if the link dropped the packet.
        delay: Transit time in seconds. 0 if the time is unknown.
    """

    receiver: str
    kind: str
    size_bytes: int
    lost: bool
    delay: float


@dataclass(frozen=True)
class AcceptedEvent:
    """A new rumor that a node accepted.

    Attributes:
        origin: Name of the node that published the rumor.
        id: ID of the rumor.
        sender: Name of the node that delivered the rumor. Empty at the origin.
        epoch: Epoch in which the rumor was published. None in the course mode.
    """

    origin: str
    id: int
    sender: str
    epoch: str | None


@dataclass(frozen=True)
class LinkEvent:
    """A link that was added or removed.

    Attributes:
        peer: Name of the other endpoint.
        up: True if the link was added.
    """

    peer: str
    up: bool


@dataclass(frozen=True)
class FaultEvent:
    """A fault that was injected or healed.

    Attributes:
        id: Identifier of the fault.
        active: True if the fault was injected.
        description: Human-readable description of the fault.
        fault: The fault itself, without its duration.
    """

    id: str
    active: bool
    description: str
    fault: ActiveFault | None = None


@dataclass(frozen=True)
class MemberEvent:
    """A change to a member, as seen by one node.

    Attributes:
        name: Name of the member.
        state: State of the member after the change.
        reason: Reason for the change.
    """

    name: str
    state: MemberState
    reason: MemberChangeReason


@dataclass(frozen=True)
class MoveEvent:
    """A move of a node, which travels in a straight line until it arrives or moves again.

    Attributes:
        start: Position before the move. None if the node had not been placed.
        end: The destination. None if the node no longer has a position.
        duration: Travel time, in seconds. 0 if the node was placed at once.
    """

    start: Position | None
    end: Position | None
    duration: float


@dataclass(frozen=True)
class NetworkEvent:
    """An event in a network. Only the payload field that corresponds to ``kind`` is set.

    Attributes:
        kind: Type of the event.
        offset: Position in the network's event sequence, starting at 1.
        time: Network time of the event, in seconds.
        node: Name of the node at which the event occurred. Empty for FAULT.
        packet: Payload for PACKET.
        accepted: Payload for ACCEPTED.
        change: Payload for NODE.
        link: Payload for LINK.
        fault: Payload for FAULT.
        trace: Payload for TRACE.
        member: Payload for MEMBER.
        move: Payload for MOVE.
    """

    kind: NetworkEventKind
    offset: int
    time: float
    node: str
    packet: PacketEvent | None
    accepted: AcceptedEvent | None
    change: NodeChange | None
    link: LinkEvent | None
    fault: FaultEvent | None
    trace: TraceEvent | None
    member: MemberEvent | None
    move: MoveEvent | None = None


@dataclass(frozen=True)
class Arrival:
    """The arrival of a rumor at one node, as returned by ``Network.arrivals``. Times are seconds of network time.

    Attributes:
        node: Name of the node.
        sender: Name of the neighbor that delivered the rumor. None if the node published the rumor or is missing it.
        time: Time at which the node accepted the rumor, since the network was created. None if the node is missing it.
        latency: Time from the publication to ``time``. None if the node is missing the rumor.
        hop_count: Number of links that the rumor crossed. None if the node is missing the rumor or the path is unknown.
        earliest_time: Lower bound for ``time``, given the links and their minimum delay. None if no path has existed.
    """

    node: str
    sender: str | None
    time: float | None
    latency: float | None
    hop_count: int | None
    earliest_time: float | None


@dataclass(frozen=True)
class Obstacle:
    """One reason why a rumor has not reached a node.

    Attributes:
        kind: Type of the obstacle.
        description: Human-readable summary.
        link: Affected link, with the replica's side first.
        fault_id: Identifier of the responsible fault, if any.
        loss: For PACKET_LOSS, the loss probability from 0 to 1.
        next_anti_entropy: Seconds until the replica's next anti-entropy round. None if the time is unknown.
    """

    kind: ObstacleKind
    description: str
    link: Link | None
    fault_id: str
    loss: float
    next_anti_entropy: float | None


@dataclass(frozen=True)
class MissingRumors:
    """A range of rumors from one origin that a node is missing.

    Attributes:
        node: Name of the node that is missing the rumors.
        origin: Name of the node that published the rumors.
        first_id: First missing ID.
        last_id: Last missing ID.
        replicas: Names of up to 10 running nodes that have the first missing rumor.
        replica_count: Number of running nodes that have the first missing rumor.
        obstacles: Up to 10 reasons why the rumors are missing.
        epoch: Epoch in which the rumor was published. None in the course mode.
    """

    node: str
    origin: str
    first_id: int
    last_id: int
    replicas: list[str]
    replica_count: int
    obstacles: list[Obstacle]
    epoch: str | None


@dataclass(frozen=True)
class Delivery:
    """What happened to a private message, or to the transfer of a file from one source.

    Attributes:
        status: The outcome or, if the message or file has not arrived, the cause.
        description: Human-readable summary.
        origin: Name of the node that sent the message or downloads the file.
        destination: Name of the message's destination or the download's source.
        text: Payload of the private message. Empty for a download.
        metahash: Identifier of the downloaded file. Empty for a private message.
        path: Names of the nodes that the packet reached. For a download, a request is followed by its reply.
        link: Link on which the packet was lost, with the sender first.
        fault_id: Identifier of the responsible fault, if any.
    """

    status: DeliveryStatus
    description: str
    origin: str
    destination: str
    text: str
    metahash: str
    path: list[str]
    link: Link | None
    fault_id: str


@dataclass(frozen=True)
class Explanation:
    """The result of ``Network.explain``. ``str()`` returns the description.

    Attributes:
        converged: True if no rumor is missing or, for private messages and downloads, if all of them have arrived.
        description: Human-readable explanation, with one line per range of missing rumors and per delivery.
        missing: The first 100 ranges of missing rumors.
        missing_range_count: Total number of ranges.
        deliveries: The outcomes of the last 20 matching private messages and downloads.
    """

    converged: bool
    description: str
    missing: list[MissingRumors]
    missing_range_count: int
    deliveries: list[Delivery]

    def __str__(self) -> str:
        return self.description


@dataclass(frozen=True)
class Evidence:
    """A packet that demonstrates a violation.

    Attributes:
        time: Network time of the packet, in seconds.
        sender: Name of the sending node.
        receiver: Name of the receiving node.
        summary: Human-readable contents.
        payload_hex: Payload in hexadecimal, truncated if it is long.
    """

    time: float
    sender: str
    receiver: str
    summary: str
    payload_hex: str


@dataclass(frozen=True)
class OutputLine:
    """A line that a node printed.

    Attributes:
        time: Network time of the line, in seconds.
        text: Contents, truncated if the line is long.
    """

    time: float
    text: str


@dataclass(frozen=True)
class Violation:
    """A breach of a requirement in docs/reference/protocol.md.

    Attributes:
        requirement: Identifier of the requirement, for example ``"G5"``.
        statement: Summary of the requirement.
        node: Name of the offending node.
        time: Network time of the violation, in seconds.
        description: What the node did.
        count: Number of occurrences.
        evidence: Packets that demonstrate the violation, oldest first.
        output_lines: Lines that the node printed around the last of those packets.
    """

    requirement: str
    statement: str
    node: str
    time: float
    description: str
    count: int
    evidence: list[Evidence]
    output_lines: list[OutputLine]


@dataclass(frozen=True)
class RunResult:
    """The outcome of a run (docs/concepts/outcomes.md). ``str()`` returns the outcome and the reasons, one per line.

    Attributes:
        outcome: PASS, FAIL or INVALID.
        reasons: Why the outcome is not PASS. Failures that the caller reported come first.
        violations: Protocol violations. Empty on the emulated engine, which does not check traffic.
        check_counts: Number of successful checks for each requirement.
        machine_problems: Why the machine could not produce a reliable result. Empty if it could.
    """

    outcome: Outcome
    reasons: list[str] = field(default_factory=list)
    violations: list[Violation] = field(default_factory=list)
    check_counts: dict[str, int] = field(default_factory=dict)
    machine_problems: list[str] = field(default_factory=list)

    @property
    def exit_code(self) -> int:
        """The exit status that ``peerster network run`` uses: 0 for PASS, 1 for FAIL and 3 for INVALID."""
        return {Outcome.PASS: 0, Outcome.FAIL: 1}.get(self.outcome, 3)

    def __str__(self) -> str:
        return "\n".join([self.outcome.value, *self.reasons])


@dataclass(frozen=True)
class CoverageTime:
    """The time that rumors took to reach a fraction of the running nodes.

    Attributes:
        fraction: Fraction of all rumor and node pairs, from 0 to 1.
        time: Latency in seconds. None if the fraction has not been reached.
    """

    fraction: float
    time: float | None


@dataclass(frozen=True)
class PacketTotal:
    """A network's traffic for one packet type.

    Attributes:
        kind: Packet type, for example ``"rumor"`` or ``"status"``.
        packet_count: Number of packets sent.
        total_bytes: Total size of the packets, excluding IP and UDP headers.
    """

    kind: str
    packet_count: int
    total_bytes: int


@dataclass(frozen=True)
class MembershipReport:
    """The accuracy of the member lists. An outage lasts while a node lists a member as alive that it cannot reach.

    Attributes:
        detection_time: Duration of the longest outage in seconds, whether or not it was detected.
        detection_count: Number of outages that ended because the node reported the member as failed or left.
        undetected_count: Number of outages that have not been detected yet.
        false_failure_count: Number of times that a node reported a running, reachable member as failed.
        missing_count: Number of pairs of a node and a reachable member that the node does not list as alive.
    """

    detection_time: float | None
    detection_count: int
    undetected_count: int
    false_failure_count: int
    missing_count: int


@dataclass(frozen=True)
class StablePairsReport:
    """The deliveries at the receivers that ran throughout the 5 seconds after the publication of a message.

    Attributes:
        pair_count: Number of such pairs of a message and a receiver.
        delivered_fraction: Fraction of the pairs that were delivered within the 5 seconds. NaN without pairs.
        median_latency: Median latency of the pairs, in seconds. None if fewer than half were delivered in time.
    """

    pair_count: int
    delivered_fraction: float
    median_latency: float | None


@dataclass(frozen=True)
class Report:
    """A network's statistics since its creation, or since the end of its warm-up.

    docs/reference/figures.md defines each figure. The per-delivery ratios are infinite if there were no deliveries.

    Attributes:
        version: Version of Peerster.
        seed: Seed of the network.
        engine: Engine of the network.
        time: Length of the measured period, in seconds.
        up_node_count: Number of running nodes.
        rumor_count: Number of rumors published.
        delivery_count: Number of deliveries. Only a node's first acceptance of another node's message counts.
        coverage: Delivery latency percentiles.
        residue: Fraction of pairs of a message and a running node in which the node does not have the message.
        packets: Traffic by packet type.
        lost_packet_count: Number of packets that links dropped.
        packets_per_delivery: Packets sent per delivery.
        bytes_per_delivery: Bytes sent per delivery, excluding IP and UDP headers.
        bytes_with_headers_per_delivery: Bytes sent per delivery, including IP and UDP headers.
        redundancy: Relative message redundancy, which is the copies of messages sent per delivery, minus 1.
        max_hops: Longest delivery path, in links. 0 if the length is unknown.
        lower_bound_payloads: Minimum number of rumor transmissions needed to reach every node.
        lower_bound_hops: Minimum number of hops needed to reach the farthest node.
        lower_bound_time: Minimum time needed to reach the last node, in seconds. None if the bound is unknown.
        rumors_per_delivery: Rumors sent per delivery. One packet can carry several rumors.
        max_packets_per_node: Number of packets that the busiest node sent.
        membership: Accuracy of the member lists. None if the network has no membership.
        result: Outcome of the run so far.
        digest: SHA-256 digest of the run. Empty unless the network was created with ``digest``.
        json: The full report as a JSON document.
        stable: Figures that leave out the downtime of the receivers. None unless a node has stopped or joined.
    """

    version: str
    seed: int
    engine: Engine
    time: float
    up_node_count: int
    rumor_count: int
    delivery_count: int
    coverage: list[CoverageTime]
    residue: float
    packets: list[PacketTotal]
    lost_packet_count: int
    packets_per_delivery: float
    bytes_per_delivery: float
    bytes_with_headers_per_delivery: float
    redundancy: float
    max_hops: int
    lower_bound_payloads: int
    lower_bound_hops: int
    lower_bound_time: float | None
    rumors_per_delivery: float
    max_packets_per_node: int
    membership: MembershipReport | None
    result: RunResult
    digest: str
    json: str = field(repr=False)
    stable: StablePairsReport | None = None
