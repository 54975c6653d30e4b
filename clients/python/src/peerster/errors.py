"""What a call can fail with."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager
from typing import TYPE_CHECKING, cast

import grpc
import grpc.aio
from google.rpc import error_details_pb2, status_pb2


if TYPE_CHECKING:
    from peerster._limit import Limit

_DETAILS = "grpc-status-details-bin"
_DOMAIN = "peerster"
_CLIENT_CLOSED = "CLIENT_CLOSED"
_CLOSED = "the client is closed"
_CHANNEL_CLOSED = "Channel closed!"
"""What gRPC says to whoever waits while a channel without asyncio is closed."""


class PeersterError(Exception):
    """A call failed.

    ``code`` is the canonical gRPC code, ``reason`` the node's own (``TEXT_TOO_LONG``, ``UNKNOWN_NODE``, …; docs/api.md has the list;
    ``INVALID_CREDENTIALS`` where the certificates or the token of this client cannot be used, ``UNTRUSTED_SERVER`` where they do not vouch for
    who answers; empty where no node answered), ``metadata`` what a program may want to know, such as ``missing`` of ``TIMED_OUT``.
    """

    def __init__(self, code: grpc.StatusCode, message: str, reason: str = "", metadata: Mapping[str, str] | None = None) -> None:
        super().__init__(f"{reason or code.name}: {message}")
        self.code = code
        self.message = message
        self.reason = reason
        self.metadata = dict(metadata or {})

    @property
    def is_cut(self) -> bool:
        """Whether this is what a broken connection or a node that stops looks like, and not an answer."""
        return self.code in _CUTS and self.reason != _CLIENT_CLOSED

    @property
    def blames_nodes(self) -> bool:
        """Whether a node did not do what it should, as against a call that was wrong or nobody there to answer it."""
        return self.reason in _OF_NODES


_OF_NODES = frozenset(
    {"TIMED_OUT", "PROGRAM_FAILED", "CLOSED", "NO_ROUTE", "NO_SOURCE", "SOURCES_UNRESPONSIVE", "CORRUPT_FILE"}
)
_CUTS = frozenset(
    {grpc.StatusCode.UNAVAILABLE, grpc.StatusCode.UNKNOWN, grpc.StatusCode.INTERNAL, grpc.StatusCode.CANCELLED}
)


@contextmanager
def peerster_errors(no_answer: str = "") -> Iterator[None]:
    """Raises the errors of gRPC, of either kind of channel, as PeersterErrors. ``no_answer``: what to say of a call that ran out of time."""
    try:
        yield
    except grpc.RpcError as error:
        raise _from_rpc(error, no_answer) from None
    except (ValueError, grpc.aio.UsageError) as error:  # so channels refuse calls once they are closed
        if "closed" not in str(error):
            raise
        raise client_closed(_CLOSED) from None


def client_closed(message: str) -> PeersterError:
    """The error of a call on a client that was closed, before or meanwhile."""
    return PeersterError(grpc.StatusCode.CANCELLED, message, _CLIENT_CLOSED)


def timed_out(limit: Limit) -> PeersterError:
    """The error of whoever waits in vain for the next answer of a stream."""
    return PeersterError(grpc.StatusCode.DEADLINE_EXCEEDED, f"nothing came within {limit.seconds:g} s", "TIMED_OUT")


_READING = ("Get", "List", "Watch", "Await", "Explain")
"""How the names of methods begin that change nothing."""
_ADDING = frozenset({"CreateNetwork", "AddNodes", "AddFaults", "RunTimeline", "Advance", "RunUntil"})
"""They do more where they are repeated. All others leave as it is what is so already."""


def no_answer_from(method: str, seconds: float | None) -> str:
    """What is known of a call that ran out of time: whether it may still be carried out, and be repeated."""
    said = f"{method} had no answer " + ("in time" if seconds is None else f"within {seconds:g} s")
    if method.startswith(_READING):
        return said
    if method == "SendMessage":
        advice = "a repeat publishes the text again, unless both have the same request id"
    elif method in _ADDING:
        advice = "see first whether it was, for a repeat does it again"
    else:
        advice = "repeating it is safe"
    return f"{said}; it may still be carried out: {advice}"


def _from_rpc(error: grpc.RpcError, no_answer: str) -> PeersterError:
    if not isinstance(error, (grpc.Call, grpc.aio.AioRpcError)):
        return PeersterError(grpc.StatusCode.UNKNOWN, str(error))
    if error.code() == grpc.StatusCode.CANCELLED and error.details() == _CHANNEL_CLOSED:
        return client_closed(_CLOSED)
    if untrusted := _explain_connection_failure(error.details() or ""):
        return PeersterError(grpc.StatusCode.UNAUTHENTICATED, untrusted, "UNTRUSTED_SERVER")
    info = _info(error)
    is_late = error.code() == grpc.StatusCode.DEADLINE_EXCEEDED and info.reason == ""
    return PeersterError(error.code(), (is_late and no_answer) or error.details() or "", info.reason, dict(info.metadata))


def _info(error: grpc.Call | grpc.aio.AioRpcError) -> error_details_pb2.ErrorInfo:
    info = error_details_pb2.ErrorInfo()
    for key, value in cast(Iterable[tuple[str, str | bytes]], error.trailing_metadata() or ()):
        if key != _DETAILS or not isinstance(value, bytes):
            continue
        for detail in status_pb2.Status.FromString(value).details:
            if detail.Unpack(info) and info.domain == _DOMAIN:
                return info
    return error_details_pb2.ErrorInfo()


_FAILURES = (
    ("certificate has expired", "the server's certificate has expired: renew it there with peerster tls renew DIR"),
    ("certificate is not yet valid", "the server's certificate is not valid yet: compare the clocks of the two machines"),
    (
        "self.signed certificate|local issuer certificate|verify the first certificate|certificate signature failure",
        "the server's certificate is of another authority than ca.pem: "
        "copy ca.pem, client.pem and client-key.pem from the directory of the server's -tls again",
    ),
    ("not in peer certificate|[Hh]ostname", "the server's certificate lacks the name peerster, which every server's has"),
    ("WRONG_VERSION_NUMBER", "the server speaks no TLS: start it with -tls=DIR, or connect without a directory of certificates"),
)


def _explain_connection_failure(details: str) -> str:
    """By what gRPC says of a call that came to no server; "" for anything else."""
    if "handshake failed" not in details:
        return ""
    return next((message for pattern, message in _FAILURES if re.search(pattern, details)), "")
