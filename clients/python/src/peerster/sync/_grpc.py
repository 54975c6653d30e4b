"""gRPC primitives for the synchronous client. ``peerster.aio._grpc`` defines the same names."""

import inspect
import threading
from collections.abc import Callable, Iterator
from itertools import islice
from queue import SimpleQueue
from typing import TYPE_CHECKING, Annotated, Any, Protocol

import grpc

if TYPE_CHECKING:
    from grpc import StreamUnaryMultiCallable as StreamUnaryMultiCallable
    from grpc import UnaryStreamMultiCallable as UnaryStreamMultiCallable
    from grpc import UnaryUnaryMultiCallable as UnaryUnaryMultiCallable

from peerster._credentials import Credentials
from peerster._channel_options import OPTIONS, TLS_OPTIONS
from peerster._deadline import Deadline
from peerster.errors import client_closed, timed_out
from peerster.sync._interrupts import Wakeup
from peerster.v1alpha.network_pb2_grpc import NetworkServiceStub
from peerster.v1.node_pb2_grpc import NodeServiceStub

NodeStub = NodeServiceStub
NetworkStub = NetworkServiceStub
node_stub = NodeServiceStub
network_stub = NetworkServiceStub

Channel = grpc.Channel
Lock = threading.RLock


type Result[Out] = Annotated[Out, "not awaitable"]
"""Return type of a function that the user supplies. The asyncio client also accepts coroutine functions."""


def open_channel(address: str, credentials: Credentials) -> Channel:
    if credentials.channel is None:
        return grpc.insecure_channel(address, options=OPTIONS)
    return grpc.secure_channel(address, credentials.channel, options=TLS_OPTIONS)


_CLOSE_TIMEOUT_SECONDS = 2


def close_channel(channel: Channel) -> None:
    """Closes a channel. If Ctrl-C has ended a blocking call to a hung server, gRPC can wait forever for that call."""
    closer = threading.Thread(target=channel.close, name="peerster-close", daemon=True)
    try:
        closer.start()
    except RuntimeError:  # Python starts no threads while the interpreter is finalizing.
        channel.close()
    else:
        closer.join(_CLOSE_TIMEOUT_SECONDS)


def sleep(seconds: float) -> None:
    """Like ``time.sleep``, but also a safe point for interrupts."""
    deadline, wakeup = Deadline(seconds), Wakeup()
    while remaining := deadline.remaining():
        wakeup.wait(remaining)


def run_blocking[Out](function: Callable[[], Out]) -> Out:
    """Calls a blocking function. The asyncio client calls it on a worker thread."""
    return function()


BACKGROUND_HINT = "read on another thread than the one that created the client, or pass advance_time=False"
FOREGROUND_HINT = "read on the thread that created the client, or pass advance_time=True"


def is_foreground(is_loop: bool, owner: threading.Thread) -> bool:
    """Returns whether a read from a watch is a foreground wait, which is a read on the client's own thread."""
    return threading.current_thread() is owner


def call_if_sync(function: Callable[[], object]) -> None:
    """Calls a function that makes an RPC on behalf of a property. The asyncio client skips the call."""
    function()


def resolve[Out](result: Out) -> Out:
    """Returns the result of a function that the user supplied. Rejects a coroutine, which would never run."""
    if inspect.iscoroutine(result):
        result.close()
        raise TypeError(
            f"{result.__qualname__} is a coroutine function: use peerster.aio.EventLoop for asynchronous handlers, or "
            "wrap a program with tasks in peerster.asyncio_application and use queue.put_nowait as its handler"
        )
    return result


def call_with_deadline[Out](
    method: UnaryUnaryMultiCallable[Any, Out], request: object, metadata: Any, timeout: float | None
) -> tuple[Out, Any]:
    """Makes a unary call, and returns its response and its trailers."""
    response, completed = method.with_call(request, timeout=timeout, metadata=metadata)
    return response, completed.trailing_metadata()


def call_without_deadline[Out](
    method: UnaryUnaryMultiCallable[Any, Out],
    request: object,
    metadata: Any,
    timeout: float | None,
    on_start: Callable[[Callable[[], object]], None] = lambda cancel: None,
) -> tuple[Out, Any]:
    """Makes a unary call that has no gRPC deadline. Cancels it and raises TimeoutError after ``timeout`` seconds.

    ``on_start`` receives a function that cancels the call, which then raises CLIENT_CLOSED.
    """
    pending = method.future(request, metadata=metadata)
    deadline, done = Deadline(timeout), Wakeup()
    pending.add_done_callback(lambda _: done.set())
    try:
        on_start(pending.cancel)
        while not pending.done():
            if deadline.remaining() == 0:
                raise TimeoutError
            done.wait(deadline.remaining())
        return pending.result(), pending.trailing_metadata()
    except grpc.FutureCancelledError:
        raise client_closed("the client was closed during the call") from None
    finally:
        pending.cancel()


class ResponseStream[Out](Protocol):
    """A server-streaming call."""

    def __iter__(self) -> Iterator[Out]: ...

    def cancel(self) -> object: ...

    def trailing_metadata(self) -> Any: ...


def iterate_responses[Out](call: ResponseStream[Out], first_timeout: float | None = None) -> Iterator[Out]:
    """Cancels the call and raises TIMED_OUT if the first response takes more than ``first_timeout`` seconds."""
    responses = iter(call)
    if first_timeout is not None:
        deadline, timer = Deadline(first_timeout), threading.Timer(first_timeout, call.cancel)
        timer.name, timer.daemon = "peerster-timer", True
        timer.start()
        try:
            first = list(islice(responses, 1))
        except grpc.RpcError:
            if deadline.remaining() == 0:
                raise timed_out(deadline) from None
            raise
        finally:
            timer.cancel()
        yield from first
    yield from responses


def open_duplex[In, Out](
    method: grpc.StreamStreamMultiCallable[In, Out], metadata: Any
) -> tuple[ResponseStream[Out], Callable[[In | None], None]]:
    """Starts a bidirectional call. Also returns a reentrant function that sends a request, or None for the end."""
    requests: SimpleQueue[In | None] = SimpleQueue()
    return method(iter(requests.get, None), metadata=metadata), requests.put


def start_background(function: Callable[[], None]) -> object:
    """Runs a function on a daemon thread, so that an open stream does not prevent process exit."""
    thread = threading.Thread(target=function, name="peerster-reader", daemon=True)
    thread.start()
    return thread
