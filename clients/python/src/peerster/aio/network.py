"""Client for a network of gossip nodes on any engine.

A ``Network`` caches the names and gossip addresses of its nodes, because properties, ``len`` and iteration cannot make
RPCs under asyncio. The cache is loaded when the network is created and updated by every method that lists, adds,
removes or restarts nodes. The synchronous client also reloads it whenever ``nodes`` is read.
"""

from __future__ import annotations

import os
import threading
import warnings
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from pathlib import Path
from types import TracebackType
from typing import TYPE_CHECKING

import grpc

from peerster import _requests as to
from peerster import _responses, models
from peerster._creation import ExternalProgramOrDirectory, build_create_request
from peerster._credentials import Directory, choose_credentials
from peerster._program import Process, find_program
from peerster._requests import NodeRef, Nodes, Seconds
from peerster._responses import convert
from peerster.aio._channel import CALL_TIMEOUT_SECONDS, In, Metadata, Out, Stream, build_metadata, call, pages
from peerster.aio._grpc import Channel, call_if_sync, network_stub, open_channel, run_blocking
from peerster.aio._start import start_program
from peerster.aio.events import EventStream
from peerster.aio.node import Node
from peerster.aio.watch import Watch
from peerster.enums import (
    Engine,
    EngineName,
    EventKind,
    MessageKind,
    NetworkEventKind,
    NodeState,
    ProgramInterface,
    ProgramInterfaceName,
    StrategyName,
)
from peerster.errors import PeersterError
from peerster.faults import partition
from peerster.v1alpha import network_pb2 as pb

if TYPE_CHECKING:
    from peerster.aio._grpc import UnaryUnaryMultiCallable

_CREATE_TIMEOUT_SECONDS = 120.0
"""Longer than the usual call timeout because starting many processes on a busy machine is slow."""


