"""Streaming results of file searches."""

from peerster._responses import convert
from peerster.aio._channel import ItemStream, Metadata, Stream, call
from peerster.aio._grpc import NodeStub
from peerster.models import SearchEnded, SearchMatch
from peerster.v1 import node_pb2 as pb


class Search(ItemStream[SearchMatch]):
    """An iterator over the matches of a file search, returned by ``Node.search``.

    The iteration ends when the search ends. The search continues on the node even if the iterator is not read.
    """

    ended: SearchEnded | None = None
    """The final state of the search. None until the iteration ends."""

    def __init__(
        self, stub: NodeStub, metadata: Metadata, search_id: int, responses: Stream[pb.SearchFilesResponse]
    ) -> None:
        super().__init__(responses)
        self._rpc = stub
        self._metadata = metadata
        self.id = search_id
        """The ID of the search on its node."""

    def __repr__(self) -> str:
        return f"<Search id={self.id} ended={self.ended!r}>"

    @classmethod
    async def _open(cls, stub: NodeStub, metadata: Metadata, request: pb.SearchFilesRequest) -> Search:
        responses = Stream.open(stub.SearchFiles, request, metadata)
        first = await responses.first(timeout=None)  # In virtual time, the whole search precedes the first response.
        return cls(stub, metadata, first.started.search_id, responses)

    async def _accept(self, response: pb.SearchFilesResponse) -> None:
        if response.WhichOneof("event") == "found":
            self._buffer.append(convert(SearchMatch, response.found))
        else:
            self.ended = convert(SearchEnded, response.ended)
            await self._responses.finish()

    async def cancel(self) -> None:
        """Cancels the search on the node."""
        await call(self._rpc.CancelSearch, pb.CancelSearchRequest(search_id=self.id), self._metadata)

    def close(self) -> None:
        """Stops receiving matches without canceling the search."""
        self._responses.close()
