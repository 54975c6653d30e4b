"""Tests that tools that fake time do not affect the client's timeouts."""

import asyncio
import socket
from functools import partial
from typing import Any

import pytest
from freezegun import freeze_time
from time_machine import travel

from peerster import EventLoop, Node, PeersterError, aio
from peerster._program import Process
from peerster.testing import StartAioNetwork, StartNetwork
from peerster.v1.node_pb2 import GetNodeRequest

pytestmark = pytest.mark.slow


@pytest.fixture(params=["2001-01-01", "2101-01-01"])
def date(request: pytest.FixtureRequest) -> str:
    return str(request.param)


@pytest.fixture(
    params=[partial(freeze_time, real_asyncio=True), partial(travel, tick=False)], ids=["freezegun", "time-machine"]
)
def fake_clock(request: pytest.FixtureRequest, date: str) -> Any:
    """A context manager. Entering it in a fixture would corrupt the durations that pytest reports."""
    return request.param(date)


def test_calls_succeed_and_waits_expire(peerster_network: StartNetwork, fake_clock: Any) -> None:
    with fake_clock:
        network = peerster_network("line", nodes=2, engine="local")
        network["n2"].await_message(network["n1"].send("hello"))
        with pytest.raises(PeersterError, match="UNKNOWN_NODE"):
            network.kill("n3")
        with network["n2"].watch(timeout=0.05) as watch, pytest.raises(PeersterError, match="TIMED_OUT"):
            next(watch)
        with EventLoop(network) as loop:
            loop.run_for(0.05)


def test_calls_to_a_silent_server_time_out(fake_clock: Any) -> None:
    async def call_with_asyncio(address: str) -> None:
        async with aio.Node(address) as node:
            await node._call(node.rpc.GetNode, GetNodeRequest(), 0.05)

    with (
        fake_clock,
        socket.create_server(("127.0.0.1", 0)) as silent,
        Node(f"127.0.0.1:{silent.getsockname()[1]}") as node,
    ):
        with pytest.raises(PeersterError, match="GetNode timed out"):
            node._call(node.rpc.GetNode, GetNodeRequest(), 0.05)
        with pytest.raises(PeersterError, match="GetNode timed out"):
            asyncio.run(call_with_asyncio(node.address))


def test_process_that_does_not_exit_is_killed_under_a_frozen_clock() -> None:
    process = Process(["sleep", "10"])
    with freeze_time():
        process.stop(0.05)
    assert "returncode=-9" in repr(process)


def test_asyncio_client_requires_a_running_event_loop_clock(peerster_aio_network: StartAioNetwork) -> None:
    with freeze_time("2001-01-01", real_asyncio=True):
        assert len(asyncio.run(peerster_aio_network())) == 5
    with freeze_time("2001-01-01"), pytest.raises(RuntimeError, match="real_asyncio=True"):
        asyncio.run(peerster_aio_network())


def test_client_can_be_imported_under_a_frozen_clock(pytester: pytest.Pytester) -> None:
    script = pytester.makepyfile("""
        from freezegun import freeze_time

        with freeze_time("2001-01-01"):
            import peerster

            network = peerster.Network.start()
            assert network.info().create_time.year > 2001
        assert network["n1"].info().name == "n1"
        network.close()
    """)
    assert pytester.runpython(script).ret == 0
