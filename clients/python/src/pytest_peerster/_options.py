"""The plugin's options. A flag overrides its environment variable, and empty values are ignored."""

import os
import random
import re
from dataclasses import dataclass

import pytest

MAX_SEED = 2**53 - 1
SHARED_SEED = "peerster_seed"
"""Key under which a pytest-xdist worker receives the base seed."""

_ENGINES = ("emulated", "local", "processes", "attached")
_MAX_RUNS = 1_000_000


@dataclass(frozen=True)
class Options:
    """Validated options. Unless ``is_seed_fixed`` is true, ``seed`` is the seed of the first repetition only."""

    program: str | None
    engine: str | None
    seed: int
    is_seed_fixed: bool
    runs: int
    digests: tuple[str, ...]


OPTIONS = pytest.StashKey[Options]()


def add_options(parser: pytest.Parser) -> None:
    group = parser.getgroup("peerster", "gossip nodes and networks")
    group.addoption(
        "--peerster-program",
        metavar="PATH",
        help="path of the Peerster program (default: $PEERSTER_PROGRAM, or the program in the package)",
    )
    group.addoption(
        "--peerster-engine",
        choices=_ENGINES,
        help="engine that runs networks (default: $PEERSTER_TEST_ENGINE, the network file's engine, or emulated)",
    )
    group.addoption(
        "--peerster-seed",
        metavar="N",
        help="seed for networks (default: $PEERSTER_TEST_SEED, the network file's seed, or a new seed for each run)",
    )
    group.addoption(
        "--peerster-digest",
        metavar="DIGESTS",
        help="print a notice if the run differs from the run with these digests (default: $PEERSTER_TEST_DIGEST)",
    )
    group.addoption(
        "--peerster-runs",
        metavar="N",
        help="run each test that uses a network N times with different seeds (default: $PEERSTER_TEST_RUNS, or 1)",
    )
    group.addoption(
        "--peerster-grades",
        metavar="FILE",
        help="score the tests by their points markers, and write the results to FILE in Gradescope's format",
    )


def read_options(config: pytest.Config) -> Options:
    """Raises pytest.UsageError if a value is invalid."""
    source, engine = _look_up(config, "engine")
    if engine and engine not in _ENGINES:
        raise pytest.UsageError(f'invalid {source} value "{engine}": must be one of {", ".join(_ENGINES)}')
    fixed_seed = _parse_integer(*_look_up(config, "seed"), 0, MAX_SEED)
    program = config.getoption("--peerster-program")
    return Options(
        # Resolve a path now, because a test can change the working directory. A bare name is searched on the PATH.
        program=os.path.abspath(program) if program and os.path.isfile(program) else program,
        engine=engine or None,
        seed=_choose_base_seed(config) if fixed_seed is None else fixed_seed,
        is_seed_fixed=fixed_seed is not None,
        runs=_parse_integer(*_look_up(config, "runs"), 1, _MAX_RUNS) or 1,
        digests=_parse_digests(*_look_up(config, "digest")),
    )


def _choose_base_seed(config: pytest.Config) -> int:
    if hasattr(config, "workerinput"):
        return int(config.workerinput[SHARED_SEED])
    seed = _parse_integer("PEERSTER_DEFAULT_SEED", os.environ.get("PEERSTER_DEFAULT_SEED", ""), 0, MAX_SEED)
    return random.SystemRandom().randrange(2**32) if seed is None else seed


def _look_up(config: pytest.Config, option: str) -> tuple[str, str]:
    """Returns the name of the flag or variable that sets an option, and its value."""
    flag, variable = f"--peerster-{option}", f"PEERSTER_TEST_{option.upper()}"
    value = config.getoption(flag)
    return (flag, value) if value else (variable, os.environ.get(variable, ""))


def _parse_digests(source: str, text: str) -> tuple[str, ...]:
    if not re.fullmatch("[0-9a-f,]*", text):
        raise pytest.UsageError(f'invalid {source} value "{text}": must be copied from the command of a failed test')
    return tuple(text.split(",")) if text else ()


def _parse_integer(source: str, text: str, minimum: int, maximum: int) -> int | None:
    if not text:
        return None
    if not text.isdecimal() or not minimum <= int(text) <= maximum:
        raise pytest.UsageError(f'invalid {source} value "{text}": must be an integer between {minimum} and {maximum}')
    return int(text)
