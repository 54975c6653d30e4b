# Generated from peerster.aio by scripts/generate/unasync.py. DO NOT EDIT.
"""An event loop that runs applications on the nodes of a network, or on one standalone node.

A *source* (_event_sources.py) decides the order of all events and timers, and the loop only runs their handlers. For a
network, the source is a stream to the network's server. The loop requests a *batch* of events, and reports how many of
them it has *consumed*. Each event belongs to a *task*, which is an instance of an application or a timer of the loop
itself. See docs/design/event-loop.md. Internally, times are integer nanoseconds of network time.

Read ``_run_handlers``, ``_dispatch`` and ``_continue`` first.

The outputs of handlers, which are best-effort sends, log lines and errors, travel with the next request. Invariant: the
server has all outputs and consumed events before a run ends, and before the run makes a call outside the loop's stream.
"""

import inspect
import itertools
import threading
import time
from collections import Counter, deque
from collections.abc import Awaitable, Callable, Mapping
from contextlib import nullcontext, suppress
from dataclasses import dataclass, replace
from functools import partial
from logging import LogRecord
from random import Random
from types import MappingProxyType, TracebackType
from typing import Any, overload

import grpc
from google.protobuf.message_factory import GetMessageClass

from peerster import _requests as to
from peerster._addresses import Directory
from peerster._clock import monotonic_ns
from peerster._environment import Environment, use_environment
from peerster._fork import is_inherited, track
from peerster._hold import HeldEvent, HeldEvents, Hold, find_sequence
from peerster._loading import PrivateModules
from peerster._log_capture import capture_logs, describe_exception, log_sink, to_log_line
from peerster._requests import Nodes, Seconds
from peerster._responses import convert
from peerster.sync._channel import (
    WATCH_METADATA_KEY,
    Metadata,
    TunneledCall,
    current_flush,
    current_handler,
    state_listeners,
)
from peerster.sync._event_sources import SECOND_NS, NetworkSource, NodeSource
from peerster.sync._fiber import Fiber
from peerster.sync._grpc import Lock, Result, call_if_sync, resolve
from peerster.sync._interrupts import run_with_checkpoints, uninterrupted
from peerster.sync.network import Network
from peerster.sync.node import Node
from peerster.errors import PeersterError, client_closed, invalid_state, to_rpc_error, translate_errors
from peerster.history import History, Model, register
from peerster.models import MemberChange, MemberSnapshot, Message, SentMessage
from peerster.v1 import node_pb2
from peerster.v1alpha import network_pb2 as pb

_MODELS: dict[str, type] = {"message": Message, "member_snapshot": MemberSnapshot, "member_change": MemberChange}
_MAX_PAYLOAD_BYTES = 8_192
"""A node's limit. A larger best-effort send is a call, so that its error reaches the handler."""
_MAX_OUTPUTS_PER_REQUEST = 256
"""Keeps a request with the largest outputs below gRPC's limit of 4 MiB."""


class Timer:
    """A scheduled call, returned by ``call_later`` and ``call_every``."""

    def __init__(self, loop: EventLoop, request: pb.LoopTimer, callback: Callable[[], object]) -> None:
        self._loop, self._request, self._callback = loop, request, callback

    def cancel(self) -> None:
        """Prevents all further calls. Has no effect if the timer has already fired or was canceled."""
        if self._loop._timers.pop(self._request.id, None):
            self._loop._canceled_timers.append(self._request.id)


@dataclass
class _Subscription:
    description: str
    handler: Callable[..., object]
    topic: str | None


