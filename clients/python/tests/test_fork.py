"""Checks that a forked worker neither keeps its parent's programs alive nor stops them."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

pytestmark = [pytest.mark.slow, pytest.mark.skipif(not hasattr(os, "fork"), reason="os.fork is required.")]

LASTING_WORKER = """
import multiprocessing, time, peerster
with peerster.Node.start("alice") as node, peerster.Network.start(nodes=1) as network:
    worker = multiprocessing.get_context("fork").Process(target=time.sleep, args=(600,), daemon=True)
    worker.start()
for program in node.process, network.process:
    assert "returncode=0" in repr(program), program
"""

EXITING_WORKER = """
import os, sys, tempfile, peerster
with peerster.Node.start("alice") as node, peerster.Network.start(nodes=1) as network:
    with peerster.EventLoop(network) as loop, node.events("client", timeout=60) as events:
        directories = set(os.listdir(tempfile.gettempdir()))
        if (worker := os.fork()) == 0:
            sys.exit()  # Leaves the blocks, and runs the exit handlers.
        assert os.waitpid(worker, 0)[1] == 0
        assert directories and directories == set(os.listdir(tempfile.gettempdir()))
        loop.run_for(1)
        node.send("hello")
        assert next(events).text == "hello"
"""


@pytest.mark.parametrize("script", [LASTING_WORKER, EXITING_WORKER], ids=["lasting", "exiting"])
def test_a_forked_worker_does_not_affect_the_programs_of_its_parent(script: str, tmp_path: Path) -> None:
    # gRPC's own fork handlers race with its threads, and occasionally crash the worker.
    env = {**os.environ, "TMPDIR": str(tmp_path), "GRPC_ENABLE_FORK_SUPPORT": "0"}
    subprocess.run([sys.executable, "-c", script], env=env, check=True, timeout=120)
