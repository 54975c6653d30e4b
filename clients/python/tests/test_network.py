"""Tests for ``Network``. test_transcript.py covers behavior on multiple engines."""

from pathlib import Path
from typing import Any

import grpc
import pytest

from peerster import EventLoop, Network, NodeState, PeersterError, faults
from peerster.testing import StartNetwork


def test_convergence_timeout_names_the_nodes_that_are_missing_rumors(create_network: StartNetwork) -> None:
    network = create_network("line", nodes=3)
    network.partition("n1")
    network["n1"].send("hello")
    with pytest.raises(PeersterError, match="n2") as refused:
        network.await_converged(timeout=1)
    assert refused.value.reason == "TIMED_OUT"


@pytest.mark.parametrize("name", ["ann@home", "ann@0123456789abcdef"])
def test_returned_version_vector_identifies_each_run_in_a_wait(create_network: StartNetwork, name: str) -> None:
    network = create_network("line", nodes=1)
    ann, n1 = network.add_node(name, neighbors=["n1"]), network["n1"]
    before = f"{name}@{ann.send('old').epoch}"
    n1.await_rumors(network.await_converged())
    network.partition("n1")
    ann.restart()
    after = f"{name}@{ann.send('new').epoch}"
    assert n1.await_rumors(n1.version_vector()) == {before: 1}
    with pytest.raises(PeersterError, match="timed out"):
        ann.await_rumors(n1.version_vector())
    network.heal()
    assert n1.await_rumors(network.await_converged()) == {before: 1, after: 1}


def test_partition_rejects_values_that_are_not_nodes() -> None:
    groups: list[Any] = [None, [1], [["n1"], ["n2"]]]
    for group in groups:
        with pytest.raises(TypeError, match="must be a node or a name"):
            faults.partition(group)


def test_restart_with_keep_memory_preserves_rumors(create_network: StartNetwork) -> None:
    network = create_network("ring", nodes=4)
    network["n3"].send("before")
    network.kill("n3")
    network["n1"].send("meanwhile")
    network.await_converged()
    network.restart("n3", keep_memory=True)
    assert network["n3"].version_vector()["n3"] == 1
    network["n3"].await_rumors({"n1": 1})


def test_default_strategy_depends_on_the_mode(create_network: StartNetwork) -> None:
    assert create_network("ring").info().strategy == "tree"
    network = create_network("ring", course=True, settings={"coin": 0.3})
    assert (network.info().course, network.info().strategy) == (True, "mongering")
    assert network.add_node("plain", strategy="simple").info().strategy == "simple"


def test_nodes_join_the_cluster_of_their_network(create_network: StartNetwork) -> None:
    network = create_network("ring", cluster="red")
    assert network.info().cluster == "red"
    info = network.add_node("late").info()
    assert (info.cluster, info.stalls) == ("red", [])


def test_self_organizing_cluster_detects_a_crash(create_network: StartNetwork) -> None:
    network = create_network(None, nodes=6, join="n1", encrypted=True, tags={"role": "worker"})
    info = network.info()
    assert (info.join, info.membership, info.encrypted) == (["n1"], True, True)
    network.await_converged()
    network.kill("n1")
    network.await_converged()
    membership = network.report().membership
    assert membership is not None
    assert (membership.detection_count, membership.false_failure_count) == (5, 0)


def test_messages_carry_topics_and_bytes_in_a_cluster(create_network: StartNetwork) -> None:
    network = create_network("line", nodes=2, cluster="red")
    with network.watch(topic="raw") as watch:
        network["n1"].send_batch([b"\x00", b"\x01"], topic="other")
        network["n1"].send(b"\xff\x00", topic="raw")
        assert [next(watch).data for _ in range(2)] == [b"\xff\x00"] * 2
    network["n2"].send("text", topic="raw")
    assert [(each.text, each.data) for each in network["n2"].messages(topic="raw")] == [
        ("", b"\xff\x00"),
        ("text", None),
    ]


def test_paused_node_rejects_calls_and_catches_up_after_resume(create_network: StartNetwork) -> None:
    network = create_network("line", nodes=2)
    assert network.pause("n2") == ["n2"]
    network["n1"].send("hello")
    network.advance(1)
    with pytest.raises(PeersterError, match="paused"):
        network["n2"].send("no")
    assert network.resume("n2") == ["n2"]
    network["n2"].await_rumors({"n1": 1})


