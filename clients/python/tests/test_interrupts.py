"""Interrupts blocking calls at random moments, and checks that the client stays usable and loses or repeats nothing."""

import asyncio
import os
import random
import signal
import sys
import threading
import time
import traceback
from collections import Counter
from collections.abc import Awaitable, Callable, Iterator
from itertools import islice
from types import FrameType
from typing import Any

import pytest

from peerster import EventKind, EventLoop, Network, Node, aio
from peerster.testing import StartNetwork

pytestmark = [pytest.mark.slow, pytest.mark.skipif(sys.platform == "win32", reason="POSIX timers are required.")]

TEXTS = [f"text {number}" for number in range(60)]
CONTENT = random.Random(1).randbytes(2 << 20)
MAX_DELAY_SECONDS = 0.004


def delays() -> Iterator[float]:
    """Yields random delays. They grow, so that a call completes eventually even on a slow machine."""
    limit = MAX_DELAY_SECONDS
    while True:
        yield random.uniform(1e-6, limit)
        limit *= 1.1


def is_finalizing() -> bool:
    """Returns whether the caller runs within a finalizer, whose exceptions Python ignores."""
    codes = [frame.f_code for frame, _ in traceback.walk_stack(sys._getframe())]
    return any(code.co_name == "__del__" or "weakref" in code.co_filename for code in codes)


class Interrupter:
    """Raises KeyboardInterrupt at random moments. It uses a timer signal, because a thread would have to wait for the GIL."""

    def __init__(self) -> None:
        self.count = 0
        self._is_armed = False

    def handle(self, number: int, frame: FrameType | None) -> None:
        # No library can protect the caller's own code, such as the assignment of a result.
        if self._is_armed and frame is not None and frame.f_code.co_filename != __file__ and not is_finalizing():
            self.count += 1
            raise KeyboardInterrupt

    def repeat(self, call: Callable[[], object]) -> None:
        """Repeats a call until one attempt ends without an interrupt."""
        for delay in delays():
            try:
                self._is_armed = True
                signal.setitimer(signal.ITIMER_REAL, delay)
                call()
                return
            except KeyboardInterrupt:
                pass
            finally:
                self._is_armed = False
                signal.setitimer(signal.ITIMER_REAL, 0)


@pytest.fixture
def interrupter() -> Iterator[Interrupter]:
    """Replaces the handler of SIGALRM, so its tests need pytest-timeout's thread method."""
    interrupter = Interrupter()
    previous = signal.signal(signal.SIGALRM, interrupter.handle)
    yield interrupter
    assert signal.signal(signal.SIGALRM, previous) == interrupter.handle
    assert interrupter.count > 0


@pytest.fixture
def ctrl_c() -> Iterator[Callable[[], None]]:
    """A function that sends SIGINT. A shell that starts the tests in the background makes them ignore that signal."""
    previous = signal.signal(signal.SIGINT, signal.default_int_handler)
    yield lambda: os.kill(os.getpid(), signal.SIGINT)
    signal.signal(signal.SIGINT, previous)


@pytest.fixture(params=["standalone", "emulated", "local"])
def target(request: pytest.FixtureRequest, create_network: StartNetwork) -> Iterator[Node | Network]:
    with Node.start("n1") if request.param == "standalone" else create_network(nodes=2, engine=request.param) as target:
        yield target


def first_node(target: Any) -> Any:
    return target if isinstance(target, (Node, aio.Node)) else target["n1"]


@pytest.mark.timeout(300, method="thread")
def test_calls_and_streams_survive_interrupts(target: Node | Network, interrupter: Interrupter) -> None:
    node, repeat = first_node(target), interrupter.repeat
    messages: list[Any] = []
    events: list[Any] = []
    with node.watch(timeout=60) as watch, node.events(EventKind.CLIENT, timeout=60) as stream:
        others = [node.info, node.messages, node.peers, lambda: node.watch().close(), lambda: EventLoop(target).close()]
        if isinstance(target, Network):
            others += [lambda: target.advance(0.001), target.await_converged, target.report]
        for count, text in enumerate(TEXTS, 1):
            repeat(lambda: node.send(text, request_id=text))  # noqa: B023
            repeat(lambda: messages.extend(islice(watch, count - len(messages))))  # noqa: B023
            repeat(lambda: events.extend(islice(stream, count - len(events))))  # noqa: B023
            repeat(others[count % len(others)])
    assert [each.text for each in messages] == [each.text for each in events] == TEXTS
    repeat(lambda: node.share(CONTENT, "file"))
    pieces: list[bytes] = []
    contents = node.read_file(node.files()[0].metahash)
    repeat(lambda: pieces.extend(contents))
    assert b"".join(pieces) == CONTENT
    repeat(target.close)
    assert target.process is None or not target.process.is_running


