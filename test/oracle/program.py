"""Runs the built program, or the one that $PEERSTER_PROGRAM names, as a command and as a network server."""

import csv
import json
import os
import secrets
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import grpc
from google.protobuf.duration_pb2 import Duration

from peerster.v1 import node_pb2_grpc
from peerster.v1alpha import network_pb2, network_pb2_grpc

from .generator import STRATEGIES, Network

_PROGRAM = os.environ.get("PEERSTER_PROGRAM") or str(Path(__file__).parents[2] / "dist/peerster.cjs")


def run_command(directory: Path, command: str, network: Network, *flags: str) -> str:
    """Runs `peerster network COMMAND` in a directory and returns its standard output, even if an assertion fails."""
    # JSON is valid YAML.
    for name, text in {"net.yaml": json.dumps(network.file), **STRATEGIES}.items():
        (directory / name).write_text(text, encoding="utf-8")
    # The runs are so short that V8's optimizing compiler costs more than it saves.
    arguments = ["node", "--no-opt", _PROGRAM, "network", command, "net.yaml", *flags]
    done = subprocess.run(arguments, cwd=directory, capture_output=True, encoding="utf-8")
    assert done.returncode in (0, 1) and done.stdout, done.stderr
    return done.stdout


def run_to_json(directory: Path, network: Network, *flags: str) -> Any:
    return json.loads(run_command(directory, "run", network, "--json", *flags))


def read_csv(path: Path) -> list[dict[str, str | float | None]]:
    """Returns the rows of a CSV file. Numeric cells are floats, except for epochs, and empty cells are None."""
    lines = [line for line in path.read_text(encoding="utf-8").splitlines() if not line.startswith("#")]
    return [{column: _parse_cell(column, cell) for column, cell in row.items()} for row in csv.DictReader(lines)]


def _parse_cell(column: str, cell: str) -> str | float | None:
    try:
        return (cell or None) if column == "epoch" else float(cell)
    except ValueError:
        return cell or None


class Server:
    """A network server with at most one network. Reusing the server saves the start of a process for each run."""

    def __init__(self, channel: grpc.Channel, token: str) -> None:
        self.auth = (("authorization", f"Bearer {token}"),)
        self.networks = network_pb2_grpc.NetworkServiceStub(channel)
        self.nodes = node_pb2_grpc.NodeServiceStub(channel)

    @contextmanager
    def create(self, network: Network) -> Iterator[None]:
        files = {path: source.encode() for path, source in STRATEGIES.items() if path == network.keys.get("strategy")}
        request = network_pb2.CreateNetworkRequest(network_file=json.dumps(network.file), files=files, digest=True)
        self.networks.CreateNetwork(request, metadata=self.auth)
        try:
            yield
        finally:
            self.networks.DeleteNetwork(network_pb2.DeleteNetworkRequest(), metadata=self.auth)

    def advance(self, ms: int) -> None:
        duration = Duration()
        duration.FromMilliseconds(ms)
        self.networks.Advance(network_pb2.AdvanceRequest(duration=duration), metadata=self.auth)

    def get_network(self) -> network_pb2.GetNetworkResponse:
        return self.networks.GetNetwork(network_pb2.GetNetworkRequest(), metadata=self.auth)

    def get_report(self) -> network_pb2.GetReportResponse:
        return self.networks.GetReport(network_pb2.GetReportRequest(), metadata=self.auth)

    def run(self, network: Network) -> Any:
        """Runs a network to its end and returns the report."""
        with self.create(network):
            self.advance(network.end_ms)
            return json.loads(self.get_report().json)


@contextmanager
def start_server(token_file: Path) -> Iterator[Server]:
    """Starts a server. It requires a token, which keeps other users from running strategies on it."""
    token = secrets.token_hex(32)
    token_file.touch(mode=0o600)
    token_file.write_text(token, encoding="utf-8")
    flags = ["--port=0", "--ready", "--allow-strategies", f"--token-file={token_file}"]
    arguments = ["node", _PROGRAM, "network", "serve", *flags]
    # The server exits when its standard input is closed, even if this process is killed.
    environment = {**os.environ, "PEERSTER_EXIT_ON_STDIN_CLOSE": "1"}
    with subprocess.Popen(arguments, stdin=subprocess.PIPE, stdout=subprocess.PIPE, env=environment) as process:
        assert process.stdout is not None
        address = json.loads(process.stdout.readline())["address"]
        with grpc.insecure_channel(address, options=[("grpc.max_receive_message_length", -1)]) as channel:
            yield Server(channel, token)
