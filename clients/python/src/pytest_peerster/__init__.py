"""pytest plugin that provides Peerster nodes and networks as fixtures.

The fixtures stop everything that they started when the test ends. The report of a failed test includes the recent
output of each node, the missing rumors, and a command that reproduces the run. The plugin adds the options
``--peerster-program``, ``--peerster-engine`` and ``--peerster-seed``.

pytest loads this module in every project in which the package is installed, so the client and gRPC are imported only
when a fixture is used.
"""

from __future__ import annotations

import os
import random
from collections.abc import Callable, Generator, Sequence
from contextlib import ExitStack
from pathlib import Path
from typing import TYPE_CHECKING, Any, TypeVar, cast

import pytest

if TYPE_CHECKING:
    from peerster import Network, Node, aio
    from peerster.testing import StartAioNetwork, StartAioNode, StartNetwork, StartNode

    Resource = TypeVar("Resource", bound=Node | Network)

_ENGINES = ("emulated", "local", "processes", "attached")
_STARTED = pytest.StashKey["list[Node | Network]"]()
_SEED = pytest.StashKey[int]()
_SHARED_SEED = "peerster_seed"
_DEFAULT_TIMEOUT_SECONDS = 60.0
"""Default timeout of foreground waits, so that a test that waits for a missing message fails instead of hanging."""


def pytest_addoption(parser: pytest.Parser) -> None:
    """Registers the command-line options."""
    group = parser.getgroup("peerster", "gossip nodes and networks")
    group.addoption(
        "--peerster-program",
        metavar="PATH",
        help="path of the Peerster program (default: $PEERSTER_PROGRAM, or the program in the package)",
    )
    group.addoption(
        "--peerster-engine",
        choices=_ENGINES,
        help="engine that runs networks (default: the network file's engine, or emulated)",
    )
    group.addoption(
        "--peerster-seed",
        type=int,
        metavar="N",
        help="seed for networks (default: the network file's seed, $PEERSTER_DEFAULT_SEED, or a random seed per run)",
    )


def pytest_configure(config: pytest.Config) -> None:
    """Chooses the seed for this run."""
    shared = getattr(config, "workerinput", {}).get(_SHARED_SEED)
    given = config.getoption("--peerster-seed") if shared is None else shared
    config.stash[_SEED] = _choose_default_seed() if given is None else cast(int, given)


def _choose_default_seed() -> int:
    text = os.environ.get("PEERSTER_DEFAULT_SEED")
    if not text:
        return random.SystemRandom().randrange(2**32)
    if not text.isdecimal():
        raise pytest.UsageError(f'invalid PEERSTER_DEFAULT_SEED value "{text}": must be an integer of at least 0')
    return int(text)


@pytest.hookimpl(optionalhook=True)
def pytest_configure_node(node: Any) -> None:
    """Passes the run's seed to a pytest-xdist worker."""
    node.workerinput[_SHARED_SEED] = node.config.stash[_SEED]


def pytest_report_header(config: pytest.Config) -> str:
    """Adds the engine and the seed to the session header."""
    return f"peerster: engine {config.getoption('--peerster-engine') or 'emulated'}, seed {config.stash[_SEED]}"


@pytest.fixture
def peerster_seed(pytestconfig: pytest.Config) -> int:
    """The seed that all tests in this run share. Set it with ``--peerster-seed``."""
    return pytestconfig.stash[_SEED]


@pytest.fixture
def _peerster_track(request: pytest.FixtureRequest) -> Generator[Callable[[Resource], Resource], None, None]:
    """Registers a node or a network for teardown and for failure reports."""
    started = request.node.stash.setdefault(_STARTED, [])
    with ExitStack() as stack:

        def track(resource: Resource) -> Resource:
            started.append(resource)
            resource.default_timeout = _DEFAULT_TIMEOUT_SECONDS
            stack.callback(resource.close)
            return resource

        yield track


@pytest.fixture
def _peerster_node_options(
    pytestconfig: pytest.Config, tmp_path_factory: pytest.TempPathFactory
) -> Callable[..., dict[str, Any]]:
    def options(*, flags: Sequence[str] = (), **overrides: Any) -> dict[str, Any]:
        downloads = f"--downloads={tmp_path_factory.mktemp('peerster')}"
        return {"program_path": pytestconfig.getoption("--peerster-program"), "flags": [downloads, *flags], **overrides}

    return options


@pytest.fixture
def _peerster_network_options(
    pytestconfig: pytest.Config, tmp_path_factory: pytest.TempPathFactory
) -> Callable[..., dict[str, Any]]:
    def options(**given: Any) -> dict[str, Any]:
        from peerster.testing import MAX_REPORT_LINES

        # A network file's seed takes precedence over the random seed, but not over --peerster-seed.
        seed = pytestconfig.getoption("--peerster-seed") if given.get("file") else pytestconfig.stash[_SEED]
        return {
            "engine": None if given.get("external") else pytestconfig.getoption("--peerster-engine"),
            "seed": seed,
            "max_output_lines": MAX_REPORT_LINES,
            "directory": tmp_path_factory.mktemp("peerster"),
            "program_path": pytestconfig.getoption("--peerster-program"),
            **given,
        }

    return options


