"""Starts the Peerster program."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path

from peerster._program import Process
from peerster.aio._grpc import run_blocking


async def start_program(command: Sequence[str], directory: str | Path | None = None) -> Process:
    """Starts a program and waits until it is ready. Raises PeersterError with reason NOT_STARTED."""
    process = Process(command, directory)
    await wait_until_ready(process)
    return process


async def wait_until_ready(process: Process) -> None:
    """Waits for the ready message. Kills the process if the wait fails or is interrupted."""
    try:
        await run_blocking(process.wait_until_ready)
    except BaseException:
        process.kill()
        raise
