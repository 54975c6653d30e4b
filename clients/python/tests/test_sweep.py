"""Tests for ``sweep``."""

import sys
from datetime import timedelta
from pathlib import Path

import pytest

import peerster
from peerster import PeersterError
from peerster._data_frame import read_runs

# Importing pandas takes seconds, so only one worker does it.
pytestmark = [pytest.mark.slow, pytest.mark.xdist_group("sweep"), pytest.mark.filterwarnings("error")]

NETWORK = """
nodes: 5
topology: ring
links: { delay: 10 ms }
workload: { every: 100 ms, messages: 3 }
"""


@pytest.fixture
def file(tmp_path: Path) -> Path:
    path = tmp_path / "ring.yaml"
    path.write_text(NETWORK, encoding="utf-8")
    return path


def test_sweep_returns_one_row_per_run(file: Path, capsys: pytest.CaptureFixture[str]) -> None:
    frame = peerster.sweep(file, {"strategy": ["tree", "mongering"], "links.delay": ["10 ms", "40 ms"]}, runs=3)
    assert len(frame) == 2 * 2 * 3
    assert list(frame["strategy"].cat.categories) == ["tree", "mongering"]
    medians = frame.groupby(["strategy", "links.delay_ms"], observed=True)["time_to_100_ms"].median()
    assert medians["tree", 40] > medians["tree", 10]
    assert "12" in capsys.readouterr().err


def test_sweep_accepts_a_timedelta_for_a_duration(file: Path) -> None:
    frame = peerster.sweep(file, {"antiEntropy": [timedelta(milliseconds=250), timedelta(minutes=1)]}, runs=1)
    assert sorted(frame["antiEntropy_ms"]) == [250, 60_000]
    assert list(frame.groupby("antiEntropy")["time_to_100_ms"].median().index) == [250, 60_000]


def test_each_value_of_a_long_sweep_is_one_category(tmp_path: Path) -> None:
    rows = "".join(f"{delay},{',1' * 30}\n" * 20_000 for delay in ("0", "20-50 ms", "NA"))
    (tmp_path / "runs.csv").write_text("delay,failures" + "".join(f",m{each}" for each in range(30)) + "\n" + rows)
    (tmp_path / "provenance.json").write_text("{}")
    assert list(read_runs(tmp_path)["delay"].cat.categories) == ["0", "20-50 ms", "NA"]


def test_sweep_error_excludes_progress_output(file: Path) -> None:
    with pytest.raises(PeersterError) as refused:
        peerster.sweep(file, {"nodes": [5, 6, -1]})
    assert str(refused.value).startswith("SWEEP_FAILED: peerster network: ")
    assert str(refused.value).isprintable()
    file.write_text(f"unknown: 1{NETWORK}", encoding="utf-8")
    with pytest.raises(PeersterError) as refused:
        peerster.sweep(file, {})
    assert refused.value.message.startswith(f"{file}:1:1: ")


def test_missing_pandas_error_names_the_install_command(file: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(sys.modules, "pandas", None)
    with pytest.raises(ImportError, match="pip install pandas"):
        peerster.sweep(file, {"nodes": [5, 6]})
