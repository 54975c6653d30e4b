"""Every piece of Python on the pages runs as it is shown: tests under pytest, and the others one after the other, each in a session of its own.

``<!-- not run: … -->`` before a piece says why it does not. Those of docs/guide are the programs of examples/guide, which are judged.
"""

from __future__ import annotations

import os
import re
import shutil
import signal
import sys
from pathlib import Path
from types import CodeType

import pytest

ROOT = Path(__file__).parents[3]
PAGES = [ROOT / "README.md", *sorted(ROOT.glob("docs/*.md")), *sorted(ROOT.glob("clients/*/README.md"))]
PIECE = re.compile(r"(?<! -->\n)^```python\n(.*?)^```", re.M | re.S)


def pieces_of(page: Path) -> list[str]:
    """Each with so many empty lines before it that errors name its lines on the page."""
    text = page.read_text(encoding="utf-8")
    return ["\n" * text.count("\n", 0, piece.start(1)) + piece[1] for piece in PIECE.finditer(text)]


def is_test(piece: str) -> bool:
    return "\ndef test_" in piece


TESTS = [piece for page in PAGES for piece in pieces_of(page) if is_test(piece)]
SCRIPTS = {str(page.relative_to(ROOT)): [piece for piece in pieces_of(page) if not is_test(piece)] for page in PAGES}


@pytest.mark.parametrize(("engine", "tests"), [("emulated", TESTS), ("local", TESTS[:1])], ids=["emulated", "that of README.md on sockets"])
def test_the_tests_on_the_pages_pass(pytester: pytest.Pytester, engine: str, tests: list[str]) -> None:
    pytester.makepyfile(**{f"test_{number}": piece for number, piece in enumerate(tests)})
    pytester.runpytest_inprocess("--peerster-engine", engine).assert_outcomes(passed="".join(tests).count("\ndef test_"))


STAND_INS = {
    # A few nodes of a submission, in virtual time and without a sandbox: ten on sockets take ten seconds, and a quiet machine.
    'nodes=10, external="students/ann"': 'nodes=3, external="students/ann", interface="stdio"',
    "nodes=5, external": "nodes=3, external",
    "sandboxed=True": "sandboxed=False",
}


@pytest.fixture
def desk(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """A working directory with the files that the pages name."""
    for submission in (tmp_path / "students/ann", tmp_path / "submissions/ann"):
        shutil.copytree(ROOT / "clients/python/src/gossipnode", submission / "gossipnode")
        shutil.copy(ROOT / "examples/node.py", submission)
    monkeypatch.chdir(tmp_path)


@pytest.mark.usefixtures("desk")
@pytest.mark.parametrize("page", [page for page, scripts in SCRIPTS.items() if scripts])
def test_the_scripts_run_on(page: str, server: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sys, "argv", ["node.py", "--stdio"])  # a node ends when nobody has more events for it
    for script in SCRIPTS[page]:
        for shown, stand_in in {**STAND_INS, "127.0.0.1:10100": server}.items():
            script = script.replace(shown, stand_in)
        with open(os.devnull) as nothing, monkeypatch.context() as context:
            context.setattr(sys, "stdin", nothing)
            run(compile(script, page, "exec"))


def run(script: CodeType) -> None:
    def give_up(*_: object) -> None:
        raise TimeoutError("this piece does not end")

    signal.signal(signal.SIGALRM, give_up)
    signal.alarm(60)
    try:
        exec(script, {"__name__": "__main__"})
    except SystemExit as end:
        assert not end.code
    finally:
        signal.alarm(0)
