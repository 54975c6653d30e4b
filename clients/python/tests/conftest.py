from __future__ import annotations

import json
import os
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from inspect import signature
from pathlib import Path
from typing import Any

import pytest

from peerster import Network, Node
from peerster._creation import creation
from peerster.testing import StartNetwork

pytest_plugins = ["pytester"]

ATTACHED_NODES = 10

IS_THOROUGH = "PEERSTER_THOROUGH" in os.environ
ENGINES = ["emulated", *(["local", "processes"] if IS_THOROUGH else [])]


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", "thorough: shows the same in one more way, which is left to `make verify CHECK=extended`")


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    items[:] = [item for item in items if IS_THOROUGH or item.get_closest_marker("thorough") is None]


@pytest.fixture(scope="session")
def alice(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    """A node for all tests that do not mind one another: to start one takes the processor half a second."""
    with Node.start("alice", flags=[f"-downloads={tmp_path_factory.mktemp('alice')}"]) as node:
        yield node


@pytest.fixture(scope="session")
def server() -> Iterator[str]:
    """Where the networks of all tests are, unless they need a server of their own: to make one there takes milliseconds."""
    with Network.start(nodes=1) as network:
        yield network.address


@pytest.fixture
def create_network(server: str) -> StartNetwork:
    """Makes networks on that server. Takes what ``Network.start`` does of a network."""
    parameters = signature(Network.start).parameters
    defaults = {name: parameters[name].default for name in signature(creation).parameters}

    def create(topology: str = "line", **options: Any) -> Network:
        return Network.create(server, creation(**{**defaults, "topology": topology, **options}))

    return create


@pytest.fixture(params=[*ENGINES, pytest.param("attached", marks=[pytest.mark.xdist_group("attached"), pytest.mark.thorough])])
def engine(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> str:
    """`make verify CHECK=extended` takes all. The last one has nodes that run already: the environment names them, so that no test has to."""
    if request.param == "attached":
        monkeypatch.setenv("PEERSTER_NETWORK_SERVE_ATTACH", str(request.getfixturevalue("attached_nodes")))
    return str(request.param)


@pytest.fixture(scope="session")
def attached_nodes(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Path]:
    """A list of nodes that were started for all tests, which therefore run in one worker."""
    directory = tmp_path_factory.mktemp("attached")

    def start(name: str) -> Node:
        return Node.start(name, flags=["-allow-attach", f"-downloads={directory / name}"])

    with ThreadPoolExecutor() as threads:
        nodes = list(threads.map(start, [f"n{number}" for number in range(1, ATTACHED_NODES + 1)]))
    places = [{"name": node.info().name, "api": node.address, "gossip": node.info().gossip_address} for node in nodes]
    path = directory / "nodes.json"
    path.write_text(json.dumps({"nodes": places}), encoding="utf-8")
    yield path
    for node in nodes:
        node.close()
