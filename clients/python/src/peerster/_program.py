"""Peerster's own program, started and stopped."""

from __future__ import annotations

import json
import os
import shutil
import signal
import subprocess
import threading
from collections import deque
from collections.abc import Mapping, Sequence
from functools import cached_property
from pathlib import Path

from peerster._credentials import Credentials, credentials_for_program
from peerster.errors import PeersterError

import grpc

_KEPT_LINES = 200
_OUTPUT_SECONDS = 2.0
"""How long something that the program started, and that outlives it, may hold its output."""
_READY = '{"ready":true'


def program(given: str | None = None) -> list[str]:
    """How to start Peerster: as given, as $PEERSTER_PROGRAM says, as it lies in the repository around this file, or as on the PATH.

    Raises PeersterError if it is nowhere.
    """
    named = given or os.environ.get("PEERSTER_PROGRAM")
    for path in [Path(named).absolute()] if named else [parent / "dist/peerster.cjs" for parent in Path(__file__).resolve().parents]:
        if path.exists():
            return ["node", str(path)] if path.suffix == ".cjs" else [str(path)]
    found = shutil.which(named or "peerster")
    if found is None:
        where = f"there is no {named}" if named else "there is no peerster on the PATH"
        hint = "set PEERSTER_PROGRAM to the dist/peerster.cjs that `make build` makes in Peerster's repository"
        raise PeersterError(grpc.StatusCode.UNAVAILABLE, f"{where}: {hint}", "NOT_STARTED")
    return [found]


class Process:
    """A running program. It is stopped when the process that started it is gone, however that one ended."""

    def __init__(self, command: Sequence[str], directory: str | Path | None = None, defaults: Mapping[str, str] | None = None) -> None:
        """``directory``: where it works, if not here. ``defaults``: variables that the user's environment outranks."""
        # A group of its own, so that Ctrl-C in a terminal reaches the test runner only, which then ends it in order.
        self._child = subprocess.Popen(
            command,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            cwd=directory,
            encoding="utf-8",
            errors="replace",  # a reader that fails would stop the program
            start_new_session=True,
            env={**(defaults or {}), **os.environ, "PEERSTER_EXIT_ON_STDIN_CLOSE": "1"},
        )
        self._lines: deque[str] = deque(maxlen=_KEPT_LINES)
        self._ready: dict[str, str] | None = None
        self._told = threading.Event()
        self._reader = threading.Thread(target=self._read, daemon=True)
        self._reader.start()

    @property
    def lines(self) -> list[str]:
        """The last lines that it has written."""
        return list(self._lines)

    @property
    def pid(self) -> int:
        return self._child.pid

    @cached_property
    def credentials(self) -> Credentials:
        """What it takes from its clients, once it is up. Raises PeersterError."""
        return credentials_for_program(self._ready or {})

    def ready(self, timeout: float = 20.0) -> dict[str, str]:
        """What it says once it is up. Raises PeersterError if it ends before, or takes too long."""
        self._told.wait(timeout)
        if self._ready is None:
            is_running = self._child.poll() is None
            self.kill()
            said = "\n".join(self._lines) or "nothing"
            how_long = f" within {timeout:g} s" if is_running else ""
            raise PeersterError(grpc.StatusCode.UNAVAILABLE, f"the program did not start{how_long}; it said:\n{said}", "NOT_STARTED")
        return self._ready

    def stop(self, timeout: float = 5.0) -> None:
        """As Ctrl-C does; by force if that takes longer than ``timeout`` seconds."""
        self._signal(signal.SIGTERM)
        try:
            self._child.wait(timeout)
        except subprocess.TimeoutExpired:
            self.kill()
        self._reader.join(_OUTPUT_SECONDS)
        if self._child.stdin is not None:
            self._child.stdin.close()

    def kill(self) -> None:
        """At once, as a crash."""
        self._signal(signal.SIGKILL)
        self._child.wait()
        self._reader.join(_OUTPUT_SECONDS)

    def _signal(self, number: signal.Signals) -> None:
        if self._child.poll() is None:
            os.killpg(self._child.pid, number)

    def _read(self) -> None:
        assert self._child.stdout is not None
        with self._child.stdout as output:
            for line in output:
                if self._ready is None and line.startswith(_READY):
                    self._ready = json.loads(line)
                    self._told.set()
                else:
                    self._lines.append(line.rstrip("\n"))
        self._told.set()
