"""Chapter 6: routing tables and private messages."""

from anti_entropy import AntiEntropyNode
from gossipnode import PrivateMessage, RefusedError, run

HOP_LIMIT = 10


class RoutingNode(AntiEntropyNode):
    """Uses the peer that delivered an origin's latest rumor as the next hop to that origin."""

    def on_start(self):
        super().on_start()
        self.next_hops = {}  # origin -> peer
        self.every(self.route_rumors, self.publish_route)

    def publish_route(self):
        """Publishes a rumor without a text, so that other nodes learn a route to this node."""
        self.publish("")

    def accept(self, rumor, sender=None):
        if rumor.origin != self.name:
            self.next_hops[rumor.origin] = sender
            if rumor.text:
                print("DSDV", rumor.origin, sender)
        super().accept(rumor, sender)

    def on_send(self, text, destination):
        if not destination:
            super().on_send(text, destination)
        elif destination in self.next_hops:
            self.forward(PrivateMessage(text=text, **self.envelope(destination)))
        else:
            raise RefusedError(f"No route to {destination}: no rumor from that node has been received yet.")

    def envelope(self, destination):
        """Returns the header fields of a routed message."""
        return {"origin": self.name, "destination": destination, "hop_limit": HOP_LIMIT}

    def forward(self, message):
        """Sends a message to its next hop. Drops the message if there is no route or the hop limit is 0."""
        if message.hop_limit > 0:
            message.hop_limit -= 1
            self.send(self.next_hops.get(message.destination), message)

    def on_private(self, message, _):
        if message.destination != self.name:
            self.forward(message)


if __name__ == "__main__":
    run(RoutingNode)
