"""Grades a gossip program by running a scenario on a network of its nodes."""

from __future__ import annotations

from collections import Counter
from collections.abc import AsyncIterable, Callable, Iterable
from typing import TYPE_CHECKING

from peerster._creation import NetworkOptions
from peerster.aio.network import Network
from peerster.aio.node import Node
from peerster.enums import MessageKind, NodeState, Outcome
from peerster.errors import PeersterError
from peerster.models import RunResult

if TYPE_CHECKING:
    from typing_extensions import Unpack

Scenario = Callable[[Network], AsyncIterable[str]]
"""A function that exercises a network and produces a description of each failure that it finds."""


async def grade(scenario: Scenario, **options: Unpack[NetworkOptions]) -> RunResult:
    """Starts a network, runs a scenario on it, and returns the outcome.

    The outcome combines the scenario's failures with the protocol violations in the nodes' traffic. A program that
    fails to build or start, and any error for which ``PeersterError.is_node_failure`` is true, count as failures.

    Args:
        scenario: A function that takes the network and produces a description of each failure that it finds.
        **options: Arguments for ``Network.start``. ``delay`` defaults to 0.

    Raises:
        PeersterError: A call failed for a reason that is not attributable to the nodes.

    Example:
        async def scenario(network):
            texts = await send_from_all(network)
            await network.await_converged()
            for failure in await check_delivery(network, texts):
                yield failure

        result = await grade(scenario, topology="ring", nodes=10, external="students/ann")
        sys.exit(result.exit_code)
    """
    if options.get("file") is None and options.get("delay") is None:
        options["delay"] = 0
    try:
        async with await Network.start(**options) as network:
            return await network.result(*await _collect_failures(scenario, network))
    except PeersterError as error:
        if error.reason != "PROGRAM_FAILED":
            raise
        # The submission may be correct if the server could not identify its node or the machine was overloaded.
        return RunResult(Outcome.INVALID if "unclear" in error.metadata else Outcome.FAIL, [error.message])


async def send_from_all(network: Network) -> list[str]:
    """Publishes the rumor ``"from NAME"`` on every running node of a network and returns the texts."""
    texts = []
    for node in await _running_nodes(network):
        texts.append(f"from {node.name}")
        await node.send(texts[-1])
    return texts


async def check_delivery(network: Network, texts: Iterable[str]) -> list[str]:
    """Checks that every running node has each expected rumor exactly once and has no other rumors.

    Args:
        network: The network to check.
        texts: Payloads of the expected rumors, for example the result of ``send_from_all``.

    Returns:
        A description of each discrepancy. The list is empty if the check passes.
    """
    expected, failures = Counter(texts), []
    for node in await _running_nodes(network):
        messages = await node.messages(kind=MessageKind.RUMOR)
        actual = Counter(message.text for message in messages if message.gap is None)
        for problem, rumors in ("is missing rumors", expected - actual), ("has extra rumors", actual - expected):
            if rumors:
                failures.append(f"{node.name} {problem}: {', '.join(sorted(rumors.elements()))}")
    return failures


async def _running_nodes(network: Network) -> list[Node]:
    return [network[status.name] for status in await network.node_statuses() if status.state is NodeState.UP]


async def _collect_failures(scenario: Scenario, network: Network) -> list[str]:
    failures: list[str] = []
    try:
        async for failure in scenario(network):
            failures.append(failure)
    except PeersterError as error:
        if not error.is_node_failure:
            raise
        failures.append(error.message)
    return failures
