"""Delays a task's cancellation until the client's state is consistent. ``peerster.sync._interrupts`` has the same names."""

import asyncio
import inspect
import time
from collections.abc import Awaitable, Callable, Coroutine
from contextlib import AbstractContextManager, nullcontext
from functools import wraps
from typing import Any

from peerster._clock import monotonic_ns

_GRACE_PERIOD_SECONDS = 1.0
_MAX_CLOCK_OFFSET_SECONDS = 60


def defer_interrupts() -> AbstractContextManager[None]:
    """Returns a context that does nothing, because a cancellation already takes effect only while a task waits."""
    return nullcontext()


async def run_with_checkpoints[Out](
    function: Callable[[Callable[[], None]], Awaitable[Out]], wake: Callable[[], object]
) -> Out:
    """Calls a function that a cancellation can end only where the function calls its argument, the checkpoint.

    A cancellation calls ``wake``, so that the function reaches a checkpoint soon. After the grace period, or after a
    second cancellation, the function is canceled wherever it waits.
    """
    is_canceled = False

    def checkpoint() -> None:
        if is_canceled:
            raise asyncio.CancelledError

    async def run() -> Out | SystemExit | KeyboardInterrupt:
        try:
            return await function(checkpoint)
        except (SystemExit, KeyboardInterrupt) as error:  # A task that raises these would stop the asyncio loop.
            return error

    task = asyncio.ensure_future(run())
    try:
        await asyncio.wait({task})
    except asyncio.CancelledError:
        is_canceled = True
        wake()
        try:
            await asyncio.wait({task}, timeout=_GRACE_PERIOD_SECONDS)
        finally:
            task.cancel()
        _unwrap(await task)  # A failure of the function is more useful than the cancellation.
        raise
    return _unwrap(task.result())


def _unwrap[Out](result: Out | SystemExit | KeyboardInterrupt) -> Out:
    if isinstance(result, (SystemExit, KeyboardInterrupt)):
        raise result
    return result


def uninterrupted[**Parameters, Out](
    function: Callable[Parameters, Awaitable[Out]],
) -> Callable[Parameters, Coroutine[Any, Any, Out]]:
    """Decorates a short operation that completes before a cancellation takes effect."""

    @wraps(function)
    async def run(*args: Parameters.args, **kwargs: Parameters.kwargs) -> Out:
        return await run_with_checkpoints(lambda _: function(*args, **kwargs), lambda: None)

    return run


class Wakeup:
    """Lets a task wait for a change."""

    def __init__(self) -> None:
        self._event = asyncio.Event()

    def set(self) -> None:
        """Ends the current wait, or the next wait."""
        self._event.set()

    async def wait(self, timeout: float | None) -> None:
        """Waits for ``set`` for at most ``timeout`` seconds. May return early, so check the condition again."""
        require_running_clock()
        timer = None if timeout is None else asyncio.get_running_loop().call_later(timeout, self.set)
        try:
            await self._event.wait()
            self._event.clear()
        finally:
            if timer is not None:
                timer.cancel()


def require_running_clock() -> None:
    """Raises RuntimeError if freezegun has replaced the clock of the event loop, on which all timeouts depend."""
    if inspect.isbuiltin(time.monotonic):
        return
    if abs(asyncio.get_running_loop().time() - monotonic_ns() / 1e9) > _MAX_CLOCK_OFFSET_SECONDS:
        raise RuntimeError(
            "the clock of the asyncio event loop is faked, so timeouts cannot expire: "
            "use freeze_time(..., real_asyncio=True)"
        )
