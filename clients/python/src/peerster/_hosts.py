"""Decides whether two API addresses belong to different machines. The Go and TypeScript clients use the same rules."""

import re
import socket

LOCAL_HOST = "localhost"


def host_of(target: str) -> str:
    """Returns the host of a gRPC target, ``LOCAL_HOST`` for any spelling of loopback, or "" for an unknown syntax."""
    match = re.fullmatch(r"(?:dns:/*|ipv[46]:)?(\[[^\]]+\]|[^:/]*):\d+", target.lower())
    if match is None:
        return ""
    host = match[1].strip("[]")
    return LOCAL_HOST if re.fullmatch(r"|localhost\.|127\.[\d.]+|0\.0\.0\.0|::1?", host) else host


def are_different_machines(first: str, second: str) -> bool:
    """Resolves two hosts, and returns False if both are local, if they share an address, or if a lookup fails."""
    if not first or not second:
        return False
    try:
        return _resolve(first).isdisjoint(_resolve(second))
    except OSError, UnicodeError:
        return False


def _resolve(host: str) -> set[str]:
    """Returns the addresses of a host, with ``LOCAL_HOST`` in place of each address of this machine."""
    addresses = set()
    for family, kind, _, _, address in socket.getaddrinfo(host, 0, type=socket.SOCK_DGRAM):
        try:
            # Python cannot list the addresses of the interfaces, but only those addresses can be bound.
            with socket.socket(family, kind) as test_socket:
                test_socket.bind(address)
            addresses.add(LOCAL_HOST)
        except OSError:
            addresses.add(str(address[0]))
    return addresses
