"""Generates peerster.sync from peerster.aio by removing async and await."""

import re
import sys
from pathlib import Path

WORDS = {
    "aio": "sync",
    "AsyncIterable": "Iterable",
    "AsyncIterator": "Iterator",
    "StopAsyncIteration": "StopIteration",
    "__aenter__": "__enter__",
    "__aexit__": "__exit__",
    "__aiter__": "__iter__",
    "__anext__": "__next__",
    "anext": "next",
}
HEADER = "# Generated from peerster.aio by scripts/generate/unasync.py. DO NOT EDIT.\n"


def without_async(source: str) -> str:
    # These overloads accept coroutine functions, which the synchronous client cannot run.
    source = re.sub(r" *@overload  # asyncio only\n.*?: \.\.\.\n\n", "", source, flags=re.S)
    source = re.sub(r"^.*  # asyncio only\n", "", source, flags=re.M)
    source = re.sub(r"\b(async|await) +", "", source)
    return HEADER + re.sub(r"\b\w+\b", lambda word: WORDS.get(word.group(), word.group()), source)


def main(package: Path) -> None:
    for path in sorted((package / "aio").glob("*.py")):
        if path.name not in ("__init__.py", "_fiber.py", "_grpc.py", "_interrupts.py", "_socket.py"):
            (package / "sync" / path.name).write_text(without_async(path.read_text(encoding="utf-8")), encoding="utf-8")


if __name__ == "__main__":
    main(Path(sys.argv[1]))
