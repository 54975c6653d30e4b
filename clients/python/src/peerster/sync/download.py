# Generated from peerster.aio by scripts/generate/unasync.py. DO NOT EDIT.
"""Progress reporting for file downloads."""

from __future__ import annotations

from collections.abc import Iterator

from peerster._responses import convert
from peerster.sync._channel import Metadata, Stream
from peerster.sync._grpc import NodeStub
from peerster.errors import client_closed
from peerster.models import DownloadProgress, File
from peerster.v1 import node_pb2 as pb


class Download(Iterator[DownloadProgress]):
    """An iterator over the progress of a download, returned by ``Node.download``.

    Updates arrive about four times per second. The download continues on the node even if the iterator is not read.
    """

    file: File | None = None
    """The downloaded file. None until the download completes."""

    def __init__(self, responses: Stream[pb.DownloadFileResponse]) -> None:
        self._responses = responses

    def __repr__(self) -> str:
        return f"<Download file={self.file!r}>"

    @classmethod
    def _open(cls, stub: NodeStub, metadata: Metadata, request: pb.DownloadFileRequest) -> Download:
        responses = Stream.open(stub.DownloadFile, request, metadata)
        responses.first()
        return cls(responses)

    def __next__(self) -> DownloadProgress:
        response = next(self._responses)
        if response.WhichOneof("event") == "progress":
            return convert(DownloadProgress, response.progress)
        self.file = convert(File, response.file)
        self._responses.finish()
        raise StopIteration

    def result(self) -> File:
        """Waits for the download to complete and returns the file.

        Raises:
            PeersterError: SOURCES_UNRESPONSIVE, CORRUPT_FILE or DOWNLOAD_CANCELED if the download fails; CLIENT_CLOSED
                if ``close`` was called. The node keeps the chunks that it has received.
        """
        for _ in self:
            pass
        if self.file is None:
            raise client_closed("the progress stream was closed; the download continues on the node")
        return self.file

    def close(self) -> None:
        """Stops the progress updates. Use ``Node.cancel_download`` to cancel the download itself."""
        self._responses.close()
