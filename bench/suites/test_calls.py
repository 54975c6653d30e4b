import os
import time
from pathlib import Path


def test_calls(peerster_network):
    network = peerster_network("line", nodes=2, seed=1)
    sender, receiver = network["n1"], network["n2"]
    watch = receiver.watch()
    start = time.process_time()
    for _ in range(int(os.environ["SUITE_COUNT"])):
        receiver.await_message(sender.send("hello"))
        next(watch)
    Path("cpu-time").write_text(str(time.process_time() - start))
