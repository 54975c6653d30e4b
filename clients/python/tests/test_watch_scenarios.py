"""Runs the watch scenarios that all clients share. See "Watches in real time" in clients/README.md."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from pathlib import Path
from typing import Any, cast

import pytest

from peerster import MemberChange, Node, PeersterError

from .proxy import Proxy

SCENARIOS = json.loads((Path(__file__).parents[3] / "test/fixtures/watch-scenarios.json").read_text())


@contextmanager
def open_reader(client: Node, kind: str, timeout: float) -> Iterator[Callable[[], str | None]]:
    """Opens a watch and yields a function that reads the next text or tag value."""
    if kind == "members":
        with client.watch_members(timeout=timeout) as updates:
            next(updates)
            yield lambda: cast(MemberChange, next(updates)).member.tags["value"]
    else:
        with client.watch(timeout=timeout) as messages:
            yield lambda: next(messages).text


@pytest.mark.parametrize("scenario", SCENARIOS, ids=lambda each: f"{each['watch']} {each['name']}")
def test_watch_follows_the_shared_scenario(scenario: dict[str, Any]) -> None:
    kind = scenario["watch"]
    with (
        Node.start("alice", flags=["--cluster=test"]) as node,
        closing(Proxy(node.address)) as proxy,
        Node(proxy.address) as client,
        open_reader(client, kind, 1) as read,
        open_reader(client, kind, 20) as read_control,
    ):
        for step in scenario["steps"]:
            action, _, value = step.partition(" ")
            if action == "publish":
                if kind == "members":
                    node.update_tags({"value": value})
                else:
                    node.send(value)
                assert read_control() == value
            elif action == "read":
                assert read() == value
            elif action == "time-out":
                with pytest.raises(PeersterError, match="within 1 s"):
                    read()
            elif action == "stall-requests":
                proxy.stall_requests()
            else:
                assert action == "kill"
                client.info()  # The response follows everything that the node has streamed.
                node.kill()
