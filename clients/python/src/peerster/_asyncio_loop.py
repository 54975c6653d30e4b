"""An asyncio event loop on top of one ``Application``, so that ordinary asyncio programs run in network time.

The loop never waits. Each timer or datagram is a handler of the application, which runs the callbacks that are ready
and then returns. asyncio's own datagram transport and ``sock_*`` methods run on the virtual sockets of ``_udp``.

All applications share one thread, and asyncio stores the running loop and task per thread. Invariant: this state is
installed only while the loop's own code runs, and not while a call to the node suspends the application.

The module uses private parts of asyncio, such as ``Handle._run``, ``_enter_task`` and the closures in
``_WAITER_VARIABLES``. Run its tests on each new version of Python.
"""

import asyncio
import ctypes
import inspect
import itertools
import math
import sys
import threading
import weakref
from asyncio.selector_events import BaseSelectorEventLoop
from collections import deque
from collections.abc import Callable, Coroutine, Mapping
from contextvars import copy_context
from functools import partial, wraps
from typing import Any, cast

from greenlet import GreenletExit, getcurrent, greenlet

from peerster._asyncio_sockets import IdleServer, Selector
from peerster._environment import Environment, switch_environment, use_environment
from peerster._log_capture import describe_exception, log_sink
from peerster._network_functions import refuse_tcp
from peerster._udp import Host, UdpSocket, is_udp, unsupported
from peerster.sync._channel import current_flush, current_handler
from peerster.sync._event_sources import SECOND_NS
from peerster.sync.event_loop import Application, Timer
from peerster.sync.network import Network

_MAX_ITERATIONS = 100
"""Loop iterations per handler. A busy program continues in a new handler, so that the server detects a livelock."""
_MAX_CANCELLATION_ROUNDS = 100
_MIN_DELAY_SECONDS = 1e-6
"""Makes every timer advance the clock, even a timer that is already due."""
_SPIN_DELAY_FRACTION = 0.01
"""If due timers keep setting due timers, each one waits for this fraction of the time that the chain has lasted.
With the minimum delay, one second of such polling would take a million handlers."""
_MAX_SPIN_DELAY_SECONDS = 0.01
_MAX_DELAY_SECONDS = 1e9
"""Replaces longer delays, such as infinity. No run lasts these 31 years."""
_WAITER_VARIABLES = {"gather.<locals>._done_callback": "outer", "_wait.<locals>._on_completion": "waiter"}
"""The callbacks that ``gather`` and ``wait`` add to a task, and the closure variables that hold their futures."""


