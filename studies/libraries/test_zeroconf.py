"""zeroconf: a browser on one node finds the service that another node has registered."""

import asyncio

from zeroconf import ServiceInfo
from zeroconf.asyncio import AsyncServiceBrowser, AsyncZeroconf

import peerster

KIND = "_demo._udp.local."


def test_discovery(peerster_network):
    found = set()

    async def publisher(app):
        async with AsyncZeroconf() as responder:
            info = ServiceInfo(KIND, f"{app.name}.{KIND}", port=80, parsed_addresses=["192.0.2.9"])
            await responder.async_register_service(info, allow_name_change=True)
            await asyncio.Event().wait()

    async def browser(app):
        async with AsyncZeroconf() as responder:
            AsyncServiceBrowser(responder.zeroconf, KIND, handlers=[lambda name, **_: found.add(name)])
            await asyncio.Event().wait()

    network = peerster_network(nodes=2, join="n1")
    network.await_converged()
    with peerster.EventLoop(network) as loop:
        loop.start(peerster.asyncio_application(publisher), "n1")
        loop.start(peerster.asyncio_application(browser), "n2")
        network.inject_random_faults(5)
        loop.run_until(lambda: f"n1.{KIND}" in found, timeout=30)
