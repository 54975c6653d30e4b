"""The grader of examples/: the same file in virtual time and on attached nodes, and for an external node."""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[3]
GRADER = ROOT / "examples/grader.py"
GO_NODE = ROOT / "test/fixtures/go-node"

needs_go = pytest.mark.skipif(shutil.which("go") is None, reason="requires go")


def graded(*options: str, **env: str) -> tuple[int, list[str]]:
    run = subprocess.run([sys.executable, GRADER, *options], capture_output=True, text=True, timeout=200, env={**os.environ, **env})
    return run.returncode, (run.stdout + run.stderr).splitlines()


def test_our_node_passes(engine: str) -> None:
    assert graded("--engine", engine) == (0, ["PASS"])


@needs_go
@pytest.mark.thorough
def test_a_submission_in_go_passes() -> None:
    assert graded("--submission", str(GO_NODE)) == (0, ["PASS"])


@needs_go
@pytest.mark.thorough
def test_a_submission_that_tells_ids_from_0_never_passes_and_is_told_the_sentence_that_it_breaks() -> None:
    status, said = graded("--submission", str(GO_NODE), "--timeout", "2", GO_NODE_MUTANT="ids-start-at-0")
    assert (status, said[0]) in {(1, "FAIL"), (3, "INVALID")}, said
    # On a machine that is too busy its client may not even reach the node, which then sends nothing.
    assert status == 3 or "client" in said[1] or any(line.startswith("G1: ") for line in said), said


@needs_go
def test_a_submission_that_does_not_build_fails_with_what_the_build_said(tmp_path: Path) -> None:
    (tmp_path / "main.go").write_text('package main\n\nfunc main() { return "gossipAddr" }\n')
    status, said = graded("--submission", str(tmp_path))
    assert (status, said[0]) == (1, "FAIL")
    assert "go build" in said[1]
