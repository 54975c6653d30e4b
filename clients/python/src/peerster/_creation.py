"""Options for creating a network, and their conversion to a CreateNetworkRequest."""

import os
import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import timedelta
from pathlib import Path
from typing import SupportsIndex, TypedDict

from peerster import _requests as to
from peerster import faults
from peerster._program import find_program
from peerster._requests import Seconds
from peerster._topology import Graph, edge_list, graphml
from peerster._topology import Topology as Topology
from peerster.enums import Engine, EngineName, ProgramInterface, ProgramInterfaceName, StrategyName
from peerster.v1alpha import network_pb2 as pb


@dataclass(frozen=True, kw_only=True)
class ProgramLimits:
    """Resource limits for each node of an external program. 0 selects the default.

    A node is killed if it exceeds its memory, output, process or disk limit.

    Attributes:
        build: Timeout for each build command, in seconds. Defaults to 120.
        start: Timeout for a node to become ready, in seconds. Defaults to 15.
        client: Timeout for each invocation of the client command, in seconds. Defaults to 10.
        memory_bytes: Memory of a node and its child processes. Defaults to 1 GiB.
        output_bytes: Bytes written to standard output and standard error. Defaults to 256 MiB.
        open_files: Number of open files and sockets. Defaults to the system limit.
        processes: Number of processes and threads. Defaults to 128.
        disk_bytes: Size of the node's directory. Defaults to 1 GiB.
    """

    build: Seconds = 0
    start: Seconds = 0
    client: Seconds = 0
    memory_bytes: int = 0
    output_bytes: int = 0
    open_files: int = 0
    processes: int = 0
    disk_bytes: int = 0


@dataclass(frozen=True, kw_only=True)
class ExternalProgram:
    """A program that runs in place of Peerster's node, for example a student's submission.

    If only ``directory`` is set, the commands are detected from the files in that directory. Commands can contain
    placeholders such as ``{name}``, which docs/guides/external-nodes.md lists.

    Attributes:
        node: Command that starts a node.
        client: Command that sends a request to a node.
        build: Shell commands that build the program. They run once, before any node starts.
        directory: Directory that contains the program.
        in_place: If true, the build and the nodes run in ``directory`` instead of in copies of it.
        ready_pattern: Regular expression for the output line that signals readiness. By default, a node is ready when
            its ports are open.
        limits: Resource limits for each node.
        interface: How the nodes communicate with the network. Defaults to sockets.
        sandboxed: If true, the build and the nodes run in a sandbox. Requires the stdio or maelstrom interface.
        delivery_pattern: Regular expression for the output line that reports a delivered message, for nodes that use a
            custom protocol (docs/guides/external-nodes.md).

    Raises:
        ValueError: ``interface`` is unknown.
        TypeError: ``build`` is a string instead of a list.
    """

    node: str = ""
    client: str = ""
    build: Sequence[str] = ()
    directory: str | os.PathLike[str] = ""
    in_place: bool = False
    ready_pattern: str = ""
    limits: ProgramLimits | None = None
    interface: ProgramInterface | ProgramInterfaceName | None = None
    sandboxed: bool = False
    delivery_pattern: str = ""

    def __post_init__(self) -> None:
        _interface_value(self.interface)
        to.collection("build", self.build)


ExternalProgramOrDirectory = ExternalProgram | str | os.PathLike[str]
"""An external program, or the path of a directory whose build and start commands are detected automatically."""


_MAX_REQUEST_BYTES = 4 << 20
_DEFAULT_NODE_COUNT = 5


class CreationKeywords(TypedDict, total=False):
    """The keyword-only arguments that describe a new network, in both ``Network.start`` and ``Network.open``."""

    nodes: int | None
    file: str | Path | None
    files: Sequence[str]
    engine: Engine | EngineName | None
    seed: int | None
    settings: Mapping[str, float | timedelta] | None
    strategy: StrategyName | os.PathLike[str] | None
    course: bool
    cluster: str | None
    join: str | Sequence[str]
    membership: bool
    tags: Mapping[str, str] | None
    encrypted: bool
    delay: Seconds | tuple[Seconds, Seconds] | None
    loss: float | None
    radio_range: float | None
    max_output_lines: int
    external: ExternalProgramOrDirectory | None
    storage: bool


class NetworkKeywords(CreationKeywords, total=False):
    """The keyword-only arguments of ``Network.start``."""

    attach: str | os.PathLike[str] | None
    tls: str | os.PathLike[str] | None
    directory: str | Path | None
    program_path: str | None


class NetworkOptions(NetworkKeywords, total=False):
    """All arguments of ``Network.start``."""

    topology: Topology | None


