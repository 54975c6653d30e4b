"""Runs every Python code block in the documentation: tests under pytest, and scripts in separate namespaces.

A preceding ``<!-- not run: … -->`` comment excludes a block. The blocks in docs/guides/write-a-node are tested as the programs in
examples/guide.
"""

import os
import re
import shutil
import sys
from pathlib import Path
from types import CodeType

import pytest

pytestmark = pytest.mark.slow

ROOT = Path(__file__).parents[3]
HOME_BANNER = ROOT / "docs/.vitepress/home.mjs"
PAGES = [ROOT / "README.md", *sorted(ROOT.glob("docs/*/*.md")), *sorted(ROOT.glob("clients/*/README.md")), HOME_BANNER]
CODE_BLOCK = re.compile(r"(?<! -->\n)^```python\n(.*?)^```", re.M | re.S)


def code_blocks(page: Path) -> list[str]:
    """Returns a page's code blocks, padded with blank lines so that tracebacks show line numbers in the page."""
    text = page.read_text(encoding="utf-8")
    if page == HOME_BANNER:  # The Markdown is in a JavaScript template literal.
        text = text.replace("\\`", "`")
    # test_counter_tutorial.py and test_service_tutorial.py follow these tutorials.
    if page.name in ("test-an-application.md", "test-a-service.md"):
        return []
    if page.name == "harness.md":  # The tutorial's blocks are parts of one file.
        return ["\n\n".join(CODE_BLOCK.findall(text))]
    return ["\n" * text.count("\n", 0, block.start(1)) + block[1] for block in CODE_BLOCK.finditer(text)]


def is_test(block: str) -> bool:
    return "\ndef test_" in block


TESTS = [block for page in PAGES for block in code_blocks(page) if is_test(block)]
SCRIPTS = {str(page.relative_to(ROOT)): [block for block in code_blocks(page) if not is_test(block)] for page in PAGES}


@pytest.mark.parametrize(
    ("engine", "tests"), [("emulated", TESTS), ("local", TESTS[:1])], ids=["emulated", "README.md on the local engine"]
)
def test_documented_tests_pass(pytester: pytest.Pytester, engine: str, tests: list[str]) -> None:
    pytester.makepyfile(**{f"test_{number}": block for number, block in enumerate(tests)})
    pytester.runpytest_inprocess("--peerster-engine", engine).assert_outcomes(
        passed="".join(tests).count("\ndef test_")
    )


def test_the_readme_test_survives_a_restart_that_loses_messages_in_the_course_mode(pytester: pytest.Pytester) -> None:
    test = TESTS[0].replace("(peerster_network)", "(peerster_network, seed)").replace("nodes=5", "nodes=5, seed=seed")
    test = 'import pytest\n@pytest.mark.parametrize("seed", range(1, 11))' + test
    pytester.makepyfile(test_default=test, test_course=test.replace("nodes=5", "nodes=5, course=True"))
    pytester.runpytest_inprocess("test_default.py").assert_outcomes(passed=10)
    pytester.runpytest_inprocess("test_course.py", "-x").stdout.fnmatch_lines(["*= 1 failed*"])


SUBSTITUTIONS = {
    # Use a few unsandboxed nodes.
    "nodes=5, external": "nodes=3, external",
    "sandboxed=True": "sandboxed=False",
}


@pytest.fixture
def working_directory(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Changes to a directory that contains the files that the documentation references."""
    submission = tmp_path / "submissions/ann"
    shutil.copytree(ROOT / "clients/python/src/gossipnode", submission / "gossipnode")
    shutil.copy(ROOT / "examples/node.py", submission)
    monkeypatch.chdir(tmp_path)


@pytest.mark.usefixtures("working_directory")
@pytest.mark.parametrize("page", [page for page, scripts in SCRIPTS.items() if scripts])
def test_documented_scripts_run(page: str, server: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sys, "argv", ["node.py", "--stdio"])  # A stdio node exits at the end of its input.
    for script in SCRIPTS[page]:
        for shown, substitute in {**SUBSTITUTIONS, "127.0.0.1:10100": server}.items():
            script = script.replace(shown, substitute)
        with open(os.devnull) as empty_input, monkeypatch.context() as context:
            context.setattr(sys, "stdin", empty_input)
            run(compile(script, page, "exec"))


def run(script: CodeType) -> None:
    try:
        exec(script, {"__name__": "__main__"})
    except SystemExit as end:
        assert not end.code
