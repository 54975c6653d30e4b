"""Tests the clocks and the randomness that the standard library shows inside ``asyncio_application``."""

import asyncio
import importlib
import logging
import os
import queue
import random
import secrets
import socket
import sys
import time
import uuid
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from random import getrandbits
from time import time as imported_time
from typing import Any

import pytest
from freezegun import freeze_time
from time_machine import travel

from peerster import Application, EventLoop, Network, PeersterError, asyncio_application
from peerster.testing import StartNetwork

from .test_asyncio_application import run

YEAR_2020 = 1_577_836_800
"""Later than network time, which starts in 2000, and earlier than real time."""


@pytest.fixture
def network(create_network: StartNetwork) -> Iterator[Network]:
    with create_network(None, nodes=2, join="n1") as network:
        yield network


@dataclass
class Stamp:
    created: float = field(default_factory=time.time)
    clock = time.time

    def read(self, first: Callable[[], float] = time.time, *, second: Callable[[], float] = time.time) -> list[float]:
        return [self.created, Stamp.clock(), first(), second()]


def list_functions() -> list[object]:
    functions = [time.time, time.monotonic, os.urandom, random.random, imported_time, Stamp.clock]
    return [*functions, Stamp.read.__defaults__, random.Random.seed, vars(socket.socket).get("bind")]


def test_all_clocks_show_network_time(network: Network) -> None:
    saved_time = time.time

    def local_time() -> float:
        return saved_time()

    async def main(app: Application) -> None:
        start = app.time()
        await asyncio.sleep(10)
        time.sleep(20)
        assert app.time() - start == pytest.approx(30, abs=0.001)
        wall = [time.time(), time.time_ns() / 1e9, imported_time(), local_time(), *Stamp().read()]
        assert wall == pytest.approx([app.time()] * 8, abs=1e-6)
        steady = {time.monotonic(), time.perf_counter(), time.monotonic_ns() / 1e9, time.perf_counter_ns() / 1e9}
        assert steady == {asyncio.get_running_loop().time()}
        assert time.gmtime() == time.gmtime(app.time()) and time.strftime("%Y") in ("1999", "2000")
        handled = asyncio.Queue[float]()
        app.call_later(0, lambda: handled.put_nowait(time.time()))
        assert await handled.get() == pytest.approx(app.time(), abs=1e-6)

    with EventLoop(network, clock_skew=5) as loop:
        tasks = loop.start(asyncio_application(main))
        loop.run_until(lambda: all(task.done() for task in tasks.values()))


def test_randomness_follows_the_seed_the_node_and_the_start(create_network: StartNetwork) -> None:
    def draw(seed: int) -> list[tuple[object, ...]]:
        async def main(app: Application) -> None:
            plain = random.random(), random.gauss(0, 1), getrandbits(64), random.Random().random()
            random.seed(0)
            secure = random.SystemRandom().random(), secrets.token_hex(), os.urandom(8), uuid.uuid4()
            assert random.random() == random.Random(0).random()
            rows.append((*plain, *secure, uuid.uuid1(), uuid.uuid6(), uuid.uuid7()))

        rows: list[tuple[object, ...]] = []
        with create_network(None, nodes=2, join="n1", seed=seed) as network, EventLoop(network) as loop:
            loop.start(asyncio_application(main))
            network["n1"].restart()
            loop.run_for(1)
        return rows

    state, first = random.getstate(), draw(1)
    assert draw(1) == first
    assert [len(set(column)) for column in zip(*first, *draw(2), strict=True)] == [6] * 11
    assert random.getstate() == state


def test_the_test_other_threads_and_logging_stay_real(network: Network, caplog: pytest.LogCaptureFixture) -> None:
    async def main(app: Application) -> None:
        with ThreadPoolExecutor() as pool:
            times.append(pool.submit(lambda: time.time()).result())
        with pytest.raises(queue.Empty):
            queue.Queue[None]().get(timeout=0.001)
        logging.getLogger(__name__).warning("now")
        time.sleep(2)  # The test's timer runs in the meantime.

    times = list[float]()
    with EventLoop(network) as loop:
        loop.call_later(1, lambda: times.append(time.time()))
        loop.start(asyncio_application(main), "n1")
    times += [record.created for record in caplog.records]
    assert [each > YEAR_2020 for each in times] == [True] * 3