def build_create_request(
    topology: Topology | None,
    *,
    nodes: int | None = None,
    file: str | Path | None = None,
    files: Sequence[str] = (),
    engine: Engine | EngineName | None = None,
    seed: int | None = None,
    settings: Mapping[str, float | timedelta] | None = None,
    strategy: StrategyName | os.PathLike[str] | None = None,
    course: bool = False,
    cluster: str | None = None,
    join: str | Sequence[str] = (),
    membership: bool = False,
    tags: Mapping[str, str] | None = None,
    encrypted: bool = False,
    delay: Seconds | tuple[Seconds, Seconds] | None = None,
    loss: float | None = None,
    radio_range: float | None = None,
    max_output_lines: int = 0,
    external: ExternalProgramOrDirectory | None = None,
    storage: bool = False,
) -> pb.CreateNetworkRequest:
    """Raises ValueError if the engine is unknown or options conflict, and OSError if a file cannot be read."""
    request = to.build(
        pb.CreateNetworkRequest,
        engine=to.enum_value("engine", Engine, pb.NetworkEngine, engine),
        seed=seed,
        radio_range=radio_range,
        max_output_lines=max_output_lines,
        program=_program_message(external),
        strategy=os.path.abspath(strategy) if strategy and _is_custom_strategy(strategy) else str(strategy or ""),
        course=course,
        cluster=cluster or "",
        join=[join] if isinstance(join, str) else join,
        membership=membership,
        tags=tags,
        encrypted=encrypted,
        storage=storage,
    )
    if file is not None:
        replaced = {"topology": topology, "nodes": nodes, "settings": settings, "delay": delay, "loss": loss}
        if conflicts := [option for option, value in replaced.items() if value is not None]:
            raise ValueError(f"file cannot be combined with {', '.join(conflicts)}: set the values in the network file")
        try:
            request.network_file = _check_size(Path(file)).read_text(encoding="utf-8")
        except UnicodeDecodeError as error:
            raise ValueError(f"invalid file {os.fspath(file)!r}: a network file must be UTF-8 text") from error
        for path in to.collection("files", files):
            request.files[path] = _check_size(Path(file).parent / path).read_bytes()
        return request
    if files:
        raise ValueError("files requires file: pass the network file that references these files")
    links = to.build(pb.LinkSettings, delay=None if delay is None else _delay_message(delay), loss=loss or 0)
    values = to.settings(settings)
    request.MergeFrom(to.build(pb.CreateNetworkRequest, settings=values, links=links, default_jitter=True))
    node_count = _DEFAULT_NODE_COUNT if nodes is None else nodes
    if not isinstance(node_count, SupportsIndex):
        raise TypeError(f"invalid nodes {nodes!r}: must be an integer; to name the nodes, pass links as the topology")
    if topology is None or isinstance(topology, str):
        request.topology.CopyFrom(to.build(pb.Topology, name=topology or "", nodes=node_count))
    elif nodes is not None:
        raise ValueError(
            "nodes cannot be combined with a list of links or a graph, which defines the nodes: omit nodes"
        )
    elif isinstance(topology, Graph):
        request.graphml = graphml(topology)
    else:
        request.edges.CopyFrom(edge_list(topology))
    return request


def server_flags(
    request: pb.CreateNetworkRequest, tls: str | os.PathLike[str] | None, attach: str | os.PathLike[str] | None
) -> list[str]:
    """Returns the flags that a server needs in order to create the requested network."""
    flags = []
    if request.HasField("program"):
        flags.append("--allow-programs")
    if _is_custom_strategy(request.strategy):
        flags.append("--allow-strategies")
    if tls:
        flags += ["--tls", os.path.abspath(tls)]
    if attach is not None:
        flags += ["--attach", os.path.abspath(attach)]
    return flags


def server_command(program_path: str | None) -> list[str]:
    """Returns the command that starts a network server on a free port."""
    return [*find_program(program_path), "network", "serve", "--port", "0", "--ready"]


def _check_size(path: Path) -> Path:
    """Returns the path. Raises ValueError if the file cannot fit in a request."""
    if path.stat().st_size > _MAX_REQUEST_BYTES:
        raise ValueError(
            f'{path} exceeds the limit of 4 MiB for a request: use "peerster network run" for larger files'
        )
    return path


def _delay_message(delay: Seconds | tuple[Seconds, Seconds]) -> pb.DelayFault:
    if not isinstance(delay, Sequence):
        return faults.delay(delay).delay
    if isinstance(delay, str | bytes) or len(delay) != 2:
        raise ValueError(f"invalid delay {delay!r}: must be a duration or a pair such as (0.001, 0.01)")
    return faults.delay(*delay).delay


def _is_custom_strategy(strategy: str | os.PathLike[str]) -> bool:
    return not isinstance(strategy, str) or re.search(r"[./\\]", strategy) is not None


def _interface_value(interface: str | None) -> pb.ProgramInterface.ValueType:
    return pb.ProgramInterface.ValueType(to.enum_value("interface", ProgramInterface, pb.ProgramInterface, interface))


def _program_message(external: ExternalProgramOrDirectory | None) -> pb.ExternalProgram | None:
    if external is None:
        return None
    if not isinstance(external, ExternalProgram):
        external = ExternalProgram(directory=external)
    program = to.build(
        pb.ExternalProgram,
        node=external.node,
        client=external.client,
        build=external.build,
        directory=os.fspath(external.directory),
        in_place=external.in_place,
        ready_pattern=external.ready_pattern,
        limits=None if external.limits is None else _limits_message(external.limits),
        program_interface=_interface_value(external.interface),
        sandboxed=external.sandboxed,
        delivery_pattern=external.delivery_pattern,
    )
    if program.directory:
        program.directory = os.path.abspath(program.directory)  # The server has its own working directory.
    return program


def _limits_message(limits: ProgramLimits) -> pb.ProgramLimits:
    return to.build(
        pb.ProgramLimits,
        build=to.duration(limits.build, "build"),
        start=to.duration(limits.start, "start"),
        client=to.duration(limits.client, "client"),
        memory_bytes=limits.memory_bytes,
        output_bytes=limits.output_bytes,
        open_files=limits.open_files,
        processes=limits.processes,
        disk_bytes=limits.disk_bytes,
    )
