"""The replacements that keep an asyncio application's datagrams and name lookups from the operating system.

Each replacement takes the application's ``Host``, the original function and the arguments of the call.
"""

import _socket
import select
import selectors
import socket
from collections.abc import Callable
from contextlib import suppress
from typing import Any

from peerster._addresses import IPV4_RANGE, is_in_network
from peerster._references import Place
from peerster._udp import INTERFACE_INDEX, Host, UdpSocket, is_udp, unsupported

refuse_tcp = unsupported("TCP connections", "use create_datagram_endpoint")


def _create_socket(host: Host, original: Any, sock: socket.socket, *args: Any, **options: Any) -> None:
    original(sock, *args, **options)
    if is_udp(sock):
        host.adopt(sock)


def _guard(name: str) -> Callable[..., Any]:
    """Replaces a method of the plain sockets. A TCP socket stays real, for example for a local database."""

    def call(host: Host, original: Any, sock: socket.socket, *args: Any, **options: Any) -> Any:
        if name in ("bind", "setsockopt") and is_udp(sock) and not isinstance(sock, UdpSocket):
            host.adopt(sock)  # The test has created the socket, and leaves its setup to the application.
        if isinstance(sock, UdpSocket):  # A subclass may also call socket.socket's method explicitly.
            return getattr(UdpSocket, name)(sock, *args, **options)
        if sock.family not in (socket.AF_INET, socket.AF_INET6):
            return original(sock, *args, **options)
        if sock.type != socket.SOCK_STREAM:
            unsupported(
                f"{name} on a raw socket or a socket from outside the application", "create a UDP socket in main"
            )()
        if name in ("bind", "connect", "connect_ex") and args[0][0]:
            address = host.resolver.resolve(name, args[0][0], sock.family)
            if is_in_network(address):
                if name != "bind":
                    refuse_tcp()
                address = host.resolver.resolve(name, "localhost", sock.family)
            args = ((args[0][0] if ":" in str(args[0][0]) else str(address), *args[0][1:]),)
        return original(sock, *args, **options)

    return call


def _check_selection(host: Host, call: str, *files: Any) -> None:
    """The real descriptor of a virtual socket never becomes readable, so a wait for it would last for real time."""
    if any(isinstance(file, UdpSocket) or (isinstance(file, int) and file in host.sockets) for file in files):
        unsupported(f"{call} with a UDP socket", "use loop.add_reader, or a blocking recv in asyncio.to_thread")()


def _select(host: Host, original: Any, readers: Any, *args: Any) -> Any:
    _check_selection(host, "select.select", *(readers := list(readers)))
    return original(readers, *args)


def _register(host: Host, original: Any, selector: Any, fileobj: Any, *args: Any, **options: Any) -> Any:
    _check_selection(host, f"{type(selector).__name__}.register", fileobj)
    return original(selector, fileobj, *args, **options)


class _Poll:
    """Wraps the result of ``select.poll``, whose methods cannot be replaced."""

    def __init__(self, host: Host, original: Any) -> None:
        self._host, self._poll = host, original()

    def register(self, file: Any, *args: Any) -> None:
        _check_selection(self._host, "select.poll", file)
        self._poll.register(file, *args)

    def __getattr__(self, name: str) -> Any:
        return getattr(self._poll, name)


def _look_up(name: str) -> Callable[..., Any]:
    return lambda host, _, /, *args, **options: getattr(host.resolver, name)(*args, **options)


def _list_adapters(host: Host, original: Any, include_unconfigured: bool = False) -> list[Any]:
    addresses = [ifaddr.IP(str(host.addresses[4]), IPV4_RANGE.prefixlen, "eth0")]
    return [ifaddr.Adapter("eth0", "eth0", addresses, index=INTERFACE_INDEX)]


_LOOKUPS = "gethostname gethostbyname gethostbyname_ex gethostbyaddr getnameinfo".split()
FUNCTIONS: dict[Place, Callable[..., Any]] = {
    (_socket, "getaddrinfo"): _look_up("getaddrinfo"),  # Called by socket.getaddrinfo.
    **{(module, name): _look_up(name) for name in _LOOKUPS for module in (socket, _socket)},
    (select, "select"): _select,
    **({(select, "poll"): _Poll} if hasattr(select, "poll") else {}),
}
with suppress(ImportError):  # Python cannot list the interfaces, so zeroconf, aioice and others use this package.
    import ifaddr

    FUNCTIONS[ifaddr, "get_adapters"] = _list_adapters

_GUARDED_METHODS = "bind setsockopt connect connect_ex send sendall sendto sendmsg recv recvfrom recvmsg".split()
_GUARDED_METHODS += ["recv_into", "recvfrom_into", "recvmsg_into"]
METHODS: dict[Place, Callable[..., Any]] = {
    (socket.socket, "__init__"): _create_socket,
    **{(socket.socket, name): _guard(name) for name in _GUARDED_METHODS if hasattr(socket.socket, name)},
    (selectors._BaseSelectorImpl, "register"): _register,
}
