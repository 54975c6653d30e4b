"""gRPC primitives for the asyncio client. ``peerster.sync._grpc`` defines the same names."""

from __future__ import annotations

import asyncio
import inspect
import threading
import time
from asyncio import Future as Future
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable
from typing import TYPE_CHECKING, Any, Generic, Protocol, TypeAlias, TypeVar, cast

import grpc
import grpc.aio

if TYPE_CHECKING:
    from grpc.aio import StreamUnaryMultiCallable as StreamUnaryMultiCallable
    from grpc.aio import UnaryStreamMultiCallable as UnaryStreamMultiCallable
    from grpc.aio import UnaryUnaryMultiCallable as UnaryUnaryMultiCallable

    from peerster.v1.node_pb2_grpc import NodeServiceAsyncStub
    from peerster.v1alpha.network_pb2_grpc import NetworkServiceAsyncStub

from peerster._channel_options import OPTIONS, TLS_OPTIONS
from peerster._clock import monotonic_ns
from peerster._credentials import Credentials
from peerster.errors import client_closed
from peerster.v1.node_pb2_grpc import NodeServiceStub
from peerster.v1alpha.network_pb2_grpc import NetworkServiceStub

_MAX_CLOCK_OFFSET_SECONDS = 60

Channel = grpc.aio.Channel
Lock = asyncio.Lock
sleep = asyncio.sleep
run_blocking = asyncio.to_thread

In = TypeVar("In")
Out = TypeVar("Out")
Out_co = TypeVar("Out_co", covariant=True)

Result: TypeAlias = Awaitable[Out] | Out
"""Return type of a function that the user supplies, which may be a coroutine function."""

NodeStub: TypeAlias = "NodeServiceAsyncStub"
NetworkStub: TypeAlias = "NetworkServiceAsyncStub"


async def close_channel(channel: Channel) -> None:
    await channel.close()


def open_channel(address: str, credentials: Credentials) -> Channel:
    if credentials.channel is None:
        return grpc.aio.insecure_channel(address, options=OPTIONS)
    return grpc.aio.secure_channel(address, credentials.channel, options=TLS_OPTIONS)


def node_stub(channel: Channel) -> NodeStub:
    return cast("NodeStub", NodeServiceStub(channel))


def network_stub(channel: Channel) -> NetworkStub:
    return cast("NetworkStub", NetworkServiceStub(channel))


BACKGROUND_HINT = "loop over the watch, or pass advance_time=False"
FOREGROUND_HINT = "call anext(watch), or pass advance_time=True"


def is_foreground(is_loop: bool, owner: threading.Thread) -> bool:
    """Returns whether a read from a watch is a foreground wait. Under asyncio, a loop is a background reader."""
    return not is_loop


def call_if_sync(function: Callable[[], object]) -> None:
    """Does nothing, because a property cannot make an RPC under asyncio. The synchronous client calls ``function``."""


async def resolve(result: Result[Out]) -> Out:
    """Returns the result of a function that the user supplied, and waits for it if necessary."""
    return cast(Out, await result if inspect.isawaitable(result) else result)


async def unary_result(call: Awaitable[Out]) -> Out:
    """Waits for the result of a call."""
    pending = asyncio.ensure_future(call)
    try:
        await asyncio.wait({pending})
    finally:
        pending.cancel()
    return _result(pending)


async def call_with_deadline(
    method: UnaryUnaryMultiCallable[Any, Out], request: object, metadata: Any, timeout: float | None
) -> tuple[Out, Any]:
    """Makes a unary call, and returns its response and its trailers."""
    pending = method(request, timeout=timeout, metadata=metadata)
    return await unary_result(pending), await pending.trailing_metadata()


async def call_without_deadline(
    method: UnaryUnaryMultiCallable[Any, Out], request: object, metadata: Any, timeout: float | None
) -> tuple[Out, Any]:
    """Makes a unary call that has no gRPC deadline. Cancels it and raises TimeoutError after ``timeout`` seconds."""
    _require_running_clock()
    try:
        return await asyncio.wait_for(call_with_deadline(method, request, metadata, None), timeout)
    except asyncio.TimeoutError:  # A different class than TimeoutError in Python 3.10.
        raise TimeoutError from None


def _require_running_clock() -> None:
    """Raises RuntimeError if freezegun has replaced the clock of the event loop, on which all timeouts depend."""
    if inspect.isbuiltin(time.monotonic):
        return
    if abs(asyncio.get_running_loop().time() - monotonic_ns() / 1e9) > _MAX_CLOCK_OFFSET_SECONDS:
        raise RuntimeError(
            "the clock of the asyncio event loop is faked, so timeouts cannot expire: "
            "use freeze_time(..., real_asyncio=True)"
        )


class ResponseStream(Protocol[Out_co]):
    """A server-streaming call."""

    async def read(self) -> object | Out_co:
        """Returns the next response, or ``grpc.aio.EOF``."""

    def cancel(self) -> object: ...

    def trailing_metadata(self) -> Any: ...


class StreamReader(Generic[Out]):
    """Reads responses with a timeout. A read that times out stays pending, so no response is lost."""

    def __init__(self, responses: ResponseStream[Out]) -> None:
        self._responses = responses
        self._pending: asyncio.Future[object | Out] | None = None

    def start(self) -> asyncio.Future[object | Out]:
        """Returns the pending read, and starts one if there is none."""
        # Use read() instead of iteration: closing a channel cancels only tasks that wait in a method of the call.
        self._pending = self._pending or asyncio.ensure_future(self._responses.read())
        return self._pending

    async def next(self, timeout: float | None) -> Out:
        """Returns the next response. Raises TimeoutError after ``timeout`` seconds."""
        _require_running_clock()
        pending = self.start()
        done, _ = await asyncio.wait({pending}, timeout=timeout)
        if not done:
            raise TimeoutError
        self._pending = None
        response = _result(pending)
        if response is grpc.aio.EOF:
            raise StopAsyncIteration
        return cast(Out, response)


class DuplexStream(Generic[In, Out]):
    """A bidirectional call."""

    def __init__(self, method: grpc.aio.StreamStreamMultiCallable[In, Out], metadata: Any) -> None:
        self._requests: asyncio.Queue[In | None] = asyncio.Queue()
        self._reader: StreamReader[Out] = StreamReader(method(self._drain(), metadata=metadata))

    def write(self, request: In | None) -> None:
        """Sends a request without blocking. None ends the requests."""
        self._requests.put_nowait(request)

    async def read(self) -> Out | None:
        """Returns the next response, or None at the end of the call."""
        try:
            return await self._reader.next(None)
        except StopAsyncIteration:
            return None

    async def _drain(self) -> AsyncIterator[In]:
        while (request := await self._requests.get()) is not None:
            yield request


async def wait_for_any(futures: Iterable[Future[Any]], timeout: float | None) -> None:
    """Waits until one of the futures is done, or for ``timeout`` seconds."""
    _require_running_clock()
    await asyncio.wait(futures, timeout=timeout, return_when=asyncio.FIRST_COMPLETED)


def _result(done: asyncio.Future[Out]) -> Out:
    # gRPC cancels the pending task when the channel closes. The caller's task was not canceled, so raise an error.
    if done.cancelled():
        raise client_closed("the client was closed during the call")
    return done.result()