def test_nodes_and_links_can_be_added_and_removed(create_network: StartNetwork) -> None:
    network = create_network("line", nodes=2)
    added = network.add_node("late", neighbors=["n2"])
    network["n1"].send("hello")
    added.await_rumors({"n1": 1})
    network.unlink("n2", "late")
    network.link("n1", "late")
    assert network.remove("n2") == ["n2"]
    assert [each.name for each in network.node_statuses()] == ["n1", "late"]


def test_every_kind_of_fault_can_be_added_and_healed(create_network: StartNetwork) -> None:
    network = create_network("ring", nodes=4)
    kinds = [
        faults.loss(0.1),
        faults.burst_loss(0.01, 0.2),
        faults.delay(0.01, 0.02, at="n1"),
        faults.duplication(0.1),
        faults.corruption(0.01),
        faults.bandwidth(1_000_000),
        faults.mtu(1280),
        faults.slow("n2", 0.005),
    ]
    ids = network.add_faults(*kinds)
    assert [each.id for each in network.info().faults] == ids
    assert sorted(network.heal()) == sorted(ids)


def test_a_delay_can_have_jitter_instead_of_a_maximum(create_network: StartNetwork) -> None:
    normal = faults.delay(0.05, jitter=0.009).delay.normal
    assert (normal.mean.ToMilliseconds(), normal.jitter.ToMilliseconds()) == (50, 9)
    assert create_network(nodes=2).add_faults(faults.delay(0, jitter=0.1))
    with pytest.raises(ValueError, match="cannot be combined"):
        faults.delay(0, 1, jitter=1)


def test_network_iterates_over_nodes_and_looks_them_up_by_name(create_network: StartNetwork) -> None:
    network = create_network("line", nodes=3)
    assert [node.name for node in network] == ["n1", "n2", "n3"]
    assert "n3" in network
    assert "n4" not in network
    with pytest.raises(TypeError, match="invalid node name 0"):
        network[0]  # type: ignore[index]


class CallRecorder(grpc.UnaryUnaryClientInterceptor):
    """Records the names of the RPCs that are called."""

    def __init__(self) -> None:
        self.called: list[str] = []

    def intercept_unary_unary(self, continuation: Any, client_call_details: Any, request: Any) -> Any:
        self.called.append(client_call_details.method.rsplit("/", 1)[-1])
        return continuation(client_call_details, request)


def test_network_and_its_nodes_use_a_custom_channel(create_network: StartNetwork) -> None:
    served, recorder = create_network("line", nodes=2), CallRecorder()
    network = Network.open(
        served.address, served.name, channel=grpc.intercept_channel(grpc.insecure_channel(served.address), recorder)
    )
    network["n1"].info()
    network.close()
    assert recorder.called == ["GetNetwork", "ListNodes", "GetNode"]


def test_network_file_can_reference_other_files(create_network: StartNetwork, tmp_path: Path) -> None:
    (tmp_path / "edges.txt").write_text("ann bob\n")
    (tmp_path / "pair.yaml").write_text("topology: {file: edges.txt}\n")
    with pytest.raises(PeersterError, match="edges.txt"):
        create_network(None, file=tmp_path / "pair.yaml")
    network = create_network(None, file=tmp_path / "pair.yaml", files=["edges.txt"])
    assert [node.name for node in network] == ["ann", "bob"]
    (tmp_path / "edges.txt").write_bytes(bytes(5_000_000))
    with pytest.raises(ValueError, match="exceeds the limit of 4 MiB"):
        create_network(None, file=tmp_path / "pair.yaml", files=["edges.txt"])


