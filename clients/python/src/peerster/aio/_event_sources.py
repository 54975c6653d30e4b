"""The two sources of events for an ``EventLoop``. Both respond to the requests of NetworkService.RunEventLoop."""

import secrets
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from math import inf
from sched import scheduler
from typing import Any

import grpc

from peerster._clock import monotonic_ns
from peerster._deadline import Deadline
from peerster._exits import find_monitor
from peerster._resume import watch_entries
from peerster.aio._channel import CALL_TIMEOUT_SECONDS, ExitExplainer, Stream
from peerster.aio._grpc import open_duplex
from peerster.aio._interrupts import Wakeup
from peerster.aio._reader import StreamReader
from peerster.aio._socket import LocalSocket
from peerster.aio.network import Network
from peerster.aio.node import Node
from peerster.errors import PeersterError, client_closed, invalid_state, translate_errors
from peerster.v1 import node_pb2 as pb
from peerster.v1alpha import network_pb2 as npb

SECOND_NS = 1_000_000_000
_CHECK_INTERVAL_NS = SECOND_NS // 10
"""For a standalone node, the maximum time between two checks of a condition, or two attempts to reconnect."""
_MIN_CONNECT_TIMEOUT_SECONDS = 0.5
"""Time that a standalone node gets to respond to a connection check, even if the run has less time left."""
_MAX_CONNECT_TIMEOUT_SECONDS = 10
_MAX_BATCH_MESSAGES = 16
"""Limits the time for which a backlog of messages delays the timers of a standalone node."""
_SOCKET_KEY_BYTES = 32
_PREFIX_BYTES = 4
"""Size of the length that precedes each message on the socket. See ``OpenLoop.socket_key`` in network.proto."""


