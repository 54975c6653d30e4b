"""Compares every output of a generated run or sweep with the figures that the evidence gives."""

import json
import re
from pathlib import Path
from typing import Any

import pytest
from google.protobuf.duration_pb2 import Duration
from google.protobuf.message import Message

from .comparison import Between, assert_figures, differences
from .definitions import expected_counters, expected_delivery_rows, expected_report, expected_report_message
from .evidence import Evidence, collect, to_ms
from .generator import METERED, METRIC, STRATEGIES, Network, generate
from .membership import Membership
from .program import Server, read_csv, run_command, run_to_json
from .run_trace import RunTrace
from .summaries import expected_median_row, expected_output, expected_run_row, metrics_of
from .timeline import expected_plots, read_plots
from .topology import expected_graph

LOSSY_RING = {
    "seed": 1,
    "nodes": 5,
    "topology": "ring",
    "links": {"delay": "20-50 ms", "loss": 0.1},
    "workload": {"from": "n1", "every": "300 ms", "messages": 4},
    "timeline": [{"at": "200 ms", "crash": "n3"}],
    "settings": {"antiEntropy": "1 s"},
}

# The metric in each row of the terminal's report.
TERMINAL_ROWS = {
    "time to 50%": "timeTo50",
    "time to 99%": "timeTo99",
    "time to 100%": "timeTo100",
    "mean delay": "meanDelay",
    "last delivery time": "lastDelivery",
    "stable pairs": "stablePairs",
    "stable median": "stableMedian",
    "max hops": "maxHops",
    "rumors per delivery": "rumorsPerDelivery",
    "redundancy": "redundancy",
    "packets per node": "packetsPerNode",
    "max packets per node": "maxPacketsPerNode",
}


def test_a_run_reports_the_figures_of_its_evidence(server: Server, tmp_path: Path, seed: int) -> None:
    network = generate(seed)
    output = run_to_json(tmp_path, network, "--digest", "--pcap=.", "--deliveries=deliveries.csv", "--html=report.html")
    [run] = output["runs"]
    evidence, response = collect(server, network, tmp_path)
    assert response.digest == run["digest"], "the command and the server ran different runs"
    trace = RunTrace(evidence)
    membership = Membership(evidence) if "membership" in network.keys else None
    samples = run["report"]["customMetrics"].get(METRIC, {}).get("curve")
    report = expected_report(evidence, trace, membership, metric_step=samples[1]["ms"] if samples else 0)
    report["graph"] = expected_graph(evidence)
    served = json.loads(response.json)
    strategy = reported_name(network.keys["strategy"], tmp_path)
    rows = expected_delivery_rows(evidence, trace, strategy)

    # Each output is paired with its expected value.
    outputs = {
        "report": (sort_lists(run["report"]), report),
        "--json": (output, expected_output([run], strategy)),
        # The server has no options that observe a run, so this also shows that those options change no figure.
        "GetReport.json": (served, run["report"]),
        "GetReport.report": (read_fields(response.report), expected_report_message(served)),
        "--deliveries": (sort_rows(read_csv(tmp_path / "deliveries.csv")), sort_rows(rows)),
        "--html": (
            read_plots((tmp_path / "report.html").read_text(encoding="utf-8")),
            expected_plots(network, trace, membership),
        ),
        "GetNode": (
            {node: sum_counters(evidence, node) for node in evidence.running},
            {node: expected_counters(evidence, trace, node) for node in evidence.running},
        ),
    }
    assert_figures(*({name: pair[side] for name, pair in outputs.items()} for side in (0, 1)))


@pytest.mark.parametrize(
    "keys", [{"strategy": METERED}, pytest.param({"strategy": "tree", "membership": True}, marks=pytest.mark.extended)]
)
def test_a_sweep_and_a_summary_report_the_statistics_of_their_runs(tmp_path: Path, keys: dict[str, Any]) -> None:
    network = Network({**LOSSY_RING, **keys, "assert": ["noneLost"]}, duration_ms=4500, warm_up_ms=3000)
    run_command(tmp_path, "sweep", network, "--vary=loss=0.4", "--runs=10", "--jobs=1", "--output-dir=.")
    output = run_to_json(tmp_path, network, "--set=loss=0.4", "--runs=10")
    runs = output["runs"]
    assert 0 < output["passRate"]["passed"] < len(runs), "the runs should have both finite and infinite latencies"
    assert_figures(output, expected_output(runs, reported_name(keys["strategy"], tmp_path)))
    assert_figures(read_csv(tmp_path / "runs.csv"), [{"loss": 0.4, **expected_run_row(run)} for run in runs])
    assert_figures(read_csv(tmp_path / "medians.csv"), [{"loss": 0.4, **expected_median_row(runs)}])


def test_the_terminal_shows_the_figures_of_the_report(server: Server, tmp_path: Path) -> None:
    network = Network({**LOSSY_RING, "strategy": "mongering"}, duration_ms=12_000)
    text = run_command(tmp_path, "run", network)
    metrics = metrics_of(server.run(network))
    rows = dict(re.findall(r"^(\S.*?)  +([\d,.]+)", text, re.MULTILINE))
    shown = {name: float(rows[label].replace(",", "")) for label, name in TERMINAL_ROWS.items()}
    # The terminal shows at least three significant digits.
    assert_figures(shown, {name: Between(0.995 * metrics[name], 1.005 * metrics[name]) for name in shown})


def test_the_comparison_rejects_wrong_missing_and_unchecked_figures() -> None:
    reported = {"wrong": [1, 2], "nested": {"new": 0}, "never": None, "seconds": 3}
    expected = {"wrong": [1, 2.001], "nested": {}, "never": float("inf"), "missing": 0}
    assert [line.split(":")[0] for line in differences(reported, expected)] == ["missing", "nested.new", "wrong[1]"]


def reported_name(strategy: str, directory: Path) -> str:
    return str((directory / strategy).resolve()) if strategy in STRATEGIES else strategy


def sort_lists(report: Any) -> Any:
    """Returns a copy of a report in which the lists without a defined order are sorted."""
    metrics = {name: {**metric, "values": sorted(metric["values"])} for name, metric in report["customMetrics"].items()}
    return {**report, "traffic": sorted(report["traffic"], key=lambda total: total["kind"]), "customMetrics": metrics}


def sort_rows(rows: list[dict[str, Any]]) -> list[dict[str, Any]]:
    return sorted(rows, key=lambda row: (row["published_ms"], row["origin"], row["id"], row["node"]))


def read_fields(value: Any) -> Any:
    """Converts a protobuf message to plain values, with durations in milliseconds and None for unset messages."""
    if isinstance(value, Duration):
        return to_ms(value)
    if isinstance(value, Message):
        unset = [field for field in value.DESCRIPTOR.fields if field.has_presence and not value.HasField(field.name)]
        return {f.name: None if f in unset else read_fields(getattr(value, f.name)) for f in value.DESCRIPTOR.fields}
    return value if isinstance(value, (int, float, str)) else [read_fields(item) for item in value]


def sum_counters(evidence: Evidence, node: str) -> dict[str, int]:
    names = ("packets_out", "bytes_out", "packets_in", "bytes_in")
    return {name: sum(getattr(counter, name) for counter in evidence.counters[node]) for name in names}
