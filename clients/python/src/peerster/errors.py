"""The client's error type, and the translation of gRPC errors to that type."""

import re
from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager
from typing import TYPE_CHECKING, Final, Literal, cast

import grpc
import grpc.aio
from google.rpc import error_details_pb2, status_pb2

if TYPE_CHECKING:
    from peerster._deadline import Deadline
    from peerster.v1alpha.network_pb2 import CallError

ErrorReason = Literal[
    # Reasons from a node or a network server.
    "BACKLOG_FULL",
    "CLOSED",
    "CORRUPT_FILE",
    "DISK_FAILED",
    "DISK_FULL",
    "DOWNLOAD_CANCELED",
    "FILE_CHANGED",
    "HANDOVER_FAILED",
    "IDS_EXHAUSTED",
    "INVALID_ADDRESS",
    "INVALID_FILE",
    "INVALID_NAME",
    "INVALID_REQUEST",
    "INVALID_SETTING",
    "INVALID_STATE",
    "INVALID_TEXT",
    "MEMORY_BUDGET_EXCEEDED",
    "MESSAGE_DISCARDED",
    "MESSAGE_SKIPPED",
    "MISSING_SCOPE",
    "NAME_IN_USE",
    "NO_ROUTE",
    "NO_SOURCE",
    "OFFSET_OUT_OF_RANGE",
    "PROGRAM_FAILED",
    "REPLICAS_UNAVAILABLE",
    "REQUEST_ID_REUSED",
    "REQUEST_TOO_LARGE",
    "RESUME_TOKEN_EXPIRED",
    "SOURCES_UNRESPONSIVE",
    "TEXT_TOO_LONG",
    "TIMED_OUT",
    "TOO_FEW_PEERS",
    "TOO_MANY_CONNECTIONS",
    "TOO_MANY_FILES",
    "TOO_MANY_PEERS",
    "TOO_MANY_SEARCHES",
    "TOO_MANY_STREAMS",
    "UNAUTHENTICATED",
    "UNKNOWN_FAULT",
    "UNKNOWN_FILE",
    "UNKNOWN_NETWORK",
    "UNKNOWN_NODE",
    "UNKNOWN_SEARCH",
    "UNREADABLE_FILE",
    "UNSUPPORTED",
    "WRITE_FAILED",
    # Reasons from this client.
    "CLIENT_CLOSED",
    "HANDLER_FAILED",
    "INVALID_CREDENTIALS",
    "NOT_STARTED",
    "SWEEP_FAILED",
    "UNTRUSTED_SERVER",
    "",
]
"""The values of ``PeersterError.reason``. A newer server can send a reason that is not listed here.

``mypy --strict`` rejects a comparison with any other string, such as ``error.reason == "TIMEOUT"``.
"""

_STATUS_DETAILS_KEY = "grpc-status-details-bin"
_DOMAIN = "peerster"
_CLIENT_CLOSED: Final = "CLIENT_CLOSED"
_CLOSED_MESSAGE = "the client is closed"
_CHANNEL_CLOSED = "Channel closed!"
"""Part of the status message that gRPC reports for a pending call when its synchronous channel is closed."""


class PeersterError(Exception):
    """An error from a Peerster node, a network server or this client.

    Attributes:
        code: The canonical gRPC status code.
        reason: Machine-readable cause, for example ``"TEXT_TOO_LONG"`` or ``"UNKNOWN_NODE"`` (docs/reference/api.md). The client
            adds NOT_STARTED, CLIENT_CLOSED, INVALID_CREDENTIALS, UNTRUSTED_SERVER, SWEEP_FAILED and HANDLER_FAILED
            (a handler in an event loop failed). Empty if the server did not respond.
        message: Human-readable description.
        metadata: Details from the server's ``google.rpc.ErrorInfo``, for example ``missing`` for TIMED_OUT.

    Example:
        try:
            node.send("hello", destination="bob")
        except PeersterError as error:
            if error.reason != "NO_ROUTE":
                raise
    """

    def __init__(
        self, code: grpc.StatusCode, message: str, reason: ErrorReason = "", metadata: Mapping[str, str] | None = None
    ) -> None:
        super().__init__(f"{reason or code.name}: {message}")
        self.code = code
        self.message = message
        self.reason: ErrorReason = reason
        self.metadata = dict(metadata or {})

    def __repr__(self) -> str:
        status = f"code={self.code.name}, reason={self.reason!r}"
        return f"PeersterError({status}, message={self.message!r}, metadata={self.metadata!r})"

    def __reduce__(self) -> tuple[object, ...]:
        # The default implementation passes only the formatted message, which breaks pickle and copy.
        return type(self), (self.code, self.message, self.reason, self.metadata)

    @property
    def is_transient(self) -> bool:
        """Whether the error indicates a lost connection or an unavailable node, so that a retry may succeed."""
        return self.code in _TRANSIENT_CODES and self.reason != _CLIENT_CLOSED

    @property
    def is_node_failure(self) -> bool:
        """Whether a node or its application misbehaved, as opposed to an invalid request or an unreachable server."""
        return self.reason in _NODE_FAILURE_REASONS


