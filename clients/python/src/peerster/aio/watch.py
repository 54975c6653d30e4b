"""Streams of messages and of cluster members that survive lost connections and node restarts.

A receiver owns the stream, and a read only waits. The receiver is a ``Subscription``, which runs in the background until
the watch or its client is closed, or until a final error. A read takes updates from the receiver's buffer until it has
an item, so a timeout or an interrupt ends nothing but that read.

In virtual time, the read drives both the clock and the receiver, so that real time does not decide what the watch sees.
Whenever the buffer is empty, the read acts on the receiver's status and then waits for the receiver's next update. All
clients share these steps. See the overview of clients/typescript/src/subscription.ts.
"""

import copy
from abc import abstractmethod
from collections import deque
from collections.abc import AsyncIterator
from contextlib import suppress
from typing import Self, cast

from peerster._deadline import Deadline
from peerster._requests import Seconds, duration, timeout_seconds
from peerster._responses import convert
from peerster._resume import ResumeState
from peerster.aio._channel import WATCH_METADATA_KEY, current_flush, flush_loop, poll_watch, take_first
from peerster.aio._grpc import BACKGROUND_HINT, FOREGROUND_HINT, is_foreground
from peerster.aio._interrupts import defer_interrupts
from peerster.aio._subscription import Client, Status, Subscription, Update
from peerster.errors import PeersterError, timed_out, timeout_error
from peerster.models import MemberChange, MemberSnapshot, Message
from peerster.v1 import node_pb2 as pb

DEFAULT_VIRTUAL_TIMEOUT_SECONDS = 60.0
"""Default timeout of a foreground wait in an emulated network."""

STALL_TIMEOUT_SECONDS = 20.0
"""Real time after which a background reader fails if its next message needs a virtual clock that is not advancing."""

HEARTBEATS_PER_STALL_TIMEOUT = 4

EXPLAIN_TIMEOUT_SECONDS = 1.0
"""Timeout for the call that fetches the explanation after a read has timed out."""

POLL_RETRY_INTERVAL_SECONDS = 0.25
"""Time after which a failed poll is repeated. The failure usually ends the stream sooner."""


class _Loop[_Item](AsyncIterator[_Item]):
    """The iterator of a loop over a watch."""

    def __init__(self, watch: _BaseWatch[_Item]) -> None:
        self._watch = watch

    async def __anext__(self) -> _Item:
        return await self._watch._read(is_loop=True)


