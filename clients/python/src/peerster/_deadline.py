"""Deadlines on the monotonic clock."""

from datetime import timedelta

from peerster._clock import monotonic_ns
from peerster._requests import Seconds


class Deadline:
    """A timeout that starts now and spans several operations. A timeout of None never expires."""

    def __init__(self, timeout: Seconds | None) -> None:
        self.seconds = timeout.total_seconds() if isinstance(timeout, timedelta) else timeout
        self._end = None if self.seconds is None else monotonic_ns() / 1e9 + self.seconds

    def remaining(self) -> float | None:
        """Returns the remaining seconds (0 after expiry), or None if there is no deadline."""
        return None if self._end is None else max(0.0, self._end - monotonic_ns() / 1e9)
