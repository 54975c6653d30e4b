# Generated from peerster.aio by scripts/generate/unasync.py. DO NOT EDIT.
"""The receiver of a watch: a sequence of gRPC streams, each of which replaces a stream that has failed."""

import uuid
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from enum import Enum, auto
from threading import Event, Thread
from typing import Any, NamedTuple

import grpc

from peerster._deadline import Deadline
from peerster._exits import ExitMonitor, find_monitor
from peerster._resume import MAX_BACKOFF_SECONDS, Backoff
from peerster.sync._channel import CALL_TIMEOUT_SECONDS, MAX_REPEATS, WATCH_METADATA_KEY, ExitExplainer, Metadata
from peerster.sync._grpc import NodeStub, iterate_responses
from peerster.sync._reader import StreamReader
from peerster.errors import PeersterError, is_unprocessed, translate_errors
from peerster.v1.node_pb2 import WatchMembersRequest, WatchRumorsRequest

RESUBSCRIBE_TIMEOUT_SECONDS = 10.0
"""Timeout for one attempt to resubscribe. gRPC can leave a call pending forever if the server exits at that moment."""


class Client(NamedTuple):
    """The parts of a ``Node`` that its watches use. Closing the node closes ``subscriptions``."""

    name: str
    rpc: NodeStub
    metadata: Metadata
    subscriptions: set[Subscription]
    thread: Thread
    uses_real_time: Event
    default_timeout: float | None
    default_advance_time: bool | None

    @property
    def monitor(self) -> ExitMonitor | None:
        return find_monitor(self.rpc.WatchRumors)

    def find_crash(self) -> PeersterError | None:
        return monitor.find_crash() if (monitor := self.monitor) else None


class Status(Enum):
    """The state of the latest stream, or the way in which that stream or the attempt to open it has failed."""

    SUBSCRIBED = auto()
    REFUSED = auto()  # The server has reported that the node is unavailable.
    DISCONNECTED = auto()  # The stream has failed in any other way.
    UNREACHABLE = auto()  # Its replacement has also failed in such a way, before it was healthy.


class Update(NamedTuple):
    """A response of a stream. In virtual time or after a crash, an update without a response reports a failure."""

    stream_id: str
    response: Any = None
    status: Status = Status.SUBSCRIBED


class Subscription(StreamReader[Update]):
    """Subscribes again after each transient error, with exponential backoff. A failed first attempt ends the watch.

    In virtual time, it also waits for a call to ``replace``. Otherwise, real time would decide which best-effort
    messages and log resets a watch sees.
    """

    def __init__(self, client: Client, request: WatchRumorsRequest | WatchMembersRequest, owner: object) -> None:
        self.is_subscribed = self.is_virtual = self._has_subscribed = False
        self.refusal = ""  # The server's message, such as "n2 is down", while the status is REFUSED.
        self._client, self._request = client, request
        self._replaced_id = self._urgent_id = ""
        self._skips_backoff = False
        self._trial = Deadline(None)  # Expires when the current stream becomes healthy.
        self._cancel_poll: Callable[[], object] = lambda: None
        super().__init__(None, owner, on_end=self._unregister)

    def close(self, error: Exception | None = None) -> None:
        super().close(error)
        if self.is_closed:
            self._cancel_poll()
        self._unregister()

    @contextmanager
    def polling(self) -> Iterator[Callable[[Callable[[], object]], None]]:
        """Yields the ``on_start`` of a poll, so that ``close`` cancels the poll, which would keep the clock running."""

        def on_start(cancel: Callable[[], object]) -> None:
            self._cancel_poll = cancel
            if self.is_closed:  # Another thread has closed the watch and missed this poll.
                cancel()

        try:
            yield on_start
        finally:
            self._cancel_poll = lambda: None  # A call keeps the connection of a closed asyncio channel open.

    def _unregister(self) -> None:
        # A watch that has failed permanently stays registered, so that its reads report a later close of the client.
        if self.is_closed:
            self._client.subscriptions.discard(self)

    def replace(self, failure: Update, skip_backoff: bool) -> None:
        """Asks for one attempt to replace a failed stream. Has no effect if the update is outdated or is no failure."""
        if failure.status is not Status.SUBSCRIBED:
            self._replaced_id = failure.stream_id
            if skip_backoff:
                self._urgent_id = failure.stream_id
            self._proceed.set()

    def skip_backoff(self) -> None:
        """Ends the current backoff, or else the next one, because the client has restarted a node."""
        self._skips_backoff = True
        self._proceed.set()

    def _receive(self) -> None:
        self._client.subscriptions.add(self)
        backoff, loss_count, repeats = Backoff(), 0, MAX_REPEATS
        while not self.is_closed:
            stream_id, self._trial, is_refused = uuid.uuid4().hex, Deadline(None), False
            try:
                with ExitExplainer(self._client.monitor):
                    self._receive_stream(stream_id)
            except PeersterError as error:
                if not self._has_subscribed and repeats and is_unprocessed(error.__cause__):
                    repeats -= 1
                    continue
                if not self._has_subscribed or not (error.is_transient or error.reason == "TIMED_OUT"):
                    raise
                is_refused = error.code is grpc.StatusCode.UNAVAILABLE and bool(error.reason)
                self.refusal = error.message if is_refused else ""
            self.is_subscribed = False
            if self._trial.remaining() == 0:
                backoff, loss_count = Backoff(), 0
            loss_count = 0 if is_refused else loss_count + 1
            if self.is_virtual or self._client.find_crash():
                status = Status.REFUSED if is_refused else Status.UNREACHABLE if loss_count > 1 else Status.DISCONNECTED
                self._store(Update(stream_id, None, status), 0)
            self._await_retry(stream_id, Deadline(backoff.next_delay()))
            self._skips_backoff = False

    def _await_retry(self, stream_id: str, delay: Deadline) -> None:
        while not self.is_closed and self._urgent_id != stream_id:
            remaining = 0 if self._skips_backoff else delay.remaining()
            if remaining == 0 and (not self.is_virtual or self._replaced_id == stream_id):
                return
            self._proceed.wait(remaining or None)

    def _receive_stream(self, stream_id: str) -> None:
        request, client = self._request, self._client
        method: Any = client.rpc.WatchRumors if isinstance(request, WatchRumorsRequest) else client.rpc.WatchMembers
        timeout = RESUBSCRIBE_TIMEOUT_SECONDS if self._has_subscribed else CALL_TIMEOUT_SECONDS
        with translate_errors():
            call = self._call = method(request, metadata=(*client.metadata, (WATCH_METADATA_KEY, stream_id)))
            if self.is_closed:  # Another thread has closed the watch and missed this call.
                call.cancel()
            for response in iterate_responses(call, first_timeout=timeout):
                if not self.is_subscribed:
                    self.is_virtual = getattr(response, "subscribed", response).virtual_time
                    self.is_subscribed = self._has_subscribed = True
                    self.refusal = ""
                    self._trial = Deadline(MAX_BACKOFF_SECONDS)  # A flapping server may confirm every subscription.
                elif response.WhichOneof("event") in ("batch", "change"):
                    self._trial = Deadline(0)
                if isinstance(request, WatchRumorsRequest):
                    request.resume_token = response.resume_token
                self._store(Update(stream_id, response), response.ByteSize())
        raise PeersterError(grpc.StatusCode.UNAVAILABLE, "the node has stopped", "CLOSED")
