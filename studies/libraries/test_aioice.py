"""aioice: two agents exchange candidates through the test, connect, and pass a datagram."""

import asyncio

import aioice

import peerster


def test_connect(peerster_network):
    agents = {}

    async def main(app):
        agent = aioice.Connection(ice_controlling=app.name == "n1", use_ipv6=False)
        await agent.gather_candidates()
        agents[app.name] = agent
        await asyncio.sleep(1)
        other = agents["n2" if app.name == "n1" else "n1"]
        agent.remote_username, agent.remote_password = other.local_username, other.local_password
        for candidate in other.local_candidates:
            await agent.add_remote_candidate(aioice.Candidate.from_sdp(candidate.to_sdp()))
        await agent.add_remote_candidate(None)
        await agent.connect()
        for _ in range(10):
            await agent.send(b"hello")
            await asyncio.sleep(1)
        assert await agent.recv() == b"hello"

    network = peerster_network(nodes=2, join="n1")
    network.await_converged()
    with peerster.EventLoop(network) as loop:
        tasks = loop.start(peerster.asyncio_application(main))
        network.inject_random_faults(5, kinds=["partition", "pause", "loss", "duplication", "delay"])
        loop.run_until(lambda: [task.done() for task in tasks.values()] == [True, True], timeout=120)
