"""Tests for the pytest plugin."""

from xml.etree import ElementTree

import pytest

from peerster.testing import StartNode, describe_failure


@pytest.mark.slow
def test_failure_report_includes_the_output_of_the_last_call(peerster_node: StartNode) -> None:
    node = peerster_node()
    for number in range(200):  # The output and the response travel separately, so a single call rarely shows a race.
        node.send(f"message {number}")
        [(_, output)] = describe_failure(node)
        assert output.endswith(f"CLIENT MESSAGE message {number}")


@pytest.mark.slow
def test_failed_test_reports_node_output_and_stops_its_nodes(pytester: pytest.Pytester) -> None:
    pytester.makepyfile("""
        import os
        import pytest

        PIDS = []

        def test_that_fails(peerster_node):
            node = peerster_node("alice")
            PIDS.append(node.process.pid)
            node.send("hello")
            assert False

        def test_processes_are_gone():
            with pytest.raises(ProcessLookupError):
                os.kill(PIDS[0], 0)
    """)
    result = pytester.runpytest_inprocess("--peerster-seed", "7")
    result.stdout.fnmatch_lines(
        ["*peerster: engine emulated, seed 7", "*peerster node alice, recent output*", "CLIENT MESSAGE hello"]
    )
    result.stdout.no_fnmatch_line("PEERS*")  # Routine lines are filtered out.
    result.assert_outcomes(failed=1, passed=1)


def test_failed_test_reports_timeline_missing_rumors_and_rerun_command(pytester: pytest.Pytester) -> None:
    pytester.makepyfile("""
        def test_that_fails(peerster_network):
            network = peerster_network("line", nodes=3)
            network.partition("n3")
            network["n1"].send("hello")
            network["n2"].await_rumors({"n1": 1})
            network["n3"].await_rumors({"n1": 1}, timeout=0.1)
    """)
    result = pytester.runpytest_inprocess("--peerster-seed", "7", "--peerster-engine", "local")
    result.stdout.fnmatch_lines(
        [
            "*peerster network test-1 (seed 7)*",
            "* s  fault linkFailure-1: partition between n3 and *",
            "* s  n1 sends hello  (*missing at n3)",
            "* s  test failed; still active: partition *",
            "not converged:",
            "  n3 is missing rumor 1 from n1: the link from n2 to n3 is down (fault linkFailure-1)",
            "pytest *::test_that_fails --peerster-engine local --peerster-seed 7 *",
        ]
    )
    result.stdout.no_fnmatch_line("STATUS from *")  # Routine lines are filtered out.
    result.stdout.no_fnmatch_line("*output of n*")
    result.assert_outcomes(failed=1)


@pytest.mark.slow
def test_traceback_ends_at_the_call_in_the_test(pytester: pytest.Pytester) -> None:
    pytester.makepyfile("""
        def test_that_fails(peerster_network):
            peerster_network("line", nodes=2)["n7"].send("hello")
    """)
    result = pytester.runpytest_inprocess()
    result.stdout.fnmatch_lines(
        ['>*"n7"*', 'E *UNKNOWN_NODE: unknown node "n7"; available nodes: n1, n2', "*.py:2: PeersterError"]
    )
    result.stdout.no_fnmatch_line("*errors.py*")
    pytester.runpytest_inprocess("--full-trace").stdout.fnmatch_lines(["*errors.py*"])


