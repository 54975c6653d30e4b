"""Tests that the commands in a failure report keep the launcher and the options of the user's command."""

import os
import re
import shlex
import sys
from pathlib import Path

import pytest

from pytest_peerster._arguments import select_arguments
from pytest_peerster._launcher import find_launcher

pytestmark = pytest.mark.skipif(sys.platform == "win32", reason="uses POSIX paths and shell commands")

# cspell:ignore Sann Tabc Wdefault naddopts
SCRIPTS = Path(sys.executable).parent
CONFTEST = """
    def pytest_addoption(parser):
        group = parser.getgroup("project")
        group.addoption("--submission", "-S")
        group.addoption("--sizes", nargs="+", type=int)
        group.addoption("--level", nargs="?", const="high")
        group.addoption("--no-token", action="store_true")
        group.addoption("--api-token", "-T")
"""


@pytest.mark.parametrize(
    ("given", "kept"),
    [
        ("--submission 'a b' . -Sann --submission=-x", "'--submission=a b' -S ann --submission=-x"),
        ("--sizes 01 2 --level --no-token", "--sizes 01 2 --level --no-token"),
        ("-xm slow -Wdefault -m '' -c tox.ini", "-m slow -W default -m '' -c tox.ini"),
        ("--override-ini xfail_strict=1 -p own --own 1", "--override-ini=xfail_strict=1 -p own --own=1"),
        ("-k run3 --junitxml report.xml --count 2 -n0 --lf --peerster-runs 3", ""),
        ("--api-token abc -Tabc -o db_password=abc -S https://ann:abc@example.org -m token", "-m token"),
        ("""-S 'X-Api-Token: abc' -S '{"password": "abc"}' -S 'Authorization: Bearer abc'""", ""),
    ],
)
def test_replay_keeps_only_the_options_that_affect_a_test(pytester: pytest.Pytester, given: str, kept: str) -> None:
    pytester.makeconftest(CONFTEST)
    pytester.makeini("[pytest]\naddopts = --sizes=9")
    pytester.makepyfile(own="def pytest_addoption(parser): parser.addoption('--own')")
    pytester.syspathinsert()
    assert shlex.join(select_arguments(pytester.parseconfigure(*shlex.split(given))).words) == kept


@pytest.mark.parametrize(
    ("is_on_path", "variables", "needs_path"),
    [
        (True, {}, False),
        (False, {}, True),
        (True, {"UV_RUN_RECURSION_DEPTH": "1"}, True),
        (True, {"TOX_ENV_NAME": "py"}, True),
        (True, {"_": "/usr/bin/poetry"}, True),
    ],
)
def test_launcher_has_a_path_only_if_the_shell_needs_it(
    pytester: pytest.Pytester,
    monkeypatch: pytest.MonkeyPatch,
    is_on_path: bool,
    variables: dict[str, str],
    needs_path: bool,
) -> None:
    python = Path(sys.executable).name
    (pytester.path / python).symlink_to(sys.executable)  # The interpreter of another environment.
    monkeypatch.setenv("PATH", str(SCRIPTS if is_on_path else pytester.path))
    for name, value in variables.items():
        monkeypatch.setenv(name, value)
    config, directory = pytester.parseconfig(), f"{SCRIPTS}/" if needs_path else ""
    assert find_launcher(config).pytest == [f"{directory}pytest"]
    monkeypatch.setattr(sys, "argv", ["site-packages/pytest/__main__.py", "-m", "slow"])
    monkeypatch.setattr(sys, "orig_argv", [python, "-X", "dev", "-m", "pytest", "-m", "slow"])
    assert find_launcher(config).pytest == [directory + python, "-X", "dev", "-m", "pytest"]
    monkeypatch.setattr(sys, "orig_argv", [python, "-Om", "pytest"])
    assert find_launcher(config).pytest == [directory + python, "-Om", "pytest"]


@pytest.mark.slow
def test_printed_commands_repeat_the_failure_outside_uv_run(
    pytester: pytest.Pytester, monkeypatch: pytest.MonkeyPatch
) -> None:
    def run(command: str) -> str:
        return pytester.run("sh", "-c", f"unset PYTHONPATH; {command}").stdout.str()

    test = """
        import chat

        def test_chat(peerster_network, pytestconfig):
            network = peerster_network("ring", nodes=3)
            network.inject_random_faults(5)
            network.advance(5)
            assert pytestconfig.getoption("submission") != "it's $HOME", "wrong answer"
    """
    pytester.makepyfile(**{"chat": "", "tests/conftest": CONFTEST, "tests/test_chat": test})
    pytester.makeini("[pytest]\naddopts = -m fast")
    monkeypatch.setenv("TMPDIR", str(pytester.path))
    monkeypatch.setenv("PATH", os.pathsep.join(each for each in os.get_exec_path() if each != str(SCRIPTS)))
    uv_run = f'UV_RUN_RECURSION_DEPTH=1 PATH="{SCRIPTS}:$PATH"'
    options = shlex.join(["-n1", "-m", "", "--submission", "it's $HOME", "--api-token=hunter2", "--peerster-seed=1"])
    report = run(f"{uv_run} python -m pytest tests {options}")
    assert "hunter2" not in report
    assert "may contain secrets: --api-token" in report
    replay, shrink = re.findall(r"command to \w+ -+\n(.*)", report)
    assert shrink == f"{shlex.quote(str(SCRIPTS / 'peerster'))} network shrink -- {replay}"
    [shrunk] = re.findall(r"^replay +(.*)", run(shrink), re.M)
    assert "AssertionError: wrong answer" in run(shrunk)
