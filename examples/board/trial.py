"""Shows that service.py counts every delivery exactly once: kills it, its server and the nodes again and again, and cuts the network, while texts are published.

    python examples/board/trial.py 600     for ten minutes

Ends with the figures, and with status 1 where a delivery is missing, came twice, or something is left in the directory for temporary files.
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

import peerster
from service import open_board

HERE = Path(__file__).parent
PROGRAM = ["node", os.environ["PEERSTER_PROGRAM"]] if "PEERSTER_PROGRAM" in os.environ else ["peerster"]
NODES = [f"n{number}" for number in range(1, 21)]


class Trial:
    def __init__(self, directory: Path, seed: int) -> None:
        self.random = random.Random(seed)
        self.database = directory / "board.db"
        self.temporary = directory / "tmp"
        self.temporary.mkdir()
        with socket.create_server(("127.0.0.1", 0)) as free:
            port = free.getsockname()[1]
        self.address = f"127.0.0.1:{port}"
        serve = [*PROGRAM, "network", "serve", "--output", "none", "--port", str(port), "--data", str(directory / "networks")]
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

    def end(self, name: str) -> None:
        self.processes[name].terminate()
        self.processes[name].wait()

    def patiently(self, command: Callable[[], object]) -> None:
        """Repeats a command whose answer was lost: each says what is to be, so that is safe."""
        for _ in range(300):
            try:
                command()
                return
            except peerster.PeersterError as error:
                if not error.is_cut and error.reason not in ("TIMED_OUT", "INVALID_STATE"):
                    raise
                time.sleep(0.1)
        raise TimeoutError("the server did not come back")

    def publish(self) -> None:
        """At a node that is up. With the request id a repeat publishes nothing."""
        self.texts += 1
        text = f"text {self.texts}"
        up = [each.name for each in self.states() if each.state == 1]
        node = self.board[self.random.choice(up)]
        self.patiently(lambda: node.send(text, request_id=text))

    def states(self) -> list[peerster.v1alpha.network_pb2.NetworkNode]:
        found: list[peerster.v1alpha.network_pb2.NetworkNode] = []
        self.patiently(lambda: found.extend(self.board.states()))
        return found

    def disturb(self) -> None:
        name = self.random.choice(["server", "service", "crash", "crash", "restart", "restart", "restart", "partition", "heal"])
        self.done[name] += 1
        some = self.random.sample(NODES, 3)
        commands: dict[str, Callable[[], object]] = {
            "crash": lambda: self.board.crash(some),
            "restart": lambda: self.board.restart("*"),
            "partition": lambda: self.board.partition(self.random.sample(NODES, 8)),
            "heal": lambda: self.board.heal(),
        }
        if name in self.processes:
            self.kill(name)
        else:
            self.patiently(commands[name])

    def close(self) -> None:
        for process in self.processes.values():
            process.kill()
            process.wait()

    def run(self, seconds: float) -> int:
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            for _ in range(self.random.randrange(1, 8)):
                self.publish()
            self.disturb()
            print(f"\r{self.texts} texts; {self.describe()}", end="", flush=True)
        self.patiently(lambda: self.board.heal())
        self.patiently(lambda: self.board.restart("*"))
        return self.judge()

    def describe(self) -> str:
        return ", ".join(f"{count} × {name}" for name, count in sorted(self.done.items()))

    def judge(self) -> int:
        wanted = Counter((f"text {number}", node) for number in range(1, self.texts + 1) for node in NODES)
        had: Counter[tuple[str, str]] = Counter()
        for _ in range(600):
            had = Counter(sqlite3.connect(self.database).execute("SELECT text, node FROM deliveries").fetchall())
            if had == wanted:
                break
            time.sleep(0.1)
        missing, repeated = wanted - had, had - wanted
        self.end("service")
        self.patiently(self.board.delete)
        self.end("server")
        left = [path.name for path in self.temporary.iterdir()]
        print(f"\n{had.total()} of {wanted.total()} deliveries, {missing.total()} missing, {repeated.total()} repeated; left behind: {left or 'nothing'}")
        return 0 if had == wanted and not left else 1


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as directory:
        trial = Trial(Path(directory), seed=7)
        try:
            status = trial.run(float(sys.argv[1]) if len(sys.argv) > 1 else 600.0)
        finally:
            trial.close()
    sys.exit(status)