def make_relay(log: list[str]) -> Callable[[Any], Any]:
    """Returns an application that publishes each text in reply to the previous one. Its handlers make calls."""

    def relay(app: Any) -> None:
        def publish(count: int) -> Any:
            return app.node.send(TEXTS[count]) if count < len(TEXTS) else None

        def receive(message: Any) -> None:
            log.append(message.text)
            app.call_later(0.001, lambda: publish(TEXTS.index(message.text) + 1))

        app.on_message(receive)
        app.call_later(0.001, lambda: publish(0))

    return relay


@pytest.mark.timeout(300, method="thread")
def test_a_loop_survives_interrupts(target: Node | Network, interrupter: Interrupter) -> None:
    log: list[str] = []
    with EventLoop(target) as loop:
        loop.start(make_relay(log), "n1")
        for count in range(1, len(TEXTS) + 1):
            interrupter.repeat(lambda: loop.run_until(lambda: len(log) >= count))  # noqa: B023
            interrupter.repeat(loop.time)
        loop.run_for(0.05)
    assert log == TEXTS


def test_a_node_can_be_restarted_after_an_interrupted_restart(ctrl_c: Callable[[], None]) -> None:
    with Node.start("alice") as node:
        with pytest.raises(KeyboardInterrupt):
            threading.Timer(0.01, ctrl_c).start()
            node.restart()
        node.restart()
        assert node.info().name == "alice"


def test_asyncio_calls_streams_and_loops_survive_cancellation(target: Node | Network) -> None:
    outcomes: Counter[bool] = Counter()

    async def repeat(call: Callable[[], Awaitable[Any]]) -> Any:
        for delay in delays():
            task = asyncio.ensure_future(call())
            asyncio.get_running_loop().call_later(delay, task.cancel)
            await asyncio.wait({task})
            outcomes[task.cancelled()] += 1
            if not task.cancelled():
                return task.result()

    async def main() -> None:
        client: Any = (
            aio.Node(target.address, token=target.process.credentials.token if target.process else None)
            if isinstance(target, Node)
            else await aio.Network.open(target.address, target.name)
        )
        node = first_node(client)
        log: list[str] = []
        async with client, aio.EventLoop(client) as loop, await node.watch(timeout=60) as watch:
            await loop.start(make_relay(log), "n1")
            for count, text in enumerate(TEXTS, 1):
                await repeat(lambda: loop.run_until(lambda: len(log) >= count))  # noqa: B023
                assert (await repeat(lambda: anext(watch))).text == text
                await repeat([loop.time, node.info, node.messages, node.watch][count % 4])
            await loop.run_for(0.05)
            assert log == TEXTS
            file = await repeat(lambda: node.share(CONTENT, "file"))
            contents, pieces = node.read_file(file.metahash), []
            while piece := await repeat(lambda: anext(contents, b"")):
                pieces.append(piece)
            assert b"".join(pieces) == CONTENT

    asyncio.run(main())
    assert outcomes[True] > 0


def test_ctrl_c_lets_the_running_handler_finish(target: Node | Network, ctrl_c: Callable[[], None]) -> None:
    steps: list[str] = []
    with EventLoop(target) as loop:
        loop.call_later(0, lambda: (ctrl_c(), steps.append("first")))  # type: ignore[func-returns-value]
        loop.call_later(0, lambda: steps.append("second"))
        with pytest.raises(KeyboardInterrupt):
            loop.run_for()
        assert steps == ["first"]
        loop.run_until(lambda: steps == ["first", "second"])


def test_ctrl_c_ends_a_handler_that_never_returns(alice: Node, ctrl_c: Callable[[], None]) -> None:
    with EventLoop(alice) as loop:
        loop.call_later(0, lambda: (ctrl_c(), time.sleep(3_600)))  # type: ignore[func-returns-value]
        with pytest.raises(KeyboardInterrupt):
            loop.run_for()
        loop.run_for(0.01)


def test_ctrl_c_ends_waits_without_a_timeout(alice: Node, ctrl_c: Callable[[], None]) -> None:
    with alice.watch() as watch:
        for wait in lambda: next(watch), lambda: alice.await_rumors({"absent": 1}, timeout=3_600):
            with pytest.raises(KeyboardInterrupt):
                threading.Timer(0.05, ctrl_c).start()
                wait()
        alice.send("hello")
        assert next(watch).text == "hello"


def test_a_run_continues_after_a_signal_whose_handler_returns(alice: Node, ctrl_c: Callable[[], None]) -> None:
    signals: list[int] = []
    signal.signal(signal.SIGINT, lambda number, _: signals.append(number))
    with EventLoop(alice) as loop:
        loop.call_later(0, ctrl_c)
        loop.run_until(lambda: signals == [signal.SIGINT])
