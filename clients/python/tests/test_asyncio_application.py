"""Tests ``asyncio_application``, and the warnings of ``peerster.aio.EventLoop`` that point to it."""

import asyncio
import gc
import logging
import math
import re
import signal
import socket
import time
import traceback
from collections.abc import AsyncIterator, Iterator
from contextlib import suppress
from typing import Any

import pytest

from peerster import Application, EventLoop, Network, PeersterError, aio, asyncio_application
from peerster.testing import StartNetwork

from .test_handler_outputs import report

pytestmark = pytest.mark.filterwarnings("error")


@pytest.fixture
def network(create_network: StartNetwork) -> Iterator[Network]:
    with create_network(None, nodes=2, join="n1") as network:
        network.await_converged()
        yield network


class Inbox(asyncio.Queue[Any], asyncio.DatagramProtocol):
    def datagram_received(self, data: bytes, addr: Any) -> None:
        self.put_nowait((data, addr))


async def bind(port: int, peer: Any = None) -> tuple[asyncio.DatagramTransport, Inbox]:
    return await asyncio.get_running_loop().create_datagram_endpoint(Inbox, ("0.0.0.0", port), peer)


def run(network: Network, main: Any) -> list[Any]:
    with EventLoop(network) as loop:
        tasks = loop.start(asyncio_application(main))
        loop.run_until(lambda: all(task.done() for task in tasks.values()))
        return [task.result() for task in tasks.values()]


async def fail() -> None:
    await asyncio.sleep(1)
    raise KeyError("deliberate")


@pytest.mark.parametrize("is_blocking", [False, True])
def test_a_sleep_never_ends_early(network: Network, is_blocking: bool) -> None:
    async def main(app: Application) -> list[int]:
        durations = []
        for delay in 0.1, 0.100_000_001, 0.100_000_4, 0.100_000_6:
            start = time.monotonic_ns()
            if is_blocking:
                time.sleep(delay)
            else:
                await asyncio.sleep(delay)
            durations.append(time.monotonic_ns() - start)
        return durations

    assert run(network, main) == [[100_000_000, 100_001_000, 100_001_000, 100_001_000]] * 2


def test_sleeps_locks_and_timeouts_use_virtual_time(network: Network) -> None:
    async def main(app: Application) -> float:
        async def hold() -> None:
            async with lock:
                await asyncio.sleep(10)

        start, lock = app.time(), asyncio.Lock()
        await asyncio.gather(hold(), hold())
        with pytest.raises(TimeoutError):
            await asyncio.wait_for(asyncio.sleep(math.inf), 5)
        for _ in range(500):  # Spans several handlers.
            await asyncio.sleep(0)
        return app.time() - start

    assert run(network, main) == pytest.approx([25, 25], abs=0.001)


def test_the_trace_has_unhandled_exceptions_at_the_time_when_they_were_raised(network: Network) -> None:
    async def main(app: Application) -> None:
        with suppress(KeyError):
            await asyncio.create_task(fail())
        task = asyncio.create_task(fail())
        await asyncio.sleep(5)
        await task

    with pytest.raises(PeersterError, match="deliberate"), EventLoop(network) as loop:
        loop.start(asyncio_application(main), "n1")
        loop.run_for(10)
    error = f"KeyError: 'deliberate' at test_asyncio_application.py:{fail.__code__.co_firstlineno + 2}"
    events = re.findall(r"([\d.]+) s +n1 +(?:app|error) +- +(.*)", report(network).text)
    elapsed = [(round(float(at) - float(events[0][0]), 2), text) for at, text in events]
    assert elapsed == [(0, "started"), (2, f"{error}, in a background task"), (6, error)]


def test_the_trace_has_the_exception_of_a_task_before_its_group_ends(network: Network) -> None:
    async def main(app: Application) -> None:
        async with asyncio.TaskGroup() as group:
            group.create_task(fail())
            with suppress(asyncio.CancelledError):
                await asyncio.sleep(5)
            await asyncio.sleep(3)

    with pytest.raises(PeersterError), EventLoop(network) as loop:
        loop.start(asyncio_application(main), "n1")
        loop.run_for(10)
    started, *errors = map(float, re.findall(r"([\d.]+) s +n1 +(?:app|error) ", report(network).text))
    assert [round(at - started) for at in errors] == [1, 4]


