"""Helpers that create certificate directories with ``peerster tls``, as a user would."""

import shutil
import subprocess
from pathlib import Path

from peerster._program import find_program

CLIENT_FILES = ("ca.pem", "client.pem", "client-key.pem")
"""The files that a client needs from the server's ``--tls`` directory."""


def copy(directory: Path, to: Path, *names: str) -> Path:
    to.mkdir(exist_ok=True)
    for name in names or CLIENT_FILES:
        shutil.copy(directory / name, to)
    return to


def make_client(directory: Path, to: Path, *options: str) -> Path:
    """Issues a certificate for another client and writes the client files to ``to``."""
    _run("client", directory, "--name", "ann", "--output-dir", str(to), *options)
    return to


def renew(directory: Path, *options: str) -> None:
    _run("renew", directory, *options)


def _run(command: str, directory: Path, *options: str) -> None:
    subprocess.run([*find_program(), "tls", command, str(directory), *options], check=True, capture_output=True)
