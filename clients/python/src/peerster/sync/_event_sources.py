# Generated from peerster.aio by scripts/generate/unasync.py. DO NOT EDIT.
"""The two sources of events for an ``EventLoop``. Both respond to the requests of NetworkService.RunEventLoop."""

from __future__ import annotations

import heapq
from contextlib import suppress
from functools import partial
from math import inf
from typing import Any

from peerster._clock import monotonic_ns
from peerster._deadline import Deadline
from peerster._resume import Backoff
from peerster.sync._channel import CALL_TIMEOUT_SECONDS, Stream
from peerster.sync._grpc import DuplexStream, Future, wait_for_any
from peerster.sync.network import Network
from peerster.sync.node import Node
from peerster.errors import PeersterError, client_closed, invalid_state, translate_errors
from peerster.v1 import node_pb2 as pb
from peerster.v1alpha import network_pb2 as npb

SECOND_NS = 1_000_000_000
_CONDITION_INTERVAL_NS = SECOND_NS // 10
_MAX_BATCH_MESSAGES = 16
"""Limits the time for which a backlog of messages delays the timers of a standalone node."""


class NetworkSource:
    """The stream to a network server, which orders all events."""

    def __init__(self, network: Network) -> None:
        with translate_errors():
            self._stream = DuplexStream(network.rpc.RunEventLoop, network._metadata)
        self._pending_count = 0

    def exchange(self, request: npb.RunEventLoopRequest) -> npb.RunEventLoopResponse:
        self._stream.write(request)
        self._pending_count += 1
        with translate_errors():
            while (response := self._stream.read()) is not None:
                self._pending_count -= 1
                if self._pending_count == 0:  # Earlier responses belong to a run that was canceled.
                    return response
        raise client_closed("the event loop is closed")

    def interrupt(self) -> None:
        self._stream.write(npb.RunEventLoopRequest(interrupt=True))

    def close(self) -> None:
        self._stream.write(None)
        with suppress(PeersterError), translate_errors():  # The network may be gone, and the loop with it.
            if self._pending_count == 0:
                self._stream.read()  # The server has canceled the handlers' calls when it ends the stream.


