"""Checks that service.py records every delivery exactly once.

The program starts a network of ``peerster node`` processes with data directories. It publishes messages while it
repeatedly kills the service, and kills, suspends and restarts the nodes.

    python examples/board/trial.py 600  # Runs for 600 seconds.

It exits with status 1 if a delivery is missing or duplicated, or if the service fails. PEERSTER_DEFAULT_SEED sets the
seed of the faults, which is 1 by default.
"""

import os
import random
import signal
import sqlite3
import subprocess
import sys
import tempfile
import time
from collections import Counter
from contextlib import ExitStack, closing
from pathlib import Path

from peerster import Node

NODE_COUNT = 5
SEED = int(os.environ.get("PEERSTER_DEFAULT_SEED") or 1)
CATCH_UP_SECONDS = 60
"""Maximum time that the nodes and the service may take to catch up after the last fault."""


class Trial:
    def __init__(self, directory: Path, cleanup: ExitStack) -> None:
        self.random = random.Random(SEED)
        self.database = directory / "board.db"
        self.nodes: list[Node] = []
        for name in (f"n{number}" for number in range(1, NODE_COUNT + 1)):
            node = Node.start(name, peers=self.nodes, data=directory / name)
            self.nodes.append(cleanup.enter_context(node))
        self.states = dict.fromkeys(self.nodes, "up")
        self.service = self.start_service()
        cleanup.callback(self.kill_service)
        self.texts: list[str] = []
        self.faults: Counter[str] = Counter()

    def start_service(self) -> subprocess.Popen[bytes]:
        script = Path(__file__).with_name("service.py")
        return subprocess.Popen([sys.executable, script, self.database, *(node.address for node in self.nodes)])

    def kill_service(self) -> None:
        self.service.kill()
        if self.service.wait() != -signal.SIGKILL:
            sys.exit(f"\nthe service exited with status {self.service.returncode}")

    def running_nodes(self) -> list[Node]:
        return [node for node, state in self.states.items() if state == "up"]

    def publish(self) -> None:
        self.texts.append(f"text {len(self.texts) + 1}")
        self.random.choice(self.running_nodes()).send(self.texts[-1])

    def inject_fault(self) -> None:
        # Keep one node running, so that publishing can continue.
        node_faults = ["crash", "crash", "suspend"] if len(self.running_nodes()) > 1 else []
        fault = self.random.choice(["service", "recover", *node_faults])
        self.faults[fault] += 1
        node = self.random.choice(self.running_nodes())
        if fault == "service":
            self.kill_service()
            self.service = self.start_service()
        elif fault == "crash":
            node.kill()
            self.states[node] = "down"
        elif fault == "suspend":
            send_signal(node, signal.SIGSTOP)
            self.states[node] = "suspended"
        else:
            self.recover_nodes()

    def recover_nodes(self) -> None:
        for node, state in self.states.items():
            if state == "down":
                node.restart()
            elif state == "suspended":
                send_signal(node, signal.SIGCONT)
            self.states[node] = "up"

    def run(self, seconds: float) -> int:
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            for _ in range(self.random.randrange(1, 8)):
                self.publish()
            time.sleep(self.random.random())  # Varies how far the messages have spread when the fault occurs.
            self.inject_fault()
            faults = ", ".join(f"{count} × {name}" for name, count in sorted(self.faults.items()))
            print(f"\r{len(self.texts)} messages; {faults}", end="", flush=True)
        self.recover_nodes()
        return self.verify()

    def read_deliveries(self) -> Counter[tuple[str, str]]:
        with closing(sqlite3.connect(self.database)) as database:
            # The service may not have created its tables yet.
            if database.execute("SELECT 1 FROM sqlite_master WHERE name = 'deliveries'").fetchone() is None:
                return Counter()
            return Counter(database.execute("SELECT text, node FROM deliveries").fetchall())

    def verify(self) -> int:
        expected = Counter((text, node.address) for text in self.texts for node in self.nodes)
        deadline = time.monotonic() + CATCH_UP_SECONDS
        while expected - (actual := self.read_deliveries()) and time.monotonic() < deadline:
            time.sleep(0.1)
        missing, repeated = expected - actual, actual - expected
        print(
            f"\n{actual.total()} of {expected.total()} deliveries, {missing.total()} missing, "
            f"{repeated.total()} duplicated (seed {SEED})"
        )
        return 0 if actual == expected else 1


def send_signal(node: Node, number: signal.Signals) -> None:
    assert node.process is not None
    os.kill(node.process.pid, number)


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as directory, ExitStack() as cleanup:
        status = Trial(Path(directory), cleanup).run(float(sys.argv[1]) if len(sys.argv) > 1 else 600.0)
    sys.exit(status)
