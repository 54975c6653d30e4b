"""Types of the pytest fixtures, waits in real time, and diagnostics for failed tests.

Example:
    def test_ring(peerster_network: StartNetwork) -> None:
        network = peerster_network("ring", nodes=5)
"""

import asyncio
import inspect
import os
import re
import traceback
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any, Protocol, TypedDict, Unpack
from urllib.parse import quote

from peerster import aio
from peerster._creation import NetworkKeywords, Topology
from peerster._credentials import Directory
from peerster._deadline import Deadline
from peerster._requests import Seconds, timeout_seconds
from peerster.enums import StrategyName
from peerster.errors import PeersterError
from peerster.sync._grpc import sleep
from peerster.sync.network import Network
from peerster.sync.node import Node
from peerster.v1.node_pb2 import GetNodeRequest
from peerster.v1alpha import network_pb2 as pb


class _CommonNodeKeywords(TypedDict, total=False):
    """The keyword-only arguments of ``Node.start`` that have the same type with and without asyncio."""

    strategy: StrategyName | os.PathLike[str] | None
    course: bool
    cluster: str | None
    cluster_key: str | Path | None
    membership: bool | None
    tags: Mapping[str, str] | None
    data: str | Path | None
    tls: Directory | None
    flags: Sequence[str]
    program_path: str | None


class _NodeKeywords(_CommonNodeKeywords, total=False):
    peers: str | Node | Sequence[str | Node]
    join: str | Node | Sequence[str | Node]


class _AioNodeKeywords(_CommonNodeKeywords, total=False):
    peers: str | aio.Node | Sequence[str | aio.Node]
    join: str | aio.Node | Sequence[str | aio.Node]


class StartNode(Protocol):
    """Type of the ``peerster_node`` fixture, which takes the arguments of ``Node.start``."""

    def __call__(self, name: str | None = None, **options: Unpack[_NodeKeywords]) -> Node: ...


class StartNetwork(Protocol):
    """Type of the ``peerster_network`` fixture, which takes the arguments of ``Network.start``."""

    def __call__(self, topology: Topology | None = None, **options: Unpack[NetworkKeywords]) -> Network: ...


class StartAioNode(Protocol):
    """Type of the ``peerster_aio_node`` fixture, which takes the arguments of ``aio.Node.start``."""

    async def __call__(self, name: str | None = None, **options: Unpack[_AioNodeKeywords]) -> aio.Node: ...


class StartAioNetwork(Protocol):
    """Type of the ``peerster_aio_network`` fixture, which takes the arguments of ``aio.Network.start``."""

    async def __call__(self, topology: Topology | None = None, **options: Unpack[NetworkKeywords]) -> aio.Network: ...


_POLL_INTERVAL_SECONDS = 0.01


def eventually[Result](condition: Callable[[], Result], timeout: Seconds = 10.0) -> Result:
    """Calls ``condition`` every 10 ms until it returns a true value, and returns that value.

    Polling does not advance an emulated network, so call ``await_converged`` or ``advance`` first.

    Args:
        condition: A function without arguments. Its exceptions end the wait.
        timeout: Maximum wait in real time, in seconds.

    Raises:
        AssertionError: The timeout has expired.

    Example:
        network.await_converged()
        eventually(lambda: "key" not in cache)
    """
    __tracebackhide__ = True
    deadline = Deadline(timeout_seconds(timeout))
    while not (result := condition()):
        _check_deadline(deadline, result)
        sleep(_POLL_INTERVAL_SECONDS)
    if inspect.iscoroutine(result):  # A coroutine is true, so the test would pass without a check.
        result.close()
        raise TypeError("the condition returned a coroutine: use aio_eventually")
    return result


async def aio_eventually(condition: Callable[[], object], timeout: Seconds = 10.0) -> Any:
    """Like ``eventually``, but lets other asyncio tasks run. ``condition`` may be a coroutine function."""
    __tracebackhide__ = True
    deadline = Deadline(timeout_seconds(timeout))
    while not (result := await value if inspect.isawaitable(value := condition()) else value):
        _check_deadline(deadline, result)
        await asyncio.sleep(_POLL_INTERVAL_SECONDS)
    return result


