"""Fixtures for pytest: nodes and networks that end with their test, and reports that say why it failed.

Options: ``--peerster-program`` (also $PEERSTER_PROGRAM), ``--peerster-engine``, ``--peerster-seed``.

pytest loads this in every project where the package is installed. The clients, and gRPC with them, are imported by the fixtures.
"""

from __future__ import annotations

import random
from collections.abc import Callable, Generator, Sequence
from contextlib import ExitStack
from pathlib import Path
from typing import TYPE_CHECKING, Any, TypeVar, cast

import pytest

if TYPE_CHECKING:
    from peerster import Network, Node, aio
    from peerster._creation import Engine
    from peerster.testing import StartAioNetwork, StartAioNode, StartNetwork, StartNode

    One = TypeVar("One", bound=Node | Network)

_ENGINES: tuple[Engine, ...] = ("emulated", "local", "processes", "attached")
_STARTED = pytest.StashKey["list[Node | Network]"]()
_SEED = pytest.StashKey[int]()
_SHARED_SEED = "peerster_seed"
_PATIENCE = 60.0
"""Seconds that a watch waits for each message unless it says otherwise: a test that reads one too many fails, and does not hang."""


def pytest_addoption(parser: pytest.Parser) -> None:
    group = parser.getgroup("peerster", "gossip nodes and networks")
    group.addoption("--peerster-program", metavar="PATH", help="Peerster's program (default: $PEERSTER_PROGRAM, or as on the PATH)")
    group.addoption("--peerster-engine", choices=_ENGINES, help="where the nodes of networks live (default: emulated, or as a network file says)")
    group.addoption("--peerster-seed", type=int, metavar="N", help="of everything left to chance (default: a new one for each run, or as a network file says)")


def pytest_configure(config: pytest.Config) -> None:
    shared = getattr(config, "workerinput", {}).get(_SHARED_SEED)
    given = config.getoption("--peerster-seed") if shared is None else shared
    config.stash[_SEED] = random.SystemRandom().randrange(2**32) if given is None else cast(int, given)


@pytest.hookimpl(optionalhook=True)
def pytest_configure_node(node: Any) -> None:
    """The workers of pytest-xdist have the seed that the header tells."""
    node.workerinput[_SHARED_SEED] = node.config.stash[_SEED]


def pytest_report_header(config: pytest.Config) -> str:
    return f"peerster: engine {config.getoption('--peerster-engine') or 'emulated'}, seed {config.stash[_SEED]}"


@pytest.fixture
def peerster_seed(pytestconfig: pytest.Config) -> int:
    """The seed of this run, the same for every test."""
    return pytestconfig.stash[_SEED]


@pytest.fixture
def _peerster_track(request: pytest.FixtureRequest) -> Generator[Callable[[One], One], None, None]:
    """Ends with the test what it is given, and has a report of it where the test fails."""
    started = request.node.stash.setdefault(_STARTED, [])
    with ExitStack() as stack:

        def track(one: One) -> One:
            started.append(one)
            one.patience = _PATIENCE
            stack.callback(one.close)
            return one

        yield track


@pytest.fixture
def _peerster_node_options(pytestconfig: pytest.Config, tmp_path_factory: pytest.TempPathFactory) -> Callable[..., dict[str, Any]]:
    def options(*, flags: Sequence[str] = (), **others: Any) -> dict[str, Any]:
        downloads = f"-downloads={tmp_path_factory.mktemp('peerster')}"
        return {"program_path": pytestconfig.getoption("--peerster-program"), "flags": [downloads, *flags], **others}

    return options


@pytest.fixture
def _peerster_network_options(pytestconfig: pytest.Config, tmp_path_factory: pytest.TempPathFactory) -> Callable[..., dict[str, Any]]:
    def options(**given: Any) -> dict[str, Any]:
        from peerster.testing import KEPT_LINES

        # What a network file says of itself holds, unless the command line says otherwise.
        seed = pytestconfig.getoption("--peerster-seed") if given.get("file") else pytestconfig.stash[_SEED]
        return {
            "engine": None if given.get("external") else pytestconfig.getoption("--peerster-engine"),
            "seed": seed,
            "max_output_lines": KEPT_LINES,
            "directory": tmp_path_factory.mktemp("peerster"),
            "program_path": pytestconfig.getoption("--peerster-program"),
            **given,
        }

    return options


