"""Tests that the fixtures share a server while they keep tests isolated."""

import os
import re
import signal
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from peerster import Network, PeersterError
from peerster._program import Process
from peerster.testing import StartNetwork


def server_of(network: Network) -> Process:
    assert network.process is not None
    return network.process


def test_closing_a_network_deletes_it_and_keeps_the_server(peerster_network: StartNetwork) -> None:
    with peerster_network() as first:
        pass
    with pytest.raises(PeersterError, match="UNKNOWN_NETWORK"):
        Network.open(first.address, first.name)
    with pytest.raises(PeersterError, match="unknown topology"):
        peerster_network("misspelled")
    assert server_of(peerster_network()) is server_of(first)
    for leftover_call in first.heal, first["n1"].info, first["n1"].kill:
        with pytest.raises(PeersterError, match="CLIENT_CLOSED"):
            leftover_call()


@pytest.mark.slow
@pytest.mark.parametrize("is_idle", [True, False])
@pytest.mark.parametrize("number", [signal.SIGKILL, signal.SIGSTOP])
def test_crashed_or_stopped_server_is_replaced(
    peerster_network: StartNetwork, monkeypatch: pytest.MonkeyPatch, number: int, is_idle: bool
) -> None:
    monkeypatch.setattr("pytest_peerster._servers._RESPONSE_TIMEOUT_SECONDS", 0.5)
    monkeypatch.setattr("pytest_peerster._digests._TIMEOUT_SECONDS", 0.5)
    monkeypatch.setattr("pytest_peerster._failures._TIMEOUT_SECONDS", 0.5)
    with peerster_network() as first:
        first["*"].expect_exit()
        if is_idle:
            first.close()
        os.kill(server_of(first).pid, number)
    peerster_network()["n1"].send("hello")
    assert not server_of(first).is_running


@pytest.mark.slow
def test_endless_call_does_not_affect_the_next_network(peerster_network: StartNetwork) -> None:
    with ThreadPoolExecutor() as threads, peerster_network(join="n1") as hung, hung.events("packet") as events:
        endless = threads.submit(hung.advance, 1_000_000)
        next(events)
    assert isinstance(endless.exception(), PeersterError)
    network = peerster_network()
    network["n3"].await_message(network["n1"].send("hello"))


@pytest.mark.slow
def test_changed_environment_applies_only_while_it_is_set(peerster_network: StartNetwork) -> None:
    before = peerster_network()
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("NODE_OPTIONS", "--no-warnings")
        during = peerster_network()
    assert server_of(during) not in (server_of(before), server_of(peerster_network()))
    before["n1"].send("a retired server keeps its networks")
    before.close()
    assert not server_of(before).is_running


@pytest.mark.slow
def test_interrupted_creation_leaves_no_network(peerster_network: StartNetwork) -> None:
    def interrupt(*_: object) -> None:
        raise KeyboardInterrupt

    with peerster_network() as first:
        with pytest.MonkeyPatch.context() as patch, pytest.raises(KeyboardInterrupt):
            patch.setattr(Network, "_bind", interrupt)
            peerster_network()
        assert Network.open(first.address).name == first.name  # Fails if the server has a second network.
    assert not server_of(first).is_running


@pytest.mark.slow
def test_seed_gives_the_same_run_on_a_used_and_a_new_server(peerster_network: StartNetwork, tmp_path: Path) -> None:
    def trace(network: Network) -> list[object]:
        for node in network:
            node.send("hello")
        network.await_converged()
        return [network.advance(0), *(message.origin for node in network for message in node.messages())]

    other = trace(peerster_network(seed=1, loss=0.3))
    shared, dedicated = peerster_network(seed=2, loss=0.3), peerster_network(seed=2, loss=0.3, directory=tmp_path)
    assert server_of(shared) is not server_of(dedicated)
    assert trace(shared) == trace(dedicated) != other