def asyncio_application[Result](
    main: Callable[[Application], Coroutine[Any, Any, Result]],
) -> Callable[[Application], asyncio.Task[Result]]:
    """Turns a coroutine function into an application with its own asyncio loop. This function is experimental.

    Tasks, ``sleep``, timeouts, queues and locks use network time. UDP sockets are virtual, and send best-effort
    messages. Executor jobs run on the loop's thread. Servers and signal handlers are accepted but stay idle. TCP
    connections, threads and subprocesses raise ``NotImplementedError``. An exception that no task handles causes
    HANDLER_FAILED.

    In virtual time, the application's code also gets network time from the ``time`` module, and seeded values from
    ``random``, ``secrets``, ``os.urandom`` and ``uuid``. The values differ between nodes and between restarts.
    ``datetime.now`` stays real. The test's own code and other threads are not affected.

    The details are as follows:

    - ``time.sleep`` blocks the application for network time, and an endless loop around ``asyncio.sleep(0)`` is a
      livelock. Network time takes precedence over freezegun and time-machine.
    - Imported names, class attributes and default arguments are redirected too. CPU clocks, log timestamps, native code
      such as OpenSSL, and generators that were created outside the application stay real. Keys from a test are not
      secret.
    - Pass tasks to ``asyncio.as_completed``, which starts bare coroutines in an arbitrary order.
    - Each node has an IPv4 address, ``app.address``, and a matching IPv6 address in 2001:2::/96. Node names work as
      hosts. Lookups find only nodes, ``localhost`` and numeric addresses, and ``gethostname`` returns the node's name.
      The package ifaddr lists one interface with the node's address, and ``bind`` treats an address of the machine as
      the node's address.
    - On every engine, UDP sockets follow the rules of Linux. For example, a socket that is bound to 127.0.0.1 cannot
      reach other nodes, and a broadcast needs ``SO_BROADCAST``. A broadcast or multicast is one message to each node.
      A datagram to an unknown address or a closed port is lost without an ICMP error.
    - A datagram can carry 8,180 bytes, minus the length of the address for broadcast, multicast and IPv6. A larger
      datagram raises ``NotImplementedError``. So do ``select``, a blocking receive outside an executor job, and the use
      of a UDP socket that the application has not created, bound or passed as ``sock=``.
    - Other tasks run while an executor job is in ``time.sleep`` or receives a datagram, but a job that waits for a
      lock, a queue or the loop blocks the test. A plain TCP socket is real, and can connect to a local database. The
      sockets of other threads and of native code are real too. Direct use of ``threading`` or ``subprocess`` is not
      detected.
    - A call to the node that waits suspends all tasks of the application. When a node stops, its tasks are canceled,
      and their ``finally`` blocks cannot reach the network.
    - A failed task that the program keeps fails the test unless it has been awaited, also by a pending ``gather`` or
      ``wait``, when the node stops or the loop closes. A task's ``TimeoutError`` at a stop and the exception of a plain
      ``Future`` are only logged.

    Args:
        main: A coroutine function that takes an ``Application``. It runs whenever the node starts. Its tasks and
            endpoints remain until the node stops or the ``EventLoop`` closes, even if ``main`` returns earlier.

    Returns:
        A factory for the synchronous ``EventLoop.start``. Each instance is the task that runs ``main``.

    Example:
        async def main(app):
            await asyncio.sleep(3600)

        with peerster.EventLoop(network) as loop:
            tasks = loop.start(peerster.asyncio_application(main))
            loop.run_until(lambda: "n1" in tasks and tasks["n1"].done(), timeout=None)
    """

    @wraps(main)
    def start(app: Application) -> asyncio.Task[Result]:
        if not isinstance(app, Application):
            raise TypeError("asyncio_application cannot run on peerster.aio.EventLoop: use peerster.EventLoop")
        loop = _Loop(app)
        start_time = app._loop._virtual_start
        epoch = None if start_time is None else start_time + app._started.clock_offset_micros * 1_000
        modules, seed = app._modules.loaded(), app._started.random_seed
        app._environment = Environment(main, modules, seed, app._loop._clock, epoch, loop.block, loop.host)
        switch_environment(app._environment)  # The EventLoop switches back, and switches for later handlers.
        return loop.start(main(app))

    return start


class _Future(asyncio.Future[Any]):
    """Hashes by creation order instead of by address, so that the sets in ``wait`` and ``TaskGroup`` are reproducible."""

    def __init__(self, *args: Any, loop: _Loop, **options: Any) -> None:
        self._number = next(loop.future_numbers)
        super().__init__(*args, loop=loop, **options)

    def __hash__(self) -> int:
        return self._number


class _Task(_Future, asyncio.Task[Any]):
    is_cancel_requested = False

    def cancel(self, msg: Any = None) -> bool:
        self.is_cancel_requested = True
        return super().cancel(msg)


class _Job(greenlet):
    """A function for an executor. A greenlet can block like a thread, but runs in a deterministic order."""

    async def drive(self) -> Any:
        """Runs the function, and awaits each coroutine that the function passes to ``wait_for``."""
        self.gr_context = copy_context()
        value = self.switch()
        while not self.dead:
            try:
                resume = partial(self.switch, await value)
            except (Exception, asyncio.CancelledError) as error:
                resume = partial(self.throw, error)
            self.parent = getcurrent()  # Each handler has its own greenlet.
            value = resume()
        return value

    def wait_for(self, coroutine: Coroutine[Any, Any, Any]) -> Any:
        return cast(greenlet, self.parent).switch(coroutine)


def _check_main(task: Any) -> None:
    """Raises the exception of the task that ran ``main``, unless that task was canceled on purpose."""
    try:
        task.result()
    except asyncio.CancelledError as error:
        if not task.is_cancel_requested:
            raise RuntimeError("main did not handle the cancellation of a task that it awaited") from error


def _check_interruption(task: object) -> None:
    """Raises an exception such as that of pytest-timeout, which asyncio would store until someone awaits the task."""
    if isinstance(task, _Task) and not isinstance(task._exception, Exception | asyncio.CancelledError | None):
        task.result()


def _round_up_delay(seconds: float) -> float:
    """Rounds up to whole microseconds. The server rounds to the nearest microsecond, which could end a sleep early."""
    nanoseconds = round(min(seconds, _MAX_DELAY_SECONDS) * SECOND_NS)  # Removes floating-point noise.
    return max(math.ceil(nanoseconds / 1_000) / 1e6, _MIN_DELAY_SECONDS)