class _BaseWatch[_Item](AsyncIterator[_Item]):
    """The reads of a watch. Its state follows the updates that it has taken, so the receiver never changes it."""

    def __init__(self, client: Client, timeout: Seconds | None, advance_time: bool | None) -> None:
        self._client = client
        self._advance_time = client.default_advance_time if advance_time is None else advance_time
        self._timeout = None if timeout is None else timeout_seconds(timeout)
        self._items: deque[_Item] = deque()
        self._latest = Update("")

    async def _open(self, request: pb.WatchRumorsRequest | pb.WatchMembersRequest) -> Self:
        """Starts the receiver, and waits until the subscription is active."""
        with defer_interrupts():
            await flush_loop()
            self._subscription = Subscription(self._client, copy.copy(request), owner=self)
            try:
                self._take(await self._subscription.next(None))
            except BaseException:
                self.close()
                raise
        return self

    def __repr__(self) -> str:
        subscription = self._subscription
        state = "closed" if subscription.is_closed else "subscribed" if subscription.is_subscribed else "reconnecting"
        return f"<{type(self).__name__} node={self._client.name!r} {state}>"

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        self.close()

    def __aiter__(self) -> AsyncIterator[_Item]:
        return _Loop(self)

    async def __anext__(self) -> _Item:
        return await self._read(is_loop=False)

    def close(self) -> None:
        """Cancels the subscription and ends the iteration. The synchronous client allows calls from another thread."""
        self._subscription.close()

    async def _read(self, is_loop: bool) -> _Item:
        subscription, client = self._subscription, self._client
        foreground = is_foreground(is_loop, client.thread) if self._advance_time is None else self._advance_time
        if not foreground:
            client.uses_real_time.set()
        if self._items and not subscription.is_closed:
            return take_first(self._items)
        advances_time, timeout = foreground and subscription.is_virtual, self._timeout
        if timeout is None and foreground:
            timeout = client.default_timeout or (DEFAULT_VIRTUAL_TIMEOUT_SECONDS if advances_time else None)
        deadline = Deadline(timeout)
        stall_deadline = Deadline(STALL_TIMEOUT_SECONDS if not foreground and self._advance_time is None else None)
        has_retried = False
        while not self._items or subscription.is_closed:
            with defer_interrupts():
                if not subscription.is_subscribed and not subscription.is_ready and (crash := client.find_crash()):
                    raise crash
                latest, limit = self._latest, None
                if not advances_time or latest.status is Status.UNREACHABLE:
                    subscription.replace(latest, skip_backoff=False)
                    limit = deadline.remaining()
                elif latest.status is Status.DISCONNECTED or (latest.status is Status.REFUSED and not has_retried):
                    # An earlier refusal may be outdated. Running the network without a stream would then lose messages.
                    has_retried = not subscription.is_ready
                    subscription.replace(latest, skip_backoff=True)
                elif self._needs_poll():
                    if await self._advance(cast(float, timeout)):
                        subscription.replace(latest, skip_backoff=True)  # If the node was unavailable, it is back.
                    else:
                        limit = POLL_RETRY_INTERVAL_SECONDS
                try:
                    self._take(await subscription.next(limit))
                except TimeoutError:
                    if deadline.remaining() == 0:
                        raise timed_out(deadline, await self._explain(deadline, foreground)) from None
            # A heartbeat that was queued before this read began may describe a stall that has ended.
            if stall_deadline.remaining() == 0 and isinstance(self._latest.response, pb.WatchRumorsResponse):
                _check_stall(self._latest.response.progress)
        return take_first(self._items)

    def _needs_poll(self) -> bool:
        # Real time decides whether an update is in the buffer. This is harmless, because a poll that returns at once
        # has no effect, except during the run of an event loop, which checks its condition more often after any call.
        may_skip = self._subscription.is_ready and current_flush.get() is None
        return not self._subscription.is_closed and not may_skip

    async def _advance(self, seconds: float) -> bool:
        """Runs the network until the stream has a new response, or until an unavailable node is back.

        Returns false after a transient error. There is no limit in real time, because simulating the timeout can take
        arbitrarily long.
        """
        try:
            is_due, explanation = await self._poll(seconds, None)
        except PeersterError as error:
            if self._subscription.is_closed:  # The read reports the close.
                return True
            if error.reason == "RESUME_TOKEN_EXPIRED":  # The node has a new log, which the next stream reports.
                return True
            if error.is_transient:
                return False
            raise
        if not is_due and not self._subscription.is_closed:
            explanation = explanation or self._subscription.refusal
            raise timeout_error(
                f"nothing was received within {seconds:g} s of virtual time{explanation and f': {explanation}'}\n"
                f"To read in the background without advancing virtual time, {BACKGROUND_HINT}"
            )
        return True

    async def _explain(self, deadline: Deadline, foreground: bool) -> str:
        """Returns the probable cause of a timeout in real time, or an empty string."""
        if not self._subscription.is_subscribed:
            process_exit = (monitor := self._client.monitor) and monitor.describe()
            return process_exit or self._subscription.refusal or "the watch is reconnecting"
        if self._subscription.is_virtual:
            hint = f"a background reader does not advance virtual time; to advance it, {FOREGROUND_HINT}"
            return "" if foreground else hint
        # Only a network server can explain why private messages have not arrived.
        if deadline.seconds and isinstance(self, Watch) and "peerster-node" in dict(self._client.metadata):
            with suppress(PeersterError):
                return (await self._poll(0, EXPLAIN_TIMEOUT_SECONDS))[1]
        return ""

    @abstractmethod
    def _take(self, update: Update) -> None:
        """Stores an update as the latest one, together with its items and the position for the next poll."""

    @abstractmethod
    async def _poll(self, wait: float, timeout: float | None) -> tuple[bool, str]:
        """Waits for ``wait`` seconds of network time. Returns whether an update is due, and if not, an explanation."""


