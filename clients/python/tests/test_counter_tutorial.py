"""Follows docs/getting-started/test-an-application.md, whose finished files are in examples/counter."""

from __future__ import annotations

import re
import shlex
import signal
import subprocess
import sys
from itertools import islice
from pathlib import Path

import pytest

from peerster import Node

pytestmark = pytest.mark.slow

ROOT = Path(__file__).parents[3]
EXAMPLE = ROOT / "examples/counter"
PAGE = (ROOT / "docs/getting-started/test-an-application.md").read_text(encoding="utf-8")
BUGGY, HEALTHY, PARTITION, FIXED, RESTART, MEMBERS, SERVE = re.findall(r"^```python\n(.*?)^```", PAGE, re.M | re.S)
TESTS = "\n\n".join([HEALTHY, PARTITION, RESTART])


@pytest.fixture
def project(pytester: pytest.Pytester) -> pytest.Pytester:
    """The reader's directory."""
    pytester.makepyfile(test_counter=TESTS)
    return pytester


def test_the_page_shows_the_files_of_the_example() -> None:
    for name, shown in ("counter.py", FIXED), ("test_counter.py", TESTS), ("serve.py", SERVE):
        assert (EXAMPLE / name).read_text(encoding="utf-8") == shown


def test_the_printed_command_replays_the_bug_and_passes_after_the_fix(project: pytest.Pytester) -> None:
    def trace(result: pytest.RunResult) -> list[str]:
        return [line for line in result.outlines if re.fullmatch(r"[\d.]+ s: n\d publishes \d+", line)]

    project.makepyfile(counter=BUGGY)
    first = project.runpytest_inprocess("-x")
    [command] = [line for line in first.outlines if line.startswith("pytest '")]
    assert "::test_partition[" in command  # The test of the healthy network runs first and has passed.
    totals = [line.split()[-1] for line in trace(first)]
    assert len(set(totals)) < len(totals) == 9

    replay = project.runpytest_inprocess(*shlex.split(command)[1:])
    replay.assert_outcomes(failed=1)
    replay.stdout.fnmatch_lines(["*TIMED_OUT: the condition was still false after 30 s of virtual time (seed *)"])
    assert trace(replay) == trace(first)

    project.makepyfile(counter=FIXED)
    project.runpytest_inprocess(*shlex.split(command)[1:], "test_counter.py::test_restart").assert_outcomes(passed=2)


def test_the_seed_on_the_page_fails(project: pytest.Pytester) -> None:
    [arguments] = re.findall(r"^\.venv/bin/pytest ('.*\[\d+\]')$", PAGE, re.M)
    project.makepyfile(counter=BUGGY)
    result = project.runpytest_inprocess(*shlex.split(arguments))
    assert "TIMED_OUT: the condition was still false" in result.stdout.str(), (
        f"pytest {arguments} no longer shows the bug: update the seed and the output in "
        "docs/getting-started/test-an-application.md from a run with a seed that fails"
    )


def test_the_member_example_detects_a_crash(project: pytest.Pytester) -> None:
    project.makepyfile(test_members=MEMBERS)
    project.runpytest_inprocess("test_members.py").assert_outcomes(passed=1)


@pytest.mark.extended
def test_the_fixed_counter_passes_every_test(project: pytest.Pytester) -> None:
    project.makepyfile(counter=FIXED)
    project.runpytest_inprocess().assert_outcomes(passed=12)


def test_the_fixed_counter_passes_on_real_sockets(project: pytest.Pytester) -> None:
    project.makepyfile(counter=FIXED.replace("uniform(0, 5)", "uniform(0, 0.2)"))
    project.runpytest_inprocess("--peerster-engine=local", "-k", "healthy or restart").assert_outcomes(passed=2)


def test_the_service_counts_on_a_real_node_and_continues_after_its_own_restart(pytester: pytest.Pytester) -> None:
    # If a shell has started the tests in the background, the service inherits an ignored SIGINT.
    enable_sigint = "import signal; signal.signal(signal.SIGINT, signal.default_int_handler)\n"
    pytester.makepyfile(counter=FIXED.replace("uniform(0, 5)", "uniform(0.3, 0.5)"), serve=enable_sigint + SERVE)
    with Node.start("alice", cluster="demo") as node:
        command = [sys.executable, "serve.py", node.address]
        for value in 3, 6:
            with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as service:
                try:
                    assert service.stdout is not None
                    assert f"{{'alice': {value}}}\n" in islice(service.stdout, 10)
                    service.send_signal(signal.SIGINT)
                    assert "Traceback" not in service.communicate(timeout=30)[1]
                    assert service.returncode == 0
                finally:
                    service.kill()
