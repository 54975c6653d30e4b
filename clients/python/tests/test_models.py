"""Checks that the hand-written result types and enums stay in sync with the protobuf definitions."""

from dataclasses import fields, is_dataclass
from enum import Enum
from typing import Any

import pytest

from peerster import MessageKind, enums, models
from peerster._requests import enum_prefix
from peerster._responses import convert
from peerster.v1 import node_pb2 as pb
from peerster.v1alpha import network_pb2 as npb

PROTO_NAMES = {
    "ActiveFault": "Fault",
    "Arrival": "RumorArrival",
    "Engine": "NetworkEngine",
    "Explanation": "ExplainResponse",
    "File": "NodeFile",
    "Link": "NetworkLink",
    "Message": "NodeMessage",
    "NetworkInfo": "Network",
    "NodeInfo": "Node",
    "NodeStatus": "NetworkNode",
    "Report": "NetworkReport",
    "SentBatch": "BatchSendMessagesResponse",
    "SentMessage": "SendMessageResponse",
    "Storage": "NodeStorage",
}
ADDED_FIELDS = {
    "Arrival": {"latency"},
    "NetworkEvent": {"kind"},
    "NetworkInfo": {"nodes", "links", "faults", "settings"},
    "Report": {"result", "digest", "json"},
}
MODELS = [value for value in vars(models).values() if is_dataclass(value) and value is not models.ActiveFault]
ENUMS = [value for value in vars(enums).values() if hasattr(value, "UNSPECIFIED") and value is not enums.FaultKind]


def descriptor_of(python_type: type) -> Any:
    name = PROTO_NAMES.get(python_type.__name__, python_type.__name__)
    return (getattr(pb, name, None) or getattr(npb, name)).DESCRIPTOR


@pytest.mark.parametrize("model", MODELS)
def test_model_has_the_fields_of_its_message(model: type) -> None:
    expected = set(descriptor_of(model).fields_by_name) | ADDED_FIELDS.get(model.__name__, set())
    assert {field.name for field in fields(model)} == expected


@pytest.mark.parametrize("enum", ENUMS)
def test_enum_has_the_values_of_its_protobuf_enum(enum: type[Enum]) -> None:
    descriptor = descriptor_of(enum)
    assert {enum_prefix(descriptor) + name for name in enum.__members__} == set(descriptor.values_by_name)


def test_fault_kind_has_every_kind_of_fault() -> None:
    kinds = {field.name for field in npb.Fault.DESCRIPTOR.oneofs_by_name["kind"].fields}
    assert {kind.value for kind in enums.FaultKind} == {"unspecified", *kinds}


def test_unknown_enum_value_converts_to_unspecified() -> None:
    message = pb.NodeMessage(kind=pb.MessageKind.ValueType(99))
    assert convert(models.Message, message).kind is MessageKind.UNSPECIFIED
