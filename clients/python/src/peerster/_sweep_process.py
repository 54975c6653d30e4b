"""A command of Peerster that plays for a while and reports its progress, as in a terminal."""

from __future__ import annotations

import os
import pty
import signal
import subprocess
import sys
from collections.abc import Sequence

import grpc

from peerster.errors import PeersterError

_OVERWRITE = "\r\x1b[K"
"""With it the program begins a line that takes the place of the one before. Notebooks know only its first character."""


class SweepProcess:
    """The process that plays a sweep. It ends when the one that started it is gone."""

    def __init__(self, command: Sequence[str], shows_progress: bool) -> None:
        self._shows_progress = shows_progress
        self._messages, theirs = pty.openpty()  # so that the program shows its progress
        try:
            self._child = subprocess.Popen(
                command,
                stdin=subprocess.PIPE,
                stdout=subprocess.DEVNULL,
                stderr=theirs,
                start_new_session=True,  # Ctrl-C reaches this process, which then ends the program in order
                env={**os.environ, "PEERSTER_EXIT_ON_STDIN_CLOSE": "1"},
            )
        finally:
            os.close(theirs)

    def wait(self) -> None:
        """Until it has ended. Raises PeersterError with what it says if it failed."""
        said = self._show_messages()
        if self._child.wait() != 0:
            raise PeersterError(grpc.StatusCode.INVALID_ARGUMENT, said, "SWEEP_FAILED")

    def stop(self) -> None:
        """As Ctrl-C does: what was played is kept."""
        if self._child.poll() is None:
            os.killpg(self._child.pid, signal.SIGTERM)
            self._child.wait()

    def _show_messages(self) -> str:
        """Returns the last messages, without those of progress."""
        said = ""
        with os.fdopen(self._messages, "rb", buffering=0) as messages:
            while text := _read(messages.fileno()):
                if self._shows_progress:
                    sys.stderr.write(text.replace(_OVERWRITE, "\r"))
                    sys.stderr.flush()
                said += text
        return "\n".join(line.rpartition(_OVERWRITE)[2].strip() for line in said.split("\n")).strip()


def _read(messages: int) -> str:
    try:
        return os.read(messages, 65_536).decode("utf-8", "replace")
    except OSError:  # so a terminal ends on Linux
        return ""