class NetworkSource:
    """The stream to a network server, which orders all events, and the local socket that the server may offer."""

    def __init__(self, network: Network) -> None:
        with translate_errors():
            call, self._write = open_duplex(network.rpc.RunEventLoop, network._metadata)
        self._socket, self._is_local, self._received = LocalSocket(), False, bytearray()
        self._reader = StreamReader(call, self, on_end=partial(_end_loop, self._write, self._socket))
        self._pending_count = 0
        self._monitor = find_monitor(network.rpc.RunEventLoop)

    async def exchange(self, request: npb.RunEventLoopRequest) -> npb.RunEventLoopResponse:
        if request.HasField("open"):
            request.open.socket_key = secrets.token_bytes(_SOCKET_KEY_BYTES)
        self._pending_count += 1
        if self._is_local:
            message = request.SerializeToString()
            self._socket.send(len(message).to_bytes(_PREFIX_BYTES) + message)
        else:
            self._write(request)
        while self._pending_count > 0:  # Earlier responses belong to a run that was canceled.
            # If the socket is closed, the stream reports why.
            response = (await self._receive_locally() if self._is_local else None) or await self._receive()
            self._pending_count -= 1
        if response.HasField("opened") and response.opened.socket_address:
            await self._connect(response.opened.socket_address, request.open.socket_key)
        return response

    def interrupt(self) -> None:
        self._write(npb.RunEventLoopRequest(interrupt=True))

    async def close(self) -> None:
        self._write(None)
        with suppress(PeersterError), translate_errors():  # The network may be gone, and the loop with it.
            if self._pending_count == 0:
                await self._read()  # The server has canceled the handlers' calls when it ends the stream.

    async def _connect(self, address: str, key: bytes) -> None:
        """Switches to the server's socket, unless that fails, for example because the server is on another machine."""
        with suppress(Exception):  # Windows has no AF_UNIX, and pytest-socket raises a RuntimeError.
            await self._socket.connect(address)
            self._socket.send(key[: _SOCKET_KEY_BYTES // 2])
            self._is_local = await self._socket.receive() == key[_SOCKET_KEY_BYTES // 2 :]
        if not self._is_local:
            self._socket.close()

    async def _receive_locally(self) -> npb.RunEventLoopResponse | None:
        """Returns the next response on the socket, or None if the socket is closed."""
        received = self._received
        while len(received) < (end := _PREFIX_BYTES + int.from_bytes(received[:_PREFIX_BYTES])):
            if not (chunk := await self._socket.receive()):
                return None
            received += chunk
        response = npb.RunEventLoopResponse.FromString(bytes(received[_PREFIX_BYTES:end]))
        del received[:end]
        return response

    async def _receive(self) -> npb.RunEventLoopResponse:
        async with ExitExplainer(self._monitor):
            with translate_errors():
                response = await self._read()
        if response is None:
            raise client_closed("the event loop is closed")
        return response

    async def _read(self) -> npb.RunEventLoopResponse | None:
        """Returns the next reply, or None at the end of the stream.

        Skips heartbeats and unknown kinds of response, which have no state. The outcome does not identify a reply,
        because some replies have none.
        """
        while True:
            try:
                response = await self._reader.next(None)
            except StopAsyncIteration:
                return None
            if response.HasField("state"):
                return response


def _end_loop(write: Callable[[None], None], socket: LocalSocket) -> None:
    """Ends the requests and any wait on the socket. Only the stream has keepalives that detect a hung server."""
    write(None)
    socket.close()


class NodeSource:
    """The watches of a standalone node, and timers. Each connection to the node starts the application again."""

    def __init__(self, node: Node) -> None:
        self._node = node
        self._created_at = monotonic_ns()
        self._streams: list[Stream[Any]] = []
        self._info = pb.Node()
        self._task_id = 0
        self._batch: list[npb.LoopEvent] = []
        self._backlog: list[npb.LoopEvent] = []
        self._batch_time = 0
        self._timer_ids: set[int] = set()
        self._scheduler = scheduler(lambda: min(self._batch_time, self._deadline))
        self._deadline = inf
        self._wakeup = Wakeup()  # Set by a response or by an interrupt.

    async def exchange(self, request: npb.RunEventLoopRequest) -> npb.RunEventLoopResponse:
        response = npb.RunEventLoopResponse()
        del self._batch[: request.consumed_event_count]
        for timer in request.new_timers:
            self._arm(timer, timer.due_time.ToNanoseconds())
        self._timer_ids.difference_update(request.canceled_timer_ids)
        if request.HasField("start"):
            await self._start(request.start)
        elif request.HasField("next"):
            self._deadline = request.next.deadline.ToNanoseconds() if request.next.HasField("deadline") else inf
            if not request.next.wait:
                await self._check_connection(0)  # Streams report a lost connection only after their buffered messages.
            elif self._batch_time > self._deadline:
                response.deadline_reached = True
            elif not self._batch:
                await self._fill_batch()
            response.batch.CopyFrom(npb.LoopEventBatch(events=self._batch))
        response.state.time.FromNanoseconds(self._now())
        return response

    def interrupt(self) -> None:
        self._wakeup.set()

    async def close(self) -> None:
        self.interrupt()
        streams, self._streams, self._backlog = self._streams, [], []
        for stream in streams:
            stream.close()
            await stream._reader.wait_closed()

    def _now(self) -> int:
        return monotonic_ns() - self._created_at

    async def _start(self, start: npb.StartApplications) -> None:
        if self._task_id:
            raise invalid_state(f"{self._node.name} already has an application: use another EventLoop")
        name = (await self._node.info()).name
        if unknown := [each for each in start.nodes.names if each != name]:
            message = f"unknown node {unknown[0]}: the loop has only {name}"
            raise PeersterError(grpc.StatusCode.NOT_FOUND, message, "UNKNOWN_NODE")
        await self._connect(CALL_TIMEOUT_SECONDS)

    def _arm(self, timer: npb.LoopTimer, due: int) -> None:
        self._timer_ids.add(timer.id)
        self._scheduler.enterabs(due, timer.id, self._fire, (timer, due))

    def _fire(self, timer: npb.LoopTimer, due: int) -> None:
        """Queues the event of a timer that has not been canceled. A periodic timer skips the calls that it has missed."""
        if timer.id in self._timer_ids:
            self._timer_ids.remove(timer.id)
            self._batch.append(npb.LoopEvent(task_id=timer.task_id, timer_id=timer.id))
            if interval := timer.interval.ToNanoseconds():
                self._arm(timer, self._batch_time + interval - (self._batch_time - due) % interval)

    async def _fill_batch(self) -> None:
        """Waits for the next response or timer. A backlog stops the reading, which applies backpressure."""
        if not self._streams:
            await self._check_connection((self._deadline - self._now()) / SECOND_NS)
        timer_delay = self._scheduler.run(blocking=False) or inf
        if not self._batch and not self._backlog:
            await self._receive(min(self._deadline, self._batch_time + timer_delay, self._now() + _CHECK_INTERVAL_NS))
        self._batch += self._backlog[:_MAX_BATCH_MESSAGES]
        del self._backlog[:_MAX_BATCH_MESSAGES]
        self._batch_time = self._now()
        self._scheduler.run(blocking=False)

    async def _receive(self, until: float) -> None:
        """Reads at most one response from each stream."""
        if not any(stream._reader.is_ready for stream in self._streams):
            await self._wakeup.wait(max(0, until - self._now()) / SECOND_NS)
        try:
            for stream in list(self._streams):
                if stream._reader.is_ready:
                    self._accept(await stream.read(Deadline(None)))
        except (PeersterError, StopAsyncIteration) as error:
            await self._disconnect(error)

    async def _check_connection(self, remaining_seconds: float) -> None:
        """Stops or restarts the application if the node's process has changed. A slow node keeps its application."""
        timeout = min(max(remaining_seconds, _MIN_CONNECT_TIMEOUT_SECONDS), _MAX_CONNECT_TIMEOUT_SECONDS)
        try:
            if self._task_id:
                await self._connect(timeout)
        except PeersterError as error:
            if error.code != grpc.StatusCode.DEADLINE_EXCEEDED:
                await self._disconnect(error)

    async def _connect(self, timeout: float) -> None:
        """Starts the application, unless it is already connected to the node's current process."""
        node = self._node
        info = (await node._call(node.rpc.GetNode, pb.GetNodeRequest(), timeout)).node
        if self._streams and info.start_time == self._info.start_time:
            return
        await self._disconnect(None)
        self._info = info
        self._task_id += 1
        started = npb.ApplicationStarted(node=info.name, has_membership=info.HasField("membership"))
        position = sum(event.stopped for event in self._batch)
        self._batch.insert(position, npb.LoopEvent(task_id=self._task_id, started=started))
        if started.has_membership:
            self._open_stream(node.rpc.WatchMembers, pb.WatchMembersRequest())
        else:
            self._watch_log()

    def _watch_log(self) -> None:
        request = pb.WatchRumorsRequest(from_beginning=True, report_caught_up=True, ignore_full_disk=True)
        self._open_stream(self._node.rpc.WatchRumors, request)

    def _open_stream(self, method: Any, request: object) -> None:
        self._streams.append(Stream.open(method, request, self._node._metadata, arrival=self._wakeup))

    def _accept(self, response: pb.WatchRumorsResponse | pb.WatchMembersResponse) -> None:
        event = partial(npb.LoopEvent, task_id=self._task_id)
        if isinstance(response, pb.WatchRumorsResponse):
            self._backlog += [event(message=message) for message in watch_entries(response)]
            if response.HasField("caught_up"):
                self._backlog.append(event(caught_up=response.caught_up))
        elif response.HasField("snapshot"):
            self._backlog.append(event(member_snapshot=response.snapshot))
            if len(self._streams) == 1:  # The first member snapshot precedes all messages.
                self._watch_log()
        elif response.HasField("change"):
            self._backlog.append(event(member_change=response.change))

    async def _disconnect(self, error: Exception | None) -> None:
        """Stops the application. Raises errors that a reconnection cannot fix."""
        if self._streams:
            others = [event for event in self._batch if not event.HasField("started")]
            self._batch = [npb.LoopEvent(task_id=self._task_id, stopped=True), *others]
            await self.close()
        if isinstance(error, PeersterError) and not error.is_transient:
            raise error
