"""Tests EventLoop on networks and on a standalone node."""

import asyncio
import random
import signal
import socket
import sqlite3
import threading
import time
from _thread import interrupt_main
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from types import SimpleNamespace
from typing import Any

import pytest

from peerster import Application, EventLoop, MemberChange, MemberSnapshot, Message, Network, Node, PeersterError, aio
from peerster.enums import EngineName
from peerster.testing import StartNetwork


class Chatter:
    """Publishes two random numbers, and records everything that it observes."""

    def __init__(self, trace: list[str], app: Application) -> None:
        self.app, self.trace = app, trace
        self.texts: list[str] = []
        self.has_snapshot = False
        self.remaining = 2
        self.record("start")
        app.on_message(self.receive)
        app.on_member_change(self.update)
        self.timer = app.call_every(app.random.uniform(0.05, 0.1), self.publish)

    def record(self, event: str) -> None:
        if random.random() < 0.05:  # Real time must not influence the trace.
            time.sleep(random.uniform(0, 0.003))
        self.trace.append(f"{self.app.time()} {self.app.name} {event}")

    def publish(self) -> None:
        self.record(f"sent {self.app.node.send(str(self.app.random.random())).id}")
        self.remaining -= 1
        if self.remaining == 0:
            self.timer.cancel()

    def receive(self, message: Message) -> None:
        self.texts.append(message.text)
        self.record(f"received {message.origin} {message.text}")

    def update(self, update: MemberSnapshot | MemberChange) -> None:
        self.has_snapshot |= isinstance(update, MemberSnapshot)
        self.record(f"{update.member.name} {update.reason}" if isinstance(update, MemberChange) else "snapshot")


def run_chatter(create_network: StartNetwork, seed: int, engine: EngineName = "emulated") -> tuple[str, ...]:
    trace: list[str] = []
    options: Any = {"nodes": 3, "join": "n1", "delay": 0.01, "loss": 0.05, "storage": True}
    with create_network(None, seed=seed, engine=engine, **options) as network:
        network.await_converged()
        with EventLoop(network, clock_skew=1) as loop:
            apps = loop.start(partial(Chatter, trace))
            loop.run_until(lambda: [len(app.texts) for app in apps.values()] == [6] * 3)
            network.partition(["n2"])
            victim = apps["n2"]
            victim.app.call_later(0, lambda: victim.record(f"survived {victim.app.node.send('x', min_replicas=2)}"))
            loop.call_later(0.3, lambda: (network.restart("n2"), network.heal()))
            loop.run_until(lambda: [len(set(app.texts) - {"x"}) for app in apps.values()] == [8] * 3)
            assert all(app.has_snapshot for app in apps.values())
        network.delete()
    assert not any("survived" in line for line in trace)
    return tuple(trace)


@pytest.mark.slow
def test_a_seed_determines_the_trace(create_network: StartNetwork) -> None:
    with ThreadPoolExecutor(4) as threads:  # Concurrent runs load both the client and the server.
        *same, other = threads.map(partial(run_chatter, create_network), [7] * 20 + [8])
    assert len(set(same)) == 1
    assert other != same[0]


def test_the_same_application_runs_on_real_sockets(create_network: StartNetwork) -> None:
    assert sum(line.endswith("start") for line in run_chatter(create_network, 7, "local")) == 4


@pytest.mark.extended
def test_a_token_that_handlers_pass_on_arrives_at_a_reproducible_time(create_network: StartNetwork) -> None:
    def relay(app: Application) -> list[int]:
        values: list[int] = []

        def receive(message: Message) -> None:
            values.append(value := int(message.text))
            if value < 20 and app.name == f"n{value % 5 + 1}":
                app.node.send(str(value + 1))

        app.on_message(receive)
        return values

    def run() -> object:
        network = create_network(None, nodes=5, join="n1", seed=7, delay=0.02, loss=0.1)
        with network, EventLoop(network) as loop:
            network.await_converged()
            values = loop.start(relay)
            network["n1"].send("1")
            loop.run_until(lambda: 20 in values["n1"])
            return network["n1"].messages()[-1].accept_time

    assert len({run() for _ in range(4)}) == 1


