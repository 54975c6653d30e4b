import json
import sys
from pathlib import Path
from shutil import copytree, ignore_patterns
from subprocess import run
from zipfile import ZipFile

import pytest

import peerster

pytestmark = pytest.mark.slow

PACKAGE = Path(__file__).parents[1]
REPOSITORY = PACKAGE.parents[1]


def test_wheel_builds_from_a_copy_with_the_repository_version_and_license(tmp_path: Path) -> None:
    """Simulates a Dockerfile that runs `COPY clients/python /client`, then `pip install /client`."""
    directory = copytree(PACKAGE, tmp_path / "client", ignore=ignore_patterns("__pycache__", "tests"))
    run([sys.executable, "-m", "hatchling", "build", "-t", "wheel", "-d", tmp_path], cwd=directory, check=True)
    version = json.loads((REPOSITORY / "package.json").read_text())["version"]
    assert peerster.__version__ == version
    with ZipFile(tmp_path / f"peerster-{version}-py3-none-any.whl") as wheel:
        license = wheel.read(f"peerster-{version}.dist-info/licenses/LICENSE").decode()
    assert license == (REPOSITORY / "LICENSE").read_text()
