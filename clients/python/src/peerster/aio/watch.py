"""Following a node's messages across cuts and restarts."""

from __future__ import annotations

from collections.abc import AsyncIterator
from types import TracebackType

from peerster._limit import Limit
from peerster._requests import Seconds, duration
from peerster._resume import Resume
from peerster.aio._channel import CALL_SECONDS, Metadata, Stream, call
from peerster.aio._grpc import NodeStub, sleep
from peerster.errors import PeersterError, timed_out
from peerster.v1 import node_pb2 as pb

PATIENCE = 60.0
"""Seconds of its time that an emulated network runs for a message."""


ANSWER_SECONDS = 10.0
"""How long a stream that begins again may take to do so: gRPC can leave a call without an answer whose server ends just then."""


class Watch(AsyncIterator[pb.NodeMessage]):
    """The messages of a node, one after the other, each once. ``close`` ends it, as the end of its ``with`` block does.

    The error TIMED_OUT says that no message came in time. The watch goes on, and nothing is lost.

    An emulated network runs while somebody waits for the next message, and no further.
    """

    def __init__(self, stub: NodeStub, metadata: Metadata, resume: Resume, timeout: Seconds | None, advance_time: bool) -> None:
        self._rpc = stub
        self._metadata = metadata
        self._resume = resume
        self._timeout = timeout
        self._advance_time = advance_time
        self._virtual = False
        self._responses: Stream[pb.WatchRumorsResponse] | None = None
        self._stands = False
        self._closed = False
        self._fresh: list[pb.NodeMessage] = []

    @classmethod
    async def open(cls, stub: NodeStub, metadata: Metadata, resume: Resume, timeout: Seconds | None, advance_time: bool) -> Watch:
        """Subscribes. Raises PeersterError when that fails."""
        watch = cls(stub, metadata, resume, timeout, advance_time)
        try:
            await watch._subscribe(Limit(CALL_SECONDS))
        except BaseException:
            watch.close()
            raise
        return watch

    async def __aenter__(self) -> Watch:
        return self

    async def __aexit__(self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None) -> None:
        self.close()

    async def __anext__(self) -> pb.NodeMessage:
        limit = Limit(self._timeout)
        while not self._fresh:
            # While the node answers, the limit is one of its network's time; until it is back after a cut, one of real time.
            runs = self._virtual and self._stands
            self._fresh = (await self._read(Limit(None) if runs else limit))[::-1]
        return self._fresh.pop()

    def close(self) -> None:
        self._closed = True
        if self._responses is not None:
            self._responses.close()

    async def _read(self, limit: Limit) -> list[pb.NodeMessage]:
        """The new messages of the next response, or none after a cut."""
        try:
            if self._responses is None or not self._stands:
                await self._resubscribe(limit)
                return []
            if self._virtual:
                await self._await_message()
            return self._resume.read(await self._responses.read(limit))
        except (PeersterError, StopAsyncIteration) as error:
            if self._closed:
                raise StopAsyncIteration from None
            if isinstance(error, PeersterError) and not error.is_cut:
                raise
        self._stands = False
        await sleep(limit.within(self._resume.next_pause()))
        return []

    async def _await_message(self) -> None:
        """Lets the network run until the stream has a message to bring."""
        patience = PATIENCE if self._timeout is None else self._timeout
        start = self._resume.request
        request = pb.ListMessagesRequest(page_token=start.resume_token, page_size=1, filter=start.filter, wait_timeout=duration(patience))
        try:
            page = await call(self._rpc.ListMessages, request, self._metadata, None)
        except PeersterError as error:
            if error.reason == "RESUME_TOKEN_EXPIRED":  # a restarted node has another log: the stream shows it
                return
            raise
        if not page.messages and not page.next_page_token:
            raise timed_out(Limit(patience))

    async def _resubscribe(self, limit: Limit) -> None:
        """Tries it once. Whoever finds that the stream does not stand tries again."""
        try:
            await self._subscribe(Limit(limit.within(ANSWER_SECONDS)))
        except PeersterError as error:
            if error.reason != "TIMED_OUT":
                raise
            if limit.left() == 0:
                raise timed_out(limit) from None

    async def _subscribe(self, limit: Limit) -> None:
        """At first, after a cut, or where whoever did it before was interrupted."""
        if self._responses is not None:
            self._responses.close()
        responses = self._responses = Stream.open(self._rpc.WatchRumors, self._resume.request, self._metadata)
        if self._closed:  # by another thread, which has not seen these
            responses.close()
        first = await responses.read(limit)
        self._virtual = first.subscribed.virtual_time and self._advance_time
        self._resume.begin(first.subscribed.log_reset, await self._vector())
        self._resume.read(first)
        self._stands = True

    async def _vector(self) -> list[pb.VersionVectorEntry]:
        if not self._resume.needs_vector:
            return []
        return list((await call(self._rpc.GetVersionVector, pb.GetVersionVectorRequest(), self._metadata)).version_vector)
