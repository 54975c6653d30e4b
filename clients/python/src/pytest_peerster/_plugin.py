"""The hooks and fixtures of the pytest plugin.

pytest also loads this module in projects that do not use Peerster, so the client and gRPC are imported only when a
fixture is used.
"""

from collections.abc import Generator
from pathlib import Path
from types import TracebackType
from typing import TYPE_CHECKING, Any

import pytest

from pytest_peerster import _points
from pytest_peerster._arguments import CONFTEST_OPTIONS, option_names, select_arguments
from pytest_peerster._digests import REAL_TIME_CAVEAT, check_replay
from pytest_peerster._failed_seeds import FailedSeeds
from pytest_peerster._grades import Grader
from pytest_peerster._launcher import LAUNCHER, SHARED_LAUNCHER, find_launcher
from pytest_peerster._options import OPTIONS, SHARED_SEED, add_options, read_options
from pytest_peerster._owners import Owner, Owners, fail_if_any
from pytest_peerster._runs import (
    RUN_FIXTURE,
    find_reused_seeds,
    parametrize_runs,
    record_seeds,
    replay_command,
    run_seeds,
    shrink_command,
)

if TYPE_CHECKING:
    from peerster.testing import StartAioNetwork, StartAioNode, StartNetwork, StartNode
    from pytest_peerster._factory import Factory

_OWNERS = pytest.StashKey[Owners]()
_FAILED_SEEDS = pytest.StashKey[FailedSeeds]()
_FACTORY = pytest.StashKey["Factory"]()
_NOTICE_ATTRIBUTE = "peerster_replay_notice"
"""Attribute of a test's report, which pytest-xdist sends to the main process."""


def pytest_addoption(parser: pytest.Parser) -> None:
    """Registers the command-line options."""
    add_options(parser)


@pytest.hookimpl(wrapper=True)
def pytest_load_initial_conftests(
    early_config: pytest.Config, parser: pytest.Parser
) -> Generator[None, object, object]:
    """Records which options the project's conftest.py files define."""
    earlier_options = option_names(parser)
    result = yield
    early_config.stash[CONFTEST_OPTIONS] = option_names(parser) - earlier_options
    return result


def pytest_configure(config: pytest.Config) -> None:
    """Reads the options, chooses the base seed, and records how pytest was started."""
    config.stash[OPTIONS] = read_options(config)
    config.stash[LAUNCHER] = find_launcher(config)
    config.stash[_OWNERS] = Owners()
    config.stash[_FAILED_SEEDS] = FailedSeeds(config)
    config.pluginmanager.register(config.stash[_FAILED_SEEDS], "peerster-failed-seeds")
    config.pluginmanager.register(_points, "peerster-points")
    if path := config.getoption("--peerster-grades"):
        config.pluginmanager.register(Grader(config, path), "peerster-grades")


def pytest_unconfigure(config: pytest.Config) -> None:
    """Stops the resources of an interrupted test, and the shared server."""
    if _FACTORY in config.stash:
        config.stash[_OWNERS].end_test()
        config.stash[_FACTORY].servers.close()


@pytest.hookimpl(optionalhook=True)
def pytest_configure_node(node: Any) -> None:
    """Passes the base seed and the launcher to a pytest-xdist worker."""
    node.workerinput[SHARED_SEED] = node.config.stash[OPTIONS].seed
    node.workerinput[SHARED_LAUNCHER] = tuple(node.config.stash[LAUNCHER])