class _Loop(BaseSelectorEventLoop):
    """The loop of one instance. For the calls of its tasks to Peerster, it also acts as the ``current_handler``."""

    create_connection = create_unix_connection = sock_accept = refuse_tcp
    subprocess_exec = subprocess_shell = unsupported("subprocesses", "replace the subprocess with a fake")
    stop = unsupported("stopping the loop", "kill the node instead")
    _transports: Mapping[int, Any]
    _process_events: Callable[[object], None]

    def __init__(self, app: Application) -> None:
        self._is_active = self._is_dead = False
        self.app, self.future_numbers = app, itertools.count()
        self.host = Host(self)
        self._selector = Selector(self.host)
        super().__init__(self._selector)
        self._ready: deque[Any] = deque()
        self._timers: dict[int, Timer] = {}  # By the ID of the handle, because different handles can be equal.
        self._tasks: set[asyncio.Task[Any]] = set()
        self._ended_tasks: list[asyncio.Task[Any]] = []
        self._failed_tasks: list[asyncio.Task[Any]] = []  # The program can still await these tasks.
        self._waiters: weakref.WeakKeyDictionary[Any, weakref.ref[Any]] = weakref.WeakKeyDictionary()
        self._errors: list[BaseException] = []
        self._thread = threading.current_thread()
        # The running loop, its task and the hooks for asynchronous generators that `_swap_thread_state` installs next.
        hooks = None, lambda generator: self._is_dead or self.create_task(generator.aclose())
        self._thread_state: Any = self, None, hooks
        self._wakeup: Timer | None = None
        self._spin_start: float | None = None  # Start of the chain of due timers that has caused the running handler.
        self._signals: set[int] = set()
        self.set_task_factory(lambda _, coroutine, /, **options: _Task(coroutine, loop=self, **options))
        app.on_message(self.host.receive)
        app._on_stop = self._shut_down

    def _make_self_pipe(self) -> None:
        """Does nothing, because the loop never waits for its selector."""

    _close_self_pipe = _make_self_pipe

    def start[Result](self, main: Coroutine[Any, Any, Result]) -> asyncio.Task[Result]:
        task = self.create_task(main)
        task.add_done_callback(_check_main)
        self.run_tasks()
        return task

    def time(self) -> float:
        return self.app._loop._clock() / SECOND_NS

    def is_running(self) -> bool:
        return self._is_active

    def create_future(self) -> asyncio.Future[Any]:
        return _Future(loop=self)

    def create_task(self, coro: Any, **options: Any) -> asyncio.Task[Any]:
        task = super().create_task(coro, **options)
        self._tasks.add(task)
        task.add_done_callback(self._ended_tasks.append)
        return task

    def call_soon(self, callback: Any, *args: Any, context: Any = None) -> asyncio.Handle:  # type: ignore[override]
        if threading.current_thread() is not self._thread:
            self._errors.append(NotImplementedError("asyncio_application does not support threads: use a task"))
            raise self._errors[-1]
        self._observe_waiter(callback, args)
        self._ready.append(handle := asyncio.Handle(callback, args, self, context))
        self._wake()
        return handle

    call_soon_threadsafe = call_soon  # type: ignore[assignment]

    def _observe_waiter(self, callback: Any, args: tuple[Any, ...]) -> None:
        """Records which call of ``gather`` or ``wait`` receives a failed task. asyncio offers no other way to find out."""
        name = getattr(callback, "__qualname__", "")
        if name == "TaskGroup._on_task_done":  # The group raises the exception only after its other tasks have ended.
            self._trace_failure(args[0])
        variable = _WAITER_VARIABLES.get(name)
        if variable and args[0]._exception and (waiter := inspect.getclosurevars(callback).nonlocals.get(variable)):
            self._waiters[args[0]] = weakref.ref(waiter)
            self._ended_tasks.append(waiter)  # The exception may move to this future.

    def _is_awaited(self, task: asyncio.Task[Any]) -> bool:
        waiter = self._waiters[task]() if task in self._waiters else None
        return waiter is not None and not waiter.done()

    def call_at(self, when: float, callback: Any, *args: Any, context: Any = None) -> asyncio.TimerHandle:  # type: ignore[override]
        handle = asyncio.TimerHandle(when, callback, args, self, context)
        if not self._is_dead:
            now = self.time()
            delay, spin_start = when - now, None
            if delay <= 0:
                spin_start = now if self._spin_start is None else self._spin_start
                delay = min((now - spin_start) * _SPIN_DELAY_FRACTION, _MAX_SPIN_DELAY_SECONDS)
            run = partial(self.run_tasks, handle, spin_start)
            self._timers[id(handle)] = self.app.call_later(_round_up_delay(delay), run)
        return handle

    def _timer_handle_cancelled(self, handle: asyncio.TimerHandle) -> None:
        if timer := self._timers.pop(id(handle), None):
            timer.cancel()

    def default_exception_handler(self, context: dict[str, Any]) -> None:
        error = context.get("exception") or RuntimeError(context["message"])
        if isinstance(error, asyncio.CancelledError):  # A canceled gather reports its cancellation as an exception.
            return
        if not self._is_dead:
            self._errors.append(error)
        elif isinstance(error, Exception) and "future" in context and not isinstance(context["future"], asyncio.Task):
            super().default_exception_handler(context)  # The garbage collector found it too late to fail the test.

    def run_in_executor(self, executor: Any, func: Any, *args: Any) -> asyncio.Future[Any]:  # type: ignore[override]
        async def run() -> Any:
            return await _Job(partial(func, *args)).drive()

        return asyncio.shield(self.create_task(run()))  # A cancellation would not stop a thread either.

    def block(self, seconds: float) -> None:
        """Implements ``time.sleep``, which suspends either an executor job or the whole application."""
        if seconds < 0:
            raise ValueError("sleep length must be non-negative")
        if isinstance(job := getcurrent(), _Job):
            job.wait_for(asyncio.sleep(seconds))
        elif self._is_dead:
            raise asyncio.CancelledError
        elif seconds:
            cast(Network, self.app._loop._target).advance(_round_up_delay(seconds))

    def wait_in_job(self, call: str, event: asyncio.Event, timeout: float | None) -> None:
        """Blocks an executor job. A blocked task would block the application, which could then receive nothing."""
        if not isinstance(job := getcurrent(), _Job):
            unsupported(f"a blocking {call} on the loop's thread", "use asyncio.to_thread, or a non-blocking socket")()
        cast(_Job, job).wait_for(asyncio.wait_for(event.wait(), timeout))

    def add_signal_handler(self, sig: int, callback: Any, *args: Any) -> None:  # type: ignore[override]
        """Accepts a handler that never runs. A node stops without a signal, and real signals belong to the test."""
        self._signals.add(sig)

    def remove_signal_handler(self, sig: int) -> bool:
        had_handler = sig in self._signals
        self._signals.discard(sig)
        return had_handler

    async def create_server(self, protocol_factory: Any, host: Any = None, port: Any = None, **options: Any) -> Any:
        if sock := options.get("sock"):
            sock.close()  # Frees the machine's port for the other nodes.
        address = self.app.address, int(port or 0) or self.host.choose_port()
        return IdleServer(self, address, options.get("start_serving", True))

    async def create_unix_server(self, protocol_factory: Any, path: Any = None, **options: Any) -> Any:
        if sock := options.get("sock"):
            sock.close()
        return IdleServer(self, path, options.get("start_serving", True))

    async def sock_connect(self, sock: Any, address: Any) -> None:
        sock.connect(address) if is_udp(sock) else refuse_tcp()

    async def create_datagram_endpoint(self, *args: Any, **options: Any) -> Any:
        if (sock := options.get("sock")) and is_udp(sock) and not isinstance(sock, UdpSocket):
            self.host.adopt(sock)  # The test has created the socket.
        return await super().create_datagram_endpoint(*args, **options)

    def run_tasks(self, handle: asyncio.Handle | None = None, spin_start: float | None = None) -> None:
        """Runs ``handle`` and the callbacks that are ready. Raises the first exception that the program did not handle."""
        self._spin_start = spin_start
        if handle:
            self._timers.pop(id(handle), None)
            self._ready.append(handle)
        if self._wakeup:
            self._wakeup.cancel()
            self._wakeup = None
        self._run_ready()
        self._spin_start = None
        self._wake()
        self._tasks.difference_update(self._ended_tasks)
        failed = [weakref.ref(task) for task in self._ended_tasks if task._log_traceback]
        self._ended_tasks.clear()  # A failed task that the program has dropped now calls the exception handler.
        self._failed_tasks = [task for task in self._failed_tasks if task._log_traceback]
        for reference in failed:
            if (task := reference()) and task not in self._failed_tasks:
                self._failed_tasks.append(task)
                self._trace_failure(task)
        if self._errors:
            error, self._errors = self._errors[0], []
            raise error

    def _trace_failure(self, task: asyncio.Task[Any]) -> None:
        """Records an exception now, because it fails the run only later, and only if the program never retrieves it."""
        is_routine_timeout = isinstance(task._exception, TimeoutError) and self._is_awaited(task)
        if isinstance(task._exception, Exception) and not is_routine_timeout:
            description = f"{describe_exception(task._exception)}, in a background task"
            self.app._loop._trace_error(self.app._task_id, description)

    def _wake(self) -> None:
        if self._ready and not (self._is_active or self._is_dead or self._wakeup):
            self._wakeup = self.app.call_later(0, self.run_tasks)

    def _run_ready(self) -> None:
        self._handler: Any = current_handler.get()
        variables: Any = (current_handler, self), (current_flush, current_flush.get()), (log_sink, log_sink.get())
        self._is_active, was_dead = True, self._is_dead
        self._swap_thread_state()
        try:
            for _ in range(_MAX_ITERATIONS):
                if not self._is_dead:
                    self._process_events(self._selector.select())
                if not self._ready:
                    return
                for _ in range(len(self._ready)):
                    if not (handle := self._ready.popleft()).cancelled():
                        for variable, value in variables:  # A task's context was copied from an earlier handler.
                            handle._context.run(variable.set, value)
                        handle._run()
                        if not self._is_dead:
                            _check_interruption(getattr(handle._callback, "__self__", None))
                    if self._is_dead != was_dead:
                        return
            self.call_soon(bool)  # Causes another handler, because sockets may still be ready.
        finally:
            self._is_active = False
            self._swap_thread_state()

    def _swap_thread_state(self) -> None:
        loop, task, hooks = self._thread_state
        # The caller can be a task too, for example a Jupyter cell. A thread has one current task.
        old_loop = asyncio._get_running_loop()
        if old_task := old_loop and asyncio.current_task(old_loop):
            asyncio._leave_task(old_task.get_loop(), old_task)
        self._thread_state = old_loop, old_task, sys.get_asyncgen_hooks()
        asyncio._set_running_loop(loop)
        if task:
            asyncio._enter_task(loop, task)
        sys.set_asyncgen_hooks(*hooks)

    def call(self, *request: Any) -> Any:
        return self._suspend(lambda: self._handler.call(*request))

    def send_best_effort(self, node: object, destination: str, payload: str | bytes, call: Callable[[], Any]) -> Any:
        return call() if self._is_dead else self._handler.send_best_effort(node, destination, payload, call)

    def tunnel(self, *request: Any) -> Any:
        if call := self._suspend(lambda: self._handler.tunnel(*request)):
            call._perform = partial(self._suspend, call._perform)
        return call

    def _suspend(self, call: Callable[[], Any]) -> Any:
        """Makes a call to Peerster, during which other applications can run and this application can be killed."""
        if self._is_dead:
            raise asyncio.CancelledError
        if isinstance(job := getcurrent(), _Job):  # Only the handler's own greenlet can make the call.

            async def forward() -> Any:
                return self._suspend(call)

            return job.wait_for(forward())
        self._swap_thread_state()
        try:
            return call()
        except GreenletExit:
            self._is_dead = True
            raise asyncio.CancelledError from None
        finally:
            self._swap_thread_state()

    def _shut_down(self) -> BaseException | None:
        """Cancels all tasks, so that the garbage collector does not run their cleanup code at an arbitrary time.

        Returns:
            An exception from before the shutdown that the program has not handled, or None.
        """
        self._is_dead = True
        sockets = list(self.host.sockets.values())  # A canceled task would drop its sockets, which causes a warning.
        errors = [task.exception() for task in self._failed_tasks if task._log_traceback and not self._is_awaited(task)]
        errors = [error for error in errors if not isinstance(error, asyncio.CancelledError)]
        if not self.app._loop._is_closed:  # A crash can come between a routine timeout and the code that handles it.
            for error in [error for error in errors if isinstance(error, TimeoutError)]:
                errors.remove(error)
                message = f"{self.app.name} stopped before it had handled the timeout of a task"
                super().default_exception_handler({"message": message, "exception": error})
        for _ in range(_MAX_CANCELLATION_ROUNDS):
            if not (tasks := sorted((task for task in self._tasks if not task.done()), key=hash)):
                break
            for task in tasks:
                task.cancel()
            with use_environment(self.app._environment):
                self._run_ready()
        else:  # Leak the tasks that ignore cancellation, because finalizing them could loop forever, even at exit.
            ctypes.pythonapi.Py_IncRef(ctypes.py_object(self._tasks))
        for transport in self._transports.values():  # Prevents the warning about an unclosed transport.
            transport._sock, transport._conn_lost = None, 1
        for sock in [*sockets, *self.host.sockets.values()]:
            UdpSocket.close(cast(UdpSocket, sock))
        self.close()
        return next(iter([*self._errors, *errors]), None)
