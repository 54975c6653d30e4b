"""The calls that a new user is likely to try first. Everything here uses only the top-level ``peerster`` names."""

import asyncio
import pickle
import signal
from datetime import datetime, timedelta, timezone
from pathlib import Path

import grpc
import pytest

import peerster
from peerster import Engine, MessageKind, NetworkEventKind, Node, NodeChange, NodeState, PeersterError, aio
from peerster.testing import StartNetwork, StartNode


def texts(node: Node) -> list[str]:
    return [message.text for message in node.messages()]


def test_five_emulated_nodes_handle_peers_messages_restarts_and_partitions(peerster_network: StartNetwork) -> None:
    network = peerster_network("ring", nodes=5, engine="emulated")
    n1, n2, n3, n4, n5 = network
    assert (len(network), n1.name, network["n1"], network.nodes[0]) == (5, "n1", n1, n1)

    assert n1.add_peer(n3).address == n3.gossip_address
    assert n3.gossip_address in [peer.address for peer in n1.peers()]
    n1.remove_peer(n3)
    assert n3.gossip_address not in [peer.address for peer in n1.peers()]

    with n3.watch() as watch:
        sent = n1.send("hello")
        message = next(watch)
    assert (message.origin, message.text, message.kind) == ("n1", "hello", MessageKind.RUMOR)
    n5.await_message(sent)
    assert n5.version_vector() == {"n1": 1}

    n4.kill()
    assert network.node_statuses()[3].state is NodeState.DOWN
    assert n4 in network
    sent = n1.send("while n4 is down")
    n4.restart()
    n4.await_message(sent)
    assert texts(n4) == ["hello", "while n4 is down"]

    network.await_converged()
    network.partition([n1, n2], ["n3"])
    for node in (n1, n3, n5):
        node.send(f"from {node.name}")
    network.advance(10)
    assert [texts(node)[2:] for node in network] == [["from n1"], ["from n1"], ["from n3"], ["from n5"], ["from n5"]]
    network.heal()
    assert network.await_converged() == {"n1": 3, "n3": 1, "n5": 1}


@pytest.mark.parametrize("engine_name", [Engine.EMULATED, Engine.LOCAL, Engine.PROCESSES])
def test_restart_loses_memory_on_every_engine(peerster_network: StartNetwork, engine_name: Engine) -> None:
    network = peerster_network("line", nodes=2, engine=engine_name)
    n1, n2 = network
    n2.await_message(n1.send("hello"))
    network.partition(n1, n2)
    n2.kill()
    assert [status.state for status in network.node_statuses()] == [NodeState.UP, NodeState.DOWN]
    n2.restart()
    assert n2.gossip_address == n2.info().gossip_address
    assert n2.messages() == []
    network.heal()
    network.await_converged()
    assert texts(n2) == ["hello"]


def test_node_restart_also_restarts_a_running_node(create_network: StartNetwork) -> None:
    [node] = create_network(nodes=1)
    node.send("hello")
    node.restart(keep_memory=True)
    assert texts(node) == ["hello"]
    node.restart()
    assert texts(node) == []


def test_started_node_restarts_on_the_same_addresses_and_keeps_its_storage(
    peerster_node: StartNode, tmp_path: Path
) -> None:
    node = peerster_node(data=tmp_path / "data")
    identity = (node.name, node.gossip_address, node.address)
    node.send("hello")
    node.kill()
    assert f"returncode={-signal.SIGKILL}" in repr(node.process)
    with pytest.raises(PeersterError, match="INVALID_STATE: .*already down"):
        node.kill()
    for _ in range(2):  # The second restart finds the node running.
        node.restart()
        info = node.info()
        assert (info.name, info.gossip_address, info.ui_address) == identity
        assert texts(node) == ["hello"]
    with pytest.raises(PeersterError, match="loses its in-memory state"):
        node.restart(keep_memory=True)


def test_connected_node_fetches_its_identity_and_rejects_lifecycle_calls(alice: Node) -> None:
    with Node(alice.address) as node:
        assert (node.name, node.gossip_address) == ("alice", alice.gossip_address)
        for call in (node.kill, node.restart):
            with pytest.raises(PeersterError, match="UNSUPPORTED: cannot .*part of a network"):
                call()


def test_results_are_python_objects_with_enums(create_network: StartNetwork) -> None:
    network = create_network(nodes=2, engine=Engine.EMULATED, delay=0.25)
    with network.events(NetworkEventKind.NODE, "packet") as events:
        network["n1"].send("hello")
        network.await_converged()
        network.kill("n2")
        packet = next(events).packet
        assert packet is not None and packet.delay == 0.25
        change = next(event for event in events if event.kind is NetworkEventKind.NODE)
    assert (change.node, change.change, change.packet) == ("n2", NodeChange.CRASHED, None)
    network.partition("n1")
    info = network.info()
    assert info.engine is Engine.EMULATED
    assert info.faults[0].kind is peerster.FaultKind.LINK_FAILURE
    assert info.create_time is not None and abs(datetime.now(timezone.utc) - info.create_time) < timedelta(minutes=10)
    assert network.report().result.outcome is peerster.Outcome.PASS
    assert len(network["n1"].messages(kind="rumor")) == 1
    with pytest.raises(ValueError, match="invalid kind 'gossip': must be one of rumor, simple, private"):
        network["n1"].messages(kind="gossip")


def test_reprs_identify_their_objects(create_network: StartNetwork) -> None:
    network = create_network(nodes=2, seed=7)
    node = network["n1"]
    node.send("hello")
    assert repr(network) == f"<Network name={network.name!r} nodes=2 seed=7 address={network.address!r}>"
    assert repr(node).startswith(f"<Node name='n1' network={network.name!r} gossip_address='virtual:0'")
    assert repr(node.messages()) == "[Message(kind=MessageKind.RUMOR, origin='n1', id=1, text='hello')]"
    with node.watch() as watch:
        assert repr(watch) == "<Watch node='n1' subscribed>"
    error = pickle.loads(pickle.dumps(PeersterError(grpc.StatusCode.NOT_FOUND, "no route", "NO_ROUTE", {"a": "b"})))
    assert repr(error) == "PeersterError(code=NOT_FOUND, reason='NO_ROUTE', message='no route', metadata={'a': 'b'})"


def test_asyncio_client_has_the_same_properties_and_lifecycle_methods() -> None:
    async def scenario() -> None:
        async with await aio.Network.start("ring", nodes=3) as network:
            n1, n2, n3 = network
            assert n2.gossip_address == (await n2.info()).gossip_address
            await n2.kill()
            assert (await network.node_statuses())[1].state is NodeState.DOWN
            await n2.restart()
            n4 = await network.add_node(neighbors=n1)
            await network.remove(n3)
            assert network.nodes == [n1, n2, n4]
            async with await aio.Network.open(network.address) as connected:
                assert (connected.name, connected.seed) == (network.name, network.seed)
                assert len(connected) == 3

    asyncio.run(scenario())
