"""Grades correct and faulty submissions with the grader of examples/lab."""

import json
import os
import re
import runpy
import shutil
import subprocess
import sys
import textwrap
from pathlib import Path
from xml.etree import ElementTree

import pytest

from peerster import EventLoop
from peerster.testing import StartNetwork

pytestmark = [pytest.mark.slow, pytest.mark.skipif(sys.platform == "win32", reason="the grader needs process groups")]

LAB = Path(__file__).parents[3] / "examples/lab"
STARTER = (LAB / "handout/chat.py").read_text(encoding="utf-8")
SOLUTION = (LAB / "solution/chat.py").read_text(encoding="utf-8")
TESTS = (LAB / "handout/test_chat.py").read_text(encoding="utf-8")
CHATS = Path(__file__).with_name("lab_chats.py").read_text(encoding="utf-8")
SHARED_HISTORY = """
class Chat:
    history = []

    def __init__(self, app):
        pass

    def post(self, text):
        self.history.append(text)
"""


def posting(statements: str) -> str:
    """Returns a chat whose ``post`` method runs the given statements."""
    imports = "import os, signal, subprocess, sys, time\n"
    return imports + SHARED_HISTORY.replace("self.history.append(text)", statements.replace("\n", "\n        "))


def grade(directory: Path, chat: str, *flags: str) -> tuple[int, dict[str, str]]:
    """Grades a chat in a student's copy of the handout. Returns the score and the feedback of each failed test."""
    student = shutil.copytree(LAB / "handout", directory / "student")
    (student / "chat.py").write_text(chat, encoding="utf-8")
    (student / "conftest.py").write_text("assert 'LAB_SUBMISSION' not in __import__('os').environ", encoding="utf-8")
    command = [sys.executable, str(LAB / "grader/grade.py"), "student", "results", *flags]
    assert len(subprocess.check_output(command, cwd=directory, stderr=subprocess.STDOUT)) < 10_000
    results = json.loads((directory / "results/results.json").read_text(encoding="utf-8"))
    assert results["score"] == sum(test["score"] for test in results["tests"])
    feedback = {test["name"]: test["output"] for test in results["tests"] if test["score"] < test["max_score"]}
    cases = ElementTree.parse(directory / "results/junit.xml").findall("testcase[failure]")
    assert {case.get("name"): case.findtext("failure") for case in cases} == feedback
    assert all(re.search(r"^PYTHONHASHSEED=0 pytest \S+ --peerster-seed ", text, re.M) for text in feedback.values())
    return results["score"], feedback


def chat_named(name: str) -> str:
    """Returns a submission whose chat is a class of lab_chats.py."""
    return f"{CHATS}\nChat = {name}\n"


def run_scenario(create_network: StartNetwork, directory: Path, name: str, test: str, source: str = TESTS) -> None:
    """Runs one test of the handout on a class of lab_chats.py, in this process because grading takes much longer."""
    (directory / "chat.py").write_text(chat_named(name), encoding="utf-8")
    (directory / "test_chat.py").write_text(source, encoding="utf-8")
    lab = runpy.run_path(str(directory / "test_chat.py"))
    with (
        create_network("ring", nodes=len(lab["NODES"]), storage=True, seed=1000) as network,
        EventLoop(network) as loop,
    ):
        lab[test](lab["Room"](network, loop))


def test_the_solution_gets_full_points(tmp_path: Path) -> None:
    assert grade(tmp_path, SOLUTION) == (100, {})


def test_a_chat_without_causal_order_loses_points_and_the_student_can_replay_the_failure(tmp_path: Path) -> None:
    score, feedback = grade(tmp_path, SOLUTION.replace(" if each[1] <= self.clock", ""))
    assert 0 < score < 100
    assert re.match("causal order: n3 shows .* before ", feedback["test_causal_order"])

    failure = feedback["test_random_faults"]
    path = f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"
    command, environment = failure.splitlines()[-1], {**os.environ, "PATH": path}
    replay = subprocess.run(command, shell=True, cwd=tmp_path / "student", env=environment, capture_output=True)
    output, timeline = replay.stdout.decode(), re.compile(r"^ +[\d.]+ s  .*", re.M)
    assert timeline.findall(output) == timeline.findall(failure) != []
    assert failure.splitlines()[0] in output
    assert "differs from the original run" not in output


CORRECT_CHATS = ["ListsCauses", "SendsHistory", "PollsFrontier"]
# For each mistake, a test that detects it and the requirement that the feedback names.
WRONG_CHATS = {
    "ListsLastCause": ("test_random_order", "causal order"),
    "ListsTenCauses": ("test_late_question", "causal order"),
    "SleepsAndSorts": ("test_late_question", "causal order"),
    "CountsCauses": ("test_random_order", "causal order"),
    "GivesUpWaiting": ("test_late_question", "causal order"),
    "ScansPendingOnce": ("test_late_question", "delivery"),
    "LimitsPending": ("test_late_question", "delivery"),
    "TrustsTheLog": ("test_causal_order", "causal order"),
    "IgnoresEpochs": ("test_restart", "causal order"),
    "SendsLater": ("test_restart", "(causal order|delivery)"),
    "WaitsForMajority": ("test_partition", "delivery"),
}


@pytest.mark.parametrize("name", CORRECT_CHATS)
def test_a_correct_chat_in_another_style_passes(create_network: StartNetwork, tmp_path: Path, name: str) -> None:
    for test in re.findall(r"^def (test\w*)", TESTS, re.M):
        run_scenario(create_network, tmp_path, name, test)


@pytest.mark.parametrize("name", WRONG_CHATS)
def test_a_chat_with_a_typical_mistake_fails(create_network: StartNetwork, tmp_path: Path, name: str) -> None:
    test, requirement = WRONG_CHATS[name]
    with pytest.raises(pytest.fail.Exception, match=f"^{requirement}: "):
        run_scenario(create_network, tmp_path, name, test)


