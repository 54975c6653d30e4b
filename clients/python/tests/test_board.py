"""A network that outlives its server, and a program that follows all its nodes across the kills of both."""

from __future__ import annotations

import itertools
import socket
from collections.abc import Iterator
from pathlib import Path

import pytest

from peerster import Network
from peerster._program import Process, program


class Server:
    """``peerster network serve --data DIR`` on a port of its own."""

    def __init__(self, directory: Path) -> None:
        with socket.create_server(("127.0.0.1", 0)) as free:
            port = free.getsockname()[1]
        self._command = [*program(), "network", "serve", "--ready", "--port", str(port), "--data", str(directory)]
        self.address = f"127.0.0.1:{port}"
        self.start()

    def start(self) -> None:
        self.process = Process(self._command)
        self.process.ready()

    def restart(self) -> None:
        """As after a crash."""
        self.process.kill()
        self.start()


@pytest.fixture
def server(tmp_path: Path) -> Iterator[Server]:
    server = Server(tmp_path / "networks")
    yield server
    server.process.stop()


def test_every_delivery_comes_once_though_server_and_reader_are_killed(server: Server) -> None:
    def open_board() -> Network:
        return Network.open(server.address, "board", topology="ring", nodes=4, engine="local", storage=True)

    with open_board() as board, board.watch("beginning") as inbox:
        assert not board.existed
        board["n1"].send("a")
        got = list(itertools.islice(inbox, 4))
        board.crash("n3")
        server.restart()
        with open_board() as again:
            assert again.existed
            again["n2"].send("b")
            again.restart("n3")
            again.restart("n3")  # whoever got no answer may repeat it
            again["n3"].send("c")
            got += itertools.islice(inbox, 8)
            with again.watch(got[5].resume_token) as rest:  # a reader that was killed and has saved how far it was
                others = list(itertools.islice(rest, 6))
            again.delete()
    wanted = sorted((text, f"n{node}") for text in "abc" for node in range(1, 5))
    assert sorted((message.text, message.node) for message in got) == wanted
    assert sorted((message.text, message.node) for message in [*got[:6], *others]) == wanted
