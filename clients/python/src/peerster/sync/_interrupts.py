"""Delays Ctrl-C until the client's state is consistent. ``peerster.aio._interrupts`` defines the same names.

Python runs a signal handler between any two statements of the main thread. An exception at such a point can drop a
response that has just been received, or leave one of gRPC's locks held. During a blocking call, the client therefore
replaces the handlers that commonly raise exceptions, and calls them only at safe points: while it waits, between the
handlers of an event loop, and when the call ends. Trio protects its scheduler in a similar way.

A signal that reaches no safe point within the grace period takes effect anyway, so that Ctrl-C and test timeouts still
end a handler that never returns.
"""

import _signal  # type: ignore[import-not-found]  # The wrappers in `signal` would slow down every call.
import _thread
import signal
import threading
from collections.abc import Callable
from contextlib import AbstractContextManager, nullcontext, suppress
from functools import wraps
from types import FrameType


_GRACE_PERIOD_SECONDS = 1.0
_POLL_INTERVAL_SECONDS = 0.1
"""Maximum length of one wait. A signal does not end the wait on Windows, or if another thread receives the signal."""
_SIGNALS = [getattr(signal, name) for name in ("SIGINT", "SIGTERM", "SIGALRM", "SIGPROF") if hasattr(signal, name)]


class _Handler:
    """Replaces a signal handler. Calls the original handler directly if no deferral is active."""

    def __init__(self, original: Callable[[int, FrameType | None], object]) -> None:
        self.original = original

    def __call__(self, number: int, frame: FrameType | None) -> None:
        if _Deferral.active is None:
            self.original(number, frame)
        else:
            _Deferral.active.receive(number, frame, self)


class _Deferral:
    """The outermost blocking call of the main thread."""

    active: _Deferral | None = None

    def __init__(self, wake: Callable[[], object] | None = None) -> None:
        self._wake = wake  # If set, waits are not safe points, and this function makes them end soon.
        self._is_waiting = False
        self._pending: dict[int, tuple[_Handler, FrameType | None, _thread.LockType]] = {}
        self._overdue: set[int] = set()
        self._installed: dict[int, _Handler] = {}

    def __enter__(self) -> None:
        try:
            _Deferral.active = self
            for number in _SIGNALS:
                if callable(current := _signal.getsignal(number)):
                    self._installed[number] = current if isinstance(current, _Handler) else _Handler(current)
                    _signal.signal(number, self._installed[number])
        except BaseException:
            self.__exit__()
            raise

    def __exit__(self, *_: object) -> None:
        try:
            for number, handler in reversed(self._installed.items()):
                if _signal.getsignal(number) is handler:  # An application may have installed its own handler.
                    _signal.signal(number, handler.original)
        finally:
            _Deferral.active = None
            self.deliver()

    def receive(self, number: int, frame: FrameType | None, handler: _Handler) -> None:
        if self._is_waiting or number in self._overdue or (self._wake is None and _is_waiting_in_grpc(frame)):
            self._overdue.discard(number)
            was_waiting, self._is_waiting = self._is_waiting, False  # The cleanup after an exception is no safe point.
            handler.original(number, frame)
            self._is_waiting = was_waiting
        elif number not in self._pending:
            (delivered := _thread.allocate_lock()).acquire()
            self._pending[number] = handler, frame, delivered
            # The threading module takes locks that the interrupted code may hold.
            with suppress(RuntimeError):  # Python starts no threads while the interpreter is finalizing.
                _thread.start_new_thread(self._enforce, (number, delivered, threading.get_ident()))
            if self._wake is not None:
                self._wake()

    def deliver(self) -> None:
        """Calls the handlers of the pending signals."""
        for number in list(self._pending):
            if entry := self._pending.pop(number, None):
                handler, frame, delivered = entry
                delivered.release()
                handler.original(number, frame)

    def wait(self, lock: _thread.LockType, seconds: float) -> None:
        try:
            self._is_waiting = self._wake is None
            if self._is_waiting:
                self.deliver()
            lock.acquire(timeout=seconds)
        finally:
            self._is_waiting = False

    def _enforce(self, number: int, delivered: _thread.LockType, main_thread: int) -> None:
        """Sends a signal again if it is still pending after the grace period."""
        if not delivered.acquire(timeout=_GRACE_PERIOD_SECONDS) and self._pending.pop(number, None) is not None:
            self._overdue.add(number)
            if hasattr(signal, "pthread_kill"):
                signal.pthread_kill(main_thread, number)
            else:
                signal.raise_signal(number)


def _is_waiting_in_grpc(frame: FrameType | None) -> bool:
    """Returns whether a frame waits for the response to a unary call. gRPC cancels the call if that wait raises.

    If gRPC renames these private names, the grace period ends the wait. A future would need no private names, but it
    makes each call two to three times as expensive.
    """
    if frame is None or (frame.f_globals.get("__name__"), frame.f_code.co_name) != ("grpc._channel", "_blocking"):
        return False
    return "call" in frame.f_locals


def _is_main_thread() -> bool:
    return threading.get_ident() == threading.main_thread().ident


def defer_interrupts() -> AbstractContextManager[None]:
    """Returns a context in which an interrupt takes effect only during waits and at the end."""
    return _Deferral() if _Deferral.active is None and _is_main_thread() else nullcontext()


def run_with_checkpoints[Out](function: Callable[[Callable[[], None]], Out], wake: Callable[[], object]) -> Out:
    """Calls a function that an interrupt can end only where the function calls its argument, the checkpoint.

    An interrupt calls ``wake``, which must be reentrant, so that the function reaches a checkpoint soon.
    """
    if _Deferral.active is not None or not _is_main_thread():
        return function(lambda: None)
    deferral = _Deferral(wake)
    with deferral:
        return function(deferral.deliver)


def uninterrupted[**Parameters, Out](function: Callable[Parameters, Out]) -> Callable[Parameters, Out]:
    """Decorates a short operation that completes before an interrupt takes effect."""

    @wraps(function)
    def run(*args: Parameters.args, **kwargs: Parameters.kwargs) -> Out:
        return run_with_checkpoints(lambda _: function(*args, **kwargs), lambda: None)

    return run


class Wakeup:
    """Lets a thread wait for a change. Unlike ``threading.Event``, it has no lock that an exception could leave held."""

    def __init__(self) -> None:
        self._lock = _thread.allocate_lock()
        self._lock.acquire()

    def set(self) -> None:
        """Ends the current wait, or the next wait. Any thread and any signal handler may call this method."""
        with suppress(RuntimeError):
            self._lock.release()

    def wait(self, timeout: float | None) -> None:
        """Waits for ``set`` for at most ``timeout`` seconds. May return early, so check the condition again."""
        seconds = _POLL_INTERVAL_SECONDS if timeout is None else min(timeout, _POLL_INTERVAL_SECONDS)
        if (deferral := _Deferral.active) is not None and _is_main_thread():
            deferral.wait(self._lock, seconds)
        else:
            self._lock.acquire(timeout=seconds)
