"""Tests listing and watching the members of a cluster, joining, and tags."""

import base64
import secrets
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

import pytest

from peerster import MemberChange, MemberChangeReason, MemberSnapshot, MemberState, Network, Node, PeersterError
from peerster.testing import StartNetwork

from .proxy import Proxy


@pytest.fixture
def cluster(server: str, tmp_path: Path) -> Iterator[Network]:
    file = tmp_path / "cluster.yaml"
    file.write_text("join: n1\nnodes: 3\nseed: 7\n", encoding="utf-8")
    with Network.open(server, file=file) as network:
        network.advance(10)
        yield network


def test_members_are_filtered_by_state_and_tags(cluster: Network) -> None:
    assert cluster["n2"].update_tags({"role": "db", "draining": ""}) == {"role": "db", "draining": ""}
    assert cluster["n2"].update_tags(remove="draining") == {"role": "db"}
    assert cluster["n2"].join(cluster["n3"]) == ["n3"]
    cluster["n3"].kill()
    cluster.advance(20)
    node = cluster["n1"]
    assert [(member.name, member.local) for member in node.members(state="alive")] == [("n1", True), ("n2", False)]
    assert [member.neighbors for member in node.members(tags={"role": "db"})] == [["n1"]]
    assert [member.reason for member in node.members(state=[MemberState.FAILED, "left"])] == ["unreachable"]
    summary = node.info().membership
    assert summary is not None and (summary.alive_count, summary.failed_count) == (2, 1)
    node.force_leave("n3")
    assert [member.name for member in node.members(state="left")] == ["n3"]


def test_member_watch_survives_a_timeout_and_a_restart(cluster: Network) -> None:
    with cluster["n1"].watch_members(timeout=30) as watch:
        snapshot = next(watch)
        assert isinstance(snapshot, MemberSnapshot) and len(snapshot.members) == 3
        with pytest.raises(PeersterError, match="within 30 s"):
            next(watch)
        cluster["n3"].kill()
        change = next(watch)
        assert isinstance(change, MemberChange)
        assert (change.member.name, change.reason) == ("n3", MemberChangeReason.UNREACHABLE)
        cluster["n1"].restart()
        assert isinstance(next(watch), MemberSnapshot)


def test_member_watch_resumes_after_losing_its_connection_to_a_paused_node(cluster: Network) -> None:
    with (
        closing(Proxy(cluster.address)) as proxy,
        Network.open(proxy.address, cluster.name) as remote,
        remote["n1"].watch_members(timeout=0.1) as watch,
    ):
        next(watch)
        cluster.pause("n1")
        proxy.disconnect()
        while True:  # Reads time out in real time until the client has reached the server again.
            with pytest.raises(PeersterError) as failure:
                next(watch)
            if "of virtual time" in failure.value.message:
                break
        cluster.resume("n1")
        assert isinstance(next(watch), MemberSnapshot)


def test_member_watch_names_the_flag_if_membership_is_disabled(alice: Node) -> None:
    with pytest.raises(PeersterError, match="--join"):
        alice.watch_members()


def test_start_passes_the_cluster_options_to_the_node(tmp_path: Path) -> None:
    key = tmp_path / "cluster.key"
    key.touch(mode=0o600)
    key.write_bytes(base64.b64encode(secrets.token_bytes(32)))
    tags = {"role": "db", "zones": "a,b=c"}
    with Node.start("ann", cluster_key=key, membership=True) as ann, ann.watch_members(timeout=10) as watch:
        next(watch)
        with Node.start("bob", cluster_key=key, join=ann, tags=tags) as bob:
            change = next(watch)
            assert isinstance(change, MemberChange)
            assert (change.member.name, change.member.tags) == ("bob", tags)
            assert bob.info().encrypted
    with pytest.raises(PeersterError, match="--membership=false"):
        Node.start(join="127.0.0.1:1", membership=False)


def test_awaiting_a_private_message_fails_with_advice(create_network: StartNetwork) -> None:
    with create_network(None, nodes=2, join="n1") as network:
        network.await_converged()
        with pytest.raises(PeersterError, match="INVALID_REQUEST.*watch the destination"):
            network["n2"].await_message(network["n1"].send("hello", destination="n2"))
