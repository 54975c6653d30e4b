"""Tests the virtual UDP sockets and the name lookups of ``asyncio_application``."""

import asyncio
import errno
import gc
import select
import selectors
import socket
import struct
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from socket import AF_INET, AF_INET6, IPPROTO_IP, IPPROTO_IPV6, SO_BROADCAST, SO_REUSEADDR, SOL_SOCKET, gethostbyname
from typing import Any

import ifaddr
import pytest

from peerster import Application, EventLoop, Network, PeersterError, asyncio_application
from peerster._addresses import Directory
from peerster.testing import StartNetwork, StartNode

from .test_asyncio_application import Inbox, bind, run
from .test_handler_outputs import report

pytestmark = pytest.mark.filterwarnings("error")
needs_linux = pytest.mark.skipif(sys.platform != "linux", reason="uses options of Linux")

N1, N2, N3 = "198.18.0.1", "198.18.0.2", "198.18.0.3"
GROUP = "239.255.0.1"
MEMBERSHIP = socket.inet_aton(GROUP) + bytes(4)


@pytest.fixture
def network(create_network: StartNetwork) -> Iterator[Network]:
    with create_network(None, nodes=3, join="n1") as network:
        network.await_converged()
        yield network


def udp(host: str | None = None, port: int = 0, *options: Any, family: int = AF_INET) -> socket.socket:
    sock = socket.socket(family, socket.SOCK_DGRAM)
    KEPT.append(sock)
    sock.setblocking(False)
    for level, option, value in options:
        sock.setsockopt(level, option, value)
    if host is not None:
        sock.bind((host, port))
    return sock


KEPT: list[socket.socket] = []
"""Prevents the warning about a dropped socket. The end of an application closes its sockets."""


def drain(sock: socket.socket) -> list[tuple[bytes, str]]:
    received = list[tuple[bytes, str]]()
    while True:
        try:
            data, address = sock.recvfrom(100)
        except BlockingIOError:
            return sorted(received)
        received.append((data, address[0]))


@contextmanager
def fails_with(code: int) -> Iterator[None]:
    with pytest.raises(OSError) as caught:
        yield
    assert caught.value.errno == code


def test_a_node_keeps_its_address_whatever_its_name(create_network: StartNetwork) -> None:
    async def main(app: Application) -> object:
        return app.address, gethostbyname("10.0.0.1"), gethostbyname("zoë."), socket.gethostbyaddr(N3)[0]

    with create_network([("Zoë", "10.0.0.1"), ("Zoë", "7")]) as network, EventLoop(network) as loop:
        tasks = loop.start(asyncio_application(main))
        assert tasks["Zoë"].result() == (N1, N2, N1, "7")
        network.remove("10.0.0.1")
        network["7"].restart()
        network.add_node("late")
        loop.run_for(1)
        assert [tasks[name].result()[0] for name in ("7", "late")] == [N3, "198.18.0.4"]  # type: ignore[index]


def test_the_largest_network_has_distinct_addresses_without_broadcast_addresses() -> None:
    class Large:
        def _node_names(self) -> list[str]:
            return [f"n{number}" for number in range(1, 100_001)]

    directory = Directory(Large(), is_network=True)
    assert [str(directory.address_of(name)) for name in ("n254", "n255")] == ["198.18.0.254", "198.18.1.1"]
    assert len(set(directory.addresses.values())) == 100_000


def test_lookups_find_nodes_localhost_and_numeric_addresses(network: Network) -> None:
    async def main(app: Application) -> None:
        async def find(host: Any, port: Any = 53, **options: Any) -> Any:
            (info,) = await asyncio.get_running_loop().getaddrinfo(host, port, type=socket.SOCK_DGRAM, **options)
            return info[4][:2]

        assert await find("n2") == await find(b"n2", "53") == await find(N2) == (N2, 53)
        assert await find("n2", family=AF_INET6) == ("2001:2::c612:2", 53)
        assert await find(None) == await find("localhost") == ("127.0.0.1", 53)
        assert await find(None, flags=socket.AI_PASSIVE) == await find("") == ("0.0.0.0", 53)
        assert gethostbyname(socket.gethostname()) == socket.gethostbyname_ex(app.name)[2][0] == app.address
        assert socket.getfqdn() == app.name
        assert await asyncio.get_running_loop().getnameinfo((N2, 1)) == ("n2", "1")
        assert socket.getnameinfo((N2, 1), socket.NI_NUMERICHOST) == (N2, "1")
        assert [each.ip for adapter in ifaddr.get_adapters() for each in adapter.ips] == [app.address]
        with pytest.raises(socket.gaierror, match="getaddrinfo: 'n9' is not a node"):
            await find("n9")
        with pytest.raises(socket.gaierror, match="not a numeric address"):
            await find("n2", flags=socket.AI_NUMERICHOST)
        with pytest.raises(socket.herror, match="gethostbyaddr"):
            socket.gethostbyaddr("198.18.0.9")
        with pytest.raises(socket.gaierror, match="sendto: 'n9'"):
            udp().sendto(b"", ("n9", 1))
        with pytest.raises(TypeError, match="bind: invalid address"):
            udp().bind((None, 1))

    run(network, main)


