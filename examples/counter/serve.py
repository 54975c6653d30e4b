"""Runs the counter on a real node. Usage: python serve.py HOST:PORT"""

import sys
from contextlib import suppress

import peerster
from counter import Counter

with suppress(KeyboardInterrupt), peerster.Node(sys.argv[1]) as node, peerster.EventLoop(node) as loop:
    counters = loop.start(Counter)
    loop.call_every(1, lambda: print({name: counter.value for name, counter in counters.items()}, flush=True))
    loop.run_for()
