"""Grades one submission in its own process, and writes Gradescope's results.json and junit.xml."""

import argparse
import json
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
from contextlib import suppress
from pathlib import Path
from xml.etree import ElementTree

POINTS = {
    "test_delivery": 10,
    "test_partition": 15,
    "test_causal_order": 15,
    "test_late_question": 15,
    "test_random_order": 15,
    "test_restart": 15,
    "test_random_faults": 15,
}
SEEDS = range(1000, 1005)  # Each test must pass with all of these consecutive seeds.
MAX_FEEDBACK_CHARACTERS = 20_000
LAB = Path(__file__).resolve().parents[1]
TESTS = LAB / "handout/test_chat.py"


def run_tests(submission, time_limit):
    """Returns the records that conftest.py has written, and a description of how the process ended."""
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as directory:
        # The submission stays outside this directory, so pytest ignores any tests and configuration in it.
        for source in TESTS, LAB / "handout/pytest.ini", LAB / "grader/conftest.py":
            shutil.copy(source, directory)
        environment = {name: value for name, value in os.environ.items() if not name.startswith("PEERSTER_TEST_")}
        environment |= {
            "LAB_SUBMISSION": str(submission),
            "PEERSTER_DEFAULT_SEED": str(SEEDS[0]),
            # Captured output could fill the memory. Options in this variable stay out of the replay command.
            "PYTEST_ADDOPTS": "--capture=no -p no:logging",
            "PYTHONHASHSEED": "0",
        }
        command = [sys.executable, "-m", "pytest", "-q", "--basetemp=tmp", f"--peerster-runs={len(SEEDS)}"]
        process = subprocess.Popen(
            command, cwd=directory, env=environment, stdin=subprocess.DEVNULL, start_new_session=True
        )
        try:
            ending = f"the process exited early with status {process.wait(time_limit)}"
        except subprocess.TimeoutExpired:
            ending = f"the submission exceeded the time limit of {time_limit:g} s"
        finally:
            with suppress(ProcessLookupError, PermissionError):
                os.killpg(process.pid, signal.SIGKILL)  # Also kills the processes that the submission has started.
            process.wait()
        path = Path(directory, "records.jsonl")
        if not path.exists():
            sys.exit(f"no test started, which is not the submission's fault: {ending}")
        return [json.loads(line) for line in path.read_text().split("\n")[:-1]], ending  # Omits an incomplete line.


def find_failure(test, records, ending):
    """Returns the feedback for a test, or None if the test has passed with every seed."""
    outcomes = [outcome for name, outcome, _ in records if name == test]
    if "failed" in outcomes:
        return next(text for name, outcome, text in records if (name, outcome) == (test, "failed"))
    if outcomes.count("passed") == len(SEEDS):
        return None
    last = records[-1][0]
    seed = SEEDS[sum(each[:2] == [last, "started"] for each in records) - 1]
    return f"{test} did not finish: {ending} in {last}. Replay:\npytest {TESTS.name}::{last} --peerster-seed {seed}"


def format_feedback(text):
    """Adapts a failure text to the student's machine, where a replay prints its own trace and shrink command."""
    text = re.sub(r"^(trace: |diagram: |-+ peerster, command to shrink -+\n).*\n?", "", text, flags=re.M)
    # Removes the grader's interpreter from the replay command. PYTHONHASHSEED fixes the order of sets of strings.
    text = re.sub(r"^((?:PEERSTER_\w+=\S* )*)(?:.* -m )?pytest ", r"\1PYTHONHASHSEED=0 pytest ", text, flags=re.M)
    if len(text) > MAX_FEEDBACK_CHARACTERS:
        text = f"{text[: MAX_FEEDBACK_CHARACTERS // 2]}\n[...]\n{text[-MAX_FEEDBACK_CHARACTERS // 2 :]}"
    return re.sub("[\0-\x08\x0b-\x1f\ud800-\udfff\ufffe\uffff]", "?", text)  # XML forbids these characters.


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("submission", type=Path, help="directory with the student's files")
    parser.add_argument("results", type=Path, help="directory for the two files (created if missing)")
    parser.add_argument("--time-limit", type=float, default=300, help="seconds for all tests (default: 300)")
    options = parser.parse_args()
    if not options.submission.is_dir():
        parser.error(f"{options.submission} is not a directory: pass the directory with the student's files")
    if mismatches := POINTS.keys() ^ re.findall(r"^def (test\w*)", TESTS.read_text("utf-8"), re.M):
        sys.exit(f"POINTS must list exactly the tests in {TESTS.name}: add or remove {', '.join(sorted(mismatches))}")
    records, ending = run_tests(options.submission.resolve(), options.time_limit)

    tests, suite = [], ElementTree.Element("testsuite", name="lab", tests=str(len(POINTS)))
    for name, points in POINTS.items():
        failure = find_failure(name, records, ending)
        tests.append({"name": name, "score": points, "max_score": points})
        case = ElementTree.SubElement(suite, "testcase", classname=TESTS.stem, name=name)
        if failure is not None:
            tests[-1] |= {"score": 0, "output": format_feedback(failure)}
            ElementTree.SubElement(case, "failure", message=f"0 of {points} points").text = tests[-1]["output"]
    suite.set("failures", str(len(suite.findall("*/failure"))))
    score = sum(test["score"] for test in tests)
    options.results.mkdir(parents=True, exist_ok=True)
    (options.results / "results.json").write_text(json.dumps({"score": score, "tests": tests}, indent=2))
    ElementTree.ElementTree(suite).write(options.results / "junit.xml", encoding="utf-8", xml_declaration=True)
    print(f"{options.submission}: {score} of {sum(POINTS.values())} points")


if __name__ == "__main__":
    main()
