"""swim-protocol: after the faults have ended, every member sees the others online with their current metadata."""

import asyncio

from swimprotocol.members import Members
from swimprotocol.status import Status
from swimprotocol.udp import UdpConfig, UdpTransport
from swimprotocol.worker import Worker

import peerster

NAMES = ["n1", "n2", "n3"]


def test_members_agree(peerster_network):
    views = {}

    async def main(app):
        peers = [f"{name}:2001" for name in NAMES if name != app.name]
        metadata = {"started": str(app.time()).encode()}
        config = UdpConfig(local_name=f"{app.name}:2001", local_metadata=metadata, peers=peers, secret="test")
        members = views[app.name] = Members(config)
        worker = Worker(config, members)
        async with UdpTransport(config, worker), worker:
            await asyncio.Event().wait()

    def agree():
        truth = {view.local.name: (Status.ONLINE, dict(view.local.metadata)) for view in views.values()}
        others = [member for view in views.values() for member in view.non_local]
        return all((member.status, dict(member.metadata)) == truth[member.name] for member in others)

    network = peerster_network(nodes=3, join="n1")
    network.await_converged()
    with peerster.EventLoop(network) as loop:
        loop.start(peerster.asyncio_application(main))
        loop.run_until(agree)
        network.inject_random_faults(10)
        loop.run_for(10)
        loop.run_until(agree, timeout=30)
