"""Tests for the seeds of repeated tests, and for the command that replays one run."""

import re
from pathlib import Path

import pytest

from pytest_peerster._runs import format_for_powershell

pytestmark = pytest.mark.slow


@pytest.fixture(autouse=True)
def environment(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PEERSTER_DEFAULT_SEED", "100")


def failures(result: pytest.RunResult) -> list[str]:
    return sorted(re.findall(r"^E +AssertionError: (.*)$", result.stdout.str(), re.M))


def replay(pytester: pytest.Pytester, result: pytest.RunResult) -> pytest.RunResult:
    [command] = re.findall(r"command to reproduce -+\n(.*)", result.stdout.str())
    return pytester.run("sh", "-c", f"export PEERSTER_TEST_RUNS=5 PEERSTER_DEFAULT_SEED=1; {command}")


@pytest.mark.parametrize(
    ("flags", "marker"),
    [("--peerster-runs=4", ""), ("--count=2 --peerster-runs=2 -n2", ""), ("", "@pytest.mark.repeat(4)")],
)
def test_printed_command_replays_only_the_failed_run(pytester: pytest.Pytester, flags: str, marker: str) -> None:
    pytester.makepyfile(f"""
        import pytest

        class TestGroup:
            {marker}
            @pytest.mark.parametrize("text", ["it's $HOME"])
            def test_seed(self, peerster_network, peerster_seed, text):
                assert peerster_network().seed == peerster_network().seed == peerster_seed
                assert peerster_seed != 103, "unlucky"
    """)
    result = pytester.runpytest_inprocess(*flags.split())
    result.assert_outcomes(passed=3, failed=1)
    again = replay(pytester, result)
    again.assert_outcomes(failed=1)
    assert failures(again) == ["unlucky"]
    again.stdout.no_fnmatch_line("peerster: *::test_seed*")


UNLUCKY_TEST = """
    import os

    def test_seed(peerster_network, peerster_seed):
        print(f"<{peerster_seed}>")
        assert peerster_seed != 103 or os.environ.get("IS_FIXED"), "unlucky"
"""


@pytest.mark.parametrize(
    ("first", "second"),
    [
        ("--peerster-runs=5", "--lf --peerster-runs=5"),
        ("--peerster-runs=5", "--lf"),
        ("--peerster-runs=5", "--ff --peerster-runs=2"),
        ("--peerster-runs=5 --sw", "--sw --peerster-runs=5"),
        ("--peerster-runs=5 -n1", "--lf -n1"),
        ("--count=5", "--lf"),
        ("--peerster-seed=103", "--lf --peerster-runs=5"),
    ],
)
def test_rerun_repeats_the_failed_seed(
    pytester: pytest.Pytester, monkeypatch: pytest.MonkeyPatch, first: str, second: str
) -> None:
    pytester.makepyfile(UNLUCKY_TEST)
    assert failures(pytester.runpytest_inprocess(*first.split())) == ["unlucky"]
    monkeypatch.setenv("PEERSTER_DEFAULT_SEED", "200")
    again = pytester.runpytest_inprocess("-q", *second.split())
    assert failures(again) == ["unlucky"]
    again.stdout.fnmatch_lines(["peerster: repeated seed 103 from the last failure of *::test_seed*"])


def test_failed_seed_applies_only_to_reruns_until_it_passes(
    pytester: pytest.Pytester, monkeypatch: pytest.MonkeyPatch
) -> None:
    def seeds(*flags: str) -> list[str]:
        return re.findall(r"^\S* ?<(\d+)>$", pytester.runpytest_inprocess("-sq", "--tb=no", *flags).stdout.str(), re.M)

    pytester.makepyfile(UNLUCKY_TEST)
    assert "103" in seeds("--peerster-runs=5")
    monkeypatch.setenv("PEERSTER_DEFAULT_SEED", "200")
    assert seeds() == seeds("-p", "no:cacheprovider") == ["200"]
    assert seeds("--lf", "--peerster-seed=7") == ["7"]
    monkeypatch.setenv("IS_FIXED", "1")
    with monkeypatch.context() as shrinking:
        shrinking.setenv("PEERSTER_SHRINK_LOG", str(pytester.path / "shrink.log"))
        assert seeds("--lf") == ["103"]
    assert seeds("--lf") == ["103"]
    assert seeds("--lf") == ["200"]


def test_rerun_repeats_the_seed_of_a_shared_network(pytester: pytest.Pytester, monkeypatch: pytest.MonkeyPatch) -> None:
    pytester.makepyfile("""
        import pytest

        @pytest.fixture(scope="module")
        def network(peerster_network):
            return peerster_network(nodes=1)

        def test_first(network):
            pass

        @pytest.mark.parametrize("text", ["a"])
        def test_second(network, text):
            assert network.seed not in (101, 102), network.seed
    """)
    pytester.runpytest_inprocess("--peerster-runs=3")
    monkeypatch.setenv("PEERSTER_DEFAULT_SEED", "200")
    assert failures(pytester.runpytest_inprocess("--lf")) == ["101", "102"]


def test_replay_that_differs_prints_a_notice_and_passes(
    pytester: pytest.Pytester, monkeypatch: pytest.MonkeyPatch
) -> None:
    pytester.makepyfile("""
        import os

        def test_message(peerster_network):
            with peerster_network(nodes=2) as closed:
                closed["n1"].send(os.environ["TEXT"])
            peerster_network(nodes=2, engine="local")
            peerster_network(nodes=2)["n1"].send("hello")
            assert os.environ["OUTCOME"] == "pass"
    """)
    monkeypatch.setenv("TEXT", "a")
    monkeypatch.setenv("OUTCOME", "fail")
    output = pytester.runpytest_inprocess().stdout.str()
    [flag] = re.findall(r"--peerster-digest \w+,,\w+", output)
    assert "hello" in Path(re.findall(r"^trace: (.*)", output, re.M)[-1]).read_text(encoding="utf-8")
    assert "<svg" in Path(re.findall(r"^diagram: (.*)", output, re.M)[-1]).read_text(encoding="utf-8")

    monkeypatch.setenv("OUTCOME", "pass")
    fixed = pytester.runpytest_inprocess(*flag.split())
    fixed.stdout.fnmatch_lines(["peerster: *::test_message: this replay passed *code has changed*real time*"])
    monkeypatch.setenv("TEXT", "b")
    changed = pytester.runpytest_inprocess(*flag.split(), "-n1")
    changed.assert_outcomes(passed=1)
    changed.stdout.fnmatch_lines(["peerster: *::test_message: this replay differs *"])


def test_report_says_if_real_time_can_decide_the_replay(pytester: pytest.Pytester) -> None:
    pytester.makepyfile("""
        from concurrent.futures import ThreadPoolExecutor
        import pytest

        @pytest.mark.parametrize("use", ["thread", "env", "foreground", "sockets"])
        def test_use(peerster_network, use):
            network = peerster_network(nodes=1, engine="local" if use == "sockets" else "emulated")
            with network["n1"].watch() as watch, ThreadPoolExecutor() as pool:
                network["n1"].send("hello")
                pool.submit(next, watch).result() if use == "thread" else next(watch)
            if use in ("env", "sockets"):
                network["n1"].env
            assert False
    """)
    output = pytester.runpytest_inprocess().stdout.str()
    assert re.findall(r"test_use\[(\w+)\].*\n# Note: this replay may pass", output) == ["thread", "env"]


def test_runs_renew_module_fixtures_and_skip_unrelated_tests(
    pytester: pytest.Pytester, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("PEERSTER_TEST_RUNS", "2")
    pytester.makepyfile("""
        import pytest

        @pytest.fixture(scope="module")
        def ring(peerster_network):
            return peerster_network()

        def test_seed(ring):
            assert False, ring.seed

        def test_unrelated():
            pass
    """)
    result = pytester.runpytest_inprocess()
    result.assert_outcomes(passed=1, failed=2)
    assert failures(result) == ["100", "101"]


def test_replay_keeps_the_seeds_of_a_shared_and_an_own_network(pytester: pytest.Pytester) -> None:
    pytester.makepyfile("""
        import pytest

        @pytest.fixture(scope="module")
        def ring(peerster_network):
            return peerster_network()

        def test_seed(ring, peerster_network):
            own = peerster_network()
            assert own.seed != 102, [ring.seed, own.seed]
    """)
    result = pytester.runpytest_inprocess("--count=3")
    assert failures(result) == failures(replay(pytester, result)) == ["[100, 102]"]
    assert "warning: repeated runs used seed 100" in result.stdout.str()


def test_warning_covers_only_tests_that_reuse_a_seed(pytester: pytest.Pytester) -> None:
    pytester.makefile(".yaml", seeded="{topology: line, nodes: 2, seed: 5}")
    pytester.makepyfile("""
        def test_derived(peerster_network, peerster_seed):
            peerster_network()
            peerster_network(seed=peerster_seed + 1)

        def test_explicit(peerster_network):
            peerster_network(seed=9)

        def test_file(peerster_network):
            peerster_network(file="seeded.yaml")
    """)
    result = pytester.runpytest_inprocess("--peerster-runs=2", "-n1")
    result.stdout.fnmatch_lines(["*warning: repeated runs used seed 9 in *::test_explicit (2 tests reused a seed)*"])


def test_seeds_follow_their_precedence(pytester: pytest.Pytester, monkeypatch: pytest.MonkeyPatch) -> None:
    pytester.makefile(
        ".yaml", seeded="{topology: line, nodes: 2, seed: 5}", plain="topology: line\nnodes: 2 # , seed: 6"
    )
    pytester.makepyfile("""
        def test_seeds(peerster_network):
            options = [{"seed": 9}, {"file": "seeded.yaml"}, {"file": "plain.yaml"}]
            assert False, [peerster_network(**each).seed for each in options]
    """)
    second = pytester.runpytest_inprocess("--peerster-runs=2", "-k", "run2")
    assert failures(second) == failures(replay(pytester, second)) == ["[9, 5, 101]"]
    monkeypatch.setenv("PEERSTER_TEST_SEED", "0")
    fixed = pytester.runpytest_inprocess("--count=2")
    assert failures(fixed) == ["[9, 0, 0]"] * 2
    assert fixed.stdout.str().count("warning: repeated runs used seed 0") == 1


@pytest.mark.parametrize(
    ("option", "bad", "good"),
    [("engine", "fast", "local"), ("seed", "-1", "0"), ("runs", "0", "1"), ("digest", "x", "0a")],
)
def test_invalid_variable_is_an_error_unless_a_flag_overrides_it(
    pytester: pytest.Pytester, monkeypatch: pytest.MonkeyPatch, option: str, bad: str, good: str
) -> None:
    variable = f"PEERSTER_TEST_{option.upper()}"
    monkeypatch.setenv(variable, bad)
    pytester.runpytest_inprocess().stderr.fnmatch_lines([f'ERROR: invalid {variable} value "{bad}": must be *'])
    assert pytester.runpytest_inprocess(f"--peerster-{option}={good}").ret == pytest.ExitCode.NO_TESTS_COLLECTED


def test_replay_command_for_powershell_sets_and_clears_variables() -> None:
    command = format_for_powershell({"SEED": "7"}, ["pytest", "a.py::test[it's]", "1,2"])
    assert command == "$env:SEED='7'; pytest 'a.py::test[it''s]' '1,2'; $env:SEED=$null"
