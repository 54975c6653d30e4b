"""The base class for gossip nodes."""

import random
from typing import Any, Callable

from ._config import NodeConfig
from ._host import Host, Timer
from ._printed_lines import print_command, print_message
from .command import Command
from .packets import (
    DataReply,
    DataRequest,
    Message,
    PrivateMessage,
    RumorMessage,
    SearchReply,
    SearchRequest,
    SimpleMessage,
    StatusPacket,
    decode_packet,
    encode_packet,
)

_HANDLER_NAMES = {
    SimpleMessage: "on_simple",
    RumorMessage: "on_rumor",
    StatusPacket: "on_status",
    PrivateMessage: "on_private",
    DataRequest: "on_data_request",
    DataReply: "on_data_reply",
    SearchRequest: "on_search_request",
    SearchReply: "on_search_reply",
}
"""Name of the handler method for each message type."""


class RefusedError(Exception):
    """Raised by `on_send` or `on_command` to reject a client's command. The client displays the message."""


class Node:
    """Base class for gossip nodes. Subclass it, define handlers, and pass the subclass to `run`.

    The library calls `on_start` first. For each received message, it then calls the handler for the message's type with
    the message and the sender's address: `on_rumor`, `on_status`, `on_private`, `on_simple`, `on_data_request`,
    `on_data_reply`, `on_search_request` or `on_search_reply`. Messages without a handler are ignored. Handlers run one
    at a time, so they need no locks and must not block.

    Runs in virtual time are deterministic if the node uses only `now` and `set_timer` for time and only the `random`
    module for randomness.

    Attributes:
        name: Name of the node.
        address: Gossip address, as `ip:port`.
        is_simple: Whether the node is in simple mode. A node in simple mode receives only SimpleMessages, and other
            nodes never receive them.
        anti_entropy: Anti-entropy interval in seconds, or 0 if anti-entropy is disabled.
        route_rumors: Route rumor interval in seconds, or 0 if route rumors are disabled.
        peers: Addresses of the peers, in the order in which they were configured or discovered.

    Example:
        class Echo(Node):
            def on_rumor(self, rumor, sender):
                self.send(sender, rumor)
    """

    def __init__(self, config: NodeConfig, host: Host) -> None:
        self._host = host
        self.name = config.name
        self.address = config.address
        self.is_simple = config.is_simple
        self.anti_entropy = 0 if config.is_simple else config.anti_entropy
        self.route_rumors = 0 if config.is_simple else config.route_rumors
        self.peers: list[str] = []
        for peer in config.peers:
            self.add_peer(peer)

    def on_start(self) -> None:
        """Called once, before any other handler. Override it to initialize state and start timers."""

    def on_send(self, text: str, destination: str) -> None:
        """Called when a client sends a message.

        Args:
            text: Payload of the message.
            destination: Name of the recipient of a private message. Empty for a message to all nodes.

        Raises:
            RefusedError: The node rejects the message. The default implementation always does.
        """
        raise RefusedError("this node does not implement on_send, so it cannot send messages")

    def on_command(self, command: Command) -> None:
        """Called when a client asks to share, download or search for a file.

        Args:
            command: The request.

        Raises:
            RefusedError: The node rejects the command. The default implementation always does.
        """
        raise RefusedError("this node does not implement on_command, so it cannot share, download or search for files")

    @property
    def now(self) -> float:
        """The current time in seconds. Only differences between two values are meaningful."""
        return self._host.now

    def send(self, peer: str | None, message: Message) -> None:
        """Sends a message to a peer. Delivery is not guaranteed.

        Args:
            peer: Address of the peer. If None, nothing is sent, so the result of `random_peer` can be passed directly.
            message: The message to send.
        """
        if peer is not None:
            self._host.send(encode_packet(message), peer)

    def send_to_all(self, message: Message, excluded: str | None = None) -> None:
        """Sends a message to every peer.

        Args:
            message: The message to send.
            excluded: Address of a peer to skip, usually the sender of the message.
        """
        for peer in self.peers:
            if peer != excluded:
                self.send(peer, message)

    def set_timer(self, seconds: float, function: Callable[..., None], *arguments: Any) -> Timer:
        """Schedules a single call.

        Args:
            seconds: Delay before the call.
            function: The function to call.
            *arguments: Arguments for the function.

        Returns:
            A timer that can cancel the call.
        """
        return self._host.set_timer(seconds, lambda: function(*arguments), getattr(function, "__name__", "timer"))

    def every(self, seconds: float, function: Callable[[], None]) -> None:
        """Calls a function immediately and then periodically.

        Each interval has up to 10% of random jitter, so that nodes that start together do not stay synchronized.

        Args:
            seconds: Interval between calls. If 0, the function is never called.
            function: The function to call.
        """
        if seconds > 0:
            self.set_timer(seconds * random.uniform(0.9, 1.1), self.every, seconds, function)
            function()

    def random_peer(self, excluded: str | None = None) -> str | None:
        """Returns the address of a random peer other than `excluded`, or None if there is no such peer."""
        others = [peer for peer in self.peers if peer != excluded]
        return random.choice(others) if others else None

    def add_peer(self, peer: str) -> None:
        """Adds an `ip:port` address to `peers`, unless it is already present or is the node's own address."""
        if peer != self.address and peer not in self.peers:
            self.peers.append(peer)

    def remove_peer(self, peer: str) -> None:
        """Removes an address from `peers`, if present."""
        if peer in self.peers:
            self.peers.remove(peer)

    def receive(self, datagram: bytes, sender: str) -> None:
        """Decodes a datagram, adds the sender to `peers`, prints the course's output lines and calls the handler.

        The library calls this method. Invalid datagrams and messages without a handler are ignored.
        """
        message = decode_packet(datagram)
        if message is None or sender == self.address or isinstance(message, SimpleMessage) != self.is_simple:
            return
        handle = getattr(self, _HANDLER_NAMES[type(message)], None)
        if handle is None:
            return
        self.add_peer(sender)
        print_message(message, sender, self)
        handle(message, sender)

    def handle_command(self, command: Command) -> None:
        """Passes a client command to `on_send` or `on_command`, which may raise RefusedError. Called by the library."""
        if not command.is_text:
            return self.on_command(command)
        print_command(command, self)
        self.on_send(command.text, command.destination)
