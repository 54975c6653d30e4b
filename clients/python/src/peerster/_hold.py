"""Keeps messages from an application, without breaking an order that its node guarantees (``EventLoop.hold``)."""

from collections import Counter
from collections.abc import Callable, Hashable
from dataclasses import dataclass
from typing import Self

from peerster.enums import MessageKind
from peerster.models import Message


class Hold:
    """Keeps messages from applications until ``release`` or the end of a ``with`` block. ``EventLoop.hold`` returns it."""

    def __init__(self, predicate: Callable[[str, Message], object], on_release: Callable[[Hold], None]) -> None:
        self._predicate, self._on_release = predicate, on_release
        self._is_active = True

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.release()

    def release(self) -> None:
        """Holds no more messages. When the loop runs, it delivers the held messages in their order of arrival."""
        if self._is_active:
            self._is_active = False
            self._on_release(self)


@dataclass
class HeldEvent:
    """A message, or the end of the catch-up if ``message`` is None.

    Attributes:
        sequence: Equal for the messages that must stay in order. None if a message can overtake any other.
        holds: The holds that have selected the message.
        calls: The description and the call of each handler.
    """

    message: Message | None
    sequence: Hashable
    holds: list[Hold]
    calls: list[tuple[str, Callable[[], object]]]


def find_sequence(message: Message, *, are_epochs_ordered: bool) -> Hashable:
    """Returns the ``sequence`` of a ``HeldEvent``."""
    if message.kind in (MessageKind.RUMOR, MessageKind.GAP):
        return "broadcast", message.origin, None if are_epochs_ordered else message.epoch
    if message.kind is MessageKind.PRIVATE and not message.best_effort:
        return "private", message.origin, message.destination
    return None


class HeldEvents:
    """The events that one instance of an application has yet to receive, in their order of arrival.

    Attributes:
        streaks: For each origin, the number of its latest messages that are all held.
    """

    def __init__(self) -> None:
        self.events: list[HeldEvent] = []
        self.streaks: Counter[str] = Counter()
        self._sequences: set[Hashable] = set()

    def try_add(self, event: HeldEvent) -> bool:
        """Adds an event if it is held or must follow a held event. The end of the catch-up follows the whole log."""
        is_behind = event.sequence in self._sequences if event.message else bool(self._sequences)
        is_held = is_behind or any(hold._is_active for hold in event.holds)
        if message := event.message:
            self.streaks[message.origin] = self.streaks[message.origin] + 1 if is_held else 0
        if not is_held:
            return False
        self.events.append(event)
        if event.sequence is not None:
            self._sequences.add(event.sequence)
        return True

    def take_released(self) -> list[HeldEvent]:
        events, self.events, self._sequences = self.events, [], set()
        self.streaks.clear()
        return [event for event in events if not self.try_add(event)]
