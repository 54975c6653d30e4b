"""Records each run for grade.py at once, because a submission can end or block the process at any time."""

import json
import os
from pathlib import Path

import pytest

RECORDS = Path(__file__).with_name("records.jsonl")
failed_tests = set()


def record(item, outcome, text=""):
    with RECORDS.open("a") as file:
        print(json.dumps([item.originalname, outcome, text]), file=file)


def pytest_collection_finish(session):
    session.items.sort(key=lambda item: item.location[1])  # Finishes all seeds of a test before the next test starts.


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item):
    if item.originalname in failed_tests:
        pytest.skip("the test has failed with an earlier seed")
    record(item, "started")
    with open(os.devnull, "w") as null:  # A submission's output could fill the disk.
        os.dup2(null.fileno(), 1)
        os.dup2(null.fileno(), 2)


@pytest.hookimpl(wrapper=True, tryfirst=True)  # The outermost wrapper sees the timeline that Peerster's plugin adds.
def pytest_runtest_makereport(item):
    report = yield
    if not report.passed and item.originalname not in failed_tests:
        failed_tests.add(item.originalname)
        record(item, "failed", report.longreprtext)
    elif report.passed and report.when == "call":
        record(item, "passed")
    return report
