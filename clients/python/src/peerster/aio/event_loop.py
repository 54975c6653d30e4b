"""An event loop that runs applications on the nodes of a network, or on one standalone node.

The loop polls its source before every handler and every timer. Virtual time stops between polls, which makes a run
deterministic, and a node that a handler kills is reported before its application can run again. Internally, times are
integer nanoseconds, so that periodic timers do not drift.
"""

from __future__ import annotations

import heapq
import itertools
import warnings
from collections.abc import Awaitable, Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from datetime import timedelta
from fnmatch import fnmatchcase
from functools import partial
from math import inf
from random import Random
from types import MappingProxyType, TracebackType
from typing import Any, TypeVar, overload

import grpc

from peerster import _requests as to
from peerster._clock import monotonic_ns
from peerster._requests import Nodes, Seconds
from peerster._responses import convert
from peerster.aio._event_sources import PAST, SECOND_NS, NetworkSource, NodeSource
from peerster.aio._grpc import Result, call_if_sync, resolve
from peerster.aio.network import Network
from peerster.aio.node import Node
from peerster.errors import PeersterError, client_closed
from peerster.models import MemberChange, MemberSnapshot, Message
from peerster.v1alpha import network_pb2 as pb

_CONDITION_INTERVAL_NS = SECOND_NS // 10
"""Maximum network time between two checks of a condition, which may depend on state that produces no events."""
_MAX_POLL_NS = 3600 * SECOND_NS
"""Length of one poll in a run without a time limit, because every poll needs a deadline."""

Instance = TypeVar("Instance")


class Timer:
    """A scheduled call, returned by ``call_later`` and ``call_every``."""

    def __init__(self, callback: Callable[[], object], app: Application | None, interval: int, order: int) -> None:
        self._callback = callback
        self._app = app
        self._interval = interval
        self._order = order
        self._due = 0
        self._is_canceled = False

    def __lt__(self, other: Timer) -> bool:
        return (self._due, self._order) < (other._due, other._order)

    def cancel(self) -> None:
        """Prevents all further calls. Has no effect if the timer has already fired or was canceled."""
        self._is_canceled = True


class Application:
    """The interface between one instance of an application and its node. ``EventLoop.start`` creates it.

    When the node stops, the loop discards the instance with its handlers and timers. While the node is paused, they
    wait. If a handler fails with a PeersterError because its node has just stopped, the application counts as crashed
    and the run continues. If the node has just been paused, the loop issues a warning and keeps the instance.

    Attributes:
        node: Client of the node, for example for ``app.node.send("hello")``.
        name: Name of the node.
        random: Random number generator that is seeded from the network's seed, the node's name and the number of
            starts. On a standalone node, the operating system seeds it.
    """

    def __init__(self, loop: EventLoop, node: Node, random: Random, has_membership: bool) -> None:
        self.node = node
        self.name = node.name
        self.random = random
        self._loop = loop
        self._has_membership = has_membership
        self._message_handlers: list[Callable[[Message], object]] = []
        self._member_handlers: list[Callable[[MemberSnapshot | MemberChange], object]] = []
        self._held_timers: list[Timer] = []
        self._is_paused = False
        self._is_stopped = False

    def on_message(self, handler: Callable[[Message], object]) -> None:
        """Calls ``handler`` with each entry of the node's log, including the node's own messages and gaps.

        A handler that is registered at the start receives the log from the beginning, so the application can rebuild
        its state after a restart. A gap has no payload, and its ``gap`` attribute is not None.

        Timers do not wait for the log. After a restart, a timer can fire before the node has caught up from its peers,
        and even before its stored log is delivered. Make the work of timers idempotent.
        """
        self._message_handlers.append(handler)

    def on_member_change(self, handler: Callable[[MemberSnapshot | MemberChange], object]) -> None:
        """Calls ``handler`` with a ``MemberSnapshot`` and then with each ``MemberChange``. Register it at the start.

        Raises:
            PeersterError: INVALID_STATE if the node runs without membership.
        """
        if not self._has_membership:
            raise _invalid_state(f"{self.name} runs without membership: start it with join=... or membership=True")
        self._member_handlers.append(handler)

    def call_later(self, delay: Seconds, callback: Callable[[], object]) -> Timer:
        """Calls ``callback`` once, after ``delay`` seconds of network time. Raises ValueError for a negative delay."""
        return self._loop._schedule(_nanoseconds("delay", delay), callback, self, repeats=False)

    def call_every(self, interval: Seconds, callback: Callable[[], object]) -> Timer:
        """Calls ``callback`` every ``interval`` seconds of network time, starting after one interval.

        Calls that are missed, for example during a pause, are combined into one call.

        Raises:
            ValueError: The interval is not positive.
        """
        return self._loop._schedule(_nanoseconds("interval", interval), callback, self, repeats=True)

    def time(self) -> float:
        """Returns the network time in seconds. Use it instead of the wall clock, which a seed cannot reproduce."""
        if not self._loop._is_running:
            call_if_sync(self._loop.time)
        return self._loop._clock() / SECOND_NS