@pytest.mark.slow
def test_watch_times_out_by_default(pytester: pytest.Pytester, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("pytest_peerster._factory._DEFAULT_TIMEOUT_SECONDS", 0.2)
    pytester.makepyfile("""
        def test_that_fails(peerster_network):
            next(peerster_network("line", nodes=2, engine="local")["n2"].watch())
    """)
    pytester.runpytest_inprocess().stdout.fnmatch_lines(["E *TIMED_OUT*"])


@pytest.mark.slow
def test_report_notes_an_unreachable_network(pytester: pytest.Pytester) -> None:
    pytester.makepyfile("""
        def test_that_fails(peerster_network):
            network = peerster_network("line", nodes=3)
            network.process.kill()
            network["n1"].send("hello")
    """)
    result = pytester.runpytest_inprocess()
    result.stdout.fnmatch_lines(["*no further diagnostics are available: *"])
    result.assert_outcomes(failed=1)


@pytest.mark.slow
def test_xdist_workers_share_the_seed(pytester: pytest.Pytester) -> None:
    pytester.makepyfile("""
        def test_that_prints_the_seed(peerster_seed):
            assert peerster_seed == "nothing"
    """)
    result = pytester.runpytest_subprocess("-n", "1")
    [header] = [line for line in result.outlines if line.startswith("peerster: ")]
    result.stdout.fnmatch_lines([f"*assert {header.split()[-1]} == 'nothing'"])


def test_plugin_does_not_import_grpc_unless_a_fixture_is_used(pytester: pytest.Pytester) -> None:
    pytester.makepyfile("""
        import sys

        def test_unrelated():
            assert not {"grpc", "google.protobuf", "peerster"} & set(sys.modules)
    """)
    pytester.runpytest_subprocess().assert_outcomes(passed=1)


FILE = """
    engine: local
    seed: 5
    nodes: 2
    topology: line
"""


@pytest.mark.slow
def test_options_override_the_engine_and_seed_of_a_network_file(pytester: pytest.Pytester) -> None:
    pytester.makefile(".yaml", net=FILE)
    pytester.makepyfile("""
        def test_that_fails(peerster_network):
            network = peerster_network(file="net.yaml").info()
            assert False, f"{network.engine} {network.seed}"
    """)
    own = pytester.runpytest_inprocess()
    own.stdout.fnmatch_lines(["*AssertionError: local 5", "pytest *::test_that_fails --peerster-seed 5 *"])
    others = pytester.runpytest_inprocess("--peerster-engine", "emulated", "--peerster-seed", "7")
    others.stdout.fnmatch_lines(
        ["*AssertionError: emulated 7", "pytest *::test_that_fails --peerster-engine emulated --peerster-seed 7 *"]
    )


@pytest.mark.slow
def test_downloads_do_not_modify_the_project_directory(pytester: pytest.Pytester) -> None:
    pytester.makepyfile("""
        import os

        def test_that_downloads(peerster_network, peerster_node):
            network = peerster_network("line", nodes=2, engine="local")
            network["n2"].send("here I am")
            network.await_converged()
            alice, bob = peerster_node("alice"), peerster_node("bob")
            bob.add_peer(alice.gossip_address)
            alice.send("here I am")
            bob.await_rumors({"alice": 1})
            before = os.listdir()
            for here, there, name in ((network["n1"], network["n2"], "n2"), (bob, alice, "alice")):
                file = there.share(b"text", "text.txt")
                assert here.download(file.metahash, "copy.txt", sources=[name]).result().name == "copy.txt"
            assert os.listdir() == before
    """)
    pytester.runpytest_inprocess().assert_outcomes(passed=1)


def test_network_fixtures_start_a_self_organizing_cluster(pytester: pytest.Pytester) -> None:
    pytester.makepyfile("""
        import asyncio

        def test_sync(peerster_network):
            network = peerster_network(nodes=3, join="n1")
            network.await_converged()
            assert len(network["n3"].members(state="alive")) == 3

        def test_asyncio(peerster_aio_network):
            asyncio.run(peerster_aio_network(nodes=3, join="n1"))
    """)
    pytester.runpytest_inprocess().assert_outcomes(passed=2)


@pytest.mark.slow
def test_asyncio_fixtures_start_report_and_stop_nodes_and_networks(pytester: pytest.Pytester) -> None:
    pytester.makepyfile("""
        import asyncio
        import peerster, pytest

        STARTED = []

        def test_that_fails(peerster_aio_node, peerster_aio_network):
            asyncio.run(drive(peerster_aio_node, peerster_aio_network))

        async def drive(start_node, start_network):
            node, network = await asyncio.gather(start_node("alice"), start_network("line", nodes=2))
            STARTED.extend([node, network])
            await node.send("from a node")
            await network["n1"].send("from a network")
            assert await network.await_converged() == {}

        def test_node_and_network_are_gone():
            node, network = STARTED
            assert not node.process.is_running
            with pytest.raises(peerster.PeersterError, match="UNKNOWN_NETWORK"):
                peerster.Network.open(network.address, network.name)
    """)
    result = pytester.runpytest_inprocess()
    for line in ["CLIENT MESSAGE from a node", "* n1 sends from a network"]:
        result.stdout.fnmatch_lines([line])  # The order of the sections depends on startup timing.
    result.assert_outcomes(failed=1, passed=1)


def test_environment_sets_the_default_seed(pytester: pytest.Pytester, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PEERSTER_DEFAULT_SEED", "777")
    pytester.runpytest_inprocess().stdout.fnmatch_lines(["peerster: *, seed 777"])
    pytester.runpytest_inprocess("--peerster-seed=7").stdout.fnmatch_lines(["peerster: *, seed 7"])


@pytest.mark.slow
def test_networks_and_nodes_that_a_failure_closes_are_reported(pytester: pytest.Pytester) -> None:
    pytester.makepyfile(
        """
        import asyncio
        import pytest

        def test_with(peerster_network, peerster_node):
            for _ in range(16):  # Later networks have no digest.
                peerster_network(nodes=1).close()
            with peerster_node("alice") as alice, peerster_network(nodes=1) as network:
                alice.send("with"), network["n1"].send("with")
                assert False

        @pytest.fixture
        def network(peerster_network):
            return peerster_network(nodes=1)

        def test_fixture(network):
            with network:
                network["n1"].send("fixture")
                assert False

        def test_async_with(peerster_aio_network, peerster_aio_node):
            async def main():
                async with await peerster_aio_node("alice") as alice, await peerster_aio_network(nodes=1) as network:
                    await alice.send("async-with"), await network["n1"].send("async-with")
                    assert False
            asyncio.run(main())

        def test_finally(peerster_aio_network):
            async def main():
                network = await peerster_aio_network(nodes=1)
                try:
                    await network["n1"].send("finally")
                    assert False
                finally:
                    await network.close()
            asyncio.run(main())
        """
    )
    result = pytester.runpytest_inprocess("-rN")
    timelines = [line.split()[4] for line in result.outlines if " s  n1 sends " in line]
    assert timelines == ["with", "fixture", "async-with", "finally"]
    assert [line.split()[2] for line in result.outlines if line.startswith("CLIENT MESSAGE")] == ["with", "async-with"]
    assert sum(line.startswith(("trace: ", "diagram: ")) for line in result.outlines) == 8
    result.stdout.no_fnmatch_line("*CLIENT_CLOSED*")


@pytest.mark.slow
@pytest.mark.parametrize("statement", ["with", "if"], ids=["closed network", "open network"])
def test_diagram_ends_with_the_error(pytester: pytest.Pytester, statement: str) -> None:
    pytester.makepyfile(
        f"""
        def test_leaders(peerster_network):
            {statement} peerster_network("line", nodes=2):
                assert False, "two leaders"
        """
    )
    [line] = [line for line in pytester.runpytest_inprocess().outlines if line.startswith("diagram: ")]
    diagram = pytester.path / line.removeprefix("diagram: ")
    assert ">AssertionError: two leaders</text>" in diagram.read_text(encoding="utf-8")


@pytest.mark.slow
@pytest.mark.parametrize("flags", ["", "--tb=short -n1", "--tb=line", "--tb=native --show-capture=no"])
def test_junit_xml_and_the_terminal_each_show_the_timeline_and_the_command_once(
    pytester: pytest.Pytester, flags: str
) -> None:
    pytester.makepyfile("""
        import pytest

        @pytest.fixture
        def network(peerster_network, request):
            network = peerster_network("line", nodes=2)
            network["n1"].send(request.node.name)
            return network

        @pytest.fixture
        def broken(network):
            raise OSError

        def test_call(network):
            assert False

        def test_setup(broken):
            pass

        @pytest.mark.xfail(strict=True)
        def test_no_traceback(network):
            pass
    """)
    terminal = pytester.runpytest_inprocess("--junit-xml=report.xml", "-rN", *flags.split()).stdout.str()
    cases = ElementTree.parse(pytester.path / "report.xml").iter("testcase")
    failures = {case.get("name"): case[0].text or "" for case in cases}
    assert list(failures) == ["test_call", "test_setup", "test_no_traceback"]
    for name, failure in failures.items():
        for expected in f"n1 sends {name}", f"::{name} --peerster-seed ":
            assert (failure.count(expected), terminal.count(expected)) == (1, 1)
