# Made from peerster.aio by scripts/clients/unasync.py. DO NOT EDIT.
"""Plays a network file with many values of its parameters."""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import TYPE_CHECKING

from peerster._data_frame import read_runs, require_pandas
from peerster._program import program
from peerster._sweep_process import SweepProcess
from peerster.sync._grpc import run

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
    """Plays every combination of values on all cores, and returns a data frame of pandas with a row for each run.

    ``vary``: the values of each parameter, as ``{"loss": [0, "5%"], "strategy": ["tree", "mongering"]}``. ``runs``: of each combination, with a
    seed each; 30 without it. ``until``: ends a combination once it is precise enough, as ``"ci=5%"``, and after ``runs`` at the latest; 1,000 without them.
    ``directory``: keeps the results there; the same sweep with the same directory plays only what is missing. ``progress``: shows it on standard error.

    Raises ImportError without pandas, and PeersterError for a file or a value that is refused.
    """
    require_pandas()
    with TemporaryDirectory() as temporary:
        results = Path(directory or temporary)
        options = {"--runs": 30 if runs is None and until is None else runs, "--seed": seed, "--until": until, "--output-dir": results}
        given = [word for name, value in options.items() if value is not None for word in (name, str(value))]
        varied = [word for name, values in vary.items() for word in ("--vary", f"{name}={','.join(map(_format, values))}")]
        process = SweepProcess([*program(program_path), "network", "sweep", os.fspath(file), *varied, *given], progress)
        try:
            run(process.wait)
        except BaseException:
            process.stop()
            raise
        return read_runs(results)


def _format(value: object) -> str:
    """As a network file has it."""
    return str(value).lower() if isinstance(value, bool) else str(value)
