"""The runtime interface of a node: clock, timers and transport. It is implemented for sockets and for virtual time."""

from abc import ABC, abstractmethod
from typing import Callable


class Host(ABC):
    """Base class for runtimes. It stores the callbacks of pending timers. Times are in seconds."""

    def __init__(self) -> None:
        self._calls: dict[str, Callable[[], None]] = {}
        self._timer_count = 0

    @property
    @abstractmethod
    def now(self) -> float:
        """The current time, in seconds since an arbitrary starting point."""

    @abstractmethod
    def send(self, datagram: bytes, to: str) -> None:
        """Sends a datagram to an `ip:port` address."""

    @abstractmethod
    def schedule(self, timer: str, seconds: float | None) -> None:
        """Arranges for `fire(timer)` to be called after a delay. A delay of None cancels the timer."""

    def set_timer(self, seconds: float, call: Callable[[], None], name: str) -> Timer:
        """Schedules a callback. ``name`` labels the timer in the JSON Lines output."""
        self._timer_count += 1
        timer = f"{name} {self._timer_count}"
        self._calls[timer] = call
        self.schedule(timer, seconds)
        return Timer(self, timer)

    def cancel_timer(self, timer: str) -> None:
        """Cancels a timer if it is still pending."""
        if self._calls.pop(timer, None) is not None:
            self.schedule(timer, None)

    def fire(self, timer: str) -> None:
        """Runs a timer's callback unless the timer was canceled."""
        call = self._calls.pop(timer, None)
        if call is not None:
            call()


class Timer:
    """A scheduled call, returned by `Node.set_timer`."""

    def __init__(self, host: Host, name: str) -> None:
        self._host = host
        self._name = name

    def cancel(self) -> None:
        """Cancels the call. Has no effect if the timer has already fired."""
        self._host.cancel_timer(self._name)
