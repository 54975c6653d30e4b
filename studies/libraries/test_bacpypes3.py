"""bacpypes3: a client finds a device by broadcast, and reads a property that needs several segments."""

import asyncio
from contextlib import suppress

from bacpypes3.apdu import AbortPDU
from bacpypes3.app import Application
from bacpypes3.local.device import DeviceObject
from bacpypes3.local.networkport import NetworkPortObject

import peerster

DESCRIPTION = "0123456789" * 500


async def device(app):
    number = int(app.name[1:])
    identity = DeviceObject(objectIdentifier=("device", number), objectName=app.name, description=DESCRIPTION)
    port = NetworkPortObject(f"{app.address}/15", objectIdentifier=("network-port", 1), objectName="port")
    return Application.from_object_list([identity, port])


async def client(app):
    stack = await device(app)
    while not (found := await stack.who_is(1, 1)):
        await asyncio.sleep(1)
    for _ in range(12):
        await asyncio.sleep(0.5)
        value = None
        with suppress(AbortPDU):  # The client aborts a read on purpose if the first segment is late.
            value = await stack.read_property(found[0].pduSource, "device,1", "description")
        assert value in (DESCRIPTION, None), "a read has returned other data"
    assert value, "the client has not recovered"


def test_segmented_reads(peerster_network):
    network = peerster_network(nodes=2, join="n1")
    network.await_converged()
    with peerster.EventLoop(network) as loop:
        loop.start(peerster.asyncio_application(device), "n1")
        clients = loop.start(peerster.asyncio_application(client), "n2")
        network.inject_random_faults(5, kinds=["partition", "pause", "loss", "duplication", "delay"])
        loop.run_until(clients["n2"].done, timeout=120)