def test_sets_of_tasks_have_a_reproducible_order(network: Network) -> None:
    async def main(app: Application) -> list[int]:
        done, _ = await asyncio.wait([asyncio.create_task(asyncio.sleep(1, number)) for number in range(30)])
        return [task.result() for task in done]

    first, second = run(network, main)
    assert first == second


@pytest.mark.parametrize("payload", [b"", b" text ", b"\xff" * 8_180], ids=["empty", "text", "largest"])
def test_datagrams_reach_only_their_port(network: Network, payload: bytes) -> None:
    async def main(app: Application) -> None:
        other = "n2" if app.name == "n1" else "n1"
        (sender, replies), (server, requests) = await bind(0), await bind(65_535)
        (_, connected), (closed, after_close) = await bind(1, (other, 7)), await bind(2)
        closed.close()
        with pytest.raises(OSError, match="already in use"):
            await bind(1)
        for address in (other, 1), (other, 2), ("unknown", 1), (other, 65_535):
            sender.sendto(payload, address)
        server.sendto(*await requests.get())
        assert await replies.get() == (payload, (socket.gethostbyname(other), 65_535))
        sender.sendto(payload, ("localhost", 65_535))
        assert await requests.get() == (payload, ("127.0.0.1", sender.get_extra_info("sockname")[1]))
        await asyncio.sleep(1)
        assert connected.empty() and after_close.empty() and requests.empty()

    run(network, main)


def test_tasks_call_the_node_receive_messages_and_log(network: Network) -> None:
    async def main(app: Application) -> set[str]:
        messages, task = asyncio.Queue[Any](), asyncio.current_task()
        app.on_message(messages.put_nowait)
        await asyncio.sleep(1)
        app.node.send(app.name, min_replicas=2)  # The other application runs during this call.
        assert asyncio.current_task() is task
        logging.getLogger(__name__).warning("replicated")
        return {(await messages.get()).text for _ in range(2)}

    assert run(network, main) == [{"n1", "n2"}] * 2
    assert report(network).text.count("replicated") == 2


@pytest.mark.parametrize("is_in_call", [False, True])
@pytest.mark.parametrize("is_stubborn", [False, True])
def test_killed_tasks_send_nothing_and_leave_no_warnings(
    network: Network, is_in_call: bool, is_stubborn: bool, caplog: pytest.LogCaptureFixture
) -> None:
    cleanups, received = list[str](), list[str]()

    async def main(app: Application) -> None:
        async def ticks() -> AsyncIterator[None]:
            try:
                yield
            finally:
                await asyncio.sleep(1)

        async def ignore_cancellation() -> None:
            async for _ in ticks():
                while True:
                    with suppress(BaseException):
                        await asyncio.sleep(100)
                    transport.sendto(b"late", ("n2", 1))

        async def work() -> None:
            try:
                async for _ in ticks():
                    await asyncio.sleep(0.5)
                    if is_in_call:
                        app.node.await_rumors({"absent": 1})
                    await asyncio.sleep(100)
            finally:
                cleanups.append(app.name)
                app.node.send("late")

        transport, _ = await bind(1)
        await asyncio.gather(ignore_cancellation() if is_stubborn else asyncio.sleep(100), work())

    with EventLoop(network) as loop:
        loop.start(lambda app: app.on_message(lambda message: received.append(message.text)), "n2")
        loop.call_later(1, network["n1"].restart)
        loop.start(asyncio_application(main), "n1")
        loop.run_for(5)
        assert cleanups == ["n1"]
    assert cleanups == ["n1", "n1"]
    del loop
    gc.collect()
    assert (received, network["n1"].messages(), caplog.text) == ([], [], "")


@pytest.mark.parametrize("place", ["main", "dropped task", "kept task", "kept gather", "kept task of a killed node"])
def test_an_unhandled_exception_fails_with_its_traceback(network: Network, place: str) -> None:
    async def main(app: Application) -> object:
        task: Any = asyncio.gather(fail()) if "gather" in place else asyncio.create_task(fail())
        return await task if place == "main" else task if "kept" in place else None

    with pytest.raises(PeersterError, match=r"HANDLER_FAILED.*n1.*deliberate") as caught, EventLoop(network) as loop:
        loop.start(asyncio_application(main), "n1")
        if "killed" in place:
            loop.call_later(2, network["n1"].kill)
        loop.run_for(3)
    assert ("ended with" in str(caught.value)) == ("kept" in place)
    assert "raise KeyError" in "".join(traceback.format_exception(caught.value))