@pytest.fixture
def peerster_node(
    _peerster_track: Callable[[Node], Node], _peerster_node_options: Callable[..., dict[str, Any]]
) -> StartNode:
    """A function that starts a node. It takes the arguments of ``Node.start``.

    The node stops when the test ends. Downloads go to a temporary directory, and watches time out after 60 seconds by
    default.

    Example:
        def test_gossip(peerster_node):
            alice = peerster_node("alice")
            bob = peerster_node("bob", peers=[alice])
            bob.await_message(alice.send("hello"))
    """
    from peerster import Node

    def start(name: str | None = None, **options: Any) -> Node:
        return _peerster_track(Node.start(name, **_peerster_node_options(**options)))

    return start


@pytest.fixture
def peerster_network(
    _peerster_track: Callable[[Network], Network], _peerster_network_options: Callable[..., dict[str, Any]]
) -> StartNetwork:
    """A function that starts a network. It takes the arguments of ``Network.start``.

    The network stops when the test ends. The engine and the seed default to ``--peerster-engine`` and
    ``--peerster-seed``, and watches time out after 60 seconds by default.

    Example:
        def test_ring(peerster_network):
            network = peerster_network("ring", nodes=5)
            network["n1"].send("hello")
            network.await_converged()
    """
    from peerster import Network

    def start(topology: str | Sequence[tuple[str, str]] | None = None, **options: Any) -> Network:
        return _peerster_track(Network.start(topology=topology, **_peerster_network_options(**options)))

    return start


@pytest.fixture
def peerster_aio_node(
    _peerster_track: Callable[[Node], Node], _peerster_node_options: Callable[..., dict[str, Any]]
) -> StartAioNode:
    """The asyncio version of ``peerster_node``. It works with any event loop runner.

    Example:
        node = await peerster_aio_node("alice")
    """
    from peerster import Node, aio

    async def start(name: str | None = None, **options: Any) -> aio.Node:
        node = await aio.Node.start(name, **_peerster_node_options(**options))
        _peerster_track(Node(node.address, process=node.process))  # Teardown runs after the event loop has closed.
        node.default_timeout = _DEFAULT_TIMEOUT_SECONDS
        return node

    return start


@pytest.fixture
def peerster_aio_network(
    _peerster_track: Callable[[Network], Network], _peerster_network_options: Callable[..., dict[str, Any]]
) -> StartAioNetwork:
    """The asyncio version of ``peerster_network``. It works with any event loop runner.

    Example:
        network = await peerster_aio_network("ring", nodes=10)
    """
    from peerster import Network, aio

    async def start(topology: str | Sequence[tuple[str, str]] | None = None, **options: Any) -> aio.Network:
        network = await aio.Network.start(topology=topology, **_peerster_network_options(**options))
        _peerster_track(Network(network.address, network.name, process=network.process)).seed = network.seed
        network.default_timeout = _DEFAULT_TIMEOUT_SECONDS
        return network

    return start


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(
    item: pytest.Item, call: pytest.CallInfo[None]
) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    """Adds diagnostics to the report of a failed test."""
    if call.excinfo is not None and _STARTED in item.stash and not item.config.getoption("fulltrace"):
        _trim_traceback(call.excinfo.value)
    report = yield
    if report.when != "teardown" and report.failed and _STARTED in item.stash:
        from peerster.testing import describe_failure

        for resource in item.stash[_STARTED]:
            report.sections.extend(describe_failure(resource))
        report.sections.append(("peerster, command to reproduce", _rerun_command(item)))
    return report


def _trim_traceback(error: BaseException) -> None:
    """Removes the client's internal frames from the traceback of a PeersterError."""
    import peerster

    packages = {Path(peerster.__file__).parent, Path(__file__).parent}
    entry = error.__traceback__ if isinstance(error, peerster.PeersterError) else None
    while entry is not None and entry.tb_next is not None:
        if not packages.isdisjoint(Path(entry.tb_next.tb_frame.f_code.co_filename).parents):
            entry.tb_next = None
        entry = entry.tb_next


def _rerun_command(item: pytest.Item) -> str:
    """Returns the command that reruns a test, with the seed that the test's networks actually used."""
    seeds = {getattr(resource, "seed", None) for resource in item.stash[_STARTED]} - {None}
    seed = seeds.pop() if len(seeds) == 1 else item.config.stash[_SEED]
    engine = item.config.getoption("--peerster-engine")
    engine_option = f" --peerster-engine {engine}" if engine else ""
    return f"pytest '{item.nodeid}'{engine_option} --peerster-seed {seed}"