def test_connect_selects_the_local_address_and_the_peer(network: Network) -> None:
    async def main(app: Application) -> None:
        sock, other = udp(), udp("", 7)
        assert sock.getsockname() == ("0.0.0.0", 0)
        with fails_with(errno.ENOTCONN):
            sock.getpeername()
        with fails_with(errno.EDESTADDRREQ):
            sock.send(b"")
        sock.connect(("192.0.2.1", 80))
        host, port = sock.getsockname()
        assert (host, port >= 49_152) == (app.address, True)
        assert sock.connect_ex((app.name, 7)) == 0
        other.sendto(b"peer", (host, port))
        udp().sendto(b"other", (host, port))
        sock.sendall(b"hello")
        await asyncio.sleep(1)
        assert (drain(sock), other.recvfrom(9)) == ([(b"peer", host)], (b"hello", (host, port)))
        sock.close()
        with fails_with(errno.EBADF):
            sock.send(b"")

    run(network, main)


def test_a_bound_address_selects_the_datagrams(network: Network) -> None:
    async def main(app: Application) -> object:
        loopback, own, wildcard = udp("127.0.0.1", 1), udp(app.name, 1), udp("", 2)
        await asyncio.sleep(1)
        if app.name == "n2":
            with fails_with(errno.EINVAL):
                loopback.sendto(b"", ("n1", 1))
            with fails_with(errno.EADDRNOTAVAIL):
                udp("n1", 3)
            assert udp("192.0.2.1").getsockname()[0] == N2  # Stands for an address of the machine.
        for port in 1, 2:
            udp().sendto(b"x", ("LocalHost" if app.name == "n1" else "n1", port))
        await asyncio.sleep(1)
        return [[sender for _, sender in drain(sock)] for sock in (loopback, own, wildcard)]

    assert run(network, main)[0] == [["127.0.0.1"], [N2, N3], ["127.0.0.1", N2, N3]]


@pytest.mark.parametrize("option", [SO_REUSEADDR, socket.SO_REUSEPORT])
def test_sockets_share_a_port_only_if_both_allow_it(network: Network, option: int) -> None:
    async def main(app: Application) -> None:
        reuse = SOL_SOCKET, option, 1
        first, specific, last = udp("", 1, reuse), udp(app.name, 1, reuse), udp("", 1, reuse)
        with fails_with(errno.EADDRINUSE):
            udp(app.name, 1)
        udp("", 2).close()
        udp("", 2)
        with fails_with(errno.EADDRINUSE):
            udp("", 2, reuse)
        for host in app.name, "localhost":
            udp().sendto(b"x", (host, 1))
        await asyncio.sleep(1)
        assert [drain(sock) for sock in (first, specific, last)] == [[], [(b"x", app.address)], [(b"x", "127.0.0.1")]]

    run(network, main)


@pytest.mark.parametrize("host", ["<broadcast>", "255.255.255.255", "198.19.255.255", "198.18.0.255"])
def test_a_broadcast_reaches_all_nodes_despite_a_partition_of_one(network: Network, host: str) -> None:
    async def main(app: Application) -> object:
        sock = udp("", 1)
        with fails_with(errno.EACCES):
            sock.sendto(b"", (host, 1))
        sock.setsockopt(SOL_SOCKET, SO_BROADCAST, 1)
        await asyncio.sleep(0.1)
        sock.sendto(b"x", (host, 1))
        await asyncio.sleep(1)
        return [sender for _, sender in drain(sock)]

    network.partition(["n3"])
    assert run(network, main) == [[N1, N2], [N1, N2], [N3]]


