"""aiortc: a reliable data channel delivers every message once and in order."""

import asyncio

from aiortc import RTCConfiguration, RTCPeerConnection

import peerster

MESSAGES = [bytes([number]) * 2_000 for number in range(20)]


def test_data_channel(peerster_network):
    descriptions, received = {}, []

    async def exchange(name):
        while name not in descriptions:
            await asyncio.sleep(0.1)
        return descriptions[name]

    async def sender(app):
        connection = RTCPeerConnection(RTCConfiguration(iceServers=[]))
        channel = connection.createDataChannel("data")
        await connection.setLocalDescription(await connection.createOffer())
        descriptions["offer"] = connection.localDescription
        await connection.setRemoteDescription(await exchange("answer"))
        while channel.readyState != "open":
            await asyncio.sleep(0.1)
        for message in MESSAGES:
            channel.send(message)
            await asyncio.sleep(0.2)
        return connection

    async def receiver(app):
        connection = RTCPeerConnection(RTCConfiguration(iceServers=[]))
        connection.on("datachannel", lambda channel: channel.on("message", received.append))
        await connection.setRemoteDescription(await exchange("offer"))
        await connection.setLocalDescription(await connection.createAnswer())
        descriptions["answer"] = connection.localDescription
        return connection

    network = peerster_network(nodes=2, join="n1")
    network.await_converged()
    with peerster.EventLoop(network) as loop:
        loop.start(peerster.asyncio_application(sender), "n1")
        loop.start(peerster.asyncio_application(receiver), "n2")
        loop.run_until(lambda: bool(received))  # OpenSSL times the handshake's retransmissions with the real clock.
        network.inject_random_faults(5, kinds=["partition", "pause", "loss", "duplication", "delay"])
        loop.run_until(lambda: len(received) >= len(MESSAGES), timeout=120)
        assert received == MESSAGES
