"""Helpers for unary, paginated and streaming RPCs. All helpers raise PeersterError."""

from __future__ import annotations

from collections.abc import AsyncIterator, Iterator
from typing import TYPE_CHECKING, Generic, Protocol, TypeVar
from urllib.parse import quote

import grpc

from peerster._clock import is_wall_clock_faked
from peerster._deadline import Deadline
from peerster._requests import Seconds
from peerster.aio._grpc import ResponseStream, StreamReader, call_without_deadline, unary_result
from peerster.errors import PeersterError, describe_timeout, timed_out, translate_errors

if TYPE_CHECKING:
    from peerster.aio._grpc import StreamUnaryMultiCallable, UnaryStreamMultiCallable, UnaryUnaryMultiCallable

Metadata = tuple[tuple[str, str], ...]
In = TypeVar("In")
Out = TypeVar("Out")

CALL_TIMEOUT_SECONDS = 30.0
"""Default timeout for a unary call and for the first response of a stream."""


def build_metadata(token: str, node: str | None = None, network: str | None = None) -> Metadata:
    """Returns the gRPC metadata that authenticates a call and routes it to a node of a network."""
    authorization = (("authorization", f"Bearer {token}"),) if token else ()
    names = (("peerster-node", node), ("peerster-network", network))
    return (*authorization, *((key, quote(value)) for key, value in names if value))  # gRPC metadata must be ASCII.


async def call(
    method: UnaryUnaryMultiCallable[In, Out],
    request: In,
    metadata: Metadata,
    timeout: float | None = CALL_TIMEOUT_SECONDS,
) -> Out:
    """Makes a unary call. ``timeout`` is in seconds."""
    timeout_message = describe_timeout(type(request).__name__.removesuffix("Request"), timeout)
    with translate_errors(timeout_message):
        if not is_wall_clock_faked():
            return await unary_result(method(request, timeout=timeout, metadata=metadata))
        try:
            return await call_without_deadline(method, request, metadata, timeout)
        except TimeoutError:
            raise PeersterError(grpc.StatusCode.DEADLINE_EXCEEDED, timeout_message) from None


class _ListRequest(Protocol):
    page_token: str


class _ListResponse(Protocol):
    next_page_token: str


PageRequest = TypeVar("PageRequest", bound=_ListRequest)
Page = TypeVar("Page", bound=_ListResponse)


async def pages(
    method: UnaryUnaryMultiCallable[PageRequest, Page], request: PageRequest, metadata: Metadata
) -> AsyncIterator[Page]:
    """Yields every page of a list RPC."""
    while True:
        page = await call(method, request, metadata)
        yield page
        if not page.next_page_token:
            return
        request.page_token = page.next_page_token


async def upload(method: StreamUnaryMultiCallable[In, Out], requests: Iterator[In], metadata: Metadata) -> Out:
    """Makes a client-streaming call without a timeout."""
    with translate_errors():
        return await unary_result(method(requests, metadata=metadata))


class Stream(AsyncIterator[Out], Generic[Out]):
    """An iterator over the responses of a server-streaming call. The stream remains usable after TIMED_OUT."""

    def __init__(self, rpc: ResponseStream[Out], timeout: Seconds | None) -> None:
        self._rpc = rpc
        self._reader = StreamReader(rpc)
        self._timeout = timeout
        self._closed = False

    @classmethod
    def open(
        cls, method: UnaryStreamMultiCallable[In, Out], request: In, metadata: Metadata, timeout: Seconds | None = None
    ) -> Stream[Out]:
        """Starts the call. ``timeout`` applies to each response."""
        with translate_errors():
            return cls(method(request, metadata=metadata), timeout)

    async def __anext__(self) -> Out:
        return await self.read(Deadline(self._timeout))

    async def first(self) -> Out:
        """Returns the response that confirms the subscription. Closes the stream on failure."""
        try:
            return await self.read(Deadline(CALL_TIMEOUT_SECONDS))
        except BaseException:
            self.close()
            raise

    async def read(self, deadline: Deadline) -> Out:
        """Returns the next response, or raises TIMED_OUT at the deadline."""
        try:
            with translate_errors():
                return await self._reader.next(deadline.remaining())
        except TimeoutError:
            raise timed_out(deadline) from None
        except PeersterError:
            if self._closed:
                raise StopAsyncIteration from None
            raise

    def close(self) -> None:
        self._closed = True
        self._rpc.cancel()
