"""What runs a node: its clock, its timers, and its way to other nodes. There is one for sockets and one for virtual time."""

from __future__ import annotations

from abc import ABC, abstractmethod
from typing import Callable


class Host(ABC):
    """Keeps the calls that timers wait for. Times are seconds."""

    def __init__(self) -> None:
        self._calls: dict[str, Callable[[], None]] = {}
        self._timer_count = 0

    @property
    @abstractmethod
    def now(self) -> float:
        """Seconds since some time before the node started."""

    @abstractmethod
    def send(self, datagram: bytes, to: str) -> None:
        """Sends a datagram to an address, `ip:port`."""

    @abstractmethod
    def schedule(self, timer: str, seconds: float | None) -> None:
        """Calls `fire` with that name after so many seconds; None: not any more."""

    def set_timer(self, seconds: float, call: Callable[[], None], name: str) -> Timer:
        """Calls a function later. The name is for those who read the lines of JSON."""
        self._timer_count += 1
        timer = f"{name} {self._timer_count}"
        self._calls[timer] = call
        self.schedule(timer, seconds)
        return Timer(self, timer)

    def cancel_timer(self, timer: str) -> None:
        """Forgets a call, if it has not happened yet."""
        if self._calls.pop(timer, None) is not None:
            self.schedule(timer, None)

    def fire(self, timer: str) -> None:
        """Calls what a timer waits for."""
        call = self._calls.pop(timer, None)
        if call is not None:
            call()


class Timer:
    """A call that happens later, unless it is canceled."""

    def __init__(self, host: Host, name: str) -> None:
        self._host = host
        self._name = name

    def cancel(self) -> None:
        """Keeps the call from happening. Does nothing if it has happened."""
        self._host.cancel_timer(self._name)
