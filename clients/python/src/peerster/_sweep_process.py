"""Runs ``peerster network sweep`` on a pseudoterminal and forwards its progress."""

import os
import signal
import subprocess
import sys
from collections.abc import Sequence

import grpc

from peerster._fork import spawn
from peerster._program import CREATION_FLAGS
from peerster.errors import PeersterError

_OVERWRITE = "\r\x1b[K"
"""Escape sequence that overwrites the current line. Notebooks support only the carriage return."""


class SweepProcess:
    """A child process that runs a sweep. The child exits when this process exits."""

    def __init__(self, command: Sequence[str], shows_progress: bool) -> None:
        self._shows_progress = shows_progress
        # The program reports progress only to a terminal.
        if sys.platform == "win32":
            self._terminal, child_terminal = os.pipe()
            if shows_progress:
                print("peerster: sweep progress needs a POSIX pseudoterminal and is not shown", file=sys.stderr)
        else:
            self._terminal, child_terminal = os.openpty()
        try:
            self._child = spawn(
                command,
                stdout=subprocess.DEVNULL,
                stderr=child_terminal,
                start_new_session=True,  # Ctrl-C reaches only this process, which then stops the child.
                creationflags=CREATION_FLAGS,
                env={**os.environ, "PEERSTER_EXIT_ON_STDIN_CLOSE": "1"},
            )
        finally:
            os.close(child_terminal)

    def wait(self) -> None:
        """Waits for the sweep to finish. Raises PeersterError with the program's output if the sweep fails."""
        output = self._forward_output()
        if self._child.wait() != 0:
            raise PeersterError(grpc.StatusCode.INVALID_ARGUMENT, output, "SWEEP_FAILED")

    def stop(self) -> None:
        """Stops the sweep if it is still running, gracefully except on Windows. Completed runs are kept."""
        if self._child.poll() is None:
            if sys.platform == "win32":
                self._child.terminate()
            else:
                os.killpg(self._child.pid, signal.SIGTERM)
            self._child.wait()
        if self._child.stdin is not None:
            self._child.stdin.close()

    def _forward_output(self) -> str:
        """Forwards the child's standard error until it closes, and returns the text without overwritten lines."""
        output = ""
        with os.fdopen(self._terminal, "rb", buffering=0) as terminal:
            while text := _read(terminal.fileno()):
                if self._shows_progress:
                    sys.stderr.write(text.replace(_OVERWRITE, "\r"))
                    sys.stderr.flush()
                output += text
        return "\n".join(line.rpartition(_OVERWRITE)[2].strip() for line in output.split("\n")).strip()


def _read(descriptor: int) -> str:
    try:
        return os.read(descriptor, 65_536).decode("utf-8", "replace")
    except OSError:  # Linux reports the end of a pseudoterminal as EIO.
        return ""
