# Generated from peerster.aio by scripts/generate/unasync.py. DO NOT EDIT.
"""The progress of a download, and the contents of a file."""

from peerster._responses import convert
from peerster.sync._channel import ItemStream, Metadata, Stream
from peerster.sync._grpc import NodeStub
from peerster.errors import client_closed
from peerster.models import DownloadProgress, File
from peerster.v1 import node_pb2 as pb


class FileContents(ItemStream[bytes]):
    """An iterator over the pieces of a file. Unlike a generator, it continues after an interrupt."""

    def _accept(self, response: pb.ReadFileResponse) -> None:
        self._buffer.append(response.data)


class Download(ItemStream[DownloadProgress]):
    """An iterator over the progress of a download, returned by ``Node.download``.

    Updates arrive about four times per second. In virtual time without a speed, unchanged progress is not repeated.
    The download continues on the node even if the iterator is not read.
    """

    file: File | None = None
    """The downloaded file. None until the download completes."""

    def __repr__(self) -> str:
        return f"<Download file={self.file!r}>"

    @classmethod
    def _open(cls, stub: NodeStub, metadata: Metadata, request: pb.DownloadFileRequest) -> Download:
        responses = Stream.open(stub.DownloadFile, request, metadata)
        responses.first(timeout=None)  # In virtual time, the whole download precedes the first response.
        return cls(responses)

    def _accept(self, response: pb.DownloadFileResponse) -> None:
        if response.WhichOneof("event") == "progress":
            self._buffer.append(convert(DownloadProgress, response.progress))
        else:
            self.file = convert(File, response.file)
            self._responses.finish()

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
