"""Build hook that adds the Peerster program to the wheel and to the source distribution."""

from __future__ import annotations

import shutil
import subprocess
from pathlib import Path
from typing import Any

from hatchling.builders.hooks.plugin.interface import BuildHookInterface

PROGRAM_FILES = ["peerster*.cjs", "peerster*.map", "*.html", "THIRD-PARTY-NOTICES.txt"]


class ProgramHook(BuildHookInterface):
    """Builds the program in the enclosing clone, unless the build is up to date, and packages the result."""

    def initialize(self, version: str, build_data: dict[str, Any]) -> None:
        # An editable install runs the clone's own build.
        if version == "editable":
            return
        # Outside a clone, there is nothing to build. A source distribution already contains the program, and a copy of
        # this directory yields a client without the program.
        clone = Path(self.root).resolve().parent.parent
        if not (clone / "scripts/build/program.mjs").exists():
            return
        if shutil.which("make") is None:
            raise RuntimeError("cannot build Peerster: make is not on the PATH; install Make, or install a built wheel")
        subprocess.run(["make", "--silent", "build"], cwd=clone, check=True)
        target = "src/peerster_program/bundle" if self.target_name == "sdist" else "peerster_program/bundle"
        for pattern in PROGRAM_FILES:
            for path in (clone / "dist").glob(pattern):
                build_data["force_include"][str(path)] = f"{target}/{path.name}"
