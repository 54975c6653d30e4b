"""Errors name a started process that has exited. See "Processes that exit" in clients/README.md."""

import asyncio
import os
import signal
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Literal

import grpc
import pytest

from peerster import EventLoop, Network, Node, PeersterError, aio


def failure_of(action: Callable[[], object]) -> PeersterError:
    with pytest.raises(PeersterError) as caught:
        action()
    return caught.value


@pytest.mark.filterwarnings("ignore:node .* stopped with 1 message")
def test_calls_and_reads_report_a_node_that_dies_and_watches_resume_after_a_restart() -> None:
    with ThreadPoolExecutor() as pool, Node.start("alice") as node:
        assert node.process is not None
        watch = node.watch(timeout=20)
        node.send("last words")
        next(watch)
        search = node.search("missing")
        pending = [pool.submit(failure_of, action) for action in (lambda: next(watch), lambda: list(search))]
        node.process.kill()
        errors = [each.result() for each in pending]
        errors += [failure_of(lambda: node.send("hello")), failure_of(lambda: node.share(b"content", "notes.txt"))]
        message = f'the process of node "alice" has exited with signal SIGKILL; last output: {node.process.output[-1]}'
        assert {(each.code, each.reason, each.message) for each in errors} == {
            (grpc.StatusCode.UNAVAILABLE, "", message)
        }
        node.restart()
        node.send("back")
        next(watch)


def test_read_waits_for_a_restart_after_a_kill_and_its_timeout_reports_the_exit() -> None:
    with Node.start() as node:
        watch = node.watch(timeout=0.2)
        node.kill()
        assert "has exited with signal SIGKILL" in failure_of(node.info).message
        error = failure_of(lambda: next(watch))
        assert (error.reason, "SIGKILL" in error.message) == ("TIMED_OUT", True)


def test_calls_and_reads_report_the_exit_of_a_network_server() -> None:
    with Network.start() as network, EventLoop(network) as loop:
        assert network.process is not None
        watch, events = network.watch(timeout=20), network.events()
        loop.run_for(1)
        network.process.kill()
        for action in (lambda: next(watch), lambda: list(events), network["n1"].info, lambda: loop.run_for(1)):
            assert "the network server has exited with signal SIGKILL" in failure_of(action).message


def test_asyncio_wait_and_read_report_the_status_of_a_node_that_exits_by_itself() -> None:
    async def run() -> None:
        async with await aio.Node.start(cluster="default") as node:
            assert node.process is not None
            members = await node.watch_members(timeout=20)
            wait = asyncio.ensure_future(node.await_rumors({"bob": 1}))
            await node.info()
            os.kill(node.process.pid, signal.SIGTERM)
            with pytest.raises(PeersterError, match="has exited with status 0"):
                await wait
            with pytest.raises(PeersterError, match=r"^UNAVAILABLE: .* has exited with status 0"):
                async for _ in members:
                    pass

    asyncio.run(run())


@pytest.mark.parametrize("engine", ["emulated", "local"])
def test_timeout_of_a_read_names_a_killed_node_of_a_network(engine: Literal["emulated", "local"]) -> None:
    with Network.start(nodes=2, engine=engine, membership=True) as network:
        messages, members = network["n2"].watch(timeout=0.3), network["n2"].watch_members(timeout=0.3)
        network.kill("n2")
        for watch in (messages, members):
            with pytest.raises(PeersterError, match=r"^TIMED_OUT: .*: n2 (is down|has stopped)"):
                while True:
                    next(watch)
