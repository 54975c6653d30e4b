"""Lifetimes of the nodes and networks that the fixtures start.

A new resource belongs to the fixture that is being set up, or else to the current Hypothesis example, or else to the
current test. The resource stops when its owner ends.
"""

import re
import sys
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from functools import cache, partial
from pathlib import Path
from typing import TYPE_CHECKING

import pytest

from pytest_peerster._digests import MAX_DIGESTS, Digest

if TYPE_CHECKING:
    from peerster import Network, Node
    from pytest_peerster._failures import Expectation, FailureCheck


class Owner:
    """The resources of one test, fixture or Hypothesis example.

    Attributes:
        is_shared: Whether the owner is a fixture that outlives a test.
        is_reported: False for the examples that Hypothesis runs while it searches and shrinks.
        digests: The digests of the first networks, in the order of creation. The examples of Hypothesis are not
            checked, because a replay runs other examples.
        checks: One check for each resource, including the closed resources.
        network_seeds: The seed of each network, in the order of creation.
        seeds: The seeds in use that ``--peerster-seed`` would override.
        described: The resources whose diagnostics have already been saved.
        saved_sections: Diagnostics of resources that stopped before pytest created the report.
        has_examples: Whether Hypothesis has run examples that started resources.
        expectations: The calls of ``expect_exit`` on shared resources that the fixture's setup has made.
        example_failures: The failures of the first example that Hypothesis has abandoned.
    """

    def __init__(self, *, is_shared: bool = False, is_reported: bool = True) -> None:
        self.is_shared, self.is_reported = is_shared, is_reported
        self.digests: list[Digest] = []
        self.checks: list[FailureCheck] = []
        self.network_seeds: list[int] = []
        self.resources: list[Node | Network] = []
        self.described: list[Node | Network] = []
        self.seeds: set[int] = set()
        self.saved_sections: list[tuple[str, str]] = []
        self.has_examples = False
        self.expectations: set[Expectation] = set()
        self.example_failures = ""
        self._has_ended = False

    def add(self, resource: Node | Network) -> None:
        self.resources.append(resource)
        if self._has_ended:  # Another thread was still starting the resource.
            self.end()

    def describe(
        self, trace_directory: Callable[[], Path] | None, error: BaseException | None
    ) -> list[tuple[str, str]]:
        from peerster.testing import describe_failure

        # A loop can close thousands of networks. Only the last closed resource can be relevant to the failure.
        shown = [each for each in self.resources if not each._closed or each is self.resources[-1]]
        shown = [each for each in shown if each not in self.described]
        sections = [section for each in shown for section in describe_failure(each, trace_directory, error)]
        return [*self.saved_sections, *sections]

    def take_failures(self) -> str:
        """Describes the unexpected exits and protocol violations since the previous call, if there are any."""
        carried, self.example_failures = self.example_failures, ""
        if not self.checks:
            return carried
        from pytest_peerster._failures import describe_failures

        return "\n".join(filter(None, [carried, describe_failures(self.checks)]))

    def end(self) -> str:
        """Stops the resources. Returns the result of ``take_failures`` for the rest of their lives."""
        self._has_ended = True
        resources, self.resources = self.resources, []
        with ExitStack() as stack:
            for resource in resources:
                resource._before_close = None
                if resource.process is not None and resource.process._monitor.node_name:
                    resource.process._monitor.is_stop_requested = True  # Skips the handover, which no test can observe.
                stack.callback(resource.close)
            for check in self.checks:
                check.before_close()
        failures, self.checks = self.take_failures(), []
        return failures


def fail_if_any(failures: str) -> None:
    """Fails the current test with a result of ``Owner.take_failures``, unless the result is empty."""
    if failures:
        pytest.fail(failures, pytrace=False)


