"""Handlers that can be suspended, for the synchronous client. ``peerster.aio._fiber`` defines the same names.

A greenlet keeps a handler on the caller's thread, so debuggers and thread-bound objects such as SQLite connections work.
A new greenlet maps and unmaps memory for its Python frames, so a greenlet whose handler has returned runs the next one.
"""

import threading
from collections.abc import Callable
from contextlib import AbstractContextManager
from contextvars import copy_context
from typing import cast

from greenlet import GreenletExit, getcurrent, greenlet


class _Idle(threading.local):
    worker: greenlet | None = None


_idle = _Idle()


def _work(functions: list[Callable[[], None]]) -> None:
    """Runs each function that the parent passes. The list keeps an idle worker from referring to its first function."""
    while True:
        functions.pop()()
        functions = cast(greenlet, getcurrent().parent).switch(None)


class Fiber[Request, Reply]:
    """A function that hands requests to its scheduler, and continues when the scheduler replies."""

    def __init__(self, function: Callable[[], None], scope: AbstractContextManager[None]) -> None:
        """``scope`` is entered whenever the function runs, and exited whenever the function is suspended."""
        self._scope = scope
        self._unstarted = [function]
        worker, _idle.worker = _idle.worker or greenlet(_work), None
        worker.parent, worker.gr_context = getcurrent(), copy_context()
        self._greenlet: greenlet | None = worker  # None after the function has returned.
        self._is_aborted = False

    def can_ask(self) -> bool:
        return getcurrent() is self._greenlet

    def is_current(self) -> bool:
        """Returns whether the caller, which has the function's context, is part of the live function."""
        return getcurrent() is self._greenlet and not self._is_aborted

    def ask(self, request: Request) -> Reply:
        """Suspends the function until the scheduler replies."""
        if self._is_aborted or self._greenlet is None or self._greenlet.parent is None:
            raise GreenletExit
        return cast(Reply, self._greenlet.parent.switch(request))

    def run(self, reply: Reply | None) -> Request | None:
        """Runs the function until its next request. Returns None at its end, or raises its exception."""
        worker = self._greenlet
        assert worker is not None
        with self._scope:
            request: Request | None = worker.switch(self._unstarted or reply)
        if request is None:
            worker.gr_context = None
            vars(worker).clear()  # Libraries such as gevent store their local values there.
            _idle.worker, self._greenlet = worker, None
        return request

    def abort(self) -> None:
        """Unwinds the function. Its cleanup code runs, but cannot make requests."""
        self._is_aborted = True
        if self._greenlet is not None:
            self._greenlet.parent = getcurrent()
            with self._scope:
                self._greenlet.throw()
