"""One gossip node, wherever it runs: a process of its own, or a node of a network."""

from __future__ import annotations

import os
from collections.abc import AsyncIterator, Mapping, Sequence
from pathlib import Path
from types import TracebackType
from typing import TYPE_CHECKING

from peerster import _requests as to
from peerster._content import Content, content_of, pieces
from peerster._credentials import Directory, choose_credentials
from peerster.aio._channel import CALL_SECONDS, In, Metadata, Out, Stream, call, metadata_of, pages, upload
from peerster._program import Process, program
from peerster._requests import Seconds
from peerster._resume import Resume, Start
from peerster.v1 import node_pb2 as pb
from peerster.aio._grpc import Channel, node_stub, open_channel, run
from peerster.aio._start import start_program
from peerster.aio.download import Download
from peerster.aio.search import Search
from peerster.aio.watch import Watch

if TYPE_CHECKING:
    from peerster.aio._grpc import UnaryUnaryMultiCallable


class Node:
    """A node, driven through its API. Every method raises PeersterError.

    ``Node("127.0.0.1:10000")`` drives one that runs; ``Node.start()`` starts one, and leaving the ``with`` block stops it.
    ``tls``: the directory of ca.pem, client.pem and client-key.pem, copied from that of the node's ``-tls``; ``token``: one of its ``-token-file``.
    What is left out is as $PEERSTER_TLS and $PEERSTER_TOKEN_FILE say; "" is none.
    ``channel``: a connection of your own, with interceptors or credentials; it is closed with the node.
    """

    patience: Seconds | None = None
    """How long ``watch`` waits for each message where it is not told; ``None``: as ``watch`` says."""

    def __init__(
        self,
        address: str,
        *,
        node: str | None = None,
        network: str | None = None,
        tls: Directory | None = None,
        token: str | None = None,
        process: Process | None = None,
        channel: Channel | None = None,
    ) -> None:
        self.address = address
        self.process = process
        credentials = choose_credentials(process, channel, tls, token)
        self._metadata: Metadata = metadata_of(credentials.token, node, network)
        self._channel = channel or open_channel(address, credentials)
        self._rpc = node_stub(self._channel)

    @classmethod
    async def start(
        cls,
        name: str | None = None,
        *,
        peers: str | Node | Sequence[str | Node] = (),
        strategy: str | None = None,
        data: str | Path | None = None,
        tls: Directory | None = None,
        flags: Sequence[str] = (),
        program_path: str | None = None,
    ) -> Node:
        """Starts ``peerster node`` on ports that the system chooses. ``flags`` are added as they are, e.g. ``-antiEntropy=10``.

        ``peers``: a node to gossip with or its gossip address, or several. ``strategy``: how it spreads rumors: ``tree`` unless told otherwise, by
        which messages arrive soonest, ``mongering``, ``simple``, or the path of a strategy of your own (docs/strategies.md).
        ``data``: the directory in which it keeps its log, so that the next node started with it goes on from there.
        ``tls``: speaks TLS, with the certificates of this directory; they are made where they are missing.
        """
        command = [*program(program_path), "node", "-UIPort=0", "-gossipAddr=127.0.0.1:0", "-ready"]
        named = [] if name is None else [f"-name={name}"]
        several = [peers] if isinstance(peers, (str, Node)) else peers
        addresses = [each if isinstance(each, str) else (await each.info()).gossip_address for each in several]
        known = [f"-peers={','.join(addresses)}"] if addresses else []
        chosen = [] if strategy is None else [f"-strategy={strategy}"]
        kept = [] if data is None else [f"-data={data}"]
        secured = [] if tls is None else [f"-tls={os.fspath(tls)}"]
        argv = [*command, *named, *known, *chosen, *secured, *kept, *flags]
        process, ready = await start_program(argv, defaults={"PEERSTER_STRATEGY": "tree"})
        return cls(ready["uiAddress"], process=process)

    async def __aenter__(self) -> Node:
        return self

    async def __aexit__(self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None) -> None:
        await self.close()

    async def close(self) -> None:
        """Closes the connection, and stops the node if it was started here."""
        await self._channel.close()
        if self.process is not None:
            await run(self.process.stop)

    async def info(self) -> pb.Node:
        """Who the node is, how it is set and what it has counted."""
        return (await self._call(self._rpc.GetNode, pb.GetNodeRequest())).node

    async def send(
        self, text: str, *, destination: str = "", request_id: str = "", min_replicas: int = 0, timeout: Seconds = 10.0
    ) -> pb.SendMessageResponse:
        """Publishes a text, or with a destination sends it to that node alone. With a ``request_id`` it may be repeated safely.

        ``min_replicas``: returns once so many nodes hold the text, this one and neighbors. After ``timeout`` the error TIMED_OUT has in
        ``metadata["replicaCount"]`` how many do.
        """
        request = pb.SendMessageRequest(text=text, destination=destination, request_id=request_id)
        if 0 <= min_replicas <= 1:
            return await self._call(self._rpc.SendMessage, request)
        request.min_replicas = min_replicas
        request.timeout.CopyFrom(to.duration(timeout))
        return await self._call(self._rpc.SendMessage, request, timeout=None)

    async def messages(
        self, *, origin: str = "", kind: pb.MessageKind.ValueType = pb.MESSAGE_KIND_UNSPECIFIED, conversation: str = ""
    ) -> AsyncIterator[pb.NodeMessage]:
        """Everything that the node has accepted, oldest first, over as many pages as it takes.

        ``conversation``: only private messages from or to this node.
        """
        chosen = pb.MessageFilter(origin=origin, kind=kind, conversation=conversation)
        request = pb.ListMessagesRequest(page_size=1_000, filter=chosen)
        async for page in pages(self._rpc.ListMessages, request, self._metadata):
            for message in page.messages:
                yield message

    async def watch(
        self,
        start: Start = "now",
        *,
        origin: str = "",
        kind: pb.MessageKind.ValueType = pb.MESSAGE_KIND_UNSPECIFIED,
        conversation: str = "",
        timeout: Seconds | None = None,
        advance_time: bool = True,
    ) -> Watch:
        """Every message that the node accepts, exactly once and in the order of its log, across cuts and restarts of the node.

        The subscription stands when this returns: whatever is accepted from then on will come. ``timeout``: how long to wait for each message;
        then the error TIMED_OUT says so, and the watch can go on.
        An emulated network runs while somebody waits for the next message, and no further; the timeout is one of its time, 60 s if left out.
        ``advance_time=False``: it runs only during other calls, as for a thread that looks on; the timeout is then one of real time.
        So it is for a node that is down, which only another command brings back.
        ``start``: ``now``, ``beginning``, or the ``resume_token`` of a message, or of what ``send`` or ``info`` returned: it goes on after that.
        """
        chosen = pb.MessageFilter(origin=origin, kind=kind, conversation=conversation)
        limit = self.patience if timeout is None else timeout
        return await Watch.open(self._rpc, self._metadata, Resume(start, chosen), limit, advance_time)

    async def events(self, *kinds: pb.EventKind.ValueType, timeout: Seconds | None = None) -> Stream[pb.WatchEventsResponse]:
        """The node's trace as it happens, of these kinds or of all. It stands when this returns; it does not resume after a cut.

        ``timeout``: how long to wait for each event, as of ``watch``.
        """
        items = Stream.open(self._rpc.WatchEvents, pb.WatchEventsRequest(kinds=kinds), self._metadata, timeout)
        await items.first()
        return items

    async def add_peer(self, address: str) -> pb.Peer:
        return (await self._call(self._rpc.AddPeer, pb.AddPeerRequest(address=address))).peer

    async def remove_peer(self, address: str) -> None:
        await self._call(self._rpc.RemovePeer, pb.RemovePeerRequest(address=address))

    async def peers(self) -> list[pb.Peer]:
        return [peer async for page in pages(self._rpc.ListPeers, pb.ListPeersRequest(), self._metadata) for peer in page.peers]

    async def routes(self) -> list[pb.Route]:
        """The neighbor that packets for each node go to; a node is there once a rumor of it has come."""
        return [route async for page in pages(self._rpc.ListRoutes, pb.ListRoutesRequest(), self._metadata) for route in page.routes]

    async def share(self, content: Content, name: str = "") -> pb.NodeFile:
        """Shares a file of this machine, or bytes under a name. What happens to the file afterward changes nothing."""
        with content_of(content, name) as (base, source):
            return (await upload(self._rpc.ShareFile, pieces(base, source), self._metadata)).file

    async def share_path(self, path: str | Path) -> pb.NodeFile:
        """Shares a file under the shared directory of the node, by its path relative to that."""
        request = pb.ShareFileRequest(path=str(path))
        return (await upload(self._rpc.ShareFile, iter([request]), self._metadata)).file

    async def files(self) -> list[pb.NodeFile]:
        """What the node shares, and what it downloads or has downloaded, unfinished ones too."""
        return [file async for page in pages(self._rpc.ListFiles, pb.ListFilesRequest(), self._metadata) for file in page.files]

    async def read(self, metahash: str) -> AsyncIterator[bytes]:
        """The bytes of a file that the node has, in order."""
        async for piece in Stream.open(self._rpc.ReadFile, pb.ReadFileRequest(metahash=metahash), self._metadata):
            yield piece.data

    async def search(self, *keywords: str, budget: int = 0) -> Search:
        """Searches for files of other nodes: matches, one after the other, until the search ends. 0: a budget that grows by itself."""
        return await Search.open(self._rpc, self._metadata, pb.SearchFilesRequest(keywords=keywords, budget=budget))

    async def download(self, metahash: str, name: str, *, sources: Sequence[str] = ()) -> Download:
        """Gets a file from these nodes, or from whoever was found: progress, until the file is in the node's downloads directory."""
        return await Download.open(self._rpc, self._metadata, pb.DownloadFileRequest(metahash=metahash, name=name, sources=sources))

    async def cancel_download(self, metahash: str) -> None:
        """Ends a download; chunks that came are kept."""
        await self._call(self._rpc.CancelDownload, pb.CancelDownloadRequest(metahash=metahash))

    async def status(self) -> dict[str, int]:
        """The vector: for each origin the last id up to which everything is held."""
        return to.last_ids((await self._call(self._rpc.GetVersionVector, pb.GetVersionVectorRequest())).version_vector)

    async def await_rumors(self, last_ids: Mapping[str, int], timeout: Seconds = 10.0) -> dict[str, int]:
        """Returns once the node holds at least this vector. The error TIMED_OUT says which origins and ids are missing.

        On an emulated network the timeout is virtual, and time passes while this waits.
        """
        request = pb.AwaitRumorsRequest(version_vector=to.vector(last_ids), timeout=to.duration(timeout))
        return to.last_ids((await self._call(self._rpc.AwaitRumors, request, timeout=None)).version_vector)

    async def await_message(self, sent: pb.SendMessageResponse, timeout: Seconds = 10.0) -> None:
        """Returns once the node holds the rumor that ``send`` returned, at this node or another one. As ``await_rumors`` otherwise."""
        await self.await_rumors({sent.origin: sent.id}, timeout)

    async def shutdown(self) -> None:
        """Closes the node as SIGTERM does."""
        await self._call(self._rpc.Shutdown, pb.ShutdownRequest())

    async def _call(self, method: UnaryUnaryMultiCallable[In, Out], request: In, timeout: float | None = CALL_SECONDS) -> Out:
        return await call(method, request, self._metadata, timeout)
