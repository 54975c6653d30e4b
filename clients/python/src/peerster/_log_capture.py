"""Copies the ``logging`` records and the exceptions of an event loop's handlers to the trace.

The records are observed through the record factory. A handler on the root logger would miss loggers that do not
propagate, and would disable ``logging.basicConfig`` and ``logging.lastResort``, which changes what a program prints.
"""

import logging
import sys
import threading
import traceback
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from pathlib import Path
from typing import Any

from peerster.v1alpha.network_pb2 import LogLine

_MAX_TEXT_CHARACTERS = 2_000
"""Keeps a line below the size of the largest message. The trace shortens a long line further."""

log_sink: ContextVar[Callable[[logging.LogRecord], None] | None] = ContextVar("log_sink", default=None)
"""Receives the records that are created on behalf of the running handler."""


class _RecordFactory:
    """Wraps the installed factory. A wrapper without runs does nothing, in case another factory has wrapped it."""

    def __init__(self) -> None:
        self.previous = logging.getLogRecordFactory()
        self.run_count = 0

    def __call__(self, *args: Any, **kwargs: Any) -> logging.LogRecord:
        record = self.previous(*args, **kwargs)
        # logging.makeLogRecord creates a record without a level, and fills it in later.
        if self.run_count and record.levelno is not None and (sink := log_sink.get()):
            sink(record)
        return record


_lock = threading.Lock()
_factory = _RecordFactory()


@contextmanager
def capture_logs() -> Iterator[None]:
    """Passes records to ``log_sink`` during one run of a loop. The runs of several loops can overlap."""
    global _factory
    with _lock:
        if _factory.run_count == 0:
            _factory = _RecordFactory()
            logging.setLogRecordFactory(_factory)
        _factory.run_count += 1
    try:
        yield
    finally:
        with _lock:
            _factory.run_count -= 1
            if _factory.run_count == 0 and logging.getLogRecordFactory() is _factory:
                logging.setLogRecordFactory(_factory.previous)


def to_log_line(record: logging.LogRecord) -> LogLine:
    """Formats a record. Never raises an exception, because a log line must not affect a run."""
    try:
        text = record.getMessage()
        if record.exc_info and record.exc_info[1] is not None:
            text += f": {record.exc_info[1]!r}"
    except Exception as error:
        text = f"cannot format the log line at {record.filename}:{record.lineno}: {type(error).__name__}"
    return LogLine(level=record.levelname, text=_to_trace_text(text))


def describe_exception(error: BaseException) -> str:
    """Returns an exception's first line, and its innermost location outside Peerster and the standard library."""
    while isinstance(error, ExceptionGroup):  # The message is the same for all errors in a TaskGroup.
        error = error.exceptions[0]
    location = ""
    for frame, line in traceback.walk_tb(error.__traceback__):
        package = str(frame.f_globals.get("__name__")).partition(".")[0]
        if package != "peerster" and package not in sys.stdlib_module_names:
            location = f" at {Path(frame.f_code.co_filename).name}:{line}"
    text = type(error).__name__
    with suppress(Exception):  # The message can be empty, and __str__ can fail.
        text += f": {str(error).splitlines()[0]}"
    return _to_trace_text(text) + _to_trace_text(location)


def _to_trace_text(text: str) -> str:
    return text[:_MAX_TEXT_CHARACTERS].encode(errors="replace").decode()
