"""Tests that the type annotations reject misspellings and match the functions that they describe."""

from collections.abc import Callable
from inspect import Parameter, signature
from pathlib import Path
from typing import Any, get_args, get_type_hints

import pytest

from peerster import (
    Engine,
    EngineName,
    ExternalProgram,
    Network,
    Node,
    PeersterError,
    ProgramInterface,
    ProgramInterfaceName,
    aio,
)
from peerster._creation import CreationKeywords, build_create_request
from peerster.testing import StartAioNetwork, StartAioNode, StartNetwork, StartNode, _AioNodeKeywords, _NodeKeywords

# The next three functions never run. mypy checks them, and fails if a line with an ignore comment has no such error.


def misspell_fixture_arguments(network: StartNetwork, node: StartNode) -> None:
    network("ring", nodes=3, engine="local", strategy="mongering")
    network(topology="ring", engine=Engine.LOCAL)
    network("ring", node=3)  # type: ignore[call-arg]
    network(nodes="3")  # type: ignore[arg-type]
    network(engine="emulator")  # type: ignore[arg-type]
    network(strategy="monger")  # type: ignore[arg-type]
    network(external=ExternalProgram(interface="stdin"))  # type: ignore[arg-type]
    node("bob", peers=[node("alice")], strategy=Path("flood.ts"))
    node("bob", peer="127.0.0.1:5000")  # type: ignore[call-arg]
    node(strategy="trees")  # type: ignore[arg-type]
    Network.start(engine="emulator")  # type: ignore[arg-type]
    Network.open("127.0.0.1:10100", "board", strategy="trees")  # type: ignore[arg-type]


async def misspell_aio_fixture_arguments(network: StartAioNetwork, node: StartAioNode) -> None:
    await network("ring", nodes=3, engine="local")
    await network("ring", node=3)  # type: ignore[call-arg]
    await network(engine="emulator")  # type: ignore[arg-type]
    await node("bob", join=await node("alice"))
    await node("bob", peer="127.0.0.1:5000")  # type: ignore[call-arg]


def misspell_reason(error: PeersterError) -> list[bool]:
    return [
        error.reason == "TIMED_OUT",
        error.reason == "TIMEOUT",  # type: ignore[comparison-overlap]
    ]


@pytest.mark.parametrize(
    ("keywords", "start"),
    [
        (CreationKeywords, build_create_request),
        (_NodeKeywords, Node.start),
        (_AioNodeKeywords, aio.Node.start),
    ],
)
def test_fixture_types_match_the_arguments_of_start(keywords: type, start: Callable[..., Any]) -> None:
    hints = get_type_hints(start)
    parameters = signature(start).parameters
    names = [name for name, parameter in parameters.items() if parameter.kind is Parameter.KEYWORD_ONLY]
    assert get_type_hints(keywords) == {name: hints[name] for name in names}


def test_string_forms_match_the_enums() -> None:
    assert {"unspecified", *get_args(EngineName)} == {engine.value for engine in Engine}
    assert {"unspecified", *get_args(ProgramInterfaceName)} == {interface.value for interface in ProgramInterface}
