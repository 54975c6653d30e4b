"""The request that makes a network."""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Literal, TypedDict

from peerster import _requests as to
from peerster._requests import Seconds
from peerster.v1alpha import network_pb2 as pb

Engine = Literal["emulated", "local", "processes", "attached"]
"""Where the nodes live."""

ExternalProgramOrDirectory = pb.ExternalProgram | str | os.PathLike[str]
"""An external program, or the directory of one whose files say how it is built and started."""

ProgramInterface = Literal["sockets", "stdio", "maelstrom"]
"""How the nodes of an external program are connected with their network."""

INTERFACES: Mapping[str, pb.ProgramInterface.ValueType] = {
    "sockets": pb.PROGRAM_INTERFACE_SOCKETS,
    "stdio": pb.PROGRAM_INTERFACE_STDIO,
    "maelstrom": pb.PROGRAM_INTERFACE_MAELSTROM,
}

ENGINES: Mapping[str | None, pb.NetworkEngine.ValueType] = {
    None: pb.NETWORK_ENGINE_UNSPECIFIED,
    "emulated": pb.NETWORK_ENGINE_EMULATED,
    "local": pb.NETWORK_ENGINE_LOCAL,
    "processes": pb.NETWORK_ENGINE_PROCESSES,
    "attached": pb.NETWORK_ENGINE_ATTACHED,
}


class NetworkOptions(TypedDict, total=False):
    """What ``Network.start`` takes; its defaults are there."""

    topology: str | Sequence[tuple[str, str]]
    nodes: int
    file: str | Path | None
    files: Sequence[str]
    engine: Engine | None
    seed: int | None
    settings: Mapping[str, float] | None
    strategy: str | None
    delay: Seconds | None
    loss: float
    max_output_lines: int
    external: ExternalProgramOrDirectory | None
    interface: ProgramInterface | None
    attach: str | os.PathLike[str] | None
    tls: str | os.PathLike[str] | None
    directory: str | Path | None
    program_path: str | None


def creation(
    topology: str | Sequence[tuple[str, str]] | None,
    nodes: int,
    file: str | Path | None,
    files: Sequence[str],
    engine: Engine | None,
    seed: int | None,
    settings: Mapping[str, float] | None,
    strategy: str | None,
    delay: Seconds | None,
    loss: float,
    max_output_lines: int,
    external: ExternalProgramOrDirectory | None,
    interface: ProgramInterface | None,
    storage: bool,
) -> pb.CreateNetworkRequest:
    """Raises ValueError for an engine or an interface that does not exist, and OSError for a file that cannot be read."""
    if engine not in ENGINES:
        raise ValueError(f'engine is "{engine}"; it must be one of {", ".join(filter(None, ENGINES))}')
    program = _program(external, interface)
    request = pb.CreateNetworkRequest(engine=ENGINES[engine], seed=seed, max_output_lines=max_output_lines, program=program, strategy=strategy or "", storage=storage)
    if file is not None:
        request.network_file = Path(file).read_text(encoding="utf-8")
        for path in files:
            request.files[path] = (Path(file).parent / path).read_bytes()
        return request
    request.MergeFrom(pb.CreateNetworkRequest(settings=settings or {}, links=_links(delay, loss)))
    if topology is None:
        return request
    if isinstance(topology, str):
        request.topology.CopyFrom(pb.Topology(name=topology, nodes=nodes))
    else:
        request.edges.CopyFrom(pb.EdgeList(links=to.links(topology)))
    return request


def ExternalProgram(
    *,
    node: str = "",
    client: str = "",
    build: Sequence[str] = (),
    directory: str | os.PathLike[str] = "",
    in_place: bool = False,
    ready_pattern: str = "",
    limits: pb.ProgramLimits | None = None,
    interface: ProgramInterface | pb.ProgramInterface.ValueType = pb.PROGRAM_INTERFACE_UNSPECIFIED,
    sandboxed: bool = False,
    delivery_pattern: str = "",
) -> pb.ExternalProgram:
    """An external program; docs/api.md explains the fields. Raises ValueError for an interface that does not exist."""
    return pb.ExternalProgram(
        node=node,
        client=client,
        build=build,
        directory=os.fspath(directory),
        in_place=in_place,
        ready_pattern=ready_pattern,
        limits=limits,
        program_interface=_interface(interface) if isinstance(interface, str) else interface,
        sandboxed=sandboxed,
        delivery_pattern=delivery_pattern,
    )


def _interface(name: ProgramInterface) -> pb.ProgramInterface.ValueType:
    if name not in INTERFACES:
        raise ValueError(f'interface is "{name}"; it must be one of {", ".join(INTERFACES)}')
    return INTERFACES[name]


def _program(external: ExternalProgramOrDirectory | None, interface: ProgramInterface | None) -> pb.ExternalProgram | None:
    chosen = None if interface is None else _interface(interface)
    if external is None:
        if interface is not None:
            raise ValueError("interface is that of an external program: name one with external")
        return None
    program = pb.ExternalProgram()
    program.MergeFrom(external if isinstance(external, pb.ExternalProgram) else pb.ExternalProgram(directory=os.fspath(external)))
    if program.directory:
        program.directory = os.path.abspath(program.directory)  # the server has a working directory of its own
    if chosen is not None:
        program.program_interface = chosen
    return program


def _links(delay: Seconds | None, loss: float) -> pb.LinkSettings:
    return pb.LinkSettings(delay=None if delay is None else pb.DelayFault(constant=to.duration(delay)), loss=loss)
