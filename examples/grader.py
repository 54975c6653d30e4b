"""Grades a node: ten of them must deliver everything, with 20 % of the datagrams lost and across a partition that heals.

python examples/grader.py --engine processes
python examples/grader.py --submission path/to/a/students/node
python examples/grader.py --submission path/to/a/students/node --interface stdio    # in virtual time: docs/stdio-nodes.md

PASS (exit status 0), FAIL (1) with what was broken by whom, or INVALID (3): something was, but the machine was not fit to decide.
"""

import argparse
import sys

import peerster
from peerster import faults


def play(network: peerster.Network, within: float) -> list[str]:
    """What is wrong with the nodes."""
    network.add_fault(faults.loss(0.2), faults.lasting(2, faults.partition("n1..n5")))
    texts = network.send_from_all()
    network.await_converged(within)
    return network.undelivered(texts)


if __name__ == "__main__":
    parser = argparse.ArgumentParser()
    parser.add_argument("--engine", choices=["emulated", "local", "processes", "attached"], help="what runs the nodes")
    parser.add_argument("--submission", metavar="DIR", help="an external node, in place of Peerster's")
    parser.add_argument("--interface", choices=["sockets", "stdio", "maelstrom"], help="how the nodes of the submission are connected")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--timeout", type=float, default=120.0, help="seconds until everything has arrived")
    options = parser.parse_args()
    result = peerster.grade(
        lambda network: play(network, options.timeout),
        topology="ring",
        nodes=10,
        engine=options.engine,
        seed=options.seed,
        external=options.submission,
        interface=options.interface,
    )
    print(result)
    sys.exit(result.status)
