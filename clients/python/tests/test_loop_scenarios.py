"""Runs the scheduling scenarios that all clients share. docs/design/event-loop.md describes their format."""

import asyncio
import inspect
import json
import threading
from collections.abc import Generator, Mapping
from contextlib import nullcontext, suppress
from functools import partial
from pathlib import Path
from typing import Any

import pytest

from peerster import EventLoop, PeersterError, aio, faults
from peerster._requests import duration
from peerster.aio._socket import LocalSocket as AsyncSocket
from peerster.sync._socket import LocalSocket as SyncSocket
from peerster.testing import StartNetwork
from peerster.v1alpha.network_pb2 import AdvanceRequest

SCENARIOS = json.loads((Path(__file__).parents[3] / "test/fixtures/event-loop-scenarios.json").read_text())

Calls = Generator[Any, Any, None]
"""Yields the return value of each client call and receives its result, so that one interpreter serves both clients."""


def run_directly(calls: Calls) -> None:
    result = None
    with suppress(StopIteration):
        while True:
            result = calls.send(result)


async def run_with_asyncio(calls: Calls) -> None:
    with suppress(StopIteration):
        pending = next(calls)
        while True:
            try:
                result = await pending if inspect.isawaitable(pending) else pending
            except PeersterError as error:
                pending = calls.throw(error)
            else:
                pending = calls.send(result)


class Interpreter:
    def __init__(self, network: Any, loop: Any, start_time: float, trace: list[str]) -> None:
        self.network, self.loop, self.start_time, self.trace = network, loop, start_time, trace
        self.is_async = isinstance(loop, aio.EventLoop)
        self.timers: dict[str, Any] = {}
        self.instances: Mapping[str, object] = {}
        self.watch: Any = None

    def run(self, steps: list[Any], app: Any = None, message: Any = None) -> Any:
        return (run_with_asyncio if self.is_async else run_directly)(self.perform(steps, app, message))

    def perform(self, steps: list[Any], app: Any, message: Any) -> Calls:
        for step in steps:
            command, *body = [step] if isinstance(step, str) else step
            if command == "again":
                command, body = "later 0", steps
            words = command.replace("$text", message.text if message else "").split()
            yield from self.schedule(words, body, app)
            yield from self.act(words, app)

    def schedule(self, words: list[str], body: list[Any], app: Any) -> Calls:
        handler, owner = partial(self.run, body, app), app or self.loop
        match words:
            case ["start", nodes]:
                self.instances = yield self.loop.start(partial(self.run, body), nodes)
            case ["onMessage", *topic]:
                app.on_message(handler, topic="".join(topic) or None)
            case ["onCaughtUp"]:
                app.on_caught_up(handler)
            case ["later" | "every" as kind, ms, *name]:
                self.timers["".join(name)] = getattr(owner, f"call_{kind}")(int(ms) / 1000, handler)
            case ["cancel", timer]:
                self.timers[timer].cancel()
            case ["repeat", count]:
                yield from self.perform(body * int(count), app, None)
            case ["inBackground"] if self.is_async:
                asyncio.get_running_loop().call_later(0.05, run_directly, self.perform(body, app, None))
            case ["inBackground"]:
                threading.Timer(0.05, handler).start()
            case ["runFor", ms]:
                yield self.loop.run_for(int(ms) / 1000)
            case ["runUntil", count, *unlimited]:
                yield self.loop.run_until(lambda: len(self.trace) >= int(count), None if unlimited else 60)
            case ["runUntilTime", ms]:
                clock = (yield self.loop.start(lambda app: app, "n1"))["n1"]
                yield self.loop.run_until(lambda: clock.time() - self.start_time >= int(ms) / 1000)

    def act(self, words: list[str], app: Any) -> Calls:
        name = app.name if app else "loop"
        match words:
            case ["log", label]:
                self.trace.append(f"{name} {label}")
            case ["time", label]:
                now = yield (app or self.loop).time()
                self.trace.append(f"{name} {label} {round((now - self.start_time) * 1000)}")
            case ["instances"]:
                self.trace.append(f"{name} instances={','.join(sorted(self.instances))}")
            case ["send", text]:
                yield app.node.send(text)
            case ["bestEffort", node, text]:
                yield app.node.send(text, destination=node, best_effort=True)
            case ["sendFrom", node, text, *topic]:
                yield self.network[node].send(text, topic="".join(topic))
            case ["readFrom", node]:
                yield self.network[node].messages()
            case ["watch", node]:
                self.watch = yield (self.network if node == "*" else self.network[node]).watch()
            case ["watchMembers", node]:
                self.watch = yield self.network[node].watch_members()
            case ["readWatch"]:
                item = yield anext(self.watch, None) if self.is_async else next(self.watch, None)
                self.trace.append(f"{name} {'closed' if item is None else 'item'}")
            case ["closeWatch"]:
                self.watch.close()
            case ["replicate", text, ms]:
                try:
                    yield app.node.send(text, min_replicas=2, timeout=int(ms) / 1000)
                except PeersterError as error:
                    self.trace.append(f"{name} {error.reason}")
            case ["kill" | "restart" | "pause" | "resume" | "partition" | "heal" as method, *nodes]:
                yield getattr(self.network, method)(*nodes)
            case ["addNode", node]:
                yield self.network.add_node(node, neighbors=["n1"])
            case ["move", node, x, y, speed]:
                try:
                    seconds = yield self.network.move(node, float(x), float(y), speed=float(speed))
                    self.trace.append(f"{name} travel={seconds * 1000:g}")
                except PeersterError as error:
                    self.trace.append(f"{name} {error.reason}")
            case ["delayBetween", a, b, ms]:
                yield self.network.add_faults(faults.delay(int(ms) / 1000, between=(a, b)))
            case ["setSpeed", speed]:
                yield self.network.set_speed(float(speed))
            case ["advance", ms]:
                yield self.network.advance(int(ms) / 1000)
            case ["advanceByRpc", ms]:
                request = AdvanceRequest(network=self.network.name, duration=duration(int(ms) / 1000))
                yield self.network._call(self.network.rpc.Advance, request)
            case ["fail"]:
                raise RuntimeError("deliberate failure")


