"""A gossip node with rumor mongering, anti-entropy and private messages. See docs/guides/node-libraries.md for how to run
it.
"""

import random

from gossipnode import Node, PeerStatus, PrivateMessage, RefusedError, RumorMessage, SimpleMessage, StatusPacket, run


class Gossiper(Node):
    def on_start(self):
        self.rumors = {}  # origin -> its rumors in order, starting at ID 1
        self.in_flight = {}  # (peer, origin, id) of an unacknowledged rumor -> timer
        self.next_hops = {}  # origin -> peer that delivered its latest rumor
        self.every(self.anti_entropy, lambda: self.send_status(self.random_peer()))
        self.every(self.route_rumors, lambda: self.publish(""))

    def on_send(self, text, destination):
        if self.is_simple:
            self.send_to_all(SimpleMessage(self.name, self.address, text))
        elif not destination:
            self.publish(text)
        elif destination in self.next_hops:
            self.on_private(PrivateMessage(self.name, 0, text, destination, hop_limit=10))
        else:
            raise RefusedError(f"no route to {destination}: no rumor from that node has been received yet")

    def on_simple(self, message, sender):
        if message.original_name != self.name:
            message.relay_peer_addr = self.address
            self.send_to_all(message, sender)

    def on_private(self, message, sender=None):
        """Forwards a message to the next hop. A node has no route to itself, so forwarding stops at the destination."""
        if message.hop_limit > 0:
            message.hop_limit -= 1
            self.send(self.next_hops.get(message.destination), message)

    def publish(self, text):
        self.accept(RumorMessage(self.name, self.next_id(self.name), text))

    def on_rumor(self, rumor, sender):
        if rumor.id == self.next_id(rumor.origin):
            if rumor.origin != self.name:
                self.set_next_hop(rumor, sender)
            self.accept(rumor, sender)
        self.send_status(sender)

    def set_next_hop(self, rumor, sender):
        self.next_hops[rumor.origin] = sender
        if rumor.text:
            print("DSDV", rumor.origin, sender)

    def accept(self, rumor, sender=None):
        """Stores a new rumor and sends it to one peer."""
        self.rumors.setdefault(rumor.origin, []).append(rumor)
        self.send_rumor("MONGERING with", self.random_peer(sender), rumor)

    def send_rumor(self, reason, peer, rumor):
        key = (peer, rumor.origin, rumor.id)
        if peer and key not in self.in_flight:
            print(reason, peer)
            self.send(peer, rumor)
            self.in_flight[key] = self.set_timer(1, self.flip_coin, key)

    def flip_coin(self, key):
        """Called once per rumor and peer, on acknowledgment or timeout. On heads, sends the rumor to another peer."""
        self.in_flight.pop(key).cancel()
        peer, origin, number = key
        if random.random() < 0.5:
            self.send_rumor("FLIPPED COIN sending rumor to", self.random_peer(peer), self.rumors[origin][number - 1])

    def on_status(self, status, sender):
        """Compares version vectors. The node that is ahead sends the first rumor that the other node is missing."""
        theirs = {entry.identifier: entry.next_id for entry in status.want}
        missing = self.first_missing(theirs)
        if missing:
            self.send_rumor("MONGERING with", sender, missing)
        elif any(next_id > self.next_id(origin) for origin, next_id in theirs.items()):
            self.send_status(sender)
        else:
            print("IN SYNC WITH", sender)
        for key in list(self.in_flight):
            peer, origin, number = key
            if peer == sender and number < theirs.get(origin, 1):
                self.flip_coin(key)

    def first_missing(self, theirs):
        for origin, rumors in self.rumors.items():
            held = max(theirs.get(origin, 1), 1) - 1
            if held < len(rumors):
                return rumors[held]
        return None

    def send_status(self, peer):
        """Sends this node's version vector: the next expected ID for each origin."""
        self.send(peer, StatusPacket([PeerStatus(origin, self.next_id(origin)) for origin in self.rumors]))

    def next_id(self, origin):
        return len(self.rumors.get(origin, [])) + 1


run(Gossiper)
