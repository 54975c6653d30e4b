"""Helpers for unary, paginated and streaming RPCs. All helpers raise PeersterError."""

from abc import abstractmethod
from collections import deque
from collections.abc import AsyncIterator, Callable, Iterator
from contextvars import ContextVar
from functools import partial
from typing import TYPE_CHECKING, Any, Protocol, cast
from urllib.parse import quote
from weakref import WeakSet

import grpc

from peerster._clock import is_wall_clock_faked
from peerster._deadline import Deadline
from peerster._exits import ExitMonitor, find_monitor
from peerster._requests import Seconds, text, timeout_seconds
from peerster.aio._grpc import (
    ResponseStream,
    Result,
    call_if_sync,
    call_with_deadline,
    call_without_deadline,
    resolve,
    run_blocking,
)
from peerster.aio._interrupts import Wakeup, defer_interrupts
from peerster.aio._reader import StreamReader
from peerster.errors import PeersterError, describe_timeout, is_unprocessed, timed_out, to_rpc_error, translate_errors
from peerster.models import SentMessage
from peerster.v1alpha.network_pb2 import CallResult, NetworkState

if TYPE_CHECKING:
    from peerster.aio._grpc import StreamUnaryMultiCallable, UnaryStreamMultiCallable, UnaryUnaryMultiCallable

Metadata = tuple[tuple[str, str], ...]

CALL_TIMEOUT_SECONDS = 30.0
"""Default timeout for a unary call and for the first response of a stream."""
MAX_REPEATS = 20
"""Limits the repeats of a call that the server has not processed. In a long queue, a call is refused several times."""
WATCH_METADATA_KEY = "peerster-watch"
"""Ties a ListMessages or ListMembers call to a stream. See the overview in network.proto."""
_WATCH_READY_TRAILER_KEY = "peerster-watch-ready"
_STATE_TRAILER_KEY = "peerster-network-state-bin"


class Handler(Protocol):
    """A running handler of an event loop. ``call`` and ``tunnel`` return None for calls outside the loop's network."""

    async def call(self, stub: object, request: Any, metadata: Metadata, timeout: float | None) -> Any:
        """Makes a unary call, and returns its response."""

    async def send_best_effort(
        self, node: object, destination: str, payload: str | bytes, call: Callable[[], Result[SentMessage]]
    ) -> SentMessage:
        """Turns a best-effort send without other options into an output if it cannot fail. Otherwise, uses ``call``."""

    def tunnel(self, stub: object, request: Any, metadata: Metadata, timeout: float | None) -> TunneledCall | None:
        """Prepares a call over the loop's stream."""


class StateListener(Protocol):
    def _observe(self, state: NetworkState) -> None: ...


current_handler: ContextVar[Handler | None] = ContextVar("current_handler", default=None)
current_flush: ContextVar[Callable[[], Result[None]] | None] = ContextVar("current_flush", default=None)
"""During a run of an event loop, sends what its handlers have done, so that a call outside its stream comes later."""
state_listeners: WeakSet[StateListener] = WeakSet()
"""The open event loops, which must learn when another call has moved a clock or changed a node."""


class TunneledCall:
    """A call over the stream of an event loop. The first read suspends the handler until the call has ended."""

    def __init__(
        self, perform: Callable[[], Result[CallResult]], decode: Callable[[bytes], object], cancel: Callable[[], None]
    ) -> None:
        self._perform, self._decode, self.cancel = perform, decode, cancel
        self._result: CallResult | None = None

    async def next(self, timeout: float | None) -> Any:
        result = self._result = self._result or await resolve(self._perform())
        if result.responses:
            return self._decode(result.responses.pop(0))
        raise to_rpc_error(result.error) if result.HasField("error") else StopAsyncIteration

    @property
    def is_watch_ready(self) -> bool:
        return self._result is not None and self._result.watch_ready

    def close(self) -> None:
        self._result = CallResult()

    async def trailing_metadata(self) -> None:
        return None


class ExitExplainer:
    """A context that replaces the message of a PeersterError if the exit of a process has caused the error."""

    def __init__(self, monitor: ExitMonitor | None) -> None:
        self._monitor = monitor

    async def __aenter__(self) -> None:
        pass

    async def __aexit__(self, _type: object, error: BaseException | None, _traceback: object) -> None:
        monitor = self._monitor
        if monitor is None or not isinstance(error, PeersterError) or not monitor.may_explain(error):
            return
        if not monitor.describe():
            await run_blocking(monitor.wait)
        if description := monitor.describe():
            raise PeersterError(error.code, description, error.reason, error.metadata) from None


