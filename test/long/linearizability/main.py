"""Compares the verdicts of peerster.history with Porcupine's. PEERSTER_DEFAULT_SEED is the first seed."""

import argparse
import json
import os
import subprocess
import sys
from math import inf
from pathlib import Path

from tests.histories import generate_history, is_linearizable

from peerster import History

NEVER = 10**9


def encode(history: History) -> str:
    return json.dumps(
        [
            {
                "Name": each.name,
                "Arguments": each.arguments,
                "Result": each.result,
                "Start": each.start,
                "End": min(each.end, NEVER),
                "Unfinished": each.end == inf,
            }
            for each in history._operations[None]
        ]
    )


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seeds", type=int, default=20_000, help="number of histories (default: 20000)")
    first = int(os.environ.get("PEERSTER_DEFAULT_SEED") or 1)
    seeds = range(first, first + parser.parse_args().seeds)
    histories = [generate_history(seed, max_events=100) for seed in seeds]
    text = "\n".join(map(encode, histories))
    expected = subprocess.check_output(["go", "run", "."], cwd=Path(__file__).parent, input=text, text=True).split()
    for seed, history, verdict in zip(seeds, histories, expected, strict=True):
        if is_linearizable(history) != (verdict == "true"):
            sys.exit(f"FAIL: Porcupine returns {verdict} for the history of seed {seed}: {encode(history)}")
    print(f"PASS: all {len(seeds)} verdicts agree, and {expected.count('false')} histories are not linearizable.")


if __name__ == "__main__":
    main()
