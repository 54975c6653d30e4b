# Generated from peerster.aio by scripts/generate/unasync.py. DO NOT EDIT.
"""Parameter sweeps over a network file."""

import os
from collections.abc import Mapping, Sequence
from contextlib import ExitStack
from datetime import timedelta
from pathlib import Path
from typing import TYPE_CHECKING

from peerster._data_frame import read_runs, require_pandas
from peerster._fork import make_temporary_directory
from peerster._program import find_program
from peerster._requests import collection
from peerster._sweep_process import SweepProcess
from peerster.sync._grpc import run_blocking
from peerster.sync._interrupts import defer_interrupts

if TYPE_CHECKING:
    from pandas import DataFrame


def sweep(
    file: str | os.PathLike[str],
    vary: Mapping[str, Sequence[object]],
    *,
    runs: int | None = None,
    seed: int | None = None,
    until: str | None = None,
    directory: str | os.PathLike[str] | None = None,
    progress: bool = True,
    program_path: str | None = None,
) -> DataFrame:
    """Runs a network file for every combination of parameter values, using all CPU cores.

    Args:
        file: Path of the network file.
        vary: Values for each parameter. A duration is a ``timedelta``, or a string with a unit such as ``"500 ms"``.
        runs: Number of runs per combination, each with a different seed. Defaults to 30. With ``until``, this is the
            maximum number of runs and defaults to 1,000.
        seed: Seed from which the seeds of the runs are derived.
        until: Precision at which to stop running a combination, for example ``"ci=5%"``.
        directory: Directory in which to keep the results. Repeating a sweep with the same directory skips completed
            runs. Defaults to a temporary directory.
        progress: If true, progress is written to standard error.
        program_path: Path of the Peerster program. See ``Node.start``.

    Returns:
        A pandas DataFrame with one row per run, and a column for each key of ``vary``. Durations are in milliseconds.
        The columns of runs.csv, such as ``workload.every_ms``, are also present (docs/reference/report-formats.md).

    Raises:
        ImportError: pandas is not installed.
        PeersterError: SWEEP_FAILED if the file or a value is invalid.

    Example:
        runs = sweep("ring.yaml", {"loss": [0, "5%"], "strategy": ["tree", "mongering"]}, runs=100)
    """
    require_pandas()
    with ExitStack() as cleanup:
        temporary, remove = make_temporary_directory()
        cleanup.callback(remove)
        results = Path(directory or temporary)
        if runs is None and until is None:
            runs = 30
        options = {"--runs": runs, "--seed": seed, "--until": until, "--output-dir": results}
        given = [word for name, value in options.items() if value is not None for word in (name, str(value))]
        varied = [word for name, values in vary.items() for word in ("--vary", _format_parameter(name, values))]
        command = [*find_program(program_path), "network", "sweep", os.fspath(file)]
        with defer_interrupts():
            process = SweepProcess([*command, *varied, *given], progress)
            cleanup.callback(process.stop)
        run_blocking(process.wait)
        return read_runs(results)


def _format_parameter(name: str, values: Sequence[object]) -> str:
    return f"{name}=" + ",".join(map(_format, collection(f"vary[{name!r}]", values)))


def _format(value: object) -> str:
    """Formats a value as it is written in a network file."""
    if isinstance(value, timedelta):
        return f"{value / timedelta(milliseconds=1):.15g} ms"
    return str(value).lower() if isinstance(value, bool) else str(value)
