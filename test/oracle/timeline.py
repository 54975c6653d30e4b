"""Reads the plots of the HTML report's timeline, and computes what they should show."""

import re
from bisect import bisect_right
from typing import Any

from .comparison import Between
from .generator import Network
from .membership import Membership
from .run_trace import RunTrace, Series

# The plots are 1,000 units wide and 100 units high, and the test reads them at these positions.
_POSITIONS = range(5, 1000, 10)
# A plot shows the peak of an interval, which is at most two units wide.
_MAX_SHIFT = 2.1

_PLOT = re.compile(r'class="lane series"><p><strong>(.*?)</strong>.*?<path d="(.*?)"/></svg><span[^>]*>(.*?)</span>')


def read_plots(html: str) -> dict[str, Any]:
    """Returns the numbers in the label of each plot, and the plotted counts at `_POSITIONS`."""
    plots = {}
    for title, path, label in _PLOT.findall(html):
        numbers = [float(number.replace(",", "")) for number in re.findall(r"\d[\d,.]*(?<!,)", label)]
        steps = [(float(x), 1 - float(y) / 100) for x, y in re.findall(r"[MH]([\d.]+)(?: 100)?V([\d.]+)", path)]
        heights = [next((height for x, height in reversed(steps) if x <= position), 0) for position in _POSITIONS]
        # The first number of a label is the count at the full height.
        plots[title] = {"label": numbers, "counts": [round(height * max(numbers[:1], default=0)) for height in heights]}
    return plots


def expected_plots(network: Network, trace: RunTrace, membership: Membership | None) -> dict[str, Any]:
    plots = {}
    if trace.publications:
        completed = [(delivery.at, count) for count, delivery in enumerate(trace.deliveries.values(), 1)]
        plots["Completed deliveries"] = {"label": [len(completed)], "counts": _counts(network, completed)}
        plots["Pending deliveries"] = _backlog(network, trace.pending)
    if membership:
        plots["Undetected failures"] = _backlog(network, membership.undetected)
    return plots


def _backlog(network: Network, series: Series) -> dict[str, Any]:
    """Returns a plot whose label has the peak, and then the final count or the second at which the count became 0."""
    # Only the last count of each instant is plotted.
    series = list(dict(series).items())
    counts = _counts(network, series)
    values = _values_between(series, network.warm_up_ms, network.end_ms)
    if max(values) == 0:
        return {"label": [], "counts": counts}
    if values[-1] > 0:
        return {"label": [max(values), values[-1]], "counts": counts}
    last_positive = max(index for index, (_, count) in enumerate(series) if count > 0)
    seconds = (series[last_positive + 1][0] - network.warm_up_ms) / 1000
    return {"label": [max(values), Between(seconds - 0.0005, seconds + 0.0005)], "counts": counts}


def _counts(network: Network, series: Series) -> list[Between]:
    def time_at(position: float) -> float:
        return network.warm_up_ms + network.duration_ms * position / 1000

    windows = [_values_between(series, time_at(x - _MAX_SHIFT), time_at(x + _MAX_SHIFT)) for x in _POSITIONS]
    return [Between(min(values), max(values)) for values in windows]


def _values_between(series: Series, start: float, end: float) -> list[int]:
    first, last = (bisect_right(series, time, key=lambda change: change[0]) for time in (start, end))
    return [series[first - 1][1] if first > 0 else 0, *(count for _, count in series[first:last])]