def test_a_task_can_be_awaited_long_after_it_has_failed(network: Network) -> None:
    async def main(app: Application) -> None:
        task = asyncio.create_task(asyncio.wait_for(asyncio.Event().wait(), 1))
        await asyncio.sleep(5)
        with pytest.raises(TimeoutError):
            await task

    with EventLoop(network) as loop:
        tasks = loop.start(asyncio_application(main))
        loop.call_later(2, network["n2"].kill)
        loop.run_until(tasks["n1"].done)


@pytest.mark.parametrize(
    ("feature", "main"),
    [
        ("TCP", lambda app: asyncio.open_connection("n2", 80)),
        ("subprocesses", lambda app: asyncio.create_subprocess_exec("true")),
    ],
)
def test_an_unsupported_feature_is_named(network: Network, feature: str, main: Any) -> None:
    with pytest.raises(PeersterError, match=f"does not support {feature}"):
        run(network, main)


def test_every_node_binds_its_own_socket_to_the_same_port(network: Network) -> None:
    async def main(app: Application) -> socket.socket:
        other = socket.gethostbyname("n2" if app.name == "n1" else "n1"), 50_000
        sock = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        sock.bind(("", 50_000))
        await asyncio.sleep(1)
        transport, inbox = await asyncio.get_running_loop().create_datagram_endpoint(Inbox, sock=sock)
        transport.get_extra_info("socket").setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 65_536)
        assert sock.getsockname() == ("0.0.0.0", 50_000)
        transport.sendto(b"hello", other)
        assert await inbox.get() == (b"hello", other)
        return sock

    assert [sock.fileno() for sock in run(network, main)] == [-1, -1]


def test_executor_jobs_sleep_call_the_node_and_raise(network: Network) -> None:
    async def main(app: Application) -> list[tuple[int, int]]:
        def work(seconds: int) -> None:
            time.sleep(seconds)
            ends.append((seconds, round(app.time() - start)))
            app.node.send("done", min_replicas=2)

        start, ends = app.time(), list[tuple[int, int]]()
        with pytest.raises(TimeoutError):
            await asyncio.wait_for(asyncio.to_thread(work, 30), 1)
        await asyncio.gather(asyncio.to_thread(work, 40), asyncio.to_thread(work, 10))
        with pytest.raises(ValueError, match="invalid literal"):
            await asyncio.get_running_loop().run_in_executor(None, int, "x")
        asyncio.get_running_loop().run_in_executor(None, time.sleep, 1_000)  # The shutdown ends this job.
        return ends

    assert run(network, main) == [[(10, 11), (30, 30), (40, 41)]] * 2


def test_servers_and_signal_handlers_stay_idle(network: Network) -> None:
    async def main(app: Application) -> None:
        loop, real_handler = asyncio.get_running_loop(), signal.getsignal(signal.SIGTERM)
        loop.add_signal_handler(signal.SIGTERM, print)
        assert signal.getsignal(signal.SIGTERM) is real_handler
        assert [loop.remove_signal_handler(signal.SIGTERM) for _ in range(2)] == [True, False]
        async with await asyncio.start_server(print, port=80) as server:
            assert server.sockets[0].getsockname() == (app.address, 80)
            with pytest.raises(TimeoutError):
                await asyncio.wait_for(server.serve_forever(), 5)
        assert not server.is_serving()

    run(network, main)


@pytest.mark.parametrize("seconds", [0, pytest.param(1, marks=pytest.mark.slow)])
def test_a_due_timer_advances_the_clock(network: Network, seconds: float) -> None:
    async def main(app: Application) -> float:
        def check() -> None:
            is_past.set() if loop.time() > start + seconds else loop.call_at(start, check)

        loop, is_past = asyncio.get_running_loop(), asyncio.Event()
        start = loop.time()
        check()
        await is_past.wait()
        return loop.time() - start

    assert run(network, main) == pytest.approx([seconds] * 2, rel=0.02, abs=1e-5)


@pytest.mark.slow
def test_spinning_on_sleep_0_is_a_livelock(network: Network, monkeypatch: pytest.MonkeyPatch) -> None:
    async def main(app: Application) -> None:
        while True:
            await asyncio.sleep(0)

    monkeypatch.setattr("peerster._asyncio_loop._MAX_ITERATIONS", 2)
    with pytest.raises(PeersterError, match="livelock"):
        run(network, main)


