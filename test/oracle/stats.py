"""The statistics that the reference page names, in exact arithmetic where rounding could change a rank."""

import math
from collections.abc import Sequence
from statistics import NormalDist


def percentile(values: Sequence[float], percent: int) -> float:
    """Returns the nearest-rank percentile, or infinity if there are no values."""
    rank = max(1, -(-percent * len(values) // 100))
    return sorted(values)[rank - 1] if values else math.inf


def mean(values: Sequence[float]) -> float:
    """Returns the mean, or infinity if there are no values."""
    return sum(values) / len(values) if values else math.inf


def distribution(values: Sequence[float]) -> dict[str, float]:
    """Returns the fields of a distribution, or no fields if there are no values."""
    if not values:
        return {}
    average = mean(values)
    variance = sum((value - average) ** 2 for value in values) / max(1, len(values) - 1)
    percents = {"min": 0, "p10": 10, "median": 50, "p90": 90, "p99": 99, "max": 100}
    return {"mean": average, "variance": variance, **{name: percentile(values, p) for name, p in percents.items()}}


def median_interval(values: Sequence[float]) -> tuple[float, float] | tuple[None, None]:
    """Returns the distribution-free 95% confidence interval of the median."""
    count, ascending = len(values), sorted(values)
    k = max(k for k in range(count + 1) if 40 * sum(math.comb(count, below) for below in range(k)) <= 2**count)
    return (ascending[k - 1], ascending[-k]) if k > 0 else (None, None)


def wilson_interval(successes: int, trials: int) -> tuple[float, float]:
    """Returns the two probabilities at which the score test of the observed rate has a p-value of 5%."""
    z = NormalDist().inv_cdf(0.975)
    a, b, c = trials + z**2, -(2 * successes + z**2), successes**2 / trials
    root = math.sqrt(b**2 - 4 * a * c)
    return (-b - root) / (2 * a), (-b + root) / (2 * a)
