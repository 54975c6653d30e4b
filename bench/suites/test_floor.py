import os
import subprocess

import grpc
import pytest


@pytest.fixture(scope="module")
def call():
    with grpc.insecure_channel(os.environ["FLOOR_ADDRESS"]) as channel:
        subprocess.run(["sh", "snapshot.sh", "before"], check=True)
        yield channel.unary_unary("/peerster.v1.NodeService/SendMessage")
        subprocess.run(["sh", "snapshot.sh", "after"], check=True)


@pytest.mark.parametrize("index", range(int(os.environ["FLOOR_TESTS"])))
def test_floor(call, index):
    for _ in range(int(os.environ["FLOOR_CALLS"])):
        call(b"")