_NODE_FAILURE_REASONS = frozenset(
    {"TIMED_OUT", "PROGRAM_FAILED", "CLOSED", "NO_ROUTE", "NO_SOURCE", "SOURCES_UNRESPONSIVE", "CORRUPT_FILE"}
    | {"HANDLER_FAILED"}
)
_TRANSIENT_CODES = frozenset(
    {grpc.StatusCode.UNAVAILABLE, grpc.StatusCode.UNKNOWN, grpc.StatusCode.INTERNAL, grpc.StatusCode.CANCELLED}
)


@contextmanager
def translate_errors(timeout_message: str = "") -> Iterator[None]:
    """Converts gRPC errors to PeersterError. ``timeout_message`` replaces the message of a client-side timeout."""
    try:
        yield
    except grpc.RpcError as error:
        translated = _from_rpc(error, timeout_message)
        # A server's error is complete. For any other error, gRPC's exception has the details of the connection.
        raise translated from (None if translated.reason else error)
    except (ValueError, grpc.aio.UsageError) as error:  # A closed channel raises one of these.
        if "closed" not in str(error):
            raise
        raise client_closed() from None


def is_unprocessed(error: BaseException | None) -> bool:
    """Returns whether a gRPC error means that the server has refused the call with GOAWAY.

    A proxy does so when it recycles a connection. Such a call has had no effect, so repeating it is safe. gRPC reports
    this outcome only in the details. If the server may have begun the call, they name the closed socket first.
    """
    details = error.details() if isinstance(error, (grpc.Call, grpc.aio.AioRpcError)) else None
    return (details or "").startswith("Stream removed (GOAWAY received")


def client_closed(message: str = _CLOSED_MESSAGE) -> PeersterError:
    """Returns the error for a call on a client that was closed before or during the call."""
    return PeersterError(grpc.StatusCode.CANCELLED, message, _CLIENT_CLOSED)


def invalid_state(message: str) -> PeersterError:
    return PeersterError(grpc.StatusCode.FAILED_PRECONDITION, message, "INVALID_STATE")


def to_rpc_error(error: CallError) -> grpc.RpcError:
    """Returns the exception that gRPC would have raised for a call that was sent over the stream of an event loop."""
    code = next(code for code in grpc.StatusCode if code.value[0] == error.code)
    trailers = grpc.aio.Metadata((_STATUS_DETAILS_KEY, error.details))
    return grpc.aio.AioRpcError(code, grpc.aio.Metadata(), trailers, error.message, None)


def timed_out(deadline: Deadline, explanation: str = "") -> PeersterError:
    """Returns the error for a stream that produced no response before the deadline."""
    return timeout_error(f"nothing was received within {deadline.seconds:g} s{explanation and f': {explanation}'}")


def timeout_error(message: str) -> PeersterError:
    return PeersterError(grpc.StatusCode.DEADLINE_EXCEEDED, message, "TIMED_OUT")


_READ_ONLY_PREFIXES = ("Get", "List", "Watch", "Await", "Explain")
"""Name prefixes of the RPCs that have no side effects."""
_NON_IDEMPOTENT_METHODS = frozenset(
    {"CreateNetwork", "AddNodes", "RestartNodes", "AddFaults", "RunTimeline", "Advance", "RunUntil"}
    | {"CrashNodes", "PauseNodes", "ResumeNodes", "RemoveLinks"}
)
"""RPCs that fail or take effect again if retried. SendMessage and BatchSendMessages are handled separately."""


