"""Reads the packet captures of an emulated network, following proto/peerster/v1/gossip.proto."""

import struct
from collections.abc import Iterator
from pathlib import Path
from typing import Any, NamedTuple

# Size of the IP and UDP headers.
HEADER_BYTES = 28
# Unix time at which an emulated network starts, which is January 1, 2000.
START_SECONDS = 946_684_800

_FILE_HEADER_BYTES = 24
_RECORD_HEADER_BYTES = 16

# Field numbers in GossipPacket, RumorBundle, RumorMessage and Fragment.
_RUMOR, _ENVELOPE, _BUNDLE, _FRAGMENT = 2, 15, 16, 30
_BUNDLED_RUMOR = 1
_TEXT = 3
_FRAGMENT_ID, _FRAGMENT_INDEX, _FRAGMENT_COUNT, _FRAGMENT_DATA = 1, 2, 3, 4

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
    _FRAGMENT: "fragment",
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
    """Returns the datagrams of a capture. The last fragment of a packet counts as the carrier of its messages."""
    packets: list[Packet] = []
    # For each link and fragment ID, the position in `packets` and the data of each fragment so far, by fragment index.
    incomplete: dict[tuple[int, int, int], dict[int, tuple[int, bytes]]] = {}
    for at, datagram in _read_datagrams(path):
        # The first node has the address 10.0.0.1.
        sender, receiver = ((address & 0xFFFFFF) - 1 for address in struct.unpack_from(">II", datagram, 12))
        payload = datagram[HEADER_BYTES:]
        packets.append(Packet(at, sender, receiver, len(payload), *_decode(payload)))
        if packets[-1].kind != "fragment":
            continue
        fragment = dict(_fields(_unwrap(payload)[_FRAGMENT]))
        key = (sender, receiver, fragment[_FRAGMENT_ID])
        parts = incomplete.setdefault(key, {})
        parts[fragment.get(_FRAGMENT_INDEX, 0)] = (len(packets) - 1, fragment[_FRAGMENT_DATA])
        if len(parts) == fragment[_FRAGMENT_COUNT]:
            kind, messages = _decode(b"".join(data for _, (_, data) in sorted(incomplete.pop(key).items())))
            for position, _ in parts.values():
                packets[position] = packets[position]._replace(kind=kind)
            packets[-1] = packets[-1]._replace(messages=messages)
    return packets


def _read_datagrams(path: Path) -> Iterator[tuple[float, bytes]]:
    """Yields the time in milliseconds and the bytes of each datagram, including its headers."""
    data, offset = path.read_bytes(), _FILE_HEADER_BYTES
    while offset < len(data):
        seconds, microseconds, length = struct.unpack_from("<III", data, offset)
        offset += _RECORD_HEADER_BYTES + length
        yield round((seconds - START_SECONDS) * 1000 + microseconds / 1000, 3), data[offset - length : offset]


def _unwrap(payload: bytes) -> dict[int, Any]:
    """Returns the fields of a packet, or of the inner packet if the payload is an envelope."""
    fields = dict(_fields(payload))
    return dict(_fields(fields[_ENVELOPE])) if _ENVELOPE in fields else fields


def _decode(payload: bytes) -> tuple[str, list[str]]:
    """Returns the kind of a packet and the messages that it carries."""
    fields = _unwrap(payload)
    rumors = [fields[_RUMOR]] if _RUMOR in fields else []
    rumors += [rumor for number, rumor in _fields(fields.get(_BUNDLE, b"")) if number == _BUNDLED_RUMOR]
    texts = [dict(_fields(rumor)).get(_TEXT, b"").decode() for rumor in rumors]
    kind = next((_KINDS[number] for number in fields if number in _KINDS), None)
    assert kind is not None, f"add the kind of a packet with the fields {list(fields)} to _KINDS"
    messages = [text for text in texts if text]
    return "route_rumor" if kind in ("rumor", "bundle") and not messages else kind, messages


def _fields(data: bytes) -> Iterator[tuple[int, Any]]:
    """Yields the number and the value of each varint field and length-delimited field of a protobuf message."""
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
        else:
            yield tag >> 3, value


def _varint(data: bytes, offset: int) -> tuple[int, int]:
    """Returns the varint at an offset, and the offset after it."""
    value = shift = 0
    while data[offset] >= 0x80:
        value |= (data[offset] & 0x7F) << shift
        offset, shift = offset + 1, shift + 7
    return value | data[offset] << shift, offset + 1
