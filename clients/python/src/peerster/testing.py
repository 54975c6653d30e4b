"""Type aliases for the pytest fixtures, and diagnostics for failed tests.

Example:
    def test_ring(peerster_network: StartNetwork) -> None:
        network = peerster_network("ring", nodes=5)
"""

from __future__ import annotations

import re
from collections.abc import Awaitable, Callable

from peerster import aio
from peerster.errors import PeersterError
from peerster.sync.network import Network
from peerster.sync.node import Node

StartNode = Callable[..., Node]
"""Type of the ``peerster_node`` fixture."""
StartNetwork = Callable[..., Network]
"""Type of the ``peerster_network`` fixture."""
StartAioNode = Callable[..., Awaitable[aio.Node]]
"""Type of the ``peerster_aio_node`` fixture."""
StartAioNetwork = Callable[..., Awaitable[aio.Network]]
"""Type of the ``peerster_aio_network`` fixture."""

MAX_REPORT_LINES = 30
"""Maximum number of output lines per node in a failure report."""

_MAX_REPORT_NODES = 20

_ROUTINE_LINE = re.compile(r"(STATUS from|PEERS|MONGERING with|FLIPPED COIN sending|IN SYNC WITH|DSDV)\b")
"""Matches the lines that a node prints for every packet, even when idle. For networks, the server filters them."""


def describe_failure(target: Node | Network) -> list[tuple[str, str]]:
    """Collects diagnostics for a failed test.

    Args:
        target: A node or a network that the test used.

    Returns:
        Report sections as (heading, text) pairs: the recent output of each node and, for a network that has not
        converged, the missing rumors. If the target is unreachable, a section describes the error.
    """
    try:
        return (
            _network_sections(target)
            if isinstance(target, Network)
            else _process_sections(target, f"node {target.name}")
        )
    except PeersterError as error:
        unavailable = (f"peerster {target.address}", f"no further diagnostics are available: {error}")
        return [*_process_sections(target, target.address), unavailable]


def _process_sections(target: Node | Network, name: str) -> list[tuple[str, str]]:
    output = [] if target.process is None else target.process.output
    lines = [line for line in output if not _ROUTINE_LINE.match(line)][-MAX_REPORT_LINES:]
    return [(f"peerster {name}, recent output", "\n".join(lines))] if lines else []


def _network_sections(network: Network) -> list[tuple[str, str]]:
    info = network.info()
    title = f"peerster network {network.name} (seed {info.seed})"
    sections = _process_sections(network, network.address)
    shown = info.nodes[:_MAX_REPORT_NODES]
    for node in shown:
        if output := _node_output(network, node.name):
            sections.append((f"{title}, recent output of {node.name}", output))
    if (omitted := info.node_count - len(shown)) > 0:
        sections.append((f"{title}, recent output", f"omitted the output of {omitted} more nodes"))
    explanation = network.explain()
    if not explanation.converged:
        sections.append((f"{title}, missing rumors", explanation.description))
    elif explanation.deliveries:
        sections.append((f"{title}, undelivered private messages and downloads", explanation.description))
    return sections


def _node_output(network: Network, name: str) -> str:
    try:
        return "\n".join(network.output(name, MAX_REPORT_LINES, notable=True))
    except PeersterError as error:
        return error.message
