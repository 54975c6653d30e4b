# Generated from peerster.aio by scripts/generate/unasync.py. DO NOT EDIT.
"""The reader of every gRPC stream.

gRPC discards the unread responses of a call that fails, and cannot continue a read that was interrupted. A background
thread or task therefore receives the responses as they arrive. It pauses while its buffer is full, so that flow control
slows down the server.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from typing import Generic, TypeVar
from weakref import finalize

from peerster._deadline import Deadline
from peerster._fork import is_inherited, track
from peerster.sync._grpc import ResponseStream, iterate_responses, start_background
from peerster.sync._interrupts import Wakeup, defer_interrupts
from peerster.errors import client_closed

Out = TypeVar("Out")

MAX_READ_AHEAD_BYTES = 4 << 20
_RESPONSE_OVERHEAD_BYTES = 256
"""Added to the encoded size of each response, so that the limit also applies to many small responses."""


class StreamReader(Generic[Out]):
    """Buffers the responses of one call. A read that times out or is interrupted while it waits loses no response."""

    def __init__(
        self,
        call: ResponseStream[Out],
        owner: object,
        arrival: Wakeup | None = None,
        on_end: Callable[[], None] = lambda: None,
    ) -> None:
        """Starts reading.

        Args:
            call: The call to read from.
            owner: The call is canceled when this object is garbage collected.
            arrival: Is set whenever ``is_ready`` may have become true.
            on_end: Is called when the call has ended.
        """
        self._call, self._on_end = call, on_end
        self._responses: deque[tuple[Out, int]] = deque()
        # Each counter has only one writer, so neither needs a lock.
        self._received_bytes = self._consumed_bytes = 0
        self._error: Exception | None = None
        self._has_ended = self._is_closed = False
        self._arrival, self._capacity = arrival or Wakeup(), Wakeup()
        self._finalizer = finalize(owner, self.close)
        self._finalizer.atexit = False
        track(self)
        self._background = start_background(self._receive)

    @property
    def is_ready(self) -> bool:
        """Whether ``next`` would return or raise without waiting."""
        return bool(self._responses) or self._has_ended or self._is_closed

    def next(self, timeout: float | None) -> Out:
        """Returns the next response. Raises TimeoutError after ``timeout`` seconds, or the error that ended the call."""
        deadline = Deadline(timeout)
        while not self.is_ready:
            self._arrival.wait(deadline.remaining())
            if deadline.remaining() == 0 and not self.is_ready:
                raise TimeoutError
        if self._is_closed or not self._responses:
            raise StopIteration if self._is_closed or self._error is None else self._error
        response, size = self._responses.popleft()
        self._consumed_bytes += size
        self._capacity.set()
        return response

    def close(self) -> None:
        """Cancels the call and ends the iteration."""
        if self._is_closed or is_inherited(self):
            return
        with defer_interrupts():
            self._is_closed = True
            self._finalizer.detach()
            self._call.cancel()
            self._capacity.set()
            self._arrival.set()

    def wait_closed(self) -> None:
        """Waits until the background reader has ended, after ``close`` or at the end of the call."""
        while not self._has_ended:
            self._arrival.wait(None)

    def _receive(self) -> None:
        error: Exception | None = client_closed()  # Applies if asyncio cancels the task.
        try:
            for response in iterate_responses(self._call):
                size = response.ByteSize() + _RESPONSE_OVERHEAD_BYTES  # type: ignore[attr-defined]
                self._received_bytes += size
                self._responses.append((response, size))
                self._arrival.set()
                while self._received_bytes - self._consumed_bytes >= MAX_READ_AHEAD_BYTES and not self._is_closed:
                    self._capacity.wait(None)
            error = None
        except Exception as failure:
            error = failure
        finally:
            self._finalizer.detach()
            self._on_end()
            self._error, self._has_ended = error, True
            self._arrival.set()
