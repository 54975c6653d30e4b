"""Tests for ``grade`` and its helpers. test_grader.py covers grading real submissions."""

import asyncio
import os
import sys
from collections.abc import AsyncIterator, Callable
from pathlib import Path
from typing import Any

import pytest

import peerster
from peerster import Engine, EventLoop, ExternalProgram, Network, Outcome, PeersterError, RunResult, aio, faults
from peerster.testing import StartNetwork

pytestmark = pytest.mark.slow


def test_timeout_in_the_scenario_counts_as_a_failure() -> None:
    def scenario(network: Network) -> list[str]:
        fault_id = network.partition("n3")
        peerster.send_from_all(network)
        network.await_converged(2)
        return [f"{fault_id} had no effect"]

    result = peerster.grade(scenario, nodes=3, seed=1)
    assert result.exit_code == 1
    assert "n3" in result.reasons[0]


def test_network_has_the_delays_of_a_test(create_network: StartNetwork) -> None:
    def scenario(network: Network) -> list[str]:
        network["n1"].send("hello")
        network.await_converged()
        return [str(network.info().time)]

    result = peerster.grade(scenario, topology="line", nodes=3, seed=1)
    assert result.reasons == scenario(create_network("line", nodes=3, seed=1))


def test_read_from_a_silent_watch_times_out(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("peerster.sync.grading._DEFAULT_TIMEOUT_SECONDS", 0.2)
    result = peerster.grade(lambda network: [str(next(network["n1"].watch()))], nodes=2)
    assert "nothing was received within 0.2 s" in result.reasons[0]


def throw(error: BaseException) -> None:
    raise error


BUGS = [
    pytest.param(lambda: throw(ValueError("\ud800" + "x" * 5_000_000)), "ValueError: \\ud800xx", id="exception"),
    pytest.param(lambda: sys.exit(0), "SystemExit: 0", id="exit"),
    pytest.param(lambda: throw(asyncio.CancelledError()), "CancelledError", id="cancellation"),
]


@pytest.mark.parametrize(("bug", "reason"), BUGS)
def test_bug_in_a_handler_counts_as_a_failure(bug: Callable[[], None], reason: str) -> None:
    def scenario(network: Network) -> list[str]:
        with EventLoop(network) as loop:
            loop.start(lambda app: app.call_later(1, bug))
            loop.run_for(2)
        return []

    async def aio_scenario(network: aio.Network) -> AsyncIterator[str]:
        async with aio.EventLoop(network) as loop:
            await loop.start(lambda app: app.call_later(1, bug))
            await loop.run_for(2)
        yield "the bug had no effect"

    for result in peerster.grade(scenario, nodes=2), asyncio.run(aio.grade(aio_scenario, nodes=2)):
        assert result.outcome is Outcome.FAIL
        assert reason in result.reasons[0]


def test_exception_outside_a_handler_counts_as_a_failure_with_its_location() -> None:
    def scenario(network: Network) -> list[str]:
        raise AssertionError("the replicas differ")

    (reason,) = peerster.grade(scenario, nodes=2).reasons
    assert reason.startswith(f"the scenario failed at {__file__}:")
    assert reason.endswith("AssertionError: the replicas differ")


def test_interrupt_ends_the_grader() -> None:
    def scenario(network: Network) -> list[str]:
        raise KeyboardInterrupt

    with pytest.raises(KeyboardInterrupt):
        peerster.grade(scenario, nodes=2)


def test_invalid_call_in_the_scenario_is_raised() -> None:
    with pytest.raises(PeersterError, match="UNKNOWN_NODE"):
        peerster.grade(lambda network: [network["n9"].send("hello").origin], nodes=2)


@pytest.mark.parametrize(
    "call", [lambda network: network.advance(-1), lambda network: network["n1"].send(5)], ids=["value", "type"]
)
def test_argument_that_the_client_refuses_is_raised_unless_a_handler_passes_it(call: Callable[[Network], Any]) -> None:
    def scenario(network: Network) -> list[str]:
        with EventLoop(network) as loop:
            loop.start(lambda _: call(network), "n1")
        return []

    with pytest.raises((ValueError, TypeError), match="invalid"):
        peerster.grade(call, nodes=2)
    assert peerster.grade(scenario, nodes=2).outcome is Outcome.FAIL


@pytest.mark.parametrize("returned", [None, "one failure", [["nested"]]])
def test_scenario_that_returns_no_collection_is_rejected(returned: Any) -> None:
    with pytest.raises(TypeError, match="must yield a string for each failure"):
        peerster.grade(lambda _: returned, nodes=2)


def test_failure_that_exceeds_the_size_of_a_request_is_shortened() -> None:
    assert peerster.grade(lambda _: ["x" * 5_000_000] * 500, nodes=1).outcome is Outcome.FAIL


def test_program_that_does_not_start_fails(tmp_path: Path) -> None:
    program = ExternalProgram(node="sh -c 'echo no thanks; exit 3' {gossip} {name} {peers}", directory=str(tmp_path))
    result = peerster.grade(lambda _: [], nodes=2, external=program)
    assert result.exit_code == 1
    assert "no thanks" in str(result)


STDIO_NODE = Path(__file__).parents[3] / "test/fixtures/stdio-node"


def test_stdio_node_is_graded_in_virtual_time() -> None:
    def scenario(network: Network) -> list[str]:
        texts = peerster.send_from_all(network)
        network.await_converged(600)
        assert network.info().engine == Engine.EMULATED
        return peerster.check_delivery(network, texts)

    node = ExternalProgram(node="node node.mjs", directory=os.path.relpath(STDIO_NODE), interface="stdio")
    assert str(peerster.grade(scenario, nodes=3, seed=3, delay=0.01, loss=0.2, external=node)) == "PASS"


def test_node_that_exited_fails_the_checks_and_the_result_even_after_a_restart() -> None:
    program = ExternalProgram(node="node node.mjs", directory=str(STDIO_NODE), interface="stdio")
    with Network.start(nodes=3, external=program) as network:
        with pytest.raises(PeersterError):
            network["n2"].send("end")
        with pytest.raises(PeersterError, match="n2 exited"):
            network.await_converged()
        [failure] = peerster.check_delivery(network, [])
        network.restart("n2")
        network.await_converged()
        assert peerster.check_delivery(network, []) == []
        assert network.result().reasons == [failure]


def test_invalid_interface_is_rejected() -> None:
    with pytest.raises(ValueError, match="sockets, stdio, maelstrom"):
        ExternalProgram(interface="pipes")  # type: ignore[arg-type]


def test_asyncio_grade_reports_the_failures_of_the_scenario() -> None:
    async def scenario(network: aio.Network) -> AsyncIterator[str]:
        for failure in await aio.check_delivery(network, ["never sent"]):
            yield failure

    result = asyncio.run(aio.grade(scenario, nodes=2, seed=1))
    expected = "FAIL\nn1 is missing rumors: never sent\nn2 is missing rumors: never sent"
    assert (result.outcome, result.exit_code, str(result)) == (Outcome.FAIL, 1, expected)


def test_invalid_outcome_has_exit_code_3() -> None:
    result = RunResult(Outcome.INVALID, ["n1 is missing a rumor", "the machine was overloaded"])
    assert (result.exit_code, str(result).splitlines()[0]) == (3, "INVALID")


def test_check_delivery_reports_missing_and_extra_rumors(create_network: StartNetwork) -> None:
    network = create_network("line", nodes=3)
    texts = peerster.send_from_all(network)
    network.await_converged()
    assert peerster.check_delivery(network, texts) == []
    network.kill("n2")
    assert peerster.check_delivery(network, texts[1:] + ["more"]) == [
        "n1 is missing rumors: more",
        "n1 has extra rumors: from n1",
        "n3 is missing rumors: more",
        "n3 has extra rumors: from n1",
    ]


def test_fault_with_a_duration_heals_automatically(create_network: StartNetwork) -> None:
    network = create_network("line", nodes=2)
    network.add_faults(faults.with_duration(2, faults.partition("n1")))
    assert len(network.info().faults) == 1
    network.advance(2.1)
    assert network.info().faults == []
