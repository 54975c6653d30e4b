"""Selects the seeds, prints the command that replays a failed seed, and provides one server per worker.

$PEERSTER_SEEDS sets the number of seeds, which start at $PEERSTER_DEFAULT_SEED, or at 1.
$PEERSTER_SEED selects one seed.
"""

import json
import os
from collections.abc import Generator, Iterator

import pytest

from .generator import generate
from .program import Server, start_server

# Number of seeds in `make test-all`, each of which takes one to two seconds.
SAMPLE_SEEDS = 12


def pytest_generate_tests(metafunc: pytest.Metafunc) -> None:
    """Runs each test that has a `seed` parameter for all seeds, or with the marker `one_in(n)` for every nth seed."""
    if "seed" not in metafunc.fixturenames:
        return
    first = int(os.environ.get("PEERSTER_SEED") or os.environ.get("PEERSTER_DEFAULT_SEED") or 1)
    count = 1 if "PEERSTER_SEED" in os.environ else int(os.environ.get("PEERSTER_SEEDS") or SAMPLE_SEEDS)
    marker = metafunc.definition.get_closest_marker("one_in")
    metafunc.parametrize("seed", range(first, first + count, marker.args[0] if marker else 1))


def pytest_collection_modifyitems(items: list[pytest.Function]) -> None:
    if "PEERSTER_SEED" in os.environ:
        items[:] = [item for item in items if "seed" in item.fixturenames]


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item: pytest.Item) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    report = yield
    seed = getattr(item, "funcargs", {}).get("seed")
    if report.failed and seed is not None:
        replay = f"make verify CHECK=figures ARGS=--seed={seed}"
        report.sections.append((f"Seed {seed}", f"Network: {json.dumps(generate(seed).file)}\nReplay: {replay}"))
    return report


@pytest.fixture(scope="session")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Server]:
    with start_server(tmp_path_factory.mktemp("server") / "token") as started:
        yield started
