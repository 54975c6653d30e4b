"""Tests when ``close`` of a started node warns. The contract in test/clients covers the plain handover."""

import os
import signal
import sys
import warnings
from pathlib import Path
from typing import Any

import pytest

from peerster import Node
from peerster.testing import StartNode

pytestmark = [pytest.mark.slow, pytest.mark.filterwarnings("error::UserWarning")]


def test_a_node_that_never_had_a_peer_closes_silently() -> None:
    with Node.start("alice") as alice:
        alice.send("hello")


@pytest.mark.parametrize("options", [{}, {"strategy": "mongering"}, {"strategy": "simple"}, {"course": True}])
def test_delivered_messages_cause_no_warning_if_the_receiver_closes_first(options: dict[str, Any]) -> None:
    with Node.start("alice", **options) as alice, Node.start("bob", peers=alice, **options) as bob:
        alice.add_peer(bob)
        with bob.watch() as watch:
            alice.send("hello")
            assert next(watch).text == "hello"


def test_close_hands_over_private_messages() -> None:
    with Node.start("bob") as bob:
        with Node.start("alice", peers=bob) as alice:
            alice.await_message(bob.send("route"))
            for index in range(50):
                alice.send(str(index), destination="bob")
        assert sum(message.origin == "alice" for message in bob.messages()) == 50


def test_only_unconfirmed_messages_count_if_the_peer_has_died() -> None:
    with Node.start("bob") as bob, Node.start("alice", peers=bob) as alice:
        alice.await_message(bob.send("route"))
        alice.send("confirmed", min_replicas=2)
        bob.kill()
        alice.send("broadcast")
        alice.send("private", destination="bob")
        with pytest.warns(UserWarning, match='node "alice" stopped with 2 messages') as caught:
            alice.close()
    assert [each.filename for each in caught] == [__file__]


def test_messages_on_disk_cause_no_warning(tmp_path: Path) -> None:
    with Node.start("bob") as bob, Node.start("alice", peers=bob, data=tmp_path) as alice:
        bob.kill()
        alice.send("hello")


def test_a_warning_that_raises_leaves_no_process() -> None:
    with Node.start("bob") as bob, Node.start("alice", peers=bob) as alice:
        bob.kill()
        alice.send("hello")
        with warnings.catch_warnings(action="error"), pytest.raises(UserWarning):
            alice.close()
        assert alice.process is not None and not alice.process.is_running


def test_the_fixtures_skip_the_handover(peerster_node: StartNode) -> None:
    alice = peerster_node("alice", peers=(bob := peerster_node("bob")))
    bob.kill()
    alice.send("hello")


@pytest.mark.extended
@pytest.mark.skipif(sys.platform == "win32", reason="needs SIGSTOP")
def test_close_ends_a_frozen_process() -> None:
    alice = Node.start("alice")
    assert alice.process is not None
    os.kill(alice.process.pid, signal.SIGSTOP)
    with pytest.warns(UserWarning, match="may have stopped without handing over"):
        alice.close()
    assert not alice.process.is_running
