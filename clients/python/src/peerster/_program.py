"""Locates the Peerster program and manages it as a child process."""

import json
import os
import select
import shutil
import signal
import subprocess
import sys
import threading
import time
import weakref
from collections import deque
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from functools import cached_property
from io import BufferedReader
from pathlib import Path
from typing import Any, cast

import grpc

from peerster._credentials import Credentials, credentials_for_program
from peerster._deadline import Deadline
from peerster._exits import STOP_STATUSES, ExitMonitor
from peerster._fork import is_inherited, make_temporary_directory, spawn
from peerster.errors import PeersterError, client_closed
from peerster_program import INSTALL_HINT, NodeNotFoundError, find_bundle, find_node

# Exceeds the capacity of a pipe, so that one read empties the pipe.
_MAX_CHUNK_BYTES = 1 << 17
_MAX_OUTPUT_LINES = 200
_DRAIN_TIMEOUT_SECONDS = 2.0
"""Maximum wait for the output pipe to close. A descendant of the program can keep the pipe open."""
_EXIT_POLL_INTERVAL_SECONDS = 0.005
_START_TIMEOUT_SECONDS = 20.0
STOP_TIMEOUT_SECONDS = 5.0
_KILLED_STATUS = 1 if sys.platform == "win32" else -signal.SIGKILL
_READY_PREFIX = '{"ready":true'

# Windows ignores start_new_session. A new process group has the same effect on Ctrl-C.
if sys.platform == "win32":
    CREATION_FLAGS = subprocess.CREATE_NEW_PROCESS_GROUP
else:
    CREATION_FLAGS = 0


def find_program(path_option: str | None = None) -> list[str]:
    """Returns the command that runs Peerster.

    The search order is ``path_option``, $PEERSTER_PROGRAM, the program in this package, dist/peerster.cjs in an
    enclosing repository, and the PATH.
    Raises PeersterError with reason NOT_STARTED if the program or a supported version of Node.js is not found.
    """
    named = path_option or os.environ.get("PEERSTER_PROGRAM")
    path = Path(named).absolute() if named else find_bundle()
    # The command that npm installs is a symbolic link to peerster.cjs.
    if path is not None and path.is_file() and ".cjs" in (path.suffix, path.resolve().suffix):
        try:
            return [find_node(), str(path)]
        except NodeNotFoundError as error:
            raise PeersterError(grpc.StatusCode.UNAVAILABLE, str(error), "NOT_STARTED") from error
    found = (path and shutil.which(str(path))) or shutil.which(named or "peerster")
    if found is None:
        problem = "is not an executable file" if path is not None and path.exists() else "does not exist"
        message = (
            f"{named} {problem}: correct the program path (see PEERSTER_PROGRAM), or unset it to use the default"
            if named
            else f"cannot find the peerster program: {INSTALL_HINT}"
        )
        raise PeersterError(grpc.StatusCode.UNAVAILABLE, message, "NOT_STARTED")
    return [os.path.abspath(found)]


def private_node_paths(flags: Sequence[str]) -> dict[str, str]:
    """Returns the ``private_paths`` of a node. If ``flags`` name a directory, a token keeps other users out of it."""
    given = {flag.lstrip("-").partition("=")[0] for flag in flags if flag.startswith("-")}
    paths = {"shared": "_SharedFiles", "downloads": "_Downloads"}
    if given & paths.keys():
        paths["token-file"] = "token"
    return {flag: name for flag, name in paths.items() if flag not in given}


