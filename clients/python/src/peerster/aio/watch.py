"""A message stream that survives lost connections and node restarts.

A watch is subscribed, reconnecting or closed. After a transient error, it resubscribes from its last resume token with
exponential backoff. ``ResumeState`` tracks the token and removes duplicates.
"""

from __future__ import annotations

from collections.abc import AsyncIterator
from types import TracebackType

from peerster._deadline import Deadline
from peerster._requests import Seconds, duration
from peerster._responses import convert
from peerster._resume import ResumeState
from peerster.aio._channel import CALL_TIMEOUT_SECONDS, Metadata, Stream, call
from peerster.aio._grpc import NodeStub, sleep
from peerster.errors import PeersterError, timed_out
from peerster.models import Message
from peerster.v1 import node_pb2 as pb

DEFAULT_VIRTUAL_TIMEOUT_SECONDS = 60.0
"""Virtual time for which an emulated network runs while a watch without a timeout waits for a message."""

RESUBSCRIBE_TIMEOUT_SECONDS = 10.0
"""Timeout for one attempt to resubscribe. gRPC can leave a call pending forever if the server exits at that moment."""

EXPLAIN_TIMEOUT_SECONDS = 1.0
"""Timeout for the call that fetches the explanation after a wait has timed out."""


class Watch(AsyncIterator[Message]):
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
        self._target = target
        self._rpc = stub
        self._metadata = metadata
        self._resume = resume
        self._timeout = timeout
        self._advance_time = advance_time
        self._virtual = False
        self._is_on_sockets = False  # Whether the node belongs to a network that runs in real time.
        self._responses: Stream[pb.WatchRumorsResponse] | None = None
        self._subscribed = False
        self._closed = False
        self._buffer: list[pb.NodeMessage] = []

    @classmethod
    async def _open(
        cls,
        target: str,
        stub: NodeStub,
        metadata: Metadata,
        resume: ResumeState,
        timeout: Seconds | None,
        advance_time: bool,
    ) -> Watch:
        """Creates a watch and waits until the subscription is active."""
        watch = cls(target, stub, metadata, resume, timeout, advance_time)
        try:
            await watch._subscribe(Deadline(CALL_TIMEOUT_SECONDS))
        except BaseException:
            watch.close()
            raise
        return watch

    def __repr__(self) -> str:
        state = "closed" if self._closed else "subscribed" if self._subscribed else "reconnecting"
        return f"<Watch node={self._target!r} {state}>"

    async def __aenter__(self) -> Watch:
        return self

    async def __aexit__(
        self, exc_type: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        self.close()

    async def __anext__(self) -> Message:
        deadline = Deadline(self._timeout)
        while not self._buffer:
            # While subscribed to an emulated node, the server enforces the timeout in virtual time.
            is_virtual_wait = self._virtual and self._subscribed
            self._buffer = (await self._read(Deadline(None) if is_virtual_wait else deadline))[::-1]
        return convert(Message, self._buffer.pop())

    def close(self) -> None:
        """Cancels the subscription and ends the iteration. The synchronous client allows calls from another thread."""
        self._closed = True
        if self._responses is not None:
            self._responses.close()

    async def _read(self, deadline: Deadline) -> list[pb.NodeMessage]:
        """Returns the new messages in the next response, or an empty list while reconnecting."""
        try:
            if self._responses is None or not self._subscribed:
                await self._resubscribe(deadline)
                return []
            if self._virtual:
                await self._advance_until_message()
            return self._resume.read(await self._read_response(self._responses, deadline))
        except (PeersterError, StopAsyncIteration) as error:
            if self._closed:
                raise StopAsyncIteration from None
            if isinstance(error, PeersterError) and not error.is_transient:
                raise
        self._subscribed = False
        await sleep(deadline.clamp(self._resume.next_backoff()))
        return []

    async def _advance_until_message(self) -> None:
        """Runs the emulated network until the stream has a message to deliver."""
        timeout = DEFAULT_VIRTUAL_TIMEOUT_SECONDS if self._timeout is None else self._timeout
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

    async def _resubscribe(self, deadline: Deadline) -> None:
        """Makes one attempt to subscribe. The caller retries if the watch is still not subscribed."""
        try:
            await self._subscribe(Deadline(deadline.clamp(RESUBSCRIBE_TIMEOUT_SECONDS)))
        except PeersterError as error:
            if error.reason != "TIMED_OUT":
                raise
            if deadline.remaining() == 0:
                raise timed_out(deadline) from None

    async def _subscribe(self, deadline: Deadline) -> None:
        """Replaces the current stream, if any, with a new subscription."""
        if self._responses is not None:
            self._responses.close()
        responses = self._responses = Stream.open(self._rpc.WatchRumors, self._resume.request, self._metadata)
        if self._closed:  # Another thread closed the watch before this stream was assigned.
            responses.close()
        first = await responses.read(deadline)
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
