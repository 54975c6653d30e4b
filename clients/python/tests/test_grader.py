"""Tests for examples/grader.py, on each engine and with external programs."""

import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from peerster import EngineName

pytestmark = pytest.mark.slow

ROOT = Path(__file__).parents[3]
GRADER = ROOT / "examples/grader.py"
GO_NODE = ROOT / "test/fixtures/go-node"

needs_go = pytest.mark.skipif(shutil.which("go") is None, reason="requires go")


def run_grader(*options: str, **env: str) -> tuple[int, list[str]]:
    run = subprocess.run(
        [sys.executable, GRADER, *options], capture_output=True, text=True, timeout=200, env={**os.environ, **env}
    )
    return run.returncode, (run.stdout + run.stderr).splitlines()


def test_builtin_node_passes(engine: EngineName) -> None:
    assert run_grader("--engine", engine) == (0, ["PASS"])


@needs_go
@pytest.mark.extended
def test_go_submission_passes() -> None:
    assert run_grader("--submission", str(GO_NODE)) == (0, ["PASS"])


@needs_go
@pytest.mark.extended
def test_submission_whose_ids_start_at_0_fails_with_the_violated_requirement() -> None:
    status, output = run_grader("--submission", str(GO_NODE), "--timeout", "2", GO_NODE_MUTANT="ids-start-at-0")
    assert (status, output[0]) in {(1, "FAIL"), (3, "INVALID")}, output
    # On an overloaded machine, the submission's client may fail to reach its node, so the node sends nothing.
    assert status == 3 or "client" in output[1] or any(line.startswith("G1: ") for line in output), output


@needs_go
def test_submission_that_does_not_build_fails_with_the_build_output(tmp_path: Path) -> None:
    (tmp_path / "main.go").write_text('package main\n\nfunc main() { return "gossipAddr" }\n')
    status, output = run_grader("--submission", str(tmp_path))
    assert (status, output[0]) == (1, "FAIL")
    assert "go build" in output[1]
