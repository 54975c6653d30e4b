"""Lifetimes of the nodes and networks that the fixtures start.

A new resource belongs to the fixture that is being set up, or else to the current Hypothesis example, or else to the
current test. The resource stops when its owner ends.
"""

from __future__ import annotations

import sys
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from typing import TYPE_CHECKING

import pytest

if TYPE_CHECKING:
    from peerster import Network, Node


class Owner:
    """The resources of one test, fixture or Hypothesis example.

    Attributes:
        is_shared: Whether the owner is a fixture that outlives a test.
        network_seeds: The seed of each network, in the order of creation.
        seeds: The seeds in use that ``--peerster-seed`` would override.
        saved_sections: Diagnostics of resources that stopped before pytest created the report.
    """

    def __init__(self, *, is_shared: bool = False) -> None:
        self.is_shared = is_shared
        self.network_seeds: list[int] = []
        self.resources: list[Node | Network] = []
        self.seeds: set[int] = set()
        self.saved_sections: list[tuple[str, str]] = []
        self._has_ended = False

    def add(self, resource: Node | Network) -> None:
        self.resources.append(resource)
        if self._has_ended:  # Another thread was still starting the resource.
            self.end()

    def describe(self) -> list[tuple[str, str]]:
        from peerster.testing import describe_failure

        # A loop can close thousands of networks. Only the last closed resource can be relevant to the failure.
        shown = [each for each in self.resources if not each._closed or each is self.resources[-1]]
        return [*self.saved_sections, *(section for each in shown for section in describe_failure(each))]

    def end(self) -> None:
        self._has_ended = True
        resources, self.resources = self.resources, []
        with ExitStack() as stack:
            for resource in resources:
                stack.callback(resource.close)


class Owners:
    """The owners that are alive in this process."""

    item: pytest.Item
    """The current test."""

    def __init__(self) -> None:
        self._test = Owner()
        self._fixtures: dict[pytest.FixtureRequest, Owner] = {}
        self._in_setup: list[Owner] = []

    def begin_test(self, item: pytest.Item) -> None:
        self.item, self._test = item, Owner()

    def end_test(self) -> None:
        self._test.end()
        self._test.saved_sections.clear()

    @contextmanager
    def fixture_setup(self, request: pytest.FixtureRequest) -> Iterator[None]:
        owner = self._fixtures[request] = Owner(is_shared=request.scope != "function")
        if not owner.is_shared:
            owner.seeds = self._test.seeds  # The report of a failed teardown needs the seeds of ended fixtures.
        # Finalizers run in reverse order, so the fixture's own teardown can still use the resources.
        request.addfinalizer(lambda: self._fixtures.pop(request).end())
        self._in_setup.append(owner)
        try:
            yield
        finally:
            self._in_setup.pop()

    def current(self) -> Owner:
        """Returns the owner for a resource that is about to start."""
        if self._in_setup:
            return self._in_setup[-1]
        return self._example_owner() or self._test

    def of_test(self, item: pytest.Item) -> list[Owner]:
        """Returns the owners whose resources the current test can use."""
        names = getattr(item, "fixturenames", ())
        fixtures = [
            owner for request, owner in self._fixtures.items() if request.fixturename in names or request.node is item
        ]
        return [*fixtures, self._test]

    def _example_owner(self) -> Owner | None:
        hypothesis = sys.modules.get("hypothesis.control")
        if hypothesis is None or not hypothesis.currently_in_test_context():
            return None
        example, test = Owner(), self._test
        example.seeds, example.network_seeds = test.seeds, test.network_seeds
        is_reported = hypothesis.current_build_context().is_final  # False during generation and shrinking.

        def end_example() -> None:
            if is_reported and sys.exc_info()[1] is not None:
                test.saved_sections += example.describe()
            example.end()

        hypothesis.cleanup(end_example)
        return example
