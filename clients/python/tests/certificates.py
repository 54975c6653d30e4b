"""Directories of certificates, as a person makes them with ``peerster tls`` and ``cp``."""

from __future__ import annotations

import shutil
import subprocess
from pathlib import Path

from peerster._program import program

THREE = ("ca.pem", "client.pem", "client-key.pem")
"""What whoever reaches a server needs of the directory of its ``-tls``."""


def copy(directory: Path, to: Path, *names: str) -> Path:
    to.mkdir(exist_ok=True)
    for name in names or THREE:
        shutil.copy(directory / name, to)
    return to


def make_client(directory: Path, to: Path, *options: str) -> Path:
    """The three files of somebody else."""
    _run("client", directory, "--name", "ann", "--output-dir", str(to), *options)
    return to


def renew(directory: Path, *options: str) -> None:
    _run("renew", directory, *options)


def _run(command: str, directory: Path, *options: str) -> None:
    subprocess.run([*program(), "tls", command, str(directory), *options], check=True, capture_output=True)
