"""A broadcast node for Maelstrom's protocol. It retransmits unacknowledged messages unless `--once` is given."""

import json
import sys
import threading
import time

# Retransmission timeout in seconds. It must exceed the round-trip time to a neighbor.
RETRY_AFTER = 1


class Node:
    def __init__(self):
        self.lock = threading.Lock()
        self.name = ""
        self.topology = {}
        self.messages = set()
        # For each neighbor, the unacknowledged messages and the time at which each was last sent.
        self.unacknowledged = {}

    def send(self, dest, **body):
        print(json.dumps({"src": self.name, "dest": dest, "body": body}), flush=True)

    def receive(self, source, body):
        reply = {}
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
            reply = {"messages": body["messages"]}
        elif kind == "read":
            reply = {"messages": sorted(self.messages)}
        self.send(source, type=f"{kind}_ok", in_reply_to=body.get("msg_id"), **reply)

    def spread(self, messages, source):
        """Forwards new messages to the neighbors that are not also neighbors of the source."""
        new = [message for message in messages if message not in self.messages]
        self.messages.update(new)
        reached = {source, *self.topology.get(source, [])} if source != self.name else set()
        for neighbor in self.topology[self.name]:
            if new and neighbor not in reached:
                self.gossip(neighbor, new)

    def gossip(self, neighbor, messages):
        self.unacknowledged.setdefault(neighbor, {}).update(dict.fromkeys(messages, time.monotonic()))
        self.send(neighbor, type="gossip", messages=messages)

    def retransmit(self):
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
    threading.Thread(target=node.retransmit, daemon=True).start()
for line in sys.stdin:
    request = json.loads(line)
    with node.lock:
        node.receive(request["src"], request["body"])
