"""The command-line arguments that a replay must keep, because they can change the outcome of a test.

pytest has no public API that lists its options, so this module reads private attributes of the parser.
"""

import argparse
import os
import re
from typing import Any, NamedTuple

import pytest

_KEPT_PYTEST_OPTIONS = {"-c", "-m", "-o", "-p", "-W", "--disable-plugin-autoload", "--import-mode", "--rootdir"}
_SECRET_NAME = re.compile(
    r"token(?!i[sz])|secret|pass(word|wd|phrase)|([-_]|db)(pass|pwd)\b|credential|authorization"
    r"|(api|access|private)[-_]?key",
    re.I,
)
_SECRET_VALUE = re.compile(rf"""({_SECRET_NAME.pattern})[\w-]*["']?\s*[=:]|://[^/@:]*:[^/@]+@""", re.I)
"""Matches a setting such as ``api_token=abc`` or ``X-Token: abc``, or a URL with a password."""


class ReplayArguments(NamedTuple):
    """The part of the user's command line that applies to a replay.

    Attributes:
        words: The options to repeat, with their values.
        secret_options: The names of the options that are omitted, because reports are often shared.
    """

    words: list[str]
    secret_options: list[str]


CONFTEST_OPTIONS = pytest.StashKey[set[str]]()
"""The names of the options that the project's conftest.py files define."""


def option_names(parser: pytest.Parser) -> set[str]:
    """Returns the names of the options that have been registered in groups so far."""
    groups = getattr(parser, "_groups", [])  # This runs in every session, even in projects that do not use Peerster.
    return {name for group in groups for option in group.options for name in option.names()}


def select_arguments(config: pytest.Config) -> ReplayArguments:
    """Selects from the command line only, because a replay reads ``addopts`` and PYTEST_ADDOPTS again."""
    # A project's own plugins rarely create an option group. Published plugins do, except for pytest-repeat.
    custom_options = {name for option in config._parser._anonymous.options for name in option.names()} - {"--count"}
    kept = {*_KEPT_PYTEST_OPTIONS, *config.stash.get(CONFTEST_OPTIONS, set()), *custom_options}
    result = ReplayArguments([], [])
    for option, name, values in _parse_command_line(config):
        if kept.isdisjoint(option.option_strings):
            continue
        has_secret_name = any(map(_SECRET_NAME.search, [*option.option_strings, option.dest]))
        if values and (has_secret_name or _SECRET_VALUE.search("=".join(values))):
            result.secret_options.append(name)
        # Until pytest has loaded conftest.py, it mistakes a separate value for the path of a test.
        elif len(values) == 1 and (name.startswith("--") or values[0].startswith("-")):
            result.words.append(f"{name}={values[0]}")
        else:
            result.words.extend([name, *values])
    return result


def _parse_command_line(config: pytest.Config) -> list[tuple[argparse.Action, str, list[str]]]:
    """Returns each use of an option with its name and unconverted values, also for spellings such as ``-xm slow``."""
    uses: list[tuple[argparse.Action, str, list[str]]] = []

    class Record(argparse.Action):
        def __call__(self, _parser: object, _namespace: object, values: Any, name: str | None = None) -> None:
            uses.append((self, str(name), [values] if isinstance(values, str) else values or []))

    parser = argparse.ArgumentParser(add_help=False, allow_abbrev=False, fromfile_prefix_chars="@")
    for option in config._parser.optparser._actions:
        if option.option_strings:
            parser.add_argument(*option.option_strings, dest=option.dest, nargs=option.nargs, action=Record)
    words = [os.fspath(word) for word in config.invocation_params.args]
    # The failed test may have changed the working directory.
    words = [f"@{config.invocation_params.dir / word[1:]}" if word.startswith("@") else word for word in words]
    parser.parse_known_args(words)
    return uses