@dataclass
class _Slot:
    """A node on which an application was started. ``instances`` is shared by all nodes of one ``start`` call."""

    node: Node
    factory: Callable[[Application], object]
    instances: dict[str, Any]
    start_count: int = 0
    app: Application | None = None


class EventLoop:
    """Runs applications on the nodes of a network, or on one standalone node.

    Handlers run one at a time, and only during ``run_for`` and ``run_until``. Within one instant, applications start
    and stop first, then messages and member changes are delivered, and then timers fire in the order of their creation.
    With asyncio, every handler, callback and condition can be a coroutine function.

    On the emulated engine, the clock stops while a handler runs, so a seed determines the whole run. A seed does not
    determine your own threads, the wall clock, randomness other than ``Application.random``, the iteration order of
    sets, or anything on real sockets. A call that waits, such as ``send`` with ``min_replicas``, ``await_message`` or
    ``advance``, moves the clock inside a handler and delays all other handlers.

    Example:
        def greeter(app):
            texts = []
            app.on_message(lambda message: texts.append(message.text))
            app.call_later(1, lambda: app.node.send(f"hello from {app.name}"))
            return texts

        async with EventLoop(network) as loop:
            inboxes = await loop.start(greeter)
            await loop.run_until(lambda: len(inboxes["n1"]) == len(inboxes))
    """

    def __init__(self, target: Network | Node) -> None:
        """Creates a loop without applications.

        Args:
            target: A network, or a standalone node. For a node, network time is the real time since the loop was
                created, a lost connection stops the application, and the reconnection starts it again.

        Raises:
            ValueError: The target is a node of a network.
            TypeError: The target is neither a network nor a node of this client.
        """
        if not isinstance(target, (Network, Node)):
            raise TypeError(f"invalid target {target!r}: must be a Network or a Node from the same package as the loop")
        if isinstance(target, Node) and target._network_name is not None:
            advice = f"pass the network to EventLoop, and call start(application, {target.name!r})"
            raise ValueError(f"{target.name} is a node of a network: {advice}")
        self._source = NetworkSource(target) if isinstance(target, Network) else NodeSource(target)
        self._slots: dict[str, _Slot] = {}
        self._timers: list[Timer] = []
        self._new_timers: list[Timer] = []  # Created between runs. Their due times are still relative.
        self._timer_order = itertools.count()
        self._polled_time = 0
        self._polled_at = monotonic_ns()
        self._is_running = False
        self._is_closed = False

    async def __aenter__(self) -> EventLoop:
        return self

    async def __aexit__(
        self, exc_type: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        await self.close()

    async def close(self) -> None:
        """Releases the loop's resources. The nodes keep running, and the mappings from ``start`` keep their values."""
        self._is_closed = True
        await self._source.close()

    @overload  # asyncio only
    async def start(
        self, factory: Callable[[Application], Awaitable[Instance]], *nodes: Nodes
    ) -> Mapping[str, Instance]: ...

    @overload  # asyncio only
    async def start(self, factory: Callable[[Application], Instance], *nodes: Nodes) -> Mapping[str, Instance]: ...

    async def start(self, factory: Callable[[Application], Result[Instance]], *nodes: Nodes) -> Mapping[str, Instance]:
        """Starts an application on each selected node that is up, and again whenever one of the nodes restarts.

        Args:
            factory: A class or function that takes an ``Application`` and registers handlers and timers.
            *nodes: Nodes, names or ranges such as ``"n3..n5"``. Defaults to all current nodes.

        Returns:
            A read-only mapping from node names to the objects that ``factory`` returned. Whenever the loop runs, it
            removes the instances of stopped nodes and adds the instances of restarted nodes.

        Raises:
            PeersterError: HANDLER_FAILED if ``factory`` raises an exception; UNKNOWN_NODE; INVALID_STATE if a node
                already has an application; code UNAVAILABLE if a standalone node is unreachable.
        """
        await self._open()
        available = await self._source.nodes()
        names = _select(to.names(*nodes) if nodes else ["*"], list(available))
        if taken := [name for name in names if name in self._slots]:
            raise _invalid_state(f"{taken[0]} already has an application: select other nodes, or use another EventLoop")
        instances: dict[str, Instance] = {}
        self._slots.update({name: _Slot(available[name], factory, instances) for name in names})
        with self._running():
            await self._apply_lifecycle_events()
        return MappingProxyType(instances)

    def call_later(self, delay: Seconds, callback: Callable[[], object]) -> Timer:
        """Like ``Application.call_later``, but independent of any node. Use it to schedule faults.

        With asyncio, the delay of a timer that is created between runs starts when the loop next reads the clock.

        Example:
            loop.call_later(5, lambda: network.kill("n2"))
        """
        return self._schedule(_nanoseconds("delay", delay), callback, None, repeats=False)

    def call_every(self, interval: Seconds, callback: Callable[[], object]) -> Timer:
        """Like ``Application.call_every``, but independent of any node. Use it to check invariants."""
        return self._schedule(_nanoseconds("interval", interval), callback, None, repeats=True)

    async def time(self) -> float:
        """Returns the network time in seconds."""
        await self._open()
        self._set_time(await self._source.time())
        return self._clock() / SECOND_NS

    async def run_for(self, duration: Seconds | None = None) -> None:
        """Runs the network and the applications.

        Args:
            duration: Seconds of network time. By default, there is no limit.

        Raises:
            PeersterError: HANDLER_FAILED if a handler or timer raises an exception, which becomes the error's cause;
                INVALID_STATE if the loop is already running.
        """
        await self._run(None, None if duration is None else _nanoseconds("duration", duration))

    async def run_until(self, condition: Callable[[], object], timeout: Seconds | None = 60.0) -> None:
        """Runs the network and the applications until a condition is true. Also works without any application.

        Args:
            condition: A function that is called at the start, after every handler, and at least every 100 ms of
                network time.
            timeout: Maximum time to run, in seconds of network time, or None for no limit.

        Raises:
            PeersterError: TIMED_OUT if the condition is still false after the timeout, or an error of ``run_for``.

        Example:
            await loop.run_until(lambda: all(counter.value == 9 for counter in counters.values()))
        """
        if not callable(condition):
            raise TypeError(f"invalid condition {condition!r}: must be a function, for example lambda: count == 3")
        limit = None if timeout is None else _nanoseconds("timeout", timeout)
        if await self._run(condition, limit) or limit is None:
            return
        clock = "virtual" if self._source.is_virtual else "real"
        message = f"the condition was still false after {limit / SECOND_NS:g} s of {clock} time{self._seed_note()}"
        if explanation := await self._source.explain():
            message += f": {explanation}"
        raise PeersterError(grpc.StatusCode.DEADLINE_EXCEEDED, message, "TIMED_OUT")

    async def _run(self, condition: Callable[[], object] | None, duration: int | None) -> bool:
        """Returns true as soon as the condition holds, or false after the duration."""
        if self._is_running:
            raise _invalid_state("the event loop is already running: in a handler, use call_later instead of waiting")
        with self._running():
            await self.time()
            end = inf if duration is None else self._clock() + duration
            has_dispatched, has_ended = True, False
            while True:
                if condition is not None:
                    if has_dispatched:
                        await self._apply_lifecycle_events()
                    if await resolve(condition()):
                        return True
                if has_ended:
                    return False
                limit = int(min(end, self._clock() + (_MAX_POLL_NS if condition is None else _CONDITION_INTERVAL_NS)))
                has_dispatched = await self._step(limit)
                has_ended = not has_dispatched and limit == end

    async def _step(self, limit: int) -> bool:
        """Dispatches the next event or timer. Returns false if there is none until the time ``limit``."""
        timer = self._next_timer()
        event = await self._poll(limit if timer is None else min(limit, timer._due))
        if event is not None:
            await self._dispatch(event)
            return True
        if timer is None or timer._due > limit:
            return False
        if timer is self._next_timer():  # Another task may have canceled the timer during the poll.
            heapq.heappop(self._timers)
            try:
                await self._invoke("a timer", timer._app, timer._callback)
                if timer._interval:
                    # Read the clock, which the callback may have advanced. An always overdue timer blocks all messages.
                    await self._apply_lifecycle_events()
            finally:
                if timer._interval:
                    timer._due += (max(0, self._clock() - timer._due) // timer._interval + 1) * timer._interval
                    heapq.heappush(self._timers, timer)
        return True

    def _next_timer(self) -> Timer | None:
        """Returns the earliest timer that can fire, after removing the timers before it from the heap."""
        while self._timers:
            timer, app = self._timers[0], self._timers[0]._app
            is_live = not timer._is_canceled and not (app and app._is_stopped)
            if is_live and not (app and app._is_paused):
                return timer
            heapq.heappop(self._timers)
            if is_live and app:
                app._held_timers.append(timer)
        return None

    async def _apply_lifecycle_events(self) -> None:
        while (event := await self._poll(PAST)) is not None:
            await self._dispatch(event)

    async def _dispatch(self, event: pb.ApplicationEvent) -> None:
        slot = self._slots[event.node]
        app = slot.app
        if event.lifecycle == pb.APPLICATION_LIFECYCLE_STARTED:
            await self._start_instance(slot, event.has_membership)
        elif app is None:
            return
        elif event.lifecycle == pb.APPLICATION_LIFECYCLE_STOPPED:
            app._is_stopped, slot.app = True, None
            slot.instances.pop(app.name, None)
        elif event.HasField("lifecycle"):
            app._is_paused = event.lifecycle == pb.APPLICATION_LIFECYCLE_PAUSED
            while app._held_timers:
                heapq.heappush(self._timers, app._held_timers.pop())
        elif event.HasField("message"):
            await self._deliver("a message handler", app, app._message_handlers, convert(Message, event.message))
        elif event.HasField("member_snapshot"):
            snapshot = convert(MemberSnapshot, event.member_snapshot)
            await self._deliver("a member handler", app, app._member_handlers, snapshot)
        elif event.HasField("member_change"):
            change = convert(MemberChange, event.member_change)
            await self._deliver("a member handler", app, app._member_handlers, change)

    async def _start_instance(self, slot: _Slot, has_membership: bool) -> None:
        slot.start_count += 1
        seed = self._source.seed
        random = Random(None if seed is None else f"{seed}/{slot.node.name}/{slot.start_count}")
        app = slot.app = Application(self, slot.node, random, has_membership)

        async def create() -> None:
            slot.instances[app.name] = await resolve(slot.factory(app))

        try:
            await self._invoke("the start function", app, create)
        except BaseException:
            app._is_stopped, slot.app = True, None
            raise

    async def _deliver(
        self, what: str, app: Application, handlers: Sequence[Callable[..., object]], item: object
    ) -> None:
        for index, handler in enumerate(list(handlers)):
            if index > 0:
                await self._apply_lifecycle_events()
            if not app._is_stopped:
                await self._invoke(what, app, partial(handler, item))

    async def _invoke(self, what: str, app: Application | None, function: Callable[[], object]) -> None:
        started = self._clock() / SECOND_NS
        try:
            await resolve(function())
        except Exception as error:
            where = f"{what} of {'the event loop' if app is None else app.name}"
            failure = f"{where} failed at {started:.3f} s{self._seed_note()}: {type(error).__name__}: {error}"
            if app is not None and isinstance(error, PeersterError) and not self._is_closed:
                await self._source.check_connection()
                await self._apply_lifecycle_events()
                if app._is_stopped:  # The application crashed together with its node.
                    return
                if app._is_paused and app.name in self._slots[app.name].instances:
                    warnings.warn(f"{failure}; the node was paused, so the rest of the call was skipped", stacklevel=1)
                    return
            raise PeersterError(grpc.StatusCode.ABORTED, failure, "HANDLER_FAILED") from error

    def _schedule(self, delay: int, callback: Callable[[], object], app: Application | None, repeats: bool) -> Timer:
        if repeats and delay == 0:
            raise ValueError("invalid interval 0: must be positive")
        if not callable(callback):
            raise TypeError(f"invalid callback {callback!r}: must be a function, for example lambda: network.heal()")
        timer = Timer(callback, app, delay if repeats else 0, next(self._timer_order))
        if self._is_running:
            timer._due = self._clock() + delay
            heapq.heappush(self._timers, timer)
        else:  # Other calls may have advanced the network since the last poll.
            timer._due = delay
            self._new_timers.append(timer)
            call_if_sync(self.time)
        return timer

    async def _open(self) -> None:
        if self._is_closed:
            raise client_closed("the event loop is closed")
        await self._source.open()

    async def _poll(self, deadline: int) -> pb.ApplicationEvent | None:
        await self._open()
        now, event = await self._source.poll(self._slots.keys(), deadline)
        self._set_time(max(now, deadline) if event is None else now)
        return event

    def _set_time(self, now: int) -> None:
        self._polled_time, self._polled_at = max(self._polled_time, now), monotonic_ns()
        while self._new_timers:
            timer = self._new_timers.pop()
            timer._due += self._polled_time
            heapq.heappush(self._timers, timer)

    def _clock(self) -> int:
        return self._polled_time + (0 if self._source.is_virtual else monotonic_ns() - self._polled_at)

    def _seed_note(self) -> str:
        return "" if self._source.seed is None else f" (seed {self._source.seed})"

    @contextmanager
    def _running(self) -> Iterator[None]:
        was_running, self._is_running = self._is_running, True
        try:
            yield
        finally:
            self._is_running = was_running


def _select(patterns: Sequence[str], names: Sequence[str]) -> list[str]:
    """Returns the names that match any of the patterns, in their original order."""
    if not patterns:
        raise ValueError("no nodes are selected: pass at least one node, or omit the argument to select all nodes")
    selected: set[str] = set()
    for pattern in patterns:
        first, _, last = pattern.partition("..")
        if pattern in names:
            matches: Sequence[str] = [pattern]
        elif first in names and last in names:
            matches = names[names.index(first) : names.index(last) + 1]
        else:
            matches = [name for name in names if fnmatchcase(name, pattern)]
        if not matches:
            raise PeersterError(grpc.StatusCode.NOT_FOUND, f'no node matches "{pattern}"', "UNKNOWN_NODE")
        selected.update(matches)
    return [name for name in names if name in selected]


def _nanoseconds(label: str, duration: Seconds) -> int:
    seconds = duration.total_seconds() if isinstance(duration, timedelta) else duration
    if not 0 <= seconds < inf:
        raise ValueError(f"invalid {label} {duration!r}: must be a finite, non-negative number of seconds")
    return round(seconds * SECOND_NS)


def _invalid_state(message: str) -> PeersterError:
    return PeersterError(grpc.StatusCode.FAILED_PRECONDITION, message, "INVALID_STATE")
