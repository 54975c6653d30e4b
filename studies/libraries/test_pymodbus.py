"""pymodbus: over UDP, a read that succeeds returns the register that it has asked for."""

import asyncio
from contextlib import suppress

from pymodbus import ModbusException
from pymodbus.client import AsyncModbusUdpClient
from pymodbus.server import ModbusUdpServer
from pymodbus.simulator import DataType, SimData, SimDevice

import peerster


async def server(app):
    device = SimDevice(1, simdata=[SimData(0, values=list(range(100, 120)), datatype=DataType.REGISTERS)])
    await ModbusUdpServer(device, address=("0.0.0.0", 502)).serve_forever()


async def client(app):
    modbus, values = AsyncModbusUdpClient("n1"), {}
    await modbus.connect()
    for register in range(20):
        await asyncio.sleep(0.3)
        with suppress(ModbusException):
            values[register] = (await modbus.read_holding_registers(register)).registers
    assert all(value == [100 + register] for register, value in values.items()), "a read has returned another register"
    assert 19 in values, "the client has not recovered"


def test_reads(peerster_network):
    network = peerster_network(nodes=2, join="n1")
    network.await_converged()
    with peerster.EventLoop(network) as loop:
        loop.start(peerster.asyncio_application(server), "n1")
        clients = loop.start(peerster.asyncio_application(client), "n2")
        network.inject_random_faults(5, kinds=["partition", "pause", "loss", "duplication", "delay"])
        loop.run_until(clients["n2"].done, timeout=300)
