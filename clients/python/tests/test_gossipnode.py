"""Tests for gossipnode: packet encoding, and nodes that run over stdio and on sockets."""

import json
import os
import socket
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any
from unittest.mock import Mock, patch

import pytest

from gossipnode import PrivateMessage, RumorMessage
from gossipnode._client import send_command
from gossipnode._sockets import SocketHost
from gossipnode.command import Command
from gossipnode.packets import decode_packet, encode_packet

ROOT = Path(__file__).parents[3]
VECTORS = json.loads((ROOT / "docs/wire-vectors.json").read_text())["encode"]
COURSE = [vector["hex"] for vector in VECTORS if vector["dialect"] == "course"]

PROGRAM = """
from gossipnode import Node, PrivateMessage, RefusedError, RumorMessage, run

count = 0

class Counter(Node):
    def on_start(self):
        self.timer = self.set_timer(1.5, print, "never")

    def on_rumor(self, rumor, sender):
        global count
        count += 1
        self.timer.cancel()
        self.send(sender, RumorMessage(self.name, count, rumor.text))

    def on_send(self, text, destination):
        raise RefusedError(f"not {text}")

run(Counter)
"""


@pytest.mark.parametrize("datagram", COURSE)
def test_encoding_matches_the_go_codec(datagram: str) -> None:
    message = decode_packet(bytes.fromhex(datagram))
    assert message is not None
    assert encode_packet(message).hex() == datagram


def test_fields_are_decoded_in_protocol_order() -> None:
    private = decode_packet(bytes.fromhex("220e0a014110011a024869220142280a"))
    assert private == PrivateMessage("A", 1, "Hi", "B", 10)


@pytest.mark.parametrize(
    ("datagram", "problem"),
    [
        ("", "no message"),
        ("0a", "truncated"),
        ("12080a014110011a01781a00", "two messages"),
        ("12070a014110001a00", "id 0"),
        ("12060a0010011a00", "an empty name"),
        ("120d0a0141108080808080011a0178", "an id of 36 bits"),
        ("12060a0141120178", "wrong wire type"),
        ("420d0a014112014222051d00000000", "a chunk map of fixed width"),
    ],
)
def test_invalid_packet_is_dropped(datagram: str, problem: str) -> None:
    assert decode_packet(bytes.fromhex(datagram)) is None, problem


def test_invalid_utf_8_survives_a_round_trip() -> None:
    datagram = bytes.fromhex("12080a014110011a01ff")
    message = decode_packet(datagram)
    assert message is not None
    assert encode_packet(message) == datagram


@pytest.fixture
def program(tmp_path: Path) -> Path:
    path = tmp_path / "node.py"
    path.write_text(PROGRAM)
    return path


def run_stdio(program: Path, events: list[dict[str, Any]]) -> list[dict[str, Any]]:
    lines = "".join(json.dumps(event) + "\n" for event in events)
    run = subprocess.run([sys.executable, program, "--stdio"], input=lines, capture_output=True, text=True, timeout=60)
    assert (run.returncode, run.stderr) == (0, "")
    return [json.loads(line) for line in run.stdout.splitlines()]


START = {"event": "start", "now": 0, "name": "n1", "address": "10.0.0.1:5000", "peers": ["10.0.0.2:5000"], "seed": 7}
RUMOR = {"event": "datagram", "now": 12, "from": "10.0.0.2:5000", "data": "EgwKAUEQARoFSGVsbG8="}


def test_each_event_produces_actions_followed_by_done(program: Path) -> None:
    actions = run_stdio(
        program, [START, RUMOR, {"event": "send", "now": 20, "text": "now"}, {"event": "unknown", "now": 30}]
    )
    assert actions == [
        {"reusable": True},
        {"timer": "print 1", "after": 1500},
        {"done": True},
        {"print": "RUMOR origin A from 10.0.0.2:5000 ID 1 contents Hello"},
        {"print": "PEERS 10.0.0.2:5000"},
        {"timer": "print 1", "after": None},
        {"send": "Eg0KAm4xEAEaBUhlbGxv", "to": "10.0.0.2:5000"},
        {"done": True},
        {"print": "CLIENT MESSAGE now"},
        {"print": "PEERS 10.0.0.2:5000"},
        {"error": "not now"},
        {"done": True},
        {"done": True},
    ]


def test_incarnations_do_not_share_global_state(program: Path) -> None:
    once = run_stdio(program, [START, RUMOR])
    assert run_stdio(program, [START, RUMOR, START, RUMOR]) == once + once


def test_open_files_are_flushed_when_an_incarnation_ends(tmp_path: Path) -> None:
    program = tmp_path / "node.py"
    program.write_text(
        "from gossipnode import Node, run\n"
        f"log = open({str(tmp_path / 'log')!r}, 'a')\n"
        "class Logger(Node):\n    def on_start(self): log.write(self.name)\n"
        "run(Logger)\n"
    )
    run_stdio(program, [START, {**START, "name": "n2"}])
    assert (tmp_path / "log").read_text() == "n1n2"


