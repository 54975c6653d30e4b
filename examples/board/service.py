"""Records every delivery in a network exactly once, even if this program or the nodes are killed.

Start two nodes and the service, each in its own terminal:

    peerster node --name=n1 --ui-port=10001 --gossip-addr=127.0.0.1:5001 --data=n1
    peerster node --name=n2 --ui-port=10002 --gossip-addr=127.0.0.1:5002 --data=n2 --peers=127.0.0.1:5001
    python examples/board/service.py board.db 127.0.0.1:10001 127.0.0.1:10002

Then publish a message and list the recorded deliveries:

    peerster send --address 10001 hello
    sqlite3 board.db 'SELECT * FROM deliveries'

Each delivery and its resume token are written in one transaction, so a restarted program continues after the last
delivery that it recorded. The nodes need data directories, which keep the resume tokens valid across restarts. If a
node loses its log or skips messages, the program stops with an error.
"""

import asyncio
import sqlite3
import sys

import peerster
from peerster.aio import Node


async def record(database: sqlite3.Connection, address: str) -> None:
    """Records the deliveries of the node whose API listens on ``address``."""
    saved = database.execute("SELECT resume_token FROM progress WHERE node = ?", (address,)).fetchone()
    async with Node(address) as node:
        # An established watch reconnects automatically, but the first subscription fails while the node is down.
        while True:
            try:
                watch = await node.watch(resume_token=saved[0] if saved else None, from_beginning=True)
                break
            except peerster.PeersterError as error:
                if not error.is_transient:
                    raise
                await asyncio.sleep(0.2)
        async for message in watch:
            if message.kind in (peerster.MessageKind.RESET, peerster.MessageKind.GAP, peerster.MessageKind.TRUNCATED):
                raise RuntimeError(f"cannot record each delivery at {address} exactly once after {message}")
            with database:
                database.execute("INSERT INTO deliveries VALUES (?, ?)", (message.text, address))
                database.execute("INSERT OR REPLACE INTO progress VALUES (?, ?)", (address, message.resume_token))


async def main(path: str, *addresses: str) -> None:
    with sqlite3.connect(path) as database:
        database.execute("PRAGMA journal_mode = WAL")  # Allows concurrent readers.
        database.execute("PRAGMA synchronous = NORMAL")  # Commits lost in a power failure are replayed.
        database.execute("CREATE TABLE IF NOT EXISTS deliveries (text, node)")
        database.execute("CREATE TABLE IF NOT EXISTS progress (node PRIMARY KEY, resume_token)")
    await asyncio.gather(*(record(database, address) for address in addresses))


if __name__ == "__main__":
    if len(sys.argv) < 3:
        sys.exit("usage: service.py DATABASE ADDRESS...")
    asyncio.run(main(*sys.argv[1:]))
