"""Passes bad values to the public functions of both clients, and checks that the error names the value's argument."""

import asyncio
import errno
import inspect
import io
import math
from collections.abc import Callable, Iterator
from datetime import timedelta
from pathlib import Path
from typing import Any

import pytest

import peerster
from peerster import ExternalProgram, PeersterError, ProgramLimits, RumorQuery, aio, faults
from peerster.testing import StartNetwork

SURROGATE = "a\ud800"
BAD_DURATIONS: list[Any] = [-1, -math.inf, math.nan, timedelta(seconds=-1), "1", True]
HUGE_DURATIONS: list[Any] = [math.inf, 1e300, 10**400, timedelta.max]
BAD_STRINGS: list[Any] = [SURROGATE, 5, b"\xff"]
BAD_INTEGERS: list[Any] = [-1, 1.5, math.nan, 2**70, "1"]
BAD_FRACTIONS: list[Any] = [-1, 2, math.nan, math.inf, "1"]
BAD_PATHS: list[Any] = ["missing", "binary/below"]

CASES: list[tuple[str, str, list[Any]]] = [
    # The call, the text that its error must contain, and the values of `x`.
    ("node.send(x)", "text", ["", SURROGATE, 5, None, ["a"], "a" * 8_193]),
    ("node.send('a', topic=x)", "topic", BAD_STRINGS),
    ("node.send('a', request_id=x)", "request_id", BAD_STRINGS),
    ("node.send('a', destination=x)", "node", BAD_STRINGS),
    ("node.send('a', min_replicas=x)", "min_replicas", BAD_INTEGERS),
    ("node.send('a', timeout=x)", "timeout", [*BAD_DURATIONS, None]),
    ("node.send_batch(['a', x])", "texts[1]", [SURROGATE, 5, None]),
    ("node.send_batch(x)", "texts", ["a", 5, None]),
    ("node.send_batch(fail_after('a'))", "the iterator failed", [None]),
    ("node.send_batch(['a'], topic=x)", "topic", BAD_STRINGS),
    ("node.send_batch(['a'], timeout=x)", "timeout", BAD_DURATIONS),
    ("node.messages(topic=x)", "topic", BAD_STRINGS),
    ("node.watch(timeout=x)", "timeout", BAD_DURATIONS),
    ("node.watch(resume_token=x)", "resume_token", [*BAD_STRINGS, "", "nonsense"]),
    ("node.watch(origin=x)", "node", BAD_STRINGS),
    ("node.watch(kind=x)", "kind", BAD_STRINGS),
    ("node.watch_members(timeout=x)", "timeout", BAD_DURATIONS),
    ("node.events(timeout=x)", "timeout", BAD_DURATIONS),
    ("node.await_message(x)", "message", ["a", None]),
    ("node.await_rumors({'n1': 1}, x)", "timeout", BAD_DURATIONS),
    ("node.await_rumors({'n1': x})", "last_id", BAD_INTEGERS),
    ("node.await_rumors({x: 1})", "origin", BAD_STRINGS),
    ("node.add_peer(x)", "peer", BAD_STRINGS),
    ("node.remove_peer(x)", "peer", BAD_STRINGS),
    ("node.join('virtual:1', timeout=x)", "timeout", BAD_DURATIONS),
    ("node.members(tags={'a': x})", "tags", BAD_STRINGS),
    ("node.update_tags({'a': 'b', 'c': x})", "tags", BAD_STRINGS),
    ("node.give_up(x)", "node", [SURROGATE, 5]),
    ("node.force_leave(x)", "name", BAD_STRINGS),
    ("node.share(x)", "{x}", [*BAD_PATHS, "directory"]),
    ("node.share(x, 'name')", "content", [5, None, io.BytesIO(b"a")]),
    ("node.share(b'a', x)", "name", ["", *BAD_STRINGS]),
    ("node.share_path(x)", "path", [SURROGATE]),
    ("node.read_file(x)", "metahash", BAD_STRINGS),
    ("node.search(x)", "keywords", BAD_STRINGS),
    ("node.search('a', budget=x)", "budget", BAD_INTEGERS),
    ("node.download(x, 'name')", "metahash", BAD_STRINGS),
    ("node.cancel_download(x)", "metahash", BAD_STRINGS),
    ("node.delete_file(x)", "metahash", BAD_STRINGS),
    ("network[x]", "node name", BAD_STRINGS),
    ("network.add_node(x)", "name", BAD_STRINGS),
    ("network.add_node(settings={'fanOut': x})", "fanOut", [-1, math.nan, math.inf, "1"]),
    ("network.kill('n2', x)", "node", [SURROGATE, 5]),
    ("network.kill(fail_after('n2'))", "the iterator failed", [None]),
    ("network.advance(x)", "duration", BAD_DURATIONS + HUGE_DURATIONS),
    ("network.await_converged(x)", "timeout", BAD_DURATIONS),
    ("network.run_until(timeout=x)", "timeout", BAD_DURATIONS),
    ("network.run_until(count=x)", "count", [0, *BAD_INTEGERS]),
    ("network.watch(timeout=x)", "timeout", BAD_DURATIONS),
    ("network.events(timeout=x)", "timeout", BAD_DURATIONS),
    ("network.set_speed(x)", "speed", [-1, math.nan, math.inf, "1"]),
    ("network.inject_random_faults(x)", "duration", [0, *BAD_DURATIONS, *HUGE_DURATIONS]),
    ("network.heal(x)", "ids", BAD_STRINGS),
    ("network.output('n1', x)", "limit", BAD_INTEGERS),
    ("network.explain(RumorQuery('n1', x, 'n2'))", "invalid id", BAD_INTEGERS),
    ("network.result(x)", "failures", BAD_STRINGS),
    ("network.add_faults(faults.loss(0.1), x)", "faults", ["loss", None]),
    ("network.add_faults(faults.loss(0.1), faults.loss(x))", "loss", BAD_FRACTIONS),
    ("network.add_faults(faults.duplication(x))", "duplication", BAD_FRACTIONS),
    ("network.add_faults(faults.corruption(x))", "corruption", BAD_FRACTIONS),
    ("network.add_faults(faults.burst_loss(x, 0.5))", "good", BAD_FRACTIONS),
    ("network.add_faults(faults.bandwidth(x))", "bytes", [0, *BAD_INTEGERS]),
    ("network.add_faults(faults.mtu(x))", "mtu", [0, *BAD_INTEGERS]),
    ("faults.delay(0, jitter=x)", "jitter", BAD_DURATIONS + HUGE_DURATIONS),
    ("faults.delay(0, x)", "delay", BAD_DURATIONS + HUGE_DURATIONS),
    ("faults.slow('n1', x)", "delay", BAD_DURATIONS + HUGE_DURATIONS),
    ("faults.with_duration(x, faults.loss(0.1))", "duration", BAD_DURATIONS + HUGE_DURATIONS),
    ("client.EventLoop(network, clock_skew=x)", "clock_skew", BAD_DURATIONS + HUGE_DURATIONS),
    ("loop.run_for(x)", "duration", BAD_DURATIONS + HUGE_DURATIONS),
    ("loop.run_until(bool, x)", "timeout", BAD_DURATIONS),
    ("loop.call_later(x, print)", "delay", BAD_DURATIONS + HUGE_DURATIONS),
    ("loop.call_every(x, print)", "interval", [0, *BAD_DURATIONS, *HUGE_DURATIONS]),
    ("client.Node(x)", "address", BAD_STRINGS),
    ("client.Node(network.address, node=x)", "node", BAD_STRINGS),
    ("client.Node(network.address, tls=x)", "{x}", [*BAD_PATHS, "binary"]),
    ("client.Node(network.address, token=x)", "token", [*BAD_STRINGS, "é", "secret\n"]),
    ("client.Node.start(x)", "name", [SURROGATE, "a\udc80", "a\0"]),
    ("client.Node.start(tags={x: 'a'})", "tag", [SURROGATE, "a=b"]),
    ("client.Node.start(flags=[x])", "flag", [*BAD_STRINGS, "a\0"]),
    ("client.Node.start(peers=[x])", "peer", BAD_STRINGS),
    ("client.Node.start(program_path=x)", "{x}", [*BAD_PATHS, "binary", "directory"]),
    ("client.Network.start(directory=x)", "{x}", [*BAD_PATHS, "binary"]),
    ("client.Network.start(file=x)", "{x}", [*BAD_PATHS, "binary", "directory"]),
    ("client.Network.open(x)", "address", BAD_STRINGS),
    ("client.Network.open(network.address, x)", "name", BAD_STRINGS),
    ("client.Network.open(network.address, seed=x)", "seed", BAD_INTEGERS),
    ("client.Network.open(network.address, nodes=x)", "nodes", BAD_INTEGERS),
    ("client.Network.open(network.address, loss=x)", "loss", BAD_FRACTIONS),
    ("client.Network.open(network.address, delay=x)", "delay", BAD_DURATIONS + HUGE_DURATIONS),
    ("client.Network.start(external=ExternalProgram(limits=ProgramLimits(start=x)))", "start", BAD_DURATIONS),
]