def build_metadata(token: str, node: str | None = None, network: str | None = None) -> Metadata:
    """Returns the gRPC metadata that authenticates a call and routes it to a node of a network."""
    authorization = (("authorization", f"Bearer {token}"),) if token else ()
    names = {key: text(key, value) for key, value in (("node", node), ("network", network)) if value}
    return (*authorization, *((f"peerster-{key}", quote(name)) for key, name in names.items()))  # Metadata is ASCII.


async def call[In, Out](
    method: UnaryUnaryMultiCallable[In, Out],
    request: In,
    metadata: Metadata,
    timeout: float | None = CALL_TIMEOUT_SECONDS,
) -> Out:
    """Makes a unary call. ``timeout`` is in seconds."""
    async with ExitExplainer(find_monitor(method)):
        with translate_errors(_describe_timeout(request, timeout)):
            if (handler := current_handler.get()) and (reply := await handler.call(method, request, metadata, timeout)):
                return cast(Out, reply)
            invoke: Any = call_without_deadline if is_wall_clock_faked() else call_with_deadline
            response, _ = await _call_directly(invoke, method, request, metadata, timeout)
            return response


async def poll_watch[In, Out](
    method: UnaryUnaryMultiCallable[In, Out],
    request: In,
    metadata: Metadata,
    timeout: float | None,
    on_start: Callable[[Callable[[], object]], None],
) -> tuple[Out, bool]:
    """Makes a long poll. Returns the response, and whether the watch's stream is ready to read.

    ``on_start`` receives a function that cancels the poll.
    """
    with translate_errors():
        if (handler := current_handler.get()) and (tunneled := handler.tunnel(method, request, metadata, timeout)):
            on_start(tunneled.cancel)
            return await tunneled.next(None), tunneled.is_watch_ready
        invoke = partial(call_without_deadline, on_start=on_start)
        response, trailers = await _call_directly(invoke, method, request, metadata, timeout)
        return response, any(key == _WATCH_READY_TRAILER_KEY for key, _ in trailers or ())


async def _call_directly[In, Out](
    invoke: Any, method: UnaryUnaryMultiCallable[In, Out], request: In, metadata: Metadata, timeout: float | None
) -> tuple[Out, Any]:
    """Makes a unary call outside the stream of any event loop, and returns its response and its trailers."""
    with defer_interrupts():
        await flush_loop()
        try:
            response, trailers = await _repeat_if_unprocessed(partial(invoke, method, request, metadata, timeout))
        except grpc.RpcError as error:
            _report_state(getattr(error, "trailing_metadata", tuple)())
            raise
        except TimeoutError:
            raise PeersterError(grpc.StatusCode.DEADLINE_EXCEEDED, _describe_timeout(request, timeout)) from None
        _report_state(trailers)
    return response, trailers


async def _repeat_if_unprocessed(invoke: Callable[[], Any]) -> Any:
    for _ in range(MAX_REPEATS):
        try:
            return await invoke()
        except grpc.RpcError as error:
            if not is_unprocessed(error):
                raise
    return await invoke()


def _describe_timeout(request: object, timeout: float | None) -> str:
    return describe_timeout(type(request).__name__.removesuffix("Request"), timeout)


async def flush_loop() -> None:
    if flush := current_flush.get():
        await resolve(flush())


def _report_state(trailers: Any) -> None:
    for key, value in trailers or ():
        if key == _STATE_TRAILER_KEY:
            state = NetworkState.FromString(value)
            for listener in state_listeners:
                listener._observe(state)


class _ListRequest(Protocol):
    page_token: str


class _ListResponse(Protocol):
    next_page_token: str


async def pages[PageRequest: _ListRequest, Page: _ListResponse](
    method: UnaryUnaryMultiCallable[PageRequest, Page], request: PageRequest, metadata: Metadata
) -> AsyncIterator[Page]:
    """Yields every page of a list RPC."""
    while True:
        page = await call(method, request, metadata)
        yield page
        if not page.next_page_token:
            return
        request.page_token = page.next_page_token


async def upload[In, Out](method: StreamUnaryMultiCallable[In, Out], requests: Iterator[In], metadata: Metadata) -> Out:
    """Makes a client-streaming call without a timeout. If ``requests`` fails, cancels the call and raises that error."""
    failures: list[Exception] = []

    def record_failure() -> Iterator[In]:
        try:
            yield from requests
        except Exception as error:
            failures.append(error)
            raise  # gRPC cancels the call, but reports only the cancellation.

    try:
        async with ExitExplainer(find_monitor(method)):
            with translate_errors(), defer_interrupts():
                await flush_loop()
                response, _ = await call_without_deadline(cast(Any, method), record_failure(), metadata, None)
                return cast(Out, response)
    except PeersterError:
        if not failures:
            raise
    raise failures[0]


