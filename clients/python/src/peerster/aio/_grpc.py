"""gRPC primitives for the asyncio client. ``peerster.sync._grpc`` defines the same names."""

import asyncio
import inspect
import threading
from collections.abc import AsyncIterator, Awaitable, Callable
from typing import TYPE_CHECKING, Any, Protocol, cast

import grpc
import grpc.aio

if TYPE_CHECKING:
    from grpc.aio import StreamUnaryMultiCallable as StreamUnaryMultiCallable
    from grpc.aio import UnaryStreamMultiCallable as UnaryStreamMultiCallable
    from grpc.aio import UnaryUnaryMultiCallable as UnaryUnaryMultiCallable

    from peerster.v1.node_pb2_grpc import NodeServiceAsyncStub
    from peerster.v1alpha.network_pb2_grpc import NetworkServiceAsyncStub

from peerster._channel_options import OPTIONS, TLS_OPTIONS
from peerster._credentials import Credentials
from peerster._deadline import Deadline
from peerster.aio._interrupts import require_running_clock
from peerster.errors import client_closed, timed_out
from peerster.v1.node_pb2_grpc import NodeServiceStub
from peerster.v1alpha.network_pb2_grpc import NetworkServiceStub

Channel = grpc.aio.Channel
Lock = asyncio.Lock
sleep = asyncio.sleep
run_blocking = asyncio.to_thread


type Result[Out] = Awaitable[Out] | Out
"""Return type of a function that the user supplies, which may be a coroutine function."""

type NodeStub = NodeServiceAsyncStub
type NetworkStub = NetworkServiceAsyncStub


async def close_channel(channel: Channel) -> None:
    await channel.close()


def open_channel(address: str, credentials: Credentials) -> Channel:
    if credentials.channel is None:
        return grpc.aio.insecure_channel(address, options=OPTIONS)
    return grpc.aio.secure_channel(address, credentials.channel, options=TLS_OPTIONS)


def node_stub(channel: Channel) -> NodeStub:
    return NodeServiceStub(channel)


def network_stub(channel: Channel) -> NetworkStub:
    return NetworkServiceStub(channel)


BACKGROUND_HINT = "loop over the watch, or pass advance_time=False"
FOREGROUND_HINT = "call anext(watch), or pass advance_time=True"


def is_foreground(is_loop: bool, owner: threading.Thread) -> bool:
    """Returns whether a read from a watch is a foreground wait. Under asyncio, a loop is a background reader."""
    return not is_loop


def call_if_sync(function: Callable[[], object]) -> None:
    """Does nothing, because a property cannot make an RPC under asyncio. The synchronous client calls ``function``."""


async def resolve[Out](result: Result[Out]) -> Out:
    """Returns the result of a function that the user supplied, and waits for it if necessary."""
    return cast(Out, await result if inspect.isawaitable(result) else result)


async def _wait_for_result[Out](call: Awaitable[Out], timeout: float | None = None) -> Out:
    """Waits for the result of a call. Cancels it and raises TIMED_OUT after ``timeout`` seconds."""
    pending = asyncio.ensure_future(call)
    try:
        if not (await asyncio.wait({pending}, timeout=timeout))[0]:
            raise timed_out(Deadline(timeout))
    finally:
        pending.cancel()
    # gRPC cancels the pending task when the channel closes. The caller's task was not canceled, so raise an error.
    if pending.cancelled():
        raise client_closed("the client was closed during the call")
    return pending.result()


async def _finish_call[Out](pending: grpc.aio.UnaryUnaryCall[Any, Out]) -> tuple[Out, Any]:
    return await _wait_for_result(pending), await pending.trailing_metadata()


async def call_with_deadline[Out](
    method: UnaryUnaryMultiCallable[Any, Out], request: object, metadata: Any, timeout: float | None
) -> tuple[Out, Any]:
    """Makes a unary call, and returns its response and its trailers."""
    return await _finish_call(method(request, timeout=timeout, metadata=metadata))


async def call_without_deadline[Out](
    method: UnaryUnaryMultiCallable[Any, Out],
    request: object,
    metadata: Any,
    timeout: float | None,
    on_start: Callable[[Callable[[], object]], None] = lambda cancel: None,
) -> tuple[Out, Any]:
    """Makes a unary call that has no gRPC deadline. Cancels it and raises TimeoutError after ``timeout`` seconds.

    ``on_start`` receives a function that cancels the call, which then raises CLIENT_CLOSED.
    """
    require_running_clock()
    pending = method(request, metadata=metadata)
    on_start(pending.cancel)
    try:
        return await asyncio.wait_for(_finish_call(pending), timeout)
    finally:
        pending.cancel()


class ResponseStream[Out](Protocol):
    """A server-streaming call."""

    async def read(self) -> object | Out:
        """Returns the next response, or ``grpc.aio.EOF``."""

    def cancel(self) -> object: ...

    def trailing_metadata(self) -> Any: ...


async def iterate_responses[Out](call: ResponseStream[Out], first_timeout: float | None = None) -> AsyncIterator[Out]:
    """Cancels the call and raises TIMED_OUT if the first response takes more than ``first_timeout`` seconds."""
    # Use read() instead of iteration: closing a channel cancels only tasks that wait in a method of the call.
    response = await _wait_for_result(call.read(), first_timeout)
    while response is not grpc.aio.EOF:
        yield cast(Out, response)
        response = await _wait_for_result(call.read())


def open_duplex[In, Out](
    method: grpc.aio.StreamStreamMultiCallable[In, Out], metadata: Any
) -> tuple[ResponseStream[Out], Callable[[In | None], None]]:
    """Starts a bidirectional call. Also returns a function that sends a request, or None for the end."""
    requests: asyncio.Queue[In | None] = asyncio.Queue()

    async def drain() -> AsyncIterator[In]:
        while (request := await requests.get()) is not None:
            yield request

    return method(drain(), metadata=metadata), requests.put_nowait


def start_background(function: Callable[[], Awaitable[None]]) -> object:
    """Runs a function as a task. The caller must keep the result, because asyncio does not keep its tasks alive."""
    return asyncio.ensure_future(function())
