import os

import pytest

import peerster


def start_counter(app):
    counts = {app.name: 0}

    def receive(message):
        counts[message.origin] = max(counts.get(message.origin, 0), int(message.text))

    def increment():
        counts[app.name] += 1
        app.node.send(str(counts[app.name]))

    app.node.members()  # The tutorial's counter looks up its epoch.
    app.on_message(receive)
    for _ in range(3):
        app.call_later(app.random.uniform(0, 5), increment)
    return counts


@pytest.mark.parametrize("seed", range(1, int(os.environ["SUITE_COUNT"]) + 1))
def test_partition(peerster_network, seed):
    network = peerster_network(nodes=3, join=["n1"], seed=seed)
    network.await_converged()
    isolated, start = f"n{1 + seed % 3}", seed % 10 / 2
    with peerster.EventLoop(network) as loop:
        counters = loop.start(start_counter)
        loop.call_later(start, lambda: network.partition([isolated]))
        loop.call_later(start + 1, network.heal)
        loop.run_until(lambda: [sum(counts.values()) for counts in counters.values()] == [9, 9, 9])
