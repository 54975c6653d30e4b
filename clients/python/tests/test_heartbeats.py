"""Tests that streams skip heartbeats and unknown kinds of response."""

import time
from collections.abc import Iterator
from typing import Any
from unittest.mock import Mock

import pytest

from peerster import PeersterError
from peerster.sync._channel import Stream
from peerster.sync._event_sources import NetworkSource
from peerster.v1 import node_pb2 as pb
from peerster.v1alpha import network_pb2 as npb


def test_stream_skips_heartbeats_and_unknown_responses() -> None:
    found = pb.SearchFilesResponse(found=pb.SearchMatch())
    responses: Any = [pb.SearchFilesResponse(heartbeat=pb.Heartbeat()), pb.SearchFilesResponse(), found]
    assert list(Stream(responses, None)) == [found]


def test_heartbeats_do_not_restart_a_timeout() -> None:
    def send_heartbeats() -> Iterator[pb.WatchEventsResponse]:
        for _ in range(500):
            time.sleep(0.01)
            yield pb.WatchEventsResponse(heartbeat=pb.Heartbeat())

    responses = Mock(__iter__=lambda _: send_heartbeats())
    with pytest.raises(PeersterError, match="within"):
        next(Stream(responses, 0.05))


def test_event_loop_skips_heartbeats_and_unknown_responses() -> None:
    network, reply = Mock(), npb.RunEventLoopResponse(state=npb.NetworkState())
    heartbeat, unknown = npb.RunEventLoopResponse(heartbeat=pb.Heartbeat()), npb.RunEventLoopResponse()
    network.rpc.RunEventLoop.return_value = [heartbeat, unknown, reply]
    assert NetworkSource(network).exchange(npb.RunEventLoopRequest()) == reply