def pytest_report_header(config: pytest.Config) -> str:
    """Adds the engine and the seed to the session header."""
    options = config.stash[OPTIONS]
    return f"peerster: engine {options.engine or 'emulated'}, seed {options.seed}"


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter) -> None:
    """Warns if a replay differed from the original run, or if repetitions did not explore different seeds."""
    reports = [report for reports in terminalreporter.stats.values() for report in reports]
    if differing := [report for report in reports if getattr(report, _NOTICE_ATTRIBUTE, "")]:
        notice = getattr(differing[0], _NOTICE_ATTRIBUTE)
        terminalreporter.write_line(f"peerster: {differing[0].nodeid}: {notice}", yellow=True)
        if len(differing) > 1:
            advice = "a digest describes one run of one test, so select only that test or unset PEERSTER_TEST_DIGEST"
            terminalreporter.write_line(f"peerster: {len(differing)} tests differed; {advice}", yellow=True)
    reused = find_reused_seeds(reports)
    if reused:
        test, seed = min(reused.items())
        others = f" ({len(reused)} tests reused a seed)" if len(reused) > 1 else ""
        terminalreporter.write_line(
            f"peerster: warning: repeated runs used seed {seed} in {test}{others}; to try new seeds, remove "
            "--peerster-seed, PEERSTER_TEST_SEED, seed= or the network file's seed, and repeat tests that share "
            "a network with --peerster-runs instead of --count",
            yellow=True,
        )


@pytest.hookimpl(wrapper=True)
def pytest_generate_tests(metafunc: pytest.Metafunc) -> Generator[None, object, object]:
    """Repeats the tests that use a network. This step runs last, so that the run is the last part of a test ID."""
    result = yield
    parametrize_runs(metafunc, metafunc.config.stash[_FAILED_SEEDS].failed_runs(metafunc))
    return result


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item: pytest.Item) -> None:
    """Makes the test the owner of new resources, and discards the server output of earlier tests."""
    item.config.stash[_OWNERS].begin_test(item)
    item.config.stash[_FAILED_SEEDS].restore(item)
    if _FACTORY in item.config.stash:
        item.config.stash[_FACTORY].servers.clear_output()


@pytest.hookimpl(wrapper=True)
def pytest_fixture_setup(request: pytest.FixtureRequest) -> Generator[None, object, object]:
    """Makes a fixture the owner of the resources that its setup starts."""
    with request.config.stash[_OWNERS].fixture_setup(request):
        return (yield)


@pytest.hookimpl(tryfirst=True)
def pytest_pyfunc_call(pyfuncitem: pytest.Function) -> None:
    """Starts the server before a Hypothesis test, whose first example would otherwise exceed its deadline."""
    if RUN_FIXTURE in pyfuncitem.fixturenames and _is_hypothesis_test(pyfuncitem):
        pyfuncitem.config.stash[_FACTORY].warm_up()


@pytest.hookimpl(trylast=True)
def pytest_runtest_call(item: pytest.Item) -> None:
    """Fails a test that has returned normally although one of its nodes has failed."""
    fail_if_any(item.config.stash[_OWNERS].take_failures(item))


@pytest.hookimpl(wrapper=True)
def pytest_runtest_teardown(item: pytest.Item) -> Generator[None, object, object]:
    """Stops the test's resources after the teardown of its fixtures, which may still use them."""
    try:
        return (yield)
    finally:
        fail_if_any(item.config.stash[_OWNERS].end_test())


@pytest.fixture(scope="session")
def _peerster_run() -> None:
    """Parametrized by ``--peerster-runs``, so that pytest sets up every dependent fixture again for each run."""


@pytest.fixture(scope="session")
def _peerster_factory(pytestconfig: pytest.Config, tmp_path_factory: pytest.TempPathFactory) -> Factory:
    if pytest.version_tuple < (9,):
        pytest.fail(f"Peerster's fixtures require pytest 9 or later, not {pytest.__version__}", pytrace=False)
    from pytest_peerster._factory import Factory

    stash = pytestconfig.stash
    factory = Factory(stash[OPTIONS], stash[_OWNERS], tmp_path_factory, pytestconfig.invocation_params.dir)
    return stash.setdefault(_FACTORY, factory)


@pytest.fixture
def peerster_seed(request: pytest.FixtureRequest) -> int:
    """The seed of this run of the test. Each repetition has a new seed unless ``--peerster-seed`` is set."""
    seed = run_seeds(request.node).own
    request.config.stash[_OWNERS].current().seeds.add(seed)
    return seed


