"""Tests that a watch on a persistent network resumes after both the server and the client are killed."""

from __future__ import annotations

import itertools
import socket
from collections.abc import Iterator
from pathlib import Path

import pytest

from peerster import Network
from peerster._program import Process, find_program


class Server:
    """Runs ``peerster network serve --data DIR`` on a fixed port."""

    def __init__(self, directory: Path) -> None:
        with socket.create_server(("127.0.0.1", 0)) as free:
            port = free.getsockname()[1]
        self._command = [*find_program(), "network", "serve", "--ready", "--port", str(port), "--data", str(directory)]
        self.address = f"127.0.0.1:{port}"
        self.start()

    def start(self) -> None:
        self.process = Process(self._command)
        self.process.wait_until_ready()

    def restart(self) -> None:
        """Kills the server and starts it again."""
        self.process.kill()
        self.start()


@pytest.fixture
def server(tmp_path: Path) -> Iterator[Server]:
    server = Server(tmp_path / "networks")
    yield server
    server.process.stop()


def test_watch_yields_every_delivery_once_across_server_and_reader_restarts(server: Server) -> None:
    def open_board() -> Network:
        return Network.open(server.address, "board", topology="ring", nodes=4, engine="local", storage=True)

    with open_board() as board, board.watch(from_beginning=True) as inbox:
        assert not board.existed
        board["n1"].send("a")
        got = list(itertools.islice(inbox, 4))
        board.kill("n3")
        server.restart()
        with open_board() as again:
            assert again.existed
            again["n2"].send("b")
            again.restart("n3")
            again.restart("n3")  # Restart is idempotent, so it can be retried.
            again["n3"].send("c")
            got += itertools.islice(inbox, 8)
            with again.watch(resume_token=got[5].resume_token) as rest:  # A restarted reader resumes from its token.
                others = list(itertools.islice(rest, 6))
            again.delete()
    wanted = sorted((text, f"n{node}") for text in "abc" for node in range(1, 5))
    assert sorted((message.text, message.node) for message in got) == wanted
    assert sorted((message.text, message.node) for message in [*got[:6], *others]) == wanted
