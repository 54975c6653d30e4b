"""The command that starts this installation of pytest in the user's shell."""

import os
import re
import shutil
import sys
import sysconfig
from pathlib import Path
from typing import NamedTuple

import pytest

SHARED_LAUNCHER = "peerster_launcher"
"""Key under which a pytest-xdist worker receives the launcher of the main process."""

_RUNNER_VARIABLES = (
    "UV_RUN_RECURSION_DEPTH",
    "TOX_ENV_NAME",
    "NOX_CURRENT_SESSION",
    "HATCH_ENV_ACTIVE",
    "PDM_PROJECT_ROOT",
    "PIPENV_ACTIVE",
)


class Launcher(NamedTuple):
    """The programs in a printed command. Each has a path only if the user's shell may not find it by its name.

    Attributes:
        pytest: The words that start pytest, for example ``python -m pytest``.
        peerster: The ``peerster`` command that is on the PATH of the tests.
    """

    pytest: list[str]
    peerster: str


LAUNCHER = pytest.StashKey[Launcher]()


def find_launcher(config: pytest.Config) -> Launcher:
    """Reads the arguments and the environment of the process, so it must run before a test can change them."""
    if hasattr(config, "workerinput"):
        return Launcher(*config.workerinput[SHARED_LAUNCHER])
    peerster = shutil.which("peerster")
    return Launcher(_find_pytest(), _name_for_shell(peerster) if peerster else "peerster")


def _find_pytest() -> list[str]:
    main = Path(*sys.argv[:1]).absolute()
    script = shutil.which("pytest", path=main.parent if main.stem == "pytest" else sysconfig.get_path("scripts"))
    # Unlike the script, `python -m pytest` makes the modules in the working directory importable.
    if script and main.parts[-2:] != ("pytest", "__main__.py"):
        return [_name_for_shell(script)]
    flags = re.match(r"((?:-[WX] \S+ |-\w\S* )*?-\w*m) ?pytest\b", " ".join(sys.orig_argv[1:]))
    return [_name_for_shell(sys.executable), *(flags[1].split() if flags else ["-m"]), "pytest"]


def _name_for_shell(program: str) -> str:
    """Returns the name of a program if the user's shell finds the same program by that name, or else its path."""
    directory, name = os.path.split(program)
    found = None if _is_started_by_runner() else shutil.which(name)
    # The directories are compared because the interpreters of different environments are links to the same file.
    if found and Path(found).parent.resolve() == Path(directory).resolve():
        return re.sub(r"(?i)\.exe$", "", name)
    return program


def _is_started_by_runner() -> bool:
    """Reports whether a tool such as ``uv run`` or tox has extended the PATH for the tests, but not for the shell."""
    # Poetry sets no variable of its own, but Bash and Zsh store the program that they have started in `_`.
    return any(name in os.environ for name in _RUNNER_VARIABLES) or Path(os.environ.get("_", "")).name == "poetry"
