"""The name lookups of an asyncio application, which find only the nodes, ``localhost`` and numeric addresses.

The methods that are named after functions of ``socket`` replace these functions.
"""

import socket
from contextlib import suppress
from functools import lru_cache
from ipaddress import IPv6Address, ip_address
from typing import Any

from peerster._addresses import Address, Directory

_SPECIAL_HOSTS = {"": ("0.0.0.0", "::"), "localhost": ("127.0.0.1", "::1"), "<broadcast>": ("255.255.255.255",) * 2}
"""The IPv4 and the IPv6 address of each host that is not a node."""
_PROTOCOLS: dict[int, int] = {socket.SOCK_STREAM: socket.IPPROTO_TCP, socket.SOCK_DGRAM: socket.IPPROTO_UDP}


@lru_cache(maxsize=4_096)
def parse_address(host: str) -> Address | None:
    """Parses a numeric host. Drops the zone of an IPv6 address, and turns an IPv4-mapped address into IPv4."""
    with suppress(ValueError):
        address = ip_address(host.partition("%")[0])
        return getattr(address, "ipv4_mapped", None) or address
    return None


def to_ipv6(address: Address) -> IPv6Address:
    return address if isinstance(address, IPv6Address) else IPv6Address(f"::ffff:{address}")


def to_socket_address(family: int, address: Address, port: int) -> tuple[Any, ...]:
    return (str(address), port) if family == socket.AF_INET else (str(to_ipv6(address)), port, 0, 0)


class Resolver:
    def __init__(self, directory: Directory, name: str) -> None:
        self._directory, self._name = directory, name

    def resolve(self, call: str, host: str | bytes, family: int = socket.AF_UNSPEC) -> Address:
        """Returns the address of a host. Raises ``gaierror``, which names the call, if the host is unknown."""
        host, is_ipv6 = host if isinstance(host, str) else host.decode(), family == socket.AF_INET6
        if special := _SPECIAL_HOSTS.get(host.lower()):
            host = special[is_ipv6]
        elif host in self._directory.addresses or not parse_address(host):  # A node's name can look like an address.
            if name := self._directory.find_name(host):
                return self._directory.address_of(name, 6 if is_ipv6 else 4)
        if (address := parse_address(host)) and (family != socket.AF_INET or ":" not in host):
            return address
        reason = "is not an IPv4 address" if address else "is not a node, and asyncio_application has no other hosts"
        raise socket.gaierror(socket.EAI_NONAME, f"{call}: {host!r} {reason}")

    def getaddrinfo(
        self, host: Any, port: Any, family: int = 0, type: int = 0, proto: int = 0, flags: int = 0
    ) -> list[Any]:
        if (
            flags & socket.AI_NUMERICHOST
            and host
            and not parse_address(host if isinstance(host, str) else host.decode())
        ):
            raise socket.gaierror(socket.EAI_NONAME, f"getaddrinfo: {host!r} is not a numeric address")
        if host is None:
            host = "" if flags & socket.AI_PASSIVE else "localhost"
        address = self.resolve("getaddrinfo", host, family)
        port = port.decode() if isinstance(port, bytes) else str(port or 0)
        number = int(port) if port.isdecimal() else socket.getservbyname(port)
        if not family:
            family = socket.AF_INET6 if address.version == 6 or ":" in str(host) else socket.AF_INET
        name = self._find_name(address) or str(address) if flags & socket.AI_CANONNAME else ""
        kinds = [kind for kind in ([type] if type else _PROTOCOLS) if type or proto in (0, _PROTOCOLS[kind])]
        socket_address = to_socket_address(family, address, number)
        return [(family, kind, proto or _PROTOCOLS.get(kind, 0), name, socket_address) for kind in kinds]

    def gethostname(self) -> str:
        return self._name

    def gethostbyname(self, host: str) -> str:
        return str(self.resolve("gethostbyname", host, socket.AF_INET))

    def gethostbyname_ex(self, host: str) -> tuple[str, list[str], list[str]]:
        return host, [], [str(self.resolve("gethostbyname_ex", host, socket.AF_INET))]

    def gethostbyaddr(self, host: str) -> tuple[str, list[str], list[str]]:
        if name := self._find_name(address := self.resolve("gethostbyaddr", host)):
            return name, [], [str(address)]
        raise socket.herror(1, f"gethostbyaddr: {host!r} is not a node, and asyncio_application has no other hosts")

    def getnameinfo(self, address: tuple[Any, ...], flags: int) -> tuple[str, str]:
        if flags & socket.NI_NAMEREQD:
            self.gethostbyaddr(address[0])
        name = None if flags & socket.NI_NUMERICHOST else self._find_name(self.resolve("getnameinfo", address[0]))
        return name or address[0], str(address[1])

    def _find_name(self, address: Address) -> str | None:
        return "localhost" if address.is_loopback else self._directory.name_of(address)
