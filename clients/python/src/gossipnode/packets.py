"""The messages of the gossip protocol (docs/reference/protocol.md). Each datagram carries one message."""

from dataclasses import dataclass, field
from typing import Union

from ._codec import MalformedError, decode, encode, encode_length_delimited, read_fields


@dataclass
class SimpleMessage:
    """A message that is broadcast to all peers in simple mode.

    Attributes:
        original_name: Name of the node that published the message.
        relay_peer_addr: Address of the node that last relayed the message.
        contents: Payload.
    """

    original_name: str = ""
    relay_peer_addr: str = ""
    contents: str = ""


@dataclass
class RumorMessage:
    """A message that gossip delivers to every node.

    Attributes:
        origin: Name of the node that published the rumor.
        id: Sequence number within the origin, starting at 1.
        text: Payload. Empty for a route rumor.
    """

    origin: str = ""
    id: int = 0
    text: str = ""


@dataclass
class PeerStatus:
    """One entry of a version vector.

    Attributes:
        identifier: Name of the origin.
        next_id: Lowest ID that the node is missing from the origin.
    """

    identifier: str = ""
    next_id: int = 0


@dataclass
class StatusPacket:
    """A node's version vector, which also acknowledges rumors.

    Attributes:
        want: One entry for each known origin.
    """

    want: list[PeerStatus] = field(default_factory=list)


@dataclass
class PrivateMessage:
    """A message that is routed to one node.

    Attributes:
        origin: Name of the sending node.
        destination: Name of the receiving node.
        hop_limit: Number of remaining hops.
        id: 0, because private messages are not sequenced.
        text: Payload.
    """

    origin: str = ""
    id: int = 0
    text: str = ""
    destination: str = ""
    hop_limit: int = 0


@dataclass
class DataRequest:
    """A request for a chunk or a metafile.

    Attributes:
        origin: Name of the sending node.
        destination: Name of the receiving node.
        hop_limit: Number of remaining hops.
        hash_value: SHA-256 hash of the requested data.
    """

    origin: str = ""
    destination: str = ""
    hop_limit: int = 0
    hash_value: bytes = b""


@dataclass
class DataReply:
    """The response to a DataRequest.

    Attributes:
        origin: Name of the sending node.
        destination: Name of the receiving node.
        hop_limit: Number of remaining hops.
        hash_value: SHA-256 hash of the requested data.
        data: The chunk or the metafile.
    """

    origin: str = ""
    destination: str = ""
    hop_limit: int = 0
    hash_value: bytes = b""
    data: bytes = b""


@dataclass
class SearchRequest:
    """A request for files whose names contain any of the keywords.

    Attributes:
        origin: Name of the searching node.
        budget: Number of nodes that the request may still reach.
        keywords: Substrings to match against file names.
    """

    origin: str = ""
    budget: int = 0
    keywords: list[str] = field(default_factory=list)


@dataclass
class SearchResult:
    """A file that matches a search.

    Attributes:
        file_name: Name of the file.
        metafile_hash: Metahash of the file.
        chunk_map: Indexes of the chunks that the node has, starting at 1.
        chunk_count: Number of chunks in the whole file.
    """

    file_name: str = ""
    metafile_hash: bytes = b""
    chunk_map: list[int] = field(default_factory=list)
    chunk_count: int = 0


@dataclass
class SearchReply:
    """The response to a SearchRequest.

    Attributes:
        origin: Name of the sending node.
        destination: Name of the receiving node.
        hop_limit: Number of remaining hops.
        results: The matching files on the sending node.
    """

    origin: str = ""
    destination: str = ""
    hop_limit: int = 0
    results: list[SearchResult] = field(default_factory=list)


Message = Union[
    SimpleMessage, RumorMessage, StatusPacket, PrivateMessage, DataRequest, DataReply, SearchRequest, SearchReply
]
"""Any message that a packet can carry."""

_MESSAGE_TYPES: dict[int, type[Message]] = {
    1: SimpleMessage,
    2: RumorMessage,
    3: StatusPacket,
    4: PrivateMessage,
    5: DataRequest,
    6: DataReply,
    7: SearchRequest,
    8: SearchReply,
}
"""Message types by their field number in a GossipPacket."""
_FIELD_NUMBERS = {kind: number for number, kind in _MESSAGE_TYPES.items()}


def encode_packet(message: Message) -> bytes:
    """Encodes a message as a GossipPacket datagram."""
    return encode_length_delimited(_FIELD_NUMBERS[type(message)], encode(message))


def decode_packet(datagram: bytes) -> Message | None:
    """Decodes a GossipPacket datagram. Returns None if the datagram is malformed or has an invalid name or ID."""
    try:
        [(number, content)] = [known for known in read_fields(datagram) if known[0] in _MESSAGE_TYPES]
        message = decode(_MESSAGE_TYPES[number], content) if isinstance(content, bytes) else None
    except MalformedError, ValueError:  # ValueError means that the packet does not contain exactly one message.
        return None
    return message if message is not None and _is_valid(message) else None


def _is_valid(message: Message) -> bool:
    """Returns whether the message's names and ID are valid (docs/reference/protocol.md, I2 and M7)."""
    names = [getattr(message, name) for name in ("origin", "destination") if hasattr(message, name)]
    has_id = not isinstance(message, RumorMessage) or 0 < message.id < 2**32 - 1
    return has_id and all(0 < len(name.encode("utf-8", "surrogateescape")) <= 255 for name in names)
