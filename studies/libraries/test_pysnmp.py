"""pysnmp: a manager reads an agent's description with SNMPv2c, and each request ends with that value or a timeout."""

import asyncio

from pysnmp.carrier.asyncio.dgram import udp
from pysnmp.entity import config
from pysnmp.entity.rfc3413 import cmdrsp, context
from pysnmp.hlapi.v3arch import asyncio as snmp

import peerster


async def agent(app):
    engine = snmp.SnmpEngine()
    config.add_transport(engine, udp.DOMAIN_NAME, udp.UdpTransport().open_server_mode(("0.0.0.0", 161)))
    config.add_v1_system(engine, "area", "public")
    config.add_vacm_user(engine, 2, "area", "noAuthNoPriv", (1, 3, 6))
    cmdrsp.GetCommandResponder(engine, context.SnmpContext(engine))
    return engine


async def manager(app):
    engine, target = snmp.SnmpEngine(), await snmp.UdpTransportTarget.create(("n1", 161))
    description = snmp.ObjectType(snmp.ObjectIdentity("1.3.6.1.2.1.1.1.0"))
    for _ in range(12):
        await asyncio.sleep(0.5)
        error, _, _, values = await snmp.get_cmd(
            engine, snmp.CommunityData("public"), target, snmp.ContextData(), description
        )
        assert "timeout" in str(error) if error else "PySNMP" in str(values[0][1])
    assert not error


def test_requests(peerster_network):
    network = peerster_network(nodes=2, join="n1")
    network.await_converged()
    with peerster.EventLoop(network) as loop:
        loop.start(peerster.asyncio_application(agent), "n1")
        managers = loop.start(peerster.asyncio_application(manager), "n2")
        network.inject_random_faults(5, kinds=["partition", "pause", "loss", "duplication", "delay"])
        loop.run_until(managers["n2"].done)
