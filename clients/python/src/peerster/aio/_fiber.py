"""Handlers that can be suspended, for the asyncio client. ``peerster.sync._fiber`` defines the same names."""

from __future__ import annotations

import asyncio
import threading
from collections.abc import Awaitable, Callable
from typing import Any, Generic, TypeVar

Request = TypeVar("Request")
Reply = TypeVar("Reply")


class Fiber(Generic[Request, Reply]):
    """A function that hands requests to its scheduler. Concurrent requests, as from ``gather``, are served in turn."""

    def __init__(self, function: Callable[[], Awaitable[None]]) -> None:
        self._requests: asyncio.Queue[tuple[Request, asyncio.Future[Any]] | None] = asyncio.Queue()
        self._reply: asyncio.Future[Any] | None = None
        self._has_ended = self._is_aborted = False
        self._thread_id = threading.get_ident()
        self._task = asyncio.ensure_future(function())
        self._task.add_done_callback(self._end)

    def can_ask(self) -> bool:
        return self._is_aborted or not self._has_ended

    def is_current(self) -> bool:
        """Returns whether the caller, which has the function's context, is part of the live function."""
        return threading.get_ident() == self._thread_id and not self._is_aborted and not self._has_ended

    async def ask(self, request: Request) -> Reply:
        """Suspends the function until the scheduler replies."""
        if self._is_aborted:
            raise asyncio.CancelledError
        reply: asyncio.Future[Reply] = asyncio.Future()
        self._requests.put_nowait((request, reply))
        return await reply

    async def run(self, reply: Reply | None) -> Request | None:
        """Runs the function until its next request. Returns None at its end, or raises its exception."""
        if self._reply is not None and not self._reply.done():
            self._reply.set_result(reply)
        if (item := await self._requests.get()) is None:
            return self._task.result()
        request, self._reply = item
        return request

    async def abort(self) -> None:
        """Unwinds the function. Its cleanup code runs, but cannot make requests."""
        self._is_aborted = True
        self._task.cancel()
        if self._reply is not None:
            self._reply.cancel()
        while not self._requests.empty() and (item := self._requests.get_nowait()):
            item[1].cancel()
        await asyncio.gather(self._task, return_exceptions=True)

    def _end(self, _task: object) -> None:
        self._has_ended = True
        self._requests.put_nowait(None)
