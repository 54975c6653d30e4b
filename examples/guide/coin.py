"""Chapter 4: a coin flip decides whether to send a rumor to another peer."""

import random

from gossipnode import run
from status import StatusNode

ACKNOWLEDGMENT_TIMEOUT = 1  # seconds


class CoinNode(StatusNode):
    """Waits for the acknowledgment of each rumor that it sends, and then flips a coin."""

    def on_start(self):
        super().on_start()
        self.in_flight = {}  # (peer, origin, id) -> timer

    def send_rumor(self, peer, rumor):
        super().send_rumor(peer, rumor)
        key = (peer, rumor.origin, rumor.id)
        if key not in self.in_flight:
            self.in_flight[key] = self.set_timer(ACKNOWLEDGMENT_TIMEOUT, self.flip_coin, key)

    def on_status(self, status, sender):
        super().on_status(status, sender)
        theirs = {entry.identifier: entry.next_id for entry in status.want}
        for key in list(self.in_flight):
            peer, origin, number = key
            if peer == sender and number < theirs.get(origin, 1):
                self.flip_coin(key)

    def flip_coin(self, key):
        """Called once per rumor and peer, on acknowledgment or timeout."""
        self.in_flight.pop(key).cancel()
        peer, origin, number = key
        other = self.random_peer(peer)
        if other is not None and random.random() < 0.5:
            print("FLIPPED COIN sending rumor to", other)
            self.send_rumor(other, self.rumors[origin][number - 1])


if __name__ == "__main__":
    run(CoinNode)
