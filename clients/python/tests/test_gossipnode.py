"""The library for nodes: its packets, and a node that is played over stdio and on sockets."""

from __future__ import annotations

import json
import socket
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from gossipnode import PrivateMessage, RumorMessage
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
def test_packets_are_written_as_by_the_go_codec(datagram: str) -> None:
    message = decode_packet(bytes.fromhex(datagram))
    assert message is not None
    assert encode_packet(message).hex() == datagram


def test_fields_are_those_of_the_protocol() -> None:
    private = decode_packet(bytes.fromhex("220e0a014110011a024869220142280a"))
    assert private == PrivateMessage("A", 1, "Hi", "B", 10)


@pytest.mark.parametrize(
    ("datagram", "fault"),
    [
        ("", "no message"),
        ("0a", "cut off"),
        ("12080a014110011a01781a00", "two messages"),
        ("12070a014110001a00", "id 0"),
        ("12060a0010011a00", "an empty name"),
        ("120d0a0141108080808080011a0178", "an id of 36 bits"),
        ("12060a0141120178", "a number that is a text"),
    ],
)
def test_what_is_no_packet_is_dropped(datagram: str, fault: str) -> None:
    assert decode_packet(bytes.fromhex(datagram)) is None, fault


def test_a_text_that_is_not_utf_8_goes_on_as_it_came() -> None:
    datagram = bytes.fromhex("12080a014110011a01ff")
    message = decode_packet(datagram)
    assert message is not None
    assert encode_packet(message) == datagram


@pytest.fixture
def program(tmp_path: Path) -> Path:
    path = tmp_path / "node.py"
    path.write_text(PROGRAM)
    return path


def play(program: Path, events: list[dict[str, Any]]) -> list[dict[str, Any]]:
    lines = "".join(json.dumps(event) + "\n" for event in events)
    run = subprocess.run([sys.executable, program, "--stdio"], input=lines, capture_output=True, text=True, timeout=60)
    assert (run.returncode, run.stderr) == (0, "")
    return [json.loads(line) for line in run.stdout.splitlines()]


START = {"event": "start", "now": 0, "name": "n1", "address": "10.0.0.1:5000", "peers": ["10.0.0.2:5000"], "seed": 7}
RUMOR = {"event": "datagram", "now": 12, "from": "10.0.0.2:5000", "data": "EgwKAUEQARoFSGVsbG8="}


def test_each_event_is_answered_by_actions_and_done(program: Path) -> None:
    answers = play(program, [START, RUMOR, {"event": "send", "now": 20, "text": "now"}, {"event": "news of another year", "now": 30}])
    assert answers == [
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


def test_no_incarnation_finds_the_variables_of_another_one(program: Path) -> None:
    once = play(program, [START, RUMOR])
    assert play(program, [START, RUMOR, START, RUMOR]) == once + once


def test_files_that_a_node_writes_are_complete(tmp_path: Path) -> None:
    program = tmp_path / "node.py"
    program.write_text(
        "from gossipnode import Node, run\n"
        f"log = open({str(tmp_path / 'log')!r}, 'a')\n"
        "class Logger(Node):\n    def on_start(self): log.write(self.name)\n"
        "run(Logger)\n"
    )
    play(program, [START, {**START, "name": "n2"}])
    assert (tmp_path / "log").read_text() == "n1n2"


def test_a_fault_in_a_node_ends_it_and_is_shown(tmp_path: Path) -> None:
    program = tmp_path / "node.py"
    program.write_text("from gossipnode import Node, run\nclass Bad(Node):\n    def on_start(self): self.oops()\nrun(Bad)\n")
    run = subprocess.run([sys.executable, program, "--stdio"], input=json.dumps(START), capture_output=True, text=True, timeout=60)
    assert run.returncode == 1
    assert "'Bad' object has no attribute 'oops'" in run.stderr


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
    with subprocess.Popen([sys.executable, program, *flags], stdout=subprocess.PIPE, text=True) as process:
        yield process
        process.kill()


def test_the_same_node_answers_on_a_socket(node: subprocess.Popen[str], ports: list[int]) -> None:
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as peer:
        peer.settimeout(0.1)
        assert decode_packet(ask(peer, encode_packet(RumorMessage("A", 1, "Hello")), ports[1])) == RumorMessage("n1", 1, "Hello")
        assert node.stdout is not None
        assert node.stdout.readline() == f"RUMOR origin A from 127.0.0.1:{peer.getsockname()[1]} ID 1 contents Hello\n"


def ask(peer: socket.socket, datagram: bytes, port: int) -> bytes:
    """Sends until the node is up and answers."""
    while True:
        peer.sendto(datagram, ("127.0.0.1", port))
        try:
            return peer.recv(65536)
        except TimeoutError:
            continue


def test_a_client_is_told_why_a_node_refuses(node: subprocess.Popen[str], program: Path, ports: list[int]) -> None:
    client = [sys.executable, str(program), f"-UIPort={ports[0]}", "-msg=now"]
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as peer:
        peer.settimeout(0.1)
        ask(peer, encode_packet(RumorMessage("A", 1, "")), ports[1])
    refused = subprocess.run(client, capture_output=True, text=True, timeout=60)
    assert (refused.returncode, refused.stderr) == (1, "not now\n")
    node.kill()
    node.wait()
    alone = subprocess.run(client, capture_output=True, text=True, timeout=60)
    assert (alone.returncode, alone.stderr) == (1, f"There is no node with -UIPort={ports[0]}.\n")
