"""Tests the points marker and --peerster-grades. test_lab.py covers submissions that end the process."""

# cspell:ignore ihook nextitem runtestprotocol

import json
import re
import sys
from typing import Any

import pytest

pytestmark = pytest.mark.slow


def grade(pytester: pytest.Pytester, *flags: str) -> tuple[Any, dict[str, tuple[float, str]]]:
    """Returns the results, and the score and feedback of each test."""
    pytester.runpytest_subprocess("--peerster-grades=out/grades.json", *flags)
    results = json.loads((pytester.path / "out/grades.json").read_text(encoding="utf-8"))
    return results, {test["name"]: (test["score"], test.get("output", "")) for test in results["tests"]}


def test_a_test_earns_its_points_only_if_every_run_passes(
    pytester: pytest.Pytester, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("PEERSTER_DEFAULT_SEED", "1")
    pytester.makepyfile(
        helper="BAD_SEED = 2",
        test_a="""
            import pytest
            from helper import BAD_SEED

            pytestmark = pytest.mark.points(1)

            @pytest.mark.points(2.5)
            @pytest.mark.parametrize("bad_seed", [BAD_SEED, 9])
            def test_seed(peerster_network, bad_seed):
                assert peerster_network(nodes=1).seed != bad_seed

            @pytest.fixture
            def broken():
                yield
                raise OSError("in the teardown")

            def test_teardown(broken): pass

            def test_subtests(subtests):
                for number in range(3):
                    with subtests.test():
                        assert number != 1

            def test_skipped(): pytest.skip()
        """,
        test_b="import pytest\n@pytest.mark.points(4)\ndef test_teardown(): pass",
    )
    results, tests = grade(pytester, "--peerster-runs=3")
    assert {name: score for name, (score, _) in tests.items()} == {
        "test_a.py::test_seed[2]": 0,
        "test_a.py::test_seed[9]": 2.5,
        "test_a.py::test_teardown": 0,
        "test_a.py::test_subtests": 0,
        "test_a.py::test_skipped": 0,
        "test_b.py::test_teardown": 4,
    }
    assert results["score"] == 6.5 and results["output"].startswith("6.5 of 12 points; the submission needs review")
    feedback = tests["test_a.py::test_seed[2]"][1]
    assert "timeline" in feedback and "pytest 'test_a.py::test_seed[2]' --peerster-seed 2 " in feedback
    assert re.fullmatch(r".* needs review: .*\n\n.*test_a.py:\d+: Skipped", tests["test_a.py::test_skipped"][1])


@pytest.mark.skipif(sys.platform == "win32", reason="Windows has no timer for CPU time")
def test_only_cpu_time_is_limited_and_an_endless_loop_fails_only_its_test(pytester: pytest.Pytester) -> None:
    pytester.makepyfile("""
        import time, peerster, pytest

        pytestmark = pytest.mark.points(1, cpu_seconds=0.3)

        def spin(*_):
            while True:
                try:
                    pass
                except Exception:
                    pass

        def test_waits(): time.sleep(0.5)

        @pytest.mark.points(1, cpu_seconds=1)
        def test_handler(peerster_network):
            with peerster.EventLoop(peerster_network(nodes=1)) as loop:
                loop.start(spin)

        def test_caught():
            try:
                spin()
            except BaseException:
                pass

        def test_in_checker():
            history = peerster.History(time.time, spin)
            history.begin("a", "get")()
            history.check()

        def test_undecided(monkeypatch):
            monkeypatch.setattr("peerster.history._STEP_LIMITS", [0])
            history = peerster.History(time.time)
            history.begin("a", "get")()
            history.check()

        @pytest.mark.points(1)
        def test_next(peerster_network): peerster_network(nodes=1)["n1"].send("hello")
    """)
    _, tests = grade(pytester)
    assert [name for name, (score, _) in tests.items() if score] == ["test_waits", "test_next"]
    assert [name for name, (_, text) in tests.items() if "needs review" in text] == [
        "test_in_checker",
        "test_undecided",
    ]
    assert all("s of CPU time" in tests[name][1] for name in ("test_handler", "test_caught"))


def test_a_failure_to_load_the_tests_or_to_start_peerster_needs_review(pytester: pytest.Pytester) -> None:
    pytester.makepyfile("import submission")
    results, _ = grade(pytester)
    assert results["score"] == 0 and "needs review" in results["output"] and "'submission'" in results["output"]
    pytester.makepyfile("import pytest\n@pytest.mark.points(1)\ndef test_a(peerster_network): peerster_network()")
    assert "needs review: Peerster could not start" in grade(pytester, "--peerster-program=missing")[1]["test_a"][1]


@pytest.mark.parametrize("statement", ["pytest.importorskip('part2')", "import part2"])
def test_a_file_that_is_not_loaded_needs_review(pytester: pytest.Pytester, statement: str) -> None:
    pytester.makepyfile(
        test_a="import pytest\n@pytest.mark.points(10)\ndef test_a(): pass", test_b=f"import pytest\n{statement}"
    )
    results, tests = grade(pytester, "--continue-on-collection-errors")
    assert results["output"] == "10 of 10 points; the submission needs review, because the total lacks test_b.py"
    assert re.search(
        r"(: Skipped: could not import|ModuleNotFoundError: No module named) 'part2'", tests["test_b.py"][1]
    )
    assert "test_b.py', 2" not in tests["test_b.py"][1]


def test_grades_agree_with_the_outcomes_of_reruns_and_timeouts(pytester: pytest.Pytester) -> None:
    # Reports as pytest-rerunfailures does. If that plugin were installed, every other test would load it too.
    pytester.makeconftest("""
        from _pytest.runner import runtestprotocol

        def pytest_runtest_protocol(item, nextitem):
            for attempt in range(3):
                reports = runtestprotocol(item, nextitem=nextitem, log=False)
                has_failed = any(report.failed for report in reports)
                for report in reports:
                    report.outcome = "rerun" if report.failed and attempt < 2 else report.outcome
                    item.ihook.pytest_runtest_logreport(report=report)
                if not has_failed:
                    break
            return True
    """)
    pytester.makepyfile("""
        import itertools, time, peerster, pytest

        pytestmark = pytest.mark.points(0)
        attempts = itertools.count()

        def test_flaky(): assert next(attempts) == 2
        def test_wrong(): assert False
        def test_undecided(): raise peerster.UndecidedError

        @pytest.mark.timeout(0.1, func_only=True)
        def test_hangs(): time.sleep(60)

        def test_last(): pass
    """)
    results, tests = grade(pytester, "--junit-xml=junit.xml")
    assert [test["status"] for test in results["tests"]] == ["passed", "failed", "failed", "failed", "passed"]
    assert [name for name, (_, text) in tests.items() if "needs review" in text] == ["test_undecided"]
    assert 'failures="3" skipped="0"' in (pytester.path / "junit.xml").read_text(encoding="utf-8")


@pytest.mark.parametrize("file", ["pytest.ini", "conftest.py"])
def test_a_course_keeps_its_own_points_marker(pytester: pytest.Pytester, file: str) -> None:
    registrations = {
        "pytest.ini": "[pytest]\nmarkers = points(value): weight",
        "conftest.py": "def pytest_configure(config): config.addinivalue_line('markers', 'points: weight')",
    }
    pytester.makepyfile("import pytest\n@pytest.mark.points(value=5)\ndef test_a(): pass")
    pytester.runpytest_inprocess().stdout.fnmatch_lines(["*invalid points marker*"])
    (pytester.path / file).write_text(registrations[file], encoding="utf-8")
    pytester.runpytest_inprocess().assert_outcomes(passed=1)
    assert "invalid points marker" in pytester.runpytest_inprocess("--peerster-grades=grades.json").stderr.str()


@pytest.mark.parametrize(
    ("marker", "flags", "error"),
    [
        ("skip", [], "test_a has no points"),
        ("points('5')", [], "invalid points marker"),
        ("points(-1)", [], "invalid points marker"),
        ("points(1, seconds=3)", [], "invalid points marker"),
        ("points(1)", ["-n1"], "remove -n"),
        ("points(1)", ["--dist=load", "--tx=popen"], "remove -n or --tx"),
    ],
)
def test_a_mistake_of_the_instructor_produces_no_grade(
    pytester: pytest.Pytester, marker: str, flags: list[str], error: str
) -> None:
    pytester.makepyfile(f"import pytest\n@pytest.mark.{marker}\ndef test_a(): pass")
    assert error in pytester.runpytest_inprocess("--peerster-grades=grades.json", *flags).stderr.str()
    assert not (pytester.path / "grades.json").exists()
