"""Repetitions of a test, their seeds, and the command that replays one repetition."""

from __future__ import annotations

import os
import re
import shlex
from collections.abc import Mapping, Set
from typing import Any

import pytest

from pytest_peerster._options import MAX_SEED, OPTIONS

RUN_FIXTURE = "_peerster_run"
_REPEAT_FIXTURE = "__pytest_repeat_step_number"


def parametrize_runs(metafunc: pytest.Metafunc) -> None:
    runs = metafunc.config.stash[OPTIONS].runs
    if runs > 1 and RUN_FIXTURE in metafunc.fixturenames:
        metafunc.parametrize(RUN_FIXTURE, range(runs), indirect=True, ids=lambda run: f"run{run + 1}", scope="session")


def run_seed(item: pytest.Item) -> int:
    """Returns the seed of one repetition of a test. It does not depend on other tests or on the pytest-xdist worker."""
    options, parameters = item.config.stash[OPTIONS], _parameters(item)
    if options.is_seed_fixed:
        return options.seed
    repetition: int = parameters.get(_REPEAT_FIXTURE, 0) * options.runs + parameters.get(RUN_FIXTURE, 0)
    return (options.seed + repetition) % (MAX_SEED + 1)


def replay_command(item: pytest.Item, seeds: Set[int]) -> str:
    """Returns the shell command that runs a test once more. ``seeds`` are the seeds that the test did not specify."""
    options = item.config.stash[OPTIONS]
    command = ["pytest", _test_id(item)]
    if options.program:
        command += ["--peerster-program", options.program]
    if options.engine:
        command += ["--peerster-engine", options.engine]
    if len(seeds) > 1:  # --peerster-seed would override the seeds of network files.
        command.insert(0, f"PEERSTER_DEFAULT_SEED={run_seed(item)}")
    else:
        command += ["--peerster-seed", str(next(iter(seeds), run_seed(item)))]
    command += ["--peerster-runs", "1"]
    if _is_repeated_by_flag(item):
        command += ["--count", "1"]
    return shlex.join(command)


def _test_id(item: pytest.Item) -> str:
    """Returns the ID that the test has without repetitions, relative to the directory in which pytest was started."""
    name = item.name
    if RUN_FIXTURE in _parameters(item):
        name = _remove_last_parameter(name, r"run\d+")
    if _is_repeated_by_flag(item):
        name = _remove_last_parameter(name, r"\d+-\d+")
    classes = [node.name for node in item.listchain() if isinstance(node, pytest.Class)]
    return "::".join([os.path.relpath(item.path, item.config.invocation_params.dir), *classes, name])


def _remove_last_parameter(name: str, pattern: str) -> str:
    return re.sub(rf"\[{pattern}\]$|-{pattern}(?=\]$)", "", name)


def _is_repeated_by_flag(item: pytest.Item) -> bool:
    # No flag disables a repeat marker, so the ID of such a test must keep the part that selects one repetition.
    return _REPEAT_FIXTURE in _parameters(item) and item.get_closest_marker("repeat") is None


def _parameters(item: pytest.Item) -> Mapping[str, Any]:
    return item.callspec.params if hasattr(item, "callspec") else {}
