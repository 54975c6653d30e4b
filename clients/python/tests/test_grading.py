"""What every grader stands on. That it grades submissions is in test_grader.py."""

from __future__ import annotations

import asyncio
import os
from collections.abc import AsyncIterator
from pathlib import Path

import pytest

import peerster
from peerster import Network, ExternalProgram, PeersterError, GradeResult, aio, faults
from peerster.testing import StartNetwork
from peerster.v1alpha import network_pb2 as pb


def test_what_nodes_do_not_do_for_the_grader_fails_them_too() -> None:
    def play(network: Network) -> list[str]:
        cut = network.partition("n3")
        network.send_from_all()
        network.await_converged(2)
        return [f"{cut} did not cut"]

    result = peerster.grade(play, nodes=3, seed=1)
    assert result.status == 1
    assert "n3" in result.reasons[0]


def test_a_mistake_of_the_grader_fails_nobody() -> None:
    with pytest.raises(PeersterError, match="UNKNOWN_NODE"):
        peerster.grade(lambda network: [network["n9"].send("hello").origin], nodes=2)


def test_a_program_that_does_not_start_fails(tmp_path: Path) -> None:
    program = ExternalProgram(node="sh -c 'echo no thanks; exit 3' {gossip} {name} {peers}", directory=str(tmp_path))
    result = peerster.grade(lambda _: [], nodes=2, external=program)
    assert result.status == 1
    assert "no thanks" in str(result)


STDIO_NODE = Path(__file__).parents[3] / "test/fixtures/stdio-node"


def test_a_stdio_node_is_graded_in_virtual_time() -> None:
    def play(network: Network) -> list[str]:
        texts = network.send_from_all()
        network.await_converged(600)
        assert network.describe().network.engine == pb.NETWORK_ENGINE_EMULATED
        return network.undelivered(texts)

    node = ExternalProgram(node="node node.mjs", directory=os.path.relpath(STDIO_NODE))
    assert str(peerster.grade(play, nodes=3, seed=3, delay=0.01, loss=0.2, external=node, interface="stdio")) == "PASS"
    assert node.program_interface == pb.PROGRAM_INTERFACE_UNSPECIFIED


def test_an_interface_that_does_not_exist_is_refused_with_those_that_do() -> None:
    with pytest.raises(ValueError, match="sockets, stdio, maelstrom"):
        Network.start(external=ExternalProgram(), interface="pipes")  # type: ignore[arg-type]
    with pytest.raises(ValueError, match="sockets, stdio, maelstrom"):
        ExternalProgram(interface="pipes")  # type: ignore[arg-type]
    with pytest.raises(ValueError, match="external"):
        Network.start(interface="stdio")


def test_what_was_found_wrong_fails_the_nodes_with_asyncio_too() -> None:
    async def play(network: aio.Network) -> AsyncIterator[str]:
        for failure in await network.undelivered(["what nobody has said"]):
            yield failure

    result = asyncio.run(aio.grade(play, nodes=2, seed=1))
    said = "FAIL\nn1 lacks what nobody has said\nn2 lacks what nobody has said"
    assert (result.outcome, result.status, str(result)) == ("FAIL", 1, said)


def test_an_unfit_machine_makes_it_invalid() -> None:
    result = GradeResult(pb.RunResult(outcome=pb.OUTCOME_INVALID, reasons=["n1 lacks a text", "the machine was not fit: it stood still"]))
    assert (result.status, str(result).splitlines()[0]) == (3, "INVALID")


def test_all_send_and_who_lacks_or_has_too_much_is_told(create_network: StartNetwork) -> None:
    network = create_network("line", nodes=3)
    texts = network.send_from_all()
    network.await_converged()
    assert network.undelivered(texts) == []
    network.crash("n2")
    assert network.undelivered(texts[1:] + ["more"]) == [
        "n1 lacks more",
        "n1 has too much: from n1",
        "n3 lacks more",
        "n3 has too much: from n1",
    ]


def test_a_fault_can_end_by_itself(create_network: StartNetwork) -> None:
    network = create_network("line", nodes=2)
    network.add_fault(faults.lasting(2, faults.partition("n1")))
    assert len(network.faults()) == 1
    network.advance(2.1)
    assert network.faults() == []
