"""What a client shows to a server (a node, or one of networks), and by what it knows that server."""

from __future__ import annotations

import os
import ssl
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Protocol

import grpc

from peerster.errors import PeersterError

Directory = str | os.PathLike[str]

_COPY = "copy ca.pem, client.pem and client-key.pem from the directory of the server's -tls"


@dataclass(frozen=True)
class Credentials:
    """As gRPC takes them. Nodes of one network share them, and with them a connection."""

    channel: grpc.ChannelCredentials | None = None
    """None: plain text."""
    token: str = ""


class _LocalServer(Protocol):
    """A server process that this client started."""

    @property
    def credentials(self) -> Credentials: ...


def choose_credentials(process: _LocalServer | None, channel: object | None, tls: Directory | None, token: str | None) -> Credentials:
    """Those of a client: as the program says that it has started, else as the client's options say. Raises PeersterError."""
    if process is not None:
        return process.credentials
    if channel is None:
        return read_credentials(tls, token)
    if tls:
        raise ValueError("tls is for a connection that is made here, and channel= is one with credentials of its own")
    return Credentials(token=token or "")


def read_credentials(tls: Directory | None, token: str | None) -> Credentials:
    """``tls``: the directory with the three files; ``token``: one of the server's ``-token-file``. Empty: none.

    What is None is as $PEERSTER_TLS and $PEERSTER_TOKEN_FILE say. Raises PeersterError with the reason INVALID_CREDENTIALS.
    """
    directory = os.environ.get("PEERSTER_TLS", "") if tls is None else os.fspath(tls)
    file = os.environ.get("PEERSTER_TOKEN_FILE", "") if token is None else ""
    shown = read_token(file) if file else token or ""
    return Credentials(_read_directory(Path(directory), bool(shown)) if directory else None, shown)


def credentials_for_program(ready: Mapping[str, str]) -> Credentials:
    """Those that a program takes, by what it says once it is up. What the environment says is for other servers."""
    tls, file = ready.get("tls", ""), ready.get("tokenFile", "")
    return read_credentials(tls, read_token(file) if file and not tls else "")


def read_token(file: str) -> str:
    """The first token of a file as ``-token-file`` takes it: one a line, its scope before it, a comment after #."""
    text = _read(Path(file), "copy the file of the server's -token-file").decode(errors="replace")
    for line in text.splitlines():
        if words := line.partition("#")[0].split():
            return words[-1]
    raise _invalid(f"there is no token in {file}")


def _read_directory(directory: Path, has_token: bool) -> grpc.ChannelCredentials:
    authority, key, certificate = (directory / name for name in ("ca.pem", "client-key.pem", "client.pem"))
    root = _read(authority, _COPY)
    if has_token and not key.exists() and not certificate.exists():  # the token shows who it is
        return grpc.ssl_channel_credentials(root)
    own = _read(key, _COPY), _read(certificate, _COPY)
    try:  # gRPC itself says what is wrong with them on standard error only
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.load_verify_locations(authority)
        context.load_cert_chain(certificate, key)
    except ssl.SSLError as error:
        raise _invalid(f"the certificates in {directory} cannot be used: {error}; {_COPY} again") from None
    return grpc.ssl_channel_credentials(root, *own)


def _read(path: Path, advice: str) -> bytes:
    try:
        return path.read_bytes()
    except FileNotFoundError:
        raise _invalid(f"there is no {path}: {advice}") from None
    except OSError as error:
        raise _invalid(f"{path} cannot be read: {error.strerror}; {advice}") from None


def _invalid(message: str) -> PeersterError:
    return PeersterError(grpc.StatusCode.INVALID_ARGUMENT, message, "INVALID_CREDENTIALS")
