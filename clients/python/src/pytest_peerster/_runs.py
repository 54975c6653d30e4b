"""Repetitions of a test, their seeds, and the command that replays one repetition."""

from __future__ import annotations

import os
import re
import shlex
from collections.abc import Iterable, Mapping, Sequence, Set
from typing import Any

import pytest

from pytest_peerster._options import MAX_SEED, OPTIONS

RUN_FIXTURE = "_peerster_run"
_REPEAT_FIXTURE = "__pytest_repeat_step_number"
_SEEDS_ATTRIBUTE = "peerster_seeds"


def parametrize_runs(metafunc: pytest.Metafunc) -> None:
    runs = metafunc.config.stash[OPTIONS].runs
    if runs > 1 and RUN_FIXTURE in metafunc.fixturenames:
        metafunc.parametrize(RUN_FIXTURE, range(runs), indirect=True, ids=lambda run: f"run{run + 1}", scope="session")


def run_seed(item: pytest.Item, *, is_shared: bool = False) -> int:
    """Returns the seed of one repetition of a test. It does not depend on other tests or on the pytest-xdist worker.

    pytest-repeat does not set up a shared fixture again, so the seed of such a fixture ignores those repetitions.
    """
    options, parameters = item.config.stash[OPTIONS], _parameters(item)
    if options.is_seed_fixed:
        return options.seed
    step = 0 if is_shared else parameters.get(_REPEAT_FIXTURE, 0)
    repetition: int = step * options.runs + parameters.get(RUN_FIXTURE, 0)
    return (options.seed + repetition) % (MAX_SEED + 1)


def replay_command(item: pytest.Item, seeds: Set[int], digests: Sequence[str]) -> str:
    """Returns the shell command that runs a test once more. ``seeds`` are the seeds that the test did not specify."""
    options = item.config.stash[OPTIONS]
    if len(seeds) > 1:  # --peerster-seed would make the seeds equal, so select the run from the original repetitions.
        variables = {"PEERSTER_TEST_SEED": "", "PEERSTER_DEFAULT_SEED": str(options.seed)}
        command = ["pytest", _test_id(item, item.name)]
        seed_flags, runs, count = [], options.runs, item.config.getoption("count", 1)
    else:
        name = _base_name(item, has_repeat_step=_is_repeated_by_flag(item))
        variables = {}
        command = ["pytest", _test_id(item, name)]
        seed_flags, runs, count = ["--peerster-seed", str(next(iter(seeds), run_seed(item)))], 1, 1
    if options.program:
        command += ["--peerster-program", options.program]
    if options.engine:
        command += ["--peerster-engine", options.engine]
    command += [*seed_flags, "--peerster-runs", str(runs)]
    if _is_repeated_by_flag(item):
        command += ["--count", str(count)]
    if any(digests):
        command += ["--peerster-digest", ",".join(digests)]
    if os.name == "nt":
        return format_for_powershell(variables, command)
    return shlex.join([*(f"{key}={value}" for key, value in variables.items()), *command])


def format_for_powershell(variables: Mapping[str, str], command: Sequence[str]) -> str:
    """Returns a command line that clears the variables afterward, because PowerShell would keep them."""
    words = (word if re.fullmatch(r"[\w./:-]+", word) else "'" + word.replace("'", "''") + "'" for word in command)
    assignments = (f"$env:{key}='{value}'" for key, value in variables.items())
    return "; ".join([*assignments, " ".join(words), *(f"$env:{key}=$null" for key in variables)])


def record_seeds(item: pytest.Item, report: pytest.TestReport, seeds: list[int]) -> None:
    """Stores the seeds of a run's networks in its report, which pytest-xdist sends to the main process."""
    name = _base_name(item, has_repeat_step=_REPEAT_FIXTURE in _parameters(item))
    if seeds and name != item.name:
        setattr(report, _SEEDS_ATTRIBUTE, (_test_id(item, name), seeds))


def find_reused_seeds(reports: Iterable[Any]) -> dict[str, int]:
    """Returns the tests in which the same network had the same seed in several runs, each with that seed."""
    first_runs: dict[tuple[str, int, int], str] = {}
    reused = {}
    for report in reports:
        test, seeds = getattr(report, _SEEDS_ATTRIBUTE, ("", ()))
        for position, seed in enumerate(seeds):
            if first_runs.setdefault((test, position, seed), report.nodeid) != report.nodeid:
                reused[test] = seed
    return reused


def _base_name(item: pytest.Item, *, has_repeat_step: bool) -> str:
    """Returns the name that the test has without repetitions."""
    name = item.name
    if RUN_FIXTURE in _parameters(item):
        name = _remove_last_parameter(name, r"run\d+")
    return _remove_last_parameter(name, r"\d+-\d+") if has_repeat_step else name


def _test_id(item: pytest.Item, name: str) -> str:
    """Returns the test's ID with the given name, relative to the directory in which pytest was started."""
    classes = [node.name for node in item.listchain() if isinstance(node, pytest.Class)]
    return "::".join([os.path.relpath(item.path, item.config.invocation_params.dir), *classes, name])


def _remove_last_parameter(name: str, pattern: str) -> str:
    return re.sub(rf"\[{pattern}\]$|-{pattern}(?=\]$)", "", name)


def _is_repeated_by_flag(item: pytest.Item) -> bool:
    # No flag disables a repeat marker, so the ID of such a test must keep the part that selects one repetition.
    return _REPEAT_FIXTURE in _parameters(item) and item.get_closest_marker("repeat") is None


def _parameters(item: pytest.Item) -> Mapping[str, Any]:
    return item.callspec.params if hasattr(item, "callspec") else {}
