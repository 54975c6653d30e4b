"""Prepares files for upload to a node. Shared by the synchronous and asyncio clients."""

import io
import os
import reprlib
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import BinaryIO

from peerster._requests import text
from peerster.v1 import node_pb2 as pb

Content = str | Path | bytes
"""The path of a local file, or the contents of a file."""

_UPLOAD_CHUNK_BYTES = 256 * 1024


@contextmanager
def open_content(content: Content, name: str) -> Iterator[tuple[str, BinaryIO]]:
    """Yields the base name and a binary stream. Raises OSError if the file is unreadable, and ValueError for bytes
    without a name.
    """
    if not isinstance(content, str | os.PathLike | bytes | bytearray | memoryview):
        raise TypeError(f"invalid content {reprlib.repr(content)}: must be a path or bytes")
    if isinstance(content, bytes | bytearray | memoryview):
        if name == "":
            raise ValueError("a name is required to share bytes: call share(content, name)")
        yield text("name", name), io.BytesIO(content)
        return
    with Path(content).open("rb") as file:
        yield text("name", name or Path(content).name), file


def upload_requests(name: str, source: BinaryIO) -> Iterator[pb.ShareFileRequest]:
    """Yields the ShareFile requests: first the name, then the contents in pieces."""
    yield pb.ShareFileRequest(name=name)
    try:
        while data := source.read(_UPLOAD_CHUNK_BYTES):
            yield pb.ShareFileRequest(data=data)
    except OSError as error:
        error.filename = error.filename or getattr(source, "name", name)  # Only `open` sets the file name.
        raise
