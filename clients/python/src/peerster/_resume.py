"""Position tracking and deduplication for watches. Performs no I/O, so both clients share it."""

from collections import defaultdict
from collections.abc import Iterable
from dataclasses import dataclass

from peerster._requests import build
from peerster.v1 import node_pb2 as pb

INITIAL_BACKOFF_SECONDS = 0.05
MAX_BACKOFF_SECONDS = 1.0


class Backoff:
    """The exponentially growing delay between attempts to reconnect."""

    def __init__(self) -> None:
        self._seconds = INITIAL_BACKOFF_SECONDS

    def next_delay(self) -> float:
        """Returns the delay before the next attempt, in seconds, and doubles the following delay."""
        delay, self._seconds = self._seconds, min(2 * self._seconds, MAX_BACKOFF_SECONDS)
        return delay


def watch_entries(response: pb.WatchRumorsResponse) -> Iterable[pb.NodeMessage]:
    """Yields the messages of a response, or the entries that report a reset and a truncation."""
    if response.subscribed.log_reset:
        yield pb.NodeMessage(kind=pb.MESSAGE_KIND_RESET, resume_token=response.resume_token)
    if response.subscribed.truncated:
        yield pb.NodeMessage(kind=pb.MESSAGE_KIND_TRUNCATED, resume_token=response.resume_token)
    yield from response.batch.messages


def page_entries(page: pb.ListMessagesResponse) -> Iterable[pb.NodeMessage]:
    """Yields the messages of a page, after the entry that reports a truncation, if any."""
    if page.truncated:
        yield pb.NodeMessage(kind=pb.MESSAGE_KIND_TRUNCATED)
    yield from page.messages


class ResumeState:
    """The state that a watch carries from one subscription to the next."""

    def __init__(
        self,
        resume_token: str | None = None,
        from_beginning: bool = False,
        message_filter: pb.MessageFilter | None = None,
    ) -> None:
        if resume_token == "":
            raise ValueError("resume_token is empty: pass the token of a message, or None")
        self.request = build(
            pb.WatchRumorsRequest,
            resume_token=resume_token or "",
            from_beginning=from_beginning and not resume_token,
            filter=message_filter,
        )
        """The request for the next subscription."""
        self._seen = Deduplicator(self.request.from_beginning)

    def read(self, response: pb.WatchRumorsResponse) -> list[pb.NodeMessage]:
        """Advances the resume token and returns the response's messages without duplicates, or its notices."""
        # The rumors that precede the watch would otherwise look new in a later log.
        self._seen.mark_seen(response.subscribed.version_vector)
        self.request.resume_token = response.resume_token
        return [message for message in watch_entries(response) if self._seen.add(message)]


@dataclass
class _IdRange:
    """An inclusive range of rumor IDs."""

    first: int
    last: int


class _Sequence:
    """The IDs that a watch has read from one origin and epoch at one node."""

    def __init__(self) -> None:
        self._earlier: list[_IdRange] = []
        self._current: list[_IdRange] = []
        self._is_open = False  # Whether the next rumor extends the last current range. False after a gap.
        self._last_id = 0  # The highest ID that was delivered or reported in a gap.
        self._earlier_last_id = 0

    def start_new_log(self) -> None:
        self._earlier = self._current + [
            old
            for old in self._earlier
            if not any(new.first <= old.first and old.last <= new.last for new in self._current)
        ]
        self._current = []
        self._is_open = False
        self._earlier_last_id = self._last_id

    def record(self, first: int, last: int) -> None:
        """Records a range of IDs. If a range is open, extends that range instead."""
        if not self._is_open:
            self._current.append(_IdRange(first, last))
            self._is_open = True
        self._current[-1].last = max(self._current[-1].last, last)
        self._last_id = max(self._last_id, last)

    def is_in_earlier_log(self, rumor_id: int) -> bool:
        return bool(self._earlier) and any(ids.first <= rumor_id <= ids.last for ids in self._earlier)

    def add_gap(self, gap: pb.Gap) -> bool:
        """Removes the IDs that earlier logs have covered from a gap, and returns whether any ID remains."""
        gap.first_id = max(gap.first_id, self._earlier_last_id + 1)
        self._is_open = False
        self._last_id = max(self._last_id, gap.last_id)
        return gap.first_id <= gap.last_id


_Key = tuple[str, str]
"""(epoch, origin). IDs restart in each epoch."""


class Deduplicator:
    """Filters out rumors that a watch reads again after a log reset.

    A log has the rumors of each origin and epoch in ID order, without duplicates. A watch has therefore delivered every
    matching rumor between the first and the last ID that it has read from a log, except for gaps. A rumor in a later
    log is dropped only if such a range contains its ID. The highest ID alone would not be enough, because a later log
    can have rumors that an earlier log had skipped or evicted.

    Only an origin, an epoch and an ID together identify a rumor, so all other messages pass. In the course mode, there
    are no epochs, and a restarted node can reuse an ID.
    """

    def __init__(self, from_beginning: bool) -> None:
        # The node name is empty except in a network-wide watch.
        self._nodes: defaultdict[str, dict[_Key, _Sequence]] = defaultdict(dict)
        # Whether the IDs below the first ID of a new sequence precede the start of the watch, and so count as seen.
        self._starts_mid_log = not from_beginning

    def mark_seen(self, origins: Iterable[pb.VersionVectorEntry]) -> None:
        """Marks every rumor in a version vector as seen."""
        for entry in origins:
            self._sequence("", (entry.epoch, entry.origin)).record(1, entry.last_id)

    def add(self, message: pb.NodeMessage) -> bool:
        """Records an entry and returns whether the watch must deliver it."""
        kind, epoch, rumor_id = message.kind, message.epoch, message.id  # Each read of a protobuf field is slow.
        if kind == pb.MESSAGE_KIND_RESET:
            self._starts_mid_log = False
            for sequence in self._nodes[message.node].values():
                sequence.start_new_log()
        if not epoch or kind not in (pb.MESSAGE_KIND_RUMOR, pb.MESSAGE_KIND_GAP):
            return True
        sequence = self._sequence(message.node, (epoch, message.origin))
        if kind == pb.MESSAGE_KIND_GAP:
            return sequence.add_gap(message.gap)
        sequence.record(rumor_id, rumor_id)
        return not sequence.is_in_earlier_log(rumor_id)

    def _sequence(self, node: str, key: _Key) -> _Sequence:
        sequences = self._nodes[node]
        if key not in sequences:
            sequences[key] = _Sequence()
            if self._starts_mid_log:
                sequences[key].record(1, 0)
        return sequences[key]