class Owners:
    """The owners that are alive in this process."""

    item: pytest.Item
    """The current test."""

    def __init__(self) -> None:
        self._test = Owner()
        self._fixtures: dict[pytest.FixtureRequest, Owner] = {}
        self._in_setup: list[Owner] = []
        self.directories: pytest.TempPathFactory | None = None

    def begin_test(self, item: pytest.Item) -> None:
        self.item, self._test = item, Owner()

    def end_test(self) -> str:
        """Ends the test's calls of ``expect_exit`` on shared resources. Returns the result of ``Owner.end``."""
        self._test.saved_sections.clear()
        lasting = {each for owner in self._fixtures.values() for each in owner.expectations}
        for check in self._shared_checks():
            check.end_expectations(lasting)
        return self._test.end()

    def take_failures(self, item: pytest.Item) -> str:
        """Returns the results of ``Owner.take_failures`` for all resources that the current test can use."""
        return "\n".join(filter(None, [owner.take_failures() for owner in self.of_test(item)]))

    @contextmanager
    def fixture_setup(self, request: pytest.FixtureRequest) -> Iterator[None]:
        owner = self._fixtures[request] = Owner(is_shared=request.scope != "function")
        if not owner.is_shared:
            owner.seeds = self._test.seeds  # The report of a failed teardown needs the seeds of ended fixtures.
        # Finalizers run in reverse order, so the fixture's own teardown can still use the resources.
        request.addfinalizer(lambda: fail_if_any(self._fixtures.pop(request).end()))
        self._in_setup.append(owner)
        earlier = self._list_expectations()
        try:
            yield
        finally:
            self._in_setup.pop()
            owner.expectations = self._list_expectations() - earlier

    def _shared_checks(self) -> list[FailureCheck]:
        return [check for owner in self._fixtures.values() if owner.is_shared for check in owner.checks]

    def _list_expectations(self) -> set[Expectation]:
        return {each for check in self._shared_checks() for each in check.list_expectations()}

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

    def digests(self, item: pytest.Item) -> list[Digest]:
        """Returns the digests that belong in the replay command of the current test."""
        return [digest for owner in self.of_test(item) for digest in owner.digests][:MAX_DIGESTS]

    def describe(self, owners: list[Owner], error: BaseException | None) -> list[tuple[str, str]]:
        """Returns the report sections of a failed test, and writes its traces to a new temporary directory."""
        name, directories = re.sub(r"\W", "_", self.item.name, flags=re.ASCII)[:60], self.directories
        trace_directory = cache(partial(directories.mktemp, f"{name}-trace")) if directories else None
        return [section for owner in owners for section in owner.describe(trace_directory, error)]

    def save_report(self, owner: Owner, resource: Node | Network, error: BaseException) -> None:
        """Describes a resource that an exception is about to close, in case the exception fails the test."""
        if owner.is_reported and resource in owner.resources:
            closing = Owner()
            closing.add(resource)
            self._test.saved_sections += self.describe([closing], error)
            owner.described.append(resource)

    def _example_owner(self) -> Owner | None:
        hypothesis = sys.modules.get("hypothesis.control")
        if hypothesis is None or not hypothesis.currently_in_test_context():
            return None
        example, test = Owner(is_reported=hypothesis.current_build_context().is_final), self._test
        example.seeds, example.network_seeds = test.seeds, test.network_seeds
        test.has_examples = True

        def end_example() -> None:
            error, failures = sys.exc_info()[1], example.take_failures()
            if example.is_reported and (error is not None or failures):
                test.saved_sections += self.describe([example], error)
            late_failures = example.end()
            if not (failures := failures or late_failures):
                return
            if error is None or isinstance(error, hypothesis.UnsatisfiedAssumption):
                # fail_if_any would hide the example that Hypothesis attaches as a note.
                raise AssertionError(failures)
            # Hypothesis ignores all errors of an example that it has abandoned, for example because it drew too much.
            if not isinstance(error, (Exception, pytest.fail.Exception)):
                test.example_failures = test.example_failures or failures

        hypothesis.cleanup(end_example)
        return example
