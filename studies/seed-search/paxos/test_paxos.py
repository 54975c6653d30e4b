"""Checks that the replicas never choose two values for one slot. The variable BUG selects the planted bug."""

import os

from paxos import NODES, Replica

import peerster


def test_agreement(peerster_network):
    network = peerster_network(nodes=3, join="n1")
    network.await_converged()
    disks, chosen = {name: {} for name in NODES}, {}

    def on_chosen(slot, value):
        assert chosen.setdefault(slot, value) == value, f"slot {slot} has two values"

    with peerster.EventLoop(network) as loop:
        loop.start(lambda app: Replica(app, disks[app.name], on_chosen, os.environ.get("BUG", "none")))
        network.inject_random_faults(10)
        loop.run_for(12)
    assert chosen
