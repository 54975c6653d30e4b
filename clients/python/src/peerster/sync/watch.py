# Generated from peerster.aio by scripts/generate/unasync.py. DO NOT EDIT.
"""Streams of messages and of cluster members that survive lost connections and node restarts.

A watch is subscribed, reconnecting or closed. After a transient error, it resubscribes with exponential backoff. A
message watch continues from its last resume token, which ``ResumeState`` tracks. A member watch starts with a snapshot.

Each read is a foreground wait, which advances an emulated network, or a background read, which never does. See "Watches
and virtual time" in clients/README.md.
"""

from __future__ import annotations

import threading
import uuid
from abc import abstractmethod
from collections import deque
from collections.abc import Iterator
from dataclasses import dataclass
from types import TracebackType
from typing import TYPE_CHECKING, Any, Generic, TypeVar

import grpc

from peerster._deadline import Deadline
from peerster._requests import Seconds, duration
from peerster._responses import convert
from peerster._resume import Backoff, ResumeState
from peerster.sync._channel import (
    CALL_TIMEOUT_SECONDS,
    WATCH_METADATA_KEY,
    In,
    Metadata,
    Stream,
    call,
    poll_watch,
    take_first,
)
from peerster.sync._grpc import BACKGROUND_HINT, FOREGROUND_HINT, NodeStub, is_foreground, sleep
from peerster.sync._interrupts import defer_interrupts
from peerster.errors import PeersterError, timed_out
from peerster.models import MemberChange, MemberSnapshot, Message
from peerster.v1 import node_pb2 as pb

if TYPE_CHECKING:
    from peerster.sync._grpc import UnaryStreamMultiCallable

DEFAULT_VIRTUAL_TIMEOUT_SECONDS = 60.0
"""Virtual time for which an emulated network runs during a foreground wait without a timeout."""

STALL_TIMEOUT_SECONDS = 20.0
"""Real time after which a background reader fails if its next message needs a virtual clock that is not advancing."""

HEARTBEATS_PER_STALL_TIMEOUT = 4

RESUBSCRIBE_TIMEOUT_SECONDS = 10.0
"""Timeout for one attempt to resubscribe. gRPC can leave a call pending forever if the server exits at that moment."""

EXPLAIN_TIMEOUT_SECONDS = 1.0
"""Timeout for the call that fetches the explanation after a wait has timed out."""

_Item = TypeVar("_Item")
_Response = TypeVar("_Response")
_Self = TypeVar("_Self", bound="_ReconnectingWatch[Any, Any]")


def _timeout_error(message: str) -> PeersterError:
    return PeersterError(grpc.StatusCode.DEADLINE_EXCEEDED, message, "TIMED_OUT")


def _virtual_timeout_error(seconds: float, explanation: str = "") -> PeersterError:
    return _timeout_error(
        f"nothing was received within {seconds:g} s of virtual time{explanation and f': {explanation}'}\n"
        f"To read in the background without advancing virtual time, {BACKGROUND_HINT}"
    )


@dataclass(frozen=True)
class WaitOptions:
    """The settings that determine how a watch waits. See ``Node.watch``."""

    timeout: Seconds | None
    default_timeout: Seconds | None
    advance_time: bool | None
    owner: threading.Thread
    """The thread that created the client."""


class _Loop(Iterator[_Item]):
    """The iterator of a loop over a watch."""

    def __init__(self, watch: _ReconnectingWatch[_Item, Any]) -> None:
        self._watch = watch

    def __next__(self) -> _Item:
        return self._watch._next(is_loop=True)


