"""Repetitions of a test, their seeds, and the command that replays one repetition."""

import os
import re
import shlex
from collections.abc import Iterable, Mapping, Sequence, Set
from typing import Any, NamedTuple

import pytest

from pytest_peerster._arguments import select_arguments
from pytest_peerster._launcher import LAUNCHER
from pytest_peerster._options import MAX_SEED, OPTIONS

RUN_FIXTURE = "_peerster_run"
_REPEAT_FIXTURE = "__pytest_repeat_step_number"
_SEEDS_ATTRIBUTE = "peerster_seeds"


class Seeds(NamedTuple):
    """The seeds of one repetition of a test.

    Attributes:
        own: The seed of the test and its function-scoped fixtures.
        shared: The seed of the fixtures that outlive the test. pytest-repeat does not set up such a fixture again, so
            this seed ignores those repetitions.
        is_fixed: Whether the seeds override the seed of a network file.
    """

    own: int
    shared: int
    is_fixed: bool


REPEATED_SEEDS = pytest.StashKey[Seeds]()
"""The seeds of an earlier failure, in the stash of a test that repeats the failure."""


def parametrize_runs(metafunc: pytest.Metafunc, failed_runs: Set[int]) -> None:
    """Adds the runs that ``--peerster-runs`` requests, and the earlier runs that pytest should repeat."""
    count = metafunc.config.stash[OPTIONS].runs
    runs = sorted({*range(count if count > 1 else 0), *failed_runs})
    if runs and RUN_FIXTURE in metafunc.fixturenames:
        metafunc.parametrize(RUN_FIXTURE, runs, indirect=True, ids=lambda run: f"run{run + 1}", scope="session")


def run_seeds(item: pytest.Item) -> Seeds:
    """Returns the seeds of one repetition of a test. They do not depend on other tests or on the pytest-xdist worker."""
    options = item.config.stash[OPTIONS]
    if options.is_seed_fixed:
        return Seeds(options.seed, options.seed, is_fixed=True)
    shared = (options.seed + (run_index(item) or 0)) % (MAX_SEED + 1)
    own = (shared + _parameters(item).get(_REPEAT_FIXTURE, 0) * options.runs) % (MAX_SEED + 1)
    return item.stash.get(REPEATED_SEEDS, Seeds(own, shared, is_fixed=False))


def run_index(item: pytest.Item) -> int | None:
    """Returns the index of a run of ``--peerster-runs``, counted from 0, or None if the test has no such runs."""
    return _parameters(item).get(RUN_FIXTURE)


def name_without_repetitions(item: pytest.Item) -> str:
    return _base_name(item, has_repeat_step=_REPEAT_FIXTURE in _parameters(item))


def shrink_command(config: pytest.Config, prefix: str, replay: str) -> str:
    """Returns the shell command that shrinks a test, given the server's prefix and the test's replay command."""
    # The server prints the bare name if the program is on the PATH of the tests, which can differ from the shell's PATH.
    quote = _quote_for_powershell if os.name == "nt" else shlex.quote
    prefix = re.sub(r"(^|(?<=^& ))peerster(?= )", lambda _: quote(config.stash[LAUNCHER].peerster), prefix)
    return f"{prefix} {quote(replay) if os.name == 'nt' else replay}"


def replay_command(item: pytest.Item, seeds: Set[int], digests: Sequence[str]) -> str:
    """Returns the shell command that runs a test once more. ``seeds`` are the seeds that the test did not specify."""
    options = item.config.stash[OPTIONS]
    if len(seeds) > 1:  # --peerster-seed would make the seeds equal, so select the run from the original repetitions.
        run = run_index(item) or 0
        base_seed = (run_seeds(item).shared - run) % (MAX_SEED + 1)
        variables = {"PEERSTER_TEST_SEED": "", "PEERSTER_DEFAULT_SEED": str(base_seed)}
        name = item.name
        seed_flags, runs, count = [], max(options.runs, run + 1), item.config.getoption("count", 1)
    else:
        name = _base_name(item, has_repeat_step=_is_repeated_by_flag(item))
        variables = {}
        seed_flags, runs, count = ["--peerster-seed", str(next(iter(seeds), run_seeds(item).own))], 1, 1
    if faults := os.environ.get("PEERSTER_FAULTS"):
        variables["PEERSTER_FAULTS"] = faults
    command = [*item.config.stash[LAUNCHER].pytest, _test_id(item, name), *select_arguments(item.config).words]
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
    words = [word if re.fullmatch(r"[\w./:-]+", word) else _quote_for_powershell(word) for word in command]
    if words[0] != command[0]:  # PowerShell would treat a quoted program as a string.
        words.insert(0, "&")
    assignments = (f"$env:{key}='{value}'" for key, value in variables.items())
    return "; ".join([*assignments, " ".join(words), *(f"$env:{key}=$null" for key in variables)])


def _quote_for_powershell(word: str) -> str:
    return "'" + word.replace("'", "''") + "'"


def record_seeds(item: pytest.Item, report: pytest.TestReport, seeds: list[int]) -> None:
    """Stores the seeds of a run's networks in its report, which pytest-xdist sends to the main process."""
    name = name_without_repetitions(item)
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