KADEMLIA = """
import asyncio, contextlib, random
import peerster
from kademlia.network import Server

def test_dht(peerster_network):
    network = peerster_network(nodes=5, join="n1")
    network.await_converged()

    async def main(app):
        server = Server()
        await server.listen(8468)
        for moment in random.uniform(0, 8), random.uniform(30, 31):  # During the faults, and after all timeouts.
            await asyncio.sleep(start + moment - app.time())
            await server.bootstrap([(node.name, 8468) for node in network.nodes if node.name != app.name])
            with contextlib.suppress(ValueError):  # kademlia 2.2.3 raises this error if no neighbor responds.
                await server.set(app.name, app.name.upper())
        await asyncio.sleep(2)
        return await server.get("n1")

    with peerster.EventLoop(network) as loop:
        start = loop.time()
        tasks = loop.start(peerster.asyncio_application(main))
        network.inject_random_faults(10)
        loop.run_until(lambda: sum(task.done() for task in tasks.values()) == 5, timeout=120)
    # Only a failed test prints its seed and digest.
    raise RuntimeError(" ".join(str(task.result()) for task in tasks.values()))
"""


@pytest.mark.slow
def test_a_second_process_reproduces_kademlia_under_random_faults(
    pytester: pytest.Pytester, monkeypatch: pytest.MonkeyPatch
) -> None:
    def run_process(*options: str) -> list[str]:
        result = pytester.runpytest_subprocess("--peerster-engine=emulated", *options)
        result.stdout.fnmatch_lines(["E *RuntimeError: N1 N1 N1 N1 N1"])
        return str(re.findall(r"--peerster-seed .* --peerster-digest \w+", result.stdout.str())[0]).split()

    monkeypatch.setenv("PYTHONHASHSEED", "0")
    pytester.makepyfile(test_dht=KADEMLIA)
    replay_options = run_process()
    assert run_process(*replay_options) == replay_options


def start_on_aio_loop(network: Network, application: Any) -> None:
    async def start() -> None:
        async with await aio.Network.open(network.address, network.name) as opened, aio.EventLoop(opened) as loop:
            await loop.start(application, "n1")

    asyncio.run(start())


def test_the_aio_loop_rejects_an_asyncio_application(network: Network) -> None:
    with pytest.raises(PeersterError, match=r"use peerster\.EventLoop"):
        start_on_aio_loop(network, asyncio_application(lambda app: fail()))


def test_the_aio_loop_warns_about_a_leftover_task(network: Network) -> None:
    with pytest.warns(RuntimeWarning, match="of n1 left the task sleep running.*asyncio_application"):
        start_on_aio_loop(network, lambda app: [asyncio.create_task(asyncio.sleep(1_000))])


def test_the_aio_loop_accepts_watches_and_tasks_that_have_ended(network: Network) -> None:
    async def application(app: aio.Application) -> object:
        task = asyncio.create_task(asyncio.sleep(1_000))
        watch = await app.node.watch()
        await asyncio.gather(app.node.send("a"), app.node.send("b"))
        await anext(watch)
        task.cancel()
        return watch

    start_on_aio_loop(network, application)


def test_the_aio_loop_warns_about_a_stuck_handler(network: Network, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("peerster.aio._fiber._SLOW_HANDLER_SECONDS", 0.01)
    with pytest.raises(PeersterError, match=r"RuntimeWarning: .* of n1 has waited .*asyncio_application"):
        start_on_aio_loop(network, lambda app: asyncio.Event().wait())


@pytest.mark.parametrize("wait", [asyncio.wait, lambda tasks: asyncio.gather(*tasks, return_exceptions=True)])
def test_a_stop_ignores_a_failed_task_that_the_program_is_waiting_for(network: Network, wait: Any) -> None:
    async def main(app: Application) -> None:
        await wait([asyncio.create_task(fail()), asyncio.create_task(asyncio.sleep(9))])

    with EventLoop(network) as loop:
        loop.start(asyncio_application(main))
        loop.run_for(2)
        network.kill("n1")
        loop.run_for(1)


def test_canceling_a_gather_is_not_a_failure(network: Network) -> None:
    async def main(app: Application) -> None:
        asyncio.gather(asyncio.sleep(9), asyncio.sleep(9)).cancel()
        await asyncio.sleep(1)

    assert run(network, main) == [None, None]


def test_a_cancellation_that_escapes_from_main_fails_the_test(network: Network) -> None:
    async def main(app: Application) -> None:
        task = asyncio.create_task(asyncio.sleep(9))
        task.cancel()
        await task

    with pytest.raises(PeersterError, match="main did not handle the cancellation"):
        run(network, main)