@pytest.mark.parametrize("has_loop", [False, True])
def test_multicast_reaches_the_sockets_that_have_joined(network: Network, has_loop: bool) -> None:
    async def main(app: Application) -> object:
        reuse, join = (SOL_SOCKET, SO_REUSEADDR, 1), (IPPROTO_IP, socket.IP_ADD_MEMBERSHIP, MEMBERSHIP)
        sockets = [udp("", 1, reuse, join), udp(GROUP, 1, reuse, join), udp("", 1, reuse)]
        if app.name == "n3":
            sockets[0].setsockopt(IPPROTO_IP, socket.IP_DROP_MEMBERSHIP, MEMBERSHIP)
        await asyncio.sleep(1)
        if app.name == "n1":
            interface = IPPROTO_IP, socket.IP_MULTICAST_IF, socket.inet_aton(app.address)
            sender = udp(None, 0, interface, (IPPROTO_IP, socket.IP_MULTICAST_LOOP, has_loop))
            sender.sendto(b"x", (GROUP, 1))
            sender.sendto(b"another group", ("239.255.0.2", 1))
        await asyncio.sleep(1)
        return [drain(sock) for sock in sockets]

    once = [(b"x", N1)]
    assert run(network, main) == [[once * has_loop, once * has_loop, []], [once, once, []], [[], once, []]]


@needs_linux
def test_ipv6_sockets_use_both_addresses_of_a_node(network: Network) -> None:
    async def main(app: Application) -> object:
        join = IPPROTO_IPV6, socket.IPV6_JOIN_GROUP, socket.inet_pton(AF_INET6, "ff02::fb") + bytes(4)
        dual = udp("::", 1, (IPPROTO_IPV6, socket.IPV6_V6ONLY, 0), family=AF_INET6)
        only, ipv4 = udp("::", 2, (IPPROTO_IPV6, socket.IPV6_V6ONLY, 1), join, family=AF_INET6), udp("", 2)
        with fails_with(errno.EADDRINUSE):
            udp("", 1)
        with fails_with(errno.ENETUNREACH):
            only.sendto(b"", (f"::ffff:{N1}", 1))
        await asyncio.sleep(1)
        if app.name == "n2":
            ipv4.sendto(b"4", ("n1", 1))
            only.sendto(b"6", ("n1", 1))
            dual.sendto(b"mapped", (f"::ffff:{N1}", 2, 0, 0))
            dual.sendto(b"group", ("ff02::fb%eth0", 2))
        await asyncio.sleep(1)
        return [drain(sock) for sock in (dual, only, ipv4)]

    n2 = "2001:2::c612:2"
    assert run(network, main)[0] == [[(b"4", f"::ffff:{N2}"), (b"6", n2)], [(b"group", n2)], [(b"mapped", N2)]]


@needs_linux
def test_every_form_of_receive_returns_one_datagram(network: Network) -> None:
    async def main(app: Application) -> None:
        sock, buffer, other = udp("", 1, (IPPROTO_IP, socket.IP_PKTINFO, 1)), bytearray(4), bytearray(4)
        address = app.address, 1
        for _ in range(5):
            assert sock.sendmsg([b"abc", memoryview(b"def")], [], 0, address) == 6
        await asyncio.sleep(1)
        assert sock.recv(9, socket.MSG_PEEK) == sock.recv(9) == b"abcdef"
        info = IPPROTO_IP, socket.IP_PKTINFO, struct.pack("I", 1) + socket.inet_aton(app.address) * 2
        assert sock.recvmsg(2, 100) == (b"ab", [info], socket.MSG_TRUNC, address)
        assert (sock.recv_into(buffer, 1), bytes(buffer)) == (1, b"a\0\0\0")
        assert (sock.recvfrom_into(buffer), bytes(buffer)) == ((4, address), b"abcd")
        assert (sock.recvmsg_into([buffer, other]), bytes(other)) == ((6, [], 0, address), b"ef\0\0")
        assert drain(sock) == []

    run(network, main)


def test_the_loop_waits_for_sockets(network: Network) -> None:
    async def main(app: Application) -> None:
        loop, server, client, received = asyncio.get_running_loop(), udp("", 1), udp(), list[bytes]()
        await loop.sock_connect(client, (app.name, 1))
        loop.call_later(1, client.send, b"request")
        data, address = await loop.sock_recvfrom(server, 100)
        await loop.sock_sendto(server, data, address)
        assert await loop.sock_recv(client, 100) == b"request"
        for _ in range(300):  # Needs several handlers.
            await loop.sock_sendall(client, b"x")
        await asyncio.sleep(1)
        loop.add_reader(server, lambda: received.append(server.recv(1)))
        loop.add_writer(client.fileno(), lambda: received.append(b"writable" * loop.remove_writer(client)))
        await asyncio.sleep(1)
        assert sorted(received) == [b"writable", *[b"x"] * 300]
        assert loop.remove_reader(server)

    run(network, main)


