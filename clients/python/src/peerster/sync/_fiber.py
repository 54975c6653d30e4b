"""Handlers that can be suspended, for the synchronous client. ``peerster.aio._fiber`` defines the same names.

A greenlet keeps a handler on the caller's thread, so debuggers and thread-bound objects such as SQLite connections work.
"""

from collections.abc import Callable
from contextlib import AbstractContextManager
from contextvars import copy_context
from typing import cast

from greenlet import GreenletExit, getcurrent, greenlet


class Fiber[Request, Reply]:
    """A function that hands requests to its scheduler, and continues when the scheduler replies."""

    def __init__(self, function: Callable[[], None], scope: AbstractContextManager[None]) -> None:
        """``scope`` is entered whenever the function runs, and exited whenever the function is suspended."""
        self._scope = scope
        self._greenlet = greenlet(lambda _: function())
        self._greenlet.gr_context = copy_context()
        self._is_aborted = False

    def can_ask(self) -> bool:
        return getcurrent() is self._greenlet

    def is_current(self) -> bool:
        """Returns whether the caller, which has the function's context, is part of the live function."""
        return getcurrent() is self._greenlet and not self._is_aborted

    def ask(self, request: Request) -> Reply:
        """Suspends the function until the scheduler replies."""
        if self._is_aborted or self._greenlet.parent is None:
            raise GreenletExit
        return cast(Reply, self._greenlet.parent.switch(request))

    def run(self, reply: Reply | None) -> Request | None:
        """Runs the function until its next request. Returns None at its end, or raises its exception."""
        with self._scope:
            return cast("Request | None", self._greenlet.switch(reply))

    def abort(self) -> None:
        """Unwinds the function. Its cleanup code runs, but cannot make requests."""
        self._is_aborted = True
        self._greenlet.parent = getcurrent()
        with self._scope:
            self._greenlet.throw()