@pytest.fixture(scope="session")
def peerster_node(_peerster_factory: Factory) -> StartNode:
    """A function that starts a node. It takes the arguments of ``Node.start``.

    The node stops at the end of the test, fixture or Hypothesis example that started it. Downloads go to a temporary
    directory, and watches time out after 60 seconds by default.

    Each node is a real process, which takes about 0.2 seconds to start and uses up to about 100 MB of memory. Unless
    the test needs separate processes, ``peerster_network`` with ``engine="local"`` is several times faster. It runs
    nodes with real sockets in one process that the tests share, and simulates crashes.

    Example:
        def test_gossip(peerster_node):
            alice = peerster_node("alice")
            bob = peerster_node("bob", peers=[alice])
            bob.await_message(alice.send("hello"))
    """
    return _peerster_factory.start_node


@pytest.fixture(scope="session")
def peerster_network(_peerster_factory: Factory, _peerster_run: None) -> StartNetwork:
    """A function that starts a network on the server of this test process. It takes the arguments of ``Network.start``.

    The network is deleted when it is closed, or at the end of the test, fixture or Hypothesis example that started it.
    The engine defaults to ``--peerster-engine``, the seed defaults to ``peerster_seed``, and watches time out after 60
    seconds by default.

    Example:
        def test_ring(peerster_network):
            network = peerster_network("ring", nodes=5)
            network["n1"].send("hello")
            network.await_converged()
    """
    return _peerster_factory.start_network


@pytest.fixture(scope="session")
def peerster_aio_node(_peerster_factory: Factory) -> StartAioNode:
    """The asyncio version of ``peerster_node``. It works with any event loop runner.

    Example:
        node = await peerster_aio_node("alice")
    """
    return _peerster_factory.start_aio_node


@pytest.fixture(scope="session")
def peerster_aio_network(_peerster_factory: Factory, _peerster_run: None) -> StartAioNetwork:
    """The asyncio version of ``peerster_network``. It works with any event loop runner.

    Example:
        network = await peerster_aio_network("ring", nodes=10)
    """
    return _peerster_factory.start_aio_network


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(
    item: pytest.Item, call: pytest.CallInfo[None]
) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    """Adds diagnostics to the report of a failed test."""
    owners = item.config.stash[_OWNERS].of_test(item)
    is_relevant = "_peerster_factory" in getattr(item, "fixturenames", ()) or any(each.resources for each in owners)
    if call.excinfo is not None and is_relevant and not item.config.getoption("fulltrace"):
        _trim_traceback(call.excinfo.value)
    report = yield
    item.config.stash[_FAILED_SEEDS].annotate(item, report, owners)
    is_hypothesis_run = _is_hypothesis_test(item) or any(owner.has_examples for owner in owners)
    if call.when == "call" and not is_hypothesis_run:  # Hypothesis draws the same simple seeds first in every run.
        record_seeds(item, report, [seed for owner in owners for seed in owner.network_seeds])
    digests, expected = item.config.stash[_OWNERS].digests(item), item.config.stash[OPTIONS].digests
    # A replay is checked before the teardown, so the digests after a failed teardown would never match.
    is_end = call.when == "call" or (call.when == "setup" and report.failed)
    if is_end and (report.failed or expected) and (notice := check_replay(digests, expected, report.passed)):
        setattr(report, _NOTICE_ATTRIBUTE, notice)
    # A test that has failed takes its nodes' failures, so that they do not also fail its teardown. A skipped test has
    # no report that would show them.
    has_failed = call.excinfo is not None and not isinstance(call.excinfo.value, pytest.skip.Exception)
    failures = item.config.stash[_OWNERS].take_failures(item) if has_failed and call.when != "teardown" else ""
    if report.failed and is_relevant:
        sections = [("peerster, node failures", failures)] if failures else []
        sections += item.config.stash[_OWNERS].describe(owners, call.excinfo.value if call.excinfo else None)
        seeds = {seed for owner in owners for seed in owner.seeds}
        if call.when == "call" and is_hypothesis_run:
            sections += _describe_default_seed(seeds)
        else:
            sections += _describe_commands(item, owners, seeds, [digest.value for digest in digests] if is_end else [])
        _extend_failure_text(report, sections)
    return report


