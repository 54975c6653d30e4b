"""Grades correct and faulty submissions with the grader and the chat of examples/lab."""

import csv
import json
import os
import re
import runpy
import shutil
import subprocess
import sys
import textwrap
from pathlib import Path

import pytest

from peerster import EventLoop
from peerster.testing import StartNetwork

from .labs import LAB, grade, shell_environment

pytestmark = [pytest.mark.slow, pytest.mark.skipif(sys.platform == "win32", reason="the grader needs process groups")]

STARTER = (LAB / "chat/handout/chat.py").read_text(encoding="utf-8")
SOLUTION = (LAB / "chat/solution/chat.py").read_text(encoding="utf-8")
TESTS = (LAB / "chat/handout/test_chat.py").read_text(encoding="utf-8")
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


def chat_named(name: str) -> str:
    """Returns a submission whose chat is a class of lab_chats.py."""
    return f"{CHATS}\nChat = {name}\n"


def run_scenario(create_network: StartNetwork, directory: Path, name: str, test: str, source: str = TESTS) -> None:
    """Runs one test of the handout on a class of lab_chats.py, in this process because grading takes much longer."""
    (directory / "chat.py").write_text(chat_named(name), encoding="utf-8")
    (directory / "test_chat.py").write_text(source, encoding="utf-8")
    lab = runpy.run_path(str(directory / "test_chat.py"))
    with (
        create_network("ring", nodes=len(lab["NODES"]), storage=test != "test_lost_disk", seed=1000) as network,
        EventLoop(network) as loop,
    ):
        lab[test](lab["Room"](network, loop))


def test_the_solution_gets_full_points(tmp_path: Path) -> None:
    assert grade(tmp_path, "chat", SOLUTION) == (100, {})


def test_a_chat_without_causal_order_loses_points_and_the_student_can_replay_the_failure(tmp_path: Path) -> None:
    score, feedback = grade(tmp_path, "chat", SOLUTION.replace(" if each[1] <= self.clock", ""))
    assert 0 < score < 100
    assert re.match("causal order: n3 shows .* before ", feedback["test_causal_order"])

    failure = feedback["test_random_faults"]
    command, environment = failure.splitlines()[-1], shell_environment()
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
    "IgnoresEpochs": ("test_lost_disk", "causal order"),
    "SplitsAtCommas": ("test_partition", "delivery"),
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
    score, feedback = grade(tmp_path, "chat", chat_named(name), runs=10)
    assert (score == 100) == (name in CORRECT_CHATS), feedback


def test_the_check_in_the_guide_allows_only_best_effort_messages(create_network: StartNetwork, tmp_path: Path) -> None:
    guide = (LAB.parents[1] / "docs/guides/build-a-lab.md").read_text(encoding="utf-8")
    check = textwrap.indent(guide.split("```python\n")[-1].split("```")[0], " " * 8)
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


@pytest.mark.parametrize(("submission", "error"), [("chat/solution", "no test started"), ("typo", "typo")])
def test_a_mistake_of_the_instructor_produces_no_grade(tmp_path: Path, submission: str, error: str) -> None:
    (tmp_path / "test_chat.py").write_text("def test_without_points(): pass", encoding="utf-8")
    command = [LAB / "run_autograder", tmp_path, LAB / submission, tmp_path]
    process = subprocess.run(command, env=shell_environment(), capture_output=True, text=True)
    assert process.returncode != 0 and error in process.stderr
    assert not (tmp_path / "results.json").exists()


FAULTY_CHATS = {
    "starter": (STARTER, "^NotImplementedError: implement Chat.post"),
    "shares a class attribute": (SHARED_HISTORY, "no message was sent, and replicas share no class attributes"),
    "prints a lot and raises": (
        posting("print('x' * 10**7)\nraise LookupError('\\0\\ud800' + 'x' * 10**5)"),
        r"chat.py:\d+: in post.*LookupError",
    ),
    "does not import": ("def post(:", r'^SyntaxError: .*chat.py", line 1'),
    "calls sys.exit": (posting("sys.exit(0)"), "SystemExit"),
    # The chat brings the limit forward, so that this test does not have to wait for it.
    "never returns": (
        posting("signal.setitimer(signal.ITIMER_PROF, 0.05)\nwhile True: pass"),
        r"chat.py:\d+: in post.*more than 20 s of CPU time",
    ),
}


