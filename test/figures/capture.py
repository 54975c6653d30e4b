"""Reads the packet captures of an emulated network, following proto/peerster/v1/gossip.proto."""

import struct
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

# Size of the IP and UDP headers.
HEADER_BYTES = 28
# Unix time at which an emulated network starts, which is January 1, 2000.
START_SECONDS = 946_684_800

_FILE_HEADER_BYTES = 24
_RECORD_HEADER_BYTES = 16

# Field numbers in GossipPacket, RumorBundle and RumorMessage.
_RUMOR, _ENVELOPE, _BUNDLE = 2, 15, 16
_BUNDLED_RUMOR = 1
_TEXT = 3

# The packet kind for each field of GossipPacket that the generated networks use.
_KINDS = {
    _RUMOR: "rumor",
    3: "status",
    12: "flood_status",
    13: "keepalive",
    _BUNDLE: "bundle",
    17: "tree",
    20: "strategy_message",
    21: "strategy_message",
    25: "handshake",
    26: "members",
    27: "checkpoint",
    28: "checkpoint_report",
    31: "path_probe",
}


class Packet(NamedTuple):
    """A captured datagram. The time is in milliseconds, nodes are indexes, and the size excludes the headers."""

    at: float
    sender: int
    receiver: int
    size: int
    kind: str
    messages: list[str]


def read_capture(path: Path) -> list[Packet]:
    data, offset = path.read_bytes(), _FILE_HEADER_BYTES
    packets = []
    while offset < len(data):
        seconds, microseconds, length = struct.unpack_from("<III", data, offset)
        datagram = data[offset + _RECORD_HEADER_BYTES : offset + _RECORD_HEADER_BYTES + length]
        offset += _RECORD_HEADER_BYTES + length
        packets.append(_decode(round((seconds - START_SECONDS) * 1000 + microseconds / 1000, 3), datagram))
    return packets


def _decode(at: float, datagram: bytes) -> Packet:
    # The first node has the address 10.0.0.1.
    sender, receiver = ((address & 0xFFFFFF) - 1 for address in struct.unpack_from(">II", datagram, 12))
    fields = dict(_fields(datagram[HEADER_BYTES:]))
    if _ENVELOPE in fields:
        fields = dict(_fields(fields[_ENVELOPE]))
    rumors = [fields[_RUMOR]] if _RUMOR in fields else []
    rumors += [rumor for number, rumor in _fields(fields.get(_BUNDLE, b"")) if number == _BUNDLED_RUMOR]
    texts = [dict(_fields(rumor)).get(_TEXT, b"").decode() for rumor in rumors]
    kind = next(_KINDS[number] for number in fields if number in _KINDS)
    messages = [text for text in texts if text]
    if kind in ("rumor", "bundle") and not messages:
        kind = "route_rumor"
    return Packet(at, sender, receiver, len(datagram) - HEADER_BYTES, kind, messages)


def _fields(data: bytes) -> Iterator[tuple[int, bytes]]:
    """Yields the number and the content of each length-delimited field of a protobuf message."""
    offset = 0
    while offset < len(data):
        tag, offset = _varint(data, offset)
        wire_type = tag & 7
        if wire_type in (1, 5):
            offset += 8 if wire_type == 1 else 4
            continue
        value, offset = _varint(data, offset)
        if wire_type == 2:
            yield tag >> 3, data[offset : offset + value]
            offset += value


def _varint(data: bytes, offset: int) -> tuple[int, int]:
    """Returns the varint at an offset, and the offset after it."""
    value = shift = 0
    while data[offset] >= 0x80:
        value |= (data[offset] & 0x7F) << shift
        offset, shift = offset + 1, shift + 7
    return value | data[offset] << shift, offset + 1
