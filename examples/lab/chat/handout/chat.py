"""One replica of a causally ordered chat. README.md states the requirements."""

import peerster


class Chat:
    def __init__(self, app: peerster.Application) -> None:
        self.app = app
        self.history: list[str] = []  # The texts that this replica shows, oldest first.
        app.on_message(self.receive)

    def post(self, text: str) -> None:
        """Publishes a text that this node's user has typed. `self.app.node.send(payload)` sends to all nodes."""
        raise NotImplementedError("implement Chat.post")

    def receive(self, message: peerster.Message) -> None:
        """Handles a message from any node, including this node. `message.text` is the payload."""
        raise NotImplementedError("implement Chat.receive")