class Stream[Out](AsyncIterator[Out]):
    """An iterator over the responses of a server-streaming call. The stream remains usable after TIMED_OUT.

    Read and store a response within one ``defer_interrupts`` context, so that an interrupt cannot drop the response.
    """

    def __init__(
        self,
        rpc: ResponseStream[Out] | TunneledCall,
        timeout: Seconds | None,
        arrival: Wakeup | None = None,
        monitor: ExitMonitor | None = None,
        repeat: Callable[[], ResponseStream[Out]] | None = None,
    ) -> None:
        self._rpc, self._monitor, self._arrival = rpc, monitor, arrival
        self._repeats = [] if repeat is None else [repeat] * MAX_REPEATS
        self._reader: StreamReader[Out] = (
            cast(Any, rpc) if isinstance(rpc, TunneledCall) else StreamReader(rpc, self, arrival)
        )
        self._timeout = timeout
        self._closed = False

    @classmethod
    def open[In](
        cls,
        method: UnaryStreamMultiCallable[In, Out],
        request: In,
        metadata: Metadata,
        timeout: Seconds | None = None,
        arrival: Wakeup | None = None,
    ) -> Stream[Out]:
        """Starts the call. ``timeout`` applies to each response. See ``StreamReader`` for ``arrival``."""
        timeout = None if timeout is None else timeout_seconds(timeout)
        if (handler := current_handler.get()) and (tunneled := handler.tunnel(method, request, metadata, None)):
            return cls(tunneled, timeout)
        with translate_errors(), defer_interrupts():
            call_if_sync(flush_loop)
            start = partial(method, request, metadata=metadata)
            return cls(start(), timeout, arrival, find_monitor(method), start)

    async def __anext__(self) -> Out:
        """Skips heartbeats and kinds of response that this client does not know."""
        deadline = Deadline(self._timeout)
        while True:
            response = await self.read(deadline)
            if _has_content(response):
                return response

    async def first(self, timeout: float | None = CALL_TIMEOUT_SECONDS) -> Out:
        """Returns the response that confirms the subscription. Closes the stream on failure."""
        try:
            return await self.read(Deadline(timeout))
        except BaseException:
            self.close()
            raise

    async def read(self, deadline: Deadline) -> Out:
        """Returns the next response, or raises TIMED_OUT at the deadline."""
        try:
            async with ExitExplainer(self._monitor):
                with translate_errors():
                    return await self._reader.next(deadline.remaining())
        except TimeoutError:
            raise timed_out(deadline) from None
        except PeersterError as error:
            if self._closed:
                raise StopAsyncIteration from None
            if not (self._repeats and is_unprocessed(error.__cause__)):
                raise
        with translate_errors(), defer_interrupts():
            self._rpc = self._repeats.pop()()
            self._reader = StreamReader(self._rpc, self, self._arrival)
        return await self.read(deadline)

    async def finish(self) -> None:
        """Reads the end of a stream that has delivered its last response."""
        await anext(self, None)
        if not self._closed:
            _report_state(await self._rpc.trailing_metadata())

    def close(self) -> None:
        self._closed = True
        self._reader.close()


class ItemStream[Out](AsyncIterator[Out]):
    """An iterator over the items that a subclass extracts from each response. An interrupted read loses no item."""

    def __init__(self, responses: Stream[Any]) -> None:
        self._responses = responses
        self._buffer: deque[Out] = deque()

    async def __anext__(self) -> Out:
        while not self._buffer or self._responses._closed:
            with defer_interrupts():
                await self._accept(await anext(self._responses))
        return take_first(self._buffer)

    def close(self) -> None:
        """Cancels the call and ends the iteration."""
        self._responses.close()

    @abstractmethod
    async def _accept(self, response: Any) -> None:
        """Adds the items of a response to the buffer."""


def take_first[Out](items: deque[Out]) -> Out:
    """Like ``popleft``, but makes no call after the removal, because CPython runs signal handlers after each call."""
    item = items[0]
    del items[0]
    return item


def _has_content(response: Any) -> bool:
    groups = response.DESCRIPTOR.oneofs
    return not groups or response.WhichOneof(groups[0].name) not in (None, "heartbeat")