class Application:
    """The interface between one instance of an application and its node. ``EventLoop.start`` creates it.

    The handlers of one instance never overlap. While the node is paused, they wait. When the node stops, the loop
    discards the instance with its handlers and timers, and a handler that is waiting for a call does not continue.

    In a network, the ``logging`` records that a handler creates also appear in the trace, with the node and the network
    time. The logger's level applies as usual, so enable INFO lines with ``logger.setLevel(logging.INFO)`` or with
    pytest's ``--log-level=INFO``.

    Attributes:
        node: Client of the node, for example for ``app.node.send("hello")``.
        name: Name of the node.
        random: Random number generator that is seeded from the network's seed, the node's name and the number of
            starts. On a standalone node, the operating system seeds it.
    """

    def __init__(self, loop: EventLoop, task_id: int, node: Node, started: pb.ApplicationStarted) -> None:
        self.node = node
        self.name = started.node
        self.random = Random(started.random_seed or None)
        self._loop, self._task_id, self._started = loop, task_id, started
        self._subscriptions: dict[str, list[_Subscription]] = {}
        self._remaining: list[_Subscription] = []  # The handlers that have yet to receive the current event.
        self._held = HeldEvents()
        self._released: deque[Callable[[], object]] = deque()  # The calls of handlers that wait for a timer each.
        # The responses to earlier best-effort sends, by destination and kind of payload.
        self._accepted_sends: dict[tuple[str, str], SentMessage] = {}
        # Releases the instance's resources, and returns an exception that the instance has not reported yet.
        self._on_stop: Callable[[], BaseException | None] | None = None
        self._environment: Environment | None = None  # Set by asyncio_application.
        self._modules = PrivateModules()  # Empty unless load_application has started the instance.

    @property
    def address(self) -> str:
        """The node's IPv4 address for the sockets of ``asyncio_application``, for example ``"198.18.0.1"``."""
        return str(self._loop._directory.address_of(self.name))

    def on_message(self, handler: Callable[[Message], object], *, topic: str | None = None) -> None:
        """Calls ``handler`` with each entry of the node's log, including the node's own messages and gaps.

        A handler that is registered at the start receives the log from the beginning, so the application can rebuild
        its state after a restart. A gap has no payload, and its ``gap`` attribute is not None. If retention has deleted
        the beginning of the log, the first entry has the kind ``MessageKind.TRUNCATED``, whatever the topic.

        Args:
            handler: A function that takes a ``Message``.
            topic: Selects the messages with this topic, and gaps, which may hide such messages. An empty string selects
                the messages without a topic.
        """
        self._subscribe(["message"], "message handler", handler, topic)

    def on_caught_up(self, handler: Callable[[], object]) -> None:
        """Calls ``handler`` once, after the node's log and what the node was missing from its reachable neighbors.

        Register it at the start. Timers do not wait for the log, so start those that need current state from here.
        """
        self._subscribe(["caught_up"], "catch-up handler", handler)

    def on_member_change(self, handler: Callable[[MemberSnapshot | MemberChange], object]) -> None:
        """Calls ``handler`` with a ``MemberSnapshot`` and then with each ``MemberChange``. Register it at the start.

        Raises:
            PeersterError: INVALID_STATE if the node runs without membership.
        """
        if not self._started.has_membership:
            raise invalid_state(f"{self.name} runs without membership: start it with join=... or membership=True")
        self._subscribe(["member_snapshot", "member_change"], "member handler", handler)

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
        """Returns the Unix time in seconds. Use it instead of ``time.time``, which a seed cannot reproduce.

        The emulated engine starts at a fixed date. Everywhere else, this is the machine's clock, which can jump. Timers
        are not affected by jumps or by the loop's ``clock_skew``.
        """
        return self._loop._unix_time() + self._started.clock_offset_micros / 1e6

    def _subscribe(self, kinds: list[str], role: str, handler: Callable[..., object], topic: str | None = None) -> None:
        subscription = _Subscription(_describe(role, handler, self), handler, topic)
        for kind in kinds:
            self._subscriptions.setdefault(kind, []).append(subscription)


class _Invocation:
    """One run of a handler. Its calls to the loop's network travel over the loop's stream."""

    def __init__(self, loop: EventLoop, task_id: int, description: str, run: Callable[[], object]):
        self.task_id, self.description, self._loop = task_id, description, loop
        self._call_count = 0  # The calls in progress, which a later send must not overtake.
        self.awaited_call: pb.HandlerCall | None = None  # The call for which the server has last suspended the handler.
        self.canceled_calls: list[pb.HandlerCall] = []
        scope = app._modules if (app := loop._apps.get(task_id)) else nullcontext()
        self.fiber: Fiber[pb.HandlerCall, pb.CallResult] = Fiber(partial(self._main, run), scope)

    def _main(self, run: Callable[[], object]) -> None:
        current_handler.set(self)
        log_sink.set(self._log if self._loop._is_network else None)
        resolve(run())

    def _log(self, record: LogRecord) -> None:
        if self.fiber.is_current():
            self._loop._add_output(pb.HandlerOutput(task_id=self.task_id, log=to_log_line(record)))

    def send_best_effort(
        self, node: object, destination: str, payload: str | bytes, call: Callable[[], Result[SentMessage]]
    ) -> SentMessage:
        """Queues a send as an output if possible, which saves the round trip of ``call``.

        Only the node can validate a destination and a kind of payload, so the first such send is a call.
        """
        loop, app = self._loop, self._loop._apps.get(self.task_id)
        size = len(payload.encode() if isinstance(payload, str) else payload)
        if app is None or node is not app.node or not loop._is_virtual or not 0 < size <= _MAX_PAYLOAD_BYTES:
            return resolve(call())
        field = "text" if isinstance(payload, str) else "data"
        sent = app._accepted_sends.get((destination, field))
        if sent is None or self._call_count or loop._full_requests or not self.fiber.is_current():
            # The log position would be outdated for later sends.
            sent = replace(resolve(call()), resume_token="")
            app._accepted_sends[destination, field] = sent
        else:
            output = pb.HandlerOutput(task_id=self.task_id)
            send = output.send
            send.destination = destination
            setattr(send, field, payload)
            loop._add_output(output)
        return sent

    def call(self, stub: object, request: Any, metadata: Metadata, timeout: float | None) -> Any:
        tunneled = self.tunnel(stub, request, metadata, timeout)
        return tunneled.next(None) if tunneled else None

    def _ask(self, call: pb.HandlerCall) -> pb.CallResult:
        self._call_count += 1
        try:
            return self.fiber.ask(call)
        finally:
            self._call_count -= 1

    def tunnel(self, stub: object, request: Any, metadata: Metadata, timeout: float | None) -> TunneledCall | None:
        if (method := self._loop._tunneled_methods.get(stub)) is None or not self.fiber.can_ask():
            return None
        call = pb.HandlerCall(
            task_id=self.task_id,
            method=f"/{method.containing_service.full_name}/{method.name}",
            node=dict(metadata).get("peerster-node", ""),
            watch=dict(metadata).get(WATCH_METADATA_KEY),
            request=request.SerializeToString(),
            timeout=None if timeout is None else to.timeout(timeout),
            handler=self.description,
        )
        decode = GetMessageClass(method.output_type).FromString
        return TunneledCall(partial(self._ask, call), decode, partial(self._cancel, call))

    def _cancel(self, call: pb.HandlerCall) -> None:
        self.canceled_calls.append(call)
        self._loop._wake()


