# Generated from peerster.aio by scripts/generate/unasync.py. DO NOT EDIT.
"""The receiver of a watch: a sequence of gRPC streams, each of which replaces a stream that has failed."""

from __future__ import annotations

import uuid
from threading import Thread
from typing import Any, NamedTuple

import grpc

from peerster._deadline import Deadline
from peerster._resume import MAX_BACKOFF_SECONDS, Backoff
from peerster.sync._channel import CALL_TIMEOUT_SECONDS, WATCH_METADATA_KEY, Metadata
from peerster.sync._grpc import NodeStub, iterate_responses
from peerster.sync._reader import StreamReader
from peerster.errors import PeersterError, translate_errors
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
    default_timeout: float | None


class Update(NamedTuple):
    """A response of a stream. In virtual time, an update without a response reports that the stream has failed."""

    stream_id: str
    response: Any = None
    is_connection_lost: bool = False


class Subscription(StreamReader[Update]):
    """Subscribes again after each transient error, with exponential backoff. The first attempt is not repeated.

    In virtual time, it also waits for a call to ``replace``. Otherwise, real time would decide which best-effort
    messages and log resets a watch sees.
    """

    def __init__(self, client: Client, request: WatchRumorsRequest | WatchMembersRequest, owner: object) -> None:
        self.is_subscribed = self.is_virtual = self._has_subscribed = False
        self._client, self._request = client, request
        self._backoff, self._replaced_id = Backoff(), ""
        super().__init__(None, owner, on_end=lambda: client.subscriptions.discard(self))

    def replace(self, stream_id: str) -> None:
        """Allows one attempt to replace a stream that has failed in virtual time."""
        self._replaced_id = stream_id
        self._proceed.set()

    def _receive(self) -> None:
        self._client.subscriptions.add(self)
        while not self.is_closed:
            stream_id, trial, reason = uuid.uuid4().hex, Deadline(MAX_BACKOFF_SECONDS), ""
            try:
                self._receive_stream(stream_id)
            except PeersterError as error:
                if not self._has_subscribed or not (error.is_transient or error.reason == "TIMED_OUT"):
                    raise
                reason = error.reason if error.is_transient else ""
            # A stream that fails at once lets the backoff grow, unless the test has stopped its emulated node.
            if self.is_subscribed and (trial.remaining() == 0 or (self.is_virtual and reason == "CLOSED")):
                self._backoff.reset()
            self.is_subscribed = False
            if self.is_virtual:
                self._store(Update(stream_id, is_connection_lost=not reason), 0)
            delay = Deadline(self._backoff.next_delay())
            while not self.is_closed and (delay.remaining() or (self.is_virtual and self._replaced_id != stream_id)):
                self._proceed.wait(delay.remaining() or None)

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
                if isinstance(request, WatchRumorsRequest):
                    request.resume_token = response.resume_token
                if response.WhichOneof("event") in ("batch", "change"):
                    self._backoff.reset()
                self._store(Update(stream_id, response), response.ByteSize())
        raise PeersterError(grpc.StatusCode.UNAVAILABLE, "the server has ended the stream")
