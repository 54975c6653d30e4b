"""gRPC primitives for the synchronous client. ``peerster.aio._grpc`` defines the same names."""

from __future__ import annotations

import inspect
import threading
import time
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import FIRST_COMPLETED, wait
from concurrent.futures import Future as Future
from queue import Empty, SimpleQueue
from typing import TYPE_CHECKING, Annotated, Any, Generic, Protocol, TypeAlias, TypeVar

import grpc

if TYPE_CHECKING:
    from grpc import StreamUnaryMultiCallable as StreamUnaryMultiCallable
    from grpc import UnaryStreamMultiCallable as UnaryStreamMultiCallable
    from grpc import UnaryUnaryMultiCallable as UnaryUnaryMultiCallable

from peerster._credentials import Credentials
from peerster._channel_options import OPTIONS, TLS_OPTIONS
from peerster.v1alpha.network_pb2_grpc import NetworkServiceStub
from peerster.v1.node_pb2_grpc import NodeServiceStub

NodeStub = NodeServiceStub
NetworkStub = NetworkServiceStub
node_stub = NodeServiceStub
network_stub = NetworkServiceStub

Channel = grpc.Channel
Lock = threading.RLock
sleep = time.sleep

In = TypeVar("In")
Out = TypeVar("Out")
Out_co = TypeVar("Out_co", covariant=True)

Result: TypeAlias = Annotated[Out, "not awaitable"]
"""Return type of a function that the user supplies. The asyncio client also accepts coroutine functions."""


def open_channel(address: str, credentials: Credentials) -> Channel:
    if credentials.channel is None:
        return grpc.insecure_channel(address, options=OPTIONS)
    return grpc.secure_channel(address, credentials.channel, options=TLS_OPTIONS)


_CLOSE_TIMEOUT_SECONDS = 2


def close_channel(channel: Channel) -> None:
    """Closes a channel. If Ctrl-C has interrupted the start of a call, gRPC waits forever for that call to end."""
    closer = threading.Thread(target=channel.close, name="peerster-close", daemon=True)
    try:
        closer.start()
    except RuntimeError:  # Python 3.12 starts no threads from an exit handler.
        channel.close()
    else:
        closer.join(_CLOSE_TIMEOUT_SECONDS)


def run_blocking(function: Callable[[], Out]) -> Out:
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


def resolve(result: Out) -> Out:
    """Returns the result of a function that the user supplied. Rejects a coroutine, which would never run."""
    if inspect.iscoroutine(result):
        result.close()
        raise TypeError(
            f"{result.__qualname__} is a coroutine function: use peerster.aio.EventLoop for asynchronous handlers, or "
            "wrap a program with tasks in peerster.asyncio_application and use queue.put_nowait as its handler"
        )
    return result


def unary_result(result: Out) -> Out:
    """Returns the result of a call. The asyncio client waits for the call here."""
    return result


def call_with_deadline(
    method: UnaryUnaryMultiCallable[Any, Out], request: object, metadata: Any, timeout: float | None
) -> tuple[Out, Any]:
    """Makes a unary call, and returns its response and its trailers."""
    response, completed = method.with_call(request, timeout=timeout, metadata=metadata)
    return response, completed.trailing_metadata()


def call_without_deadline(
    method: UnaryUnaryMultiCallable[Any, Out], request: object, metadata: Any, timeout: float | None
) -> tuple[Out, Any]:
    """Makes a unary call that has no gRPC deadline. Cancels it and raises TimeoutError after ``timeout`` seconds."""
    pending = method.future(request, metadata=metadata)
    done = threading.Event()
    pending.add_done_callback(lambda _: done.set())
    try:
        if not done.wait(timeout):
            raise TimeoutError
        return pending.result(), pending.trailing_metadata()
    finally:
        pending.cancel()


class ResponseStream(Protocol[Out_co]):
    """A server-streaming call."""

    def __iter__(self) -> Iterator[Out_co]: ...

    def cancel(self) -> object: ...

    def trailing_metadata(self) -> Any: ...


class StreamReader(Generic[Out]):
    """Reads responses with a timeout. A read that times out stays pending, so no response is lost."""

    def __init__(self, responses: ResponseStream[Out]) -> None:
        self._responses = iter(responses)
        self._pending: Future[Out] | None = None

    def start(self) -> Future[Out]:
        """Returns the pending read, and starts one if there is none."""
        self._pending = self._pending or _in_background(lambda: next(self._responses))
        return self._pending

    def next(self, timeout: float | None) -> Out:
        """Returns the next response. Raises TimeoutError after ``timeout`` seconds."""
        if timeout is None and self._pending is None:
            return next(self._responses)
        pending = self.start()
        wait([pending], timeout)
        if not pending.done():
            raise TimeoutError
        self._pending = None
        return pending.result()


class DuplexStream(Generic[In, Out]):
    """A bidirectional call. A thread receives the responses, because gRPC cannot continue a read after Ctrl+C."""

    def __init__(self, method: grpc.StreamStreamMultiCallable[In, Out], metadata: Any) -> None:
        self._requests: SimpleQueue[In | None] = SimpleQueue()
        self._responses: SimpleQueue[Out | Exception | None] = SimpleQueue()
        call = method(iter(self._requests.get, None), metadata=metadata)
        threading.Thread(target=self._receive, args=(call,), daemon=True).start()

    def write(self, request: In | None) -> None:
        """Sends a request without blocking. None ends the requests."""
        self._requests.put(request)

    def read(self) -> Out | None:
        """Returns the next response, or None at the end of the call."""
        while True:
            try:
                response = self._responses.get(timeout=0.1)  # On Windows, Ctrl+C does not interrupt the wait.
            except Empty:
                continue
            if response is None or isinstance(response, Exception):
                self._responses.put(response)  # Later reads end in the same way.
            if isinstance(response, Exception):
                raise response
            return response

    def _receive(self, call: Iterable[Out]) -> None:
        try:
            for response in call:
                self._responses.put(response)
            self._responses.put(None)
        except Exception as error:
            self._responses.put(error)
        self.write(None)  # Ends gRPC's thread for the requests.


def wait_for_any(futures: Iterable[Future[Any]], timeout: float | None) -> None:
    """Waits until one of the futures is done, or for ``timeout`` seconds."""
    wait(futures, timeout, FIRST_COMPLETED)


def _in_background(function: Callable[[], Out]) -> Future[Out]:
    """Runs a blocking read on a daemon thread, so that an abandoned read does not prevent process exit."""
    future: Future[Out] = Future()

    def work() -> None:
        try:
            future.set_result(function())
        except BaseException as error:
            future.set_exception(error)

    threading.Thread(target=work, daemon=True).start()
    return future
