"""Follows docs/getting-started/test-a-service.md, whose finished files are in examples/guestbook."""

import re
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[3]
PAGE = (ROOT / "docs/getting-started/test-a-service.md").read_text(encoding="utf-8")
BLOCKS = re.findall(r"^```python\n(.*?)^```", PAGE, re.M | re.S)


def test_the_page_shows_the_files_of_the_example() -> None:
    names = "guestbook.py", "test_guestbook.py"
    assert [(ROOT / "examples/guestbook" / name).read_text(encoding="utf-8") for name in names] == BLOCKS


@pytest.mark.slow
@pytest.mark.parametrize("engine", ["emulated", pytest.param("processes", marks=pytest.mark.extended)])
def test_the_service_survives_a_partition_and_a_restart(pytester: pytest.Pytester, engine: str) -> None:
    pytester.makepyfile(guestbook=BLOCKS[0], test_guestbook=BLOCKS[1])
    pytester.runpytest_inprocess("--peerster-engine", engine).assert_outcomes(passed=1)
