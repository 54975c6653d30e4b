"""kademlia: after the faults, every node reads the last acknowledged write."""

import asyncio

from kademlia.network import Server

import peerster

NAMES = ["n1", "n2", "n3", "n4", "n5"]


async def peer(app):
    server, others = Server(ksize=3), [(name, 8468) for name in NAMES if name != app.name]
    await server.listen(8468)
    while not await server.bootstrap(others):
        await asyncio.sleep(1)
    if app.name != "n2":
        await asyncio.sleep(60)
        return await server.get("key")
    for value in "old", "new":
        await asyncio.sleep(3)
        while not await server.set("key", value):
            await asyncio.sleep(1)
            await server.bootstrap(others)
    return value


def test_acknowledged_write_is_read(peerster_network):
    network = peerster_network(nodes=5, join="n1")
    network.await_converged()
    with peerster.EventLoop(network) as loop:
        tasks = loop.start(peerster.asyncio_application(peer))
        loop.run_for(2)
        network.inject_random_faults(10, kinds=["partition", "loss", "delay", "duplication"])
        loop.run_until(lambda: all(task.done() for task in tasks.values()), timeout=200)
        assert {task.result() for task in tasks.values()} == {"new"}, "a node has read an old value or none"
