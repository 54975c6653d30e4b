"""Compares an output with its expected value, field by field. A field without an expected value is an error."""

import math
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

# The fields that are not figures, wherever they occur. `seconds` is the wall-clock duration of a run.
NOT_FIGURES = {"provenance", "version", "digest", "seconds", "actions", "assertionResults", "result", "failures"}

_TOLERANCE = 1e-6
_MAX_SHOWN_DIFFERENCES = 25


@dataclass(frozen=True)
class Between:
    """Matches any number in a closed interval."""

    low: float
    high: float


@dataclass(frozen=True)
class OneOf:
    """Matches any of several values."""

    options: list[Any]


def assert_figures(reported: Any, expected: Any) -> None:
    found = list(differences(reported, expected))
    assert not found, "\n".join([f"{len(found)} wrong or unchecked figures:", *found[:_MAX_SHOWN_DIFFERENCES]])


def differences(reported: Any, expected: Any, path: str = "") -> Iterator[str]:
    """Describes each difference. An absent field equals None, which also stands for a number that is not finite."""
    if isinstance(reported, dict) and isinstance(expected, dict):
        for key in sorted((reported.keys() | expected.keys()) - NOT_FIGURES):
            field = f"{path}.{key}" if path else key
            if key in expected:
                yield from differences(reported.get(key), expected[key], field)
            else:
                yield f"{field}: reported {reported[key]!r:.200}, but the test has no expected value for this field"
    elif isinstance(reported, list) and isinstance(expected, list) and len(reported) == len(expected):
        for index, (item, expected_item) in enumerate(zip(reported, expected, strict=True)):
            yield from differences(item, expected_item, f"{path}[{index}]")
    elif not _matches(reported, expected):
        yield f"{path}: reported {reported!r:.200}, expected {expected!r:.200}"


def _matches(reported: Any, expected: Any) -> bool:
    if isinstance(expected, OneOf):
        return any(not list(differences(reported, option)) for option in expected.options)
    is_number = isinstance(reported, (int, float))
    if isinstance(expected, Between):
        return is_number and bool(expected.low - _TOLERANCE <= reported <= expected.high + _TOLERANCE)
    if isinstance(reported, float) and math.isnan(reported):
        return expected is None or (isinstance(expected, float) and math.isnan(expected))
    if not isinstance(expected, (int, float)):
        return bool(reported == expected)
    if reported is None:
        return not math.isfinite(expected)
    return is_number and math.isclose(reported, expected, rel_tol=1e-9, abs_tol=_TOLERANCE)