def describe_timeout(method: str, seconds: float | None) -> str:
    """Returns the message for an RPC that timed out, including whether a retry is safe."""
    summary = f"{method} timed out" + ("" if seconds is None else f" after {seconds:g} s")
    if method.startswith(_READ_ONLY_PREFIXES):
        return summary
    if method in ("SendMessage", "BatchSendMessages"):
        advice = "a retry publishes a duplicate unless both calls use the same request_id"
    elif method in _NON_IDEMPOTENT_METHODS:
        advice = "check whether it did before retrying, because the call is not idempotent"
    else:
        advice = "it is safe to retry"
    return f"{summary}; the call may still take effect: {advice}"


_REFUSED = re.compile("connection refused|actively refused", re.IGNORECASE)
"""The descriptions of a refused connection on Unix and on Windows."""
_LOOPBACK_TARGET = re.compile(r"ipv4:127\.|ipv6:(\[|%5B)::1(\]|%5D)")
_REMOTE_ACCESS_HINT = (
    "to accept connections from other machines, a node needs --ui-addr and a network server needs --host"
)


def _from_rpc(error: grpc.RpcError, timeout_message: str) -> PeersterError:
    if not isinstance(error, (grpc.Call, grpc.aio.AioRpcError)):
        return PeersterError(grpc.StatusCode.UNKNOWN, str(error))
    if error.code() == grpc.StatusCode.CANCELLED and _CHANNEL_CLOSED in (error.details() or ""):
        return client_closed()
    if untrusted := _explain_tls_failure(error.details() or ""):
        return PeersterError(grpc.StatusCode.UNAUTHENTICATED, untrusted, "UNTRUSTED_SERVER")
    info = _error_info(error)
    is_client_timeout = error.code() == grpc.StatusCode.DEADLINE_EXCEEDED and info.reason == ""
    message = (is_client_timeout and timeout_message) or error.details() or ""
    if error.code() == grpc.StatusCode.UNAVAILABLE and info.reason == "" and _REFUSED.search(message):
        message += "; check that the server is running"
        if not _LOOPBACK_TARGET.search(message):
            message += f"; {_REMOTE_ACCESS_HINT}"
    return PeersterError(error.code(), message, cast(ErrorReason, info.reason), dict(info.metadata))


def _error_info(error: grpc.Call | grpc.aio.AioRpcError) -> error_details_pb2.ErrorInfo:
    info = error_details_pb2.ErrorInfo()
    for key, value in cast(Iterable[tuple[str, str | bytes]], error.trailing_metadata() or ()):
        if key != _STATUS_DETAILS_KEY or not isinstance(value, bytes):
            continue
        for detail in status_pb2.Status.FromString(value).details:
            if detail.Unpack(info) and info.domain == _DOMAIN:
                return info
    return error_details_pb2.ErrorInfo()


_TLS_FAILURES = (
    (
        "certificate has expired",
        "the server's certificate has expired: renew it on the server with peerster tls renew DIR",
    ),
    ("certificate is not yet valid", "the server's certificate is not yet valid: check the clocks of both machines"),
    (
        "self.signed certificate|local issuer certificate|verify the first certificate|certificate signature failure",
        "the server's certificate was not signed by the authority in ca.pem: "
        "copy ca.pem, client.pem and client-key.pem from the server's --tls directory again",
    ),
    (
        "unable to get issuer certificate",
        "ca.pem has the intermediate authority of the server's certificate but not its root: "
        "append the root certificate to ca.pem",
    ),
    ("not in peer certificate|[Hh]ostname", 'the server\'s certificate does not include the required name "peerster"'),
    ("WRONG_VERSION_NUMBER", "the server does not use TLS: start it with --tls=DIR, or connect without the tls option"),
)


def _explain_tls_failure(details: str) -> str:
    """Explains a failed TLS handshake based on the gRPC status message. Returns "" for other errors."""
    if "handshake failed" not in details:
        return ""
    known = next((message for pattern, message in _TLS_FAILURES if re.search(pattern, details)), "")
    # A connection that breaks during the handshake has no OpenSSL error, and is worth retrying.
    if not known and (cause := re.search("SSL_ERROR_SSL: (.*)", details)):
        return f"the TLS handshake failed: {cause[1]}: check the server's certificate and ca.pem"
    return known
