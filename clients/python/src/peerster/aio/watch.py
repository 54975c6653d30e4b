"""Streams of messages and of cluster members that survive lost connections and node restarts.

A watch is subscribed, reconnecting or closed. After a transient error, it resubscribes with exponential backoff. A
message watch continues from its last resume token, which ``ResumeState`` tracks. A member watch starts with a snapshot.
"""

from __future__ import annotations

from abc import abstractmethod
from collections import deque
from collections.abc import AsyncIterator
from types import TracebackType
from typing import TYPE_CHECKING, Any, Generic, TypeVar

from peerster._deadline import Deadline
from peerster._requests import Seconds, duration
from peerster._responses import convert
from peerster._resume import Backoff, ResumeState
from peerster.aio._channel import CALL_TIMEOUT_SECONDS, In, Metadata, Stream, call
from peerster.aio._grpc import NodeStub, sleep
from peerster.errors import PeersterError, timed_out
from peerster.models import MemberChange, MemberSnapshot, Message
from peerster.v1 import node_pb2 as pb

if TYPE_CHECKING:
    from peerster.aio._grpc import UnaryStreamMultiCallable

DEFAULT_VIRTUAL_TIMEOUT_SECONDS = 60.0
"""Virtual time for which an emulated network runs while a watch without a timeout waits for a message."""

RESUBSCRIBE_TIMEOUT_SECONDS = 10.0
"""Timeout for one attempt to resubscribe. gRPC can leave a call pending forever if the server exits at that moment."""

EXPLAIN_TIMEOUT_SECONDS = 1.0
"""Timeout for the call that fetches the explanation after a wait has timed out."""

_Item = TypeVar("_Item")
_Response = TypeVar("_Response")
_Self = TypeVar("_Self", bound="_ReconnectingWatch[Any, Any]")