@pytest.mark.slow
def test_the_application_follows_a_standalone_node_through_a_restart() -> None:
    with Node.start("alice", cluster="demo") as node:
        threads = set(threading.enumerate())
        with EventLoop(node) as loop:
            apps = loop.start(partial(Chatter, []))
            loop.run_until(lambda: len(apps["alice"].texts) == 2)
            first = apps["alice"]

            def crash() -> None:
                node.kill()
                node.send("lost")

            first.app.call_later(0, crash)
            loop.run_until(lambda: not apps)
            with pytest.raises(PeersterError, match="UNAVAILABLE"):
                EventLoop(node).start(partial(Chatter, []))
            node.restart()
            loop.run_until(lambda: "alice" in apps and len(apps["alice"].texts) == 2)
            assert apps["alice"] is not first
            assert apps["alice"].has_snapshot
        for thread in set(threading.enumerate()) - threads:
            if thread.name.endswith("(_read)"):  # Reads the output of the restarted process.
                continue
            thread.join(5)
            assert not thread.is_alive()


def test_an_unresponsive_standalone_node_neither_extends_a_run_nor_stops_the_application(
    alice: Node, monkeypatch: pytest.MonkeyPatch
) -> None:
    with socket.create_server(("127.0.0.1", 0)) as silent, EventLoop(alice) as loop:
        apps = loop.start(lambda app: app)
        with Node(f"127.0.0.1:{silent.getsockname()[1]}") as frozen:
            monkeypatch.setattr(alice.rpc, "GetNode", frozen.rpc.GetNode)
            start = time.monotonic()
            loop.run_for(0.01)
        assert time.monotonic() - start < 10
        assert len(apps) == 1


def test_timers_that_are_always_overdue_do_not_block_the_messages_of_a_standalone_node(alice: Node) -> None:
    texts: list[str] = []
    with EventLoop(alice) as loop:
        loop.start(lambda app: app.on_message(lambda message: texts.append(message.text)))
        for _ in range(2):  # Each timer becomes due while the callback of the other timer runs.
            loop.call_every(0.001, lambda: time.sleep(0.003))
        loop.call_later(0.01, lambda: alice.send("between timers"))
        loop.run_until(lambda: "between timers" in texts, timeout=30)


def test_a_failed_handler_reports_the_node_and_the_time(create_network: StartNetwork) -> None:
    with create_network(nodes=2, seed=42) as network, EventLoop(network) as loop:
        loop.start(lambda app: app.call_later(2, lambda: 1 / 0), "n2")
        expected = r"HANDLER_FAILED: the timer on line \d+ of n2 failed at 2.000 s: "
        with pytest.raises(PeersterError, match=expected) as raised:
            loop.run_for(5)
        assert isinstance(raised.value.__cause__, ZeroDivisionError)


def test_a_handler_can_send_with_an_infinite_timeout(create_network: StartNetwork) -> None:
    with create_network(nodes=1) as network, EventLoop(network) as loop:
        assert loop.start(lambda app: app.node.send("hello", timeout=float("inf")))["n1"].id == 1


def test_a_timeout_explains_the_missing_rumors(create_network: StartNetwork) -> None:
    with create_network(nodes=2, seed=42) as network, EventLoop(network) as loop:
        network.partition(["n1"])
        network["n1"].send("hello")
        start = loop.time()
        with pytest.raises(PeersterError, match=r"TIMED_OUT: .* 2 s of virtual time: .*n2"):
            loop.run_until(network["n2"].messages, timeout=2)
        assert loop.time() == pytest.approx(start + 2)
        network.heal()
        loop.run_until(network["n2"].messages)


def test_clock_skew_is_off_by_default_and_survives_a_restart(create_network: StartNetwork) -> None:
    with create_network(nodes=3) as network, EventLoop(network) as exact, EventLoop(network, clock_skew=2) as skewed:
        assert set(exact.start(Application.time).values()) == {exact.time()}
        times = skewed.start(Application.time)
        before = dict(times)
        assert len(set(before.values())) == 3
        assert all(abs(each - exact.time()) <= 2 for each in before.values())
        network.restart("n2")
        skewed.run_for(0)
        assert times == before


