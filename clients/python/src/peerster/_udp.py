"""Virtual UDP sockets, whose datagrams are best-effort messages. They follow the rules of Linux.

``Host.adopt`` changes the class of a socket to ``UdpSocket``. The socket keeps its real descriptor, which identifies it
for the event loop and stores its options, but which is never bound, connected or used to send.

A message starts with a header: ``udp``, the source port and the destination port with four hexadecimal digits each, the
destination address unless it is the receiver's IPv4 address, and a space. An example is ``udp14e914e9224.0.0.251 ``.
A tilde stands for ``127.0.0.1`` and the space, which keeps the size limit the same for this address. The server's
failure-report/preview.ts also reads the header.
"""

import _socket
import asyncio
import errno
import os
import re
import selectors
import socket
import struct
from collections import deque
from collections.abc import Iterable
from dataclasses import dataclass, field
from functools import cache
from ipaddress import ip_address
from typing import Any, NoReturn, cast
from weakref import WeakKeyDictionary, WeakValueDictionary

from peerster._addresses import IPV4_RANGE, Address, is_in_network
from peerster._resolver import Resolver, parse_address, to_ipv6, to_socket_address
from peerster.models import Message

type Endpoint = tuple[Address, int]

_HEADER = re.compile(rb"udp([0-9a-f]{4})([0-9a-f]{4})(?:~|([0-9a-f.:]*) )")
_MAX_MESSAGE_BYTES = 8_192
_MAX_UDP_BYTES = 65_507
_EPHEMERAL_PORTS = range(49_152, 65_536)  # RFC 6335, section 6.
_IP, _IPV6 = socket.IPPROTO_IP, socket.IPPROTO_IPV6
_JOIN_OPTIONS = {(_IP, socket.IP_ADD_MEMBERSHIP), (_IPV6, socket.IPV6_JOIN_GROUP)}
_LEAVE_OPTIONS = {(_IP, socket.IP_DROP_MEMBERSHIP), (_IPV6, socket.IPV6_LEAVE_GROUP)}
_SOURCE_FILTER_OPTIONS = {*((_IP, each) for each in range(37, 49)), *((_IPV6, each) for each in range(42, 49))}
"""From IP_UNBLOCK_SOURCE and from MCAST_JOIN_GROUP to MCAST_MSFILTER, of which Python defines only a few."""
_INTERFACE_OPTIONS = {
    (_IP, socket.IP_MULTICAST_IF),
    (_IPV6, socket.IPV6_MULTICAST_IF),
    (socket.SOL_SOCKET, getattr(socket, "SO_BINDTODEVICE", None)),
}
"""Options that have no effect, because a node has one interface."""
INTERFACE_INDEX = 1


def unsupported(feature: str, advice: str) -> Any:
    def fail(*args: object, **options: object) -> NoReturn:
        raise NotImplementedError(f"asyncio_application does not support {feature}: {advice}")

    return fail


def _fail(code: int, call: str) -> NoReturn:
    raise OSError(code, f"{call}: {os.strerror(code)}")


def _is_broadcast(address: Address) -> bool:
    return address.version == 4 and (int(address) == 2**32 - 1 or (address in IPV4_RANGE and address.packed[3] == 255))


def _get_option(sock: socket.socket, level: int, name: str) -> bool:
    return hasattr(socket, name) and bool(sock.getsockopt(level, getattr(socket, name)))


def is_udp(sock: socket.socket) -> bool:
    is_ip = sock.family in (socket.AF_INET, socket.AF_INET6)
    return is_ip and sock.type == socket.SOCK_DGRAM and sock.proto in (0, socket.IPPROTO_UDP)


@dataclass
class _State:
    host: Host
    address: Address
    port: int = 0
    peer: Endpoint | None = None
    groups: set[Address] = field(default_factory=set)
    inbox: deque[tuple[bytes, Endpoint, Address]] = field(default_factory=deque)
    """The data, the source and the destination address of each unread datagram."""
    arrival: asyncio.Event = field(default_factory=asyncio.Event)


_states: WeakKeyDictionary[socket.socket, _State] = WeakKeyDictionary()
"""The open sockets. ``UdpSocket`` cannot have attributes, because it must keep the memory layout of a plain socket."""


def _state_of(sock: socket.socket, call: str) -> _State:
    return _states.get(sock) or _fail(errno.EBADF, call)


def _listens_on(sock: socket.socket, address: Address) -> bool:
    own = _states[sock].address
    if not own.is_unspecified or own.version == address.version:
        return own.is_unspecified or own == address
    return own.version == 6 and not _get_option(sock, _IPV6, "IPV6_V6ONLY")


