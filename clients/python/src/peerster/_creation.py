"""Options for creating a network, and their conversion to a CreateNetworkRequest."""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import TypedDict

from peerster import _requests as to
from peerster._requests import Seconds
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


ExternalProgramOrDirectory = ExternalProgram | str | os.PathLike[str]
"""An external program, or the path of a directory whose build and start commands are detected automatically."""


class NetworkKeywords(TypedDict, total=False):
    """The keyword-only arguments of ``Network.start``."""

    nodes: int
    file: str | Path | None
    files: Sequence[str]
    engine: Engine | EngineName | None
    seed: int | None
    settings: Mapping[str, float] | None
    strategy: StrategyName | None
    cluster: str | None
    join: str | Sequence[str]
    membership: bool
    tags: Mapping[str, str] | None
    encrypted: bool
    delay: Seconds | None
    loss: float
    max_output_lines: int
    external: ExternalProgramOrDirectory | None
    interface: ProgramInterface | ProgramInterfaceName | None
    storage: bool
    attach: str | os.PathLike[str] | None
    tls: str | os.PathLike[str] | None
    directory: str | Path | None
    program_path: str | None


class NetworkOptions(NetworkKeywords, total=False):
    """All arguments of ``Network.start``."""

    topology: str | Sequence[tuple[str, str]] | None


def build_create_request(
    *,
    topology: str | Sequence[tuple[str, str]] | None,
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
    delay: Seconds | None = None,
    loss: float = 0.0,
    max_output_lines: int = 0,
    external: ExternalProgramOrDirectory | None = None,
    interface: ProgramInterface | ProgramInterfaceName | None = None,
    storage: bool = False,
) -> pb.CreateNetworkRequest:
    """Raises ValueError if the engine or the interface is unknown, and OSError if a file cannot be read."""
    request = pb.CreateNetworkRequest(
        engine=to.enum_value("engine", Engine, pb.NetworkEngine, engine),
        seed=seed,
        max_output_lines=max_output_lines,
        program=_program_message(external, interface),
        strategy=os.fspath(strategy or ""),
        cluster=cluster or "",
        join=[join] if isinstance(join, str) else join,
        membership=membership,
        tags=tags,
        encrypted=encrypted,
        storage=storage,
    )
    if file is not None:
        request.network_file = Path(file).read_text(encoding="utf-8")
        for path in files:
            request.files[path] = (Path(file).parent / path).read_bytes()
        return request
    links = pb.LinkSettings(delay=None if delay is None else pb.DelayFault(constant=to.duration(delay)), loss=loss)
    request.MergeFrom(pb.CreateNetworkRequest(settings=settings or {}, links=links))
    if topology is None:
        if request.join:
            request.topology.nodes = nodes
        return request
    if isinstance(topology, str):
        request.topology.CopyFrom(pb.Topology(name=topology, nodes=nodes))
    else:
        request.edges.CopyFrom(pb.EdgeList(links=to.links(topology)))
    return request


def _interface_value(interface: str | None) -> pb.ProgramInterface.ValueType:
    return pb.ProgramInterface.ValueType(to.enum_value("interface", ProgramInterface, pb.ProgramInterface, interface))


def _program_message(external: ExternalProgramOrDirectory | None, interface: str | None) -> pb.ExternalProgram | None:
    if external is None:
        if interface is not None:
            raise ValueError("the interface argument requires the external argument")
        return None
    if not isinstance(external, ExternalProgram):
        external = ExternalProgram(directory=external)
    program = pb.ExternalProgram(
        node=external.node,
        client=external.client,
        build=external.build,
        directory=os.fspath(external.directory),
        in_place=external.in_place,
        ready_pattern=external.ready_pattern,
        limits=None if external.limits is None else _limits_message(external.limits),
        program_interface=_interface_value(external.interface if interface is None else interface),
        sandboxed=external.sandboxed,
        delivery_pattern=external.delivery_pattern,
    )
    if program.directory:
        program.directory = os.path.abspath(program.directory)  # The server has its own working directory.
    return program


def _limits_message(limits: ProgramLimits) -> pb.ProgramLimits:
    return pb.ProgramLimits(
        build=to.duration(limits.build),
        start=to.duration(limits.start),
        client=to.duration(limits.client),
        memory_bytes=limits.memory_bytes,
        output_bytes=limits.output_bytes,
        open_files=limits.open_files,
        processes=limits.processes,
        disk_bytes=limits.disk_bytes,
    )