def test_open_creates_a_network_only_if_it_has_creation_options(server: str) -> None:
    with pytest.raises(PeersterError, match="UNKNOWN_NETWORK"):
        Network.open(server, "opened")
    with Network.open(server, "opened", seed=0) as created:
        assert (len(created), len(created.info().links)) == (5, 5)  # A ring.
        created["n1"].send("hello")
    with Network.open(server, "opened") as attached, Network.open(server, "opened", seed=0) as reopened:
        assert attached["n1"].version_vector() == reopened["n1"].version_vector() == {"n1": 1}
    with Network.open(server, "pair", nodes=2, seed=0), Network.open(server, "pair", seed=0) as reopened:
        assert len(reopened) == 2


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"file": "net.yaml", "nodes": 5, "loss": 0}, "file cannot be combined with nodes, loss"),
        ({"files": ["edges.txt"]}, "files requires file"),
        ({"topology": [("a", "b")], "nodes": 3}, "nodes cannot be combined with a list of links"),
    ],
)
def test_options_that_would_be_ignored_are_rejected(options: dict[str, Any], message: str) -> None:
    with pytest.raises(ValueError, match=message):
        Network.start(**options)


def test_calls_that_select_nothing_are_rejected(create_network: StartNetwork) -> None:
    network = create_network(nodes=2)
    for select in network.kill, network.restart, network.pause, network.partition:
        with pytest.raises(ValueError, match="no node is selected"):
            select([])
    with pytest.raises(ValueError, match="no node is selected"):
        network.run_until(nodes=[])
    with pytest.raises(ValueError, match="no fault"):
        network.add_faults()
    with pytest.raises(ValueError, match="version vector is empty"):
        network["n1"].await_rumors({})


def test_run_until_raises_unless_the_event_occurs(create_network: StartNetwork) -> None:
    network = create_network(nodes=2, delay=0.1)
    network["n1"].send("hello")
    network.run_until("packet")
    with pytest.raises(PeersterError, match="TIMED_OUT: no matching event occurred within 2 s"):
        network.run_until("node", timeout=2)


def test_calls_that_start_nodes_leave_their_time_limits_to_the_server(server: str) -> None:
    deadlines = set()

    class Recorder(grpc.UnaryUnaryClientInterceptor):
        def intercept_unary_unary(self, continuation: Any, client_call_details: Any, request: Any) -> Any:
            if client_call_details.method.endswith(("CreateNetwork", "AddNodes", "RestartNodes")):
                deadlines.add(client_call_details.timeout)
            return continuation(client_call_details, request)

    with Network.open(server, nodes=1, channel=grpc.intercept_channel(grpc.insecure_channel(server), Recorder())) as n:
        n.add_node().restart()
        n.restart("n1")
        n.delete()
    assert deadlines == {None}


def test_closed_event_stream_yields_no_buffered_event(create_network: StartNetwork) -> None:
    network = create_network(nodes=5)
    with network.events("node") as events:
        network.kill("*")
        next(events)
    assert list(events) == []


def test_ineffective_partition_warns_at_the_line_of_the_caller(create_network: StartNetwork) -> None:
    network = create_network([("a", "b"), ("c", "d")])
    with pytest.warns(UserWarning) as caught:
        network.partition(["a", "b"])
    assert caught[0].filename == __file__


@pytest.mark.parametrize(
    ("delay", "low", "high"), [(None, 0.001, 0.005), (0, 0, 0), (0.02, 0.02, 0.02), ((0.03, 0.04), 0.03, 0.04)]
)
def test_delay_sets_the_latency_of_links(create_network: StartNetwork, delay: Any, low: float, high: float) -> None:
    network = create_network(nodes=2, delay=delay)
    network.heal()
    start = network.advance(5)
    network["n2"].await_message(network["n1"].send("hello"))
    assert low <= round(network.advance(0) - start, 6) <= high


def test_random_faults_restart_only_the_selected_applications(create_network: StartNetwork) -> None:
    network = create_network(nodes=3, seed=1)
    starts: list[str] = []
    with EventLoop(network) as loop:
        loop.start(lambda app: starts.append(app.name))
        network.inject_random_faults(10, kinds="crash", nodes="n2")
        loop.run_for(10)
    assert set(starts[3:]) == {"n2"}
    assert {status.state for status in network.node_statuses()} == {NodeState.UP}
    with pytest.raises(ValueError, match="kinds is empty"):
        network.inject_random_faults(10, kinds=[])
    with pytest.raises(PeersterError, match="must be one of partition"):
        network.inject_random_faults(10, kinds=["fire"])  # type: ignore[list-item]
