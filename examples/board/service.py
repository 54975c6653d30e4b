"""Records every delivery in a network exactly once, even if this program, the server or the nodes are killed.

    peerster network serve --data networks
    python examples/board/service.py 127.0.0.1:10100 board.db

Each delivery and its resume token are written in one transaction, so a restarted program continues after the last
delivery that it recorded.
"""

from __future__ import annotations

import sqlite3
import sys
import time

import peerster


def open_board(address: str) -> peerster.Network:
    """Opens or creates the network. Retries while the server is unavailable."""
    while True:
        try:
            return peerster.Network.open(address, "board", topology="ring", nodes=20, engine="local", storage=True)
        except peerster.PeersterError as error:
            if not error.is_transient:
                raise
            time.sleep(0.2)


def main(address: str, path: str) -> None:
    with sqlite3.connect(path) as database:
        database.execute("PRAGMA journal_mode = WAL")  # Allows concurrent readers.
        database.execute("PRAGMA synchronous = NORMAL")  # Commits lost in a power failure are replayed.
        database.execute("CREATE TABLE IF NOT EXISTS deliveries (text, node)")
        database.execute("CREATE TABLE IF NOT EXISTS progress (id INTEGER PRIMARY KEY, resume_token)")
        saved = database.execute("SELECT resume_token FROM progress").fetchone()
    for message in open_board(address).watch(resume_token=saved[0] if saved else None, from_beginning=True):
        with database:
            database.execute("INSERT INTO deliveries VALUES (?, ?)", (message.text, message.node))
            database.execute("INSERT OR REPLACE INTO progress VALUES (1, ?)", (message.resume_token,))


if __name__ == "__main__":
    main(*sys.argv[1:])
