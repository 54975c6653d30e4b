"""Converts protobuf responses to the dataclasses in ``peerster.models``.

The type annotations of a dataclass drive the conversion. Each field is read from the protobuf field with the same name,
and a field annotated ``X | None`` is None if the protobuf field is unset.
"""

from collections import Counter
from collections.abc import Callable, Iterable, Sequence
from datetime import datetime, timedelta, timezone
from enum import Enum
from functools import cache, lru_cache, partial
from types import NoneType
from typing import Any, get_args, get_origin, get_type_hints

from google.protobuf.message import Message as ProtoMessage

from peerster import models
from peerster._requests import KEY_WITH_EPOCH, enum_prefix, last_id_of
from peerster.enums import FaultKind, NetworkEventKind
from peerster.v1 import node_pb2 as pb
from peerster.v1alpha import network_pb2 as npb

_Converter = Callable[[Any], Any]
_UNIX_EPOCH = datetime(1970, 1, 1, tzinfo=timezone.utc)


def convert[Model](model: type[Model], message: ProtoMessage, **overrides: object) -> Model:
    """Builds a dataclass from a protobuf message. ``overrides`` supplies the fields that the message does not have."""
    # The constructor of a frozen dataclass makes one call per field, which takes longer than reading the fields.
    result = object.__new__(model)
    fields = vars(result)
    for name, is_optional, convert_value in _plan_conversion(model, type(message)):  # type: ignore[arg-type]
        if is_optional and not message.HasField(name):
            fields[name] = None
        else:
            value = getattr(message, name)
            fields[name] = value if convert_value is _unchanged else convert_value(value)
    fields.update(overrides)
    return result


def version_vector(entries: Sequence[pb.VersionVectorEntry], *, is_in_network: bool) -> dict[str, int]:
    return {key: last_id for key, last_id in _last_ids(entries, is_in_network).items() if last_id > 0}


def _last_ids(entries: Sequence[pb.VersionVectorEntry], is_in_network: bool = True) -> dict[str, int]:
    """Returns the last ID of each entry. In a test network, a key omits the epoch if the name is unambiguous."""
    counts = Counter(entry.origin for entry in entries)
    last_ids = {}
    for entry in entries:
        is_clear = is_in_network and counts[entry.origin] == 1 and not KEY_WITH_EPOCH.fullmatch(entry.origin)
        last_ids[entry.origin if is_clear or not entry.epoch else f"{entry.origin}@{entry.epoch}"] = last_id_of(entry)
    return last_ids


def settings(entries: Iterable[pb.Setting]) -> dict[str, float | timedelta]:
    """Returns the settings in the form that ``Network.start`` accepts."""
    return {entry.name: timedelta(milliseconds=entry.value) if entry.unit == "ms" else entry.value for entry in entries}


def active_fault(fault: npb.Fault) -> models.ActiveFault:
    return convert(models.ActiveFault, fault, kind=FaultKind(fault.WhichOneof("kind") or "unspecified"))


def network_event(event: npb.NetworkEvent) -> models.NetworkEvent:
    payload = event.WhichOneof("payload") or "unspecified"
    kind = NetworkEventKind("node" if payload == "change" else payload)
    fault = (
        convert(models.FaultEvent, event.fault, fault=active_fault(event.fault.fault)) if payload == "fault" else None
    )
    return convert(models.NetworkEvent, event, kind=kind, fault=fault)


def trace_events(response: pb.WatchEventsResponse) -> list[models.TraceEvent]:
    return [convert(models.TraceEvent, response.event)] if response.HasField("event") else []


def network_events(response: npb.WatchNetworkResponse) -> list[models.NetworkEvent]:
    return [network_event(event) for event in response.batch.events]


def network_info(response: npb.GetNetworkResponse) -> models.NetworkInfo:
    return convert(
        models.NetworkInfo,
        response.network,
        nodes=[convert(models.NodeStatus, node) for node in response.nodes],
        links=[convert(models.Link, link) for link in response.links],
        faults=[active_fault(fault) for fault in response.faults],
        settings=settings(response.settings),
    )


def arrivals(response: npb.GetRumorResponse) -> list[models.Arrival]:
    """Converts a page of arrivals. Absent values become None, because pandas would count a 0 in its statistics."""
    rumor, result = response.rumor, []
    for each in response.arrivals:
        has_latency = each.HasField("time") and rumor.HasField("publish_time")
        arrival = models.Arrival(
            node=each.node,
            sender=each.sender or None,
            time=each.time.ToNanoseconds() / 1e9 if each.HasField("time") else None,
            latency=(each.time.ToNanoseconds() - rumor.publish_time.ToNanoseconds()) / 1e9 if has_latency else None,
            hop_count=each.hop_count or (0 if each.HasField("time") and not each.sender else None),
            earliest_time=each.earliest_time.ToNanoseconds() / 1e9 if each.HasField("earliest_time") else None,
        )
        result.append(arrival)
    return result


def report(response: npb.GetReportResponse) -> models.Report:
    result = convert(models.RunResult, response.result)
    return convert(models.Report, response.report, result=result, digest=response.digest, json=response.json)


_DICT_CONVERTERS: dict[str, _Converter] = {"VersionVectorEntry": _last_ids, "Setting": settings}


@cache
def _plan_conversion(model: type, message_type: type[ProtoMessage]) -> list[tuple[str, bool, _Converter]]:
    """Returns the name of each field that both types have, whether it is optional, and the converter of its value."""
    fields, plan = message_type.DESCRIPTOR.fields_by_name, []
    for name, hint in get_type_hints(model).items():
        if name in fields:
            is_optional = NoneType in get_args(hint)
            plan.append((name, is_optional, _value_converter(get_args(hint)[0] if is_optional else hint, fields[name])))
    return plan


def _unchanged(value: Any) -> Any:
    return value


def _value_converter(hint: Any, field: Any) -> _Converter:
    if get_origin(hint) is dict:
        return _DICT_CONVERTERS.get(field.message_type.name, dict)
    if get_origin(hint) is list:
        convert_item = _value_converter(get_args(hint)[0], field)
        return lambda items: [convert_item(item) for item in items]
    if issubclass(hint, Enum):
        prefix = enum_prefix(field.enum_type)
        members = {
            value.number: hint.__members__.get(value.name.removeprefix(prefix)) for value in field.enum_type.values
        }
        return lambda number: members.get(number) or hint["UNSPECIFIED"]
    if field.message_type is None:
        return _unchanged
    if hint is datetime:
        return lambda timestamp: _to_datetime(timestamp.seconds, timestamp.nanos)
    if hint is float:
        return lambda duration: duration.ToNanoseconds() / 1e9
    return partial(convert, hint)


@lru_cache(maxsize=1)  # The messages of a batch have the same time.
def _to_datetime(seconds: int, nanos: int) -> datetime:
    return _UNIX_EPOCH + timedelta(0, seconds, nanos // 1000)


def check_sent(sent: object) -> None:
    """Raises TypeError unless the argument is a message that a node has returned."""
    if not isinstance(sent, models.SentMessage | models.Message):
        raise TypeError(f"invalid message {sent!r}: pass the result of send, or a message that a node returned")
