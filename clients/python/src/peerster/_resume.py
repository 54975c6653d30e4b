"""How far a watch has come, and how it goes on after a cut. Without I/O: both kinds of client stand on it."""

from __future__ import annotations

from collections.abc import Iterable

from peerster.v1 import node_pb2 as pb

Start = str
"""Where a watch begins: ``now``, ``beginning`` (with the oldest message kept), or after a message, by the ``resume_token`` of that or of what ``send`` returned."""

FIRST_PAUSE = 0.01
LONGEST_PAUSE = 1.0


class Resume:
    """The state of one watch over its subscriptions."""

    def __init__(self, start: Start, message_filter: pb.MessageFilter | None) -> None:
        if not start:
            raise ValueError('start is empty: give "now", "beginning", or the resume_token of a message')
        after = "" if start in ("now", "beginning") else start
        self.request = pb.WatchRumorsRequest(resume_token=after, from_beginning=start == "beginning", filter=message_filter)
        """To subscribe, at first or again."""
        self.subscribed = False
        self.pause = FIRST_PAUSE
        self._seen = Seen()

    @property
    def needs_vector(self) -> bool:
        """Whoever begins now has "seen" what the node held before: a restarted node will tell it all again."""
        return not (self.subscribed or self.request.from_beginning or self.request.resume_token)

    def begin(self, log_reset: bool, vector: Iterable[pb.VersionVectorEntry]) -> None:
        """The subscription stands."""
        if log_reset:
            self._seen.restart()
        self._seen.before(vector)
        self.subscribed = True

    def read(self, response: pb.WatchRumorsResponse) -> list[pb.NodeMessage]:
        """The messages of a response that are new, after having noted where to resume."""
        fresh = [message for message in response.batch.messages if self._seen.add(message)]
        self.request.resume_token = response.resume_token
        if fresh:
            self.pause = FIRST_PAUSE
        return fresh

    def next_pause(self) -> float:
        """Seconds until the next attempt."""
        pause, self.pause = self.pause, min(2 * self.pause, LONGEST_PAUSE)
        return pause


_Key = tuple[str, int, str]
"""A node, and an epoch of an origin: in the stream of all nodes each of them has a vector of its own, and so has each epoch."""


class Seen:
    """A vector of what was seen.

    Within one log nothing comes twice, so it is only asked after a restart of the node, whose new log tells the network's rumors again.
    Messages without ids (simple mode) cannot be recognized and pass.
    """

    def __init__(self) -> None:
        self._highest: dict[_Key, int] = {}
        self._earlier: dict[_Key, int] = {}
        self._first: dict[_Key, pb.NodeMessage] = {}
        self._epochs: dict[str, int] = {}
        """That of each origin when the watch began: those before it are old."""

    def restart(self) -> None:
        """Another log begins."""
        self._earlier = dict(self._highest)

    def before(self, origins: Iterable[pb.VersionVectorEntry]) -> None:
        """Counts as seen whatever a vector holds."""
        for each in origins:
            self._epochs[each.origin] = each.epoch
            self._note(("", each.epoch, each.origin), each.last_id)

    def add(self, message: pb.NodeMessage) -> bool:
        """Notes a message. Whether it is new."""
        if message.kind != pb.MESSAGE_KIND_RUMOR:
            return True
        key = (message.node, message.epoch, message.origin)
        # What was published on the node itself after its restart is new, even where it could not know that the id was taken.
        is_own = message.received_from == ""
        if not is_own:
            self._note_first(key, message)
        is_old = message.epoch < self._epochs.get(message.origin, 0)
        is_new = is_own or (not is_old and message.id > self._earlier.get(key, 0))
        self._note(key, message.id)
        return is_new

    def _note_first(self, key: _Key, message: pb.NodeMessage) -> None:
        # If the id of the first rumor comes again with another text, all nodes that held it have lost their memory, and the origin counts from 1 again.
        first = self._first.setdefault(key, message)
        if first.id == message.id and first.text != message.text:
            self._first[key] = message
            self._highest.pop(key, None)
            self._earlier.pop(key, None)

    def _note(self, key: _Key, number: int) -> None:
        if number > self._highest.get(key, 0):
            self._highest[key] = number
