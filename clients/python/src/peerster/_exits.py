"""Explains a lost connection with the exit of the process that the client has started.

See "Processes that exit" in clients/README.md.
"""

import signal
import subprocess
import threading
import time
from collections.abc import Callable
from typing import Any
from weakref import WeakKeyDictionary

import grpc

from peerster._deadline import Deadline
from peerster.errors import PeersterError

_EXIT_TIMEOUT_SECONDS = 1.0
"""Maximum wait for the exit of a process whose connection has failed. The connection closes first."""
_POLL_INTERVAL_SECONDS = 0.001
STOP_STATUSES = (0, 69, 130, 143)
"""The exit statuses that only a request causes: a graceful stop, a failed handover, and a second SIGINT or SIGTERM."""


class ExitMonitor:
    """Observes one process of a program.

    Attributes:
        node_name: The name of a standalone node, or an empty string for a network server.
        last_line: The last line of output that is not blank.
        may_restart: True if the client has killed or restarted the node, so that reads wait for a new process.
        is_stop_requested: True if the client has called Shutdown. The call may never reach the node, so it explains no
            crash.
    """

    def __init__(self, child: subprocess.Popen[bytes], node_name: str) -> None:
        self.node_name, self.last_line = node_name, ""
        self.may_restart = self.is_stop_requested = False
        self.output_ended = threading.Event()
        self._child = child

    def describe(self) -> str:
        """Returns the exit status and the last line of output, or an empty string if the process is running."""
        status = self._child.poll() if self.output_ended.is_set() else None
        if status is None:
            return ""
        subject = f'the process of node "{self.node_name}"' if self.node_name else "the network server"
        cause = f"status {status}" if status >= 0 else f"signal {_SIGNAL_NAMES.get(-status, -status)}"
        return f"{subject} has exited with {cause}" + (self.last_line and f"; last output: {self.last_line}")

    def may_explain(self, error: PeersterError) -> bool:
        """Returns whether an exit can have caused the error. A network server also reports CLOSED for its nodes."""
        is_lost = error.is_transient and not error.reason and error.code is not grpc.StatusCode.CANCELLED
        return is_lost or (error.reason == "CLOSED" and bool(self.node_name))

    def wait(self) -> None:
        """Waits briefly for the process to exit."""
        deadline = Deadline(_EXIT_TIMEOUT_SECONDS)
        if self.output_ended.wait(_EXIT_TIMEOUT_SECONDS):
            while self._child.poll() is None and deadline.remaining():
                time.sleep(_POLL_INTERVAL_SECONDS)

    def find_crash(self) -> PeersterError | None:
        """Returns the error for a read from a watch if the process has exited and no restart is expected."""
        description = "" if self.may_restart else self.describe()
        if self.is_stop_requested and self._child.returncode in STOP_STATUSES:
            return None
        return PeersterError(grpc.StatusCode.UNAVAILABLE, description) if description else None


_SIGNAL_NAMES = {each.value: each.name for each in signal.Signals}
_monitors: WeakKeyDictionary[Any, Callable[[], ExitMonitor]] = WeakKeyDictionary()


def monitor_calls(stub: object, current_monitor: Callable[[], ExitMonitor]) -> None:
    """Records that the methods of a gRPC stub call a process that the client has started."""
    _monitors.update(dict.fromkeys(vars(stub).values(), current_monitor))


def find_monitor(method: object) -> ExitMonitor | None:
    """Returns the monitor of the process that a call of a stub's method would reach, if the client started it."""
    current_monitor = _monitors.get(method)
    return None if current_monitor is None else current_monitor()
