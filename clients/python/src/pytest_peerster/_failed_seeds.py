"""Keeps the seeds of failed tests in pytest's cache, so that ``--lf``, ``--ff`` and ``--sw`` repeat the failures.

Every process reads the cache at its start. Changes travel with the tests' reports, and only the main process of
pytest-xdist writes them.
"""

import os
import re
from collections.abc import Sequence
from contextlib import suppress
from typing import NamedTuple

import pytest

from pytest_peerster._options import OPTIONS
from pytest_peerster._owners import Owner
from pytest_peerster._runs import REPEATED_SEEDS, Seeds, name_without_repetitions, run_index, run_seeds

_CACHE_KEY = "peerster/failed-seeds"
_REPORT_ATTRIBUTE = "peerster_failed_seeds"
_MAX_SUMMARY_LINES = 5


class _Failure(NamedTuple):
    test: str  # The ID of the test without repetitions.
    run: int | None
    seeds: Seeds


class FailedSeeds:
    """A pytest plugin that stores the seeds of each failed run until that run passes."""

    def __init__(self, config: pytest.Config) -> None:
        # `-p no:cacheprovider` removes the cache and the options.
        self._cache: pytest.Cache | None = getattr(config, "cache", None)
        if self._cache and os.environ.get("PEERSTER_SHRINK_LOG"):
            # Shrinking makes the test pass by removing faults. pytest and this class must still remember its failure.
            self._cache.set = lambda key, value: None
        self._is_worker = hasattr(config, "workerinput")
        self._stored: dict[str, _Failure] = {}
        with suppress(AttributeError, TypeError, ValueError):  # Like pytest, ignore a damaged cache.
            entries = self._cache.get(_CACHE_KEY, {}) if self._cache else {}
            self._stored = {key: _Failure(test, run, Seeds(*seeds)) for key, (test, run, seeds) in entries.items()}
        is_rerun = any(config.getoption(name, False) for name in ("lf", "failedfirst", "stepwise", "stepwise_skip"))
        is_overridden = config.stash[OPTIONS].is_seed_fixed or config.getoption("stepwise_reset", False)
        self._to_repeat = self._stored if is_rerun and not is_overridden else {}
        self._failed: dict[str, _Failure] = {}
        self._passed: set[str] = set()
        self._repeated: dict[str, int] = {}

    def failed_runs(self, metafunc: pytest.Metafunc) -> set[int]:
        """Returns the runs of a test to repeat. pytest selects them by ID, even without ``--peerster-runs``."""
        # An argument such as `test_a[1]` would not match `test_a[1-run4]`.
        if any(each.endswith("]") and not re.search(r"[\[-]run\d+\]$", each) for each in metafunc.config.args):
            return set()
        function = _identify(metafunc.definition, metafunc.definition.name)
        failures = (each for key, each in self._to_repeat.items() if key.startswith(f"{function}["))
        return {each.run for each in failures if each.run is not None}

    def restore(self, item: pytest.Item) -> None:
        """Assigns the seeds of an earlier failure to a test that pytest runs again."""
        if failure := self._to_repeat.get(self._find_key(item)):
            item.stash[REPEATED_SEEDS] = failure.seeds

    def annotate(self, item: pytest.Item, report: pytest.TestReport, owners: Sequence[Owner]) -> None:
        """Adds the seeds of a run to its report. ``owners`` are the owners whose resources the test can use."""
        key, seeds = self._find_key(item), run_seeds(item)
        has_seeds = any(owner.seeds for owner in owners)
        if not has_seeds and key not in self._stored:
            return
        # Another test, which repeats its own failure, may have set up the shared fixtures.
        shared = {seed for owner in owners if owner.is_shared for seed in owner.seeds}
        if len(shared) == 1:
            seeds = seeds._replace(shared=shared.pop())
        # pytest-xdist can send only plain tuples.
        failure = (_identify(item, name_without_repetitions(item)), run_index(item), tuple(seeds))
        is_repeated = has_seeds and REPEATED_SEEDS in item.stash
        setattr(report, _REPORT_ATTRIBUTE, (key, _identify(item, item.name), has_seeds and failure, is_repeated))

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        if not hasattr(report, _REPORT_ATTRIBUTE):
            return
        stored_key, key, failure, is_repeated = getattr(report, _REPORT_ATTRIBUTE)
        if is_repeated:
            self._repeated[report.nodeid] = self._stored[stored_key].seeds.own
        if report.failed and failure:
            test, run, seeds = failure
            self._failed[key] = _Failure(test, run, Seeds(*seeds))
        elif report.passed and report.when == "call":
            self._passed.add(stored_key)

    def pytest_terminal_summary(self, terminalreporter: pytest.TerminalReporter) -> None:
        for test, seed in list(self._repeated.items())[:_MAX_SUMMARY_LINES]:
            terminalreporter.write_line(f"peerster: repeated seed {seed} from the last failure of {test}")
        if (remaining := len(self._repeated) - _MAX_SUMMARY_LINES) > 0:
            terminalreporter.write_line(f"peerster: repeated the seeds of {remaining} more")

    def pytest_sessionfinish(self) -> None:
        failures = {key: each for key, each in self._stored.items() if key not in self._passed} | self._failed
        if self._cache and not self._is_worker and failures != self._stored:
            self._cache.set(_CACHE_KEY, failures)

    def _find_key(self, item: pytest.Item) -> str:
        """Returns the key of the failure that a test repeats, or else the test's own key."""
        key, test = _identify(item, item.name), _identify(item, name_without_repetitions(item))
        if key in self._to_repeat:
            return key
        if key == test:  # The test may have failed in a repetition that this session does not have.
            return next((other for other, each in self._to_repeat.items() if each.test == test), key)
        return test if run_index(item) == 0 and test in self._to_repeat else key


def _identify(item: pytest.Item, name: str) -> str:
    """Returns a test's ID with the given name. Unlike ``nodeid``, it never includes a pytest-xdist group."""
    return f"{item.parent.nodeid if item.parent else ''}::{name}"
