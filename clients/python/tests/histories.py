"""Generates histories of a register, for test_history.py and test/long/linearizability."""

from random import Random
from typing import Any

from peerster.history import History, register


def generate_history(seed: int, max_events: int) -> History:
    """Runs clients against an atomic register, abandons some operations, and sometimes falsifies a result."""
    random, history = Random(seed), History(lambda: 0)
    names = random.choice([["get", "put"], ["get", "get", "put", "cas"]])
    clients, values, lies = random.randint(2, 6), random.choice([2, 4, 1000]), random.choice([0, 0.2, 0.5])
    state, written = None, list[int | None]([None])
    running: dict[int, Any] = {}
    results: dict[int, Any] = {}
    for _ in range(random.randint(10, max_events)):
        client = random.randrange(clients)
        if client not in running:
            name = random.choice(names)
            arguments = [random.randrange(values) for _ in range(["get", "put", "cas"].index(name))]
            running[client] = history.begin(f"c{client}", name, *arguments), name, arguments
            written += arguments[-1:]
            results.pop(client, None)
        elif random.random() < 0.08:
            del running[client]
        elif client not in results:
            state, results[client] = register(state, running[client][1], *running[client][2])
        else:
            (end, name, _), result = running.pop(client), results[client]
            if name != "put" and random.random() < lies:
                result = not result if name == "cas" else random.choice(written[-4:])
            end(result)
    return history


def is_linearizable(history: History) -> bool:
    try:
        history.check()
    except AssertionError:
        return False
    return True