class Process:
    """A child process that runs Peerster.

    The child exits when its standard input closes, so it cannot outlive this process, even after SIGKILL.

    Attributes:
        command: Command line of the current child.
        ready_message: The JSON object that the program printed when it last became ready. Empty before then.
    """

    def __init__(
        self,
        command: Sequence[str],
        directory: str | Path | None = None,
        private_paths: Mapping[str, str] | None = None,
    ) -> None:
        """Starts the program in ``directory``.

        ``private_paths`` maps additional flags to names in a temporary directory, which only this user can access and
        which ``stop`` removes.
        """
        self._remove_private_directory: Callable[[], object] = lambda: None
        if private_paths:
            private, remove = make_temporary_directory()
            self._remove_private_directory = weakref.finalize(self, remove)
            command = [*command, *(f"--{flag}={Path(private, name)}" for flag, name in private_paths.items())]
        self.ready_message: dict[str, Any] = {}
        self._directory = os.path.abspath(directory or ".")
        # Without a terminal, a node prints nothing by default. Failure reports quote its output.
        self._env = {"PEERSTER_OUTPUT": "text", **os.environ, "PEERSTER_EXIT_ON_STDIN_CLOSE": "1"}
        self._output: deque[str] = deque(maxlen=_MAX_OUTPUT_LINES)
        # The reader holds this lock from reading a chunk until it has stored the chunk's lines.
        self._chunk_stored = threading.Condition()
        # ``stop`` can run on a worker thread, and several clients can share a process.
        self._child_lock = threading.RLock()
        self._is_stopped = False
        self._replaced_monitor: ExitMonitor | None = None
        self._unexpected_exits: list[str] = []
        self.respawn(command)

    def __repr__(self) -> str:
        return f"<Process pid={self.pid} returncode={self._child.poll()}>"

    @property
    def output(self) -> list[str]:
        """The last 200 lines of standard output and standard error, including lines from before a restart."""
        with self._chunk_stored:
            self._wait_for_reader()
            return list(self._output)

    def clear_output(self) -> None:
        """Discards the output that the program has written so far."""
        with self._chunk_stored:
            self._wait_for_reader()
            self._output.clear()

    @property
    def is_running(self) -> bool:
        """Whether the current child has not exited yet."""
        return self._child.poll() is None

    @property
    def pid(self) -> int:
        """The process ID of the current child."""
        return self._child.pid

    @cached_property
    def credentials(self) -> Credentials:
        """The credentials that the program accepts. Valid only after the program is ready."""
        return credentials_for_program(self.ready_message)

    def respawn(self, command: Sequence[str]) -> None:
        """Starts a new child with the same directory and environment. The previous child must have been killed.

        Raises:
            PeersterError: CLIENT_CLOSED after ``stop``; NOT_STARTED if the program or its directory cannot be used.
        """
        with self._child_lock:
            if self._is_stopped:
                raise client_closed()
            try:
                if self.ready_message:  # A test may have deleted the temporary directory in which it started a node.
                    os.makedirs(self._directory, exist_ok=True)
                self._spawn(command)
            except OSError as error:
                message = f"cannot start {command[0]} in {self._directory}: {error}"
                raise PeersterError(grpc.StatusCode.UNAVAILABLE, message, "NOT_STARTED") from error

    def wait_for_start(self) -> None:
        """Waits up to 20 seconds for the program to become ready or to exit.

        This method changes nothing, because it continues on its worker thread after the call that it serves has been
        canceled.
        """
        self._ready_or_exited.wait(_START_TIMEOUT_SECONDS)

    def require_ready(self) -> None:
        """Checks the outcome of ``wait_for_start``.

        Raises:
            PeersterError: NOT_STARTED if the program has exited or is not ready yet. The program is killed.
        """
        if self._is_ready:
            return
        within = "" if self._ready_or_exited.is_set() else f" within {_START_TIMEOUT_SECONDS:g} s"
        self.kill()
        output = "\n".join(self._startup_output) or "(none)"
        message = f"the program did not start{within}; output:\n{output}"
        raise PeersterError(grpc.StatusCode.UNAVAILABLE, message, "NOT_STARTED")

    def stop(self, timeout: float = STOP_TIMEOUT_SECONDS) -> None:
        """Closes standard input and waits for the program to exit. Kills it after ``timeout`` seconds.

        Unlike SIGTERM, closing standard input does not make a node hand over its messages.
        """
        if is_inherited(self._child):
            return
        with self._child_lock:
            self._is_stopped = True
        if self._child.stdin is not None:
            self._child.stdin.close()
        self._wait_for_exit(self.pid, timeout)
        self.kill()
        self._remove_private_directory()

    def kill(self) -> None:
        """Kills the program and waits for it to exit."""
        with self._child_lock:
            if self.is_running:  # An earlier exit stays unexpected.
                self._allowed_statuses.add(_KILLED_STATUS)
            self._kill_child()
            self._reap()
            self._record_exit()

    def _restart_command(self) -> list[str]:
        """Returns the command that starts a node again with the name and the ports that it chose at startup."""
        flags: list[str] = self.ready_message["restartFlags"]
        # After an earlier restart, the command already ends with the flags.
        return self.command if self.command[-len(flags) :] == flags else [*self.command, *flags]

    def _current_monitor(self) -> ExitMonitor:
        return self._replaced_monitor or self._monitor

    @contextmanager
    def _restarting(self) -> Iterator[None]:
        """Attributes failed calls to the old child until the client has reconnected, so that they wait for no exit."""
        self._monitor.may_restart, self._replaced_monitor = True, self._monitor
        try:
            yield
        finally:
            self._replaced_monitor = None
            self._monitor.may_restart |= not self._is_ready

    def _take_unexpected_exits(self) -> list[str]:
        """Returns the cause and the last output of each unexpected exit since the previous call."""
        with self._child_lock:
            self._record_exit()
            exits, self._unexpected_exits = self._unexpected_exits, []
            return exits

    def _record_exit(self) -> None:
        status = self._child.poll()
        if self._is_ready and status is not None and status not in self._allowed_statuses:
            self._allowed_statuses.add(status)  # Each exit is recorded once.
            self._reader.join(_DRAIN_TIMEOUT_SECONDS)
            self._unexpected_exits.append(self._monitor.describe())

    def _wait_for_exit(self, pid: int, timeout: float = STOP_TIMEOUT_SECONDS) -> None:
        """Waits until the child with the given ID has exited or has been replaced, for at most ``timeout`` seconds."""
        deadline = Deadline(timeout)  # The timeout of Popen.wait would never expire under a frozen clock.
        while self.pid == pid and self.is_running and deadline.remaining():
            time.sleep(_EXIT_POLL_INTERVAL_SECONDS)

    def _spawn(self, command: Sequence[str]) -> None:
        self.command = list(command)
        # Start the child in a new session so that Ctrl-C does not reach it. The test runner can then shut it down
        # cleanly.
        self._child = spawn(
            command,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            cwd=self._directory,
            start_new_session=True,
            creationflags=CREATION_FLAGS,
            env=self._env,
        )
        self._pipe = cast(BufferedReader, self._child.stdout)
        self._is_ready = False
        self._allowed_statuses: set[int] = set(STOP_STATUSES)
        self._startup_output: deque[str] = deque(maxlen=_MAX_OUTPUT_LINES)  # Without the lines of earlier children.
        self._ready_or_exited = threading.Event()
        self._monitor = ExitMonitor(self._child, self.ready_message.get("name", ""))
        arguments = (self._pipe, self._ready_or_exited, self._monitor)
        self._reader = threading.Thread(target=self._read, args=arguments, daemon=True)
        self._reader.start()

    def _wait_for_reader(self) -> None:
        if _has_unread_bytes(self._pipe):
            self._chunk_stored.wait(_DRAIN_TIMEOUT_SECONDS)

    def _kill_child(self) -> None:
        if not self.is_running:
            return
        if sys.platform == "win32":
            self._child.kill()
        else:
            os.killpg(self._child.pid, signal.SIGKILL)

    def _reap(self) -> None:
        self._child.wait()
        self._reader.join(_DRAIN_TIMEOUT_SECONDS)
        if self._child.stdin is not None:
            self._child.stdin.close()

    def _read(self, pipe: BufferedReader, ready_or_exited: threading.Event, monitor: ExitMonitor) -> None:
        partial_line = b""
        while not pipe.closed:
            _wait_until_readable(pipe)
            with self._chunk_stored:
                if chunk := pipe.read1(_MAX_CHUNK_BYTES):
                    *lines, partial_line = (partial_line + chunk).split(b"\n")
                else:
                    lines = [partial_line] if partial_line else []
                    pipe.close()
                for line in lines:
                    # A decoding error would stop the reader and block the program.
                    self._store(line.decode(errors="replace").rstrip("\r"), ready_or_exited, monitor)
                self._chunk_stored.notify_all()
        monitor.output_ended.set()
        ready_or_exited.set()

    def _store(self, line: str, ready_or_exited: threading.Event, monitor: ExitMonitor) -> None:
        if not ready_or_exited.is_set() and line.startswith(_READY_PREFIX):
            self.ready_message = json.loads(line)
            monitor.node_name = self.ready_message.get("name", "")
            self._is_ready = True
            ready_or_exited.set()
        else:
            self._output.append(line)
            monitor.last_line = line.strip() or monitor.last_line
            if not self._is_ready:
                self._startup_output.append(line)


def _has_unread_bytes(pipe: BufferedReader, timeout_ms: int | None = 0) -> bool:
    """Returns whether a read would not block. Always returns False on Windows, which cannot poll a pipe."""
    if sys.platform == "win32" or pipe.closed:
        return False
    poller = select.poll()
    poller.register(pipe, select.POLLIN)
    return bool(poller.poll(timeout_ms))


def _wait_until_readable(pipe: BufferedReader) -> None:
    if not _has_unread_bytes(pipe, timeout_ms=None):
        pipe.peek(1)