@pytest.mark.parametrize("name", FAULTY_CHATS)
def test_a_faulty_chat_gets_no_points_and_the_feedback_names_the_cause(tmp_path: Path, name: str) -> None:
    chat, cause = FAULTY_CHATS[name]
    score, feedback = grade(tmp_path, "chat", chat)
    assert score == 0
    for text in feedback.values():
        assert re.search(cause, text, re.S) and "timeline" in text and len(text) < 21_000, text
        assert "importlib" not in text and "_loading.py" not in text


def test_a_chat_that_sleeps_forever_is_killed(tmp_path: Path) -> None:
    # The chat makes the results look old, so that this test does not have to wait for the limit.
    chat = posting(f"os.utime({str(tmp_path / 'results/results.json')!r}, (0, 0))\ntime.sleep(3600)")
    score, feedback = grade(tmp_path, "chat", chat)
    assert score == 0
    assert "needs review: grading stopped during or after test_delivery" in feedback["test_delivery"]


def test_the_total_deadline_leaves_a_result_that_needs_review(tmp_path: Path) -> None:
    (tmp_path / "chat.py").write_text(posting("time.sleep(3600)"), encoding="utf-8")
    command = [LAB / "run_autograder", LAB / "chat/handout", tmp_path, tmp_path]
    output = subprocess.check_output(command, env=shell_environment(LAB_SECONDS="1"), text=True)
    results = json.loads((tmp_path / "results.json").read_text(encoding="utf-8"))
    assert "needs review" in output and (results["score"], results["output"]) == (0, output.strip())


def test_a_deadline_that_is_no_number_is_refused(tmp_path: Path) -> None:
    command = [LAB / "run_autograder", LAB / "chat/handout", tmp_path, tmp_path]
    process = subprocess.run(command, env=shell_environment(LAB_SECONDS="5m"), capture_output=True, text=True)
    assert process.returncode == 2 and process.stderr.startswith('invalid LAB_SECONDS value "5m"')


def test_a_class_gets_one_table(tmp_path: Path) -> None:
    test = "@pytest.mark.points(5)\ndef test_a(): exec(open(os.environ['LAB_SUBMISSION'] + '/a.py').read())"
    for path, text in {
        "handout/test_a.py": f"import os, pytest\n{test}",
        "handout/a.py": "",
        "class/=Zoë, Ann/a.py": "",
        "class/bob/a.py": "assert False",
        "class/cy/a.py": "os._exit(0)",
        "class/eve.zip": "damaged",
        "class/fay/lab/a.py": "",
        "class/fay/report.txt": "",
        "class/fay/test_a.py": "",
        "class/gus.py": "",
        "class/gus_helper.py": "assert False",
        "class/.DS_Store": "",
        "dee/lab/a.py": "",
        "dee/__MACOSX/a": "",
    }.items():
        (tmp_path / path).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / path).write_text(text, encoding="utf-8")
    os.rename(shutil.make_archive(str(tmp_path / "dee"), "zip", tmp_path / "dee"), tmp_path / "class/dee.ZIP")
    shutil.make_archive(str(tmp_path / "class/hal"), "tar", tmp_path / "dee")
    command = [sys.executable, str(LAB / "grade_class.py"), "handout", "class", "results"]
    subprocess.run(command, cwd=tmp_path, env=shell_environment(), check=True)
    with (tmp_path / "results/grades.csv").open(encoding="utf-8-sig", newline="") as file:
        assert [row[:3] for row in csv.reader(file)] == [
            ["submission", "score", "needs review"],
            ["'=Zoë, Ann", "5", "no"],
            ["bob", "0", "no"],
            ["cy", "0", "yes"],
            ["dee.ZIP", "5", "no"],
            ["eve.zip", "", "yes"],
            ["fay", "0", "yes"],
            ["gus.py", "5", "no"],
            ["gus_helper.py", "0", "yes"],
            ["hal.tar", "5", "no"],
        ]


def test_a_chat_that_ends_the_process_keeps_its_earlier_points_and_leaves_no_child(tmp_path: Path) -> None:
    os.mkfifo(pipe := tmp_path / "pipe")
    chat = f"""{SOLUTION}
import os, subprocess
if "test_partition" in os.environ["PYTEST_CURRENT_TEST"]:
    subprocess.Popen(["sleep", "3600"], stdout=open({str(pipe)!r}, "w"))
    os._exit(0)
"""
    with open(os.open(pipe, os.O_RDONLY | os.O_NONBLOCK), "rb") as reader:
        score, feedback = grade(tmp_path, "chat", chat)
        os.set_blocking(reader.fileno(), True)
        assert reader.read() == b""  # Blocks while the child is alive.
    assert score == 10
    assert "needs review: grading stopped during or after test_partition" in feedback["test_restart"]
