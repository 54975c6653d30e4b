"""Runs the seed search of docs/guides/generate-stubs.md."""

import re
import subprocess
import sys
from pathlib import Path

import pytest

PAGE = (Path(__file__).parents[3] / "docs/guides/generate-stubs.md").read_text(encoding="utf-8")


@pytest.mark.slow
@pytest.mark.skipif(sys.platform == "win32", reason="runs the commands in a POSIX shell")
def test_the_recipe_finds_a_failure_and_shrinks_it(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def run(command: str) -> str:
        return subprocess.run(["sh", "-c", command], cwd=tmp_path, capture_output=True, text=True, check=False).stdout

    monkeypatch.setenv("PATH", str(Path(sys.executable).parent), prepend=":")
    monkeypatch.setenv("TMPDIR", str(tmp_path))
    [program] = re.findall(r"^```python\n(.*?)^```", PAGE, re.M | re.S)
    (tmp_path / "search.py").write_text(program)
    report = run("python search.py")
    assert "n1 sends x = n1" in report and " s  fault " in report

    [command] = re.findall(r"^To shrink: (.*)", report, re.M)
    shrunk = run(command)
    assert re.search(r"^failure +AssertionError: the nodes disagree$", shrunk, re.M), shrunk
    [(before, after)] = re.findall(r"^before +(\d+) faults\nafter +(\d+) fault", shrunk, re.M)
    assert 0 < int(after) < int(before)
