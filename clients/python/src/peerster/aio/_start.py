"""Starting Peerster's program."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from pathlib import Path

from peerster._program import Process
from peerster.aio._grpc import run


async def start_program(
    command: Sequence[str], directory: str | Path | None = None, defaults: Mapping[str, str] | None = None
) -> tuple[Process, dict[str, str]]:
    """The program, and what it says once it is up. It ends with whoever is interrupted while waiting for that. Raises PeersterError."""
    process = Process(command, directory, defaults)
    try:
        return process, await run(process.ready)
    except BaseException:
        process.kill()
        raise
