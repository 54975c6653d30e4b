"""Prepares files for upload to a node. Shared by the synchronous and asyncio clients."""

from __future__ import annotations

import io
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import BinaryIO

from peerster.v1 import node_pb2 as pb

Content = str | Path | bytes
"""The path of a local file, or the contents of a file."""

_UPLOAD_CHUNK_BYTES = 64 * 1024


@contextmanager
def open_content(content: Content, name: str) -> Iterator[tuple[str, BinaryIO]]:
    """Yields the base name and a binary stream. Raises OSError if the file is unreadable, and ValueError for bytes
    without a name.
    """
    if isinstance(content, bytes):
        if name == "":
            raise ValueError("a name is required to share bytes: call share(content, name)")
        yield name, io.BytesIO(content)
        return
    with Path(content).open("rb") as file:
        yield name or Path(content).name, file


def upload_requests(name: str, source: BinaryIO) -> Iterator[pb.ShareFileRequest]:
    """Yields the ShareFile requests: first the name, then the contents in pieces."""
    yield pb.ShareFileRequest(name=name)
    while data := source.read(_UPLOAD_CHUNK_BYTES):
        yield pb.ShareFileRequest(data=data)