@pytest.mark.slow
def test_suite_leaves_no_download_directory_or_process(
    pytester: pytest.Pytester, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    monkeypatch.setenv("TMPDIR", str(tmp_path))
    pytester.makepyfile("""
        import os
        from pathlib import Path

        def test_download(peerster_network):
            network = peerster_network("line", nodes=2, engine="local")
            temporary = Path(os.environ["TMPDIR"])
            assert not list(temporary.rglob("copy.txt"))
            network["n1"].await_message(network["n2"].send("hello"))
            network["n1"].download(network["n2"].share(b"a", "a.txt").metahash, "copy.txt", sources="n2").result()
            assert list(temporary.rglob("copy.txt"))
            Path("pid").write_text(str(network.process.pid))
    """)
    pytester.runpytest_inprocess("--peerster-runs=2").assert_outcomes(passed=2)
    assert not list(tmp_path.rglob("_Downloads"))
    with pytest.raises(ProcessLookupError):
        os.kill(int(Path("pid").read_text()), 0)


@pytest.mark.slow
@pytest.mark.skipif(sys.platform != "linux", reason="Linux is required.")
def test_report_omits_the_server_output_of_earlier_tests(pytester: pytest.Pytester) -> None:
    pytester.makepyfile("""
        def test_that_fails(peerster_network, peerster_seed):
            with open(f"/proc/{peerster_network().process.pid}/fd/1", "w") as server_output:
                print("server line", peerster_seed, file=server_output)
            assert False
    """)
    result = pytester.runpytest_inprocess("--peerster-runs=2")
    assert len([line for line in result.outlines if line.startswith("server line")]) == 2


@pytest.mark.slow
def test_network_of_a_module_fixture_lives_as_long_as_the_fixture(pytester: pytest.Pytester) -> None:
    pytester.makepyfile(
        test_a="""
            import pytest

            @pytest.fixture(scope="module")
            def ring(peerster_network):
                network = peerster_network()
                yield network
                network["n1"].send("during teardown")

            def test_send(ring):
                ring["n1"].send("from the first test")

            def test_that_fails(ring):
                assert False
        """,
        test_b="""
            import peerster

            def test_only_one_network_exists(peerster_network):
                assert peerster.Network.open(peerster_network().address).name == "test-2"
        """,
    )
    result = pytester.runpytest_inprocess()
    result.assert_outcomes(passed=2, failed=1)
    result.stdout.fnmatch_lines(["* sends from the first test*"])


@pytest.mark.slow
def test_hypothesis_frees_each_network_and_reports_the_minimal_example(pytester: pytest.Pytester) -> None:
    pytester.makepyfile("""
        import peerster
        from hypothesis import given, settings, strategies

        @settings(deadline=None)
        @given(strategies.integers(0, 20))
        def test_that_fails(peerster_network, number):
            network = peerster_network(nodes=1)
            peerster.Network.open(network.address).close()  # Fails if the server has a second network.
            network["n1"].send(str(number))
            assert number < 7
    """)
    result = pytester.runpytest_subprocess()
    result.assert_outcomes(failed=1)
    assert [line.split()[4] for line in result.outlines if " s  n1 sends " in line] == ["7"]
    result.stdout.fnmatch_lines(["Hypothesis does not remember the network's seed.* --peerster-seed *"])
    result.stdout.no_fnmatch_line("*command to reproduce*")


@pytest.mark.slow
def test_repeating_a_hypothesis_test_does_not_warn_about_the_seeds_that_it_draws(pytester: pytest.Pytester) -> None:
    pytester.makepyfile("""
        from hypothesis import given, settings, strategies

        @settings(deadline=None)
        @given(seed=strategies.just(0))
        def test_that_passes(peerster_network, seed):
            peerster_network(nodes=1, seed=seed)
    """)
    result = pytester.runpytest_subprocess("--peerster-runs=2")
    result.assert_outcomes(passed=2)
    result.stdout.no_fnmatch_line("*repeated runs used seed*")


@pytest.mark.slow
def test_a_violated_invariant_shows_no_frames_of_the_client(pytester: pytest.Pytester) -> None:
    pytester.makepyfile("""
        import peerster

        def check():
            assert 1 + 1 == 3

        def test_that_fails(peerster_network):
            with peerster.EventLoop(peerster_network(nodes=1)) as loop:
                loop.run_until(check)
    """)
    result = pytester.runpytest_inprocess()
    result.stdout.fnmatch_lines([">*loop.run_until(check)", ">*assert 1 + 1 == 3"])
    result.stdout.no_fnmatch_line("*event_loop.py*")


@pytest.mark.slow
def test_hypothesis_shrinks_and_remembers_a_failure_of_the_example_in_the_guide(
    pytester: pytest.Pytester, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.delenv("CI", raising=False)  # In CI, Hypothesis keeps no database.
    guide = (Path(__file__).parents[3] / "docs/guides/test-suites.md").read_text(encoding="utf-8")
    [example] = [block for block in re.findall(r"^```python\n(.*?)^```", guide, re.M | re.S) if "@given" in block]
    # The `with` statement closes the network before the plugin can report it.
    failure = """
    with network, open("examples", "a") as examples:
        print(seed, file=examples)
        assert seed < 3 or len(texts) < 2
    """
    pytester.makepyfile(example + failure)
    for is_replay in False, True:
        result = pytester.runpytest_subprocess()
        result.assert_outcomes(failed=1)
        timelines = [line for line in result.outlines if " peerster network " in line]
        assert len(timelines) == 1 and "(seed 3)" in timelines[0]
        assert sum(" s  n1 sends " in line for line in result.outlines) > 0
        result.stdout.no_re_match_line(".*(HealthCheck|command to reproduce|CLIENT_CLOSED|does not remember)")
        seeds = (pytester.path / "examples").read_text().split()
        assert (seeds[0] == "3") is is_replay
        (pytester.path / "examples").unlink()
