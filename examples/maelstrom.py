"""A broadcast node by Maelstrom's protocol. It repeats what a neighbor has not acknowledged; with `--once` it does not."""

import json
import sys
import threading
import time

# Seconds until a message is sent again: longer than the way to a neighbor and back.
RETRY_AFTER = 1


class Node:
    def __init__(self):
        self.lock = threading.Lock()
        self.name = ""
        self.topology = {}
        self.messages = set()
        # By neighbor: what it has not acknowledged, each with the time when it was sent last.
        self.unacknowledged = {}

    def send(self, dest, **body):
        print(json.dumps({"src": self.name, "dest": dest, "body": body}), flush=True)

    def receive(self, source, body):
        answer = {}
        kind = body["type"]
        if kind == "gossip_ok":
            for message in body["messages"]:
                self.unacknowledged.get(source, {}).pop(message, None)
            return
        if kind == "init":
            self.name = body["node_id"]
        elif kind == "topology":
            self.topology = body["topology"]
        elif kind == "broadcast":
            self.spread([body["message"]], self.name)
        elif kind == "gossip":
            self.spread(body["messages"], source)
            answer = {"messages": body["messages"]}
        elif kind == "read":
            answer = {"messages": sorted(self.messages)}
        self.send(source, type=f"{kind}_ok", in_reply_to=body.get("msg_id"), **answer)

    def spread(self, messages, source):
        """Sends on what is new, but not to those that the source reaches itself."""
        new = [message for message in messages if message not in self.messages]
        self.messages.update(new)
        reached = {source, *self.topology.get(source, [])} if source != self.name else set()
        for neighbor in self.topology[self.name]:
            if new and neighbor not in reached:
                self.gossip(neighbor, new)

    def gossip(self, neighbor, messages):
        self.unacknowledged.setdefault(neighbor, {}).update(dict.fromkeys(messages, time.monotonic()))
        self.send(neighbor, type="gossip", messages=messages)

    def repeat(self):
        while True:
            time.sleep(RETRY_AFTER / 4)
            with self.lock:
                before = time.monotonic() - RETRY_AFTER
                for neighbor, messages in self.unacknowledged.items():
                    late = [message for message, sent in messages.items() if sent < before]
                    if late:
                        self.gossip(neighbor, late)


node = Node()
if "--once" not in sys.argv:
    threading.Thread(target=node.repeat, daemon=True).start()
for line in sys.stdin:
    request = json.loads(line)
    with node.lock:
        node.receive(request["src"], request["body"])
