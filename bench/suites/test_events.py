import os
import subprocess

import peerster


def test_events(peerster_network):
    count, seen = int(os.environ["SUITE_COUNT"]), []

    def start(app):
        app.on_message(seen.append)
        app.call_every(0.1, lambda: app.node.send("x"))

    network = peerster_network(nodes=5, join=["n1"], seed=1)
    network.await_converged()
    subprocess.run(["sh", "snapshot.sh", "before"], check=True)
    with peerster.EventLoop(network) as loop:
        loop.start(start)
        loop.run_until(lambda: len(seen) == count)
    subprocess.run(["sh", "snapshot.sh", "after"], check=True)
