"""Scores the tests by their ``points`` markers, and writes the results in Gradescope's format (``--peerster-grades``)."""

import json
import os
import re
import traceback
from collections.abc import Generator
from dataclasses import dataclass, field
from pathlib import Path

import pytest

from pytest_peerster._points import CheckerTimeout, read_points
from pytest_peerster._runs import name_without_repetitions, replay_command

_MAX_FEEDBACK_CHARACTERS = 20_000
_REVIEW = "This test needs review"
_MAX_HEADING_CHARACTERS = 300
_HEADING_ATTRIBUTE = "peerster_heading"
"""Attribute of a report, with the first line of its feedback."""


@dataclass
class _Test:
    """All runs of one test. ``failure`` is the feedback of the first run that has not passed."""

    name: str
    points: float
    remaining_runs: set[str] = field(default_factory=set)
    failure: str | None = None

    @property
    def has_passed(self) -> bool:
        return self.failure is None and not self.remaining_runs

    @property
    def score(self) -> float:
        return self.points if self.has_passed else 0


class Grader:
    """A pytest plugin that rewrites the file around every run, because a submission can end the process at any time."""

    def __init__(self, config: pytest.Config, path: str) -> None:
        if config.getoption("tx", None):  # pytest-xdist also derives this option from -n.
            raise pytest.UsageError("--peerster-grades runs the tests in one process: remove -n or --tx")
        self._path = config.invocation_params.dir / path
        self._tests: dict[str, _Test] = {}
        self._test_of_run: dict[str, _Test] = {}
        self._ending = "pytest has run no test."  # The explanation for all that is unfinished if the process ends now.
        self._summary = ""
        self._unloaded: list[str] = []  # The files and directories whose tests and points are unknown.
        try:
            self._write()
        except OSError as error:
            raise pytest.UsageError(f'invalid --peerster-grades value "{path}": {error}') from error

    def pytest_collectreport(self, report: pytest.CollectReport) -> None:
        if not report.passed:
            self._ending = f"pytest could not load the tests.\n{_describe(report)}"
            self._unloaded.append(name := report.nodeid or ".")
            self._tests[name] = _Test(name, 0, failure=_format_feedback(f"{_REVIEW}: {self._ending}"))

    @pytest.hookimpl(tryfirst=True)
    def pytest_collection_finish(self, session: pytest.Session) -> None:
        self._path.unlink()  # An invalid marker is the instructor's mistake, and must not result in a grade.
        has_one_file = len({item.path for item in session.items}) == 1
        for item in session.items:
            name = f"{item.parent.nodeid if item.parent else ''}::{name_without_repetitions(item)}"
            if (marker := read_points(item)) is None:
                raise pytest.UsageError(f"{name} has no points: add @pytest.mark.points(N), or deselect the test")
            test = self._tests.setdefault(name, _Test(name.partition("::")[2] if has_one_file else name, marker.points))
            test.remaining_runs.add(item.nodeid)
            self._test_of_run[item.nodeid] = test
        # pytest would run all tests with one seed first, so that an exit would leave every test unfinished.
        positions = {test.name: position for position, test in enumerate(self._tests.values())}
        session.items.sort(key=lambda item: positions[self._test_of_run[item.nodeid].name])
        self._write()

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_setup(self, item: pytest.Item) -> None:
        if (test := self._test_of_run[item.nodeid]).failure is not None:
            pytest.skip("the test has failed with an earlier seed")
        test.remaining_runs.add(item.nodeid)  # pytest-rerunfailures can start a run again.
        self._ending = f"grading stopped during or after {test.name}. Replay:\n{replay_command(item, set(), [])}"
        self._write()

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_makereport(self, call: pytest.CallInfo[None]) -> Generator[None, object, object]:
        report = yield
        setattr(report, _HEADING_ATTRIBUTE, _format_heading(call.excinfo.value) if call.excinfo else "")
        return report

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        test = self._test_of_run[report.nodeid]
        if test.failure is None and (report.failed or report.skipped):  # pytest-rerunfailures adds the outcome "rerun".
            heading, text = getattr(report, _HEADING_ATTRIBUTE, ""), _describe(report)
            if report.skipped:
                heading = f"{_REVIEW}: it was skipped, or is expected to fail."
            test.failure = _format_feedback(text if text.startswith(heading) else f"{heading}\n\n{text}")
            self._write()
        if report.when == "teardown":
            test.remaining_runs.discard(report.nodeid)
            if not test.remaining_runs:
                self._write()

    def pytest_terminal_summary(self, terminalreporter: pytest.TerminalReporter) -> None:
        terminalreporter.write_line(f"peerster: {self._summary.splitlines()[0]}")

    def _write(self) -> None:
        entries, review_count = [], 0
        for test in self._tests.values():
            unfinished = _format_feedback(f"{_REVIEW}: {self._ending}") if test.remaining_runs else ""
            output = unfinished if test.failure is None else test.failure
            review_count += output.startswith(_REVIEW)
            status = "passed" if test.has_passed else "failed"
            entry = {"name": test.name, "score": test.score, "max_score": test.points, "status": status}
            entries.append(entry | {"output": output} if output else entry)
        score, total = (
            sum(each.score for each in self._tests.values()),
            sum(each.points for each in self._tests.values()),
        )
        self._summary = f"{score:g} of {total:g} points"
        if not self._test_of_run:
            self._summary = _format_feedback(f"The submission needs review: {self._ending}")
        elif self._unloaded:
            self._summary += f"; the submission needs review, because the total lacks {', '.join(self._unloaded)}"
        elif review_count:
            self._summary += (
                f"; the submission needs review, because {review_count} of {len(entries)} tests are undecided"
            )
        self._path.parent.mkdir(parents=True, exist_ok=True)
        temporary = Path(f"{self._path}.partial")
        temporary.write_text(json.dumps({"score": score, "output": self._summary, "tests": entries}, indent=2) + "\n")
        temporary.replace(self._path)