class _ReconnectingWatch(AsyncIterator[_Item], Generic[_Item, _Response]):
    """The iteration, timeouts and reconnection that all watches have in common."""

    def __init__(
        self, target: str, stub: NodeStub, metadata: Metadata, timeout: Seconds | None, advance_time: bool
    ) -> None:
        self._target = target
        self._rpc = stub
        self._metadata = metadata
        self._timeout = timeout
        self._advance_time = advance_time
        self._virtual = False
        self._responses: Stream[_Response] | None = None
        self._subscribed = False
        self._closed = False
        self._backoff = Backoff()
        self._buffer: deque[_Item] = deque()

    async def _open(self: _Self) -> _Self:
        """Waits until the subscription is active."""
        try:
            await self._subscribe(Deadline(CALL_TIMEOUT_SECONDS))
        except BaseException:
            self.close()
            raise
        return self

    def __repr__(self) -> str:
        state = "closed" if self._closed else "subscribed" if self._subscribed else "reconnecting"
        return f"<{type(self).__name__} node={self._target!r} {state}>"

    async def __aenter__(self: _Self) -> _Self:
        return self

    async def __aexit__(
        self, exc_type: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        self.close()

    async def __anext__(self) -> _Item:
        deadline = Deadline(self._timeout)
        while not self._buffer:
            # While subscribed to an emulated node, the server enforces the timeout in virtual time.
            is_virtual_wait = self._virtual and self._subscribed
            await self._read(Deadline(None) if is_virtual_wait else deadline)
        self._backoff.reset()
        return self._buffer.popleft()

    def close(self) -> None:
        """Cancels the subscription and ends the iteration. The synchronous client allows calls from another thread."""
        self._closed = True
        if self._responses is not None:
            self._responses.close()

    @abstractmethod
    async def _subscribe(self, deadline: Deadline) -> None:
        """Replaces the current stream, if any, with a new subscription."""

    @abstractmethod
    async def _advance(self, timeout: Seconds) -> None:
        """Runs the emulated network until the stream has an item to deliver, or raises TIMED_OUT."""

    @abstractmethod
    async def _receive(self, responses: Stream[_Response], deadline: Deadline) -> None:
        """Reads one response and adds its items to the buffer."""

    async def _read(self, deadline: Deadline) -> None:
        """Reads one response, or makes one attempt to reconnect."""
        try:
            if self._responses is None or not self._subscribed:
                await self._resubscribe(deadline)
                return
            if self._virtual:
                await self._advance(DEFAULT_VIRTUAL_TIMEOUT_SECONDS if self._timeout is None else self._timeout)
            await self._receive(self._responses, deadline)
            return
        except (PeersterError, StopAsyncIteration) as error:
            if self._closed:
                raise StopAsyncIteration from None
            if isinstance(error, PeersterError) and not error.is_transient:
                raise
        self._subscribed = False
        await sleep(deadline.clamp(self._backoff.next_delay()))

    async def _resubscribe(self, deadline: Deadline) -> None:
        """Makes one attempt to subscribe. The caller retries if the watch is still not subscribed."""
        try:
            await self._subscribe(Deadline(deadline.clamp(RESUBSCRIBE_TIMEOUT_SECONDS)))
        except PeersterError as error:
            if error.reason != "TIMED_OUT":
                raise
            if deadline.remaining() == 0:
                raise timed_out(deadline) from None

    async def _replace_stream(
        self, method: UnaryStreamMultiCallable[In, _Response], request: In, deadline: Deadline
    ) -> _Response:
        """Closes the current stream, if any, opens a new stream and returns its first response."""
        if self._responses is not None:
            self._responses.close()
        responses = self._responses = Stream.open(method, request, self._metadata)
        if self._closed:  # Another thread closed the watch before this stream was assigned.
            responses.close()
        return await responses.read(deadline)


class Watch(_ReconnectingWatch[Message, pb.WatchRumorsResponse]):
    """An iterator over messages, returned by ``Node.watch`` and ``Network.watch``.

    If no message arrives within the timeout, iteration raises PeersterError with reason TIMED_OUT. In a network, the
    error explains why matching private messages have not arrived. The watch remains usable and no message is lost.
    By default, an emulated network runs only until the next message arrives.

    Call ``close``, or use the watch as a context manager, to cancel the subscription.
    """

    def __init__(
        self,
        target: str,
        stub: NodeStub,
        metadata: Metadata,
        resume: ResumeState,
        timeout: Seconds | None,
        advance_time: bool,
    ) -> None:
        super().__init__(target, stub, metadata, timeout, advance_time)
        self._resume = resume
        self._is_on_sockets = False  # Whether the node belongs to a network that runs in real time.

    async def _receive(self, responses: Stream[pb.WatchRumorsResponse], deadline: Deadline) -> None:
        messages = self._resume.read(await self._read_response(responses, deadline))
        self._buffer.extend(convert(Message, message) for message in messages)

    async def _advance(self, timeout: Seconds) -> None:
        start = self._resume.request
        request = pb.ListMessagesRequest(
            page_token=start.resume_token, page_size=1, filter=start.filter, wait_timeout=duration(timeout)
        )
        try:
            page = await call(self._rpc.ListMessages, request, self._metadata, None)
        except PeersterError as error:
            if error.reason == "RESUME_TOKEN_EXPIRED":  # The node restarted with a new log. The stream will report it.
                return
            raise
        if not page.messages and not page.next_page_token:
            raise timed_out(Deadline(timeout), page.explanation)

    async def _read_response(
        self, responses: Stream[pb.WatchRumorsResponse], deadline: Deadline
    ) -> pb.WatchRumorsResponse:
        """Returns the next response. After a timeout, asks the network server which private messages are missing."""
        try:
            return await responses.read(deadline)
        except PeersterError as error:
            if error.reason != "TIMED_OUT" or not self._is_on_sockets:
                raise
        start = self._resume.request
        request = pb.ListMessagesRequest(
            page_token=start.resume_token, page_size=1, filter=start.filter, wait_timeout=duration(0)
        )
        try:
            page = await call(self._rpc.ListMessages, request, self._metadata, EXPLAIN_TIMEOUT_SECONDS)
        except PeersterError:
            raise timed_out(deadline) from None
        raise timed_out(deadline, page.explanation)

    async def _subscribe(self, deadline: Deadline) -> None:
        first = await self._replace_stream(self._rpc.WatchRumors, self._resume.request, deadline)
        self._virtual = first.subscribed.virtual_time and self._advance_time
        self._is_on_sockets = not first.subscribed.virtual_time and "peerster-node" in dict(self._metadata)
        self._resume.begin(first.subscribed.log_reset, await self._initial_vector())
        self._resume.read(first)
        self._subscribed = True

    async def _initial_vector(self) -> list[pb.VersionVectorEntry]:
        if not self._resume.needs_vector:
            return []
        return list(
            (await call(self._rpc.GetVersionVector, pb.GetVersionVectorRequest(), self._metadata)).version_vector
        )


class MemberWatch(_ReconnectingWatch[MemberSnapshot | MemberChange, pb.WatchMembersResponse]):
    """An iterator over the members of a cluster, returned by ``Node.watch_members``.

    The first item is a ``MemberSnapshot``, and each later change is a ``MemberChange``. After a reconnection, or if the
    reader falls too far behind, the watch yields a new snapshot that replaces all earlier items.

    If nothing changes within the timeout, iteration raises PeersterError with reason TIMED_OUT, and the watch remains
    usable. Call ``close``, or use the watch as a context manager, to cancel the subscription.
    """

    _revision = ""

    async def _subscribe(self, deadline: Deadline) -> None:
        first = await self._replace_stream(self._rpc.WatchMembers, pb.WatchMembersRequest(), deadline)
        self._virtual = first.virtual_time and self._advance_time
        self._accept(first)
        self._subscribed = True

    async def _advance(self, timeout: Seconds) -> None:
        request = pb.ListMembersRequest(page_size=1, revision=self._revision, wait_timeout=duration(timeout))
        if (await call(self._rpc.ListMembers, request, self._metadata, None)).revision == self._revision:
            raise timed_out(Deadline(timeout))

    async def _receive(self, responses: Stream[pb.WatchMembersResponse], deadline: Deadline) -> None:
        self._accept(await responses.read(deadline))

    def _accept(self, response: pb.WatchMembersResponse) -> None:
        self._revision = response.revision
        if response.HasField("snapshot"):
            self._buffer.append(convert(MemberSnapshot, response.snapshot))
        elif response.HasField("change"):
            self._buffer.append(convert(MemberChange, response.change))
