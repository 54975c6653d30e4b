"""A pytest plugin for the ``points`` marker, which limits a test's CPU time. Other processes do not use up that time."""

# cspell:ignore getini

import math
import re
import signal
import threading
import traceback
from collections.abc import Generator
from types import FrameType
from typing import NamedTuple

import pytest

_DEFAULT_CPU_SECONDS = 20
_REPEAT_CPU_SECONDS = 1
"""Interval between further interruptions, because cleanup code can loop too."""


class Points(NamedTuple):
    """The arguments of the marker."""

    points: float
    cpu_seconds: float = _DEFAULT_CPU_SECONDS


class CheckerTimeout(pytest.fail.Exception):  # type: ignore[misc, name-defined]
    """The CPU time ran out in the linearizability checker, so the program may not be at fault."""


def read_points(item: pytest.Item) -> Points | None:
    """Raises pytest.UsageError if the marker is invalid."""
    if (marker := item.get_closest_marker("points")) is None or _is_foreign_marker(item.config):
        return None
    try:
        points = Points(*marker.args, **marker.kwargs)
        if 0 <= points.points < math.inf and 0 < points.cpu_seconds < 1e9:
            return points
    except TypeError:
        pass
    advice = "must be points(N) or points(N, cpu_seconds=S), with N at least 0 and S above 0"
    raise pytest.UsageError(f"invalid points marker of {item.nodeid}: {advice}")


def _is_foreign_marker(config: pytest.Config) -> bool:
    """Returns whether the project has registered its own ``points`` marker, and does not use it for grades."""
    count = sum(re.match(r"\s*points\s*([(:]|$)", line) is not None for line in config.getini("markers"))
    return count > 1 and not config.getoption("--peerster-grades")


def pytest_configure(config: pytest.Config) -> None:
    usage = f"points(n, cpu_seconds={_DEFAULT_CPU_SECONDS})"
    config.addinivalue_line("markers", f"{usage}: points for --peerster-grades, and the CPU time limit of each run")


@pytest.hookimpl(wrapper=True, trylast=True)
def pytest_runtest_call(item: pytest.Item) -> Generator[None, object, object]:
    """Limits one phase of a run. Between the phases, an exception would abort the whole session."""
    __tracebackhide__ = True
    points = read_points(item)
    if points is None or not hasattr(signal, "SIGPROF") or threading.current_thread() is not threading.main_thread():
        return (yield)
    failures: list[BaseException] = []

    def interrupt(_: int, frame: FrameType | None) -> None:
        __tracebackhide__ = True
        message = f"the run has used more than {points.cpu_seconds:g} s of CPU time"
        if any(each.f_globals.get("__name__") == "peerster.history" for each, _ in traceback.walk_stack(frame)):
            failures.append(CheckerTimeout(f"{message}, and was checking linearizability"))
        else:
            failures.append(pytest.fail.Exception(message))
        raise failures[0]

    previous = signal.signal(signal.SIGPROF, interrupt)
    try:
        signal.setitimer(signal.ITIMER_PROF, points.cpu_seconds, _REPEAT_CPU_SECONDS)
        result = yield
    finally:
        signal.setitimer(signal.ITIMER_PROF, 0)
        signal.signal(signal.SIGPROF, previous)
    if failures:  # The program has caught the exception.
        raise failures[0]
    return result


pytest_runtest_setup = pytest_runtest_teardown = pytest_runtest_call
