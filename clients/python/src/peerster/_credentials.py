"""Loads the TLS certificates and bearer tokens that authenticate clients and servers."""

import os
import ssl
from collections.abc import Mapping
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Protocol

import grpc

from peerster.errors import PeersterError

Directory = str | os.PathLike[str]

# The limit catches a wrong path before a large file is read.
_MAX_FILE_BYTES = 1_048_576
_COPY_HINT = "copy ca.pem, client.pem and client-key.pem from the server's --tls directory"


@dataclass(frozen=True)
class Credentials:
    """Connection credentials. The nodes of a network share one instance."""

    channel: grpc.ChannelCredentials | None = None
    """TLS credentials, or None for a plaintext connection."""
    token: str = ""
    tls: str = ""
    """Absolute path of the certificate directory, if there is one."""
    token_file: str = ""
    """Absolute path of the file that the token was read from, if any."""


class _LocalServer(Protocol):
    """A server process that this client started."""

    @property
    def credentials(self) -> Credentials: ...


def choose_credentials(
    process: _LocalServer | None, channel: object | None, tls: Directory | None, token: str | None
) -> Credentials:
    """Returns the started server's credentials if there is one, and otherwise loads them from the options."""
    if token is not None and not (isinstance(token, str) and token.isascii() and token.isprintable()):
        raise _invalid("invalid token: must be a string of printable ASCII characters, without a line break")
    if process is not None:
        return process.credentials
    if channel is None:
        return read_credentials(tls, token)
    if tls:
        raise ValueError("tls and channel cannot be combined: a custom channel has its own credentials")
    return Credentials(token=token or "")


def read_credentials(tls: Directory | None, token: str | None) -> Credentials:
    """Loads credentials from a certificate directory and a token.

    None selects $PEERSTER_TLS or $PEERSTER_TOKEN_FILE, and an empty string disables the option. Raises PeersterError
    with reason INVALID_CREDENTIALS.
    """
    directory = os.environ.get("PEERSTER_TLS", "") if tls is None else os.fspath(tls)
    file = os.environ.get("PEERSTER_TOKEN_FILE", "") if token is None else ""
    bearer_token = read_token(file) if file else token or ""
    channel = _read_directory(Path(directory), bool(bearer_token)) if directory else None
    return Credentials(channel, bearer_token, directory and os.path.abspath(directory), file and os.path.abspath(file))


def credentials_for_program(ready: Mapping[str, str]) -> Credentials:
    """Loads the credentials named in a started program's ready message. Ignores the environment."""
    tls, file = ready.get("tls", ""), ready.get("tokenFile", "")
    return replace(read_credentials(tls, read_token(file) if file else ""), token_file=file and os.path.abspath(file))


def read_token(file: str) -> str:
    """Returns the first token in a token file. Each line has the form ``[scope] token [# comment]``."""
    text = _read(Path(file), "copy the server's --token-file").decode("utf-8-sig", errors="replace")
    if "\N{REPLACEMENT CHARACTER}" in text or "\0" in text:
        raise _invalid(f"{file} is not UTF-8 text: save it as UTF-8")
    for line in text.splitlines():
        if words := line.partition("#")[0].split():
            return words[-1]
    raise _invalid(f"token file {file} contains no token")


def _read_directory(directory: Path, has_token: bool) -> grpc.ChannelCredentials:
    authority, key, certificate = (directory / name for name in ("ca.pem", "client-key.pem", "client.pem"))
    root = _read(authority, _COPY_HINT)
    uses_only_token = has_token and not key.exists() and not certificate.exists()
    client_identity = () if uses_only_token else (_read(key, _COPY_HINT), _read(certificate, _COPY_HINT))
    try:  # Validate the files here, because gRPC reports problems only on standard error.
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.load_verify_locations(authority)
        if client_identity:
            context.load_cert_chain(certificate, key)
    except ssl.SSLError as error:
        raise _invalid(f"the certificates in {directory} cannot be used: {error}; {_COPY_HINT} again") from error
    return grpc.ssl_channel_credentials(root, *client_identity)


def _read(path: Path, hint: str) -> bytes:
    try:
        if path.stat().st_size > _MAX_FILE_BYTES:
            raise _invalid(f"cannot read {path}: exceeds the limit of 1 MiB; {hint}")
        return path.read_bytes()
    except FileNotFoundError as error:
        raise _invalid(f"{path} does not exist: {hint}") from error
    except OSError as error:
        raise _invalid(f"cannot read {path}: {error.strerror}; {hint}") from error


def _invalid(message: str) -> PeersterError:
    return PeersterError(grpc.StatusCode.INVALID_ARGUMENT, message, "INVALID_CREDENTIALS")
