from __future__ import annotations

import json
import sys
from pathlib import Path
from shutil import copytree, ignore_patterns
from subprocess import run
from zipfile import ZipFile

PACKAGE = Path(__file__).parents[1]
REPOSITORY = PACKAGE.parents[1]


def test_builds_from_a_copy_of_its_directory_with_the_version_and_the_license_of_the_repository(tmp_path: Path) -> None:
    """As a Dockerfile makes one: `COPY clients/python /client`, then `pip install /client`."""
    directory = copytree(PACKAGE, tmp_path / "client", ignore=ignore_patterns("__pycache__", "tests"))
    run([sys.executable, "-m", "hatchling", "build", "-t", "wheel", "-d", tmp_path], cwd=directory, check=True)
    version = json.loads((REPOSITORY / "package.json").read_text())["version"]
    with ZipFile(tmp_path / f"peerster-{version}-py3-none-any.whl") as wheel:
        license = wheel.read(f"peerster-{version}.dist-info/licenses/LICENSE").decode()
    assert license == (REPOSITORY / "LICENSE").read_text()
