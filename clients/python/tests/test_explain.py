"""Tests the explanations of private messages and downloads."""

import pytest

from peerster import DeliveryStatus, DownloadQuery, Network, PeersterError, PrivateMessageQuery


def test_errors_explain_a_lost_private_message_and_a_missing_file() -> None:
    with Network.start(topology="line", nodes=3, seed=1) as network:
        network["n3"].send("hello")
        network.await_converged()
        with pytest.raises(PeersterError, match="n3 does not have the file; path: n1 -> n2 -> n3"):
            network["n1"].download("ab" * 32, "a.txt", sources="n3").result()
        [download] = network.explain(DownloadQuery("n1")).deliveries
        assert download.status is DeliveryStatus.FILE_NOT_FOUND
        network.partition("n1..n2")
        with network["n3"].watch(timeout=0.5) as watch:
            network["n1"].send("psst", destination="n3")
            with pytest.raises(PeersterError, match="the link from n2 to n3 was down"):
                next(watch)
        assert [each.path for each in network.explain(PrivateMessageQuery("n1", "n3")).deliveries] == [["n1", "n2"]]
