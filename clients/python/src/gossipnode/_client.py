"""Command-line client for a node on the local machine."""

import socket
import sys

from ._codec import encode
from ._sockets import SEND_BUFFER_BYTES
from .command import Command

REPLY_TIMEOUT_SECONDS = 3
"""Maximum wait for the node's reply. Nodes that do not use this library never reply."""


def send_command(command: Command, ui_port: int) -> None:
    """Sends a command to the node on ``ui_port``. Exits with an error message if the node rejects the command."""
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as connection:
        connection.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, SEND_BUFFER_BYTES)
        connection.settimeout(REPLY_TIMEOUT_SECONDS)
        connection.connect(("127.0.0.1", ui_port))
        try:
            connection.send(encode(command))
            reason = connection.recv(65536).decode()
        except ConnectionRefusedError, ConnectionResetError:  # Windows reports a closed port as a reset.
            reason = f"No node is listening on -UIPort={ui_port}."
        except TimeoutError:
            print(f"The node on -UIPort={ui_port} did not reply within {REPLY_TIMEOUT_SECONDS} s.", file=sys.stderr)
            return
    if reason:
        sys.exit(reason)
