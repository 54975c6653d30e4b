"""dnspython: the asynchronous resolver gets the right answer from one of two name servers, despite faults."""

import asyncio

import dns.asyncresolver
import dns.message
import dns.rrset

import peerster


class NameServer(asyncio.DatagramProtocol):
    def connection_made(self, transport):
        self.transport = transport

    def datagram_received(self, data, address):
        query = dns.message.from_wire(data)
        name = query.question[0].name
        response = dns.message.make_response(query)
        response.answer.append(dns.rrset.from_text(name, 60, "IN", "TXT", name.labels[0].decode()))
        self.transport.sendto(response.to_wire(), address)


async def server(app):
    await asyncio.get_running_loop().create_datagram_endpoint(NameServer, local_addr=("0.0.0.0", 53))


async def client(app):
    resolver = dns.asyncresolver.Resolver(configure=False)
    resolver.nameservers = [await resolve(name) for name in ("n1", "n2")]
    for number in range(10):
        answer = await resolver.resolve(f"q{number}.example.", "TXT", lifetime=60)
        assert answer[0].strings == (b"q%d" % number,)
        await asyncio.sleep(0.5)


async def resolve(name):
    return (await asyncio.get_running_loop().getaddrinfo(name, 53))[0][4][0]


def test_queries(peerster_network):
    network = peerster_network(nodes=3, join="n1")
    network.await_converged()
    with peerster.EventLoop(network) as loop:
        loop.start(peerster.asyncio_application(server), "n1..n2")
        clients = loop.start(peerster.asyncio_application(client), "n3")
        network.inject_random_faults(5)
        loop.run_until(lambda: "n3" in clients and clients["n3"].done())
