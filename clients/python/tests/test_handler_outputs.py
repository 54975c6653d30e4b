"""Tests the best-effort sends and log lines of handlers, which travel with the loop's next request."""

import asyncio
import logging
from typing import Any

import pytest

from peerster import Application, EventLoop, Network, PeersterError, aio
from peerster.sync._event_sources import NetworkSource
from peerster.testing import StartNetwork
from peerster.v1alpha import network_pb2 as pb

log = logging.getLogger(__name__)
log.setLevel(logging.INFO)


def report(network: Network) -> pb.GetFailureReportResponse:
    request = pb.GetFailureReportRequest(network=network.name, format=pb.FAILURE_REPORT_FORMAT_TRACE)
    return network._call(network.rpc.GetFailureReport, request)


def send(app: Application, text: str | bytes, **options: Any) -> None:
    app.node.send(text, **{"destination": "n2", "best_effort": True, **options})


def test_repeated_sends_need_no_request_of_their_own(
    create_network: StartNetwork, monkeypatch: pytest.MonkeyPatch
) -> None:
    requests, exchange = list[pb.RunEventLoopRequest](), NetworkSource.exchange

    def record(source: NetworkSource, request: pb.RunEventLoopRequest) -> pb.RunEventLoopResponse:
        requests.append(request)
        return exchange(source, request)

    monkeypatch.setattr(NetworkSource, "exchange", record)
    with create_network(None, nodes=2, join="n1") as network, EventLoop(network) as loop:
        network.await_converged()
        received: list[object] = []
        loop.start(lambda app: app.on_message(lambda message: received.append(message.data)), "n2")
        loop.start(lambda app: app.call_every(0.1, lambda: send(app, b"\xff")), "n1")
        loop.run_for(1.05)
    assert received == [b"\xff"] * 10
    assert sum(request.HasField("call") for request in requests) == 1


def test_handler_waits_on_a_watch_for_its_message(create_network: StartNetwork) -> None:
    network = create_network(None, nodes=2, join="n1")
    network.await_converged()
    received: list[object] = []

    def application(app: Application) -> None:
        send(app, "beat")
        received.append(next(watch).text)

    with network["n2"].watch(advance_time=True) as watch, EventLoop(network) as loop:
        loop.start(application, "n1")
    assert received == ["beat"]


def test_invalid_send_fails_in_the_handler(create_network: StartNetwork) -> None:
    def application(app: Application) -> None:
        send(app, "valid")
        invalid: list[tuple[str | bytes, dict[str, str]]] = [
            ("", {}),
            ("é" * 4_097, {}),
            (b"bytes in the course mode", {}),
            ("a", {"topic": "t"}),
            ("a", {"request_id": "r"}),
        ]
        for text, options in invalid * 2:
            with pytest.raises(PeersterError):
                send(app, text, **options)

    with create_network(None, nodes=2, course=True) as network, EventLoop(network) as loop:
        loop.start(application, "n1")


def test_trace_has_the_outputs_before_a_condition_reads_it_and_after_a_failure(create_network: StartNetwork) -> None:
    def crash() -> None:
        for _ in range(700):  # More than one gRPC message can hold.
            log.info("😀" * 2_000)
        log.info("last %s", "words")
        raise RuntimeError("deliberate failure")

    factory = logging.getLogRecordFactory()
    with create_network(None, nodes=2) as network, EventLoop(network) as loop:
        app = loop.start(lambda app: app, "n1")["n1"]
        start = loop.time()
        app.call_later(0.25, lambda: log.info("tick"))
        app.call_later(1, crash)
        loop.run_until(lambda: log.info("not a handler") or "tick" in report(network).text)  # type: ignore[func-returns-value]
        assert loop.time() - start == pytest.approx(0.25, abs=0.001)
        assert "not a handler" not in report(network).text
        with pytest.raises(PeersterError, match="deliberate failure"):
            loop.run_for(1)
        assert "last words" in report(network).text
    assert logging.getLogRecordFactory() is factory


def test_log_lines_do_not_change_the_digest(create_network: StartNetwork) -> None:
    def run(line_count: int) -> str:
        def tick(app: Application) -> None:
            for _ in range(line_count):
                log.info("tick")
            send(app, "ping")

        with create_network(None, nodes=2, join="n1", seed=1) as network, EventLoop(network) as loop:
            network.await_converged()
            loop.start(lambda app: app.call_every(0.1, lambda: tick(app)))
            loop.run_for(0.5)
            return report(network).digest

    assert run(0) == run(1) == run(300) != ""


def test_asyncio_handlers_log_at_their_own_node(create_network: StartNetwork) -> None:
    async def application(app: aio.Application) -> None:
        await app.node.send("stored")  # Suspends the handler, so that the handlers interleave.
        log.info("written by %s", app.name.upper())

    async def run(address: str, name: str) -> None:
        async with await aio.Network.open(address, name) as network, aio.EventLoop(network) as loop:
            await loop.start(application)

    with create_network(None, nodes=2, join="n1", storage=True) as network:
        asyncio.run(run(network.address, network.name))
        lines = [line for line in report(network).text.splitlines() if "written by" in line]
    assert len(lines) == 2
    assert all(line[-2:].lower() in line for line in lines)


def test_timer_of_the_loop_continues_after_its_log_lines_are_sent(create_network: StartNetwork) -> None:
    def inject() -> None:
        for _ in range(300):  # Fills a request, which is sent before the call.
            log.info("about to kill")
        network.kill("n2")
        log.info("has killed")

    with create_network(None, nodes=2) as network, EventLoop(network) as loop:
        loop.call_later(1, inject)
        loop.run_for(2)
        assert "has killed" in report(network).text