class EventLoop:
    """Runs applications on the nodes of a network, or on one standalone node.

    Handlers run one at a time, and only during ``start``, ``run_for`` and ``run_until``. Within one instant,
    applications start and stop first, then messages and member changes are delivered, and then timers fire in the order
    of their creation. With asyncio, every handler, callback and condition can be a coroutine function.

    In virtual time, ``Network.advance``, ``await_converged`` and ``Network.run_until`` would skip the applications. From
    ``start`` until ``close``, they therefore fail with INVALID_STATE, unless a handler calls them.

    In a network, a call that waits, such as ``send`` with ``min_replicas`` or with storage, suspends only the handler's
    own application. Other handlers run in the meantime, so do not hold a lock that they need across a call.
    In the synchronous client, a suspended handler is bound to its thread, so use one thread for all runs of a loop.

    Ctrl-C, or the cancellation of the task with asyncio, ends a run between two handlers, and the next run continues
    with the next event. A handler that is still running one second later is aborted.

    On the emulated engine, the clock stops while a handler runs, so a seed determines the whole run. A seed does not
    determine your own threads, the wall clock, randomness other than ``Application.random``, the iteration order of
    sets, or anything on real sockets.

    Example:
        def greeter(app):
            texts = []
            app.on_message(lambda message: texts.append(message.text))
            app.call_later(1, lambda: app.node.send(f"hello from {app.name}"))
            return texts

        with Network.start(nodes=3) as network, EventLoop(network) as loop:
            inboxes = loop.start(greeter)
            loop.run_until(lambda: [len(texts) for texts in inboxes.values()] == [3, 3, 3])
    """

    def __init__(self, target: Network | Node, *, clock_skew: Seconds = 0) -> None:
        """Creates a loop without applications.

        Args:
            target: A network, or a standalone node. For a node, a lost connection stops the application, and the
                reconnection starts it again.
            clock_skew: Maximum offset of each node's ``Application.time`` from the true time, in seconds and in either
                direction. The offsets are drawn from the network's seed.

        Raises:
            ValueError: The target is a node of a network, or ``clock_skew`` is set for a standalone node.
            TypeError: The target is neither a network nor a node of this client.
        """
        if not isinstance(target, (Network, Node)):
            raise TypeError(f"invalid target {target!r}: must be a Network or a Node from the same package as the loop")
        if isinstance(target, Node) and target._network_name is not None:
            advice = f"pass the network to EventLoop, and call start(application, {target.name!r})"
            raise ValueError(f"{target.name} is a node of a network: {advice}")
        if _nanoseconds("clock_skew", clock_skew) and isinstance(target, Node):
            raise ValueError("clock_skew requires a network, because the offsets are drawn from its seed")
        self._target, self._clock_skew = target, clock_skew
        self._is_network = isinstance(target, Network)
        self._tunneled_methods = _find_tunneled_methods(target) if isinstance(target, Network) else {}
        self._directory = Directory(target, is_network=self._is_network)
        self._source: NetworkSource | NodeSource | None = None
        self._stream_lock = Lock()
        self._start_lock = Lock()
        self._test_threads: set[threading.Thread] = set()  # The threads that have run the loop.
        self._is_running = self._is_waiting = self._is_closed = False

        # Applications and their handlers. The keys of _apps and _suspended are task IDs.
        self._factories: list[tuple[Callable[[Application], object], dict[str, Any]]] = []
        self._apps: dict[int, Application] = {}
        self._starting_count = 0  # The factories that have been called and have not returned yet.
        self._suspended: dict[int, _Invocation] = {}
        self._running_invocation: _Invocation | None = None
        self._timers: dict[int, Timer] = {}
        self._timer_ids = itertools.count(1)
        self._holds: list[Hold] = []
        self._are_epochs_ordered: bool | None = None  # None until the first message meets a hold.

        # The changes that the next request reports to the source.
        self._new_timers: deque[pb.LoopTimer] = deque()
        self._canceled_timers: deque[int] = deque()
        self._consumed_count = 0
        self._outputs: list[pb.HandlerOutput] = []
        self._full_requests: deque[pb.RunEventLoopRequest] = deque()  # Earlier outputs, which fill whole requests.

        # The batch, which becomes stale if a node changes or ``start`` is called.
        self._batch: deque[pb.LoopEvent] = deque()
        self._is_batch_stale = False
        self._network_id = ""
        self._node_change_count = 0

        # The clock.
        self._virtual_start: int | None = None  # The Unix time at network time 0, or None in real time.
        self._known_time, self._known_at = 0, 0  # The latest reported network time, and monotonic_ns() at the report.
        self._was_clock_read = False

        track(self)
        call_if_sync(uninterrupted(self._open))

    def __enter__(self) -> EventLoop:
        uninterrupted(self._open)()
        return self

    def __exit__(
        self, exc_type: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        self.close()

    @uninterrupted
    def close(self) -> None:
        """Ends the loop and its waiting handlers. Nodes keep running, and mappings from ``start`` keep their values."""
        if is_inherited(self):
            return
        if not self._is_running or current_flush.get() == self._flush:
            with suppress(PeersterError):  # The network may be gone, and the loop with it.
                self._flush()
        self._is_closed = True
        if isinstance(self._target, Network):
            self._target._wait_checks.discard(self._check_wait)
        if self._source is not None:
            self._source.close()
        for task_id in list(self._suspended):
            self._abort(task_id)
        self._run_stop_hooks(*self._apps.values())

    def start[Instance](
        self, factory: Callable[[Application], Result[Instance]], *nodes: Nodes
    ) -> Mapping[str, Instance]:
        """Starts an application on each selected node that is up, and again whenever one of the nodes restarts.

        The loop runs until the factories have returned. In a handler, the applications start after that handler.

        Args:
            factory: A class or function that takes an ``Application`` and registers handlers and timers. Its
                instances share global variables and class attributes, unless it comes from ``load_application``.
            *nodes: Nodes, names, ranges such as ``"n3..n5"``, or patterns such as ``"worker*"``. Defaults to all nodes.
                The default and patterns include the nodes that are added later.

        Returns:
            A read-only mapping from node names to the objects that ``factory`` returned. Whenever the loop runs, it
            removes the instances of stopped nodes and adds the instances of restarted nodes.

        Raises:
            PeersterError: HANDLER_FAILED if ``factory`` raises an exception; UNKNOWN_NODE; INVALID_STATE if a node
                already has an application; code UNAVAILABLE if a standalone node is unreachable.
        """
        _describe("start function", factory, None)  # An invalid factory must not occupy the nodes.
        is_in_handler = self._running_invocation is not None and current_handler.get() is self._running_invocation
        if self._is_running and not is_in_handler:
            raise invalid_state("the event loop is already running: call start from a handler, or between runs")
        instances: dict[str, Instance] = {}
        selection = to.nodes(*nodes or ["*"])
        if is_in_handler:
            self._register(factory, instances, selection)
        else:
            with self._start_lock:  # Each call runs the loop, so concurrent calls take turns.
                self._register(factory, instances, selection)
                self.run_until(lambda: self._starting_count == 0)
        return MappingProxyType(instances)

    @uninterrupted
    def _register(
        self, factory: Callable[[Application], object], instances: dict[str, Any], nodes: pb.NodeSelection
    ) -> None:
        self._factories.append((factory, instances))  # Reserves the ID before a concurrent call can take it.
        self._exchange(start=pb.StartApplications(factory_id=len(self._factories) - 1, nodes=nodes))
        if isinstance(self._target, Network) and self._is_virtual and not self._is_closed:
            self._target._wait_checks.add(self._check_wait)
        self._is_batch_stale = True

    def call_later(self, delay: Seconds, callback: Callable[[], object]) -> Timer:
        """Like ``Application.call_later``, but independent of any node. Use it to schedule faults.

        A callback that waits delays no other timer. A timer that is created outside a handler wakes a running loop.

        Example:
            loop.call_later(5, lambda: network.kill("n2"))
        """
        return self._schedule(_nanoseconds("delay", delay), callback, None, repeats=False)

    def call_every(self, interval: Seconds, callback: Callable[[], object]) -> Timer:
        """Like ``Application.call_every``, but independent of any node. To check an invariant, use ``run_until``."""
        return self._schedule(_nanoseconds("interval", interval), callback, None, repeats=True)

    def hold(self, predicate: Callable[[str, Message], object]) -> Hold:
        """Keeps the messages that arrive from now on from their applications, until the hold is released.

        A hold never breaks an order that the nodes guarantee. The later broadcasts of an origin wait behind a held
        broadcast, and its later reliable private messages wait behind a held private message. Only on an emulated
        network without storage can the broadcasts after a restart overtake. ``on_caught_up`` waits for both kinds.

        To drop messages, never release them. If a node stops, its held messages are discarded, and the predicate sees
        the node's log again after the restart. The nodes are not affected, so they still store and forward the messages.

        Args:
            predicate: A function that takes the name of the receiving node and a ``Message``, and returns whether to
                hold the message. It is called once for each message that has a handler, but not for gaps.

        Example:
            with loop.hold(lambda receiver, message: receiver == "n3" and message.origin == "n1"):
                loop.run_for(5)
        """
        if not callable(predicate):
            raise TypeError(f"invalid predicate {predicate!r}: must be a function of the receiver and the message")
        self._holds.append(hold := Hold(predicate, self._end_hold))
        return hold

    def history(self, model: Model = register, *, initial: object = None) -> History:
        """Returns an empty history, which records operations at the loop's times and checks their linearizability.

        Args:
            model: The sequential specification. ``model(state, name, *arguments)`` returns the next state and the
                operation's result. Defaults to a register with ``get()``, ``put(value)`` and ``cas(old, new)``.
            initial: The state of each key before its first operation.

        Example:
            history = loop.history()
            stores["n1"].put("x", 7, on_done=history.begin("n1", "put", 7, key="x"))
            loop.run_for(1)
            history.check()
        """
        return History(lambda: self._clock() / SECOND_NS, model, initial)

    def time(self) -> float:
        """Returns the Unix time in seconds, like ``Application.time`` but without skew."""
        if not self._is_running:
            uninterrupted(self._exchange)()
        return self._unix_time()

    def run_for(self, duration: Seconds | None = None) -> None:
        """Runs the network and the applications.

        Args:
            duration: Seconds of network time. By default, there is no limit.

        Raises:
            PeersterError: HANDLER_FAILED if a handler or timer raises an exception, which becomes the error's cause,
                or if handlers keep virtual time from advancing; INVALID_STATE if the loop is already running.
        """
        self._run(None, None if duration is None else _nanoseconds("duration", duration))

    def run_until(self, condition: Callable[[], object], timeout: Seconds | None = 60.0) -> None:
        """Runs the network and the applications until a condition is true. Also works without any application.

        The mapping from ``start`` omits nodes that are down, so ``all(...)`` over its values ignores those nodes, and is
        true if every node is down. Compare with the expected list instead, as in the example.

        Args:
            condition: A function that is called at the start and after every handler, except while an application is
                starting. If it reads the clock or the network, it is also called every 100 ms of network time.
                Its exceptions end the run, so it can assert an invariant.
            timeout: Maximum time to run, in seconds of network time, or None for no limit.

        Raises:
            PeersterError: TIMED_OUT if the condition is still false after the timeout, or an error of ``run_for``.
            TypeError: The condition returns an object that is always true, such as a generator or a function.

        Example:
            loop.run_until(lambda: [counter.value for counter in counters.values()] == [9, 9, 9])
        """
        if not callable(condition):
            raise TypeError(f"invalid condition {condition!r}: must be a function, for example lambda: count == 3")
        limit = None if timeout is None else _nanoseconds("timeout", to.timeout_seconds(timeout))
        if self._run(condition, limit) or limit is None:
            return
        clock = "virtual" if self._is_virtual else "real"
        message = f"the condition was still false after {limit / SECOND_NS:g} s of {clock} time"
        message += "".join(f"; {each.description} is waiting for a call" for each in [*self._suspended.values()][:3])
        if isinstance(self._target, Network) and not (explanation := self._target.explain()).converged:
            message += f": {explanation.description}"
        raise PeersterError(grpc.StatusCode.DEADLINE_EXCEEDED, message, "TIMED_OUT")

    def _check_wait(self, method: str) -> None:
        """Raises INVALID_STATE unless a handler is calling the network's method."""
        # A thread does not inherit the context of the handler that starts it, so any other thread may belong to one.
        is_other_thread = self._is_running and threading.current_thread() not in self._test_threads
        if current_handler.get() is None and not is_other_thread:
            raise invalid_state(
                f"network.{method} would skip the applications, which run only while their event loop runs: "
                "use loop.run_for(seconds) or loop.run_until(condition), or close the loop first"
            )

    # Running the loop.

    def _run(self, condition: Callable[[], object] | None, duration: int | None) -> bool:
        """Returns true as soon as the condition holds, or false after the duration."""
        return run_with_checkpoints(partial(self._run_exclusively, condition, duration), self._interrupt_source)

    def _run_exclusively(
        self, condition: Callable[[], object] | None, duration: int | None, checkpoint: Callable[[], None]
    ) -> bool:
        if self._is_running:
            raise invalid_state("the event loop is already running: in a handler, use call_later instead of waiting")
        self._is_running = True
        self._test_threads.add(threading.current_thread())
        outer_flush = current_flush.get()
        current_flush.set(self._flush)
        try:
            with capture_logs() if self._is_network else nullcontext():
                is_met = self._run_handlers(condition, duration, checkpoint)
            self._flush()
            return is_met
        except GeneratorExit:  # An abandoned coroutine cannot wait.
            raise
        except BaseException:
            with suppress(PeersterError):  # The first error is more useful.
                self._flush()
            raise
        finally:
            current_flush.set(outer_flush)
            self._wake()  # The server must stop the clock if the run was canceled.
            self._is_running = self._is_waiting = False

    def _run_handlers(
        self, condition: Callable[[], object] | None, duration: int | None, checkpoint: Callable[[], None]
    ) -> bool:
        self._exchange(next=pb.NextEvents())
        wait_request = pb.NextEvents(wait=True, has_condition=condition is not None)
        if duration is not None:
            wait_request.deadline.FromNanoseconds(self._known_time + duration)
        has_ended = False
        while True:
            checkpoint()
            if condition is not None and (has_ended or self._are_instances_current()):
                self._was_clock_read = False
                if _is_met(resolve(condition())):
                    return True
                wait_request.condition_read_clock = self._was_clock_read
            if has_ended:
                return False
            if self._is_batch_stale or self._is_closed:
                self._exchange(next=pb.NextEvents())
            elif self._batch:
                self._dispatch(self._batch[0])
                if self._outputs and not self._is_virtual:  # Real time passes during the next handler.
                    self._flush()
            else:
                self._is_waiting = True
                wait_request.canceled_call_task_ids[:] = [
                    task_id for task_id, each in self._suspended.items() if each.awaited_call in each.canceled_calls
                ]
                has_ended = (self._exchange(next=wait_request)).deadline_reached
                self._is_waiting = False

    def _are_instances_current(self) -> bool:
        kind = self._batch[0].WhichOneof("payload") if self._batch else None
        return not self._is_batch_stale and self._starting_count == 0 and kind not in ("started", "stopped")

    def _schedule(self, delay: int, callback: Callable[[], object], app: Application | None, repeats: bool) -> Timer:
        if repeats and delay == 0:
            raise ValueError("invalid interval 0: must be positive")
        description = _describe("timer", callback, app)
        request = pb.LoopTimer(id=next(self._timer_ids), task_id=app._task_id if app else 0, handler=description)
        request.due_time.FromNanoseconds(self._clock() + delay)
        if repeats:
            request.interval.FromNanoseconds(delay)
        timer = Timer(self, request, callback)
        if app is None or app._task_id in self._apps:
            self._timers[request.id] = timer
            self._new_timers.append(request)
            self._wake()
        return timer

    def _wake(self) -> None:
        if self._is_waiting:
            self._interrupt_source()

    def _interrupt_source(self) -> None:
        if self._source is not None:
            self._source.interrupt()

    # Running handlers.

    def _dispatch(self, event: pb.LoopEvent) -> None:
        """Runs at most one handler. The event stays in the batch until its last handler begins."""
        kind = event.WhichOneof("payload") or ""
        task_id = event.task_id
        app = self._apps.get(task_id)
        subscription, has_more_handlers = None, False
        if app is not None and kind in app._subscriptions:
            if not app._remaining:
                selected = [each for each in app._subscriptions[kind] if _selects(each, event)]
                may_wait = selected and (self._holds or app._released) and kind in ("message", "caught_up")
                app._remaining = [] if may_wait and self._try_hold(app, event, selected) else selected
            subscription = app._remaining.pop(0) if app._remaining else None
            has_more_handlers = bool(app._remaining)
        if not has_more_handlers:
            self._batch.popleft()
            self._consumed_count += 1

        if subscription is not None:
            arguments: list[object] = [convert(_MODELS[kind], getattr(event, kind))] if kind in _MODELS else []
            self._invoke(task_id, subscription.description, partial(subscription.handler, *arguments))
        elif timer := self._timers.get(event.timer_id):
            if not timer._request.HasField("interval"):
                self._timers.pop(event.timer_id, None)
            self._invoke(task_id, timer._request.handler, timer._callback)
        elif kind == "resumed" and task_id in self._suspended:
            self._continue(self._suspended.pop(task_id), event.resumed)
        elif kind == "started":
            self._start_instance(task_id, event.started)
        elif kind == "stopped":
            self._abort(task_id)
            self._discard_instance(task_id)

    def _invoke(self, task_id: int, description: str, function: Callable[[], object]) -> None:
        self._continue(_Invocation(self, task_id, description, function), None)

    def _continue(self, invocation: _Invocation, result: pb.CallResult | None) -> None:
        """Runs a handler until it returns or the server suspends it."""
        self._running_invocation = invocation
        try:
            while (call := self._run_fiber(invocation, result)) is not None:
                response = self._exchange(call=call)
                if not response.HasField("result"):
                    invocation.awaited_call = call
                    self._suspended[invocation.task_id] = invocation
                    return
                result = response.result
        except BaseException:
            with use_environment(self._environment_of(invocation.task_id)):
                invocation.fiber.abort()
            raise
        finally:
            self._running_invocation = None

    def _run_fiber(self, invocation: _Invocation, result: pb.CallResult | None) -> pb.HandlerCall | None:
        """Returns the handler's next call, or None at its end. Raises HANDLER_FAILED if the handler fails."""
        try:
            with use_environment(self._environment_of(invocation.task_id)):
                return invocation.fiber.run(result)
        except Exception as error:
            where = f"{invocation.description} failed at {self._clock() / SECOND_NS:.3f} s"
            if isinstance(error, PeersterError) and not self._is_closed:
                self._exchange(next=pb.NextEvents())
                if pb.LoopEvent(task_id=invocation.task_id, stopped=True) in self._batch:
                    return None  # The application has crashed together with its node.
            self._trace_error(invocation.task_id, describe_exception(error))
            raise _handler_failed(f"{where}: {type(error).__name__}: {error}") from error

    # Starting and stopping applications.

    def _start_instance(self, task_id: int, started: pb.ApplicationStarted) -> None:
        factory, instances = self._factories[started.factory_id]
        node = self._target[started.node] if isinstance(self._target, Network) else self._target
        app = self._apps[task_id] = Application(self, task_id, node, started)

        def create() -> None:
            self._starting_count += 1
            try:
                instances[app.name] = resolve(factory(app))
            except BaseException:
                self._discard_instance(task_id)
                raise
            finally:
                self._starting_count -= 1

        self._invoke(task_id, _describe("start function", factory, app), create)

    def _discard_instance(self, task_id: int) -> None:
        if app := self._apps.pop(task_id, None):
            _, instances = self._factories[app._started.factory_id]
            instances.pop(app.name, None)
            for timer in list(self._timers.values()):
                if timer._request.task_id == task_id:
                    timer.cancel()
            self._run_stop_hooks(app)

    def _run_stop_hooks(self, *apps: Application) -> None:
        failures = []
        for app in apps:
            on_stop, app._on_stop = app._on_stop, None
            with app._modules:
                if on_stop and (error := on_stop()):
                    failures.append((app.name, error))
        if failures:
            name, error = failures[0]
            where = f"the application of {name} ended with an unhandled exception"
            raise _handler_failed(f"{where}: {type(error).__name__}: {error}") from error

    def _environment_of(self, task_id: int) -> Environment | None:
        return app._environment if (app := self._apps.get(task_id)) else None

    def _abort(self, task_id: int) -> None:
        if invocation := self._suspended.pop(task_id, None):
            # A process that is killed reports no errors either.
            with suppress(Exception), use_environment(self._environment_of(task_id)):
                invocation.fiber.abort()

    # Holding messages.

    def _try_hold(self, app: Application, event: pb.LoopEvent, subscriptions: list[_Subscription]) -> bool:
        """Returns whether an event must wait, because of a hold or because released events precede it."""
        message = convert(Message, event.message) if event.HasField("message") else None
        held = HeldEvent(message, None, [], [])
        for each in subscriptions:
            held.calls.append((each.description, partial(each.handler, message) if message else each.handler))
        if message is not None:
            held.sequence = find_sequence(message, are_epochs_ordered=self._check_epoch_order(app))
            if not _is_gap_or_truncation(event):
                held.holds = [each for each in list(self._holds) if resolve(each._predicate(app.name, message))]
        if app._held.try_add(held):
            if message and app._held.streaks[message.origin] == 1:
                self._trace_hold(app, f"holds messages from {message.origin}, starting with: {message.text[:100]}")
        elif app._released:
            self._schedule_released(app, held)
        else:
            return False
        return True

    def _check_epoch_order(self, app: Application) -> bool:
        """Returns whether an origin may have storage, which keeps its broadcasts in order across restarts."""
        if self._are_epochs_ordered is None:  # In an emulated network, either all nodes have storage or none has.
            self._are_epochs_ordered = not self._is_virtual or (app.node.info()).storage is not None
        return self._are_epochs_ordered

    def _end_hold(self, hold: Hold) -> None:
        self._holds.remove(hold)
        for app in self._apps.values():
            released = app._held.take_released()
            for origin, count in Counter(each.message.origin for each in released if each.message).items():
                self._trace_hold(app, f"releases {count} {'message' if count == 1 else 'messages'} from {origin}")
            for held in released:
                self._schedule_released(app, held)

    def _schedule_released(self, app: Application, held: HeldEvent) -> None:
        """Runs the handlers as timers. The queue keeps their order even if the estimate of a real clock steps back."""
        for description, call in held.calls:
            app._released.append(call)
            timer = app.call_later(0, lambda: app._released.popleft()())
            timer._request.handler = description

    def _trace_hold(self, app: Application, action: str) -> None:
        """Adds a log line, because the trace records a delivery as soon as the node has the message."""
        if self._is_network:
            line = pb.LogLine(level="INFO", text=f"the test {action}")
            self._add_output(pb.HandlerOutput(task_id=app._task_id, log=line))

    # Exchanging requests with the source.

    def _open(self) -> NetworkSource | NodeSource:
        if self._is_closed:
            raise client_closed("the event loop is closed")
        if self._source is None:
            target, is_network = self._target, self._is_network
            source = NetworkSource(target) if isinstance(target, Network) else NodeSource(target)
            options = pb.OpenLoop(network=target.name if is_network else "", clock_skew=to.duration(self._clock_skew))
            response = source.exchange(pb.RunEventLoopRequest(open=options))
            self._source, self._network_id = source, response.state.network_id
            if response.opened.HasField("virtual_start_time"):
                self._virtual_start = response.opened.virtual_start_time.ToNanoseconds()
            self._observe(response.state)
            state_listeners.add(self)
            for timer in self._new_timers:  # With asyncio, timers can be created before the clock is known.
                timer.due_time.FromNanoseconds(timer.due_time.ToNanoseconds() + self._known_time)
        return self._source

    def _add_output(self, output: pb.HandlerOutput) -> None:
        output.consumed_event_count = self._consumed_count
        self._outputs.append(output)
        if len(self._outputs) == _MAX_OUTPUTS_PER_REQUEST:
            self._full_requests.append(self._take_outputs())

    def _trace_error(self, task_id: int, description: str) -> None:
        if self._is_network:
            self._add_output(pb.HandlerOutput(task_id=task_id, error=description))

    def _take_outputs(self, **action: Any) -> pb.RunEventLoopRequest:
        request = pb.RunEventLoopRequest(consumed_event_count=self._consumed_count, outputs=self._outputs, **action)
        self._consumed_count, self._outputs = 0, []
        return request

    def _flush(self) -> None:
        """Sends the outputs. Consumed events count too, so that the trace is the same with and without log lines."""
        if self._is_network and self._source is not None and not self._is_waiting and not self._is_closed:
            with self._stream_lock:
                if self._outputs or self._consumed_count or self._full_requests:
                    self._send_changes(self._source)

    def _exchange(self, **action: Any) -> pb.RunEventLoopResponse:
        """Sends an action together with everything that has happened since the previous request."""
        source = self._open()
        with self._stream_lock:
            return self._send_changes(source, **action)

    def _send_changes(self, source: NetworkSource | NodeSource, **action: Any) -> pb.RunEventLoopResponse:
        while self._full_requests:
            self._send(source, self._full_requests.popleft())
        request = self._take_outputs(**action)
        while self._canceled_timers:
            request.canceled_timer_ids.append(self._canceled_timers.popleft())
        while self._new_timers:
            request.new_timers.append(self._new_timers.popleft())
        return self._send(source, request)

    def _send(
        self, source: NetworkSource | NodeSource, request: pb.RunEventLoopRequest
    ) -> pb.RunEventLoopResponse:
        response = source.exchange(request)
        if response.HasField("batch"):
            self._batch, self._is_batch_stale = deque(response.batch.events[:]), False
            self._node_change_count = response.state.node_change_count
        self._observe(response.state)
        if response.HasField("livelock"):
            raise _handler_failed(response.livelock)
        if response.HasField("error"):
            with translate_errors():
                raise to_rpc_error(response.error)
        return response

    def _observe(self, state: pb.NetworkState) -> None:
        """Updates the clock, and records whether a node has changed since the batch was created."""
        if state.network_id == self._network_id:
            self._known_time, self._known_at = max(self._known_time, state.time.ToNanoseconds()), monotonic_ns()
            self._is_batch_stale |= state.node_change_count > self._node_change_count

    # The clock.

    @property
    def _is_virtual(self) -> bool:
        return self._virtual_start is not None

    def _clock(self) -> int:
        is_real = self._source is not None and not self._is_virtual
        return self._known_time + (monotonic_ns() - self._known_at if is_real else 0)

    def _unix_time(self) -> float:
        self._was_clock_read = True
        return time.time() if self._virtual_start is None else (self._virtual_start + self._known_time) / SECOND_NS


def _find_tunneled_methods(network: Network) -> dict[object, Any]:
    """Returns the descriptors of the methods that a handler calls over the stream, by the network's method stubs."""
    nodes = node_pb2.DESCRIPTOR.services_by_name["NodeService"]
    networks = pb.DESCRIPTOR.services_by_name["NetworkService"]
    template = network._node_template
    return {
        getattr(stub, method.name): method
        for stub, service in ((template.rpc, nodes), (template._network_rpc, networks), (network.rpc, networks))
        for method in service.methods
        if not method.server_streaming or method.name in ("DownloadFile", "SearchFiles")
    }


def _is_met(result: object) -> bool:
    """Returns the truth value of a condition's result. Raises TypeError if the result has yet to be evaluated."""
    if result is None or isinstance(result, bool):
        return bool(result)
    is_lazy = any(hasattr(type(result), name) for name in ("__next__", "__next__", "__await__"))
    lacks_all = isinstance(result, list) and {type(each) for each in result} == {bool} and not all(result)
    if inspect.isroutine(result) or is_lazy or lacks_all:
        raise TypeError(
            f"the condition returned {result!r}, which is always true: return a bool, "
            "for example [each.value for each in counters.values()] == [9, 9, 9] or task.done()"
        )
    return bool(result)


def _selects(subscription: _Subscription, event: pb.LoopEvent) -> bool:
    return _is_gap_or_truncation(event) or subscription.topic in (None, event.message.topic)


def _is_gap_or_truncation(event: pb.LoopEvent) -> bool:
    return event.message.HasField("gap") or event.message.kind == node_pb2.MESSAGE_KIND_TRUNCATED


def _describe(role: str, function: Any, app: Application | None) -> str:
    """Names a handler for error messages. Raises TypeError if it is not callable."""
    if not callable(function):
        raise TypeError(f"invalid {role} {function!r}: must be a function, for example lambda: network.heal()")
    function = getattr(function, "func", function)  # Unwraps functools.partial.
    name = getattr(function, "__qualname__", type(function).__name__).rpartition("<locals>.")[2]
    if name == "<lambda>":
        name = f"on line {inspect.unwrap(function).__code__.co_firstlineno}"
    return f"the {role} {name} of {'the event loop' if app is None else app.name}"


def _nanoseconds(label: str, duration: Seconds) -> int:
    return round(to.seconds(label, duration) * SECOND_NS)


def _handler_failed(message: str) -> PeersterError:
    return PeersterError(grpc.StatusCode.ABORTED, message, "HANDLER_FAILED")
