"""Chapter 2: numbered rumors that are sent to one random peer and acknowledged."""

from datagrams import SimpleNode
from gossipnode import PeerStatus, RumorMessage, StatusPacket, run


class RumorNode(SimpleNode):
    """Stores each origin's rumors in order, without gaps."""

    def on_start(self):
        self.rumors = {}  # origin -> its rumors in order, starting at ID 1

    def next_id(self, origin):
        return len(self.rumors.get(origin, [])) + 1

    def on_send(self, text, destination):
        if self.is_simple:
            super().on_send(text, destination)
        else:
            self.publish(text)

    def publish(self, text):
        self.accept(RumorMessage(self.name, self.next_id(self.name), text))

    def on_rumor(self, rumor, sender):
        if rumor.id == self.next_id(rumor.origin):
            self.accept(rumor, sender)
        self.send_status(sender)

    def accept(self, rumor, sender=None):
        """Stores a new rumor and forwards it to a random peer."""
        self.rumors.setdefault(rumor.origin, []).append(rumor)
        peer = self.random_peer(sender)
        if peer is not None:
            self.send_rumor(peer, rumor)

    def send_rumor(self, peer, rumor):
        print("MONGERING with", peer)
        self.send(peer, rumor)

    def send_status(self, peer):
        self.send(peer, StatusPacket([PeerStatus(origin, self.next_id(origin)) for origin in self.rumors]))


if __name__ == "__main__":
    run(RumorNode)
