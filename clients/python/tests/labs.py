"""Runs the grader of examples/lab, for test_lab.py and test_store_lab.py."""

import json
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

LAB = Path(__file__).parents[3] / "examples/lab"


def shell_environment(**variables: str) -> dict[str, str]:
    """Returns the variables of a shell in which this virtual environment is activated."""
    return {**os.environ, "PATH": f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}", **variables}


def grade(directory: Path, lab: str, source: str, runs: int = 2) -> tuple[int, dict[str, str]]:
    """Grades a file in a student's copy of the handout. Returns the score and the feedback of each failed test."""
    handout = shutil.copytree(LAB / lab / "handout", directory / "handout")
    student = shutil.copytree(handout, directory / "student")
    (student / f"{lab}.py").write_text(source, encoding="utf-8")
    (student / "conftest.py").write_text("assert 'LAB_SUBMISSION' not in __import__('os').environ", encoding="utf-8")
    command = [str(LAB / "run_autograder"), "handout", "student", "results"]
    environment = shell_environment(PEERSTER_TEST_RUNS=str(runs))
    output = subprocess.check_output(command, cwd=directory, env=environment, stderr=subprocess.STDOUT, text=True)
    results = json.loads((directory / "results/results.json").read_text(encoding="utf-8"))
    assert output == f"{results['output']}\n" and output.startswith(f"{results['score']} of 100 points")
    assert results["score"] == sum(test["score"] for test in results["tests"])
    feedback = {test["name"]: test["output"] for test in results["tests"] if test["score"] < test["max_score"]}
    assert all(re.search(r"^PYTHONHASHSEED=0 pytest \S+ --peerster-seed ", text, re.M) for text in feedback.values())
    return results["score"], feedback
