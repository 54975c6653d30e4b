"""Shows the notes of a response, which report input that has no effect or messages that may be lost."""

import inspect
import warnings
from collections.abc import Sequence


def warn_about(notes: Sequence[str]) -> None:
    """Issues the server's notes as warnings at the user's call, because Python shows a warning once per location."""
    frame, stacklevel = inspect.currentframe(), 1
    while frame is not None and frame.f_globals.get("__name__", "").startswith(("peerster.", "pytest_peerster")):
        frame, stacklevel = frame.f_back, stacklevel + 1
    for note in notes:
        warnings.warn(note, stacklevel=stacklevel)