class Network:
    """A client for a network of gossip nodes.

    Use ``Network.start`` to start a server with one network, ``Network.open`` or ``Network.create`` to use a running
    server, or ``Network(address, name)`` to connect to an existing network.

    ``network["n1"]`` returns a node by name. Iteration, ``len`` and ``in`` operate on ``nodes``. Methods that select
    nodes accept ``Node`` objects, names, ranges such as ``"n3..n7"``, ``"*"`` for all nodes, and lists of these.

    Methods raise PeersterError if the RPC fails, for example with reason UNKNOWN_NODE. Durations are seconds or
    timedeltas of network time, which is virtual on the emulated engine.

    Example:
        async with await Network.start(topology="ring", nodes=5) as network:
            await network.partition(["n1", "n2"])
            await network["n1"].send("hello")
            await network.heal()
            await network.await_converged()

    Attributes:
        address: Address of the network's gRPC server.
        name: Name of the network, unique within its server.
        process: The server's process if ``Network.start`` started it, otherwise None.
        seed: Seed of the network. None if the client was created with ``Network(address, name)``.
        existed: True if ``open`` found an existing network instead of creating one.
        notes: Warnings about input that the server ignored or assumed when it created the network.
        default_timeout: Default timeout for foreground waits on a watch. Nodes inherit it on first access.
    """

    seed: int | None = None
    default_timeout: Seconds | None = None
    existed = False
    notes: Sequence[str] = ()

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
        """Creates a client for an existing network. The connection is established on the first call.

        Args:
            address: ``host:port`` of the server.
            name: Name of the network. Optional if the server has exactly one network.
            tls: Client certificate directory. See ``Node``.
            token: Bearer token. See ``Node``.
            process: Process to stop when the client is closed. Set by ``start``.
            channel: Custom gRPC channel, for example with interceptors. The client takes ownership of the channel.

        Raises:
            PeersterError: INVALID_CREDENTIALS if the certificates or the token file cannot be used.
            ValueError: Both ``tls`` and ``channel`` are set.
        """
        self.address = address
        self.name = name
        self.process = process
        self._credentials = choose_credentials(process, channel, tls, token)
        self._metadata: Metadata = build_metadata(self._credentials.token, network=name)
        self._channel = channel or open_channel(address, self._credentials)
        self._rpc = network_stub(self._channel)
        self._owner = threading.current_thread()
        self._clients: dict[str, Node] = {}
        self._gossip_addresses: dict[str, str] = {}
        self._has_node_list = False

    @classmethod
    async def start(
        cls,
        topology: str | Sequence[tuple[str, str]] | None = None,
        *,
        nodes: int = 5,
        file: str | Path | None = None,
        files: Sequence[str] = (),
        engine: Engine | EngineName | None = None,
        seed: int | None = None,
        settings: Mapping[str, float] | None = None,
        strategy: StrategyName | None = None,
        cluster: str | None = None,
        join: str | Sequence[str] = (),
        membership: bool = False,
        tags: Mapping[str, str] | None = None,
        encrypted: bool = False,
        delay: Seconds | None = None,
        loss: float = 0.0,
        max_output_lines: int = 0,
        external: ExternalProgramOrDirectory | None = None,
        interface: ProgramInterface | ProgramInterfaceName | None = None,
        storage: bool = False,
        attach: str | os.PathLike[str] | None = None,
        tls: Directory | None = None,
        directory: str | Path | None = None,
        program_path: str | None = None,
    ) -> Network:
        """Starts a server process with one network and waits until the nodes are ready.

        The server and its nodes stop when the client is closed or when this Python process exits.

        Args:
            topology: Name of a topology such as ``"ring"`` (docs/reference/cli.md), or links such as ``[("a", "b")]``.
                Defaults to ``"line"``, unless ``join`` is set.
            nodes: Number of nodes with a named topology or ``join``. The nodes are named n1, n2 and so on.
            file: Path of a network file, which replaces ``topology``, ``nodes``, ``settings``, ``delay`` and ``loss``.
            files: Additional files that the network file references, relative to the network file.
            engine: Engine that runs the nodes. Defaults to emulated, unless ``file`` or ``external`` implies another.
            seed: Seed for all randomness. Defaults to the network file's seed or a random seed.
            settings: Protocol settings by name, in the units listed in docs/reference/settings.md.
            strategy: Dissemination strategy: ``"tree"``, ``"mongering"`` or ``"simple"``. Defaults to the network
                file's strategy, to mongering if there are external nodes, and to tree otherwise.
            cluster: Name of the cluster that all nodes belong to (docs/concepts/clusters.md). Defaults to the network
                file's cluster. Without a cluster, the nodes are compatible with the EPFL course.
            join: Seeds of a self-organizing cluster, for example ``"n1"``. The nodes choose their own neighbors, so
                omit ``topology``. ``await_converged`` waits until every node lists all members.
            membership: If true, the nodes keep member lists and detect failures over the links of ``topology``.
            tags: Initial tags of every node. Requires ``join`` or ``membership``.
            encrypted: If true, the nodes share a cluster key and encrypt all datagrams.
            delay: Latency of every link, in seconds.
            loss: Packet loss probability of every link, from 0 to 1.
            max_output_lines: Number of output lines to retain per node for ``output``.
            external: External program that every node runs, or its directory (docs/guides/external-nodes.md).
            interface: How the external program communicates with the network. Defaults to sockets.
            storage: If true, each node persists its log, so that its messages survive a restart.
            attach: File that lists running nodes for the attached engine (docs/guides/attached-nodes.md). Defaults to
                $PEERSTER_NETWORK_SERVE_ATTACH.
            tls: Certificate directory. If set, the API requires TLS. Missing certificates are created.
            directory: Working directory of the server, which contains ``_SharedFiles`` and ``_Downloads``.
            program_path: Path of the Peerster program. See ``Node.start``.

        Raises:
            PeersterError: NOT_STARTED if the server fails to start; INVALID_REQUEST or INVALID_SETTING for invalid
                options; PROGRAM_FAILED if the external program fails to build or start.
            ValueError: ``engine`` or ``interface`` is unknown, or ``interface`` is set without ``external``.
            OSError: A file cannot be read.

        Example:
            async with await Network.start(topology="ring", nodes=5, seed=7) as network:
                await network["n1"].send("hello")
                await network.await_converged()
        """
        request = build_create_request(
            topology="line" if topology is None and not join else topology,
            nodes=nodes,
            file=file,
            files=files,
            engine=engine,
            seed=seed,
            settings=settings,
            strategy=strategy,
            cluster=cluster,
            join=join,
            membership=membership,
            tags=tags,
            encrypted=encrypted,
            delay=delay,
            loss=loss,
            max_output_lines=max_output_lines,
            external=external,
            interface=interface,
            storage=storage,
        )
        command = [*find_program(program_path), "network", "serve", "--port", "0", "--ready"]
        if external:
            command.append("--allow-programs")
        if tls is not None:
            command += ["--tls", os.path.abspath(tls)]
        if attach is not None:
            command += ["--attach", os.path.abspath(attach)]
        process = await start_program(command, directory)
        return await cls(process.ready_message["address"], process=process)._create(request)

    @classmethod
    async def create(
        cls, address: str, request: pb.CreateNetworkRequest, *, tls: Directory | None = None, token: str | None = None
    ) -> Network:
        """Creates a network on a running server. The network exists until ``delete`` is called.

        Args:
            address: ``host:port`` of the server.
            request: The protobuf request, which exposes every option in docs/reference/api.md.
                To pass keyword arguments instead, use ``open``.
            tls: Client certificate directory. See ``Node``.
            token: Bearer token. See ``Node``.

        Raises:
            PeersterError: NAME_IN_USE if the name is taken; INVALID_REQUEST or INVALID_SETTING for invalid options.
        """
        return await cls(address, tls=tls, token=token)._create(request)

    @classmethod
    async def open(
        cls,
        address: str,
        name: str,
        *,
        topology: str | Sequence[tuple[str, str]] | None = None,
        nodes: int = 5,
        file: str | Path | None = None,
        files: Sequence[str] = (),
        engine: Engine | EngineName | None = None,
        seed: int | None = None,
        settings: Mapping[str, float] | None = None,
        strategy: StrategyName | os.PathLike[str] | None = None,
        cluster: str | None = None,
        join: str | Sequence[str] = (),
        membership: bool = False,
        tags: Mapping[str, str] | None = None,
        encrypted: bool = False,
        external: ExternalProgramOrDirectory | None = None,
        storage: bool = False,
        tls: Directory | None = None,
        token: str | None = None,
    ) -> Network:
        """Opens a named network on a running server, and creates the network if it does not exist.

        The options that are not listed below are the same as for ``start``. If the network exists, every option that
        is set must match the value that it was created with. Without ``topology``, ``join`` or ``file``, a new
        network is empty.

        The network exists until ``delete`` is called or the server stops.
        The server's ``notes`` are issued as Python warnings.

        Args:
            address: ``host:port`` of the server.
            name: Name of the network.
            strategy: A built-in strategy, or the ``Path`` of a custom strategy on the server, which must have been
                started with ``--allow-strategies``.
            tls: Client certificate directory. See ``Node``.
            token: Bearer token. See ``Node``.

        Raises:
            PeersterError: NAME_IN_USE if the network exists with different options.

        Example:
            board = await Network.open("127.0.0.1:10100", "board", topology="ring", nodes=20, engine="local")
        """
        request = build_create_request(
            topology=topology,
            nodes=nodes,
            file=file,
            files=files,
            engine=engine,
            seed=seed,
            settings=settings,
            strategy=strategy,
            cluster=cluster,
            join=join,
            membership=membership,
            tags=tags,
            encrypted=encrypted,
            external=external,
            storage=storage,
        )
        request.name, request.open_existing = name, True
        return await cls.create(address, request, tls=tls, token=token)

    def __repr__(self) -> str:
        seed = "" if self.seed is None else f" seed={self.seed}"
        nodes = f" nodes={len(self._gossip_addresses)}" if self._has_node_list else ""
        return f"<Network name={self.name!r}{nodes}{seed} address={self.address!r}>"

    async def __aenter__(self) -> Network:
        return self

    async def __aexit__(
        self, exc_type: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        await self.close()

    async def close(self) -> None:
        """Closes the connection, and stops the server and its nodes if ``start`` started them."""
        await self._channel.close()
        if self.process is not None:
            await run_blocking(self.process.stop)

    def __getitem__(self, name: str) -> Node:
        """Returns a node by name. If the node does not exist, its methods fail with reason UNKNOWN_NODE."""
        if not isinstance(name, str):
            raise TypeError(f'invalid node name {name!r}: use network["n1"], or network.nodes[0] to index by position')
        if name not in self._clients:
            node = Node(
                self.address, node=name, network=self.name, token=self._credentials.token, channel=self._channel
            )
            node._owns_channel = False
            node._owner = self._owner
            node._gossip_address = self._gossip_addresses.get(name, "")
            node.default_timeout = self.default_timeout
            self._clients[name] = node
        return self._clients[name]

    def __iter__(self) -> Iterator[Node]:
        return iter(self.nodes)

    def __len__(self) -> int:
        return len(self._node_names())

    def __bool__(self) -> bool:
        # Without this method, a truth test would call __len__, which makes an RPC.
        return True

    def __contains__(self, node: NodeRef) -> bool:
        if isinstance(node, Node) and (node.address, node._network_name) != (self.address, self.name):
            return False
        return to.name(node) in self._node_names()

    @property
    def nodes(self) -> list[Node]:
        """All nodes in the order in which they were added, including killed and paused nodes.

        With asyncio, the list is cached. Call ``node_statuses`` to see changes made by timelines or other clients.
        """
        return [self[name] for name in self._node_names()]

    async def running_nodes(self) -> list[Node]:
        """Returns the nodes that are up, which excludes killed and paused nodes."""
        return [self[status.name] for status in await self.node_statuses() if status.state is NodeState.UP]

    async def node_statuses(self) -> list[models.NodeStatus]:
        """Returns the state and addresses of every node, in the order in which the nodes were added."""
        responses = pages(self._rpc.ListNodes, pb.ListNodesRequest(network=self.name, page_size=10_000), self._metadata)
        nodes = [node async for page in responses for node in page.nodes]
        self._gossip_addresses = {node.name: node.gossip_address for node in nodes}
        self._has_node_list = True
        self._update_cache(nodes)
        return [convert(models.NodeStatus, node) for node in nodes]

    async def info(self) -> models.NetworkInfo:
        """Returns a snapshot of the network, including its nodes, links and active faults."""
        return _responses.network_info(await self._call(self._rpc.GetNetwork, pb.GetNetworkRequest(network=self.name)))

    async def list_networks(self) -> list[str]:
        """Returns the names of all networks on this network's server."""
        responses = pages(self._rpc.ListNetworks, pb.ListNetworksRequest(), self._metadata)
        return [network.name async for page in responses for network in page.networks]

    async def delete(self) -> None:
        """Deletes the network and stops its nodes. The server keeps running."""
        await self._call(self._rpc.DeleteNetwork, pb.DeleteNetworkRequest(network=self.name))

    async def add_node(
        self,
        name: str = "",
        *,
        neighbors: Nodes = (),
        settings: Mapping[str, float] | None = None,
        strategy: StrategyName | None = None,
    ) -> Node:
        """Adds a node to the network and returns it.

        Args:
            name: Name of the node. Defaults to ``n`` followed by the node's number.
            neighbors: Nodes to link the new node to.
            settings: Protocol settings that override the network's settings.
            strategy: Dissemination strategy. Defaults to the network's strategy.

        Raises:
            PeersterError: NAME_IN_USE if a current or removed node has the name.
        """
        node = pb.NewNode(name=name, neighbors=to.names(neighbors), settings=settings or {}, strategy=strategy or "")
        response = await self._call(self._rpc.AddNodes, pb.AddNodesRequest(network=self.name, nodes=[node]))
        self._update_cache(response.nodes)
        return self[response.nodes[0].name]

    async def remove(self, *nodes: Nodes) -> list[str]:
        """Permanently removes nodes and returns their names. The names cannot be reused.

        Args:
            *nodes: The nodes to remove.
        """
        request = pb.RemoveNodesRequest(network=self.name, nodes=to.nodes(*nodes))
        names = list((await self._call(self._rpc.RemoveNodes, request)).names)
        for name in names:
            self._gossip_addresses.pop(name, None)
        return names

    async def kill(self, *nodes: Nodes) -> list[str]:
        """Stops nodes abruptly, like a crash, and returns their names. Nodes that are down are unaffected.

        Args:
            *nodes: The nodes to kill.
        """
        request = pb.CrashNodesRequest(network=self.name, nodes=to.nodes(*nodes))
        return list((await self._call(self._rpc.CrashNodes, request)).names)

    async def restart(self, *nodes: Nodes, keep_memory: bool = False) -> list[str]:
        """Restarts killed nodes and returns the names of the selected nodes.

        Like a real process, a node loses its in-memory state but keeps its persistent storage. Running nodes are
        unaffected, so ``restart("*")`` restarts exactly the nodes that are down. ``Node.restart`` also restarts a
        running node.

        Args:
            *nodes: The nodes to restart.
            keep_memory: Preserves the in-memory state. Requires an engine that supports it, such as emulated or local.

        Raises:
            PeersterError: INVALID_STATE if a node is paused; UNSUPPORTED if the engine cannot keep a node's memory.
        """
        response = await self._call(self._rpc.RestartNodes, to.restart(self.name, to.nodes(*nodes), keep_memory))
        self._update_cache(response.nodes)
        return [node.name for node in response.nodes]

    async def pause(self, *nodes: Nodes) -> list[str]:
        """Suspends nodes and returns their names. Packets sent to a paused node are buffered or dropped.

        Args:
            *nodes: The nodes to pause.

        Raises:
            PeersterError: INVALID_STATE if a node is down.
        """
        request = pb.PauseNodesRequest(network=self.name, nodes=to.nodes(*nodes))
        return list((await self._call(self._rpc.PauseNodes, request)).names)

    async def resume(self, *nodes: Nodes) -> list[str]:
        """Resumes paused nodes and returns their names.

        Args:
            *nodes: The nodes to resume.

        Raises:
            PeersterError: INVALID_STATE if a node is down.
        """
        request = pb.ResumeNodesRequest(network=self.name, nodes=to.nodes(*nodes))
        return list((await self._call(self._rpc.ResumeNodes, request)).names)

    async def link(self, a: NodeRef, b: NodeRef) -> None:
        """Adds a link between nodes ``a`` and ``b``, which makes each node a peer of the other."""
        await self._call(self._rpc.AddLinks, pb.AddLinksRequest(network=self.name, links=to.links([(a, b)])))

    async def unlink(self, a: NodeRef, b: NodeRef) -> None:
        """Removes the link between nodes ``a`` and ``b``, and removes each node from the other's peers."""
        await self._call(self._rpc.RemoveLinks, pb.RemoveLinksRequest(network=self.name, links=to.links([(a, b)])))

    async def send_from_all(self) -> list[str]:
        """Publishes the rumor ``"from NAME"`` on every running node and returns the texts."""
        texts = []
        for node in await self.running_nodes():
            texts.append(f"from {node.name}")
            await node.send(texts[-1])
        return texts

    async def check_delivery(self, texts: Iterable[str]) -> list[str]:
        """Checks that every running node has each expected rumor exactly once and has no other rumors.

        Args:
            texts: Payloads of the expected rumors, for example the result of ``send_from_all``.

        Returns:
            A description of each discrepancy. The list is empty if the check passes.
        """
        expected, failures = Counter(texts), []
        for node in await self.running_nodes():
            messages = await node.messages(kind=MessageKind.RUMOR)
            actual = Counter(message.text for message in messages if message.gap is None)
            for problem, rumors in ("is missing rumors", expected - actual), ("has extra rumors", actual - expected):
                if rumors:
                    failures.append(f"{node.name} {problem}: {', '.join(sorted(rumors.elements()))}")
        return failures

    async def add_faults(self, *faults: pb.Fault) -> list[str]:
        """Injects faults and returns their IDs, which can be passed to ``heal``.

        A fault that cannot affect any packet causes a Python warning.

        Args:
            *faults: Faults created by the functions in ``peerster.faults``.

        Example:
            await network.add_faults(faults.loss(0.2), faults.delay(0.05, at="n1"))
        """
        request = pb.AddFaultsRequest(network=self.name, faults=faults)
        response = await self._call(self._rpc.AddFaults, request)
        _warn_about(response.notes)
        return list(response.ids)

    async def partition(self, *groups: Nodes, one_way: bool = False) -> str:
        """Partitions the network so that no packets travel between different groups.

        Args:
            *groups: The groups. Nodes that no group names form one additional, final group.
            one_way: If true, only packets from an earlier group to a later group are dropped.

        Returns:
            The ID of the fault, which can be passed to ``heal``.

        Raises:
            ValueError: No group is given.

        Example:
            await network.partition(["n1", "n2"], ["n3"])  # Three groups: n1 and n2, n3, and the remaining nodes.
        """
        return (await self.add_faults(partition(*groups, one_way=one_way)))[0]

    async def heal(self, *ids: str) -> list[str]:
        """Heals faults, including partitions, and returns the IDs of the faults that were active.

        Args:
            *ids: IDs of the faults to heal. Defaults to all faults.

        Raises:
            PeersterError: UNKNOWN_FAULT if no fault with a given ID was ever added.
        """
        return list((await self._call(self._rpc.HealFaults, pb.HealFaultsRequest(network=self.name, ids=ids))).ids)

    async def faults(self) -> list[models.ActiveFault]:
        """Returns the active faults, oldest first."""
        responses = pages(self._rpc.ListFaults, pb.ListFaultsRequest(network=self.name), self._metadata)
        return [_responses.active_fault(fault) async for page in responses for fault in page.faults]

    async def run_timeline(self, *entries: pb.TimelineEntry) -> None:
        """Schedules actions and returns without waiting for them.

        Args:
            *entries: The actions (docs/reference/api.md). Their times are relative to the current network time.

        Raises:
            PeersterError: INVALID_REQUEST if the entries contradict each other.
        """
        request = pb.RunTimelineRequest(network=self.name, entries=entries)
        _warn_about((await self._call(self._rpc.RunTimeline, request)).notes)

    async def advance(self, duration: Seconds) -> float:
        """Runs the network for the given amount of time. An emulated network runs as fast as possible.

        Args:
            duration: Seconds of network time.

        Returns:
            The network time afterward, in seconds since the network was created.
        """
        request = pb.AdvanceRequest(network=self.name, duration=to.duration(duration))
        return (await self._call(self._rpc.Advance, request, timeout=None)).time.ToTimedelta().total_seconds()

    async def await_converged(self, timeout: Seconds = 60.0) -> dict[str, int]:
        """Waits until the network has settled.

        Every running or paused node then has every rumor that any of those nodes has, watches can deliver those
        rumors, and no private message is in flight. With membership, member states and tags are up to date, and the
        nodes have found their neighbors. To wait for a condition of your application, use an event loop.

        Args:
            timeout: Maximum time to wait, in seconds of network time.

        Returns:
            The version vector that the nodes share.

        Raises:
            PeersterError: TIMED_OUT if the network does not converge. The message describes what has not settled.
        """
        request = pb.AwaitConvergedRequest(network=self.name, timeout=to.duration(timeout))
        response = await self._call(self._rpc.AwaitConverged, request, timeout=None)
        return _responses.version_vector(response.version_vector)

    async def run_until(
        self,
        *kinds: NetworkEventKind | str,
        nodes: Nodes = (),
        origin: NodeRef = "",
        trace_kinds: Iterable[EventKind | str] = (),
        count: int = 1,
        timeout: Seconds = 60.0,
    ) -> bool:
        """Runs the network until matching events have occurred.

        Args:
            *kinds: Event kinds to match. Defaults to all kinds except TRACE.
            nodes: Matches only events at these nodes. Ranges and patterns are not supported.
            origin: Matches only events about rumors from this origin.
            trace_kinds: Kinds of trace events to match.
            count: Number of events to wait for.
            timeout: Maximum time to run, in seconds of network time.

        Returns:
            True if the events occurred, or false if the timeout expired first.
        """
        condition = pb.EventCondition(filter=to.event_filter(kinds, nodes, origin, trace_kinds), count=count)
        request = pb.RunUntilRequest(network=self.name, event=condition, timeout=to.duration(timeout))
        return (await self._call(self._rpc.RunUntil, request, timeout=None)).condition_met

    async def run_until_delivered(
        self, version_vector: Mapping[str, int], nodes: Nodes = "*", timeout: Seconds = 60.0
    ) -> bool:
        """Runs the network until the selected nodes have every rumor in a version vector.

        Args:
            version_vector: The highest required ID for each origin, for example ``{"n1": 3}``.
            nodes: The nodes that must have the rumors.
            timeout: Maximum time to run, in seconds of network time.

        Returns:
            True if the rumors were delivered, or false if the timeout expired first.
        """
        condition = pb.DeliveredCondition(nodes=to.nodes(nodes), version_vector=to.version_vector(version_vector))
        request = pb.RunUntilRequest(network=self.name, delivered=condition, timeout=to.duration(timeout))
        return (await self._call(self._rpc.RunUntil, request, timeout=None)).condition_met

    async def set_speed(self, speed: float) -> None:
        """Sets the rate at which virtual time advances.

        Args:
            speed: Virtual seconds per real second. If 0, time advances as fast as possible, but only during waits.

        Raises:
            PeersterError: UNSUPPORTED if the network runs in real time.
        """
        await self._call(self._rpc.SetSpeed, pb.SetSpeedRequest(network=self.name, speed=speed))

    async def watch(
        self,
        *,
        resume_token: str | None = None,
        from_beginning: bool = False,
        origin: NodeRef = "",
        kind: MessageKind | str | None = None,
        topic: str = "",
        timeout: Seconds | None = None,
        advance_time: bool | None = None,
    ) -> Watch:
        """Subscribes to the messages that all nodes accept. The arguments and errors are those of ``Node.watch``.

        The watch yields a message once for each node that accepts it, with ``Message.node`` set to that node's name.
        A message's resume token covers all nodes, so a reader can store the token and continue after its own restart.
        """
        return await self["*"].watch(
            resume_token=resume_token,
            from_beginning=from_beginning,
            origin=origin,
            kind=kind,
            topic=topic,
            timeout=timeout,
            advance_time=advance_time,
        )

    async def events(
        self,
        *kinds: NetworkEventKind | str,
        nodes: Nodes = (),
        origin: NodeRef = "",
        trace_kinds: Iterable[EventKind | str] = (),
        timeout: Seconds | None = None,
    ) -> EventStream[models.NetworkEvent]:
        """Subscribes to the events of all nodes and links. The subscription is active when this method returns.

        Args:
            *kinds: Event kinds to include. Defaults to all kinds except TRACE.
            nodes: Includes only events at these nodes. Ranges and patterns are not supported.
            origin: Includes only events about rumors from this origin.
            trace_kinds: Kinds of trace events to include.
            timeout: Maximum real time to wait for each event, in seconds. By default, there is no limit.
        """
        request = pb.WatchNetworkRequest(network=self.name, filter=to.event_filter(kinds, nodes, origin, trace_kinds))
        responses = Stream.open(self._rpc.WatchNetwork, request, self._metadata, timeout)
        await responses.first()
        return EventStream(responses, _responses.network_events)

    async def explain(self, origin: NodeRef = "", id: int = 0, node: NodeRef = "") -> models.Explanation:
        """Explains why a rumor has not reached a node or, without arguments, why the network has not converged.

        Without arguments, the result also lists the private messages and downloads that have not arrived.

        Args:
            origin: Origin of the rumor.
            id: ID of the rumor.
            node: The node that is missing the rumor.
        """
        rumor = pb.RumorAtNode(origin=to.name(origin), id=id, node=to.name(node)) if node else None
        response = await self._call(self._rpc.Explain, pb.ExplainRequest(network=self.name, rumor=rumor))
        return convert(models.Explanation, response)

    async def explain_private(
        self, origin: NodeRef = "", destination: NodeRef = "", *, text: str = ""
    ) -> models.Explanation:
        """Explains what happened to recent private messages. ``deliveries`` has each message's path and outcome.

        Args:
            origin: Includes only messages that this node sent.
            destination: Includes only messages to this node.
            text: Includes only messages with this payload.
        """
        query = pb.PrivateMessageQuery(origin=to.name(origin), destination=to.name(destination), text=text)
        response = await self._call(self._rpc.Explain, pb.ExplainRequest(network=self.name, private_message=query))
        return convert(models.Explanation, response)

    async def explain_download(self, node: NodeRef, metahash: str = "") -> models.Explanation:
        """Explains why a node's downloads have stalled or failed. ``deliveries`` has one entry per download and source.

        Args:
            node: The node that downloads the file.
            metahash: Identifier of the file. Defaults to all of the node's downloads.
        """
        query = pb.DownloadQuery(node=to.name(node), metahash=metahash)
        response = await self._call(self._rpc.Explain, pb.ExplainRequest(network=self.name, download=query))
        return convert(models.Explanation, response)

    async def output(self, node: NodeRef, limit: int = 0, *, notable: bool = False) -> list[str]:
        """Returns the most recent lines that a node printed, or would have printed as a process, oldest first.

        Args:
            node: The node, which may be down.
            limit: Maximum number of lines. If 0, all retained lines are returned.
            notable: Includes only lines about rumors, messages, files and errors.

        Raises:
            PeersterError: INVALID_STATE if the network was created without ``max_output_lines`` and its nodes are not
                processes.
        """
        request = pb.ListOutputLinesRequest(network=self.name, node=to.name(node), limit=limit, notable=notable)
        return list((await self._call(self._rpc.ListOutputLines, request)).lines)

    async def report(self) -> models.Report:
        """Returns the network's delivery and traffic statistics."""
        return _responses.report(await self._call(self._rpc.GetReport, pb.GetReportRequest(network=self.name)))

    async def result(self, *failures: str) -> models.RunResult:
        """Returns the outcome of the run so far, including protocol violations (docs/concepts/outcomes.md).

        Args:
            *failures: Descriptions of failures that the caller found. They count as failed assertions.
        """
        response = await self._call(self._rpc.GetReport, pb.GetReportRequest(network=self.name, failures=failures))
        return convert(models.RunResult, response.result)

    def _node_names(self) -> list[str]:
        call_if_sync(self.node_statuses)
        if not self._has_node_list:
            message = f"the nodes of {self!r} have not been fetched yet: call node_statuses() first"
            raise PeersterError(grpc.StatusCode.FAILED_PRECONDITION, message, "INVALID_STATE")
        return list(self._gossip_addresses)

    def _update_cache(self, nodes: Iterable[pb.NetworkNode]) -> None:
        for node in nodes:
            self._gossip_addresses[node.name] = node.gossip_address
            if node.gossip_address and node.name in self._clients:
                self._clients[node.name]._gossip_address = node.gossip_address

    async def _create(self, request: pb.CreateNetworkRequest) -> Network:
        try:
            response = await self._call(self._rpc.CreateNetwork, request, _CREATE_TIMEOUT_SECONDS)
            self.name, self.seed, self.existed = response.network.name, response.network.seed, response.existed
            self.notes = list(response.notes)
            self._metadata = build_metadata(self._credentials.token, network=self.name)
            await self.node_statuses()
            _warn_about(self.notes, stacklevel=3)
        except BaseException:
            await self.close()
            raise
        return self

    async def _call(
        self, method: UnaryUnaryMultiCallable[In, Out], request: In, timeout: float | None = CALL_TIMEOUT_SECONDS
    ) -> Out:
        return await call(method, request, self._metadata, timeout)


def _warn_about(notes: Sequence[str], stacklevel: int = 2) -> None:
    """Issues the server's notes as warnings. ``stacklevel`` is relative to the caller."""
    for note in notes:
        warnings.warn(note, stacklevel=stacklevel + 1)
