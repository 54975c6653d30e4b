"""Handlers that can be suspended, for the asyncio client. ``peerster.sync._fiber`` defines the same names."""

import asyncio
import threading
import types
import warnings
from collections.abc import Awaitable, Callable, Generator
from contextlib import AbstractContextManager
from functools import partial
from typing import Any

_SLOW_HANDLER_SECONDS = 5.0
"""Real time after which a handler that waits for something other than its scheduler is probably stuck."""
_CANCELLATION_ITERATIONS = 10
"""Iterations of the asyncio loop that a canceled task gets to end before it counts as left over."""


class Fiber[Request, Reply]:
    """A function that hands requests to its scheduler. Concurrent requests, as from ``gather``, are served in turn."""

    def __init__(self, function: Callable[[], Awaitable[None]], scope: AbstractContextManager[None]) -> None:
        """``scope`` is entered whenever the function runs, and exited whenever the function is suspended."""
        self._scope = scope
        self._requests: asyncio.Queue[tuple[Request, asyncio.Future[Any]] | None] = asyncio.Queue()
        self._reply: asyncio.Future[Any] | None = None
        self._error: BaseException | None = None
        self._has_ended = self._is_aborted = False
        self._thread_id = threading.get_ident()
        self._description, self._is_virtual = "a handler", False
        self._children: set[asyncio.Task[Any]] = set()
        self._task = asyncio.ensure_future(self._main(function))
        self._task.add_done_callback(self._end)

    def enable_warnings(self, description: str, *, is_virtual: bool) -> None:
        """Names the function in warnings. Leftover tasks cause a warning only in virtual time."""
        self._description, self._is_virtual = description, is_virtual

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
        problem = f"has waited {_SLOW_HANDLER_SECONDS:g} s of real time, during which no other handler can run"
        timer = asyncio.get_running_loop().call_later(_SLOW_HANDLER_SECONDS, self._warn_if_waiting, problem)
        try:
            item = await self._requests.get()
        finally:
            timer.cancel()
        if item is None:
            if self._error is not None:
                raise self._error
            try:
                self._task.result()
            except asyncio.CancelledError as error:  # The caller must not mistake this for its own cancellation.
                raise RuntimeError("the handler raised CancelledError") from error
            await self._check_children()
            return None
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

    async def _main(self, function: Callable[[], Awaitable[None]]) -> None:
        try:
            await self._run_steps(function().__await__())
        except SystemExit as error:  # From a task, it would stop the asyncio loop without reaching the caller of `run`.
            self._error = error

    @types.coroutine
    def _run_steps(self, steps: Generator[Any, None, None]) -> Generator[Any, None, None]:
        """Awaits ``steps``, and records their tasks in virtual time. The test's own tasks can run between two steps."""
        error: BaseException | None = None
        loop = asyncio.get_running_loop()
        while True:
            factory = loop.get_task_factory()
            if self._is_virtual:
                loop.set_task_factory(partial(self._create_child, factory))
            try:
                with self._scope:
                    future = steps.send(None) if error is None else steps.throw(error)
            except StopIteration:
                return
            finally:
                if self._is_virtual:
                    loop.set_task_factory(factory)
            try:
                error = None
                yield future
            except BaseException as thrown:
                error = thrown

    def _create_child(self, factory: Any, loop: Any, coroutine: Any, /, **options: Any) -> Any:
        task = factory(loop, coroutine, **options) if factory else asyncio.Task(coroutine, loop=loop, **options)
        self._children.add(task)
        return task

    async def _check_children(self) -> None:
        for _ in range(_CANCELLATION_ITERATIONS):
            if not (names := [name for task in self._children if (name := _running_function(task))]):
                return
            await asyncio.sleep(0)
        self._warn(f"left the task {min(names)} running, but asyncio tasks do not follow virtual time")

    def _warn_if_waiting(self, problem: str) -> None:
        try:
            if self._requests.empty() and not self._task.done():
                self._warn(problem)
        except RuntimeWarning as error:  # A filter has turned the warning into an error, which must end the run.
            self._error = error
            self._requests.put_nowait(None)

    def _warn(self, problem: str) -> None:
        advice = "To run an ordinary asyncio program, use peerster.asyncio_application with peerster.EventLoop."
        warnings.warn(f"{self._description} {problem}. {advice}", RuntimeWarning, stacklevel=1)

    def _end(self, _task: object) -> None:
        self._has_ended = True
        self._requests.put_nowait(None)


def _running_function(task: asyncio.Task[Any]) -> str | None:
    """Returns the name of a task's function, or None if the task has ended or belongs to a gRPC stream."""
    frame = getattr(task.get_coro(), "cr_frame", None)
    if frame is None or frame.f_globals.get("__name__", "grpc.").startswith(("grpc.", "peerster.aio._reader")):
        return None
    return str(frame.f_code.co_name)
