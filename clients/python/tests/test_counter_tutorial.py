"""Follows docs/getting-started/test-an-application.md, whose finished files are in examples/counter."""

import re
import shlex
import signal
import subprocess
import sys
from itertools import islice
from pathlib import Path
from typing import Any

import pytest

from peerster import EventLoop, MessageKind, Node

pytestmark = pytest.mark.slow

ROOT = Path(__file__).parents[3]
EXAMPLE = ROOT / "examples/counter"
PAGE = (ROOT / "docs/getting-started/test-an-application.md").read_text(encoding="utf-8")
BUGGY, HEALTHY, PARTITION, FIXED, RESTART, MEMBERS, SERVE, BANK = re.findall(
    r"^```python\n(.*?)^```", PAGE, re.M | re.S
)
TESTS = "\n\n".join([HEALTHY, PARTITION, RESTART])
SEARCH, VERIFY, BANK_SEARCH = map(shlex.split, re.findall(r"^\.venv/bin/pytest (.* --peerster-runs \d+)$", PAGE, re.M))


@pytest.fixture
def project(pytester: pytest.Pytester, monkeypatch: pytest.MonkeyPatch) -> pytest.Pytester:
    """The reader's directory. Every search tries the same seeds, but no test depends on which of them fail."""
    monkeypatch.setenv("PEERSTER_DEFAULT_SEED", "1")
    for name in "PEERSTER_TEST_SEED", "PEERSTER_TEST_RUNS", "PEERSTER_TEST_ENGINE":
        monkeypatch.delenv(name, raising=False)
    pytester.makepyfile(test_counter=TESTS)
    return pytester


def test_the_page_shows_the_files_of_the_example() -> None:
    for name, shown in ("counter.py", FIXED), ("test_counter.py", TESTS), ("serve.py", SERVE):
        assert (EXAMPLE / name).read_text(encoding="utf-8") == shown


def test_the_printed_command_replays_the_bug_and_passes_after_the_fix(project: pytest.Pytester) -> None:
    def timeline(result: pytest.RunResult) -> list[str]:
        return [line for line in result.outlines if re.match(r" +[\d.]+ s  ", line)]

    project.makepyfile(counter=BUGGY)
    first = project.runpytest_inprocess(*SEARCH)
    [command] = [line for line in first.outlines if line.startswith("pytest test_counter.py::test_partition ")]
    totals = re.findall(r"n\d sends \[counter\] (\d+)", first.stdout.str())
    assert len(set(totals)) < len(totals) == 9
    assert any("partition between" in line for line in timeline(first))

    replay = project.runpytest_inprocess(*shlex.split(command)[1:])
    replay.assert_outcomes(failed=1)
    replay.stdout.fnmatch_lines(["*TIMED_OUT: the condition was still false after 30 s of virtual time"])
    assert timeline(replay) == timeline(first)

    project.makepyfile(counter=FIXED)
    project.runpytest_inprocess(*shlex.split(command)[1:], "test_counter.py::test_restart").assert_outcomes(passed=2)


@pytest.mark.skipif(sys.platform == "win32", reason="runs the commands in a POSIX shell")
def test_the_printed_command_shrinks_the_failure_as_the_page_shows(
    project: pytest.Pytester, monkeypatch: pytest.MonkeyPatch
) -> None:
    def run(command: str) -> str:
        return subprocess.run(["sh", "-c", command], capture_output=True, text=True, check=False).stdout

    monkeypatch.setenv("TMPDIR", str(project.path))
    project.makepyfile(counter=BUGGY)
    report = project.runpytest_inprocess("test_counter.py::test_partition", "--peerster-seed=9")
    [command] = [line for line in report.outlines if " network shrink -- " in line]
    shrunk = run(command)
    summary = re.compile(r"^(?:failure|line|fault|before|after)  .*", re.M)
    timeline = re.compile(r"^ +[\d.]+ s  .*", re.M)
    assert timeline.findall(report.stdout.str()) == timeline.findall(PAGE)
    assert summary.findall(shrunk) == summary.findall(PAGE) != []

    [replay] = re.findall(r"^replay +(.*)", shrunk, re.M)
    replayed = run(replay)
    assert "1 failed" in replayed
    assert replayed.count(" s  fault ") == 1
    assert "differs from the original run" not in replayed


