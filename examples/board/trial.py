"""Checks that service.py records every delivery exactly once.

The program publishes messages while it repeatedly kills the service, the server and the nodes, and partitions the
network.

    python examples/board/trial.py 600  # Runs for 600 seconds.

It exits with status 1 if a delivery is missing or duplicated, or if temporary files are left behind.
"""

from __future__ import annotations

import os
import random
import signal
import socket
import sqlite3
import subprocess
import sys
import tempfile
import time
from collections import Counter
from collections.abc import Callable
from pathlib import Path
from typing import TypeVar

import peerster
from service import open_board

HERE = Path(__file__).parent
PROGRAM = ["node", os.environ["PEERSTER_PROGRAM"]] if "PEERSTER_PROGRAM" in os.environ else ["peerster"]
NODES = [f"n{number}" for number in range(1, 21)]

Result = TypeVar("Result")


class Trial:
    def __init__(self, directory: Path, seed: int) -> None:
        self.random = random.Random(seed)
        self.database = directory / "board.db"
        self.temporary = directory / "tmp"
        self.temporary.mkdir()
        with socket.create_server(("127.0.0.1", 0)) as free:
            port = free.getsockname()[1]
        self.address = f"127.0.0.1:{port}"
        serve = [
            *PROGRAM,
            "network",
            "serve",
            "--output",
            "none",
            "--port",
            str(port),
            "--data",
            str(directory / "networks"),
        ]
        count = [sys.executable, str(HERE / "service.py"), self.address, str(self.database)]
        self.commands = {"server": serve, "service": count}
        self.processes = {name: self.start(name) for name in self.commands}
        self.board = open_board(self.address)
        self.texts = 0
        self.done: Counter[str] = Counter()

    def start(self, name: str) -> subprocess.Popen[bytes]:
        return subprocess.Popen(self.commands[name], env={**os.environ, "TMPDIR": str(self.temporary)})

    def kill(self, name: str) -> None:
        self.processes[name].send_signal(signal.SIGKILL)
        self.processes[name].wait()
        self.processes[name] = self.start(name)

    def stop(self, name: str) -> None:
        self.processes[name].terminate()
        self.processes[name].wait()

    def retry(self, command: Callable[[], Result]) -> Result:
        """Retries an idempotent command until it succeeds."""
        for _ in range(300):
            try:
                return command()
            except peerster.PeersterError as error:
                if not error.is_transient and error.reason not in ("TIMED_OUT", "INVALID_STATE"):
                    raise
                time.sleep(0.1)
        raise TimeoutError("the server did not recover")

    def publish(self) -> None:
        """Publishes a message on a running node. The request ID makes retries safe."""
        self.texts += 1
        text = f"text {self.texts}"
        node = self.random.choice(self.retry(self.board.running_nodes))
        self.retry(lambda: node.send(text, request_id=text))

    def inject_fault(self) -> None:
        name = self.random.choice(
            ["server", "service", "crash", "crash", "restart", "restart", "restart", "partition", "heal"]
        )
        self.done[name] += 1
        some = self.random.sample(NODES, 3)
        commands: dict[str, Callable[[], object]] = {
            "crash": lambda: self.board.kill(some),
            "restart": lambda: self.board.restart("*"),
            "partition": lambda: self.board.partition(self.random.sample(NODES, 8)),
            "heal": lambda: self.board.heal(),
        }
        if name in self.processes:
            self.kill(name)
        else:
            self.retry(commands[name])

    def close(self) -> None:
        for process in self.processes.values():
            process.kill()
            process.wait()

    def run(self, seconds: float) -> int:
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            for _ in range(self.random.randrange(1, 8)):
                self.publish()
            self.inject_fault()
            print(f"\r{self.texts} messages; {self.describe()}", end="", flush=True)
        self.retry(lambda: self.board.heal())
        self.retry(lambda: self.board.restart("*"))
        return self.verify()

    def describe(self) -> str:
        return ", ".join(f"{count} × {name}" for name, count in sorted(self.done.items()))

    def verify(self) -> int:
        expected = Counter((f"text {number}", node) for number in range(1, self.texts + 1) for node in NODES)
        actual: Counter[tuple[str, str]] = Counter()
        for _ in range(600):
            actual = Counter(sqlite3.connect(self.database).execute("SELECT text, node FROM deliveries").fetchall())
            if actual == expected:
                break
            time.sleep(0.1)
        missing, repeated = expected - actual, actual - expected
        self.stop("service")
        self.retry(self.board.delete)
        self.stop("server")
        left = [path.name for path in self.temporary.iterdir()]
        print(
            f"\n{actual.total()} of {expected.total()} deliveries, {missing.total()} missing, "
            f"{repeated.total()} duplicated; leftover files: {left or 'none'}"
        )
        return 0 if actual == expected and not left else 1


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as directory:
        trial = Trial(Path(directory), seed=7)
        try:
            status = trial.run(float(sys.argv[1]) if len(sys.argv) > 1 else 600.0)
        finally:
            trial.close()
    sys.exit(status)
