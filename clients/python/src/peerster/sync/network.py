# Generated from peerster.aio by scripts/generate/unasync.py. DO NOT EDIT.
"""Client for a network of gossip nodes on any engine.

A ``Network`` caches the names and gossip addresses of its nodes, because properties, ``len`` and iteration cannot make
RPCs under asyncio. The cache is loaded when the network is opened and updated by every method that lists, adds,
removes or restarts nodes. The synchronous client also reloads it whenever ``nodes`` is read.
"""

import copy
import os
import sys
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import suppress
from datetime import timedelta
from functools import partial
from pathlib import Path
from types import TracebackType
from typing import TYPE_CHECKING, Unpack
from urllib.parse import quote

import grpc

from peerster import _requests as to
from peerster import _responses, models
from peerster._creation import CreationKeywords, Topology, build_create_request, server_command, server_flags
from peerster._credentials import Credentials, Directory, choose_credentials
from peerster._fork import is_inherited
from peerster._notes import warn_about
from peerster._program import Process
from peerster._queries import Query, build_explain_request
from peerster._requests import NodeRef, Nodes, Seconds
from peerster._responses import check_sent, convert
from peerster.sync._channel import CALL_TIMEOUT_SECONDS, Metadata, Stream, build_metadata, call, pages
from peerster.sync._grpc import Channel, Lock, call_if_sync, open_channel, run_blocking
from peerster.sync._interrupts import uninterrupted
from peerster.sync._start import start_dedicated_server
from peerster.sync.events import EventStream
from peerster.sync.node import Node
from peerster.sync.watch import Watch
from peerster.enums import (
    EventKind,
    FaultKindName,
    MessageKind,
    NetworkEventKind,
    StrategyName,
)
from peerster.errors import PeersterError
from peerster.faults import partition
from peerster.v1alpha import network_pb2 as pb

if TYPE_CHECKING:
    from peerster.sync._grpc import UnaryUnaryMultiCallable

_START_TIMEOUT_SECONDS = None
"""Calls that start nodes have no deadline, because the server enforces the limits of each build and each start."""


