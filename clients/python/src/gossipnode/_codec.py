"""Protobuf encoding that is compatible with the Go codec of the EPFL course (CS-438).

A field's number is its position in its dataclass. Strings and integers are always written, even if they are empty or
zero (docs/reference/protocol.md, W5 to W14).
"""

from typing import Any, get_args, get_origin, get_type_hints

VARINT, BYTES = 0, 2
FIXED_SIZES = {1: 8, 5: 4}
"""Sizes of the fixed-width wire types, in bytes. No packet uses these types, so the decoder skips them."""
UINT32_FIELDS = {"id", "next_id", "hop_limit"}
"""Names of the 32-bit integer fields. All other integers are 64-bit."""

FIELD_CACHE: dict[type, dict[int, tuple[str, Any]]] = {}
"""Results of `get_fields`, cached because resolving type hints is slow."""


class MalformedError(Exception):
    """The input is not a valid encoding of the message."""


def encode(message: Any) -> bytes:
    """Encodes a dataclass instance."""
    fields = get_fields(type(message)).items()
    return b"".join(encode_field(number, kind, getattr(message, name)) for number, (name, kind) in fields)


def get_fields(message_type: type) -> dict[int, tuple[str, Any]]:
    """Returns the name and type of each field, keyed by field number."""
    if message_type not in FIELD_CACHE:
        FIELD_CACHE[message_type] = dict(enumerate(get_type_hints(message_type).items(), 1))
    return FIELD_CACHE[message_type]


def encode_field(number: int, kind: Any, value: Any) -> bytes:
    """Encodes a field, including its tag."""
    if kind is int:
        return encode_varint(number << 3 | VARINT) + encode_varint(value)
    if kind == list[int]:
        return encode_length_delimited(number, b"".join(map(encode_varint, value)))
    if get_origin(kind) is list:
        return b"".join(encode_field(number, get_args(kind)[0], item) for item in value)
    if kind is str:
        return encode_length_delimited(number, value.encode("utf-8", "surrogateescape"))
    return encode_length_delimited(number, value if kind is bytes else encode(value))


def encode_length_delimited(number: int, content: bytes) -> bytes:
    """Encodes a length-delimited field, including its tag."""
    return encode_varint(number << 3 | BYTES) + encode_varint(len(content)) + content


def encode_varint(value: int) -> bytes:
    """Encodes an integer as a varint: seven bits per byte, least significant group first."""
    encoded = bytearray()
    while value > 0x7F:
        encoded.append(value & 0x7F | 0x80)
        value >>= 7
    encoded.append(value)
    return bytes(encoded)


def decode[Message](message_type: type[Message], content: bytes) -> Message:
    """Decodes a message and skips unknown fields. Raises MalformedError."""
    message = message_type()
    fields = get_fields(message_type)
    for number, value in read_fields(content):
        if number in fields:
            name, kind = fields[number]
            set_field(message, name, kind, value)
    return message


def set_field(message: Any, name: str, kind: Any, value: Any) -> None:
    """Decodes a raw value into a field of a message. Appends the value if the field is repeated."""
    if kind == list[int]:
        numbers = [value] if isinstance(value, int) else read_packed_varints(decode_value(bytes, value))
        getattr(message, name).extend(numbers)
    elif get_origin(kind) is list:
        getattr(message, name).append(decode_value(get_args(kind)[0], value))
    else:
        setattr(message, name, decode_value(kind, value))
        if name in UINT32_FIELDS and getattr(message, name) >= 1 << 32:
            raise MalformedError(f"{name} exceeds 32 bits")


def decode_value(kind: Any, value: int | bytes | None) -> Any:
    """Converts a raw value to the field's type."""
    if not isinstance(value, int if kind is int else bytes):
        raise MalformedError("field has the wrong wire type")
    if isinstance(value, int) or kind is bytes:
        return value
    return value.decode("utf-8", "surrogateescape") if kind is str else decode(kind, value)


def read_fields(content: bytes) -> list[tuple[int, int | bytes | None]]:
    """Returns the field number and raw value of each field. The value is None for fixed-width wire types."""
    fields: list[tuple[int, int | bytes | None]] = []
    offset = 0
    while offset < len(content):
        tag, offset = read_varint(content, offset)
        value: int | bytes | None = None
        wire_type = tag & 7
        if wire_type == VARINT:
            value, offset = read_varint(content, offset)
        elif wire_type == BYTES:
            length, offset = read_varint(content, offset)
            value = content[offset : offset + length]
            offset += length
        elif wire_type in FIXED_SIZES:
            offset += FIXED_SIZES[wire_type]
        else:
            raise MalformedError(f"unsupported wire type {wire_type}")
        if offset > len(content) or tag >> 3 == 0:
            raise MalformedError("field is truncated or has field number 0")
        fields.append((tag >> 3, value))
    return fields


def read_packed_varints(content: bytes) -> list[int]:
    """Decodes a packed repeated field."""
    numbers = []
    offset = 0
    while offset < len(content):
        number, offset = read_varint(content, offset)
        numbers.append(number)
    return numbers


def read_varint(content: bytes, offset: int) -> tuple[int, int]:
    """Returns the varint at ``offset`` and the offset that follows it."""
    value = 0
    for shift in range(0, 70, 7):
        if offset == len(content):
            break
        byte = content[offset]
        offset += 1
        value |= (byte & 0x7F) << shift
        if byte < 0x80:
            if value >= 1 << 64:
                break
            return value, offset
    raise MalformedError("varint is truncated or exceeds 64 bits")
