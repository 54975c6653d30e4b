"""aiocoap: each confirmable POST of several blocks arrives intact and takes effect once."""

import asyncio

import aiocoap
import aiocoap.resource

import peerster

BODIES = [bytes([number]) * 3_000 for number in range(5)]


def test_posts(peerster_network):
    stored = []

    class Store(aiocoap.resource.Resource):
        async def render_post(self, request):
            stored.append(request.payload)
            return aiocoap.Message(payload=request.payload)

    async def server(app):
        site = aiocoap.resource.Site()
        site.add_resource(["store"], Store())
        return await aiocoap.Context.create_server_context(site)

    async def client(app):
        context = await aiocoap.Context.create_client_context()
        for body in BODIES:
            await asyncio.sleep(0.5)
            request = aiocoap.Message(code=aiocoap.POST, uri="coap://n1/store", payload=body)
            assert (await context.request(request).response).payload == body

    network = peerster_network(nodes=2, join="n1")
    network.await_converged()
    with peerster.EventLoop(network) as loop:
        loop.start(peerster.asyncio_application(server), "n1")
        clients = loop.start(peerster.asyncio_application(client), "n2")
        network.inject_random_faults(5, kinds=["partition", "pause", "loss", "duplication", "delay"])
        loop.run_until(clients["n2"].done, timeout=200)
        assert stored == BODIES