class Network:
    """A client for a network of gossip nodes.

    Use ``Network.start`` to start a server with one network, or ``Network.open`` to use a running server.

    ``network["n1"]`` returns a node by name. Iteration, ``len`` and ``in`` operate on ``nodes``. Methods that select
    nodes accept ``Node`` objects, names, ranges such as ``"n3..n7"``, ``"*"`` for all nodes, and lists of these. An empty
    selection raises ValueError.

    Methods raise PeersterError if the RPC fails, for example with reason UNKNOWN_NODE. Durations are seconds or
    timedeltas of network time, which is virtual on the emulated engine.

    Example:
        with Network.start(topology="ring", nodes=5) as network:
            network.partition(["n1", "n2"])
            network["n1"].send("hello")
            network.heal()
            network.await_converged()

    Attributes:
        address: Address of the network's gRPC server.
        name: Name of the network, unique within its server.
        process: The server's process, or None for ``Network.open``. The pytest fixtures share it between networks.
        seed: Seed of the network.
        rpc: The generated NetworkService stub, for RPCs that have no method. Its calls need their own metadata for a
            token.
    """

    _default_timeout: float | None = None

    def __init__(self, *, _address: str, _credentials: Credentials, _channel: Channel | None = None) -> None:
        self.address = to.text("address", _address)
        self.name = ""
        self.seed = 0
        self.process: Process | None = None
        self._credentials = _credentials
        self._metadata: Metadata = build_metadata(_credentials.token)
        self._channel = _channel or open_channel(_address, _credentials)
        # All nodes share the stubs of this template, because creating a stub on a closed channel crashes gRPC.
        self._node_template = Node(_address, channel=self._channel)
        self._node_template._owns_channel = False
        self._node_template._credentials = _credentials
        self.rpc = self._node_template._network_rpc
        self._release: Callable[[], None] | None = None
        self._before_close: Callable[[BaseException | None], None] | None = None
        self._before_delete: Callable[[], None] | None = None
        self._closed = False
        self._close_lock = Lock()
        self._wait_checks: set[Callable[[str], None]] = set()  # One for each loop with applications in virtual time.
        self._clients: dict[str, Node] = {}
        self._gossip_addresses: dict[str, str] = {}

    @property
    def token(self) -> str:
        """The bearer token for the server, for example for grpcurl, or an empty string if the client uses none.

        ``start`` creates a token if the network has TLS, a directory, an external program, a custom strategy or
        attached nodes with credentials.
        """
        return self._credentials.token

    @property
    def web_url(self) -> str:
        """The URL of this network in the server's live web UI. It works for as long as the network exists.

        The URL contains ``token``, if there is one, so treat it as a secret. With TLS and no token, the browser needs
        a client certificate (docs/guides/secure-api.md).
        """
        scheme = "http" if self._credentials.channel is None else "https"
        login = f"?token={quote(self.token, safe='')}" if self.token else ""
        return f"{scheme}://{self.address}/{login}#/{quote(self.name, safe='')}"

    @classmethod
    def start(
        cls,
        topology: Topology | None = None,
        *,
        attach: str | os.PathLike[str] | None = None,
        tls: Directory | None = None,
        directory: str | Path | None = None,
        program_path: str | None = None,
        **options: Unpack[CreationKeywords],
    ) -> Network:
        """Starts a server process with one network and waits until the nodes are ready.

        The server and its nodes stop when the client is closed or when this Python process exits. Input that the
        server ignores causes a Python warning.

        Args:
            topology: Name of a topology such as ``"ring"`` (docs/reference/cli.md), links such as ``[("a", "b")]``, or
                a networkx graph. Defaults to a ring (a line for one or two nodes), unless ``join``, ``radio_range``
                or ``file`` is set. A graph's nodes keep their order and are named ``str(label)``, so node 0 is
                ``network["0"]``. Parallel edges become one link. The edge attributes ``delay_ms`` and ``bandwidth_mbps``
                apply to their link, as in GraphML, in addition to ``delay``. Attributes such as weights are ignored.
            attach: File that lists running nodes for the attached engine (docs/guides/attached-nodes.md). Defaults to
                $PEERSTER_NETWORK_SERVE_ATTACH.
            tls: Certificate directory. If set, the API requires TLS. Missing certificates are created.
            directory: Working directory of the server, which contains ``_SharedFiles`` and ``_Downloads``. By default,
                the files are in a temporary directory that is deleted with the network.
            program_path: Path of the Peerster program. See ``Node.start``.
            **options: The options below, which ``open`` also accepts.

        Keyword Args:
            nodes: Number of nodes if no links or graph define them. They are named n1, n2 and so on. Defaults to 5.
            file: Path of a network file, which excludes ``topology``, ``nodes``, ``settings``, ``delay`` and ``loss``.
                A file with programs or a custom strategy is refused. Run such a file with ``peerster network run``.
            files: Additional files that the network file references, relative to the network file.
            engine: Engine that runs the nodes. Defaults to emulated, unless ``file``, ``external`` or ``attach``
                implies another.
            seed: Seed for all randomness. Defaults to the network file's seed or a random seed.
            settings: Protocol settings by name (docs/reference/settings.md). A duration must be a ``timedelta`` or 0.
            strategy: Dissemination strategy: ``"tree"``, ``"mongering"``, ``"simple"`` or the ``Path`` of a custom
                strategy. Defaults to the network file's strategy, to mongering in the course mode, and to tree
                otherwise.
            course: If true, the nodes use the packets of the EPFL course (CS-438). A restart can then lose messages
                (docs/concepts/course-mode.md). External nodes and simple mode imply this option.
            cluster: Name of the cluster that all nodes belong to (docs/concepts/clusters.md). Defaults to the network
                file's cluster.
            join: Seed nodes of a self-organizing cluster, for example ``"n1"``. The nodes choose their own neighbors,
                so omit ``topology``. ``await_converged`` waits until every node lists all members.
            membership: If true, the nodes keep member lists and detect failures over the links of ``topology``.
            tags: Initial tags of every node. Requires ``join`` or ``membership``.
            encrypted: If true, the nodes share a cluster key and encrypt all datagrams.
            delay: Latency of every link, in seconds, or a range such as ``(0.01, 0.05)`` from which each packet's
                latency is drawn. On the emulated engine, it defaults to 1 to 5 ms, so that different seeds produce
                different orders of events. With 0, packets take no time. Delay faults add to this latency.
            loss: Packet loss probability of every link, from 0 to 1.
            radio_range: Distance up to which the nodes that ``move`` has placed are linked. Without ``topology``, the
                network then starts without links. Excludes ``file`` and ``join``.
            max_output_lines: Number of output lines to retain per node for ``output``.
            external: External program that every node runs, or its directory (docs/guides/external-nodes.md).
            storage: If true, each node persists its log, so that its messages survive a restart.

        Raises:
            PeersterError: NOT_STARTED if the server fails to start; INVALID_REQUEST or INVALID_SETTING for invalid
                options; PROGRAM_FAILED if the external program fails to build or start.
            ValueError: ``engine`` is unknown; an option would be ignored, for example ``nodes`` with ``file``; or the
                graph is directed, has a self-loop, or has two nodes with the same name.
            TypeError: ``topology`` has another shape, for example a list of names.
            OSError: A file cannot be read.

        Example:
            with Network.start(topology="ring", nodes=5, seed=7) as network:
                network["n1"].send("hello")
                network.await_converged()
        """
        request = build_create_request(topology, **options)
        request.private_directory = directory is None
        process = start_dedicated_server(
            [*server_command(program_path), *server_flags(request, tls, attach)], directory
        )
        return cls._for_process(process, process.stop)._create(request)

    @classmethod
    def open(
        cls,
        address: str,
        name: str = "",
        *,
        topology: Topology | None = None,
        tls: Directory | None = None,
        token: str | None = None,
        channel: Channel | None = None,
        **options: Unpack[CreationKeywords],
    ) -> Network:
        """Opens a network on a running server.

        Without ``topology`` and ``options``, the network must exist. With any of them, the network is created if it
        does not exist, and an existing network must have been created with the same values. The network exists until
        ``delete`` is called or the server stops.

        Args:
            address: ``host:port`` of the server.
            name: Name of the network. Defaults to the server's only network, or to a generated name for a new network.
            topology: Topology of a new network. See ``start``.
            tls: Client certificate directory. See ``Node``.
            token: Bearer token. See ``Node``.
            channel: Custom gRPC channel, for example with interceptors. The client takes ownership of the channel.
            **options: Options of a new network. See ``start``.

        Raises:
            PeersterError: UNKNOWN_NETWORK if the network is missing and no option describes it; NAME_IN_USE if the
                network exists with different options; INVALID_CREDENTIALS if the certificates or the token file cannot
                be used.
            ValueError: Options conflict, for example ``tls`` and ``channel``.

        Example:
            board = Network.open("127.0.0.1:10100", "board", topology="ring", nodes=20, engine="local")
        """
        request = build_create_request(topology, **options)
        name = to.text("name", name)
        network = cls(_address=address, _credentials=choose_credentials(None, channel, tls, token), _channel=channel)
        if all(value is None for value in (topology, *options.values())):
            return network._attach(name)
        request.name, request.open_existing = name, bool(name)
        if name and topology is None and options.get("nodes") is None:
            # An existing network need not have the default topology. If the lookup fails, the creation reports why.
            with suppress(PeersterError):
                network._call(network.rpc.GetNetwork, pb.GetNetworkRequest(network=name))
                request.ClearField("topology")
        return network._create(request)

    def __repr__(self) -> str:
        nodes = len(self._gossip_addresses)
        return f"<Network name={self.name!r} nodes={nodes} seed={self.seed} address={self.address!r}>"

    def __enter__(self) -> Network:
        return self

    def __exit__(
        self, exc_type: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        self._close(error)

    def close(self) -> None:
        """Closes the connection, and stops the network if ``start`` or a pytest fixture started it. Idempotent."""
        self._close(sys.exc_info()[1])

    @uninterrupted
    def _close(self, error: BaseException | None) -> None:
        """``error`` is the exception that the caller is handling. With asyncio, this method's own task cannot see it."""
        if is_inherited(self._node_template):
            return
        with self._close_lock:
            before_close, self._before_close = self._before_close, None
            if before_close is not None:
                run_blocking(partial(before_close, error))
            self._closed = True
            self._node_template._disconnect()
            if self._release is not None:
                run_blocking(self._release)

    def __getitem__(self, name: str) -> Node:
        """Returns a node by name. If the node does not exist, its methods fail with reason UNKNOWN_NODE."""
        if not isinstance(name, str):
            raise TypeError(f'invalid node name {name!r}: use network["n1"], or network.nodes[0] to index by position')
        if to.text("node name", name) not in self._clients:
            node = copy.copy(self._node_template)
            node._name, node._network_name = name, self.name
            node._metadata = build_metadata(self._credentials.token, name, self.name)
            node._gossip_address = self._gossip_addresses.get(name, "")
            node._default_timeout = self._default_timeout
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

    def node_statuses(self) -> list[models.NodeStatus]:
        """Returns the state and addresses of every node, in the order in which the nodes were added."""
        responses = pages(self.rpc.ListNodes, pb.ListNodesRequest(network=self.name, page_size=10_000), self._metadata)
        nodes = [node for page in responses for node in page.nodes]
        self._gossip_addresses = {node.name: node.gossip_address for node in nodes}
        self._update_cache(nodes)
        return [convert(models.NodeStatus, node) for node in nodes]

    def info(self) -> models.NetworkInfo:
        """Returns a snapshot of the network, including its nodes, links and active faults."""
        return _responses.network_info(self._call(self.rpc.GetNetwork, pb.GetNetworkRequest(network=self.name)))

    def delete(self) -> None:
        """Deletes the network and stops its nodes. The server keeps running."""
        if self._before_delete is not None:
            run_blocking(self._before_delete)
        self._call(self.rpc.DeleteNetwork, pb.DeleteNetworkRequest(network=self.name))

    def add_node(
        self,
        name: str = "",
        *,
        neighbors: Nodes = (),
        settings: Mapping[str, float | timedelta] | None = None,
        strategy: StrategyName | None = None,
    ) -> Node:
        """Adds a node to the network and returns it.

        Args:
            name: Name of the node. Defaults to ``n`` followed by the node's number.
            neighbors: Nodes to link the new node to. Ranges and patterns are not supported.
            settings: Protocol settings that override the network's settings. A duration must be a ``timedelta`` or 0.
            strategy: Dissemination strategy. Defaults to the network's strategy.

        Raises:
            PeersterError: NAME_IN_USE if a current or removed node has the name.
        """
        values = to.settings(settings)
        node = to.build(pb.NewNode, name=name, neighbors=to.names(neighbors), settings=values, strategy=strategy or "")
        request = pb.AddNodesRequest(network=self.name, nodes=[node])
        response = self._call(self.rpc.AddNodes, request, _START_TIMEOUT_SECONDS)
        self._update_cache(response.nodes)
        return self[response.nodes[0].name]

    def remove(self, *nodes: Nodes) -> list[str]:
        """Permanently removes nodes and returns their names. The names cannot be reused.

        Args:
            *nodes: The nodes to remove.

        Raises:
            PeersterError: HANDOVER_FAILED if a member of a cluster could not hand over its messages, as in
                ``Node.shutdown``, or TIMED_OUT if its process hung. The nodes are removed nevertheless.
        """
        request = pb.RemoveNodesRequest(network=self.name, nodes=to.nodes(*nodes))
        try:
            names = list((self._call(self.rpc.RemoveNodes, request, timeout=None)).names)
        except PeersterError as error:
            if "removedNode" in error.metadata:
                self.node_statuses()  # Drops the removed nodes from the cache.
            raise
        for name in names:
            self._gossip_addresses.pop(name, None)
        return names

    def kill(self, *nodes: Nodes) -> list[str]:
        """Stops nodes abruptly, like a crash, and returns the names of the nodes that it stopped.

        Args:
            *nodes: The nodes to kill.

        Raises:
            PeersterError: INVALID_STATE if a named node is already down, or if all selected nodes are.
        """
        request = pb.CrashNodesRequest(network=self.name, nodes=to.nodes(*nodes))
        return list((self._call(self.rpc.CrashNodes, request)).names)

    def restart(self, *nodes: Nodes, keep_memory: bool = False) -> list[str]:
        """Restarts nodes and returns their names. A node that is still running is killed first.

        Like a real process, a node loses its in-memory state but keeps its persistent storage.

        Args:
            *nodes: The nodes to restart.
            keep_memory: Preserves the in-memory state. Requires an engine that supports it, such as emulated or local.

        Raises:
            PeersterError: UNSUPPORTED if the engine cannot keep a node's memory.
        """
        request = to.restart(self.name, to.nodes(*nodes), keep_memory)
        response = self._call(self.rpc.RestartNodes, request, _START_TIMEOUT_SECONDS)
        self._update_cache(response.nodes)
        self._node_template._resume_watches()
        return [node.name for node in response.nodes]

    def pause(self, *nodes: Nodes) -> list[str]:
        """Suspends nodes and returns their names. Packets sent to a paused node are buffered or dropped.

        Args:
            *nodes: The nodes to pause.

        Raises:
            PeersterError: INVALID_STATE if a named node is down or already paused, or if no selected node is running.
        """
        request = pb.PauseNodesRequest(network=self.name, nodes=to.nodes(*nodes))
        return list((self._call(self.rpc.PauseNodes, request)).names)

    def resume(self, *nodes: Nodes) -> list[str]:
        """Resumes paused nodes and returns their names.

        Args:
            *nodes: The nodes to resume.

        Raises:
            PeersterError: INVALID_STATE if a named node is not paused. ``resume("*")`` is idempotent.
        """
        request = pb.ResumeNodesRequest(network=self.name, nodes=to.nodes(*nodes))
        return list((self._call(self.rpc.ResumeNodes, request)).names)

    def link(self, a: NodeRef, b: NodeRef) -> None:
        """Adds a link between nodes ``a`` and ``b``, which makes each node a peer of the other."""
        self._call(self.rpc.AddLinks, pb.AddLinksRequest(network=self.name, links=to.links([(a, b)])))

    def unlink(self, a: NodeRef, b: NodeRef) -> None:
        """Removes the link between nodes ``a`` and ``b``, and removes each node from the other's peers.

        Raises:
            PeersterError: INVALID_STATE if the nodes are not linked.
        """
        self._call(self.rpc.RemoveLinks, pb.RemoveLinksRequest(network=self.name, links=to.links([(a, b)])))

    def move(self, node: NodeRef, x: float, y: float, *, speed: float = 0) -> float:
        """Places a node, or starts to move it. Placed nodes are linked while they are within ``radio_range``.

        The call does not wait for the arrival, and replaces the node's earlier journey.

        Args:
            node: The node, which can also be down or paused.
            x: First coordinate of the destination, in the unit of the radio range.
            y: Second coordinate of the destination.
            speed: Distance per second at which the node travels in a straight line. With 0, it is placed at once.

        Returns:
            The travel time, in seconds of network time.

        Raises:
            PeersterError: INVALID_STATE if the network has no radio range, or if a node without a position has a speed.

        Example:
            network.move("n1", 0, 0)
            network.advance(network.move("n1", 300, 400, speed=50))  # Takes 10 s.
        """
        if None in (x, y):  # Protobuf would read None as 0.
            raise TypeError(f"invalid position {(x, y)!r}: the coordinates must be numbers")
        request = to.build(pb.MoveNodeRequest, network=self.name, node=to.name(node), x=x, y=y, speed=speed)
        return (self._call(self.rpc.MoveNode, request)).duration.ToNanoseconds() / 1e9

    def add_faults(self, *faults: pb.Fault) -> list[str]:
        """Injects faults and returns their IDs, which can be passed to ``heal``.

        A fault that cannot affect any packet causes a Python warning.

        Args:
            *faults: Faults created by the functions in ``peerster.faults``.

        Raises:
            ValueError: No fault is given.

        Example:
            network.add_faults(faults.loss(0.2), faults.delay(0.05, at="n1"))
        """
        if not faults:
            raise ValueError("no fault is given: pass at least one, for example faults.loss(0.2)")
        request = to.build(pb.AddFaultsRequest, network=self.name, faults=faults)
        response = self._call(self.rpc.AddFaults, request)
        warn_about(response.notes)
        return list(response.ids)

    def partition(self, *groups: Nodes, one_way: bool = False) -> str:
        """Partitions the network so that no packets travel between different groups.

        Args:
            *groups: The groups. Nodes that no group names form one additional, final group.
            one_way: If true, only packets from an earlier group to a later group are dropped.

        Returns:
            The ID of the fault, which can be passed to ``heal``.

        Raises:
            ValueError: No group is given.

        Example:
            network.partition(["n1", "n2"], ["n3"])  # Three groups: n1 and n2, n3, and the remaining nodes.
        """
        return (self.add_faults(partition(*groups, one_way=one_way)))[0]

    def inject_random_faults(
        self,
        duration: Seconds,
        *,
        kinds: FaultKindName | Iterable[FaultKindName] | None = None,
        nodes: Nodes | None = None,
    ) -> None:
        """Schedules random faults for the next ``duration`` of network time, and returns immediately.

        The seed determines the faults. Each call uses a random subset of the kinds. The faults can overlap, and each
        lasts from a millisecond to 8 seconds or half of the duration, whichever is longer.
        A crashed node restarts as with ``restart``. At the end, these faults are
        healed and their nodes run again. Your own faults remain, and nodes that you kill or pause stay that way.

        In virtual time with an open event loop, a third of the seeds aim at races instead, if delays and crashes are
        allowed. These seeds delay every packet, and often restart a node just after its application has sent a reply.

        Without storage, these faults can interleave the messages that a node publishes before and after a crash. If their
        order matters, create the network with ``storage=True``, or put a version in the payload.

        Args:
            duration: Seconds of network time.
            kinds: Allowed kinds: ``"partition"``, ``"crash"``, ``"pause"``, ``"loss"``, ``"duplication"`` and
                ``"delay"``. Defaults to all kinds.
            nodes: The nodes that can crash or pause, and whose links are disturbed. Other nodes can be on either side
                of a partition. Defaults to all nodes.

        Raises:
            PeersterError: INVALID_REQUEST if a kind is unknown or the duration is 0.
            ValueError: ``kinds`` or ``nodes`` is empty, or the duration is negative.

        Example:
            network.inject_random_faults(10, kinds=["partition", "crash"], nodes="n1..n3")
            network.advance(10)
        """
        allowed: list[str] = [kinds] if isinstance(kinds, str) else list(kinds or ())
        if kinds is not None and not allowed:
            raise ValueError('kinds is empty: pass at least one kind such as "partition", or omit it to allow all')
        selection = None if nodes is None else to.nodes(nodes)
        faults = to.build(pb.RandomFaults, duration=to.duration(duration), kinds=allowed, nodes=selection)
        self._call(self.rpc.RunTimeline, pb.RunTimelineRequest(network=self.name, random_faults=faults))

    def heal(self, *ids: str) -> list[str]:
        """Heals faults, including partitions, and returns the IDs of the faults that were active.

        Args:
            *ids: IDs of the faults to heal. Defaults to all faults.

        Raises:
            PeersterError: UNKNOWN_FAULT if no fault with a given ID was ever added.
        """
        return list(
            (self._call(self.rpc.HealFaults, to.build(pb.HealFaultsRequest, network=self.name, ids=ids))).ids
        )

    def advance(self, duration: Seconds) -> float:
        """Runs the network for the given amount of time. An emulated network runs as fast as possible.

        Args:
            duration: Seconds of network time.

        Returns:
            The network time afterward, in seconds since the network was created.

        Raises:
            PeersterError: INVALID_STATE if an ``EventLoop`` has applications in virtual time, which this call would
                skip. Use ``EventLoop.run_for`` instead. The loop's handlers can still call this method.
        """
        self._check_wait("advance")
        request = pb.AdvanceRequest(network=self.name, duration=to.duration(duration))
        return (self._call(self.rpc.Advance, request, timeout=None)).time.ToTimedelta().total_seconds()

    def await_converged(self, timeout: Seconds = 60.0) -> dict[str, int]:
        """Waits until the network has settled.

        Every running or paused node then has every rumor that any of those nodes has, watches can deliver those
        rumors, and private messages have arrived at the destinations that are reachable. With membership, member states
        and tags are up to date, and the nodes have found their neighbors. To wait for a condition of your application,
        use an event loop.

        Args:
            timeout: Maximum time to wait, in seconds of network time.

        Returns:
            The version vector that the nodes share, with the same kinds of keys as in ``Node.version_vector``.

        Raises:
            PeersterError: TIMED_OUT if the network does not converge. The message describes what has not settled.
                PROGRAM_FAILED while a node is down because its program exited by itself.
                INVALID_STATE if nodes of a network in the course mode have different messages under one ID, or if
                the call would skip the applications of an event loop, as described for ``advance``.
        """
        self._check_wait("await_converged")
        request = pb.AwaitConvergedRequest(network=self.name, timeout=to.timeout(timeout))
        response = self._call(self.rpc.AwaitConverged, request, timeout=None)
        return _responses.version_vector(response.version_vector, is_in_network=True)

    def run_until(
        self,
        *kinds: NetworkEventKind | str,
        nodes: Nodes | None = None,
        origin: NodeRef = "",
        trace_kinds: Iterable[EventKind | str] = (),
        count: int = 1,
        timeout: Seconds = 60.0,
    ) -> None:
        """Runs the network until matching events have occurred.

        Args:
            *kinds: Event kinds to match. Defaults to all kinds except TRACE.
            nodes: Matches only events at these nodes. Ranges and patterns are not supported.
            origin: Matches only events about rumors from this origin.
            trace_kinds: Kinds of trace events to match.
            count: Number of events to wait for.
            timeout: Maximum time to run, in seconds of network time.

        Raises:
            PeersterError: TIMED_OUT if the events do not occur in time; INVALID_STATE if the call would skip the
                applications of an event loop, as described for ``advance``.
            ValueError: ``count`` is less than 1.
        """
        condition = to.build(pb.EventCondition, filter=to.event_filter(kinds, nodes, origin, trace_kinds), count=count)
        if condition.count < 1:
            raise ValueError(f"invalid count {count}: must be at least 1")
        self._check_wait("run_until")
        request = pb.RunUntilRequest(network=self.name, event=condition, timeout=to.timeout(timeout))
        if not (self._call(self.rpc.RunUntil, request, timeout=None)).condition_met:
            events = "no matching event" if count == 1 else f"fewer than {count} matching events"
            message = f"{events} occurred within {request.timeout.ToTimedelta().total_seconds():g} s of network time"
            raise PeersterError(grpc.StatusCode.DEADLINE_EXCEEDED, message, "TIMED_OUT")

    def set_speed(self, speed: float) -> None:
        """Sets the rate at which virtual time advances.

        Args:
            speed: Virtual seconds per real second. If 0, time advances as fast as possible, but only during waits.

        Raises:
            PeersterError: UNSUPPORTED if the network runs in real time.
        """
        self._call(self.rpc.SetSpeed, to.build(pb.SetSpeedRequest, network=self.name, speed=speed))

    def watch(
        self,
        *,
        resume_token: str | None = None,
        from_beginning: bool = False,
        origin: NodeRef = "",
        kind: MessageKind | str | None = None,
        conversation: NodeRef = "",
        topic: str = "",
        text_contains: str = "",
        timeout: Seconds | None = None,
        advance_time: bool | None = None,
    ) -> Watch:
        """Subscribes to the messages that all nodes accept. The arguments and errors are those of ``Node.watch``.

        The watch yields a message once for each node that accepts it, with ``Message.node`` set to that node's name.
        A message's resume token covers all nodes, so a reader can store the token and continue after its own restart.
        """
        return self["*"].watch(
            resume_token=resume_token,
            from_beginning=from_beginning,
            origin=origin,
            kind=kind,
            conversation=conversation,
            topic=topic,
            text_contains=text_contains,
            timeout=timeout,
            advance_time=advance_time,
        )

    def events(
        self,
        *kinds: NetworkEventKind | str,
        nodes: Nodes | None = None,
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
        responses = Stream.open(self.rpc.WatchNetwork, request, self._metadata, timeout)
        responses.first()
        return EventStream(responses, _responses.network_events)

    def arrivals(self, sent: models.SentMessage | models.Message) -> list[models.Arrival]:
        """Returns when each node received a rumor, and from which neighbor. The call does not wait for the rumor.

        A node that is down keeps its arrival. A node that loses the rumor in a restart is missing it until the rumor
        arrives again, and then has the new time and sender. Nodes in other processes report their arrivals with a
        short delay, so call ``await_converged`` first if you expect the rumor everywhere.

        Args:
            sent: The result of ``send`` on any node, or a message read from any node.

        Returns:
            One entry for each node in ``nodes``, including the publisher and the nodes that are missing the rumor.

        Raises:
            PeersterError: INVALID_REQUEST if the network has no record of the rumor.
            ValueError: ``sent`` is a private or simple message, which has no ID.

        Example:
            sent = network["n1"].send("hello")
            network.await_converged()
            frame = pandas.DataFrame(network.arrivals(sent))
        """
        check_sent(sent)
        if sent.id == 0:
            raise ValueError("arrivals requires a rumor: private and simple messages have no ID")
        request = pb.GetRumorRequest(network=self.name, origin=sent.origin, epoch=sent.epoch, id=sent.id)
        responses = pages(self.rpc.GetRumor, request, self._metadata)
        return [arrival for page in responses for arrival in _responses.arrivals(page)]

    def explain(self, query: Query | None = None) -> models.Explanation:
        """Explains why rumors, private messages or downloads have not arrived.

        Args:
            query: A ``RumorQuery``, ``PrivateMessageQuery`` or ``DownloadQuery``. By default, the explanation covers
                everything that has not arrived.

        Example:
            print(network.explain(RumorQuery(origin="n1", id=3, node="n5")))
        """
        return convert(models.Explanation, self._call(self.rpc.Explain, build_explain_request(self.name, query)))

    def output(self, node: NodeRef, limit: int = 0, *, notable: bool = False) -> list[str]:
        """Returns the most recent lines that a node printed, or would have printed as a process, oldest first.

        Args:
            node: The node, which may be down.
            limit: Maximum number of lines. If 0, all retained lines are returned.
            notable: Includes only lines about rumors, messages, files and errors.

        Raises:
            PeersterError: INVALID_STATE if the network was created without ``max_output_lines`` and its nodes are not
                processes.
        """
        request = to.build(
            pb.ListOutputLinesRequest, network=self.name, node=to.name(node), limit=limit, notable=notable
        )
        return list((self._call(self.rpc.ListOutputLines, request)).lines)

    def report(self) -> models.Report:
        """Returns the network's delivery and traffic statistics."""
        return _responses.report(self._call(self.rpc.GetReport, pb.GetReportRequest(network=self.name)))

    def result(self, *failures: str) -> models.RunResult:
        """Returns the outcome of the run so far, including protocol violations (docs/concepts/outcomes.md).

        Args:
            *failures: Descriptions of failures that the caller found. They count as failed assertions.
        """
        response = self._call(
            self.rpc.GetReport, to.build(pb.GetReportRequest, network=self.name, failures=failures)
        )
        return convert(models.RunResult, response.result)

    def _check_wait(self, method: str) -> None:
        for check in list(self._wait_checks):
            check(method)

    def _node_names(self) -> list[str]:
        call_if_sync(self.node_statuses)
        return list(self._gossip_addresses)

    def _update_cache(self, nodes: Iterable[pb.NetworkNode]) -> None:
        for node in nodes:
            self._gossip_addresses[node.name] = node.gossip_address
            if node.gossip_address and node.name in self._clients:
                self._clients[node.name]._gossip_address = node.gossip_address

    @classmethod
    def _for_process(cls, process: Process, release: Callable[[], None]) -> Network:
        """Returns a client that has no network yet. ``close`` calls ``release``, which must be idempotent."""
        network = cls(_address=process.ready_message["address"], _credentials=process.credentials)
        network.process, network._release = process, release
        network._node_template._monitor_calls(process)
        return network

    def _create(self, request: pb.CreateNetworkRequest) -> Network:
        try:
            response = self._call(self.rpc.CreateNetwork, request, _START_TIMEOUT_SECONDS)
            self._bind(response.network.name, response.network.seed)
            warn_about(response.notes)
        except BaseException:
            self.close()
            raise
        return self

    def _attach(self, name: str) -> Network:
        try:
            response = self._call(self.rpc.GetNetwork, pb.GetNetworkRequest(network=name))
            self._bind(response.network.name, response.network.seed)
        except BaseException:
            self.close()
            raise
        return self

    def _bind(self, name: str, seed: int) -> None:
        self.name, self.seed = name, seed
        self._metadata = build_metadata(self._credentials.token, network=name)
        self.node_statuses()

    def _call[In, Out](
        self, method: UnaryUnaryMultiCallable[In, Out], request: In, timeout: float | None = CALL_TIMEOUT_SECONDS
    ) -> Out:
        return call(method, request, self._metadata, timeout)
