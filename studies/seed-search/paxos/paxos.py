"""A replicated log in which each slot is one instance of Paxos (Lamport 2001, "Paxos made simple").

Every node is an acceptor, and proposes its own name for the first slot whose value it has not learned. The ``bug``
argument plants one of these mistakes:

- ``volatile-accepted``: The acceptor forgets its accepted values when it restarts.
- ``stale-reply``: The proposer accepts replies to its earlier ballots.
- ``volatile-promise``: The acceptor forgets its promises when it restarts.
- ``first-accepted``: The proposer adopts the first accepted value that it receives instead of the highest one.
"""

import json
import logging

import peerster

NODES = ["n1", "n2", "n3"]
QUORUM = 2
log = logging.getLogger(__name__)


class Replica:
    def __init__(self, app: peerster.Application, disk: dict, on_chosen, bug: str) -> None:
        self.app, self.disk, self.on_chosen, self.bug = app, disk, on_chosen, bug
        self.promised = {} if bug == "volatile-promise" else disk.setdefault("promised", {})
        self.accepted = {} if bug == "volatile-accepted" else disk.setdefault("accepted", {})
        self.awaited = None
        app.on_message(self.receive)
        app.call_later(app.random.uniform(0, 0.3), self.propose)

    def send(self, destination: str, **message) -> None:
        if destination == self.app.name:
            self.handle(destination, **message)
        else:
            self.app.node.send(json.dumps(message), destination=destination, best_effort=True)

    def receive(self, message: peerster.Message) -> None:
        self.handle(message.origin, **json.loads(message.text))

    def begin_phase(self, kind: str, awaited: str) -> None:
        self.awaited, self.replies = awaited, []
        for node in NODES:
            self.send(node, kind=kind, slot=self.slot, ballot=self.ballot, value=self.value)

    def propose(self) -> None:
        self.app.call_later(self.app.random.uniform(0.05, 0.3), self.propose)
        self.disk["round"] = self.disk.get("round", 0) + 1
        self.slot, self.value = self.disk.get("slot", 0), self.app.name
        self.ballot = self.disk["round"] * len(NODES) + NODES.index(self.app.name)
        self.begin_phase("prepare", "promise")

    def handle(self, sender: str, kind: str, slot: int, ballot: int, value) -> None:
        self.disk["round"] = max(self.disk.get("round", 0), ballot // len(NODES))
        if kind in ("prepare", "accept"):
            self.vote(sender, kind, slot, ballot, value)
        elif kind == self.awaited and slot == self.slot and (ballot == self.ballot or self.bug == "stale-reply"):
            self.count(sender, value)

    def vote(self, proposer: str, kind: str, slot: int, ballot: int, value: str) -> None:
        if ballot < self.promised.get(slot, 0):
            return
        self.promised[slot] = ballot
        if kind == "accept":
            self.accepted[slot] = [ballot, value]
        reply = "accepted" if kind == "accept" else "promise"
        self.send(proposer, kind=reply, slot=slot, ballot=ballot, value=self.accepted.get(slot))

    def count(self, acceptor: str, accepted: list | None) -> None:
        if all(acceptor != earlier for earlier, _ in self.replies):
            self.replies.append((acceptor, accepted))
        if len(self.replies) < QUORUM:
            return
        if self.awaited == "promise":
            if earlier := [accepted for _, accepted in self.replies if accepted]:
                self.value = (earlier[0] if self.bug == "first-accepted" else max(earlier))[1]
            self.begin_phase("accept", "accepted")
        else:
            log.info("slot %d is %s", self.slot, self.value)
            self.awaited, self.disk["slot"] = None, self.slot + 1
            self.on_chosen(self.slot, self.value)
