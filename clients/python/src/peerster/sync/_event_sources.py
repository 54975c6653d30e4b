# Generated from peerster.aio by scripts/generate/unasync.py. DO NOT EDIT.
"""The two sources of events for an ``EventLoop``: a network server and a standalone node.

Both follow the contract of NetworkService.PollEventLoop. A poll returns one event, or no event once the deadline has
been reached. Lifecycle events come first, and they are the only events that a negative deadline can return. All times
are integer nanoseconds.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Collection
from contextlib import suppress
from typing import Any

from peerster._clock import monotonic_ns
from peerster._deadline import Deadline
from peerster._resume import Backoff
from peerster.sync._channel import CALL_TIMEOUT_SECONDS, Stream
from peerster.sync._grpc import sleep, wait_for_any
from peerster.sync.network import Network
from peerster.sync.node import Node
from peerster.enums import Engine
from peerster.errors import PeersterError
from peerster.v1 import node_pb2 as pb
from peerster.v1alpha import network_pb2 as npb

SECOND_NS = 1_000_000_000
PAST = -SECOND_NS
"""A deadline that has always passed, even at time 0."""


class NetworkSource:
    """The events of a network's nodes, which the server orders."""

    def __init__(self, network: Network) -> None:
        self.seed = network.seed
        self.is_virtual = False
        self._network = network
        self._is_open = False
        self._loop_id = ""
        self._event_count = 0

    def open(self) -> None:
        if not self._is_open:
            info = self._network.info()
            self.seed, self.is_virtual, self._is_open = info.seed, info.engine is Engine.EMULATED, True

    def nodes(self) -> dict[str, Node]:
        return {status.name: self._network[status.name] for status in self._network.node_statuses()}

    def time(self) -> int:
        return (self._call("", (), PAST)).time.ToNanoseconds()

    def poll(self, nodes: Collection[str], deadline: int) -> tuple[int, npb.ApplicationEvent | None]:
        response = self._call(self._loop_id, nodes, deadline)
        event = response.event if response.HasField("event") else None
        self._loop_id = response.loop_id
        self._event_count += event is not None
        return response.time.ToNanoseconds(), event

    def check_connection(self) -> None:
        """Does nothing, because the server tracks the state of its nodes."""

    def explain(self) -> str:
        """Returns the reason why the network has not converged, or an empty string."""
        explanation = self._network.explain()
        return "" if explanation.converged else explanation.description

    def close(self) -> None:
        if self._loop_id:
            with suppress(PeersterError):  # The network may be gone, and the loop with it.
                self.poll((), PAST)

    def _call(self, loop_id: str, nodes: Collection[str], deadline: int) -> npb.PollEventLoopResponse:
        request = npb.PollEventLoopRequest(
            network=self._network.name, loop_id=loop_id, nodes=nodes, event_count=self._event_count if loop_id else 0
        )
        request.deadline.FromNanoseconds(deadline)
        timeout = CALL_TIMEOUT_SECONDS if deadline == PAST else None
        return self._network._call(self._network.rpc.PollEventLoop, request, timeout)


