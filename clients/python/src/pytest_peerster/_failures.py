"""Finds the nodes that have exited unexpectedly or have violated the protocol, so that their test fails."""

from collections import Counter
from collections.abc import Iterable
from typing import NamedTuple

from peerster import Network, Node, PeersterError
from peerster.v1alpha import network_pb2 as pb

_TIMEOUT_SECONDS = 5.0
_ALL_NODES = "*"
_EXIT_ADVICE = "If the test expects an exit, call expect_exit() on that node."


class NodeFailure(NamedTuple):
    """An unexpected exit or a protocol violation."""

    node: str
    description: str
    is_exit: bool = True


class FailureCheck:
    """Reports each failure of a node or network once, so that a shared network fails only one test."""

    def __init__(self, resource: Node | Network) -> None:
        self._resource: Node | Network | None = resource
        self._expected_exits = (resource if isinstance(resource, Node) else resource._node_template)._expected_exits
        self._seen: Counter[NodeFailure] = Counter()
        self._pending: list[NodeFailure] = []

    def before_close(self) -> None:
        """Collects the failures of a network for the last time. The process of a node keeps its exits after it stops."""
        if isinstance(self._resource, Network):
            self._collect()
            self._resource = None

    def take(self) -> list[NodeFailure]:
        """Returns the failures since the previous call, except the exits that the test expects."""
        self._collect()
        failures, self._pending = self._list_unexpected(), []
        return failures

    def list_expectations(self) -> set[Expectation]:
        """Returns the calls of ``expect_exit`` that are in effect."""
        return {(self, node) for node in self._expected_exits}

    def end_expectations(self, lasting: set[Expectation]) -> None:
        """Ends the calls of ``expect_exit`` other than ``lasting``. They still excuse the exits so far."""
        if ended := {node for _, node in self.list_expectations() - lasting}:
            self._collect()
            self._pending = self._list_unexpected()
            self._expected_exits -= ended

    def _list_unexpected(self) -> list[NodeFailure]:
        return [each for each in self._pending if not (each.is_exit and self._expected_exits & {each.node, _ALL_NODES})]

    def _collect(self) -> None:
        resource = self._resource
        if isinstance(resource, Node) and resource.process is not None:
            self._pending += [NodeFailure(resource.name, text) for text in resource.process._take_unexpected_exits()]
        elif isinstance(resource, Network):
            # Two crashes at the same virtual time can have the same description, so the occurrences are counted.
            listed = Counter(_list_failures(resource))
            self._pending += (listed - self._seen).elements()
            self._seen |= listed


Expectation = tuple[FailureCheck, str]
"""A call of ``expect_exit``, as the check of a resource and the name of a node."""


def _list_failures(network: Network) -> list[NodeFailure]:
    failures: list[NodeFailure] = []
    request = pb.ListNodeFailuresRequest(network=network.name)
    try:
        while True:
            page = network._call(network.rpc.ListNodeFailures, request, _TIMEOUT_SECONDS)
            for each in page.failures:
                failures.append(NodeFailure(each.node, each.description, each.kind == pb.NODE_FAILURE_KIND_EXIT))
            if not page.next_page_token:
                break
            request.page_token = page.next_page_token
    except PeersterError as error:
        if error.reason != "UNKNOWN_NETWORK":
            description = f'cannot get the node failures of {network.name} from its server (node "*"): {error}'
            failures.append(NodeFailure(_ALL_NODES, description))
    return failures


def describe_failures(checks: Iterable[FailureCheck]) -> str:
    """Takes the new failures from the checks. Returns the text that fails a test, or an empty string."""
    failures = [failure for check in checks for failure in check.take()]
    advice = [_EXIT_ADVICE] if any(each.is_exit for each in failures) else []
    return "\n".join([*(each.description for each in failures), *advice])