@pytest.fixture(params=["socket", pytest.param("stream", marks=pytest.mark.slow)])
def transport(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> None:
    """For the stream, the server's socket does not exist, as if the server ran on another machine."""
    if request.param == "stream":
        for kind in (SyncSocket, AsyncSocket):
            monkeypatch.setattr(kind, "connect", lambda self, address, real=kind.connect: real(self, f"{address}-x"))


@pytest.mark.usefixtures("transport")
@pytest.mark.parametrize("client", ["sync", "asyncio"])
@pytest.mark.parametrize("scenario", SCENARIOS, ids=[scenario["name"] for scenario in SCENARIOS])
def test_scenario(create_network: StartNetwork, scenario: dict[str, Any], client: str) -> None:
    options, trace = dict(scenario["network"]), list[str]()
    if options.pop("cluster", False):
        options["join"] = "n1"
    options["radio_range"] = options.pop("radioRange", None)

    async def run_async(address: str, name: str) -> None:
        async with await aio.Network.open(address, name) as network, aio.EventLoop(network) as loop:
            await Interpreter(network, loop, await loop.time(), trace).run(scenario["steps"])

    expectation = pytest.raises(PeersterError, match=scenario["error"]) if "error" in scenario else nullcontext()
    with create_network(None, seed=1, delay=0, **options) as network, expectation:
        if "join" in options:
            network.await_converged()
        if client == "asyncio":
            asyncio.run(run_async(network.address, network.name))
        else:
            with EventLoop(network) as loop:
                Interpreter(network, loop, loop.time(), trace).run(scenario["steps"])
    assert trace == scenario.get("trace", [])
