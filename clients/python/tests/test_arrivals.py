"""Tests for ``Network.arrivals``."""

from typing import Any

import pandas
import pytest

from peerster.testing import StartNetwork


def test_arrivals_follow_the_links_on_every_engine(peerster_network: StartNetwork, engine: Any) -> None:
    network = peerster_network("line", nodes=3, engine=engine)
    sent = network["n1"].send("hello")
    network.await_converged()
    path = [(each.node, each.sender, each.hop_count) for each in network.arrivals(sent) if each.latency is not None]
    assert path == [("n1", None, 0), ("n2", "n1", 1), ("n3", "n2", 2)]


def test_data_frame_has_no_values_for_a_node_that_is_missing_the_rumor(create_network: StartNetwork) -> None:
    network = create_network("line", nodes=3, delay=0.25)
    network.advance(10)
    network.partition("n3")
    sent = network["n1"].send("hello")
    network.advance(5)
    frame = pandas.DataFrame(network.arrivals(sent)).set_index("node")[["sender", "time", "latency", "hop_count"]]
    assert frame.loc["n2"].tolist() == ["n1", 10.25, 0.25, 1]
    assert frame.loc["n3"].isna().all()
    assert frame.latency.mean() == 0.125


@pytest.mark.parametrize("storage", [False, True])
def test_restart_keeps_the_first_arrival_even_if_the_node_loses_the_rumor(
    create_network: StartNetwork, storage: bool
) -> None:
    network = create_network("line", nodes=2, storage=storage)
    old = network["n1"].send("old")
    network.await_converged()
    network.advance(5)
    before = network.arrivals(old)
    network.restart("n1")
    new = network["n1"].send("new")
    network.await_converged()
    after = network.arrivals(old)
    assert (after[0].sender, after[1]) == (None, before[1])
    assert (network.arrivals(new)[1].time or 0) > 5


def test_private_message_has_no_arrivals(create_network: StartNetwork) -> None:
    network = create_network("line", nodes=2)
    network["n1"].await_message(network["n2"].send("hello"))
    with pytest.raises(ValueError, match="requires a rumor"):
        network.arrivals(network["n1"].send("secret", destination="n2"))
