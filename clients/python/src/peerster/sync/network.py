# Made from peerster.aio by scripts/clients/unasync.py. DO NOT EDIT.
"""Whole networks of nodes: in virtual time, on real sockets, as processes, or those that run already."""

from __future__ import annotations

import os
import warnings
from collections import Counter
from collections.abc import Iterator, Iterable, Mapping, Sequence
from pathlib import Path
from types import TracebackType
from typing import TYPE_CHECKING

from peerster import _requests as to
from peerster.sync._channel import CALL_SECONDS, In, Metadata, Out, Stream, call, metadata_of, pages
from peerster._credentials import Directory, choose_credentials
from peerster._creation import Engine, ExternalProgramOrDirectory, ProgramInterface, creation
from peerster._program import Process, program
from peerster._requests import Seconds
from peerster._resume import Start
from peerster.faults import Names, partition
from peerster.sync._grpc import Channel, network_stub, open_channel, run
from peerster.sync._start import start_program
from peerster.sync.node import Node
from peerster.sync.watch import Watch
from peerster.v1alpha import network_pb2 as pb
from peerster.v1.node_pb2 import MESSAGE_KIND_RUMOR, MESSAGE_KIND_UNSPECIFIED, MessageKind

if TYPE_CHECKING:
    from peerster.sync._grpc import UnaryUnaryMultiCallable


