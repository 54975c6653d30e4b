"""Chapter 1: a node that prints each received message and forwards it to all of its peers."""

from gossipnode import Node, SimpleMessage, run


class SimpleNode(Node):
    """A node that broadcasts every message to its peers."""

    def on_send(self, text, destination):
        self.send_to_all(SimpleMessage(self.name, self.address, text))

    def on_simple(self, message, sender):
        if message.original_name != self.name:
            message.relay_peer_addr = self.address
            self.send_to_all(message, sender)


if __name__ == "__main__":
    run(SimpleNode)
