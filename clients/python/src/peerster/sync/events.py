# Generated from peerster.aio by scripts/generate/unasync.py. DO NOT EDIT.
"""Streams of trace events and network events."""

from collections.abc import Callable, Iterable
from types import TracebackType
from typing import Any

from peerster.sync._channel import ItemStream, Stream


class EventStream[Event](ItemStream[Event]):
    """An iterator over events, returned by ``Node.events`` and ``Network.events``.

    If no event arrives within the timeout, iteration raises PeersterError with reason TIMED_OUT and the stream remains
    usable. Unlike a ``Watch``, the stream does not reconnect and does not advance virtual time.

    Attributes:
        missed_event_count: Number of events that the server skipped because this reader fell behind.
    """

    def __init__(self, responses: Stream[Any], extract_events: Callable[[Any], Iterable[Event]]) -> None:
        super().__init__(responses)
        self.missed_event_count = 0
        self._extract_events = extract_events

    def __repr__(self) -> str:
        return f"<EventStream missed_event_count={self.missed_event_count}>"

    def __enter__(self) -> EventStream[Event]:
        return self

    def __exit__(
        self, exc_type: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        self.close()

    def _accept(self, response: Any) -> None:
        self.missed_event_count += response.missed_event_count
        self._buffer.extend(self._extract_events(response))

    def close(self) -> None:
        """Cancels the subscription and ends the iteration."""
        self._responses.close()
