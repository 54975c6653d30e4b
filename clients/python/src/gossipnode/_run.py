"""The command line of a node: the flags of the course, those of its clients, and `--stdio`."""

from __future__ import annotations

import argparse
import random
import socket
import sys
from typing import Any

from ._client import send_command
from ._stdio import run_in_virtual_time
from ._sockets import SocketHost
from ._start import Start
from .command import Command
from .node import Node


def run(node_type: type[Node]) -> None:
    """Runs a program that is a node.

    With the flags of the course (`-name Ann -UIPort 10001 …`) the node is on a UDP socket. With those of the course's clients (`-UIPort
    10001 -msg hello`) the program hands a command to the node with that port, and ends. With `--stdio` it plays nodes in virtual time.
    """
    options = read_flags()
    command = command_of(options)
    if options.stdio:
        run_in_virtual_time(node_type)
    elif command is not None:
        send_command(command, options.UIPort)
    else:
        sys.stdout.reconfigure(line_buffering=True, errors="surrogateescape")  # type: ignore[union-attr]
        random.seed(options.seed)
        host = SocketHost(options.gossipAddr, options.UIPort)
        host.serve(node_type(start_of(options, host.address), host))


def read_flags() -> argparse.Namespace:
    """The command line. Flags may have one dash or two, and `=` or a blank."""
    parser = argparse.ArgumentParser(description="A gossip node, and its client.", allow_abbrev=False)
    node = parser.add_argument_group("a node")
    client = parser.add_argument_group("a client of the node with this -UIPort")

    def add(group: Any, name: str, **options: Any) -> None:
        group.add_argument(f"-{name}", f"--{name}", **options)

    add(node, "UIPort", type=int, default=10000, help="port for clients (%(default)s)")
    add(node, "gossipAddr", type=parse_address, default="127.0.0.1:5000", help="ip:port for other nodes (%(default)s)")
    add(node, "name", default="", help="its name; without one, its address")
    add(node, "peers", type=parse_addresses, default=[], help="the nodes that it knows: ip:port,ip:port")
    add(node, "antiEntropy", type=float, default=1, help="seconds between two Statuses (%(default)s); 0: none")
    add(node, "rtimer", type=float, default=0, help="seconds between two route rumors (%(default)s); 0: none")
    add(node, "simple", action="store_true", help="send every text to everybody")
    add(node, "seed", type=int, help="a number for its random choices")
    add(node, "stdio", action="store_true", help="play nodes in virtual time, over stdio")
    add(client, "msg", default="", help="a text to send")
    add(client, "dest", default="", help="the node that a text is for, or that has a file")
    add(client, "file", default="", help="a file to share, or the name for one to download")
    add(client, "request", type=bytes.fromhex, default=b"", help="the metahash of a file to download")
    add(client, "keywords", default="", help="words to search files for, with commas")
    add(client, "budget", type=int, default=0, help="how many nodes a search may ask")
    return parser.parse_args()


def start_of(options: argparse.Namespace, address: str) -> Start:
    """What the flags say about a node."""
    return Start(options.name or address, address, options.peers, options.antiEntropy, options.rtimer, options.simple)


def command_of(options: argparse.Namespace) -> Command | None:
    """What the flags ask a node for; None: they start one."""
    command = Command(options.msg, options.dest, options.file, options.request, options.keywords, options.budget)
    return None if command == Command() else command


def parse_address(text: str) -> str:
    """`ip:port`, also of a host with a name."""
    host, _, port = text.rpartition(":")
    try:
        return f"{socket.gethostbyname(host)}:{int(port)}"
    except (OSError, ValueError):
        raise argparse.ArgumentTypeError(f"{text!r} is no address: write ip:port, as 127.0.0.1:5000") from None


def parse_addresses(text: str) -> list[str]:
    """Addresses with commas between them."""
    return [parse_address(address) for address in text.split(",") if address]