@pytest.mark.slow
def test_a_standalone_node_has_the_clock_of_the_machine_and_reports_catching_up(alice: Node) -> None:
    times: list[float] = []
    with EventLoop(alice) as loop:
        loop.start(lambda app: app.on_caught_up(lambda: times.append(app.time())))
        loop.run_until(lambda: times)
    assert times == [pytest.approx(time.time(), abs=60)]


def test_handlers_run_on_the_thread_of_the_caller_and_unwind_on_close(create_network: StartNetwork) -> None:
    database = sqlite3.connect(":memory:")

    def wait() -> None:
        try:
            network.advance(10)
        finally:
            database.execute("create table unwound (id)")

    with create_network(nodes=2) as network, EventLoop(network) as loop:
        loop.call_later(0, wait)
        loop.run_for(1)
    assert database.execute("select * from unwound").fetchall() == []
    database.close()


def test_the_waits_of_a_test_do_not_skip_applications(create_network: StartNetwork) -> None:
    with create_network(nodes=2) as network, ThreadPoolExecutor() as threads:
        with EventLoop(network) as loop:
            network.advance(1)
            loop.start(id)
            waits: list[Callable[[], object]] = [
                lambda: network.advance(1),
                network.await_converged,
                network.run_until,
                lambda: loop.run_until(network.await_converged),
                lambda: threads.submit(network.advance, 1).result(),
            ]
            for wait in waits:
                with pytest.raises(PeersterError, match=r"INVALID_STATE.*would skip.*loop\.run_for.*loop\.run_until"):
                    wait()
            loop.call_later(0, lambda: threads.submit(network.advance, 0).result())
            loop.run_for(1)
            with Network.open(network.address, network.name) as other:
                other.advance(1)
        network.advance(1)
    with create_network(nodes=2, engine="local") as network, EventLoop(network) as loop:
        loop.start(id)
        network.advance(0.001)


def test_a_download_suspends_only_its_handler(create_network: StartNetwork) -> None:
    trace: list[object] = []
    with create_network(nodes=2, delay=0.1) as network, EventLoop(network) as loop:
        file = network["n1"].share(b"content", name="a.txt")
        download = partial(network["n2"].download, file.metahash, "b.txt", sources=["n1"])
        loop.call_later(0, lambda: trace.append(download().result().name))
        loop.call_later(0.05, lambda: trace.append("timer"))
        loop.run_until(lambda: len(trace) == 2)
    assert trace == ["timer", "b.txt"]


def test_a_canceled_run_can_be_continued(create_network: StartNetwork) -> None:
    async def main(address: str, name: str) -> None:
        async with await aio.Network.open(address, name) as network, aio.EventLoop(network) as loop:
            texts: list[str] = []
            await loop.start(lambda app: app.on_message(lambda message: texts.append(message.text)), "n2")
            with pytest.raises(TimeoutError):
                await asyncio.wait_for(loop.run_for(), 0.05)
            loop.call_later(1, lambda: asyncio.gather(network["n1"].send("a"), network["n1"].send("b")))
            await loop.run_until(lambda: texts == ["a", "b"])

    with create_network(nodes=2) as network:
        asyncio.run(main(network.address, network.name))


def test_a_run_can_be_continued_after_ctrl_c(create_network: StartNetwork, request: pytest.FixtureRequest) -> None:
    # If a shell has started the tests in the background, SIGINT is ignored and interrupt_main does nothing.
    previous = signal.signal(signal.SIGINT, signal.default_int_handler)
    request.addfinalizer(lambda: signal.signal(signal.SIGINT, previous))
    with create_network(nodes=2) as network, EventLoop(network) as loop:
        loop.call_later(0, threading.Timer(0.2, interrupt_main).start)
        with pytest.raises(KeyboardInterrupt):
            loop.run_for()
        before = loop.time()
        loop.run_for(1)
        assert loop.time() - before == pytest.approx(1, abs=1e-3)


