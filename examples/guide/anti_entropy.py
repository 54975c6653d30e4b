"""Chapter 5: anti-entropy, a periodic Status exchange that repairs packet loss."""

from coin import CoinNode
from gossipnode import run


class AntiEntropyNode(CoinNode):
    """Sends its Status to a random peer about once a second."""

    def on_start(self):
        super().on_start()
        self.every(self.anti_entropy, self.compare_with_a_peer)

    def compare_with_a_peer(self):
        self.send_status(self.random_peer())


if __name__ == "__main__":
    run(AntiEntropyNode)
