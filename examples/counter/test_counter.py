import peerster
from counter import Counter


def test_healthy_network(peerster_network):
    network = peerster_network(nodes=3, join="n1", seed=2)
    network.await_converged()
    with peerster.EventLoop(network) as loop:
        counters = loop.start(Counter)
        loop.run_until(lambda: [counter.value for counter in counters.values()] == [9, 9, 9])


def test_partition(peerster_network):
    network = peerster_network(nodes=3, join="n1")
    network.await_converged()
    with peerster.EventLoop(network) as loop:
        counters = loop.start(Counter)
        network.inject_random_faults(5, kinds="partition")
        loop.run_until(lambda: [counter.value for counter in counters.values()] == [9, 9, 9], timeout=30)


def test_restart(peerster_network):
    network = peerster_network(nodes=3, join="n1")
    network.await_converged()
    with peerster.EventLoop(network) as loop:
        counters = loop.start(Counter)
        loop.run_until(lambda: [counter.value for counter in counters.values()] == [9, 9, 9])
        network["n2"].restart()
        loop.run_until(lambda: [counter.value for counter in counters.values()] == [12, 12, 12])