def _describe_commands(
    item: pytest.Item, owners: list[Owner], seeds: set[int], digests: list[str]
) -> list[tuple[str, str]]:
    replay = replay_command(item, seeds, digests)
    omitted = ", ".join(select_arguments(item.config).secret_options)
    advice = f"\n# Add the options that were omitted because they may contain secrets: {omitted}" if omitted else ""
    if any(digest.uses_real_time for owner in owners for digest in owner.digests):
        advice += f"\n# Note: {REAL_TIME_CAVEAT}"
    sections = [("peerster, command to reproduce", replay + advice)]
    if prefix := next(filter(None, (digest.shrink_prefix for owner in owners for digest in owner.digests)), ""):
        sections.append(("peerster, command to shrink", shrink_command(item.config, prefix, replay)))
    return sections


def _describe_default_seed(seeds: set[int]) -> list[tuple[str, str]]:
    """Replaces the commands for a Hypothesis test. They would run other examples unless Hypothesis finds its database."""
    if not seeds:
        return []
    return [
        (
            "peerster, seed",
            f"Hypothesis does not remember the network's seed. To repeat this failure, add --peerster-seed {min(seeds)}.\n"
            "To let Hypothesis vary and remember the seed, draw it and pass it as seed=.",
        )
    ]


def _is_hypothesis_test(item: pytest.Item) -> bool:
    return getattr(getattr(item, "obj", None), "is_hypothesis_test", False)


def _extend_failure_text(report: pytest.TestReport, sections: list[tuple[str, str]]) -> None:
    """Appends sections to the failure text. Only the terminal would show ``report.sections``, and JUnit XML would not."""
    for heading, text in sections:
        if add_section := getattr(report.longrepr, "addsection", None):
            add_section(heading, text)
        else:  # The failure has no traceback, for example because a strict xfail test has passed.
            report.longrepr = f"{report.longrepr}\n{f' {heading} '.center(80, '-')}\n{text}"


def _trim_traceback(error: BaseException) -> None:
    """Removes the client's internal frames from the traceback of a PeersterError or of an assertion in a callback."""
    import peerster

    packages = {Path(peerster.__file__).parent, Path(__file__).parent}
    if isinstance(error, peerster.PeersterError) and error.reason == "HANDLER_FAILED" and (cause := error.__cause__):
        cause.__traceback__ = _remove_own_frames(cause.__traceback__)
    entry = error.__traceback__ if isinstance(error, (peerster.PeersterError, AssertionError)) else None
    while entry is not None and (callee := entry.tb_next) is not None:
        code = callee.tb_frame.f_code
        # The frames of the plugin's hook wrappers precede the frames of the test.
        if code.co_name.startswith("pytest_") or packages.isdisjoint(Path(code.co_filename).parents):
            entry = callee
        elif isinstance(error, peerster.PeersterError):
            entry.tb_next = None
        elif callee.tb_next is not None:
            entry.tb_next = callee.tb_next
        else:
            return  # The assertion is the client's own.


def _remove_own_frames(entry: TracebackType | None) -> TracebackType | None:
    """Returns a handler's traceback without the client and the import system, which would bury a syntax error."""
    entries = []
    while entry is not None:
        if entry.tb_frame.f_globals.get("__name__", "").partition(".")[0] not in ("peerster", "importlib"):
            entries.append(entry)
        entry = entry.tb_next
    for caller in reversed(entries):
        caller.tb_next, entry = entry, caller
    return entry