class Network:
    """A network, driven through its API. Every method raises PeersterError. Times are seconds of the network's own time.

    ``Network.start(topology="line", nodes=5)`` starts a server with one; ``Network("127.0.0.1:11000", "net1")`` drives one that is there,
    and ``Network.create("127.0.0.1:11000", request)`` makes one on a server that is there.
    Leaving the ``with`` block of one that was started here ends it and everything in it. ``network["n1"]`` is a node.
    ``tls``, ``token``: how the server is reached over TLS, as of ``Node``.
    ``channel``: a connection of your own, with interceptors or credentials; it is closed with the network.
    """

    seed: int | None = None
    """Of everything left to chance, where the network was started here."""
    patience: Seconds | None = None
    """That of its nodes, and of its own ``watch``."""
    existed = False
    """Whether ``open`` has found it. An emulated network ends with its server, and is a new one then."""
    notes: Sequence[str] = ()
    """What its server left out or took for granted when the network was made here: a line each."""

    def __init__(
        self,
        address: str,
        name: str = "",
        *,
        tls: Directory | None = None,
        token: str | None = None,
        process: Process | None = None,
        channel: Channel | None = None,
    ) -> None:
        self.address = address
        self.name = name
        self.process = process
        self._credentials = choose_credentials(process, channel, tls, token)
        self._metadata: Metadata = metadata_of(self._credentials.token, network=name)
        self._given_channel = channel
        self._channel = channel or open_channel(address, self._credentials)
        self._rpc = network_stub(self._channel)
        self._nodes: dict[str, Node] = {}

    @classmethod
    def start(
        cls,
        *,
        topology: str | Sequence[tuple[str, str]] = "line",
        nodes: int = 5,
        file: str | Path | None = None,
        files: Sequence[str] = (),
        engine: Engine | None = None,
        seed: int | None = None,
        settings: Mapping[str, float] | None = None,
        strategy: str | None = None,
        delay: Seconds | None = None,
        loss: float = 0.0,
        max_output_lines: int = 0,
        external: ExternalProgramOrDirectory | None = None,
        interface: ProgramInterface | None = None,
        storage: bool = False,
        attach: str | os.PathLike[str] | None = None,
        tls: Directory | None = None,
        directory: str | Path | None = None,
        program_path: str | None = None,
    ) -> Network:
        """Starts a server with one network: of a topology by its name (``docs/cli.md`` lists them), of links, or of a network file.

        ``files``: those that the network file names, by their paths there.

        ``strategy``: how nodes spread rumors: ``tree``, ``mongering`` or ``simple`` (docs/strategies.md). Unless told otherwise as the file says, or ``tree``,
        by which messages arrive soonest; ``mongering`` beside external programs.

        ``engine``: ``emulated`` unless a file or ``external`` asks for another. ``external``: an external program for all nodes
        (docs/external-nodes.md), or its directory, if its files say how it is built and started. It builds and runs here. ``interface``: how its nodes are
        connected: ``sockets``, as processes, unless told otherwise; ``stdio`` (JSON Lines), in virtual time (docs/stdio-nodes.md); or ``maelstrom``
        (docs/maelstrom.md). ``attach``: a list of nodes that run already, anywhere, for the engine ``attached`` (docs/attached.md); it may also be named by
        ``PEERSTER_NETWORK_SERVE_ATTACH`` in the environment. ``storage``: nodes have their logs on disk, and go on with them after a restart. ``directory``: where nodes on real sockets have ``_SharedFiles`` and ``_Downloads``, if not here. ``tls``: the server speaks TLS, with the certificates of this directory; they
        are made where they are missing.
        """
        shape = (topology, nodes, file, files)
        request = creation(*shape, engine, seed, settings, strategy, delay, loss, max_output_lines, external, interface, storage)
        command = [*program(program_path), "network", "serve", "--port", "0", "--ready", *(["--allow-programs"] if external else [])]
        secured = [] if tls is None else ["--tls", os.path.abspath(tls)]
        attached = [] if attach is None else ["--attach", os.path.abspath(attach)]
        process, ready = start_program([*command, *secured, *attached], directory)
        return cls(ready["address"], process=process)._create(request)

    @classmethod
    def create(cls, address: str, request: pb.CreateNetworkRequest, *, tls: Directory | None = None, token: str | None = None) -> Network:
        """Makes a network on a server that runs already, here or on another machine. It stays there until ``delete``."""
        return cls(address, tls=tls, token=token)._create(request)

    @classmethod
    def open(
        cls,
        address: str,
        name: str,
        *,
        topology: str | Sequence[tuple[str, str]] | None = None,
        nodes: int = 5,
        file: str | Path | None = None,
        files: Sequence[str] = (),
        engine: Engine | None = None,
        seed: int | None = None,
        settings: Mapping[str, float] | None = None,
        strategy: str | None = None,
        external: ExternalProgramOrDirectory | None = None,
        storage: bool = False,
        tls: Directory | None = None,
        token: str | None = None,
    ) -> Network:
        """The network of this name on a server that runs already: made, or found again as it stands; ``existed`` says which.

        The rest is as of ``start``. What is given must be as it was when the network was made, with a topology also ``nodes``; what is left out may be anything. With neither topology nor
        file a new one has no nodes yet. It stays there until ``delete``. Networks of ``peerster network serve --data DIR`` with real sockets come back with their
        server, and with ``storage`` their nodes have all that they held.
        """
        request = creation(topology, nodes, file, files, engine, seed, settings, strategy, None, 0.0, 0, external, None, storage)
        request.name, request.open_existing = name, True
        network = cls.create(address, request, tls=tls, token=token)
        try:
            for note in network.notes:
                warnings.warn(note, stacklevel=2)
        except Warning:  # where they are errors
            network.close()
            raise
        return network

    def __enter__(self) -> Network:
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None) -> None:
        self.close()

    def close(self) -> None:
        """Closes the connections, and ends the network if it was started here."""
        for node in self._nodes.values():
            node.close()
        self._channel.close()
        if self.process is not None:
            run(self.process.stop)

    def __getitem__(self, name: str) -> Node:
        """A node by its name. It is not looked for until it is called."""
        if not isinstance(name, str):
            raise TypeError(f'nodes go by their names, as network["n1"], and {name!r} is none; network.nodes() lists them')
        if name not in self._nodes:
            channel = self._given_channel or open_channel(self.address, self._credentials)
            self._nodes[name] = Node(self.address, node=name, network=self.name, token=self._credentials.token, channel=channel)
            self._nodes[name].patience = self.patience
        return self._nodes[name]

    def __iter__(self) -> Iterator[str]:
        """The names of the nodes that are not gone, as of a dict."""
        for each in self.states():
            yield each.name

    def nodes(self) -> list[Node]:
        """The nodes that are not gone, in the order in which they were added."""
        return [self[each.name] for each in self.states()]

    def states(self) -> Iterator[pb.NetworkNode]:
        """Every node that is not gone, with what it does and where it is reached."""
        request = pb.ListNodesRequest(network=self.name, page_size=1_000)
        for page in pages(self._rpc.ListNodes, request, self._metadata):
            for node in page.nodes:
                yield node

    def names(self) -> list[str]:
        """All networks of the server, by their names."""
        return [each.name for page in pages(self._rpc.ListNetworks, pb.ListNetworksRequest(), self._metadata) for each in page.networks]

    def delete(self) -> None:
        """Ends the network and everything in it; its server goes on."""
        self._call(self._rpc.DeleteNetwork, pb.DeleteNetworkRequest(network=self.name))

    def describe(self) -> pb.GetNetworkResponse:
        return self._call(self._rpc.GetNetwork, pb.GetNetworkRequest(network=self.name))

    def add_node(
        self, name: str = "", *, neighbors: Sequence[str] = (), settings: Mapping[str, float] | None = None, strategy: str | None = None
    ) -> Node:
        """A new node, linked with its neighbors. ``strategy``: how it spreads rumors, if not as its network."""
        new = pb.NewNode(name=name, neighbors=neighbors, settings=settings or {}, strategy=strategy or "")
        added = self._call(self._rpc.AddNodes, pb.AddNodesRequest(network=self.name, nodes=[new]))
        return self[added.nodes[0].name]

    def remove(self, names: Names) -> list[str]:
        return list((self._call(self._rpc.RemoveNodes, pb.RemoveNodesRequest(network=self.name, nodes=to.nodes(names)))).names)

    def crash(self, names: Names) -> list[str]:
        """Nodes stop in the middle of whatever they do."""
        return list((self._call(self._rpc.CrashNodes, pb.CrashNodesRequest(network=self.name, nodes=to.nodes(names)))).names)

    def restart(self, names: Names, *, keep_memory: bool = True) -> list[str]:
        """Crashed nodes come back, with all that they held or as new nodes under their old names."""
        memory = pb.NODE_MEMORY_KEPT if keep_memory else pb.NODE_MEMORY_LOST
        request = pb.RestartNodesRequest(network=self.name, nodes=to.nodes(names), memory=memory)
        return [each.name for each in (self._call(self._rpc.RestartNodes, request)).nodes]

    def pause(self, names: Names) -> list[str]:
        return list((self._call(self._rpc.PauseNodes, pb.PauseNodesRequest(network=self.name, nodes=to.nodes(names)))).names)

    def resume(self, names: Names) -> list[str]:
        return list((self._call(self._rpc.ResumeNodes, pb.ResumeNodesRequest(network=self.name, nodes=to.nodes(names)))).names)

    def link(self, a: str, b: str) -> None:
        self._call(self._rpc.AddLinks, pb.AddLinksRequest(network=self.name, links=to.links([(a, b)])))

    def unlink(self, a: str, b: str) -> None:
        self._call(self._rpc.RemoveLinks, pb.RemoveLinksRequest(network=self.name, links=to.links([(a, b)])))

    def send_from_all(self) -> list[str]:
        """Every node that is up publishes a text of its own. Returns these texts."""
        texts = {name: f"from {name}" for name in self._up()}
        for name, text in texts.items():
            self[name].send(text)
        return list(texts.values())

    def undelivered(self, texts: Iterable[str]) -> list[str]:
        """What is wrong where every node that is up should have each of these rumors once and no others, a line each."""
        wanted, wrong = Counter(texts), []
        for name in self._up():
            had = Counter([message.text for message in self[name].messages(kind=MESSAGE_KIND_RUMOR)])
            for what, those in ("lacks", wanted - had), ("has too much:", had - wanted):
                if those:
                    wrong.append(f"{name} {what} {', '.join(sorted(those.elements()))}")
        return wrong

    def add_fault(self, *faults: pb.Fault) -> list[str]:
        """Puts faults in force (``peerster.faults`` makes them) and returns their ids."""
        return list((self._call(self._rpc.AddFaults, pb.AddFaultsRequest(network=self.name, faults=faults))).ids)

    def partition(self, side: Names, other: Names | None = None, *, one_way: bool = False) -> str:
        """Cuts the network in two; returns the fault's id."""
        return (self.add_fault(partition(side, other, one_way=one_way)))[0]

    def heal(self, *ids: str) -> list[str]:
        """Ends these faults, or all."""
        return list((self._call(self._rpc.HealFaults, pb.HealFaultsRequest(network=self.name, ids=ids))).ids)

    def faults(self) -> list[pb.Fault]:
        request = pb.ListFaultsRequest(network=self.name)
        return [fault for page in pages(self._rpc.ListFaults, request, self._metadata) for fault in page.faults]

    def play(self, *entries: pb.TimelineEntry) -> None:
        """Plans commands for later; their times count from now."""
        self._call(self._rpc.RunTimeline, pb.RunTimelineRequest(network=self.name, entries=entries))

    def advance(self, time: Seconds) -> float:
        """Lets so much time pass: at once on an emulated network. Returns the network's time, in seconds."""
        request = pb.AdvanceRequest(network=self.name, duration=to.duration(time))
        return (self._call(self._rpc.Advance, request, timeout=None)).time.ToTimedelta().total_seconds()

    def await_converged(self, timeout: Seconds = 60.0) -> dict[str, int]:
        """Returns once every node that is up holds every rumor that any of them holds. The error TIMED_OUT says who lacks what, and why."""
        request = pb.AwaitConvergedRequest(network=self.name, timeout=to.duration(timeout))
        return to.last_ids((self._call(self._rpc.AwaitConverged, request, timeout=None)).version_vector)

    def run_until(self, *, event: pb.NetworkEventFilter | None = None, count: int = 1, timeout: Seconds = 60.0) -> bool:
        """Lets time pass until something has happened so many times. Whether it did before the timeout."""
        condition = pb.EventCondition(filter=event, count=count)
        request = pb.RunUntilRequest(network=self.name, event=condition, timeout=to.duration(timeout))
        return (self._call(self._rpc.RunUntil, request, timeout=None)).condition_met

    def run_until_held(self, last_ids: Mapping[str, int], names: Names = "*", timeout: Seconds = 60.0) -> bool:
        """Lets time pass until these nodes hold at least this vector. Whether they did before the timeout."""
        condition = pb.DeliveredCondition(nodes=to.nodes(names), version_vector=to.vector(last_ids))
        request = pb.RunUntilRequest(network=self.name, delivered=condition, timeout=to.duration(timeout))
        return (self._call(self._rpc.RunUntil, request, timeout=None)).condition_met

    def set_speed(self, speed: float) -> None:
        """Seconds of an emulated network that pass in a real one; 0: as fast as it can, and only while a call waits."""
        self._call(self._rpc.SetSpeed, pb.SetSpeedRequest(network=self.name, speed=speed))

    def watch(
        self,
        start: Start = "now",
        *,
        origin: str = "",
        kind: MessageKind.ValueType = MESSAGE_KIND_UNSPECIFIED,
        timeout: Seconds | None = None,
        advance_time: bool = True,
    ) -> Watch:
        """What every node accepts, in one stream, as ``Node.watch``: each message has its ``node``, and comes once from each.

        ``start=message.resume_token`` goes on after a message, at every node: so a program survives its own restart, and that of the server.
        """
        return self["*"].watch(start, origin=origin, kind=kind, timeout=timeout, advance_time=advance_time)

    def events(
        self, event_filter: pb.NetworkEventFilter | None = None, *, timeout: Seconds | None = None
    ) -> Stream[pb.WatchNetworkResponse]:
        """What happens at every node and on every link. It stands when this returns. ``timeout``: how long to wait for each answer."""
        request = pb.WatchNetworkRequest(network=self.name, filter=event_filter)
        responses = Stream.open(self._rpc.WatchNetwork, request, self._metadata, timeout)
        responses.first()
        return responses

    def explain(self, origin: str = "", number: int = 0, node: str = "") -> pb.ExplainResponse:
        """Why a rumor has not reached a node, or (without arguments) why the network has not converged. ``text`` says it in words."""
        rumor = pb.RumorAtNode(origin=origin, id=number, node=node) if node else None
        return self._call(self._rpc.Explain, pb.ExplainRequest(network=self.name, rumor=rumor))

    def lines(self, node: str, limit: int = 0, *, notable: bool = False) -> list[str]:
        """The last lines that a node has printed, or would print as a process; 0: all that are kept.

        ``notable``: only those of rumors, messages, files and errors.
        The error INVALID_STATE says that the network was started without ``max_output_lines``; a process tells them without it.
        """
        request = pb.ListOutputLinesRequest(network=self.name, node=node, limit=limit, notable=notable)
        return list((self._call(self._rpc.ListOutputLines, request)).lines)

    def report(self) -> pb.GetReportResponse:
        return self._call(self._rpc.GetReport, pb.GetReportRequest(network=self.name))

    def result(self, *failures: str) -> pb.RunResult:
        """PASS, FAIL or INVALID, with the requirements of the protocol that the nodes broke (docs/outcomes.md).

        ``failures``: those that the caller has found, a line each. ``GradeResult`` adds an exit status.
        """
        return (self._call(self._rpc.GetReport, pb.GetReportRequest(network=self.name, failures=failures))).result

    def _up(self) -> list[str]:
        return [each.name for each in self.states() if each.state == pb.NODE_STATE_UP]

    def _create(self, request: pb.CreateNetworkRequest) -> Network:
        try:
            # Twenty processes on a busy machine take their time.
            response = call(self._rpc.CreateNetwork, request, self._metadata, timeout=120.0)
        except BaseException:
            self.close()
            raise
        self.name, self.seed, self.existed = response.network.name, response.network.seed, response.existed
        self.notes = response.notes
        self._metadata = metadata_of(self._credentials.token, network=self.name)
        return self

    def _call(self, method: UnaryUnaryMultiCallable[In, Out], request: In, timeout: float | None = CALL_SECONDS) -> Out:
        return call(method, request, self._metadata, timeout)
