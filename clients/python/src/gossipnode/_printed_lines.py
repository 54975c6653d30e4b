"""The output lines that the EPFL course requires for received messages (docs/reference/protocol.md, section O)."""

from typing import Protocol

from .command import Command
from .packets import Message, PrivateMessage, RumorMessage, SimpleMessage, StatusPacket


class Printer(Protocol):
    """The node attributes that appear in output lines."""

    name: str
    peers: list[str]


def print_message(message: Message, sender: str, node: Printer) -> None:
    """Prints the lines for a received message."""
    if isinstance(message, SimpleMessage):
        print_text(
            f"SIMPLE MESSAGE origin {message.original_name} from {message.relay_peer_addr} contents", message.contents
        )
    elif isinstance(message, RumorMessage):
        print_text(f"RUMOR origin {message.origin} from {sender} ID {message.id} contents", message.text)
    elif isinstance(message, StatusPacket):
        print(
            f"STATUS from {sender}"
            + "".join(f" peer {entry.identifier} nextID {entry.next_id}" for entry in message.want)
        )
    elif isinstance(message, PrivateMessage) and message.destination == node.name:
        print_text(f"PRIVATE origin {message.origin} hop-limit {message.hop_limit} contents", message.text)
    if isinstance(message, (SimpleMessage, RumorMessage, StatusPacket)):
        print_peers(node)


def print_command(command: Command, node: Printer) -> None:
    """Prints the lines for a message from a client."""
    if command.destination:
        print(f"CLIENT MESSAGE {command.text} dest {command.destination}")
    else:
        print(f"CLIENT MESSAGE {command.text}")
        print_peers(node)


def print_peers(node: Printer) -> None:
    """Prints the PEERS line."""
    print_text("PEERS", ",".join(node.peers))


def print_text(start: str, text: str) -> None:
    """Prints a prefix and a text, without a trailing space if the text is empty."""
    print(f"{start} {text}" if text else start)
