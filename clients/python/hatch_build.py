"""Build hook that adds the Peerster program and the .proto files to the wheel and to the source distribution."""

import shutil
import subprocess
import sys
from pathlib import Path
from typing import Any

from hatchling.builders.hooks.plugin.interface import BuildHookInterface

PROGRAM_FILES = ["peerster*.cjs", "peerster*.map", "*.html", "THIRD-PARTY-NOTICES.txt"]


class ProgramHook(BuildHookInterface):
    """Builds the program in the enclosing clone and packages the result."""

    def initialize(self, version: str, build_data: dict[str, Any]) -> None:
        # An editable install runs the clone's own build.
        if version == "editable":
            return
        # Outside a clone, there is nothing to build. A source distribution already contains the program, and a copy of
        # this directory yields a client without the program.
        clone = Path(self.root).resolve().parent.parent
        if not (clone / "scripts/build/program.mjs").exists():
            return
        # The build has printed the cause of a failure, such as an old Node.js. A traceback would bury that line.
        if subprocess.run(_find_build_command(), cwd=clone).returncode != 0:
            sys.exit("cannot build Peerster; see the error above")
        target = "src/peerster_program/bundle" if self.target_name == "sdist" else "peerster_program/bundle"
        for pattern in PROGRAM_FILES:
            for path in (clone / "dist").glob(pattern):
                build_data["force_include"][str(path)] = f"{target}/{path.name}"
        target = "src/peerster/proto" if self.target_name == "sdist" else "peerster/proto"
        for path in (clone / "proto").rglob("*.proto"):
            build_data["force_include"][str(path)] = f"{target}/{path.relative_to(clone / 'proto').as_posix()}"


def _find_build_command() -> list[str]:
    # Make skips a build that is up to date, but the Makefile requires a POSIX shell.
    if sys.platform != "win32" and shutil.which("make"):
        return ["make", "--silent", "build"]
    npm = shutil.which("npm.cmd" if sys.platform == "win32" else "npm")
    if npm is None:
        raise RuntimeError("cannot build Peerster: npm is not on the PATH; install Node.js, or install a built wheel")
    return [npm, "run", "build"]