def test_an_executor_job_blocks_in_network_time(network: Network) -> None:
    async def main(app: Application) -> None:
        sock, start = udp("", 1), app.time()
        sock.settimeout(5)
        asyncio.get_running_loop().call_later(7, sock.sendto, b"x", ("localhost", 1))
        with pytest.raises(TimeoutError):
            await asyncio.to_thread(sock.recv, 1)
        assert await asyncio.to_thread(sock.recv, 1) == b"x"
        assert app.time() - start == pytest.approx(7, abs=0.01)

    run(network, main)


def test_a_restart_closes_the_sockets_without_a_warning(network: Network) -> None:
    async def main(app: Application) -> None:
        sock = socket.socket(type=socket.SOCK_DGRAM)
        sock.bind(("", 1))
        await asyncio.to_thread(sock.recv, 1)

    with EventLoop(network) as loop:
        tasks = loop.start(asyncio_application(main))
        network["n1"].restart()
        loop.run_for(1)
        assert not tasks["n1"].done()
    del loop, tasks
    gc.collect()


def test_a_subclass_of_socket_is_virtual(network: Network) -> None:
    class Loud(socket.socket):
        def sendto(self, data: Any, *address: Any) -> int:
            return socket.socket.sendto(self, data.upper(), *address) + super().sendto(data, *address)

    async def main(app: Application) -> object:
        server = udp("", 1)
        with Loud(type=socket.SOCK_DGRAM) as sock:
            sock.sendto(b"x", (app.name, 1))
        await asyncio.sleep(1)
        return drain(server)

    assert run(network, main)[0] == [(b"X", N1), (b"x", N1)]


def test_a_socket_of_the_test_is_refused_unless_the_application_binds_or_adopts_it(network: Network) -> None:
    outside, unbound = udp("127.0.0.1"), udp()

    async def main(app: Application) -> None:
        address = outside.getsockname()
        with pytest.raises(NotImplementedError, match=r"sendto on .* a socket from outside"):
            outside.sendto(b"x", address)
        with pytest.raises(NotImplementedError, match="recv on"):
            outside.recv(1)
        unbound.bind((app.name, 1))
        assert unbound.getsockname() == (N1, 1)
        transport, inbox = await asyncio.get_running_loop().create_datagram_endpoint(Inbox, sock=outside)
        transport.sendto(b"y", address)
        assert await inbox.get() == (b"y", address)

    with EventLoop(network) as loop:
        loop.run_until(loop.start(asyncio_application(main), "n1")["n1"].done)


@pytest.mark.parametrize(
    ("name", "call"),
    [
        ("a blocking recvfrom", lambda sock: sock.setblocking(True) or sock.recvfrom(1)),
        ("select.select", lambda sock: select.select([sock], [], [], 0)),
        ("select.poll", lambda sock: select.poll().register(sock)),
        ("SelectSelector.register", lambda sock: selectors.SelectSelector().register(sock, selectors.EVENT_READ)),
        ("sendto with 8,181 bytes", lambda sock: sock.sendto(bytes(8_181), ("n1", 1))),
        ("setsockopt with option 42", lambda sock: sock.setsockopt(IPPROTO_IP, 42, b"")),
        ("dup", lambda sock: sock.dup()),
        ("add_reader", lambda sock: asyncio.get_running_loop().add_reader(0, print)),
    ],
)
def test_an_unsupported_call_is_named(network: Network, name: str, call: Any) -> None:
    async def main(app: Application) -> None:
        call(udp())

    with pytest.raises(PeersterError, match=f"does not support {name}"):
        run(network, main)


def test_tcp_reaches_a_local_database_but_no_node(network: Network) -> None:
    async def main(app: Application) -> None:
        with socket.create_connection(("localhost", database.getsockname()[1])) as connection:
            connection.sendall(b"query")
        with socket.socket() as sock, pytest.raises(NotImplementedError, match="TCP"):
            sock.connect(("n1", 80))

    with socket.create_server(("127.0.0.1", 0)) as database:
        run(network, main)
        with database.accept()[0] as connection:
            assert connection.recv(9) == b"query"


