# Generated from peerster.aio by scripts/generate/unasync.py. DO NOT EDIT.
"""Starts the Peerster program."""

from collections.abc import Mapping, Sequence
from pathlib import Path

from peerster._program import Process
from peerster.sync._grpc import run_blocking
from peerster.sync._interrupts import defer_interrupts


def start_program(
    command: Sequence[str], directory: str | Path | None = None, private_paths: Mapping[str, str] | None = None
) -> Process:
    """Starts a program and waits until it is ready. Raises PeersterError with reason NOT_STARTED."""
    process = None
    try:
        with defer_interrupts():
            process = Process(command, directory, private_paths)
        run_blocking(process.wait_for_start)
        process.require_ready()
        return process
    except BaseException:
        if process is not None:
            process.kill()
        raise


def start_dedicated_server(command: Sequence[str], directory: str | Path | None) -> Process:
    """Starts the server of one network. If ``directory`` is set, a token keeps other local users out of it."""
    return start_program(command, directory, None if directory is None else {"token-file": "token"})