def test_exception_in_a_handler_stops_the_node_with_a_traceback(tmp_path: Path) -> None:
    program = tmp_path / "node.py"
    program.write_text(
        "from gossipnode import Node, run\nclass Bad(Node):\n    def on_start(self): self.oops()\nrun(Bad)\n"
    )
    run = subprocess.run(
        [sys.executable, program, "--stdio"], input=json.dumps(START), capture_output=True, text=True, timeout=60
    )
    assert run.returncode == 1
    assert "'Bad' object has no attribute 'oops'" in run.stderr


def test_exit_in_a_handler_stops_the_program_although_its_input_is_open() -> None:
    source = "from gossipnode import *\nclass Quitter(Node):\n    def on_start(self): raise SystemExit\nrun(Quitter)"
    with subprocess.Popen([sys.executable, "-c", source, "--stdio"], stdin=subprocess.PIPE, text=True) as process:
        print(json.dumps(START), file=process.stdin, flush=True)
        assert process.wait(30) == 0


@pytest.fixture
def ports() -> list[int]:
    sockets = [socket.socket(socket.AF_INET, socket.SOCK_DGRAM) for _ in range(2)]
    for opened in sockets:
        opened.bind(("127.0.0.1", 0))
    numbers = [opened.getsockname()[1] for opened in sockets]
    for opened in sockets:
        opened.close()
    return numbers


@pytest.fixture
def node(program: Path, ports: list[int]) -> Iterator[subprocess.Popen[str]]:
    flags = [f"-UIPort={ports[0]}", f"--gossipAddr=127.0.0.1:{ports[1]}", "-name", "n1"]
    command = [sys.executable, str(program), *flags]
    env = {**os.environ, "PYTHONIOENCODING": "cp1252"}  # The default for a pipe on Windows.
    with subprocess.Popen(command, stdout=subprocess.PIPE, encoding="utf-8", env=env) as process:
        yield process
        process.kill()


def test_node_replies_on_a_udp_socket(node: subprocess.Popen[str], ports: list[int]) -> None:
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as peer:
        peer.settimeout(0.1)
        assert decode_packet(
            send_until_reply(peer, encode_packet(RumorMessage("A", 1, "Łukas")), ports[1])
        ) == RumorMessage("n1", 1, "Łukas")
        assert node.stdout is not None
        assert node.stdout.readline() == f"RUMOR origin A from 127.0.0.1:{peer.getsockname()[1]} ID 1 contents Łukas\n"


def send_until_reply(peer: socket.socket, datagram: bytes, port: int) -> bytes:
    """Resends a datagram until the node has started and replies."""
    while True:
        peer.sendto(datagram, ("127.0.0.1", port))
        try:
            return peer.recv(65536)
        except TimeoutError:
            continue


def test_client_prints_why_a_command_failed(node: subprocess.Popen[str], program: Path, ports: list[int]) -> None:
    client = [sys.executable, str(program), f"-UIPort={ports[0]}", os.fsdecode(b"-msg=now\xff")]
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as peer:
        peer.settimeout(0.1)
        send_until_reply(peer, encode_packet(RumorMessage("A", 1, "")), ports[1])
    refused = subprocess.run(client, capture_output=True, text=True, timeout=60)
    assert (refused.returncode, refused.stderr) == (1, "not now?\n")
    node.kill()
    node.wait()
    alone = subprocess.run(client, capture_output=True, text=True, timeout=60)
    assert (alone.returncode, alone.stderr) == (1, f"No node is listening on -UIPort={ports[0]}.\n")


def test_connection_reset_on_windows_does_not_stop_a_node() -> None:
    opened, node = Mock(), Mock()
    opened.getsockname.return_value = ("127.0.0.1", 1)
    opened.recvfrom.side_effect = ConnectionResetError
    with patch("socket.socket", return_value=opened):
        host = SocketHost("127.0.0.1:1", 2)
    host._receive_datagram(node)
    host._receive_command(node)
    assert node.mock_calls == []


def test_timers_that_are_always_due_do_not_starve_the_sockets() -> None:
    host, node = SocketHost("127.0.0.1:0", 0), Mock()

    def repeat(count: int = 0) -> None:
        assert count < 10_000
        host.set_timer(0, lambda: repeat(count + 1), "repeat")

    node.on_start.side_effect = repeat
    node.receive.side_effect = [None, SystemExit]
    with host._gossip, host._ui, pytest.raises(SystemExit):
        host.send(b"1", host.address)
        host.send(b"2", host.address)
        host.serve(node)


def test_client_reports_a_connection_reset_on_windows_as_a_missing_node() -> None:
    with patch("socket.socket") as opened, pytest.raises(SystemExit, match="No node is listening"):
        opened.return_value.__enter__.return_value.recv.side_effect = ConnectionResetError
        send_command(Command(text="hello"), 1)
