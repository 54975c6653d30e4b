"""Keeps a forked worker from affecting the programs, directories and connections of its parent.

A worker inherits the pipe whose end tells a program to exit, so it closes its copy at once. It also inherits the
parent's objects, whose cleanup code would run when the worker exits. Those objects do nothing when they are closed.
"""

import ctypes
import os
import shutil
import subprocess
import tempfile
import threading
import weakref
from collections.abc import Callable, Sequence
from typing import Any

_tracked: weakref.WeakValueDictionary[int, object] = weakref.WeakValueDictionary()
_inherited: dict[int, object] = {}
_spawn_lock = threading.RLock()
"""Prevents a fork between the creation of a pipe and its registration."""


def track(resource: object) -> None:
    """Registers an object that only the current process may close."""
    _tracked[id(resource)] = resource


def is_inherited(resource: object) -> bool:
    """Returns whether an object was registered by a process from which the current process was forked."""
    return id(resource) in _inherited


def spawn(command: Sequence[str], **options: Any) -> subprocess.Popen[bytes]:
    """Starts a child whose standard input is a pipe that no forked worker keeps open."""
    with _spawn_lock:
        child = subprocess.Popen(command, stdin=subprocess.PIPE, **options)
        track(child)
    return child


def make_temporary_directory() -> tuple[str, Callable[[], None]]:
    """Returns a new private directory, and a function that removes it unless a forked worker calls the function."""
    path, owner = tempfile.mkdtemp(prefix="peerster-"), os.getpid()

    def remove() -> None:
        if os.getpid() == owner:
            shutil.rmtree(path, ignore_errors=True)

    return path, remove


def _disown() -> None:
    _spawn_lock.release()
    _inherited.update(_tracked)
    # Never finalize the objects, even at exit. gRPC's finalizers would shut down sockets that the parent still uses.
    ctypes.pythonapi.Py_IncRef(ctypes.py_object(_inherited))
    for resource in _inherited.values():
        if isinstance(resource, subprocess.Popen) and resource.stdin is not None:
            resource.stdin.close()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(before=_spawn_lock.acquire, after_in_parent=_spawn_lock.release, after_in_child=_disown)