def test_the_originals_return_after_a_failure_while_another_loop_is_open(
    network: Network, create_network: StartNetwork
) -> None:
    async def main(app: Application) -> None:
        await asyncio.sleep(1)
        raise KeyError(time.gmtime().tm_year)

    originals = list_functions()
    with create_network(None, nodes=1) as other, EventLoop(network) as first, EventLoop(other) as second:
        for loop in first, second:
            loop.start(asyncio_application(main), "n1")
        for loop in first, second:
            with pytest.raises(PeersterError, match="KeyError: 2000"), loop:
                loop.run_for(2)
            assert list_functions() == originals


def test_a_timeout_of_the_test_in_a_background_task_ends_the_run(network: Network) -> None:
    async def hang() -> None:
        starts.append(time.time())
        pytest.fail("timeout")  # The signal handler of pytest-timeout makes this call.

    async def main(app: Application) -> None:
        await asyncio.sleep(1)
        await asyncio.wait([asyncio.create_task(hang()) for _ in range(2)])

    starts, originals = list[float](), list_functions()
    with pytest.raises(pytest.fail.Exception, match="timeout"), EventLoop(network) as loop:
        loop.start(asyncio_application(main))
        loop.run_for(2)
    assert len(starts) == 1
    assert list_functions() == originals


def test_a_module_that_the_application_imports_gets_the_originals_back(
    network: Network, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def main(app: Application) -> Any:
        module = importlib.import_module("imported_late")
        await asyncio.sleep(1)
        return module.time()

    (tmp_path / "imported_late.py").write_text("from time import time")
    monkeypatch.syspath_prepend(tmp_path)
    assert max(run(network, main)) < YEAR_2020
    assert sys.modules.pop("imported_late").time is time.time


@pytest.mark.slow
@pytest.mark.parametrize("fake", [freeze_time, partial(travel, tick=False)], ids=["freezegun", "time-machine"])
@pytest.mark.parametrize("starts_first", [False, True])
@pytest.mark.parametrize("ends_first", [False, True])
def test_a_fake_clock_applies_only_outside(network: Network, fake: Any, starts_first: bool, ends_first: bool) -> None:
    async def main(app: Application) -> None:
        while True:
            assert [time.time(), imported_time()] == pytest.approx([app.time()] * 2, abs=1e-6)
            await asyncio.sleep(1)

    originals, clock = list_functions(), fake("2020-01-01 00:00:00+00:00")
    with ExitStack() as stack:
        if starts_first:
            stack.enter_context(clock)
        with EventLoop(network) as loop:
            loop.start(asyncio_application(main))
            if not starts_first:
                stack.enter_context(clock)
            loop.run_for(3)
            assert time.time() == imported_time() == YEAR_2020
            if ends_first:
                stack.close()
            loop.run_for(3)
    assert list_functions() == originals


def test_a_mock_of_the_test_stays_in_effect(network: Network, monkeypatch: pytest.MonkeyPatch) -> None:
    async def main(app: Application) -> float:
        return random.uniform(0, 1)

    monkeypatch.setattr(random, "uniform", lambda low, high: 7)
    assert run(network, main) == [7, 7]


def test_a_busy_wait_for_the_clock_fails(network: Network, monkeypatch: pytest.MonkeyPatch) -> None:
    async def main(app: Application) -> None:
        deadline = time.monotonic() + 1
        while time.monotonic() < deadline:
            pass

    monkeypatch.setattr("peerster._environment._MAX_CLOCK_READS", 100)
    with pytest.raises(PeersterError, match="polls the clock"):
        run(network, main)


@pytest.mark.slow
def test_the_local_engine_keeps_the_real_clock_and_randomness(peerster_network: StartNetwork) -> None:
    async def main(app: Application) -> list[object]:
        await asyncio.to_thread(time.sleep, 0.001)
        await asyncio.sleep(0.001)
        return [start < time.monotonic() < start + 900, time.time() > YEAR_2020, random.getstate(), uuid.getnode()]

    network, start = peerster_network(nodes=1, engine="local"), time.monotonic()
    assert run(network, main) == [[True, True, random.getstate(), uuid.getnode()]]
