"""aioquic: a stream of 20 kB is echoed intact, despite faults of the links."""

import asyncio
import datetime
import ssl

from aioquic.asyncio import connect, serve
from aioquic.quic.configuration import QuicConfiguration
from cryptography import x509
from cryptography.hazmat.primitives.asymmetric import ed25519

import peerster

KEY = ed25519.Ed25519PrivateKey.from_private_bytes(bytes(32))
NAME = x509.Name.from_rfc4514_string("CN=n1")
CERTIFICATE = (
    x509.CertificateBuilder(
        NAME, NAME, KEY.public_key(), 1, datetime.datetime(1990, 1, 1), datetime.datetime(2090, 1, 1)
    )
    .add_extension(x509.SubjectAlternativeName([x509.DNSName("n1")]), critical=False)
    .sign(KEY, None)
)
CHUNK = bytes(range(200)) * 10


async def server(app):
    async def echo(reader, writer):
        writer.write(await reader.read())
        writer.write_eof()

    configuration = QuicConfiguration(
        is_client=False, alpn_protocols=["echo"], certificate=CERTIFICATE, private_key=KEY
    )
    await serve(
        "0.0.0.0", 4433, configuration=configuration, stream_handler=lambda *ends: asyncio.create_task(echo(*ends))
    )


async def client(app):
    await asyncio.sleep(app.random.uniform(0, 2))
    configuration = QuicConfiguration(alpn_protocols=["echo"], verify_mode=ssl.CERT_NONE)
    async with connect("n1", 4433, configuration=configuration) as connection:
        reader, writer = await connection.create_stream()
        for _ in range(10):
            writer.write(CHUNK)
            await asyncio.sleep(0.3)
        writer.write_eof()
        assert await reader.read() == CHUNK * 10


def test_echo(peerster_network):
    network = peerster_network(nodes=2, join="n1")
    network.await_converged()
    with peerster.EventLoop(network) as loop:
        loop.start(peerster.asyncio_application(server), "n1")
        clients = loop.start(peerster.asyncio_application(client), "n2")
        network.inject_random_faults(5, kinds=["partition", "pause", "loss", "duplication", "delay"])
        loop.run_until(lambda: "n2" in clients and clients["n2"].done())