@pytest.mark.extended
@pytest.mark.parametrize("name", [*CORRECT_CHATS, *WRONG_CHATS])
def test_only_correct_chats_get_full_points(tmp_path: Path, name: str) -> None:
    score, feedback = grade(tmp_path, chat_named(name))
    assert (score == 100) == (name in CORRECT_CHATS), feedback


def test_the_check_in_the_guide_allows_only_best_effort_messages(create_network: StartNetwork, tmp_path: Path) -> None:
    guide = (LAB.parents[1] / "docs/guides/build-a-lab.md").read_text(encoding="utf-8")
    check = textwrap.indent(guide.split("```python\n")[1].split("```")[0], " " * 8)
    start = "def __init__(self, room, app):\n"
    source = TESTS.replace(start, start + check)
    run_scenario(create_network, tmp_path, "RepeatsDatagrams", "test_partition", source)
    for name, failure in [
        ("SendsHistory", "sent a reliable message"),
        ("SendsPrivately", "sent a reliable message"),
        ("SendsDatagramsOnce", "does not show"),
    ]:
        with pytest.raises(pytest.fail.Exception, match=failure):
            run_scenario(create_network, tmp_path, name, "test_partition", source)


@pytest.mark.parametrize(
    "test",
    [
        pytest.param(test, marks=[] if test == "test_delivery" else [pytest.mark.extended])
        for test in re.findall(r"^def (test\w*)", TESTS, re.M)
    ],
)
def test_the_workflow_step_in_the_guide_passes_the_solution_but_not_the_starter(tmp_path: Path, test: str) -> None:
    guide = (LAB.parents[1] / "docs/guides/build-a-lab.md").read_text(encoding="utf-8")
    (command,) = re.findall(r"^.* pytest .*-k test_delivery .*", guide, re.M)
    command = command.replace("test_delivery", test)
    student = shutil.copytree(LAB / "handout", tmp_path / "student")
    environment = {**os.environ, "PATH": f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"}
    for chat, status, summary in (STARTER, 1, "5 failed"), (SOLUTION, 0, "5 passed"):
        (student / "chat.py").write_text(chat, encoding="utf-8")
        step = subprocess.run(command, shell=True, cwd=student, env=environment, capture_output=True, text=True)
        assert step.returncode == status and f" {summary}, " in step.stdout, step.stdout


@pytest.mark.parametrize(
    ("submission", "error"), [("solution", "add or remove test_crash, test_restart"), ("typo", "is not a directory")]
)
def test_a_mistake_of_the_instructor_produces_no_grade(tmp_path: Path, submission: str, error: str) -> None:
    lab = shutil.copytree(LAB, tmp_path / "lab")
    tests = lab / "handout/test_chat.py"
    tests.write_text(tests.read_text(encoding="utf-8").replace("test_restart", "test_crash"), encoding="utf-8")
    command = [sys.executable, "grader/grade.py", submission, "results"]
    process = subprocess.run(command, cwd=lab, capture_output=True, text=True)
    assert process.returncode != 0 and error in process.stderr
    assert not (lab / "results").exists()


FAULTY_CHATS = {
    "starter": (STARTER, "NotImplementedError: implement Chat.post"),
    "shares a class attribute": (SHARED_HISTORY, "no message was sent, and replicas share no class attributes"),
    "prints a lot and raises": (
        posting("print('x' * 10**7)\nraise LookupError('\\0\\ud800' + 'x' * 10**5)"),
        r"chat.py:\d+: in post.*LookupError",
    ),
    "does not import": ("def post(:", r'chat.py", line 1.*SyntaxError'),
    "calls sys.exit": (posting("sys.exit(0)"), "SystemExit"),
    # The chat brings the alarm of pytest-timeout forward, so that this test does not have to wait for it.
    "never returns": (
        posting("signal.setitimer(signal.ITIMER_REAL, 0.05)\nwhile True: time.sleep(1)"),
        r"chat.py:\d+: in post.*Timeout",
    ),
}


@pytest.mark.parametrize("name", FAULTY_CHATS)
def test_a_faulty_chat_gets_no_points_and_the_feedback_names_the_cause(tmp_path: Path, name: str) -> None:
    chat, cause = FAULTY_CHATS[name]
    score, feedback = grade(tmp_path, chat)
    assert score == 0
    for text in feedback.values():
        assert re.search(cause, text, re.S) and "timeline" in text and len(text) < 21_000, text


def test_a_chat_that_blocks_the_timeout_is_killed(tmp_path: Path) -> None:
    chat = posting("signal.alarm(0)\ntime.sleep(3600)")
    score, feedback = grade(tmp_path, chat, "--time-limit=20")
    assert score == 0
    assert "exceeded the time limit of 20 s" in feedback["test_delivery"]


def test_a_chat_that_ends_the_process_keeps_its_earlier_points_and_leaves_no_child(tmp_path: Path) -> None:
    os.mkfifo(pipe := tmp_path / "pipe")
    chat = f"""{SOLUTION}
import os, subprocess
if "test_partition" in os.environ["PYTEST_CURRENT_TEST"]:
    subprocess.Popen(["sleep", "3600"], stdout=open({str(pipe)!r}, "w"))
    os._exit(0)
"""
    with open(os.open(pipe, os.O_RDONLY | os.O_NONBLOCK), "rb") as reader:
        score, feedback = grade(tmp_path, chat)
        os.set_blocking(reader.fileno(), True)
        assert reader.read() == b""  # Blocks while the child is alive.
    assert score == 10
    assert "exited early with status 0 in test_partition" in feedback["test_restart"]
