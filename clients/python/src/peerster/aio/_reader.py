"""The reader of every gRPC stream.

gRPC discards the unread responses of a call that fails, and cannot continue a read that was interrupted. A background
thread or task therefore receives the responses as they arrive. It pauses while its buffer is full, so that flow control
slows down the server.
"""

from collections import deque
from collections.abc import Callable
from traceback import clear_frames
from typing import Any, cast
from weakref import finalize

from peerster._deadline import Deadline
from peerster._fork import is_inherited, track
from peerster.aio._grpc import ResponseStream, iterate_responses, start_background
from peerster.aio._interrupts import Wakeup, defer_interrupts
from peerster.errors import client_closed

MAX_READ_AHEAD_BYTES = 4 << 20
_RESPONSE_OVERHEAD_BYTES = 256
"""Added to the encoded size of each response, so that the limit also applies to many small responses."""


class StreamReader[Out]:
    """Buffers the responses of one call. A read that times out or is interrupted while it waits loses no response."""

    def __init__(
        self,
        call: ResponseStream[Out] | None,
        owner: object,
        arrival: Wakeup | None = None,
        on_end: Callable[[], None] = lambda: None,
    ) -> None:
        """Starts reading.

        Args:
            call: The call to read from, or None if a subclass starts the calls.
            owner: The call is canceled when this object is garbage collected.
            arrival: Is set whenever ``is_ready`` may have become true.
            on_end: Is called when the call has ended.
        """
        self.is_closed = self._has_ended = False
        self._call, self._on_end = call, on_end
        self._responses: deque[tuple[Out, int]] = deque()
        # Each counter has only one writer, so neither needs a lock.
        self._received_bytes = self._consumed_bytes = 0
        self._error: Exception | None = None
        self._close_error: Exception | None = None
        self._arrival, self._proceed = arrival or Wakeup(), Wakeup()
        self._finalizer = finalize(owner, self.close)
        self._finalizer.atexit = False
        track(self)
        self._background = start_background(self._run)

    @property
    def is_ready(self) -> bool:
        """Whether ``next`` would return or raise without waiting."""
        return bool(self._responses) or self._has_ended or self.is_closed

    async def next(self, timeout: float | None) -> Out:
        """Returns the next response. Raises TimeoutError after ``timeout`` seconds, or the error that ended the call."""
        deadline = Deadline(timeout)
        while not self.is_ready:
            await self._arrival.wait(deadline.remaining())
            if deadline.remaining() == 0 and not self.is_ready:
                raise TimeoutError
        if self.is_closed or not self._responses:
            raise (self._close_error if self.is_closed else self._error) or StopAsyncIteration
        response, size = self._responses.popleft()
        self._consumed_bytes += size
        self._proceed.set()
        return response

    def close(self, error: Exception | None = None) -> None:
        """Cancels the call. All later reads raise ``error``, or end the iteration."""
        if self.is_closed or is_inherited(self):
            return
        with defer_interrupts():
            self._close_error, self.is_closed = error, True
            self._finalizer.detach()
            if (call := self._call) is not None:
                call.cancel()
            self._proceed.set()
            self._arrival.set()

    async def wait_closed(self) -> None:
        """Waits until the background reader has ended, after ``close`` or at the end of the call."""
        while not self._has_ended:
            await self._arrival.wait(None)

    async def _receive(self) -> None:
        async for response in iterate_responses(cast(Any, self._call)):
            await self._store(response, response.ByteSize())

    async def _store(self, response: Out, size: int) -> None:
        size += _RESPONSE_OVERHEAD_BYTES
        self._received_bytes += size
        self._responses.append((response, size))
        self._arrival.set()
        while self._received_bytes - self._consumed_bytes >= MAX_READ_AHEAD_BYTES and not self.is_closed:
            await self._proceed.wait(None)

    async def _run(self) -> None:
        error: Exception | None = client_closed()  # Applies if asyncio cancels the task.
        try:
            await self._receive()
            error = None
        except Exception as failure:
            error = failure
        finally:
            self._finalizer.detach()
            self._on_end()
            # A call keeps the connection of a closed asyncio channel open, even if only a traceback refers to it.
            _clear_locals(error)
            self._call, self._error, self._has_ended = None, None if self.is_closed else error, True
            self._arrival.set()


def _clear_locals(error: BaseException | None) -> None:
    """Releases the local variables in the tracebacks of an error and of the errors that have caused it."""
    while error is not None:
        clear_frames(error.__traceback__)
        error = error.__context__
