"""A gossip node: rumors with a coin, Statuses, anti-entropy and private messages. docs/writing-nodes.md shows how it is run."""

import random

from gossipnode import Node, PeerStatus, PrivateMessage, RefusedError, RumorMessage, SimpleMessage, StatusPacket, run


class Gossiper(Node):
    def on_start(self):
        self.rumors = {}  # origin: its rumors; the first one has id 1
        self.in_flight = {}  # (peer, origin, id) of each rumor that a peer has not acknowledged yet: timer
        self.next_hops = {}  # origin: the peer that brought its newest rumor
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
            raise RefusedError(f"nothing has come from {destination} yet, so there is no way to it")

    def on_simple(self, message, sender):
        if message.original_name != self.name:
            message.relay_peer_addr = self.address
            self.send_to_all(message, sender)

    def on_private(self, message, sender=None):
        """Sends it back the way that the newest rumor of its destination has come. There is no way to the node itself."""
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
        """Called once for each rumor and peer: at the acknowledgment, or when none has come. With heads the rumor goes on to another peer."""
        self.in_flight.pop(key).cancel()
        peer, origin, number = key
        if random.random() < 0.5:
            self.send_rumor("FLIPPED COIN sending rumor to", self.random_peer(peer), self.rumors[origin][number - 1])

    def on_status(self, status, sender):
        """Compares what a peer holds with what this node holds: whoever has more sends the first rumor that the other one lacks."""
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
        """Sends the next id that this node expects of each origin."""
        self.send(peer, StatusPacket([PeerStatus(origin, self.next_id(origin)) for origin in self.rumors]))

    def next_id(self, origin):
        return len(self.rumors.get(origin, [])) + 1


run(Gossiper)
