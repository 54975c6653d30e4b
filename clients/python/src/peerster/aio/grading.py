"""Grades a gossip program by running a scenario on a network of its nodes."""

import asyncio  # asyncio only
import traceback
from collections import Counter
from collections.abc import AsyncIterable, Callable, Iterable
from typing import Unpack

from peerster._creation import NetworkOptions
from peerster._requests import collection
from peerster.aio.network import Network
from peerster.aio.node import Node
from peerster.enums import MessageKind, NodeState, Outcome
from peerster.errors import PeersterError
from peerster.models import RunResult

Scenario = Callable[[Network], AsyncIterable[str]]
"""A function that exercises a network and produces a description of each failure that it finds."""

_DEFAULT_TIMEOUT_SECONDS = 60.0
"""Default timeout of foreground reads from watches, as in the pytest fixtures."""
_MAX_FAILURE_LENGTH, _MAX_TOTAL_LENGTH = 10_000, 500_000
"""Maximum characters of one failure and of all failures. A submission could otherwise exceed the request size."""
_INTERRUPTIONS = (
    KeyboardInterrupt,
    GeneratorExit,
    asyncio.CancelledError,  # asyncio only
)


async def grade(scenario: Scenario, **options: Unpack[NetworkOptions]) -> RunResult:
    """Starts a network, runs a scenario on it, and returns the outcome.

    The network has the same defaults as in a test, so a test with the same options and seed replays the run.

    The outcome combines the scenario's failures with the protocol violations in the nodes' traffic. A program that
    fails to build or start counts as a failure. As in a test, so does an exception from the scenario or from an
    application, including a failed assertion and ``sys.exit``. Applications run in the grader's process, so an endless
    loop or ``os._exit`` also stops the grader.

    Args:
        scenario: A function that takes the network and produces a description of each failure that it finds.
        **options: Arguments for ``Network.start``.

    Raises:
        PeersterError: A call in the scenario failed, and ``is_node_failure`` is false. This includes a call by
            an application's method that the scenario calls directly, so call such methods with ``app.call_later``.
        ValueError: The client has refused the value of an argument in the scenario, for example a negative duration.
        TypeError: The client has refused the type of an argument, or the scenario produces no iterable of failures.

    Example:
        async def scenario(network):
            texts = await send_from_all(network)
            await network.await_converged()
            for failure in await check_delivery(network, texts):
                yield failure

        result = await grade(scenario, topology="ring", nodes=10, external="students/ann")
        sys.exit(result.exit_code)
    """
    try:
        async with await Network.start(**options) as network:
            network._default_timeout = _DEFAULT_TIMEOUT_SECONDS
            failures = await _collect_failures(scenario, network)
            return await network.result(*(_to_reason(failure, len(failures)) for failure in failures))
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

    A node that is down because its program exited by itself also fails the check.

    Args:
        network: The network to check.
        texts: Payloads of the expected rumors, for example the result of ``send_from_all``.

    Returns:
        A description of each discrepancy. The list is empty if the check passes.
    """
    expected = Counter(collection("texts", texts))
    failures = [status.failure for status in await network.node_statuses() if status.failure]
    for node in await _running_nodes(network):
        messages = await node.messages(kind=MessageKind.RUMOR)
        actual = Counter(message.text for message in messages if message.kind is MessageKind.RUMOR)
        for problem, rumors in ("is missing rumors", expected - actual), ("has extra rumors", actual - expected):
            if rumors:
                failures.append(f"{node.name} {problem}: {', '.join(sorted(rumors.elements()))}")
    return failures


async def _running_nodes(network: Network) -> list[Node]:
    return [network[status.name] for status in await network.node_statuses() if status.state is NodeState.UP]


def _to_reason(failure: object, count: int) -> str:
    if not isinstance(failure, str):
        raise TypeError(f"the scenario produced {failure!r}: it must yield a string for each failure that it finds")
    length = min(_MAX_FAILURE_LENGTH, _MAX_TOTAL_LENGTH // count + 1)
    return failure[:length].encode(errors="backslashreplace").decode()  # Protobuf rejects lone surrogates.


async def _collect_failures(scenario: Scenario, network: Network) -> list[str]:
    failures: list[str] = []
    try:
        produced: object = scenario(network)
        if isinstance(produced, AsyncIterable) and not isinstance(produced, str):
            async for failure in produced:
                failures.append(failure)
            return failures
    except PeersterError as error:
        if not error.is_node_failure:
            raise
        failures.append(error.message)
    except _INTERRUPTIONS:
        raise
    except BaseException as error:
        *_, (frame, line) = traceback.walk_tb(error.__traceback__)
        if isinstance(error, TypeError | ValueError) and frame.f_globals.get("__name__", "").startswith("peerster."):
            raise  # The client has refused an argument, as the server does with INVALID_REQUEST.
        text = "".join(traceback.format_exception_only(error)).strip()
        failures.append(f"the scenario failed at {frame.f_code.co_filename}:{line}: {text}")
    else:  # This is a mistake in the grader, so it must not fail the submission.
        raise TypeError(f"the scenario returned {produced!r}: it must yield a string for each failure that it finds")
    return failures
