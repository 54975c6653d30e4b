"""Tests that the lifecycle calls of a started node take turns, and that the node is independent of its surroundings."""

import asyncio
import socket
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from peerster import Node, PeersterError, aio

pytestmark = pytest.mark.slow


def test_concurrent_asyncio_calls_run_in_order() -> None:
    async def run() -> list[str]:
        node = await aio.Node.start("alice")
        calls = [node.restart, node.kill, node.kill, node.restart, node.close, node.restart, node.kill, node.close]
        results = await asyncio.gather(*(call() for call in calls), return_exceptions=True)
        assert node.process is not None and not node.process.is_running
        return [result.reason if isinstance(result, PeersterError) else repr(result) for result in results]

    expected = "None None INVALID_STATE None None CLIENT_CLOSED CLIENT_CLOSED None"
    assert asyncio.run(run()) == expected.split()


def test_no_process_remains_when_any_concurrent_close_returns() -> None:
    node = Node.start("alice")

    def close() -> bool:
        node.close()
        return node.process is not None and node.process.is_running

    with ThreadPoolExecutor(4) as pool:
        restarts = [pool.submit(node.restart) for _ in range(2)]
        closes = [pool.submit(close) for _ in range(2)]
    assert [each.result() for each in closes] + [close()] == [False] * 3
    assert {getattr(error, "reason", error) for each in restarts if (error := each.exception())} <= {"CLIENT_CLOSED"}


def test_restart_starts_the_same_node(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    flags = ["--gossip-addr", "127.0.0.1:00", "--advertise=127.0.0.1:9", "--gui-port=0", "--metrics=0"]
    with Node.start(data="data", flags=flags) as node:
        assert node.process is not None
        node.send("kept")
        before = dict(node.process.ready_message)
        flags.append("--no-such-flag")
        monkeypatch.chdir(tmp_path.parent)
        for variable in "PATH", "PEERSTER_PROGRAM", "NODE_OPTIONS":
            monkeypatch.setenv(variable, "--missing")
        node.restart()
        changed = {key for key, value in node.process.ready_message.items() if before[key] != value}
        assert changed <= {"pid", "incarnation"}
        command = list(node.process.command)
        node.restart()
        assert node.process.command == command
        assert [message.text for message in node.messages()] == ["kept"]


def test_restart_recreates_its_directory_after_a_failure(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (directory := tmp_path / "work").mkdir()
    with monkeypatch.context() as patch:
        patch.chdir(directory)
        node = Node.start("alice")
    with node:
        directory.rmdir()
        directory.touch()
        with pytest.raises(PeersterError, match="NOT_STARTED.*work") as raised:
            node.restart()
        assert isinstance(raised.value.__cause__, FileExistsError)
        directory.unlink()
        node.restart()
        assert node.info().name == "alice"


def test_a_failed_restart_quotes_only_its_own_output() -> None:
    with Node.start("alice") as node, socket.socket(type=socket.SOCK_DGRAM) as intruder:
        host, _, port = node.gossip_address.partition(":")
        node.kill()
        intruder.bind((host, int(port)))
        with pytest.raises(PeersterError, match="output:\npeerster node: cannot listen"):
            node.restart()


def test_a_node_ignores_the_options_in_the_environment(alice: Node, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PEERSTER_PEERS", alice.gossip_address)
    with Node.start("bob") as bob:
        assert bob.peers() == []


def test_a_node_is_down_when_shutdown_returns() -> None:
    with Node.start("alice") as node, node.watch():
        node.shutdown()
        with pytest.raises(PeersterError, match="INVALID_STATE"):
            node.kill()
