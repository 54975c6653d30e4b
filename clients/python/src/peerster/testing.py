"""What a failing test wants to know of what it started."""

from __future__ import annotations

import re
from collections.abc import Awaitable, Callable

from peerster import aio
from peerster.errors import PeersterError
from peerster.sync.network import Network
from peerster.sync.node import Node

StartNode = Callable[..., Node]
StartNetwork = Callable[..., Network]
StartAioNode = Callable[..., Awaitable[aio.Node]]
StartAioNetwork = Callable[..., Awaitable[aio.Network]]

KEPT_LINES = 30
"""Lines that are shown of each node."""

_NODES = 20

_QUIET_LINE = re.compile(r"(STATUS from|PEERS|MONGERING with|FLIPPED COIN sending|IN SYNC WITH|DSDV)\b")
"""What a node prints of every packet, also while nothing happens. Networks leave these lines out by themselves."""


def findings(one: Node | Network) -> list[tuple[str, str]]:
    """Headings and texts: the last lines of each node, and for a network why it has not converged, and its seed."""
    try:
        return _of_network(one) if isinstance(one, Network) else _of_program(one, f"node {one.info().name}")
    except PeersterError as error:
        return [*_of_program(one, one.address), (f"peerster {one.address}", f"nothing more can be told: {error}")]


def _of_program(one: Node | Network, name: str) -> list[tuple[str, str]]:
    printed = [] if one.process is None else one.process.lines
    lines = [line for line in printed if not _QUIET_LINE.match(line)][-KEPT_LINES:]
    return [(f"peerster {name}, last lines", "\n".join(lines))] if lines else []


def _of_network(network: Network) -> list[tuple[str, str]]:
    told = network.describe()
    title = f"peerster network {network.name} of seed {told.network.seed}"
    shown = told.nodes[:_NODES]
    printed = [(f"{title}, last lines of {each.name}", _lines_of(network, each.name)) for each in shown]
    lines = [(heading, text) for heading, text in printed if text]
    left_out = told.network.node_count - len(shown)
    more = [(f"{title}, last lines", f"those of {left_out} more nodes are left out")] if left_out > 0 else []
    explanation = network.explain()
    missing = [] if explanation.converged else [(f"{title}, what is missing", explanation.description)]
    return [*_of_program(network, network.address), *lines, *more, *missing]


def _lines_of(network: Network, name: str) -> str:
    try:
        return "\n".join(network.lines(name, KEPT_LINES, notable=True))
    except PeersterError as error:
        return error.message