class Watch(_BaseWatch[Message]):
    """An iterator over messages, returned by ``Node.watch`` and ``Network.watch``.

    If the watch continues in a different log, because the node has lost its data or another node answers, it yields an
    entry of kind ``MessageKind.RESET``. Messages may be repeated or missing after that entry. If the watch starts at
    the beginning and retention has deleted older messages, it yields an entry of kind ``MessageKind.TRUNCATED``.

    If no message arrives within the timeout, iteration raises PeersterError with reason TIMED_OUT. In a network, the
    error explains why matching private messages have not arrived. The watch remains usable and no message is lost.
    A foreground wait runs an emulated network only until the next message arrives. See ``Node.watch``.

    A watch has one reader: only one thread or task may read from it at a time. Open one watch for each reader.

    Call ``close``, or use the watch as a context manager, to cancel the subscription.
    """

    def __init__(self, client: Client, timeout: Seconds | None, advance_time: bool | None, resume: ResumeState) -> None:
        super().__init__(client, timeout, advance_time)
        self._resume = resume
        resume.request.progress_interval.CopyFrom(duration(STALL_TIMEOUT_SECONDS / HEARTBEATS_PER_STALL_TIMEOUT))
        self._best_effort_count = 0  # Number of best-effort messages that have been taken from the latest stream.

    def _take(self, update: Update) -> None:
        if update.stream_id != self._latest.stream_id:
            self._best_effort_count = 0
        self._latest = update
        messages = [] if update.response is None else self._resume.read(update.response)
        self._best_effort_count += sum(message.best_effort for message in messages)
        self._items.extend(convert(Message, message) for message in messages)

    async def _poll(self, wait: float, timeout: float | None) -> tuple[bool, str]:
        start = self._resume.request
        request = pb.ListMessagesRequest(
            page_token=start.resume_token, page_size=1, filter=start.filter, wait_timeout=duration(wait)
        )
        client, position = self._client, (WATCH_METADATA_KEY, f"{self._latest.stream_id}:{self._best_effort_count}")
        with self._subscription.polling() as on_start:
            metadata = (*client.metadata, position)
            page, is_ready = await poll_watch(client.rpc.ListMessages, request, metadata, timeout, on_start)
        return bool(is_ready or page.messages or page.next_page_token), page.explanation


class MemberWatch(_BaseWatch[MemberSnapshot | MemberChange]):
    """An iterator over the members of a cluster, returned by ``Node.watch_members``.

    The first item is a ``MemberSnapshot``, and each later change is a ``MemberChange``. After a reconnection, or if the
    reader falls too far behind, the watch yields a new snapshot that replaces all earlier items.

    If nothing changes within the timeout, iteration raises PeersterError with reason TIMED_OUT, and the watch remains
    usable. Call ``close``, or use the watch as a context manager, to cancel the subscription.

    A watch has one reader: only one thread or task may read from it at a time. Open one watch for each reader.
    """

    _revision = ""

    def _take(self, update: Update) -> None:
        self._latest, response = update, update.response or pb.WatchMembersResponse()
        self._revision = response.revision or self._revision
        if response.HasField("snapshot"):
            self._items.append(convert(MemberSnapshot, response.snapshot))
        elif response.HasField("change"):
            self._items.append(convert(MemberChange, response.change))

    async def _poll(self, wait: float, timeout: float | None) -> tuple[bool, str]:
        request = pb.ListMembersRequest(page_size=1, revision=self._revision, wait_timeout=duration(wait))
        metadata = (*self._client.metadata, (WATCH_METADATA_KEY, self._latest.stream_id))
        with self._subscription.polling() as on_start:
            page, _ = await poll_watch(self._client.rpc.ListMembers, request, metadata, timeout, on_start)
        return page.revision != self._revision, ""


def _check_stall(progress: pb.WatchProgress) -> None:
    """Raises TIMED_OUT if a heartbeat shows that the next message requires virtual time to advance."""
    if progress.stall_duration.ToTimedelta().total_seconds() >= STALL_TIMEOUT_SECONDS:
        raise timeout_error(
            f"virtual time has not advanced for {STALL_TIMEOUT_SECONDS:g} s although {progress.pending_message}. "
            f"A background reader does not advance virtual time. To advance it, {FOREGROUND_HINT}. "
            "To keep waiting for other calls to advance it, pass advance_time=False"
        )