def fail_after(item: str) -> Iterator[str]:
    yield item
    raise ValueError("the iterator failed")


async def settle(result: Any) -> Any:
    return await result if inspect.isawaitable(result) else result


@pytest.fixture(params=[peerster, aio], ids=["sync", "asyncio"])
def run(request: pytest.FixtureRequest, create_network: StartNetwork) -> Callable[[Any], None]:
    """A function that runs a coroutine function with a client's package and a network of that client."""
    with create_network(None, nodes=2, join="n1") as created:
        created.await_converged()

    async def main(test: Any) -> None:
        network = await settle(request.param.Network.open(created.address, created.name))
        try:
            await test(request.param, network)
        finally:
            await settle(network.close())

    return lambda test: asyncio.run(main(test))


@pytest.mark.slow
def test_a_bad_value_is_named_and_has_no_effect(run: Any, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    Path("directory").mkdir()
    Path("binary").write_bytes(b"\xff")

    async def test(client: Any, network: Any) -> None:
        node, loop = network["n1"], client.EventLoop(network)
        names = {"client": client, "network": network, "node": node, "loop": loop, "faults": faults}
        names |= {each.__name__: each for each in (fail_after, RumorQuery, ExternalProgram, ProgramLimits)}
        before = await settle(network.info())
        problems = []
        for code, expected, values in CASES:
            for x in values:
                try:
                    outcome = f"returned {await settle(eval(code, names | {'x': x}))!r}"
                except (TypeError, ValueError, OSError, PeersterError) as error:
                    outcome = "" if expected.format(x=x) in str(error) else f"raised {error!r}"
                if outcome:
                    problems.append(ascii(f"{code} with {x!r:.20} {outcome}"))
        await settle(loop.close())
        assert not problems, "\n".join(problems)
        assert await settle(network.info()) == before
        assert await settle(node.messages()) == await settle(node.files()) == []

    run(test)


@pytest.mark.parametrize("timeout", HUGE_DURATIONS, ids=["infinity", "float", "integer", "timedelta"])
def test_a_huge_timeout_does_not_expire(run: Any, timeout: Any) -> None:
    async def test(client: Any, network: Any) -> None:
        n1, n2 = network
        watch, events = await settle(n2.watch(timeout=timeout)), await settle(n2.events(timeout=timeout))
        await settle(n1.send("a", timeout=timeout))
        assert (await (anext(watch) if client is aio else settle(next(watch)))).text == "a"
        await (anext(events) if client is aio else settle(next(events)))
        await settle(n2.await_message(await settle(n1.send("b", min_replicas=2, timeout=timeout)), timeout))
        await settle(network.await_converged(timeout))

    run(test)


class FailingFile(io.BytesIO):
    """A file whose second read fails."""

    name = "notes.txt"

    def read(self, size: int | None = -1) -> bytes:
        if self.tell():
            raise OSError(errno.EIO, "Input/output error")
        return super().read(size)


def test_a_file_that_fails_midway_is_not_shared(run: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    async def test(client: Any, network: Any) -> None:
        with monkeypatch.context() as patch, pytest.raises(OSError, match="Input/output error: 'notes.txt'"):
            patch.setattr(Path, "open", lambda *_: FailingFile(bytes(200_000)))
            await settle(network["n1"].share("notes.txt"))
        await settle(network["n1"].share(bytearray(b"a"), "complete"))
        assert [file.name for file in await settle(network["n1"].files())] == ["complete"]

    run(test)


def test_an_unusable_certificate_directory_keeps_its_cause(tmp_path: Path) -> None:
    with pytest.raises(PeersterError, match="INVALID_CREDENTIALS") as raised:
        peerster.Node("127.0.0.1:1", tls=tmp_path)
    assert isinstance(raised.value.__cause__, FileNotFoundError)
