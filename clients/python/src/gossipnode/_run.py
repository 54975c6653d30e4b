"""Command-line entry point. It accepts the node and client flags of the EPFL course, and `--stdio`."""

import argparse
import random
import socket
import sys
from typing import Any

from ._client import send_command
from ._config import NodeConfig
from ._sockets import SocketHost
from ._stdio import run_in_virtual_time
from .command import Command
from .node import Node


def run(node_type: type[Node]) -> None:
    """Parses the command line and runs the program in one of three modes.

    - With node flags (`-name Ann -UIPort 10001`), it runs a node on a UDP socket until the process is stopped.
    - With client flags (`-UIPort 10001 -msg hello`), it sends a command to the node on that port and returns.
    - With `--stdio`, it runs a node in virtual time until standard input closes.

    Args:
        node_type: The subclass of `Node` to run.

    Raises:
        SystemExit: A flag is invalid, a port is unavailable, or the node rejects the command.

    Example:
        if __name__ == "__main__":
            run(Gossiper)
    """
    options = read_flags()
    command = command_from_flags(options)
    if options.stdio:
        run_in_virtual_time(node_type)
    elif command is not None:
        send_command(command, options.UIPort)
    else:
        # The default on Windows is a legacy code page, which cannot encode every message.
        sys.stdout.reconfigure(encoding="utf-8", line_buffering=True, errors="surrogateescape")  # type: ignore[union-attr]
        random.seed(options.seed)
        host = SocketHost(options.gossipAddr, options.UIPort)
        host.serve(node_type(config_from_flags(options, host.address), host))


def read_flags() -> argparse.Namespace:
    """Parses the command line. A flag takes one or two dashes, and `=` or a space before its value."""
    parser = argparse.ArgumentParser(
        description="Run a gossip node, or send a command to a running node.", allow_abbrev=False
    )
    node = parser.add_argument_group("node options")
    client = parser.add_argument_group("client options (sent to the node on -UIPort)")

    def add(group: Any, name: str, **options: Any) -> None:
        group.add_argument(f"-{name}", f"--{name}", **options)

    add(node, "UIPort", type=int, default=10000, help="port for client commands (default: %(default)s)")
    add(
        node,
        "gossipAddr",
        type=parse_address,
        default="127.0.0.1:5000",
        help="ip:port for gossip traffic (default: %(default)s)",
    )
    add(node, "name", default="", help="node name (default: the gossip address)")
    add(node, "peers", type=parse_addresses, default=[], help="comma-separated ip:port addresses of the initial peers")
    add(
        node,
        "antiEntropy",
        type=float,
        default=1,
        help="anti-entropy interval in seconds, or 0 to disable (default: %(default)s)",
    )
    add(
        node,
        "rtimer",
        type=float,
        default=0,
        help="route rumor interval in seconds, or 0 to disable (default: %(default)s)",
    )
    add(node, "simple", action="store_true", help="use simple mode, which broadcasts each message to all peers")
    add(node, "seed", type=int, help="seed for the random number generator")
    add(node, "stdio", action="store_true", help="run in virtual time over standard input and output")
    add(client, "msg", default="", help="message to send")
    add(client, "dest", default="", help="recipient of a private message, or node to download from")
    add(client, "file", default="", help="file to share, or name under which to save a download")
    add(client, "request", type=bytes.fromhex, default=b"", help="metahash of the file to download")
    add(client, "keywords", default="", help="comma-separated keywords for a file search")
    add(client, "budget", type=int, default=0, help="maximum number of nodes that a search queries")
    return parser.parse_args()


def config_from_flags(options: argparse.Namespace, address: str) -> NodeConfig:
    """Builds the node configuration from the flags."""
    return NodeConfig(
        options.name or address, address, options.peers, options.antiEntropy, options.rtimer, options.simple
    )


def command_from_flags(options: argparse.Namespace) -> Command | None:
    """Returns the client command in the flags, or None if the flags start a node."""
    command = Command(options.msg, options.dest, options.file, options.request, options.keywords, options.budget)
    return None if command == Command() else command


def parse_address(text: str) -> str:
    """Resolves `host:port` to `ip:port`."""
    host, _, port = text.rpartition(":")
    try:
        return f"{socket.gethostbyname(host)}:{int(port)}"
    except OSError, ValueError:
        raise argparse.ArgumentTypeError(
            f"invalid address {text!r}: expected ip:port, for example 127.0.0.1:5000"
        ) from None


def parse_addresses(text: str) -> list[str]:
    """Parses a comma-separated list of addresses."""
    return [parse_address(address) for address in text.split(",") if address]
