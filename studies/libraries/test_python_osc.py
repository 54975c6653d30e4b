"""python-osc: a server receives a client's messages. The library's only UDP client uses a plain socket."""

import asyncio

from pythonosc.dispatcher import Dispatcher
from pythonosc.osc_server import AsyncIOOSCUDPServer
from pythonosc.udp_client import SimpleUDPClient

import peerster


def test_messages_arrive(peerster_network):
    received = []

    async def server(app):
        dispatcher = Dispatcher()
        dispatcher.map("/level", lambda _, value: received.append(value))
        await AsyncIOOSCUDPServer(("0.0.0.0", 9000), dispatcher, asyncio.get_running_loop()).create_serve_endpoint()

    async def client(app):
        sender = SimpleUDPClient("n1", 9000)
        for value in range(20):
            sender.send_message("/level", value)
            await asyncio.sleep(0.5)

    network = peerster_network(nodes=2, join="n1")
    network.await_converged()
    with peerster.EventLoop(network) as loop:
        loop.start(peerster.asyncio_application(server), "n1")
        loop.start(peerster.asyncio_application(client), "n2")
        network.inject_random_faults(5)
        loop.run_until(lambda: 19 in received, timeout=30)