class NodeSource:
    """The events of a standalone node. A lost connection stops the application, and a new connection starts it.

    The streams are read only when all earlier events have been returned, so a slow application applies backpressure.
    """

    seed = None
    is_virtual = False

    def __init__(self, node: Node) -> None:
        self._node = node
        self._created_at = monotonic_ns()
        self._streams: list[Stream[Any]] = []
        self._lifecycle: deque[npb.ApplicationEvent] = deque()
        self._events: deque[npb.ApplicationEvent] = deque()
        self._backoff = Backoff()
        self._retry = Deadline(0)
        self._served_deadline = PAST  # Deadline of the poll that returned the latest message or member change.

    def open(self) -> None:
        """Does nothing, because the connection is needed only when an application starts."""

    def nodes(self) -> dict[str, Node]:
        if not self._streams:
            self._connect()
        return {self._node.name: self._node}

    def time(self) -> int:
        return monotonic_ns() - self._created_at

    def poll(self, nodes: Collection[str], deadline: int) -> tuple[int, npb.ApplicationEvent | None]:
        end = Deadline((deadline - self.time()) / SECOND_NS)
        # Return one event per deadline even if it has passed. Otherwise, overdue timers could block all messages.
        may_deliver = end.remaining() != 0 or deadline not in (PAST, self._served_deadline)
        while True:
            if not self._lifecycle and not self._events:
                self._wait(bool(nodes), end)
            if nodes and self._lifecycle:
                return self.time(), self._lifecycle.popleft()
            if nodes and self._events and may_deliver:
                self._served_deadline = deadline
                return self.time(), self._events.popleft()
            if not nodes:
                sleep(end.remaining() or 0)
            if end.remaining() == 0:
                return self.time(), None

    def check_connection(self) -> None:
        """Detects a lost connection immediately. The streams report it only after their buffered messages."""
        try:
            self._node.info()
        except PeersterError as error:
            self._handle_error(error)

    def explain(self) -> str:
        return ""

    def close(self) -> None:
        streams, self._streams = self._streams, []
        self._events.clear()
        for stream in streams:
            stream.close()
            with suppress(PeersterError, StopIteration):  # Waits until the pending read has ended.
                stream.read(Deadline(CALL_TIMEOUT_SECONDS))

    def _wait(self, is_needed: bool, end: Deadline) -> None:
        """Reads at most one response from each stream, or makes at most one attempt to reconnect."""
        try:
            if self._streams:
                wait_for_any([stream._reader for stream in self._streams], end.remaining())
                for stream in self._streams:
                    if stream._reader.start().done():
                        self._accept(stream.read(Deadline(None)))
            elif is_needed and self._retry.remaining() == 0:
                self._connect()
            elif is_needed:
                sleep(end.clamp(self._retry.remaining() or 0))
        except PeersterError as error:
            self._handle_error(error)
        except StopIteration:
            self._handle_error(None)

    def _connect(self) -> None:
        node = self._node
        has_membership = (node.info()).membership is not None
        try:
            if has_membership:
                self._subscribe(Stream.open(node.rpc.WatchMembers, pb.WatchMembersRequest(), node._metadata))
            request = pb.WatchRumorsRequest(from_beginning=True)
            self._subscribe(Stream.open(node.rpc.WatchRumors, request, node._metadata))
        except BaseException:
            self.close()
            raise
        self._backoff.reset()
        started = npb.APPLICATION_LIFECYCLE_STARTED
        self._lifecycle.append(npb.ApplicationEvent(node=node.name, lifecycle=started, has_membership=has_membership))

    def _subscribe(self, stream: Stream[Any]) -> None:
        self._streams.append(stream)
        self._accept(stream.first())

    def _accept(self, response: pb.WatchRumorsResponse | pb.WatchMembersResponse) -> None:
        name = self._node.name
        if isinstance(response, pb.WatchRumorsResponse):
            self._events.extend(npb.ApplicationEvent(node=name, message=entry) for entry in response.batch.messages)
        elif response.HasField("snapshot"):
            self._events.append(npb.ApplicationEvent(node=name, member_snapshot=response.snapshot))
        elif response.HasField("change"):
            self._events.append(npb.ApplicationEvent(node=name, member_change=response.change))

    def _handle_error(self, error: PeersterError | None) -> None:
        """Stops the application and schedules a reconnection. Raises errors that a reconnection cannot fix."""
        if self._streams:
            stopped = npb.APPLICATION_LIFECYCLE_STOPPED
            self._lifecycle.append(npb.ApplicationEvent(node=self._node.name, lifecycle=stopped))
            self.close()
        self._retry = Deadline(self._backoff.next_delay())
        if error is not None and not error.is_transient and error.code.name != "DEADLINE_EXCEEDED":
            raise error