@cache
def _virtual_class(cls: type) -> type:
    """Puts ``UdpSocket`` between a program's subclass and ``socket.socket``."""
    return UdpSocket if issubclass(UdpSocket, cls) else type(cls.__name__, (cls, UdpSocket), {"__slots__": ()})


class Host:
    """The UDP stack of one instance of an application, whose asyncio loop creates it."""

    def __init__(self, loop: Any) -> None:
        self.loop, self.name, self.directory = loop, loop.app.name, loop.app._loop._directory
        self.resolver = Resolver(self.directory, self.name)
        self.addresses = {version: self.directory.address_of(self.name, version) for version in (4, 6)}
        self.sockets: WeakValueDictionary[int, socket.socket] = WeakValueDictionary()
        """By descriptor. A socket that the program drops frees its port."""
        self._ports: dict[int, WeakValueDictionary[int, socket.socket]] = {}  # In the order of binding.

    def adopt(self, sock: socket.socket) -> None:
        """Makes a real UDP socket virtual, with the address and the peer that it has."""
        if not isinstance(sock, UdpSocket):
            sock.__class__ = _virtual_class(cast(type, type(sock)))
        _states[sock] = _State(self, ip_address("0.0.0.0" if sock.family == socket.AF_INET else "::"))
        self.sockets[sock.fileno()] = sock
        for get, apply in (_socket.socket.getsockname, sock.bind), (_socket.socket.getpeername, sock.connect):
            try:
                address = get(sock)
            except OSError:  # The socket is unconnected. On Windows, an unbound socket has no name either.
                return
            if address[1]:
                apply(address)

    def poll(self, descriptor: int) -> int:
        """Returns the events for which a socket is ready. A send never waits."""
        sock = self.sockets.get(descriptor)
        return 0 if sock is None else selectors.EVENT_WRITE | selectors.EVENT_READ * bool(_states[sock].inbox)

    def choose_port(self) -> int:
        while self._ports.get(port := self.loop.app.random.choice(_EPHEMERAL_PORTS)):
            pass
        return int(port)

    def bind(self, sock: socket.socket, address: Address, port: int) -> None:
        state, port = _states[sock], port or self.choose_port()
        previous, state.address = state.address, address
        for other in self._ports.setdefault(port, WeakValueDictionary()).values():
            is_shared = any(
                _get_option(sock, socket.SOL_SOCKET, name) and _get_option(other, socket.SOL_SOCKET, name)
                for name in ("SO_REUSEADDR", "SO_REUSEPORT")
            )
            if not is_shared and (_listens_on(other, address) or _listens_on(sock, _states[other].address)):
                state.address = previous
                raise OSError(errno.EADDRINUSE, f"bind: port {port} of {self.name} is already in use")
        state.port = port
        self._ports[port][sock.fileno()] = sock

    def release(self, sock: socket.socket, port: int) -> None:
        self.sockets.pop(sock.fileno(), None)
        if port:
            self._ports[port].pop(sock.fileno(), None)

    def send(self, sock: socket.socket, call: str, data: bytes, destination: Endpoint) -> None:
        state, (address, port) = _states[sock], destination
        is_stated = address not in IPV4_RANGE or _is_broadcast(address)
        suffix = " " if not is_stated else "~" if str(address) == "127.0.0.1" else f"{address} "
        header = f"udp{state.port:04x}{port:04x}{suffix}".encode()
        if len(data) > _MAX_UDP_BYTES:
            _fail(errno.EMSGSIZE, call)
        if len(data) > (limit := _MAX_MESSAGE_BYTES - len(header)):  # asyncio would ignore an OSError.
            unsupported(f"{call} with {len(data):,} bytes", f"send at most {limit:,} bytes per datagram")()
        level, option = (_IP, "IP_MULTICAST_LOOP") if address.version == 4 else (_IPV6, "IPV6_MULTICAST_LOOP")
        skips_self = address.is_multicast and not _get_option(sock, level, option)
        is_local = address.is_loopback or state.address.is_loopback
        self.loop.call_soon(self._transmit, header + data, address, is_local, skips_self)

    def _transmit(self, payload: bytes, address: Address, is_local: bool, skips_self: bool) -> None:
        if is_local:
            names = [self.name]
        elif address.is_multicast or _is_broadcast(address):
            names = self.directory.list_nodes()
        else:  # A message to an unknown name is lost, and appears as such in a failure report.
            names = [self.directory.name_of(address) or str(address)]
        is_text = payload.isascii() and payload.decode().isprintable()  # The course mode carries only text.
        for name in names:
            if not (skips_self and name == self.name):
                self.loop.app.node.send(payload.decode() if is_text else payload, destination=name, best_effort=True)

    def receive(self, message: Message) -> None:
        payload = message.data or message.text.encode()
        if not (message.best_effort and (header := _HEADER.match(payload))):
            return
        address = parse_address("127.0.0.1" if header[3] is None else header[3].decode()) or self.addresses[4]
        sender = address if address.is_loopback else self.directory.address_of(message.origin, address.version)
        source = sender, int(header[1], 16)
        sockets = self._ports[port].values() if (port := int(header[2], 16)) in self._ports else ()
        states = [_states[sock] for sock in sockets if _listens_on(sock, address)]
        states = [state for state in states if state.peer in (None, source)]
        if address.is_multicast:
            states = [state for state in states if address in state.groups]
        elif not _is_broadcast(address):  # The most specific socket receives the datagram, and then the newest.
            states = sorted(states, key=lambda state: (bool(state.peer), not state.address.is_unspecified))[-1:]
        for state in states:
            state.inbox.append((payload[header.end() :], source, address))
            state.arrival.set()
        if states:
            self.loop.run_tasks()


