"""The environment variables with which another process finds a node: ``Node.env`` and ``Node.from_env``."""

import atexit
import os
import re
import tempfile
from functools import cache
from pathlib import Path

from peerster._credentials import Credentials


def to_variables(address: str, network: str, node: str, credentials: Credentials) -> dict[str, str]:
    """Returns all variables, so that the empty ones override what the process would inherit."""
    return {
        "PEERSTER_ADDRESS": address,
        "PEERSTER_NETWORK": network,
        "PEERSTER_NODE": node,
        "PEERSTER_TLS": credentials.tls,
        "PEERSTER_TOKEN_FILE": credentials.token_file or (credentials.token and _write_token(credentials.token)),
    }


def read_address() -> str:
    """Returns $PEERSTER_ADDRESS. As on the command line, the host defaults to 127.0.0.1."""
    if not (address := os.environ.get("PEERSTER_ADDRESS")):
        raise ValueError("PEERSTER_ADDRESS is not set: set it to the host:port of a node's API, or pass on node.env")
    return re.sub(r"^:?(?=\d+$)", "127.0.0.1:", address)


@cache
def _write_token(token: str) -> str:
    """Returns the path of a file that only this user can read, and that lasts until this process exits."""
    with tempfile.NamedTemporaryFile("w", prefix="peerster-token-", delete=False) as file:
        file.write(token)
    atexit.register(Path(file.name).unlink, missing_ok=True)
    return file.name