def _check_deadline(deadline: Deadline, result: object) -> None:
    __tracebackhide__ = True
    if deadline.remaining() == 0:
        raise AssertionError(
            f"the condition still returned {result!r} after {deadline.seconds:g} s. "
            "Polling does not advance an emulated network: call await_converged or advance first"
        )


_MAX_OUTPUT_LINES = 30
_MAX_ERROR_LENGTH = 4000
_FLUSH_TIMEOUT_SECONDS = 2.0

_ROUTINE_LINE = re.compile(r"(STATUS from|PEERS|MONGERING with|FLIPPED COIN sending|IN SYNC WITH|DSDV)\b")
"""Matches the lines that a node prints for every packet, even when idle. For networks, the server filters them."""


def describe_failure(
    target: Node | Network, trace_directory: Callable[[], Path] | None = None, error: BaseException | None = None
) -> list[tuple[str, str]]:
    """Collects diagnostics for a failed test.

    Args:
        target: A node or a network that the test used.
        trace_directory: A function that returns an existing directory. If it is set, a network's trace is written there
            as a text file and as a Lamport diagram, and the report contains both paths.
        error: The exception that failed the test. The diagram ends with its text.

    Returns:
        Report sections as (heading, text) pairs: the recent output of a node, or a network's timeline of faults,
        member changes and messages. If the target is unreachable, a section describes the error.
    """
    try:
        if isinstance(target, Network):
            return _network_sections(target, trace_directory, error)
        # A node writes its output after it has responded to a call, but before it handles the next call.
        with suppress(PeersterError):
            target._call(target.rpc.GetNode, GetNodeRequest(), _FLUSH_TIMEOUT_SECONDS)
        return _process_sections(target, f"node {target.name}")
    except PeersterError as cause:
        unavailable = (f"peerster {target.address}", f"no further diagnostics are available: {cause}")
        return [*_process_sections(target, target.address), unavailable]


def _process_sections(target: Node | Network, name: str) -> list[tuple[str, str]]:
    output = [] if target.process is None else target.process.output
    lines = [line for line in output if not _ROUTINE_LINE.match(line)][-_MAX_OUTPUT_LINES:]
    return [(f"peerster {name}, recent output", "\n".join(lines))] if lines else []


def _network_sections(
    network: Network, trace_directory: Callable[[], Path] | None, error: BaseException | None
) -> list[tuple[str, str]]:
    report = network._call(network.rpc.GetFailureReport, pb.GetFailureReportRequest(network=network.name))
    title = f"peerster network {network.name} (seed {network.seed})"
    files = [] if trace_directory is None else _write_trace(network, trace_directory, _format_error(error))
    return [*_process_sections(network, network.address), (title, "\n".join([report.text, *files]))]


def _format_error(error: BaseException | None) -> str:
    text = "" if error is None else "".join(traceback.format_exception_only(type(error), error))
    return text[:_MAX_ERROR_LENGTH].encode(errors="backslashreplace").decode()  # Protobuf rejects lone surrogates.


def _write_trace(network: Network, trace_directory: Callable[[], Path], test_error: str) -> list[str]:
    """Returns a line for each file, with its path or the reason why it is missing."""
    lines = []
    for label, suffix, form in (
        ("trace", "txt", pb.FAILURE_REPORT_FORMAT_TRACE),
        ("diagram", "svg", pb.FAILURE_REPORT_FORMAT_DIAGRAM),
    ):
        try:
            request = pb.GetFailureReportRequest(network=network.name, format=form, test_error=test_error)
            path = trace_directory() / f"{quote(network.name, safe='')}-seed-{network.seed}.{suffix}"
            path.write_text(network._call(network.rpc.GetFailureReport, request).text, encoding="utf-8")
            lines.append(f"{label}: {path}")
        except (OSError, PeersterError) as error:
            lines.append(f"cannot write the {label}: {error}")
    return lines
