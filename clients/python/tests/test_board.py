"""Tests the guarantee behind examples/board: a watch on a cluster node with a data directory can always be resumed."""

import itertools
from pathlib import Path

import pytest

from peerster import Node


@pytest.mark.slow
def test_watch_yields_every_delivery_once_across_node_and_reader_restarts(tmp_path: Path) -> None:
    with (
        Node.start("n1", cluster="board", data=tmp_path / "n1") as n1,
        Node.start("n2", cluster="board", join=n1, data=tmp_path / "n2") as n2,
        n2.watch(from_beginning=True, timeout=30) as inbox,
    ):
        n1.send("a")
        first = next(inbox)
        n2.kill()
        n1.send("b")
        n1.restart()  # Only the data directory of n1 has "b" now.
        n2.restart()
        n1.send("c")
        assert [message.text for message in (first, *itertools.islice(inbox, 2))] == ["a", "b", "c"]
        with n2.watch(resume_token=first.resume_token, timeout=30) as rest:  # A restarted reader uses its token.
            assert [message.text for message in itertools.islice(rest, 2)] == ["b", "c"]
