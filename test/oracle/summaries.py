"""Computes the figures of the sections "Several runs" and "Columns of a sweep" from the reports of single runs."""

import math
from typing import Any

from .definitions import CURVE_ENTRIES, or_infinity
from .stats import distribution, mean, median_interval, percentile, wilson_interval

# The metric in each column that all sweeps have.
_SWEEP_COLUMNS = {
    "time_to_50_ms": "timeTo50",
    "time_to_95_ms": "timeTo95",
    "time_to_100_ms": "timeTo100",
    "mean_delay_ms": "meanDelay",
    "last_delivery_ms": "lastDelivery",
    "delivery_ratio": "deliveryRatio",
    "residue": "residue",
    "rumors_per_delivery": "rumorsPerDelivery",
    "packets_per_delivery": "packetsPerDelivery",
    "bytes_with_headers_per_delivery": "bytesWithHeadersPerDelivery",
    "strategy_packets_per_delivery": "strategyPacketsPerDelivery",
    "strategy_bytes_with_headers_per_delivery": "strategyBytesWithHeadersPerDelivery",
    "max_packets_per_node": "maxPacketsPerNode",
}


def metrics_of(report: Any) -> dict[str, float]:
    """Returns the figures of a report under their names in `summary.metrics`."""
    cost, bounds = report["perDelivery"], report["lowerBounds"]
    same_names = "durationMs nodes rumors deliveries residue meanDelay lastDelivery completion maxHops"
    metrics = {
        **{name: report.get(name) for name in [*same_names.split(), "packetsLost", "redundancy"]},
        **{f"timeTo{round(100 * point['fraction'])}": point.get("ms") for point in report["coverage"]},
        **{f"{name}PerDelivery": cost[name] for name in ("rumors", "packets", "bytes", "bytesWithHeaders")},
        "strategyPacketsPerDelivery": cost["strategy"]["packets"],
        "strategyBytesWithHeadersPerDelivery": cost["strategy"]["bytesWithHeaders"],
        "packetsPerNode": report["load"]["packets"]["mean"],
        "maxPacketsPerNode": report["load"]["packets"]["max"],
        "lowerBoundMs": bounds["ms"],
        "lowerBoundHops": bounds["hops"],
        "lowerBoundPayloads": bounds["payloads"],
    }
    metrics["deliveryRatio"] = math.nan if report["deliveryRatio"] is None else report["deliveryRatio"]
    stable = report.get("stable")
    metrics["stablePairs"] = stable["pairs"] if stable else math.nan
    for name in ("delivered", "median"):
        metrics[f"stable{name.title()}"] = stable[name] if stable and stable["pairs"] else math.nan
    return {name: or_infinity(value) for name, value in metrics.items()}


def expected_output(runs: list[Any], strategy: str) -> dict[str, Any]:
    """Returns the output of `network run --json`, given the reported runs."""
    reports = [run["report"] for run in runs]
    metrics = [metrics_of(report) for report in reports]
    custom_values = {
        name: [value for report in reports for value in report["customMetrics"].get(name, {}).get("values", [])]
        for name in {name for report in reports for name in report["customMetrics"]}
    }
    pass_rate = _pass_rate(runs)
    return {
        "name": "net",
        "engine": "emulated",
        "strategy": {"module": strategy, "parameters": {}},
        "outcome": "FAIL" if pass_rate["failed"] else "PASS",
        "passRate": pass_rate,
        "summary": {
            "runs": len(runs),
            "metrics": {name: _summarize([each[name] for each in metrics]) for name in metrics[0]},
            "customMetrics": {name: distribution(values) or None for name, values in custom_values.items()},
            "curve": _summarize_curves([report["curve"] for report in reports]),
        },
        "runs": [{"seed": report["seed"], "report": report} for report in reports],
    }


def _pass_rate(runs: list[Any]) -> dict[str, Any]:
    outcomes = [run["result"]["outcome"] for run in runs]
    passed, failed, invalid = (outcomes.count(outcome) for outcome in ("PASS", "FAIL", "INVALID"))
    low, high = wilson_interval(passed, passed + failed)
    counts = {"passed": passed, "failed": failed, "invalid": invalid}
    return {**counts, "fraction": passed / (passed + failed), "low": low, "high": high}


def _summarize(values: list[float]) -> dict[str, float] | None:
    finite_count = sum(map(math.isfinite, values))
    known = [value for value in values if not math.isnan(value)]
    return {**distribution(known), "runs": finite_count} if finite_count else None


def _summarize_curves(curves: list[Any]) -> dict[str, Any]:
    step = max(curve["step"] for curve in curves)

    def fraction_at(curve: Any, ms: float) -> float:
        past = [value for entry, value in enumerate(curve["fractions"], 1) if entry * curve["step"] <= ms + 1e-9]
        return float(past[-1]) if past else 0

    times = [entry * step for entry in range(1, CURVE_ENTRIES + 1) if step > 0]
    entries = [distribution([fraction_at(curve, ms) for curve in curves]) for ms in times]
    return {"step": step, **{name: [entry[name] for entry in entries] for name in ("mean", "p10", "p90")}}


def expected_run_row(run: Any) -> dict[str, Any]:
    """Returns a row of runs.csv without the varied parameters."""
    return {"seed": run["seed"], "outcome": run["result"]["outcome"], **_sweep_cells(run["report"])}


def expected_median_row(runs: list[Any]) -> dict[str, Any]:
    """Returns a row of medians.csv without the varied parameters."""
    rate = _pass_rate(runs)
    row = {"runs": len(runs), "passed": rate["passed"], "pass_rate": rate["fraction"]}
    row |= {"pass_rate_low": rate["low"], "pass_rate_high": rate["high"]}
    cells = [_sweep_cells(run["report"]) for run in runs]
    for column in cells[0]:
        values = [value for each in cells if (value := each[column]) is not None]
        row[f"{column}_low"], row[f"{column}_high"] = median_interval(values)
        row[column], row[f"{column}_mean"] = (percentile(values, 50), mean(values)) if values else (None, None)
    return row


def _sweep_cells(report: Any) -> dict[str, float | None]:
    metrics = metrics_of(report)
    cells: dict[str, float | None] = {column: metrics[name] for column, name in _SWEEP_COLUMNS.items()}
    if membership := report.get("membership"):
        cells["detection_time_ms"] = math.inf if membership["undetected"] else membership.get("detectionTime")
        cells["detections"] = membership["detections"]
        cells["false_failures"] = membership["falseFailures"]
        cells["bytes_per_second_per_node"] = report["load"]["bytesPerSecond"]
    if metrics["stablePairs"] > 0:
        cells |= {"stable_median_ms": metrics["stableMedian"], "stable_delivered": metrics["stableDelivered"]}
    for name, metric in report["customMetrics"].items():
        statistics = distribution(metric["values"])
        cells |= {f"{name}_{part}": statistics.get(part) for part in ("mean", "variance")}
    return cells
