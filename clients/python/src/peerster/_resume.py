"""Position tracking and deduplication for watches. Performs no I/O, so both clients share it."""

from __future__ import annotations

from collections.abc import Iterable

from peerster.v1 import node_pb2 as pb

INITIAL_BACKOFF_SECONDS = 0.05
MAX_BACKOFF_SECONDS = 1.0


class Backoff:
    """The exponentially growing delay between attempts to reconnect."""

    def __init__(self) -> None:
        self._seconds = INITIAL_BACKOFF_SECONDS

    def reset(self) -> None:
        self._seconds = INITIAL_BACKOFF_SECONDS

    def next_delay(self) -> float:
        """Returns the delay before the next attempt, in seconds, and doubles the following delay."""
        delay, self._seconds = self._seconds, min(2 * self._seconds, MAX_BACKOFF_SECONDS)
        return delay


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
        self.request = pb.WatchRumorsRequest(
            resume_token=resume_token or "", from_beginning=from_beginning and not resume_token, filter=message_filter
        )
        """The request for the next subscription."""
        self.subscribed = False
        self._seen = Deduplicator()

    @property
    def needs_vector(self) -> bool:
        """Whether the watch must fetch the node's version vector before it starts.

        A watch that starts at the end of the log must treat existing rumors as seen, because the node will accept them
        again if it restarts without its log.
        """
        return not (self.subscribed or self.request.from_beginning or self.request.resume_token)

    def begin(self, log_reset: bool, vector: Iterable[pb.VersionVectorEntry]) -> None:
        """Records that a subscription has been established."""
        if log_reset:
            self._seen.restart()
        self._seen.mark_seen(vector)
        self.subscribed = True

    def read(self, response: pb.WatchRumorsResponse) -> list[pb.NodeMessage]:
        """Advances the resume token and returns the response's messages, without duplicates."""
        new_messages = [message for message in response.batch.messages if self._seen.add(message)]
        self.request.resume_token = response.resume_token
        return new_messages


_Key = tuple[str, str, str]
"""(node, epoch, origin). A network-wide watch tracks each node separately, and IDs restart in each epoch."""


class Deduplicator:
    """Filters out rumors that a node accepts for a second time after it restarts with an empty log.

    A single log contains no duplicates, so IDs are compared only with those from earlier logs. Messages without an ID
    cannot be recognized and always pass.
    """

    def __init__(self) -> None:
        self._highest: dict[_Key, int] = {}
        self._earlier: dict[_Key, int] = {}
        self._first: dict[_Key, pb.NodeMessage] = {}

    def restart(self) -> None:
        """Records that the node has started a new log."""
        self._earlier = dict(self._highest)

    def mark_seen(self, origins: Iterable[pb.VersionVectorEntry]) -> None:
        """Marks every rumor in a version vector as seen."""
        for entry in origins:
            self._record(("", entry.epoch, entry.origin), entry.last_id)

    def add(self, message: pb.NodeMessage) -> bool:
        """Records a message and returns whether it is new."""
        if message.kind not in (pb.MESSAGE_KIND_RUMOR, pb.MESSAGE_KIND_GAP):
            return True
        key = (message.node, message.epoch, message.origin)
        if message.kind == pb.MESSAGE_KIND_GAP:
            # Report only the IDs that earlier logs have not covered.
            message.gap.first_id = max(message.gap.first_id, self._earlier.get(key, 0) + 1)
            self._record(key, message.gap.last_id)
            return message.gap.first_id <= message.gap.last_id
        # A rumor that the node itself published is always new, even if it reuses an ID from before a restart.
        is_own = message.received_from == ""
        if not is_own:
            self._detect_id_reuse(key, message)
        is_new = is_own or message.id > self._earlier.get(key, 0)
        self._record(key, message.id)
        return is_new

    def _detect_id_reuse(self, key: _Key, message: pb.NodeMessage) -> None:
        # If the first ID that was seen reappears with a different text, every node that had the rumor has lost its
        # state and the origin is numbering its rumors from 1 again.
        first = self._first.setdefault(key, message)
        if first.id == message.id and first.text != message.text:
            self._first[key] = message
            self._highest.pop(key, None)
            self._earlier.pop(key, None)

    def _record(self, key: _Key, rumor_id: int) -> None:
        if rumor_id > self._highest.get(key, 0):
            self._highest[key] = rumor_id
