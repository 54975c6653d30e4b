"""The IP addresses that applications see. They exist only in the client, which sends each datagram to a node's name.

The nodes of a network are numbered in the order of ``Network.nodes``, and keep their number. Standalone nodes have no
common list, so their number is a hash of the name. No address ends in 0 or 255, which programs take for a subnet's
broadcast address.
"""

import zlib
from ipaddress import IPv4Address, IPv4Network, IPv6Address, IPv6Network
from typing import Any

type Address = IPv4Address | IPv6Address

IPV4_RANGE = IPv4Network("198.18.0.0/15")  # Reserved for tests by RFC 2544.
_IPV6_RANGE = IPv6Network("2001:2::/96")  # Reserved by RFC 5180. The last 32 bits are the node's IPv4 address.
_ADDRESS_COUNT = IPV4_RANGE.num_addresses // 256 * 254


def is_in_network(address: Address) -> bool:
    return address in IPV4_RANGE or address in _IPV6_RANGE


class Directory:
    """Translates between the names and the addresses of the nodes that a ``Network`` or a standalone ``Node`` has."""

    def __init__(self, target: Any, *, is_network: bool) -> None:
        self._target, self._is_network = target, is_network
        self.addresses: dict[str, IPv4Address] = {}
        self._names: dict[int, str] = {}

    def list_nodes(self) -> list[str]:
        """Requests the current nodes. A standalone node lists its members, or else the destinations of its routes."""
        if self._is_network:
            names: list[str] = self._target._node_names()
        elif (info := self._target.info()).membership:
            names = [member.name for member in self._target.members()]
        else:
            names = sorted({info.name, *(route.destination for route in self._target.routes())})
        for name in names:
            if name not in self.addresses:
                self._add(name)
        return names

    def find_name(self, host: str) -> str | None:
        """Returns the node that a host name denotes. A URL parser or a DNS library may have changed the spelling."""
        if host in self.addresses or not self._is_network or host in (names := self.list_nodes()):
            return host
        return next((name for name in names if name.lower() == host.lower().removesuffix(".")), None)

    def address_of(self, name: str, version: int = 4) -> Address:
        if name not in self.addresses and self._is_network:
            self.list_nodes()
        address = self.addresses.get(name) or self._add(name)
        return address if version == 4 else _IPV6_RANGE[int(address)]

    def name_of(self, address: Address) -> str | None:
        if not is_in_network(address):
            return None
        if (key := int(address) & 0xFFFF_FFFF) not in self._names:
            self.list_nodes()
        return self._names.get(key)

    def _add(self, name: str) -> IPv4Address:
        number = len(self.addresses) if self._is_network else zlib.crc32(name.encode())
        subnet, host = divmod(number % _ADDRESS_COUNT, 254)
        address = IPV4_RANGE[subnet * 256 + host + 1]
        if (other := self._names.setdefault(int(address), name)) != name:
            raise RuntimeError(f"the nodes {other} and {name} both have the address {address}: rename one of them")
        self.addresses[name] = address
        return address
