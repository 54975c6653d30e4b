import pytest


@pytest.mark.parametrize("index", range(100))
def test_delivery(peerster_network, index):
    network = peerster_network("ring", nodes=5)
    network["n1"].send("hello")
    network.await_converged()