@pytest.mark.skipif(sys.platform == "win32", reason="runs the command in a POSIX shell")
def test_the_readme_example_finds_its_bug_and_shrinks_to_the_report_and_diagram_that_the_readme_shows(
    project: pytest.Pytester, monkeypatch: pytest.MonkeyPatch
) -> None:
    readme = (ROOT / "README.md").read_text(encoding="utf-8")
    [example] = re.findall(r"-->\n```python\n(.*?)^```", readme, re.M | re.S)
    [search] = re.findall(r"`pytest (test_register.py .*?)`", readme)
    [(command, report)] = re.findall(r"^```console\n\$ peerster (.*?)\n(.*?)^```", readme, re.M | re.S)
    project.makepyfile(test_register=example)
    found = project.runpytest_inprocess(*shlex.split(search))
    found.stdout.fnmatch_lines(["*AssertionError: the replicas disagree"])

    monkeypatch.setenv("TMPDIR", str(project.path))
    shrunk = subprocess.run(["sh", "-c", f"peerster {command}"], capture_output=True, text=True, check=True).stdout
    assert re.fullmatch(".*".join(map(re.escape, report.split("…\n"))), shrunk, re.S), shrunk

    [drawn] = re.findall(r"^diagram +(.*)", shrunk, re.M)
    shown = ROOT / "docs/media/lamport.svg"
    assert Path(drawn).read_bytes() == shown.read_bytes(), f"check the README's text, and copy {drawn} to {shown}"

    [replay] = re.findall(r"^replay +(.*)", report, re.M)
    replayed = subprocess.run(["sh", "-c", replay], capture_output=True, text=True, check=False).stdout
    assert "AssertionError: the replicas disagree" in replayed
    assert replayed.count(" s  fault ") == 1


def test_the_asyncio_example_finds_its_bug_and_passes_after_the_fix(project: pytest.Pytester) -> None:
    project.makepyfile(test_bank=BANK)
    result = project.runpytest_inprocess(*BANK_SEARCH)
    result.stdout.fnmatch_lines(["*assert b'balance *' == b'balance 1'"])
    [command] = [line for line in result.outlines if line.startswith("pytest test_bank.py::")]
    project.makepyfile(test_bank=BANK.replace("len(deposits)", "len(set(deposits))"))
    project.runpytest_inprocess(*shlex.split(command)[1:]).assert_outcomes(passed=1)


def test_a_healthy_network_hides_the_bug(project: pytest.Pytester) -> None:
    project.makepyfile(counter=BUGGY)
    project.runpytest_inprocess("-k", "healthy").assert_outcomes(passed=1)


@pytest.mark.parametrize("source", [BUGGY, FIXED], ids=["buggy", "fixed"])
def test_the_counter_starts_on_a_truncated_log(source: str) -> None:
    module: dict[str, Any] = {}
    exec(source, module)
    with Node.start("a", cluster="c", flags=["--set=maxLogEntries=10"]) as node, EventLoop(node) as loop:
        for count in range(1, 41):
            node.send(str(count), topic="counter")
        assert node.messages()[0].kind is MessageKind.TRUNCATED
        counters = loop.start(module["Counter"])
        loop.run_until(lambda: counters["a"].value >= 40)


def test_the_member_example_detects_a_crash(project: pytest.Pytester) -> None:
    project.makepyfile(test_members=MEMBERS)
    project.runpytest_inprocess("test_members.py").assert_outcomes(passed=1)


@pytest.mark.extended
def test_the_fixed_counter_passes_with_many_seeds(project: pytest.Pytester) -> None:
    project.makepyfile(counter=FIXED)
    project.runpytest_inprocess(*VERIFY).assert_outcomes(passed=100, deselected=50)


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