MISTAKES: dict[str, Callable[[EventLoop, Network], object]] = {
    "pass the network": lambda _, network: EventLoop(network["n1"]),
    "n2 already has an application": lambda loop, _: [loop.start(id, nodes) for nodes in ("n2..n3", "n*")],
    'unknown node "n9"': lambda loop, _: loop.start(id, "n9"),
    "runs without membership": lambda loop, _: loop.start(lambda app: app.on_member_change(print)),
    "already running": lambda loop, _: loop.start(lambda _: loop.run_for(1)),
    "must be positive": lambda loop, _: loop.call_every(0, print),
    "invalid delay -1": lambda loop, _: loop.call_later(-1, print),
    "use peerster.aio.EventLoop": lambda loop, _: loop.run_until(lambda: asyncio.sleep(0)),
    "<generator .* always true": lambda loop, _: loop.run_until(lambda: (each for each in [False])),
    "False.* always true": lambda loop, _: loop.run_until(lambda: [True, False]),
    "<map .* always true": lambda loop, _: loop.run_until(lambda: map(bool, [0])),
    "<built-in method .* always true": lambda loop, _: loop.run_until(lambda: "".isdigit),
}


@pytest.mark.parametrize("down", ["n3", "n1..n3"])
def test_the_example_of_run_until_fails_while_nodes_are_down(create_network: StartNetwork, down: str) -> None:
    example = str(EventLoop.run_until.__doc__).split("Example:")[1].strip()
    with create_network(nodes=3) as network, EventLoop(network) as loop:
        names = {"loop": loop, "counters": loop.start(lambda _: SimpleNamespace(value=9))}
        exec(example, names)
        network.kill(down)
        with pytest.raises(PeersterError, match="still false"):
            exec(example, names)


@pytest.mark.parametrize("message", MISTAKES)
def test_a_mistake_raises_a_clear_error(create_network: StartNetwork, message: str) -> None:
    with create_network(nodes=3) as network, EventLoop(network) as loop:
        with pytest.raises((PeersterError, TypeError, ValueError), match=message):
            MISTAKES[message](loop, network)


def test_asyncio_runs_plain_and_coroutine_handlers(create_network: StartNetwork, alice: Node) -> None:
    async def greeter(app: aio.Application) -> list[str]:
        texts: list[str] = []
        await app.node.info()
        app.on_message(lambda message: texts.append(message.text))
        app.call_later(0.01, lambda: app.node.send(f"greeting from {app.name}"))
        return texts

    async def greet(target: aio.Network | aio.Node, sender: str, receiver: str) -> None:
        async with target, aio.EventLoop(target) as loop:
            inboxes = await loop.start(greeter)
            await loop.run_until(lambda: f"greeting from {sender}" in inboxes[receiver])
            await loop.close()
            # gRPC's own tasks receive the status of a canceled stream from another thread.
            grpc_tasks = [task for task in asyncio.all_tasks() if "_Stream" in repr(task) or "_AioCall" in repr(task)]
            await asyncio.wait_for(asyncio.gather(*grpc_tasks, return_exceptions=True), 10)
            assert asyncio.all_tasks() == {asyncio.current_task()}

    async def main(network: Network) -> None:
        await greet(await aio.Network.open(network.address, network.name), "n1", "n2")
        await greet(aio.Node(alice.address), "alice", "alice")

    with create_network(nodes=2) as network:
        asyncio.run(main(network))


@pytest.mark.parametrize("is_in_handler", [False, True])
def test_concurrent_starts_keep_their_applications(create_network: StartNetwork, is_in_handler: bool) -> None:
    async def main(address: str, name: str) -> None:
        async with await aio.Network.open(address, name) as network, aio.EventLoop(network) as loop:
            results: list[Any] = []

            async def start_both() -> None:
                starts = loop.start(lambda _: "server", "n1"), loop.start(lambda _: "client", "n2")
                results.extend(await asyncio.gather(*starts))

            if is_in_handler:
                loop.call_later(1, start_both)
                await loop.run_for(2)
            else:
                await start_both()
            assert results == [{"n1": "server"}, {"n2": "client"}]

    with create_network(nodes=2) as network:
        asyncio.run(main(network.address, network.name))
