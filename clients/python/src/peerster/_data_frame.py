"""Loads sweep results into a pandas DataFrame. pandas is optional (``peerster[pandas]``)."""

import json
from pathlib import Path
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from pandas import DataFrame


def require_pandas() -> None:
    """Raises ImportError with installation instructions if pandas is missing."""
    try:
        import pandas  # noqa: F401
    except ImportError as error:
        raise ImportError("peerster.sweep requires pandas: pip install pandas") from error


def read_runs(directory: Path) -> DataFrame:
    """Returns one row per run of a merged sweep.

    Text columns are categorical, in order of first appearance. Metrics are floats, with ``inf`` for events that never
    occurred. If a parameter's column has a unit suffix, the frame also has the column under the parameter's name.
    """
    import pandas

    # By default, pandas infers the types of each chunk of a long file separately, and reads a name such as "NA" as NaN.
    options = {"low_memory": False, "keep_default_na": False, "na_values": [""]}
    frame = pandas.read_csv(directory / "runs.csv", dtype={"failures": str}, **options).fillna({"failures": ""})
    columns = list(frame.columns)
    measures = columns[columns.index("failures") + 1 :]
    names = [
        column for column in columns if column != "failures" and not pandas.api.types.is_numeric_dtype(frame[column])
    ]
    categories = {column: pandas.CategoricalDtype(frame[column].unique()) for column in names}
    frame = frame.astype({**categories, **dict.fromkeys(measures, "float64")})
    frame.attrs["provenance"] = json.loads((directory / "provenance.json").read_text(encoding="utf-8"))
    for parameter in frame.attrs["provenance"].get("parameters", []):
        name, column = parameter["name"], parameter["column"]
        if name != column:
            frame.insert(list(frame.columns).index(column), name, frame[column])
    return frame
