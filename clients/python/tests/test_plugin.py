"""What the fixtures promise."""

from __future__ import annotations

import pytest


def test_a_failing_test_reports_the_last_lines_of_its_nodes_which_end_with_it(pytester: pytest.Pytester) -> None:
    pytester.makepyfile("""
        import os

        PIDS = []

        def test_that_fails(peerster_node):
            node = peerster_node("alice")
            PIDS.append(node.process.pid)
            node.send("hello")
            assert False

        def test_that_finds_none():
            assert not os.path.exists(f"/proc/{PIDS[0]}")
    """)
    result = pytester.runpytest_inprocess("--peerster-seed", "7")
    result.stdout.fnmatch_lines(["*peerster: engine emulated, seed 7", "*peerster node alice, last lines*", "CLIENT MESSAGE hello"])
    result.stdout.no_fnmatch_line("PEERS*")  # what nodes print of every packet
    result.assert_outcomes(failed=1, passed=1)


def test_a_failing_test_reports_of_its_network_lines_what_is_missing_and_how_to_play_it_again(pytester: pytest.Pytester) -> None:
    pytester.makepyfile("""
        def test_that_fails(peerster_network):
            network = peerster_network("line", nodes=3)
            network.partition("n3")
            network["n1"].send("hello")
            network["n2"].await_rumors({"n1": 1})
            assert network.run_until_held({"n1": 1}, "n3", timeout=0.1)
    """)
    result = pytester.runpytest_inprocess("--peerster-seed", "7", "--peerster-engine", "local")
    result.stdout.fnmatch_lines([
        "*peerster network net1 of seed 7, last lines of n1*",
        "CLIENT MESSAGE hello",
        "*last lines of n2*",
        "RUMOR origin n1 from n1 ID 1 contents hello",
        "*what is missing*",
        "n3 is missing rumor 1 from n1: the link from n2 to n3 is down (fault linkFailure-1)",
        "pytest '*::test_that_fails' --peerster-engine local --peerster-seed 7",
    ])
    result.stdout.no_fnmatch_line("STATUS from *")  # what nodes print while nothing happens
    result.stdout.no_fnmatch_line("*last lines of n3*")
    result.assert_outcomes(failed=1)


def test_a_call_that_fails_is_shown_where_the_test_makes_it(pytester: pytest.Pytester) -> None:
    pytester.makepyfile("""
        def test_that_fails(peerster_network):
            peerster_network("line", nodes=2)["n7"].send("hello")
    """)
    result = pytester.runpytest_inprocess()
    result.stdout.fnmatch_lines(['>*"n7"*', 'E *UNKNOWN_NODE: unknown node "n7"; available nodes: n1, n2', "*.py:2: PeersterError"])
    result.stdout.no_fnmatch_line("*errors.py*")
    pytester.runpytest_inprocess("--full-trace").stdout.fnmatch_lines(["*errors.py*"])


def test_a_test_that_reads_one_message_too_many_fails_and_does_not_hang(pytester: pytest.Pytester, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("pytest_peerster._PATIENCE", 0.2)
    pytester.makepyfile("""
        def test_that_fails(peerster_network):
            next(peerster_network("line", nodes=2, engine="local")["n2"].watch())
    """)
    pytester.runpytest_inprocess().stdout.fnmatch_lines(["E *TIMED_OUT*"])


def test_a_test_whose_network_is_gone_says_so_in_its_report(pytester: pytest.Pytester) -> None:
    pytester.makepyfile("""
        def test_that_fails(peerster_network):
            network = peerster_network("line", nodes=3)
            network.process.kill()
            network["n1"].send("hello")
    """)
    result = pytester.runpytest_inprocess()
    result.stdout.fnmatch_lines(["*nothing more can be told: *"])
    result.assert_outcomes(failed=1)


def test_the_workers_of_a_run_share_its_seed(pytester: pytest.Pytester) -> None:
    pytester.makepyfile("""
        def test_that_tells_the_seed(peerster_seed):
            assert peerster_seed == "nothing"
    """)
    result = pytester.runpytest_subprocess("-n", "1")
    [header] = [line for line in result.outlines if line.startswith("peerster: ")]
    result.stdout.fnmatch_lines([f"*assert {header.split()[-1]} == 'nothing'"])


def test_a_project_that_uses_no_fixture_does_not_load_grpc(pytester: pytest.Pytester) -> None:
    pytester.makepyfile("""
        import sys

        def test_of_something_else():
            assert not {"grpc", "google.protobuf", "peerster"} & set(sys.modules)
    """)
    pytester.runpytest_subprocess().assert_outcomes(passed=1)


FILE = """
    engine: local
    seed: 5
    nodes: 2
    topology: line
"""


def test_a_network_file_keeps_its_engine_and_seed_unless_the_command_line_names_others(pytester: pytest.Pytester) -> None:
    pytester.makefile(".yaml", net=FILE)
    pytester.makepyfile("""
        def test_that_fails(peerster_network):
            network = peerster_network(file="net.yaml").describe().network
            assert False, f"{network.engine} {network.seed}"
    """)
    own = pytester.runpytest_inprocess()
    own.stdout.fnmatch_lines(["*AssertionError: 2 5", "pytest '*::test_that_fails' --peerster-seed 5"])
    others = pytester.runpytest_inprocess("--peerster-engine", "emulated", "--peerster-seed", "7")
    others.stdout.fnmatch_lines(["*AssertionError: 1 7", "pytest '*::test_that_fails' --peerster-engine emulated --peerster-seed 7"])


def test_downloads_leave_the_project_as_it_is(pytester: pytest.Pytester) -> None:
    pytester.makepyfile("""
        import os

        def test_that_downloads(peerster_network, peerster_node):
            network = peerster_network("line", nodes=2, engine="local")
            network["n2"].send("here I am")
            network.await_converged()
            alice, bob = peerster_node("alice"), peerster_node("bob")
            bob.add_peer(alice.info().gossip_address)
            alice.send("here I am")
            bob.await_rumors({"alice": 1})
            before = os.listdir()
            for here, there, name in ((network["n1"], network["n2"], "n2"), (bob, alice, "alice")):
                file = there.share(b"text", "text.txt")
                assert here.download(file.metahash, "copy.txt", sources=[name]).result().name == "copy.txt"
            assert os.listdir() == before
    """)
    pytester.runpytest_inprocess().assert_outcomes(passed=1)


def test_nodes_and_networks_are_started_for_asyncio_too(pytester: pytest.Pytester) -> None:
    pytester.makepyfile("""
        import asyncio, os

        PIDS = []

        def test_that_fails(peerster_aio_node, peerster_aio_network):
            asyncio.run(drive(peerster_aio_node, peerster_aio_network))

        async def drive(start_node, start_network):
            node, network = await asyncio.gather(start_node("alice"), start_network("line", nodes=2))
            PIDS.extend([node.process.pid, network.process.pid])
            await node.send("from a node")
            await network["n1"].send("from a network")
            assert await network.await_converged() == {}

        def test_that_finds_none():
            assert len(PIDS) == 2 and not any(os.path.exists(f"/proc/{pid}") for pid in PIDS)
    """)
    result = pytester.runpytest_inprocess()
    for line in ["CLIENT MESSAGE from a node", "*last lines of n1*", "CLIENT MESSAGE from a network"]:
        result.stdout.fnmatch_lines([line])  # whichever of the two was up first comes last
    result.assert_outcomes(failed=1, passed=1)