class NodeSource:
    """The watches of a standalone node, and timers. Each connection to the node starts the application again."""

    def __init__(self, node: Node) -> None:
        self._node = node
        self._created_at = monotonic_ns()
        self._streams: list[Stream[Any]] = []
        self._task_id = 0
        self._batch: list[npb.LoopEvent] = []
        self._backlog: list[npb.LoopEvent] = []
        self._timers: dict[int, npb.LoopTimer] = {}
        self._due_times: list[tuple[int, int]] = []  # A heap of due times with timer IDs.
        self._batch_time = 0
        self._interrupted: Future[None] = Future()
        self._backoff = Backoff()
        self._retry_time = inf
        self._factory_id = 0

    def exchange(self, request: npb.RunEventLoopRequest) -> npb.RunEventLoopResponse:
        response = npb.RunEventLoopResponse()
        del self._batch[: request.consumed_event_count]
        for timer in request.new_timers:
            self._timers[timer.id] = timer
            heapq.heappush(self._due_times, (timer.due_time.ToNanoseconds(), timer.id))
        for timer_id in request.canceled_timer_ids:
            self._timers.pop(timer_id, None)
        if request.HasField("start"):
            self._start(request.start)
        elif request.HasField("next"):
            end = request.next.deadline.ToNanoseconds() if request.next.HasField("deadline") else inf
            if not request.next.wait:
                self._check_connection()
            elif self._batch_time > end:
                response.deadline_reached = True
            elif not self._batch:
                self._fill_batch(end, request.next.has_condition)
            response.batch.CopyFrom(npb.LoopEventBatch(events=self._batch))
        response.state.time.FromNanoseconds(self._now())
        return response

    def interrupt(self) -> None:
        with suppress(Exception):  # Another thread may have completed the future already.
            self._interrupted.set_result(None)

    def close(self) -> None:
        self.interrupt()
        streams, self._streams, self._backlog = self._streams, [], []
        for stream in streams:
            stream.close()
            with suppress(PeersterError, StopIteration):  # Waits until the pending read has ended.
                stream.read(Deadline(CALL_TIMEOUT_SECONDS))

    def _now(self) -> int:
        return monotonic_ns() - self._created_at

    def _start(self, start: npb.StartApplications) -> None:
        if self._task_id:
            raise invalid_state(f"{self._node.name} already has an application: use another EventLoop")
        if start.nodes.names and start.nodes.names[:] != [(self._node.info()).name]:
            raise ValueError(f"invalid nodes {start.nodes.names}: the loop has only the node {self._node.name}")
        self._factory_id = start.factory_id
        self._connect()

    def _check_connection(self) -> None:
        """Detects a lost connection immediately. The streams report it only after their buffered messages."""
        try:
            if self._streams and (self._node.info()).start_time != self._start_time:
                self._disconnect(None)
        except PeersterError as error:
            self._disconnect(error)

    def _fill_batch(self, end: float, has_condition: bool) -> None:
        timer_time = self._due_times[0][0] if self._due_times else inf
        check_time = self._now() + _CONDITION_INTERVAL_NS if has_condition else inf
        self._receive(min(end, timer_time, check_time, self._retry_time))
        self._batch += self._backlog[:_MAX_BATCH_MESSAGES]
        del self._backlog[:_MAX_BATCH_MESSAGES]
        now = self._batch_time = self._now()
        while self._due_times and self._due_times[0][0] <= min(now, end):
            due, timer_id = heapq.heappop(self._due_times)
            if (timer := self._timers.pop(timer_id, None)) is None:
                continue
            self._batch.append(npb.LoopEvent(task_id=timer.task_id, timer_id=timer_id))
            if interval := timer.interval.ToNanoseconds():
                self._timers[timer_id] = timer
                heapq.heappush(self._due_times, (now + interval - (now - due) % interval, timer_id))

    def _receive(self, until: float) -> None:
        """Reads at most one response from each stream. A backlog stops the reading, which applies backpressure."""
        if self._backlog:
            return
        reads = [stream._reader.start() for stream in self._streams]
        timeout = None if until == inf else max(0, until - self._now()) / SECOND_NS
        wait_for_any([*reads, self._interrupted], timeout)
        self._interrupted = Future()
        try:
            for stream, read in zip(self._streams, reads, strict=False):
                if read.done():
                    self._accept(stream.read(Deadline(None)))
            if self._now() >= self._retry_time:
                self._connect()
        except (PeersterError, StopIteration) as error:
            self._disconnect(error)

    def _connect(self) -> None:
        node = self._node
        info = node.info()
        self._start_time, has_membership = info.start_time, info.membership is not None
        request = pb.WatchRumorsRequest(from_beginning=True, report_caught_up=True)
        self._streams = [Stream.open(node.rpc.WatchRumors, request, node._metadata)]
        if has_membership:
            self._streams.append(Stream.open(node.rpc.WatchMembers, pb.WatchMembersRequest(), node._metadata))
        first_responses = [stream.first() for stream in self._streams]
        self._task_id, self._retry_time = self._task_id + 1, inf
        self._backoff.reset()
        started = npb.ApplicationStarted(node=node.name, factory_id=self._factory_id, has_membership=has_membership)
        self._batch.insert(0, npb.LoopEvent(task_id=self._task_id, started=started))
        for response in first_responses:
            self._accept(response)

    def _accept(self, response: pb.WatchRumorsResponse | pb.WatchMembersResponse) -> None:
        event = partial(npb.LoopEvent, task_id=self._task_id)
        if isinstance(response, pb.WatchRumorsResponse):
            self._backlog += [event(message=message) for message in response.batch.messages]
            if response.HasField("caught_up"):
                self._backlog.append(event(caught_up=response.caught_up))
        elif response.HasField("snapshot"):
            self._backlog.append(event(member_snapshot=response.snapshot))
        elif response.HasField("change"):
            self._backlog.append(event(member_change=response.change))

    def _disconnect(self, error: Exception | None) -> None:
        """Stops the application and schedules a reconnection. Raises errors that a reconnection cannot fix."""
        self._batch.insert(0, npb.LoopEvent(task_id=self._task_id, stopped=True))
        self.close()
        self._retry_time = self._now() + self._backoff.next_delay() * SECOND_NS
        if isinstance(error, PeersterError) and not error.is_transient and error.code.name != "DEADLINE_EXCEEDED":
            raise error