class UdpSocket(socket.socket):
    __slots__ = ()

    dup = unsupported("dup of a UDP socket", "use the socket itself")
    detach = unsupported("detach of a UDP socket", "use the socket itself")

    def _resolve(self, call: str, address: Any) -> Endpoint:
        has_port = isinstance(address, tuple) and len(address) >= 2 and isinstance(address[1], int)
        if not (has_port and isinstance(address[0], str | bytes)):
            raise TypeError(f"{call}: invalid address {address!r}: must be a tuple of a host and an integer port")
        if not 0 <= address[1] <= 65_535:
            raise OverflowError(f"{call}: invalid port {address[1]}: must be between 0 and 65535")
        return _state_of(self, call).host.resolver.resolve(call, address[0], self.family), address[1]

    def _route(self, call: str, address: Any) -> Endpoint:
        """Checks that the socket can reach a destination, and binds the socket if necessary."""
        (target, port), state = self._resolve(call, address), _states[self]
        if target.is_unspecified:
            target = state.host.resolver.resolve(call, "127.0.0.1" if target.version == 4 else "::1")
        if self.family == socket.AF_INET6 and target.version == 4 and _get_option(self, _IPV6, "IPV6_V6ONLY"):
            _fail(errno.ENETUNREACH, call)
        if _is_broadcast(target) and not _get_option(self, socket.SOL_SOCKET, "SO_BROADCAST"):
            _fail(errno.EACCES, f"{call} to a broadcast address without SO_BROADCAST")
        is_remote = not (target.is_loopback or target.is_multicast or _is_broadcast(target))
        if state.address.is_loopback and is_remote and target not in state.host.addresses.values():
            _fail(errno.EINVAL, f"{call} from a loopback address to another host")
        if not state.port:
            state.host.bind(self, state.address, 0)
        return target, port

    def bind(self, address: Any) -> None:
        (local, port), state = self._resolve("bind", address), _states[self]
        if state.port:
            _fail(errno.EINVAL, "bind")
        if not (local.is_unspecified or local.is_loopback or local.is_multicast or _is_broadcast(local)):
            if is_in_network(local) and local != state.host.addresses[local.version]:
                _fail(errno.EADDRNOTAVAIL, f"bind to {local} on {state.host.name}")
            local = state.host.addresses[local.version]  # Native code can still find the machine's own addresses.
        state.host.bind(self, local, port)

    def connect(self, address: Any) -> None:
        _states[self].peer = self._route("connect", address)

    def connect_ex(self, address: Any) -> int:
        try:
            self.connect(address)
        except OSError as error:
            return error.errno or errno.EINVAL
        return 0

    def getsockname(self) -> Any:
        address = (state := _state_of(self, "getsockname")).address
        if state.peer and address.is_unspecified:
            address = peer if (peer := state.peer[0]).is_loopback else state.host.addresses[peer.version]
        return to_socket_address(self.family, address, state.port)

    def getpeername(self) -> Any:
        peer = _state_of(self, "getpeername").peer or _fail(errno.ENOTCONN, "getpeername")
        return to_socket_address(self.family, *peer)

    def shutdown(self, how: int) -> None:
        self.getpeername()

    def setsockopt(self, level: int, option: int, *value: Any) -> None:
        """Keeps the options of multicast groups from the kernel, which would announce a group on the real network."""
        groups, key = _state_of(self, "setsockopt").groups, (level, option)
        if key in _JOIN_OPTIONS or key in _LEAVE_OPTIONS:
            if not (group := ip_address(bytes(value[0])[: 4 if level == _IP else 16])).is_multicast:
                _fail(errno.EINVAL, f"setsockopt with the multicast group {group}")
            groups.add(group) if key in _JOIN_OPTIONS else groups.discard(group)
        elif key in _SOURCE_FILTER_OPTIONS:
            unsupported(f"setsockopt with option {option}", "join groups with IP_ADD_MEMBERSHIP or IPV6_JOIN_GROUP")()
        elif key not in _INTERFACE_OPTIONS:
            _socket.socket.setsockopt(self, level, option, *value)

    def _send(self, call: str, buffers: Iterable[Any], address: Any) -> int:
        state, data = _state_of(self, call), b"".join(buffers)
        destination = state.peer if address is None else self._route(call, address)
        state.host.send(self, call, data, destination or _fail(errno.EDESTADDRREQ, call))
        return len(data)

    def send(self, data: Any, flags: int = 0) -> int:
        return self._send("send", [data], None)

    def sendall(self, data: Any, flags: int = 0) -> None:
        self._send("sendall", [data], None)

    def sendto(self, data: Any, *flags_and_address: Any) -> int:
        return self._send("sendto", [data], flags_and_address[-1])

    def sendmsg(self, buffers: Any, ancdata: Any = (), flags: int = 0, address: Any = None) -> int:
        return self._send("sendmsg", buffers, address)

    def _receive(self, call: str, size: int, flags: int, ancillary_size: int = 0) -> tuple[bytes, list[Any], int, Any]:
        state = _state_of(self, call)
        if flags & getattr(socket, "MSG_ERRQUEUE", 0):  # There are no ICMP errors.
            _fail(errno.EAGAIN, call)
        while not state.inbox:
            if not self.getblocking() or flags & getattr(socket, "MSG_DONTWAIT", 0):
                _fail(errno.EAGAIN, call)
            state.arrival.clear()
            state.host.loop.wait_in_job(call, state.arrival, self.gettimeout())
        data, source, address = state.inbox[0] if flags & socket.MSG_PEEK else state.inbox.popleft()
        ancillary: list[Any] = []
        if ancillary_size and address.version == 4 and _get_option(self, _IP, "IP_PKTINFO"):
            info = struct.pack("I4s4s", INTERFACE_INDEX, state.host.addresses[4].packed, address.packed)
            ancillary.append((_IP, socket.IP_PKTINFO, info))
        if ancillary_size and self.family == socket.AF_INET6 and _get_option(self, _IPV6, "IPV6_RECVPKTINFO"):
            ancillary.append(
                (_IPV6, socket.IPV6_PKTINFO, struct.pack("16sI", to_ipv6(address).packed, INTERFACE_INDEX))
            )
        return data[:size], ancillary, socket.MSG_TRUNC * (len(data) > size), to_socket_address(self.family, *source)

    def _receive_into(self, call: str, buffers: Iterable[Any], size: int, flags: int, ancillary_size: int = 0) -> Any:
        views = [memoryview(buffer).cast("B") for buffer in buffers]
        data, *details = self._receive(call, size or sum(map(len, views)), flags, ancillary_size)
        count = len(data)
        for view in views:
            part, data = data[: len(view)], data[len(view) :]
            view[: len(part)] = part
        return count, *details

    def recv(self, bufsize: int, flags: int = 0) -> bytes:
        return self._receive("recv", bufsize, flags)[0]

    def recvfrom(self, bufsize: int, flags: int = 0) -> Any:
        return self._receive("recvfrom", bufsize, flags)[::3]

    def recvmsg(self, bufsize: int, ancbufsize: int = 0, flags: int = 0) -> Any:
        return self._receive("recvmsg", bufsize, flags, ancbufsize)

    def recv_into(self, buffer: Any, nbytes: int = 0, flags: int = 0) -> Any:
        return self._receive_into("recv_into", [buffer], nbytes, flags)[0]

    def recvfrom_into(self, buffer: Any, nbytes: int = 0, flags: int = 0) -> Any:
        return self._receive_into("recvfrom_into", [buffer], nbytes, flags)[::3]

    def recvmsg_into(self, buffers: Any, ancbufsize: int = 0, flags: int = 0) -> Any:
        return self._receive_into("recvmsg_into", buffers, 0, flags, ancbufsize)

    def close(self) -> None:
        if state := _states.pop(self, None):
            state.host.release(self, state.port)
        super().close()
