"""Shared pytest configuration and fixtures that start nodes, a network server and networks."""

import json
import os
import sys
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import pytest

from peerster import Network, Node
from peerster._topology import Topology
from peerster.testing import StartNetwork

pytest_plugins = ["pytester"]

ATTACHED_NODES = 10

# Plain gRPC channels would send loopback calls to `http_proxy`.
os.environ["no_grpc_proxy"] = "localhost,127.0.0.1"  # noqa: SIM112


@pytest.fixture
def pytester(pytester: pytest.Pytester, monkeypatch: pytest.MonkeyPatch) -> pytest.Pytester:
    """Makes inner sessions behave like ``pytest`` in an activated environment, however this session was started."""
    scripts = Path(sys.executable).parent
    monkeypatch.setenv("PATH", str(scripts), prepend=os.pathsep)
    monkeypatch.delenv("UV_RUN_RECURSION_DEPTH", raising=False)
    monkeypatch.setattr(sys, "argv", [str(scripts / "pytest")])
    return pytester


@pytest.fixture(scope="session")
def alice() -> Iterator[Node]:
    """A node shared by tests that do not interfere with each other. Starting a node costs 0.5 s of CPU time."""
    with Node.start("alice") as node:
        yield node


@pytest.fixture(scope="session")
def server() -> Iterator[str]:
    """The address of a shared network server. Creating a network on it takes only milliseconds."""
    with Network.start(nodes=1) as network:
        yield network.address


@pytest.fixture
def create_network(server: str) -> StartNetwork:
    """A function that creates a network on the shared server. It takes the network options of ``Network.start``."""

    def create(topology: Topology | None = "line", **options: Any) -> Network:
        return Network.open(server, topology=topology, **options)

    return create


@pytest.fixture(
    params=[
        "emulated",
        pytest.param("local", marks=pytest.mark.extended),
        pytest.param("processes", marks=pytest.mark.extended),
        pytest.param("attached", marks=[pytest.mark.xdist_group("attached"), pytest.mark.extended]),
    ]
)
def engine(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> str:
    """Each engine under test."""
    if request.param == "attached":
        monkeypatch.setenv("PEERSTER_NETWORK_SERVE_ATTACH", str(request.getfixturevalue("attached_nodes")))
    return str(request.param)


@pytest.fixture(scope="session")
def attached_nodes(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Path]:
    """A file that lists running nodes for the attached engine. Tests that use the nodes must run in one worker."""
    directory = tmp_path_factory.mktemp("attached")

    def start(name: str) -> Node:
        return Node.start(name, flags=["--allow-attach"])

    with ThreadPoolExecutor() as threads:
        nodes = list(threads.map(start, [f"n{number}" for number in range(1, ATTACHED_NODES + 1)]))
    entries = [{"name": node.name, "api": node.address, "gossip": node.gossip_address} for node in nodes]
    path = directory / "nodes.json"
    path.write_text(json.dumps({"nodes": entries}), encoding="utf-8")
    yield path
    for node in nodes:
        node.close()