class _ReconnectingWatch(Iterator[_Item], Generic[_Item, _Response]):
    """The iteration, timeouts and reconnection that all watches have in common."""

    def __init__(self, target: str, stub: NodeStub, metadata: Metadata, options: WaitOptions) -> None:
        self._target = target
        self._rpc = stub
        self._metadata = metadata
        self._options = options
        self._virtual = False
        self._responses: Stream[_Response] | None = None
        self._stream_id = ""  # Identifies the current stream in the calls that advance virtual time.
        self._subscribed = False
        self._closed = False
        self._backoff = Backoff()
        self._buffer: deque[_Item] = deque()

    def _open(self: _Self) -> _Self:
        """Waits until the subscription is active."""
        try:
            self._subscribe(Deadline(CALL_TIMEOUT_SECONDS))
        except BaseException:
            self.close()
            raise
        return self

    def __repr__(self) -> str:
        state = "closed" if self._closed else "subscribed" if self._subscribed else "reconnecting"
        return f"<{type(self).__name__} node={self._target!r} {state}>"

    def __enter__(self: _Self) -> _Self:
        return self

    def __exit__(
        self, exc_type: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        self.close()

    def __iter__(self) -> Iterator[_Item]:
        return _Loop(self)

    def __next__(self) -> _Item:
        return self._next(is_loop=False)

    def _next(self, is_loop: bool) -> _Item:
        options = self._options
        foreground = is_foreground(is_loop, options.owner) if options.advance_time is None else options.advance_time
        deadline = Deadline(options.default_timeout if foreground and options.timeout is None else options.timeout)
        stall_deadline = Deadline(STALL_TIMEOUT_SECONDS if not foreground and options.advance_time is None else None)
        while not self._buffer:
            with defer_interrupts():
                response = self._read(deadline, foreground)
            # A heartbeat that was queued before this read began may describe a stall that has ended.
            if response is not None and stall_deadline.remaining() == 0:
                self._check_stall(response)
        self._backoff.reset()
        return take_first(self._buffer)

    def close(self) -> None:
        """Cancels the subscription and ends the iteration. The synchronous client allows calls from another thread."""
        self._closed = True
        if self._responses is not None:
            self._responses.close()

    @abstractmethod
    def _subscribe(self, deadline: Deadline) -> None:
        """Replaces the current stream, if any, with a new subscription."""

    @abstractmethod
    def _advance(self, timeout: float) -> None:
        """Runs the emulated network until the stream has an item to deliver, or raises TIMED_OUT."""

    @abstractmethod
    def _receive(self, responses: Stream[_Response], deadline: Deadline) -> _Response:
        """Reads one response, adds its items to the buffer and returns the response."""

    def _check_stall(self, response: _Response) -> None:
        """Raises TIMED_OUT if the response shows that the next item requires virtual time to advance."""

    def _read(self, deadline: Deadline, foreground: bool) -> _Response | None:
        """Reads one response, or makes one attempt to reconnect and returns None."""
        if self._closed:  # A foreground wait would otherwise advance an emulated network until its timeout.
            raise StopIteration
        virtual_timeout = DEFAULT_VIRTUAL_TIMEOUT_SECONDS if deadline.seconds is None else deadline.seconds
        try:
            if self._responses is None or not self._subscribed:
                if self._virtual and foreground:
                    self._advance(virtual_timeout)  # If the node is down, this call waits for its restart.
                    deadline = Deadline(None)
                self._resubscribe(deadline)
                return None
            if self._virtual and foreground:
                self._advance(virtual_timeout)
                deadline = Deadline(None)  # The server has enforced the timeout in virtual time.
            return self._receive(self._responses, deadline)
        except (PeersterError, StopIteration) as error:
            if self._closed:
                raise StopIteration from None
            if isinstance(error, PeersterError) and error.reason == "TIMED_OUT":
                if self._virtual and self._subscribed and not foreground:
                    hint = f"a background reader does not advance virtual time; to advance it, {FOREGROUND_HINT}"
                    raise timed_out(deadline, hint) from None
            if isinstance(error, PeersterError) and not error.is_transient:
                raise
        self._subscribed = False
        sleep(deadline.clamp(self._backoff.next_delay()))
        return None

    def _resubscribe(self, deadline: Deadline) -> None:
        """Makes one attempt to subscribe. The caller retries if the watch is still not subscribed."""
        try:
            self._subscribe(Deadline(deadline.clamp(RESUBSCRIBE_TIMEOUT_SECONDS)))
        except PeersterError as error:
            if error.reason != "TIMED_OUT":
                raise
            if deadline.remaining() == 0:
                raise timed_out(deadline) from None

    def _replace_stream(
        self, method: UnaryStreamMultiCallable[In, _Response], request: In, deadline: Deadline
    ) -> _Response:
        """Closes the current stream, if any, opens a new stream and returns its first response."""
        if self._responses is not None:
            self._responses.close()
        self._stream_id = uuid.uuid4().hex
        metadata = (*self._metadata, (WATCH_METADATA_KEY, self._stream_id))
        responses = self._responses = Stream.open(method, request, metadata)
        if self._closed:  # Another thread closed the watch before this stream was assigned.
            responses.close()
        return responses.read(deadline)


class Watch(_ReconnectingWatch[Message, pb.WatchRumorsResponse]):
    """An iterator over messages, returned by ``Node.watch`` and ``Network.watch``.

    If the watch continues in a different log, because the node has lost its data or another node answers, it yields an
    entry of kind ``MessageKind.RESET``. Messages may be repeated or missing after that entry. If the watch starts at
    the beginning and retention has deleted older messages, it yields an entry of kind ``MessageKind.TRUNCATED``.

    If no message arrives within the timeout, iteration raises PeersterError with reason TIMED_OUT. In a network, the
    error explains why matching private messages have not arrived. The watch remains usable and no message is lost.
    A foreground wait runs an emulated network only until the next message arrives. See ``Node.watch``.

    Call ``close``, or use the watch as a context manager, to cancel the subscription.
    """

    def __init__(
        self,
        target: str,
        stub: NodeStub,
        metadata: Metadata,
        resume: ResumeState,
        options: WaitOptions,
    ) -> None:
        super().__init__(target, stub, metadata, options)
        self._resume = resume
        resume.request.progress_interval.CopyFrom(duration(STALL_TIMEOUT_SECONDS / HEARTBEATS_PER_STALL_TIMEOUT))
        self._is_on_sockets = False  # Whether the node belongs to a network that runs in real time.
        self._best_effort_count = 0  # Number of best-effort messages that have been read from the current stream.

    def _receive(self, responses: Stream[pb.WatchRumorsResponse], deadline: Deadline) -> pb.WatchRumorsResponse:
        response = self._read_response(responses, deadline)
        messages = self._resume.read(response)
        self._best_effort_count += sum(message.best_effort for message in messages)
        self._buffer.extend(convert(Message, message) for message in messages)
        return response

    def _check_stall(self, response: pb.WatchRumorsResponse) -> None:
        if response.progress.stall_duration.ToTimedelta().total_seconds() >= STALL_TIMEOUT_SECONDS:
            raise _timeout_error(
                f"virtual time has not advanced for {STALL_TIMEOUT_SECONDS:g} s although "
                f"{response.progress.pending_message}. A background reader does not advance virtual time. To advance "
                f"it, {FOREGROUND_HINT}. To keep waiting for other calls to advance it, pass advance_time=False"
            )

    def _advance(self, timeout: float) -> None:
        start = self._resume.request
        request = pb.ListMessagesRequest(
            page_token=start.resume_token, page_size=1, filter=start.filter, wait_timeout=duration(timeout)
        )
        metadata = (*self._metadata, (WATCH_METADATA_KEY, f"{self._stream_id}:{self._best_effort_count}"))
        try:
            page, is_ready = poll_watch(self._rpc.ListMessages, request, metadata)
        except PeersterError as error:
            if error.reason == "RESUME_TOKEN_EXPIRED":  # The node restarted with a new log. The stream will report it.
                return
            raise
        if not is_ready and not page.messages and not page.next_page_token:
            raise _virtual_timeout_error(timeout, page.explanation)

    def _read_response(
        self, responses: Stream[pb.WatchRumorsResponse], deadline: Deadline
    ) -> pb.WatchRumorsResponse:
        """Returns the next response. After a timeout, asks the network server which private messages are missing."""
        try:
            return responses.read(deadline)
        except PeersterError as error:
            if error.reason != "TIMED_OUT" or not self._is_on_sockets:
                raise
        start = self._resume.request
        request = pb.ListMessagesRequest(
            page_token=start.resume_token, page_size=1, filter=start.filter, wait_timeout=duration(0)
        )
        try:
            page = call(self._rpc.ListMessages, request, self._metadata, EXPLAIN_TIMEOUT_SECONDS)
        except PeersterError:
            raise timed_out(deadline) from None
        raise timed_out(deadline, page.explanation)

    def _subscribe(self, deadline: Deadline) -> None:
        self._best_effort_count = 0
        first = self._replace_stream(self._rpc.WatchRumors, self._resume.request, deadline)
        self._virtual = first.subscribed.virtual_time
        self._is_on_sockets = not first.subscribed.virtual_time and "peerster-node" in dict(self._metadata)
        self._buffer.extend(convert(Message, message) for message in self._resume.read(first))
        self._subscribed = True


class MemberWatch(_ReconnectingWatch[MemberSnapshot | MemberChange, pb.WatchMembersResponse]):
    """An iterator over the members of a cluster, returned by ``Node.watch_members``.

    The first item is a ``MemberSnapshot``, and each later change is a ``MemberChange``. After a reconnection, or if the
    reader falls too far behind, the watch yields a new snapshot that replaces all earlier items.

    If nothing changes within the timeout, iteration raises PeersterError with reason TIMED_OUT, and the watch remains
    usable. Call ``close``, or use the watch as a context manager, to cancel the subscription.
    """

    _revision = ""

    def _subscribe(self, deadline: Deadline) -> None:
        first = self._replace_stream(self._rpc.WatchMembers, pb.WatchMembersRequest(), deadline)
        self._virtual = first.virtual_time
        self._accept(first)
        self._subscribed = True

    def _advance(self, timeout: float) -> None:
        request = pb.ListMembersRequest(page_size=1, revision=self._revision, wait_timeout=duration(timeout))
        metadata = (*self._metadata, (WATCH_METADATA_KEY, self._stream_id))
        if (call(self._rpc.ListMembers, request, metadata, None)).revision == self._revision:
            raise _virtual_timeout_error(timeout)

    def _receive(self, responses: Stream[pb.WatchMembersResponse], deadline: Deadline) -> pb.WatchMembersResponse:
        response = responses.read_content(deadline)
        self._accept(response)
        return response

    def _accept(self, response: pb.WatchMembersResponse) -> None:
        self._revision = response.revision
        if response.HasField("snapshot"):
            self._buffer.append(convert(MemberSnapshot, response.snapshot))
        elif response.HasField("change"):
            self._buffer.append(convert(MemberChange, response.change))