@pytest.fixture
def peerster_node(_peerster_track: Callable[[Node], Node], _peerster_node_options: Callable[..., dict[str, Any]]) -> StartNode:
    """Starts nodes, as ``Node.start`` does; they end with the test. Downloads go to a temporary directory."""
    from peerster import Node

    def start(name: str | None = None, **options: Any) -> Node:
        return _peerster_track(Node.start(name, **_peerster_node_options(**options)))

    return start


@pytest.fixture
def peerster_network(
    _peerster_track: Callable[[Network], Network], _peerster_network_options: Callable[..., dict[str, Any]]
) -> StartNetwork:
    """Starts networks, as ``Network.start`` does, on the engine and with the seed of the command line; they end with the test."""
    from peerster import Network

    def start(topology: str | Sequence[tuple[str, str]] = "line", **options: Any) -> Network:
        return _peerster_track(Network.start(topology=topology, **_peerster_network_options(**options)))

    return start


@pytest.fixture
def peerster_aio_node(_peerster_track: Callable[[Node], Node], _peerster_node_options: Callable[..., dict[str, Any]]) -> StartAioNode:
    """``peerster_node`` for asyncio: ``node = await peerster_aio_node("alice")``, with whatever runs the test's event loop."""
    from peerster import Node, aio

    async def start(name: str | None = None, **options: Any) -> aio.Node:
        node = await aio.Node.start(name, **_peerster_node_options(**options))
        _peerster_track(Node(node.address, process=node.process))  # which ends without the loop: that is gone by then
        node.patience = _PATIENCE
        return node

    return start


@pytest.fixture
def peerster_aio_network(
    _peerster_track: Callable[[Network], Network], _peerster_network_options: Callable[..., dict[str, Any]]
) -> StartAioNetwork:
    """``peerster_network`` for asyncio: ``network = await peerster_aio_network("ring", nodes=10)``."""
    from peerster import Network, aio

    async def start(topology: str | Sequence[tuple[str, str]] = "line", **options: Any) -> aio.Network:
        network = await aio.Network.start(topology=topology, **_peerster_network_options(**options))
        _peerster_track(Network(network.address, network.name, process=network.process)).seed = network.seed
        network.patience = _PATIENCE
        return network

    return start


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item: pytest.Item, call: pytest.CallInfo[None]) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    if call.excinfo is not None and _STARTED in item.stash and not item.config.getoption("fulltrace"):
        _end_at_call(call.excinfo.value)
    report = yield
    if report.when != "teardown" and report.failed and _STARTED in item.stash:
        from peerster.testing import findings

        for one in item.stash[_STARTED]:
            report.sections.extend(findings(one))
        report.sections.append(("peerster, the same again", _again(item)))
    return report


def _end_at_call(error: BaseException) -> None:
    """Ends the traceback of a failed call where the test made it: what follows is the client's own code."""
    import peerster

    packages = {Path(peerster.__file__).parent, Path(__file__).parent}
    step = error.__traceback__ if isinstance(error, peerster.PeersterError) else None
    while step is not None and step.tb_next is not None:
        if not packages.isdisjoint(Path(step.tb_next.tb_frame.f_code.co_filename).parents):
            step.tb_next = None
        step = step.tb_next


def _again(item: pytest.Item) -> str:
    """The command that plays the test again. A network may have the seed of its file, which this run's would outrank."""
    seeds = {getattr(one, "seed", None) for one in item.stash[_STARTED]} - {None}
    seed = seeds.pop() if len(seeds) == 1 else item.config.stash[_SEED]
    engine = item.config.getoption("--peerster-engine")
    chosen = f" --peerster-engine {engine}" if engine else ""
    return f"pytest '{item.nodeid}'{chosen} --peerster-seed {seed}"