async def greet(app: Application) -> object:
    """Broadcasts until another node has sent a datagram, and returns the name of that node."""
    transport, inbox = await bind(9)
    sender = udp(None, 0, (SOL_SOCKET, SO_BROADCAST, 1))
    while True:
        sender.sendto(b"hello", ("<broadcast>", 9))
        await asyncio.sleep(0.05)
        while not inbox.empty():
            if (host := inbox.get_nowait()[1][0]) != app.address:
                transport.sendto(b"hello", (host, 9))
                return socket.gethostbyaddr(host)[0]


@pytest.mark.slow
def test_sockets_are_virtual_on_the_local_engine(peerster_network: StartNetwork) -> None:
    assert run(peerster_network(nodes=2, engine="local"), greet) == ["n2", "n1"]


@pytest.mark.slow
def test_a_standalone_node_finds_its_peers(peerster_node: StartNode) -> None:
    alice, bob = peerster_node("alice"), peerster_node("bob")
    alice.add_peer(bob)
    alice.await_message(bob.send("a route"))

    async def main(app: Application) -> object:
        await asyncio.get_running_loop().create_datagram_endpoint(Inbox, (app.address, 1))
        udp(None, 0, (SOL_SOCKET, SO_BROADCAST, 1)).sendto(b"hello", ("<broadcast>", 9))
        return socket.gethostbyaddr(gethostbyname("bob"))[0]

    with bob.watch() as watch, EventLoop(alice) as loop:
        task = loop.start(asyncio_application(main))["alice"]
        loop.run_until(task.done)
        assert task.result() == "bob"
        assert next(message for message in watch if message.best_effort).text.endswith(" hello")


def test_a_report_shows_ports_sizes_and_printable_runs(network: Network) -> None:
    async def main(app: Application) -> None:
        sock = udp("", 5_353)
        sock.sendto(bytes(range(128, 138)) + b"ping" + b"\xff", ("n2", 9_000))
        sock.sendto(b"hello", (GROUP, 53))
        await asyncio.sleep(1)

    with EventLoop(network) as loop:
        loop.run_until(loop.start(asyncio_application(main), "n1")["n1"].done)
    text = report(network).text
    assert 'to n2: port 5353→9000 [15 bytes: 80818283848586878889 "ping" ff]' in text
    assert f"to n3: port 5353→{GROUP}:53 hello" in text


SYSTEM_CALLS = """
import asyncio, socket, sys, peerster

async def main(app):
    loop = asyncio.get_running_loop()
    transport, _ = await loop.create_datagram_endpoint(asyncio.DatagramProtocol, (app.name, 47_001), ("n1", 47_001))
    transport.sendto(b"hello")
    with socket.socket(type=socket.SOCK_DGRAM) as sock:
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_BROADCAST, 1)
        sock.setsockopt(socket.IPPROTO_IP, socket.IP_ADD_MEMBERSHIP, socket.inet_aton("239.255.0.1") + bytes(4))
        for host in "n2", "localhost", "<broadcast>", "239.255.0.1":
            sock.sendto(b"hello", (host, 47_001))
    return socket.getaddrinfo("n2", 1), socket.gethostbyname("n2"), socket.getfqdn(), socket.gethostbyaddr(app.address)

def record(event, arguments):
    is_ip_call = event.startswith("socket.") and getattr([*arguments, None][0], "family", None) != socket.AF_UNIX
    if is_ip_call and event != "socket.__new__":
        print(event)

with peerster.Network.start(nodes=2) as network, peerster.EventLoop(network) as loop:
    sys.addaudithook(record)
    tasks = loop.start(peerster.asyncio_application(main))
    loop.run_for(1)
    print(*[task.result()[1] for task in tasks.values()])
    socket.gethostbyname("127.0.0.1")
"""


@pytest.mark.slow
def test_no_datagram_or_lookup_reaches_the_operating_system() -> None:
    """Python raises an audit event before each such system call. The last lookup is real, and serves as a control."""
    output = subprocess.run([sys.executable, "-c", SYSTEM_CALLS], capture_output=True, text=True, check=True)
    assert output.stdout.splitlines() == [f"{N2} {N2}", "socket.gethostbyname"]


def test_a_real_socket_receives_nothing(network: Network) -> None:
    async def main(app: Application) -> None:
        udp().sendto(b"plain", address)
        (await bind(0, address))[0].sendto(b"transport")
        await asyncio.sleep(1)

    with udp("127.0.0.1") as real:
        address = real.getsockname()
        run(network, main)
        real.sendto(b"control", address)
        real.setblocking(True)
        assert real.recv(100) == b"control"