def _describe(report: pytest.CollectReport | pytest.TestReport) -> str:
    """Returns the text of a failure or a skip. pytest describes a skip with a tuple of a path, a line and the reason."""
    return "{}:{}: {}".format(*report.longrepr) if isinstance(report.longrepr, tuple) else report.longreprtext


def _format_heading(error: BaseException) -> str:
    """Returns the cause of a failure in one line, or the reason why the failure is no verdict on the submission."""
    from peerster import PeersterError, UndecidedError

    if isinstance(error, PeersterError) and error.reason == "NOT_STARTED":
        return f"{_REVIEW}: Peerster could not start."
    if isinstance(error, PeersterError) and error.reason == "HANDLER_FAILED":
        error = error.__cause__ or error
    if isinstance(error, UndecidedError | CheckerTimeout):
        return f"{_REVIEW}: the checker has reached its limit."
    prefix = "" if isinstance(error, pytest.fail.Exception) else f"{type(error).__name__}: "
    message = traceback.TracebackException.from_exception(error)  # Unlike str, this survives a broken __str__.
    return f"{prefix}{message}".partition("\n")[0][:_MAX_HEADING_CHARACTERS]


def _format_feedback(text: str) -> str:
    """Adapts a failure text to the student's machine, where a replay prints its own trace and shrink command."""
    text = re.sub(r"^(trace: |diagram: |-+ peerster, command to shrink -+\n).*\n?", "", text, flags=re.M)
    # Removes the grader's interpreter from the replay command. PYTHONHASHSEED fixes the order of sets of strings.
    hash_seed = os.environ.get("PYTHONHASHSEED", "")
    command = rf"\1PYTHONHASHSEED={hash_seed} pytest " if hash_seed.isdecimal() else r"\1pytest "
    text = re.sub(
        r"^((?:PEERSTER_\w+=\S* )*)(?:.* -\w*m |\S*/)?pytest (?=.* --peerster-runs )", command, text, flags=re.M
    )
    if len(text) > _MAX_FEEDBACK_CHARACTERS:
        text = f"{text[: _MAX_FEEDBACK_CHARACTERS // 2]}\n[...]\n{text[-_MAX_FEEDBACK_CHARACTERS // 2 :]}"
    return re.sub("[\0-\x08\x0b-\x1f\ud800-\udfff]", "?", text)  # Many JSON parsers and databases reject some of these.
