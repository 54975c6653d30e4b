"""Counts what every node of a network has accepted, each delivery once, although anything may be killed at any time: this program, the server, nodes.

    peerster network serve --data networks
    python examples/board/service.py 127.0.0.1:10100 board.db

The count and the place where to go on are written together. So a program that was killed has both or neither, and goes on exactly there.
"""

from __future__ import annotations

import sqlite3
import sys
import time

import peerster


def open_board(address: str) -> peerster.Network:
    """Made, or found again. Waits for a server that is not there."""
    while True:
        try:
            return peerster.Network.open(address, "board", topology="ring", nodes=20, engine="local", storage=True)
        except peerster.PeersterError as error:
            if not error.is_cut:
                raise
            time.sleep(0.2)


def main(address: str, path: str) -> None:
    with sqlite3.connect(path) as database:
        database.execute("PRAGMA journal_mode = WAL")  # others can read meanwhile, and
        database.execute("PRAGMA synchronous = NORMAL")  # after a power cut the last commits are done again: count and place belong together
        database.execute("CREATE TABLE IF NOT EXISTS deliveries (text, node)")
        database.execute("CREATE TABLE IF NOT EXISTS progress (one INTEGER PRIMARY KEY, next)")
        saved = database.execute("SELECT next FROM progress").fetchone()
    for message in open_board(address).watch(saved[0] if saved else "beginning"):
        with database:
            database.execute("INSERT INTO deliveries VALUES (?, ?)", (message.text, message.node))
            database.execute("INSERT OR REPLACE INTO progress VALUES (1, ?)", (message.resume_token,))


if __name__ == "__main__":
    main(*sys.argv[1:])
