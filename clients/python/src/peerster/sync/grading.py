# Generated from peerster.aio by scripts/generate/unasync.py. DO NOT EDIT.
"""Grades a gossip program by running a scenario on a network of its nodes."""

from __future__ import annotations

from collections.abc import Iterable, Callable
from typing import TYPE_CHECKING

from peerster._creation import NetworkOptions
from peerster.sync.network import Network
from peerster.enums import Outcome
from peerster.errors import PeersterError
from peerster.models import RunResult

if TYPE_CHECKING:
    from typing_extensions import Unpack

Scenario = Callable[[Network], Iterable[str]]
"""A function that exercises a network and produces a description of each failure that it finds."""


def grade(scenario: Scenario, **options: Unpack[NetworkOptions]) -> RunResult:
    """Starts a network, runs a scenario on it, and returns the outcome.

    The outcome combines the scenario's failures with the protocol violations in the nodes' traffic. A program that
    fails to build or start, and any error for which ``PeersterError.is_node_failure`` is true, count as failures.

    Args:
        scenario: A function that takes the network and produces a description of each failure that it finds.
        **options: Arguments for ``Network.start``.

    Raises:
        PeersterError: A call failed for a reason that is not attributable to the nodes.

    Example:
        def scenario(network):
            texts = network.send_from_all()
            network.await_converged()
            for failure in network.check_delivery(texts):
                yield failure

        result = grade(scenario, topology="ring", nodes=10, external="students/ann")
        sys.exit(result.exit_code)
    """
    try:
        with Network.start(**options) as network:
            return network.result(*_collect_failures(scenario, network))
    except PeersterError as error:
        if error.reason != "PROGRAM_FAILED":
            raise
        # The submission may be correct if the server could not identify its node or the machine was overloaded.
        return RunResult(Outcome.INVALID if "unclear" in error.metadata else Outcome.FAIL, [error.message])


def _collect_failures(scenario: Scenario, network: Network) -> list[str]:
    failures: list[str] = []
    try:
        for failure in scenario(network):
            failures.append(failure)
    except PeersterError as error:
        if not error.is_node_failure:
            raise
        failures.append(error.message)
    return failures
